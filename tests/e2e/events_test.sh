#!/usr/bin/env bash
# Every node reports the cluster's events: joins, leader changes, applied changes and traffic
# shifts.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
cluster_start 3 || exit 1
"$GW_BIN/gwctl" -e "unix:${data[3]}/admin.sock" events --follow -o name >"$dir/followed" 2>/dev/null & # to be killed
follower=$!
basic | apply 1 -m "first of all" >/dev/null && wait_until 5 all_serve /hello || not_ok "the configuration is served"

check "a join produces an event" wait_until 5 has_event 2 member-change joined
check "a promotion produces an event" wait_until 5 has_event 2 member-change promoted
check "a leader change produces an event" eval 'gw 2 events -o json | is_true "any(.events[]; .type == \"leader-change\")"'
expect 0 "events are listed" gw 2 events
says "the list shows the change, its message and its actor" 'config-applied .*: first of all \(socket\)$' 'member-change  *node/us-1@us joined'
gw 1 -q region evacuate us
check "a region's state, on every node" wait_until 5 has_event 3 region-state evacuated
gw 1 -q breakers trip hello@eu --reason maintenance --for 1h
check "a breaker that opens" wait_until 5 has_event 3 breaker-open forced-open
gw 1 -q breakers reset hello@eu

catch_up 1
last=$(gw 1 events -o json | jq -r .last)
expect 0 "from an id on" gw 1 events --since "$last" -o json
check "there is nothing yet" is_true '.events == [] and .more == false' "$dir/out"
route more /more | apply 2 >/dev/null
catch_up 2
expect 0 "then what came" gw 2 events --since "$last" -o json
check "and only that" is_true '[.events[] | .object] | contains(["route/more"]) and length <= 2' "$dir/out"
expect 0 "or from a time on" gw 1 events --since 1h
says "all of it" 'leader-change'
expect 0 "or the newest" gw 1 events --since 2100-01-01T00:00:00Z -o name
check "which is none in the future" [ ! -s "$dir/out" ]
expect 8 "no other" gw 1 events --since yesterday
has_followed() { [ "$(tail -n 1 "$dir/followed")" = "$(gw 3 events -o json | jq -r .last)" ]; }
check "a client that follows events receives the latest one" wait_until 5 has_followed
check "followed events arrive once each and in order" sort -nuc "$dir/followed"
kill "$follower"

cluster_is() { printf 'apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: story}\nspec: {%s}\n' "$1" | apply 1 >/dev/null; }
cluster_is 'events: {keep: 100}, fence: minority'
for n in {1..100}; do route more "/more-$n" | gw 1 -q apply -f -; done
check "no more are kept than the Cluster says" eval 'gw 1 events --since 1h -o json | is_true "(.events | length) == 100 and .more == false"'
is_ready() { curl -sf -o /dev/null --max-time 5 "http://127.0.0.1:${health[1]}/readyz"; }
check "a node with a quorum stays ready under fence: minority" wait_until 10 is_ready

nodes_kill 2 3
is_alone() { gw 1 cluster status -o json 2>/dev/null | is_true '.stale == true' >/dev/null; }
wait_until 10 is_alone
expect 0 "without a quorum this node tells what it knows" gw 1 events
says "and says how old that is" '^stale: revision'
check "behind its fence it is not ready" wait_until 10 eval '! is_ready && node_is_up 1'
tap_end
