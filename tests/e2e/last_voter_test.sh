#!/usr/bin/env bash
# Forced removal of the only voter in a two-node cluster either leaves a working cluster or is
# rejected. It never leaves the cluster without a voter.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
cluster_start 2 || exit 1
basic | apply 1 >/dev/null || not_ok "the configuration is applied"
has_roles() { gw 1 cluster members -o json | is_true '[.members[].role] | sort == ["standby", "voter"]'; }
check "one of two votes" wait_until 10 has_roles
printf 'apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: story}\nspec: {raft: {heartbeat: 45ms}}\n' | apply 1 >/dev/null
check "it follows a new heartbeat, with no other voter to measure the way to" wait_until 10 grep -aq '"heartbeat_ms":45,' "${data[1]}.log"

node_kill 2
unseen() { gw 1 cluster members -o json | is_true 'any(.members[]; .name == "us-1" and .state == "unreachable")'; }
check "the stand-by is gone" wait_until 10 unseen
expect 5 "the only voter is not removed, not by force" gw 1 cluster remove eu-1 --yes --force
says "the error says that no other node can take the vote" 'no quorum|may vote' '^next: '
check "the error does not suggest --force" eval '! grep -q -- "--force does it" "$dir/err"'
expect 0 "writes go on" gw 1 apply -f <(route one /one)

node_start 2
seen() { gw 1 cluster members -o json | is_true 'all(.members[]; .state != "unreachable")'; }
check "the stand-by is back" wait_until 15 seen
expect 0 "now its vote has somewhere to go" gw 2 cluster remove eu-1 --yes --force --timeout 30s
alone() { gw 2 cluster members -o json | is_true '.members | length == 1 and .[0].name == "us-1" and .[0].role == "voter"'; }
check "the other one votes, and leads" wait_until 10 alone
expect 0 "and takes writes" gw 2 apply -f <(route two /two)
expect 5 "the last node stays" gw 2 cluster remove us-1 --yes --force
tap_end
