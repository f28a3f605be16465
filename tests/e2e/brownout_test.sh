#!/usr/bin/env bash
# An upstream loses half of its capacity and is offered more than it can serve. The gateway keeps
# it busy without overloading it, prefers high-priority requests, and does not retry rejected ones.
# A slow or dead service does not affect another service.
# release only: it is about how much is served in a second.
# alone: it measures throughput.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
for one in worn well; do
    port=$(ports 1)
    upstream_port[$one]=$port
    options=(--latency 20)
    [ $one = well ] || options+=(--capacity 1600)
    "$GW_BIN/upstream" --listen "0.0.0.0:$port" --name $one "${options[@]}" >>upstream-$one.log 2>&1 &
    upstream_pid[$one]=$!
done
cluster_start 1 || exit 1
cat >all.yaml <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", protocols: [http/1.1]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: worn}
spec:
  endpoints: # one and the same: only another address is asked again
  - {name: a, address: "127.0.0.1:${upstream_port[worn]}"}
  - {name: b, address: "127.0.0.2:${upstream_port[worn]}"}
  concurrency: {mode: gradient2, min: 4} # at half its capacity it works on 16 at once
  bulkhead: {inFlight: 200, queue: 32, wait: 100ms}
---
apiVersion: gw/v1
kind: Service
metadata: {name: well}
spec: {endpoints: [{name: a, address: "127.0.0.1:${upstream_port[well]}"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: worn}
spec: {match: {hosts: [demo.example], path: {prefix: /worn}}, service: worn, retry: {max: 1, when: [connect-failure, reset, "503"]}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: pay}
spec: {match: {hosts: [demo.example], path: {prefix: /worn/pay}}, service: worn, importance: critical}
---
apiVersion: gw/v1
kind: Route
metadata: {name: well}
spec: {match: {hosts: [demo.example], path: {prefix: /well}}, service: well}
YAML
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all

declare -A loads
# ask NAME PATH CONNECTIONS PAUSE_US COUNT: its report is in load-NAME.
ask() {
    "$GW_BIN/../tests/lib/load" "127.0.0.1:${proxy[1]}" demo.example "$2" "$3" "$4" '' "$5" >"load-$1" &
    loads[$1]=$!
}
get() { jq -r ".$2" "load-$1"; }
total() { # METRIC LABELS: over all of its series, 0 before the first
    curl -s --max-time 2 "http://127.0.0.1:${health[1]}/metrics" | grep "^$1{" | grep -F "$2" | awk '{ n += $NF } END { print n + 0 }'
}

# Calm: about 700 requests a second, a fifth of them critical.
ask calm-pay /worn/pay 6 20000 900
ask calm /worn 24 20000 3600
ask calm-well /well 4 20000 600
wait "${loads[calm-pay]}" "${loads[calm]}" "${loads[calm-well]}"
note "calm: critical p99 $(get calm-pay p99Ms) ms, others $(get calm p99Ms) ms, the neighbour $(get calm-well p99Ms) ms"
check "no request is refused under normal load" [ "$(get calm failures)$(get calm-pay failures)" = 00 ]

# Half of it is gone, and twice as many come.
kill -USR1 "${upstream_pid[worn]}"
# The limit takes eight seconds to come down from 200: those are told apart.
ask onset-pay /worn/pay 6 20000 1000000
ask onset /worn 80 20000 12000
wait "${loads[onset]}"
kill -TERM "${loads[onset-pay]}"
wait "${loads[onset-pay]}"
note "while the limit falls: $(get onset-pay failures) of $(get onset-pay requests) critical failed, p99 $(get onset-pay p99Ms) ms"
from=$(now_ms)
ask pay /worn/pay 6 20000 1200
ask rest /worn 80 20000 1000000
ask near /well 4 20000 800
wait "${loads[pay]}" "${loads[near]}"
took=$(($(now_ms) - from))
kill -TERM "${loads[rest]}"
wait "${loads[rest]}"
goodput=$((($(get rest requests) - $(get rest failures) + $(get pay requests) - $(get pay failures)) * 1000 / took))
note "half capacity (800/s): $goodput/s served of $((($(get rest requests) + $(get pay requests)) * 1000 / took))/s"
note "critical: $(get pay failures) of $(get pay requests) failed, first: $(get pay firstFailure)"
awk -v p99="$(get pay p99Us)" -v calm="$(get calm-pay p99Us)" 'BEGIN { printf "# critical: p99 %.1f ms, %.2f of calm\n", p99 / 1000, p99 / (calm + !calm) }'
note "the neighbour's p99: $(get near p99Ms) ms; calm $(get calm-well p99Ms) ms"
check "goodput is at least 90 % of the upstream's capacity" [ "$goodput" -ge 720 ]
check "at most one critical request in a thousand fails" \
    [ $((($(get onset-pay failures) + $(get pay failures)) * 1000)) -le $(($(get onset-pay requests) + $(get pay requests))) ]
check "the neighbour notices nothing" [ "$(get near failures)" = 0 ]

# Now it also answers some with 503, which the route would have asked again, each of them.
before=$(total gw_upstream_requests_total '"worn"') before_again=$(total gw_retries_total '"worn",result="sent"')
ask rest /worn 80 20000 1000000
ask sour '/worn?status=503' 20 20000 2000
wait "${loads[sour]}"
kill -TERM "${loads[rest]}"
wait "${loads[rest]}"
asked=$(($(total gw_upstream_requests_total '"worn"') - before)) again=$(($(total gw_retries_total '"worn",result="sent"') - before_again))
note "it was asked $asked times, $again of them again: $((asked * 100 / (asked - again))) % of what came"
check "some are asked again" [ "$again" -gt 0 ]
check "at most a fifth more than came" [ $((asked * 10)) -le $(((asked - again) * 12)) ]
tap_end
