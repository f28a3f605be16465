#!/usr/bin/env bash
# No request fails during reloads, upgrades by socket handover, changes of the worker count, added
# and removed Listeners, or a failed upgrade.
# threads: runtime configs and workers come and go.
# quick: reloads and binary upgrades.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/life.sh"
cluster_open
ulimit -Sc "$(ulimit -Hc)"
upstream_start hello
life_start 1 || exit 1
basic | apply 1 >/dev/null && wait_until 5 all_serve /hello || { not_ok "the configuration is served"; exit 1; }

# In each thread: no capability but for low ports and others' files (0x40a), none to be gained, a filter; and no core dump.
is_confined() {
    local key value
    while read -r key value; do
        case $key in
        NoNewPrivs:) [ "$value" = 1 ] ;;
        Seccomp:) [ "$value" = 2 ] ;;
        CapPrm:) [ $((0x$value & ~0x40a)) = 0 ] ;;
        esac || return 1
    done < <(cat "/proc/${pid[1]}"/task/*/status)
    grep -q '^Max core file size  *0 ' "/proc/${pid[1]}/limits"
}
check "it has given up what it does not need" is_confined

load_start 1 kept
LOAD_CLOSE=1 load_start 1 fresh 2000

# A changed route and a HUP, twenty times.
for i in {1..20}; do
    route turn "/turn-$i" | apply 1 >/dev/null || break
    kill -HUP "${pid[1]}"
done
check "twenty reloads" wait_until 10 all_serve /turn-20

# Workers: sockets and clients go over to those that are left.
workers_are() { [ "$(ls "/proc/${pid[1]}/task" | wc -l)" = "$(($1 + threads))" ]; }
threads=$(($(ls "/proc/${pid[1]}/task" | wc -l) - 1))
for count in 2 3 1 2; do
    life_settings "$count"
    kill -HUP "${pid[1]}"
    wait_until 10 workers_are "$count" || ! lacks_cpus "$count" || continue
    check "after HUP there are $count workers" wait_until 1 workers_are "$count"
done

# USR2: the file at the path of the program is started, and takes over.
first=${pid[1]}
for i in 1 2 3 4 5; do
    life_settings "$((i % 3 + 1))"
    began=$(now_ms)
    check "upgrade $i, to $((i % 3 + 1)) workers" life_upgrade
    note "the new process leads $(($(now_ms) - began)) ms after USR2"
done
route late /late | apply 1 >/dev/null
check "the last one takes writes and serves them" wait_until 10 all_serve /late
check "and has got nothing back" is_confined
check "the first process has drained and is gone" wait_until 15 life_ended "$first"
wait "$first"
check "with status 0" [ $? = 0 ]

# A program that does not start, and one that breaks off once it has the directory: the node goes on.
failed() { [ "$(grep -c 'did not take over' "${data[1]}.log")" = "$1" ]; }
printf '#!/bin/sh\nexit 3\n' >"$dir/fails" && chmod +x "$dir/fails" && life_program "$dir/fails"
kill -USR2 "${pid[1]}"
check "a program that ends at once is said in the log" wait_until 10 failed 1
check "and the node has given nothing up" leads 1
life_program "$GW_BIN/gwd"
taken=$(ports 1)
sed "s/127\.0\.0\.1:${admin[1]}/127.0.0.1:$taken/" "$dir/gwd.yaml" >"${data[1]}/gwd.yaml"
"$GW_BIN/upstream" --listen "127.0.0.1:$taken" --name busy >/dev/null 2>&1 &
wait_until 5 curl -sf -o /dev/null "http://127.0.0.1:$taken/healthz"
busy=$!
kill -USR2 "${pid[1]}"
check "one that cannot open its ports is said, too" wait_until 20 failed 2
kill -9 "$busy"
life_settings 2
check "the node takes everything back" wait_until 20 leads 1
check "and is the same process" [ "$(life_holder)" = "${pid[1]}" ]
route back /back | apply 1 >/dev/null
check "and takes writes and serves them" wait_until 10 all_serve /back
check "after which an upgrade works" life_upgrade

# Listeners come and go beside the one under load.
other=$(ports 1)
other_serves() { curl -sf -o /dev/null --max-time 1 -H 'host: demo.example' "http://127.0.0.1:$other/hello"; }
other_gone() { ! curl -s -o /dev/null --max-time 1 "http://127.0.0.1:$other/"; }
for i in 1 2; do
    printf 'apiVersion: gw/v1\nkind: Listener\nmetadata: {name: other}\nspec: {bind: "127.0.0.1:%s", protocols: [http/1.1]}\n' "$other" | apply 1 >/dev/null
    check "a Listener that is added serves ($i)" wait_until 10 other_serves
    [ "$i" = 1 ] && check "also after an upgrade" life_upgrade && check "where it is served on" wait_until 5 other_serves
    gw 1 delete listener other --yes >/dev/null
    check "one that is deleted is gone ($i)" wait_until 10 other_gone
done

# One that stays on its port goes from one address to all, and back.
other_binds() { printf 'apiVersion: gw/v1\nkind: Listener\nmetadata: {name: other}\nspec: {bind: "%s"}\n' "$1:$other" | apply 1 >/dev/null; }
second_serves() { curl -sf -o /dev/null --max-time 1 -H 'host: demo.example' "http://127.0.0.2:$other/hello"; }
other_binds 127.0.0.1
check "a Listener serves at its one address" wait_until 10 eval 'other_serves && ! second_serves'
other_binds ''
check "at all of them once its bind says so" wait_until 10 eval 'other_serves && second_serves'
other_binds 127.0.0.1
check "and at that one alone again" wait_until 10 eval 'other_serves && ! second_serves'

for i in kept fresh; do
    answer=$(load_stop "$i")
    note "load $i: $answer"
    check "no request failed ($i)" is_true '.failures == 0 and .requests > 300' <<<"$answer"
done
check "every process before has ended" wait_until 20 life_ended "${olds[@]}"
tap_end
