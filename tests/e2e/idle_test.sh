#!/usr/bin/env bash
# An idle, healthy cluster writes nothing for a minute, although its nodes exchange heartbeats,
# health-check an upstream and compare their states.
# long: it only waits.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
cluster_start 3 || exit 1
basic | apply 1 --wait all >/dev/null && wait_until 10 all_serve /hello || not_ok "the configuration is served"

last_index() { metric 1 gw_raft_last_index; }
# What came before may still be told, as that all nodes serve the revision.
is_calm() {
    local before
    before=$(last_index)
    changes() { [ "$(last_index)" != "$before" ]; }
    [ -n "$before" ] && ! wait_until 3 changes
}
check "it comes to rest" wait_until 60 is_calm
index=$(last_index) from=$(now_ms)
has_more() { [ "$(last_index)" != "$index" ]; }
check "nothing is appended to its log for a minute" eval '! wait_until 60 has_more'
note "entry $index was the last for $(($(now_ms) - from)) ms"
check "all three hold the same" in_sync 1 2 3
check "and serve" all_serve /hello
tap_end
