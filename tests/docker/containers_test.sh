#!/usr/bin/env bash
# Runs the commands of docs/getting-started/containers.md as they are written. Compose gets a project name of its own and
# free ports, and curl is redirected from the page's ports to those.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/pages.sh
. "$GW_ROOT/tests/lib/pages.sh"
# shellcheck source=tests/docker/cluster.sh
. "$GW_ROOT/tests/docker/cluster.sh"
docker_open docker-compose.yml
pages_open containers

docker() {
    if [ "$1" = compose ]; then
        command "${compose[@]}" -p "$project" -f "$dir/compose.yml" --project-directory "$place" "${@:2}"
    else
        command docker "$@"
    fi
}

# Fails for a port that no running node publishes, so that no request reaches another program of the host.
curl() {
    local i published redirects=()
    here 1 2 3
    for i in 1 2 3; do
        published=$(sed -n "/^  ${name[i]}:/,/ports:/s/.*\"127.0.0.1:\([0-9]*\):8080\".*/\1/p" "$GW_ROOT/docker-compose.yml")
        [[ $* != *":$published/"* || -z ${proxy[i]} ]] || redirects+=(--connect-to ":$published:127.0.0.1:${proxy[i]}")
    done
    [ ${#redirects[@]} -gt 0 ] || { echo "no running node publishes the port in: curl $*" >&2; return 7; }
    command curl --noproxy '*' "${redirects[@]}" "$@"
}

page 0 up
says "the cluster has three members" eu-1 us-1 ap-1
page 0 request
says "the example reaches a sample upstream" 'hello-[12]|next-1'
page 0 expose
says "another node serves the new route" '"hello-1"'
page 0 failover
says "a route is added and served while a node is stopped" '"hello-2"'
page 0 down
check "no container or volume is left" [ -z "$(made ps -a)$(made volume ls)" ]
pages_done
tap_end
