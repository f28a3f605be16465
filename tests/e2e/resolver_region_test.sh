#!/usr/bin/env bash
# A name server gives one region different addresses for a name than it gives the leader. The
# leader still decides on their health.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
for each in near a b; do upstream_start $each; done
upstream_port[dead]=$(ports 1)
zone() { # FILE UPSTREAM…
    local file=$1 each
    shift
    { for each; do echo "_web._tcp.app.test SRV 1 10 1 ${upstream_port[$each]} host.test"; done
      echo "host.test A 1 127.0.0.1"; } >zone.new && mv zone.new "$file"
}
zone ours near
zone theirs a b dead
ours=$(ports 1) theirs=$(ports 1)
tool_start names "$ours" ours
tool_start names "$theirs" theirs
eval "plain_$(declare -f node_start)"
node_start() { GW_RESOLVERS=127.0.0.1:$(($1 == 2 ? theirs : ours)) plain_node_start "$1"; }
cluster_start 3 || exit 1
hand_over() { leads 1 || { gw 1 -q cluster transfer eu-1 && leads 1; }; }
check "the leader is not of that region" wait_until 30 hand_over
expect 0 "a Service with endpoints by DNS" gw 1 apply -f - --wait all <<'YAML'
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", protocols: [http/1.1]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: web}
spec:
  dns: [{name: _web._tcp.app.test, type: srv, minTtl: 100ms, maxTtl: 200ms}]
  balance: round-robin
  slowStart: {for: 0s}
  health: {interval: 200ms}
---
apiVersion: gw/v1
kind: Route
metadata: {name: web}
spec: {service: web}
YAML
key() { echo "web/127.0.0.1:${upstream_port[$1]}"; }
has_verdict() { gw 2 -o json explain endpoint "$(key "$1")" | is_true '.index > 0 and .state != "closed"'; }
is_unknown() { gw 2 explain endpoint "$(key "$1")" >out 2>err; [ $? = 4 ]; }
served() { for _ in $(seq 8); do curl -s --max-time 5 "http://127.0.0.1:${proxy[$1]}/who" | jq -r .name; done | sort -u | xargs; }
serves_only() { [ "$(served "$1")" = "$2" ]; }

check "a dead endpoint that only that region has gets its verdict" wait_until 30 has_verdict dead
check "each region serves its own" wait_until 30 eval 'serves_only 1 near && serves_only 2 "a b"'
expect 0 "another of them is drained" gw 1 health set "$(key b)" drain --reason "for repairs"
check "and gets no calls" wait_until 30 serves_only 2 a
expect 4 "one that no region has is not" gw 1 health set web/127.0.0.1:1 drain --reason "for repairs"
check "the order stands" has_verdict b

zone theirs a dead
check "it leaves the name" wait_until 30 is_unknown b
zone theirs a b dead
check "and comes back without its drain" wait_until 30 serves_only 2 "a b"
tap_end
