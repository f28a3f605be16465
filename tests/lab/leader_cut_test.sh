#!/usr/bin/env bash
# The leader is partitioned from the other nodes while clients still reach it. It completes no read
# or write, even while it still considers itself leader. A one-way partition in either direction
# does not stop the cluster.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lab/cluster.sh"
lab_open 1,1,1
upstream_port[hello]=9000
cluster_start 3 || exit 1
basic | apply 1 >/dev/null && wait_until 10 all_serve /hello || not_ok "all three serve"

another_leads() { local i; for i in $(others "$1"); do leads "$i" && now=$i && return 0; done; return 1; }
applied() { gw "$1" --timeout 2s apply -f <(route "$2" "/$2") >"$dir/out" 2>&1; }

cut=$(leader)
lab partition "n$cut" rest || not_ok "the leader is cut off"
# From the first moment: what it would answer now might be older than what the others have agreed on.
expect 6 "a read at the old leader is refused" gw "$cut" --timeout 5s get route hello
check "the others elect" wait_until 10 another_leads "$cut"
check "and take a write" wait_until 10 applied "$now" second
expect 6 "a write at the old leader is refused" gw "$cut" --timeout 5s apply -f <(route third /third)
check "it no longer takes itself for the leader" wait_until 5 eval "! leads $cut"
check "it serves traffic" serves "$cut" /hello
lab heal
check "joined again, it has what was written without it" wait_until 20 serves "$cut" /second
check "and all hold the same" wait_until 20 in_sync 1 2 3

# The leader can send but not receive.
deaf=$(leader)
lab oneway "$(others "$deaf" | sed 's/^/n/' | paste -sd,)" "n$deaf"
check "a leader that cannot receive is replaced" wait_until 15 another_leads "$deaf"
check "the other nodes accept a write while the old leader cannot receive" wait_until 10 applied "$now" fourth
lab heal
check "all hold the same again" wait_until 20 in_sync 1 2 3

# The leader can receive but not send.
mute=$(leader)
lab oneway "n$mute" "$(others "$mute" | sed 's/^/n/' | paste -sd,)"
check "a leader that cannot send is replaced" wait_until 15 another_leads "$mute"
check "the other nodes accept a write while the old leader cannot send" wait_until 10 applied "$now" fifth
lab heal
check "all hold the same in the end" wait_until 20 in_sync 1 2 3
tap_end
