#!/usr/bin/env bash
# Time limits of a three-node cluster. The tests named in the comments check the behaviour itself; the limits are gathered
# here so that those tests can run in parallel. Election times are in failover_test.sh.
# alone: it measures time.
# release only: the limits are those of the optimised build.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
nodes=3
declare -a dns
for i in 1 2 3; do
    if [ "$i" = 1 ]; then node_init 1; else node_join "$i"; fi || exit 1
    dns[i]=$(ports 1)
    printf 'dns: {listen: "127.0.0.1:%s"}\nentry: {addresses: [127.0.1.%s]}\n' "${dns[i]}" "$i" >>"${data[i]}/gwd.yaml"
    node_start "$i"
    wait_until 15 node_is_up "$i" || exit 1
done
gw 1 cluster wait --healthy --voters 3 --timeout 60s >/dev/null || exit 1
check "the configuration is applied" apply 1 -q --wait all < <(basic)

# elapsed_ms STATUS COMMAND…: prints how long the command took, or nothing if it exited with another status.
elapsed_ms() {
    local started
    started=$(now_ms)
    "${@:2}" >>"$dir/commands.log" 2>&1
    [ $? != "$1" ] || echo $(($(now_ms) - started))
}
since() { echo $(($(now_ms) - $1)); }
is_well() { healthy "$1" && in_sync 1 2 3; }
recovers() { wait_until 50 is_well "$1" || not_ok "the cluster is healthy and in sync again"; }

# apply_test.sh. By gwctl's own clock, plus the time from its exit until the last node serves the route.
follower=$(follower)
mapfile -t addresses < <(proxies 1 2 3)
times=()
for round in 1 2 3 4 5 6 7; do
    route "new-$round" "/new-$round" >new.yaml
    seen=$(tool until demo.example "/new-$round" 200 "${addresses[@]}" -- \
        "$GW_BIN/gwctl" -e "unix:${data[follower]}/admin.sock" apply -f new.yaml 2>until.log) || break
    reported=$(sed -n 's/^revision .* in \([0-9]*\) ms$/\1/p' until.log)
    [ -n "$reported" ] || break
    times+=("$(jq --argjson reported "$reported" '$reported + ([.afterExitMs, 0] | max)' <<<"$seen")")
done
check "seven rounds were timed" [ "${#times[@]}" = 7 ]
note "until all three serve a new route: ${times[*]} ms"
within "a route applied at a follower is served by all three" 100 "$(printf '%s\n' "${times[@]}" | median -)" ms

# bad_yaml_test.sh
head -c 100000 /dev/zero | tr '\0' '[' >deep.json
printf 'apiVersion: gw/v1\nkind: Route\nmetadata: {name: deep}\nspec: ' | cat - deep.json >deep.yaml
within "100,000 nested brackets are refused at once" 1000 "$(elapsed_ms 8 gw 1 apply -f deep.yaml)" ms
within "the API refuses them at once" 1000 "$(elapsed_ms 22 curl -sf --max-time 5 --unix-socket "${data[1]}/admin.sock" \
    -H 'content-type: application/json' --data-binary @deep.json http://gwd/v1/apply)" ms

# endpoints_test.sh. The first of two endpoints does not respond, and may use only its share of the timeout.
export XDG_CONFIG_HOME=$dir/config
"$GW_BIN/gwctl" context import "${data[1]}/admin.yaml" >/dev/null
lead=$(leader)
mapfile -t rest < <(others "$lead")
sockets=unix:${data[rest[0]]}/admin.sock,unix:${data[rest[1]]}/admin.sock
urls=https://127.0.0.1:${admin[rest[0]]},https://127.0.0.1:${admin[rest[1]]}
labels=() clients=()
request() { # LABEL ENDPOINTS ARGUMENTS…: in the background, since each one mostly waits
    elapsed_ms 0 "$GW_BIN/gwctl" -e "$2" --timeout 10s "${@:3}" >"elapsed.${#labels[@]}" &
    labels+=("$1") clients+=($!)
}
route once /once >once.yaml
route other /other >other.yaml
node_pause "${rest[0]}"
request "a read by the socket" "$sockets" get route hello
request "a read over TLS" "$urls" get route hello
request "a write by the socket" "$sockets" apply -f once.yaml
request "a write over TLS" "$urls" apply -f other.yaml
request "a write that waits for a region" "$urls" delete route new-1 --wait region
wait "${clients[@]}"
for i in "${!labels[@]}"; do within "${labels[i]}, after an endpoint that does not respond" 8000 "$(cat "elapsed.$i")" ms; done
node_resume "${rest[0]}"
recovers "$lead"

# disk_stall_test.sh
lead=$(leader)
mapfile -t rest < <(others "$lead")
another_leads() { leads "${rest[0]}" || leads "${rest[1]}"; }
if trace_start "$lead" "a stalled disk" fdatasync,fsync,msync delay_enter=20000000; then
    stalled=$(now_ms)
    route first /first | apply "${rest[0]}" --timeout 1s >>commands.log 2>&1
    wait_until 15 another_leads
    within "a leader with a stalled disk hands over" 8000 "$(since "$stalled")" ms
    trace_stop
    recovers "${rest[0]}"
fi

# steering_test.sh
apply 1 >/dev/null <<'YAML'
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {dns: {zone: gw.test, ttl: 10s, answers: 4, rate: 1000000/1s}}
YAML
names_node_2() { tool ask "127.0.0.1:${dns[$1]}" gw.test A | grep -q ' A 127\.0\.1\.2$'; }
# A node that has just started is in only some responses, which would look like its removal.
both_name_it() { for _ in 1 2 3 4 5 6 7 8 9 10; do names_node_2 1 && names_node_2 3 || return 1; done; }
neither_names_it() { ! names_node_2 1 && ! names_node_2 3; }
check "a live node is in every DNS response" wait_until 60 both_name_it
node_kill 2
killed=$(now_ms)
wait_until 10 neither_names_it
within "a killed node leaves the DNS responses" 3500 "$(since "$killed")" ms
node_start 2
recovers 1

# leader_kill_test.sh
lead=$(leader)
mapfile -t rest < <(others "$lead")
load_start "${rest[0]}" a
load_start "${rest[1]}" b
writes() { route after /after | apply "${rest[1]}" --timeout 2s >>commands.log 2>&1; }
killed=$(now_ms)
node_kill "$lead"
wait_until 10 has_leader
within "a new leader after kill -9" 2000 "$(since "$killed")" ms
wait_until 20 writes
within "writes work again after kill -9" 3000 "$(since "$killed")" ms
note "load: $(load_stop a) $(load_stop b)"
node_start "$lead"
recovers "${rest[0]}"

# alone_test.sh
nodes_kill 1 2 3
started=$(now_ms)
node_start 2
wait_until 10 serves 2 /hello
within "a lone node serves its last configuration" 1000 "$(since "$started")" ms
has_no_quorum() { gw 2 cluster status -o json 2>/dev/null | is_true '.health == "no-quorum"'; }
wait_until 10 has_no_quorum
route late /late >late.yaml
within "a write without a quorum is refused" 3000 "$(elapsed_ms 6 gw 2 apply -f late.yaml)" ms
tap_end
