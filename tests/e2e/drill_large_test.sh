#!/usr/bin/env bash
# Drills in three regions of three nodes: every link and endpoint that a drill names is broken, and
# is restored when the drill ends.
# alone: nine nodes, and a drill ends itself where a voter is silent for seconds.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
name=(- eu-1 us-1 ap-1 eu-2 us-2 ap-2 eu-3 us-3 ap-3) region=(- eu us ap eu us ap eu us ap)
for i in 6 7 8 9; do address[i]=127.0.0.1; done
staying=(1 2 4 5 7 8)
cluster_open
upstream_start hello
cluster_start 3 || exit 1
apply 1 >/dev/null <<YAML || not_ok "the configuration is taken"
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {raft: {voters: "3"}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec:
  endpoints:
    - {name: hello-1, address: "127.0.0.1:${upstream_port[hello]}", region: ap}
    - {name: hello-2, address: "127.0.0.2:${upstream_port[hello]}", region: ap}
YAML
for ((nodes = 3; nodes < 9; nodes++)); do
    node_join $((nodes + 1)) || { not_ok "node $((nodes + 1)) joins"; exit 1; }
    node_start $((nodes + 1))
done

have_armed() { # KIND COUNT I…
    local kind=$1 count=$2 i
    shift 2
    for i in "$@"; do [ "$(metric "$i" "gw_faults_armed{kind=\"$kind\"}")" = "$count" ] || return 1; done
}
none_listed() { curl -s --max-time 10 --unix-socket "${data[1]}/admin.sock" http://x/v1/cluster/faults | is_true '.items == []'; }
is_over() { gw 1 drill abort "$1" >/dev/null 2>&1; none_listed; }
misses_ap() { gw "$1" cluster members -o json 2>/dev/null | is_true '[.members[] | select(.state == "unreachable") | .region] == ["ap", "ap", "ap"]'; }

# Refused until every link that the one before has cut is dialled again.
is_taken() { gw "$1" drill run "$2" --region ap --for 5m --detach >"$dir/out" 2>"$dir/err"; }
# Each at a node of its own, so that none waits for the report of the one before.
begin() { # I KIND
    wait_until 60 healthy "$1" || not_ok "$2: all are well before"
    check "$2: it begins" wait_until 60 is_taken "$@"
    id=$(cat "$dir/out")
    [ -n "$id" ] || exit 1
}
end() { # KIND FAULT
    check "$1: its end takes every fault back" wait_until 30 is_over "$id"
    check "$1: at every node" wait_until 30 have_armed "$2" 0 {1..9}
}

begin 1 blackhole
check "blackhole: both endpoints are silent, for all" wait_until 30 have_armed upstream 2 {1..9}
end blackhole upstream

begin 2 oneway
check "oneway: each that stays has cut three links" wait_until 30 have_armed link 3 "${staying[@]}"
end oneway link

begin 4 partition
check "partition: each that stays has cut three links" wait_until 30 have_armed link 3 "${staying[@]}"
check "partition: the whole region is missed" wait_until 30 misses_ap 4
check "partition: its own nodes cut nothing" wait_until 30 have_armed link 0 3 6 9
end partition link
tap_end
