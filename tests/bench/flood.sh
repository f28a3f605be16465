#!/bin/bash
# flood.sh: measures the effect of an attack on legitimate clients. Run by `./run bench flood`.
#
#     GW_BIN=DIR tests/bench/flood.sh
#
# One node has default settings and a rate limit of 20/s per client. In each round, legitimate
# clients run first alone and then during an attack: GW_SLOW (20000) connections with endless
# request heads from 20 addresses, and 100 addresses that each send up to 100 requests per second.
# There are GW_ROUNDS (5) rounds of GW_SECONDS (12) per phase, so that all heads time out and
# reconnect in each. It prints the share of legitimate requests served, their p99 latency in both
# phases, and memory use. No figure has a limit.
set -u
here=$(cd "$(dirname "$0")" && pwd)
export GW_BIN=${GW_BIN:?GW_BIN names the directory of gwd and gwctl} GW_ROOT=${here%/tests/bench}
# shellcheck source=tests/lib/tap.sh
. "$here/../lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$here/../lib/cluster.sh"
rounds=${GW_ROUNDS:-5} seconds=${GW_SECONDS:-12} slow=${GW_SLOW:-20000}
ulimit -n 65536 2>/dev/null || ulimit -n "$(ulimit -Hn)"
# Where the node may not hold them all, they displace each other and come again.
held=$(($(ulimit -n) - 2048))
[ "$held" -ge "$slow" ] && held=$slow || echo "flood: a process may have $(ulimit -n) files here: the node holds $held of $slow slow connections"

cluster_open
trap 'exec 2>/dev/null; cluster_close' EXIT
# The node has a processor to itself, and no privilege. On the other one good clients and their upstream come first, as if they had
# machines of their own: even attackers of the idle class keep them waiting for milliseconds, which says nothing of the node.
taskset -pc "${PROXY_CPU:-0}" $$ >/dev/null
cluster_start 1 || exit 1
taskset -pc "${LOAD_CPU:-1}" $$ >/dev/null
upstream_start hello
first=(chrt --fifo 1)
chrt --all-tasks --fifo --pid 1 "${upstream_pid[hello]}" 2>/dev/null || {
    first=()
    echo "flood: no real-time priority here, so p99 includes what good clients wait for their attackers' processor"
}
# The good come from one address, and are many.
{
    basic
    echo ---
    route limited /limited | sed 's|service: hello|service: hello, rateLimit: {rate: 20/1s}|'
} >"$dir/all.yaml"
gw 1 apply -f "$dir/all.yaml" --wait all >/dev/null || exit 1

load() { exec "${first[@]}" "$GW_BIN/../tests/lib/load" "127.0.0.1:${proxy[1]}" demo.example "$@"; }
nice_load() { exec chrt --idle 0 "$GW_BIN/../tests/lib/load" "127.0.0.1:${proxy[1]}" demo.example "$@"; }
metrics() { curl -s "http://127.0.0.1:${health[1]}/metrics"; }
good() { # FILE
    local pid
    load /hello 8 5000 >"$1" &
    pid=$!
    sleep "$seconds" # that long is the measurement
    kill -TERM $pid
    wait $pid
}
open_now() { metrics | awk '/^gw_connections_active/ { sum += $2 } END { print sum + 0 }'; }
many() { [ "$(open_now)" -ge $((held * 9 / 10)) ]; }
few() { [ "$(open_now)" -lt 500 ]; }

for ((round = 1; round <= rounds; round++)); do
    good "$dir/calm"
    attackers=()
    for i in $(seq 20); do
        SLOW_TURN_MS=2000 chrt --idle 0 "$GW_BIN/../tests/lib/slow" head $((slow / 20)) "127.0.0.1:${proxy[1]}" "127.0.1.$i" demo.example / >/dev/null &
        attackers+=($!)
    done
    LOAD_FROM=127.0.2.1 nice_load /limited 100 10000 >"$dir/flood" &
    attackers+=($!)
    wait_until 20 many || echo "flood: $(open_now) connections are open" >&2
    good "$dir/among"
    metrics >"$dir/metrics"
    resident=$(awk '/^VmRSS/ { print $2 }' "/proc/${pid[1]}/status") open=$(open_now)
    kill -TERM "${attackers[@]}"
    wait "${attackers[@]}" 2>/dev/null
    wait_until 20 few || true
    jq -rn --slurpfile calm "$dir/calm" --slurpfile among "$dir/among" --slurpfile flood "$dir/flood" \
        '[$calm[0].p99Us, $among[0].p99Us, $among[0].requests, $among[0].failures, $flood[0].requests] | @tsv' |
        tee -a "$dir/rounds" | awk -v round="$round" -v open="$open" -v resident="$resident" \
        -v buffers="$(awk '$1 == "gw_buffer_bytes" { b = $2 } $1 == "gw_buffer_limit_bytes" { l = $2 } END { printf "%d of %d", b, l }' "$dir/metrics")" '
        { printf "flood round %d: %d connections open, %d requests of the flood; p99 %.2f ms, calm %.2f ms; %d of %d good requests failed; %d KiB resident, %s bytes of buffers\n",
            round, open, $5, $2 / 1000, $1 / 1000, $4, $3, resident, buffers }'
done
median=$(awk '{ print $2 / $1 }' "$dir/rounds" | median)
awk -v median="$median" '{ all += $3; failed += $4 }
    END { printf "flood: %.3f %% of good requests answered, p99 %.2f times that of the calm (median of %d rounds)\n", 100 * (all - failed) / all, median, NR }' "$dir/rounds"
