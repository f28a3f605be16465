#!/usr/bin/env bash
# The `io` setting: the choice of the back end, reloads and hot restarts with io_uring, and hosts that forbid it.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/life.sh"
uring=$GW_BIN/../tests/lib/uring
why=$("$uring" probe) || { skip "the io setting" "$why"; exit 0; }
cluster_open
upstream_start hello
life_start 1 || exit 1
basic | apply 1 >/dev/null
wait_until 5 all_serve /hello || { not_ok "the configuration is served"; exit 1; }

set_io() { life_settings "${2:-1}" '{delay: 0s, wait: 5s}' && echo "io: $1" >>"${data[1]}/gwd.yaml"; } # SETTING [WORKERS]
uses() { grep -a '"io backend"' "${data[1]}.log" | tail -n 1 | grep -q "\"io\":\"$1\".*${2:-}"; } # BACKEND [CAUSE]
# The entries that were submitted to each of the workers' rings, which have 64 entries.
submitted() { grep -ls '^SqMask:.0x3f$' "/proc/${pid[1]}"/fdinfo/* | xargs -r sed -n 's/^SqHead:.//p'; }
rings_are() { [ "$(submitted | wc -l)" = "$1" ]; }
serves_through_ring() { all_serve /hello && submitted | grep -qv '^0$'; }
filters_of() { awk '/^Seccomp_filters:/ { print $2 }' "$1/status"; } # THREAD
workers_have_another_filter() {
    local worker
    worker=$(grep -lx gw-worker "/proc/${pid[1]}"/task/*/comm | head -n 1)
    [ "$(filters_of "${worker%/comm}")" -gt "$(filters_of "/proc/${pid[1]}")" ]
}

check "auto chooses io_uring" uses io_uring
check "a worker has a seccomp filter of its own" workers_have_another_filter

set_io epoll
check "a hot restart changes to epoll" life_upgrade
check "the log names epoll" wait_until 5 uses epoll
check "epoll serves" wait_until 5 all_serve /hello
check "epoll opens no ring" rings_are 0

set_io io_uring
check "a hot restart changes to io_uring" life_upgrade
check "requests pass through the ring" wait_until 5 serves_through_ring
set_io io_uring 2
kill -HUP "${pid[1]}"
if wait_until 10 rings_are 2 || ! lacks_cpus 2; then check "a worker that SIGHUP adds has a ring" rings_are 2; fi
kill -INT "${pid[1]}"
wait_until 15 life_ended "${pid[1]}" "${olds[@]}"

declare -A cause=([deny]='forbids it' [kill]='was killed')
for action in deny kill; do
    set_io io_uring
    expect 1 "$action: io_uring fails the start" "$uring" "$action" "$GW_BIN/gwd" --data-dir "${data[1]}"
    says "$action: the error names the cause" "io is 'io_uring', but .*${cause[$action]}"
    set_io auto
    "$uring" "$action" "$GW_BIN/gwd" --data-dir "${data[1]}" >>"${data[1]}.log" 2>&1 &
    pid[1]=$!
    check "$action: auto serves" wait_until 15 all_serve /hello
    check "$action: the log names epoll and the cause" wait_until 5 uses epoll "${cause[$action]}"
    node_kill 1
done
tap_end
