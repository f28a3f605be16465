#!/usr/bin/env bash
# One strict limit on three nodes, with nearly all requests at one node. Under load, the limit's
# owner is cut off, the next owner is stopped and the next is killed. No window ever admits more
# than the limit. QUOTA_SECONDS=60 gives the full figures.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
seconds=${QUOTA_SECONDS:-5}
upstream_start hello
cluster_start 3 || exit 1
{
    basic
    cat <<YAML
---
apiVersion: gw/v1
kind: Route
metadata: {name: all}
spec:
  service: hello
  rateLimit: {rate: ${QUOTA_RATE:-1000}/1s, key: route, strict: true}
YAML
} >all.yaml
rate=${QUOTA_RATE:-1000}
gw 1 apply --wait all -f all.yaml >apply.log 2>&1 || { not_ok "the configuration is applied"; cat apply.log; exit 1; }
check "nothing is without effect" test "$(grep -c 'no effect' apply.log)" = 0

spend_start() { # CALLS…: a second, to nodes 1, 2 and 3
    tool_start spend "$rate" "$rate" 3600 "127.0.0.1:${proxy[1]}=$1" "127.0.0.1:${proxy[2]}=$2" "127.0.0.1:${proxy[3]}=$3" >laps
    spender=$! laps=0 began=$(now_ms)
}
has_lap() { sed -n "${laps}p" laps >spent.json && [ -s spent.json ]; }
has_lasted() { [ "$(now_ms)" -ge $((began + $1 * 1000)) ]; }
lap() { # SECONDS [SIGNAL]: what came since the last one, which is at least so long ago, is in spent.json
    wait_until $(($1 + 1)) has_lasted "$1"
    kill "-${2:-USR1}" "$spender"
    laps=$((laps + 1)) began=$(now_ms)
    wait_until 10 has_lap
}
never_above() { # WHAT
    note "$1: $(cat spent.json)"
    check "$1: never above the limit, in any window" is_true -s 'length > 0 and all(.peak <= .burst)' laps
}
limit() { gw "$1" limits --policy all -o json | jq '.items[0] | .parts = [.nodes[].part | values | rtrimstr("%") | tonumber]'; }
is_dealt_out() { limit "$1" | is_true --argjson count "$2" '.parts | length == $count and min > 0'; } # I NODES
index() { metric 1 gw_raft_last_index; }
hot=$((rate * 14 / 10)) cold=$((rate / 50))

spend_start $hot $cold $cold
# Calls are refused, though all is granted: nothing is left of the burst.
is_drained() {
    before=$(index)
    is_dealt_out 1 3 && lap 0 && lap 2 && is_true '.refused > 0 and .share <= 101' spent.json && [ "$before" = "$(index)" ]
}
lap 2
check "ownership is settled, and the burst is spent" wait_until 40 is_drained
never_above "from the first call on"
lap "$seconds"
check "grants and ownership append nothing to the log" test "$before" = "$(index)"
never_above "skewed to one node"
check "skewed to one node: at least 96 % of it" is_true '.share >= 96' spent.json
lap 0 TERM

cut_off() {
    curl -sf -o /dev/null --max-time 3 --unix-socket "${data[$1]}/admin.sock" http://x/v1/cluster/faults \
        -d "{\"kind\":\"link\",\"node\":\"${name[$1]}\",\"for\":\"12s\"}"
}
is_replaced() { limit "$1" | is_true --arg old "${name[$2]}" '.owner != $old' && serves "$1" /; } # I OWNER
befall() { # WHAT FAULT REMEDY
    local owner was
    was=$(limit 1 | jq -r .owner)
    for owner in 1 2 3; do [ "${name[owner]}" != "$was" ] || break; done
    check "$1: the owner is a known node" test "${name[owner]}" = "$was"
    "$2" "$owner"
    check "$1: another deals the limit out" wait_until 40 is_replaced $((owner % 3 + 1)) "$owner"
    note "$1: $was is replaced after $(($(now_ms) - began)) ms"
    "$3" "$owner"
    check "$1: all nodes reach the owner again" wait_until 40 is_dealt_out $((owner % 3 + 1)) 3
    lap "$seconds"
    never_above "$1"
    check "$1: calls are served all the same" is_true '.admitted > 0' spent.json
}
# Any two nodes are asked for more than the limit, so two owners at a time would show.
spend_start $hot $((hot / 2)) $((hot / 2))
lap 2
befall "the owner is cut off" cut_off true
befall "the owner is stopped" node_pause node_resume
befall "the owner is killed" node_kill node_start
lap 0 TERM
tap_end
