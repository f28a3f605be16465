# shellcheck shell=bash
# Runs common clients and an upstream for them (tests/clients, in Go). Source it after cluster.sh.
#
#   clients_build NAME    builds the program; if that is not possible here, skips NAME and returns false
#   clients ARGS…         runs it; its results count as the test's
#   origin_start          starts the upstream on ports ${origin[http]}, ${origin[grpc]}; page reports go to $dir/report
declare -A origin

clients_build() {
    (cd "$GW_ROOT/tests/clients" && go build -o "$dir/clients" .) >"$dir/go.log" 2>&1 && return
    skip "$1" "tests/clients could not be built: $(tail -n 1 "$dir/go.log")"
    return 1
}

clients() { "$dir/clients" "$@" || tap_failed=$((tap_failed + 1)); }

origin_start() {
    local list
    mapfile -t list < <(ports 2)
    origin=([http]=${list[0]} [grpc]=${list[1]})
    (cd "$dir" && exec ./clients origin "127.0.0.1:${list[0]}" "127.0.0.1:${list[1]}" "$dir/report") >"$dir/origin.log" 2>&1 &
    upstream_pid[origin]=$!
    wait_until 10 curl -sf -o /dev/null "http://127.0.0.1:${list[0]}/hello"
}
