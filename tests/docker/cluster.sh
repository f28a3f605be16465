# shellcheck shell=bash
# The fixture of the container tests: runs docker-compose.yml unchanged, with the test's own
# project name and free loopback ports. Source it after tests/lib/tap.sh and tests/lib/cluster.sh.
#
#   docker_open [FILE]           as cluster_open, with docker-compose.yml or FILE of the work tree; everything of the
#                                project is removed when the test ends
#   dc ARGS…                     compose, v2 or 1.29
#   dc_up [SERVICE…]             up -d, then looks up the ports
#   here I…                      looks up the nodes' ports: a container gets new ports with every start
#   gw, at, fetch, leader, in_sync, …   of cluster.sh, for node I of the containers eu-1, us-1, ap-1, eu-2, us-2
#   state I FORMAT               docker inspect of node I's container
# GW_IMAGE is the image.

project=gwstory$$
declare -a container

if docker compose version >/dev/null 2>&1; then compose=(docker compose); else compose=(docker-compose); fi
dc() { "${compose[@]}" -p "$project" -f "$dir/compose.yml" --project-directory "$place" "$@" 2>>"$dir/compose.log"; }

docker_open() {
    cluster_open
    trap docker_close EXIT
    local file=$GW_ROOT/${1:-docker-compose.yml}
    place=${file%/*}
    sed 's/"127\.0\.0\.1:[0-9]*:/"127.0.0.1::/g' "$file" >"$dir/compose.yml"
    nodes=3
    # The files of regions have fixed addresses: some that nothing on this machine has.
    local second
    for second in $(seq 100 250 | shuf); do
        export GW_NET=10.$second
        [ -n "$(ip route show root "$GW_NET.0.0/16" 2>/dev/null)" ] || break
    done
}
made() { docker "$@" -q --filter "label=com.docker.compose.project=$project"; }
docker_close() {
    set +e
    if [ "${tap_failed:-0}" -ne 0 ]; then
        tail -n 40 "$dir/compose.log"
        dc logs --no-color --tail 40
    fi
    # By label, as compose finds them, in a session of its own: what is left is removed also when the test is killed
    # meanwhile, as it is five seconds after its limit on time.
    export -f made
    project=$project setsid bash -c 'made ps -a | xargs -r docker rm -fv
        made network ls | xargs -r docker network rm
        made volume ls | xargs -r docker volume rm' >/dev/null &
    wait $!
    pid=() # of the containers; what is left to end are tools
    cluster_close
}

state() { docker inspect -f "$2" "${container[$1]}" 2>/dev/null; }
is_healthy() { [ "$(state "$1" '{{.State.Health.Status}}')" = healthy ]; }
all_healthy() {
    local i
    for i in "$@"; do is_healthy "$i" || return 1; done
}
port_of() { docker port "${container[$1]}" "$2" 2>/dev/null | sed -n 's/^127\.0\.0\.1://p' | head -n 1; }
# Asked of the engine: compose itself takes seconds to say it.
service() { made ps -a --filter "label=com.docker.compose.service=$1"; }
here() {
    local i
    for i in "$@"; do
        container[i]=$(service "${name[$i]}")
        proxy[i]=$(port_of "$i" 8080) admin[i]=$(port_of "$i" 7001) health[i]=$(port_of "$i" 7002)
        pid[i]=$(state "$i" '{{if .State.Running}}{{.State.Pid}}{{end}}')
    done
}
dc_up() {
    local i
    dc up -d "$@" >>"$dir/compose.log" || return 1
    for i in 1 2 3 4 5; do
        [ -z "$(service "${name[$i]}")" ] || here "$i"
    done
}

gw() {
    local node=$1
    shift
    docker exec -i "${container[$node]}" gwctl "$@"
}
# Started again by its restart policy, and found where it is now.
is_back() { here "$1" && [ -n "${pid[$1]}" ] && [ -n "${proxy[$1]}" ] && is_healthy "$1"; }
network_of() { made network ls --filter "label=com.docker.compose.network=$1"; }

# Another route on the service that the example defines.
route_to_hello() { # NAME
    cat <<YAML
apiVersion: gw/v1
kind: Route
metadata: {name: $1}
spec: {match: {hosts: [demo.example], path: {prefix: /$1}}, service: hello}
YAML
}
