#!/bin/bash
# neighbours.sh: measures how a dead, slow or silent service affects another service. Run by `./run
# bench neighbours`.
#
#     GW_BIN=DIR tests/bench/neighbours.sh
#
# One node has two services, each with its own client connections. In each of GW_ROUNDS (9) rounds,
# the second service is healthy, dead (not listening), slow (responds after 2 s) and silent (never
# responds), in rotating order, for GW_SECONDS (4) each. It prints the first service's p99 latency,
# and the difference from the same round's phase in which both are healthy. No figure has a limit.
set -u
here=$(cd "$(dirname "$0")" && pwd)
export GW_BIN=${GW_BIN:?GW_BIN names the directory of gwd and gwctl} GW_ROOT=${here%/tests/bench}
# shellcheck source=tests/lib/tap.sh
. "$here/../lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$here/../lib/cluster.sh"
rounds=${GW_ROUNDS:-9} seconds=${GW_SECONDS:-4}

cluster_open
trap 'exec 2>/dev/null; cluster_close' EXIT
cluster_start 1 || exit 1
upstream_start hello
upstream_start other
nobody=$(ports 1)
{
    basic
    for other in well dead slow silent; do
        port=${upstream_port[other]}
        [ $other != dead ] || port=$nobody
        printf -- '---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: %s}\nspec: {endpoints: [{name: one, address: "127.0.0.1:%s"}]}\n' $other "$port"
        route $other /$other | sed "s/service: hello/service: $other/; 1i ---"
    done
} >"$dir/all.yaml"
gw 1 apply -f "$dir/all.yaml" --wait all >/dev/null || exit 1

declare -A query=([well]='' [dead]='' [slow]='?latency=2000' [silent]='?hang=1')
measure() { # OTHER: p99 of the neighbour, in microseconds
    local other near
    "$GW_BIN/../tests/lib/load" "127.0.0.1:${proxy[1]}" demo.example "/$1${query[$1]}" 32 10000 >/dev/null &
    other=$!
    "$GW_BIN/../tests/lib/load" "127.0.0.1:${proxy[1]}" demo.example /hello 8 5000 >"$dir/near" &
    near=$!
    sleep "$seconds" # that long is the measurement
    kill -TERM $near $other
    wait $near $other 2>/dev/null
    [ "$(jq .failures "$dir/near")" = 0 ] || echo "neighbours: $(cat "$dir/near")" >&2
    jq .p99Us "$dir/near"
}
kinds=(well dead slow silent)
for ((round = 0; round < rounds; round++)); do
    declare -A p99=()
    for ((k = 0; k < 4; k++)); do
        kind=${kinds[(round + k) % 4]}
        p99[$kind]=$(measure "$kind")
    done
    echo "${p99[well]} ${p99[dead]} ${p99[slow]} ${p99[silent]}" | tee -a "$dir/rounds" | sed 's/^/# p99 us, well dead slow silent: /' >&2
done

printf '%-8s %10s %14s   ms, medians of %d rounds\n' other p99 'more than well' "$rounds"
for k in 1 2 3 4; do
    printf '%-8s %10.1f %14.1f\n' "${kinds[k - 1]}" "$(awk -v k=$k '{ print $k / 1000 }' "$dir/rounds" | median)" \
        "$(awk -v k=$k '{ print ($k - $1) / 1000 }' "$dir/rounds" | median)"
done
