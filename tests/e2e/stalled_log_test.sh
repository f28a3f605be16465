#!/usr/bin/env bash
# The leader's standard output and error go to a full pipe that is never read. It still serves
# requests and commits changes.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
node_init 1 || exit 1
mkfifo "$dir/pipe"
exec 7<>"$dir/pipe"
expect 1 "the pipe is filled" env LC_ALL=C dd if=/dev/zero of="$dir/pipe" oflag=nonblock bs=4096 count=10000
says "until a write would block" 'temporarily unavailable'
"$GW_BIN/gwd" --data-dir "${data[1]}" >"$dir/pipe" 2>&1 7>&- &
pid[1]=$!

check "the node starts" wait_until 15 node_is_up 1
expect 0 "it commits a change" gw 1 apply -f <(basic) --wait all
check "it serves requests" wait_until 10 serves 1 /hello
expect 0 "and commits another change" gw 1 apply -f <(route later /later) --wait all
cat <&7 >"${data[1]}.log" &
check "the log is written once the pipe is read" wait_until 10 grep -aq '"event":"started"' "${data[1]}.log"
tap_end
