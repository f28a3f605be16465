#!/bin/bash
# agree.sh: measures the time from the second node seeing an upstream fail until no node sends it
# requests. Run by `./run bench agree`.
#
#     GW_BIN=DIR tests/bench/agree.sh
#
# Three nodes of one region each get a few hundred requests per second. In the lab, each node and
# the upstream has its own host; without a lab, all run on loopback. The upstream is killed
# GW_ROUNDS (25) times, each time with the breaker closed. Times start when the second node
# recorded the evidence for its vote (`gwctl explain breaker`: evidence):
#   decided   until the leader stamped the entry (explain: since)
#   everyone  until the last node's workers enforce it (its log)
# `before` is the time from the kill to that evidence. `failed` counts the requests, on all nodes,
# that went to the dead upstream until then. All times use this machine's clock, and none has a
# limit.
#
# A last round uses the default ramp and an upstream that counts concurrent connections. The
# benchmark fails if that upstream sees two probes at once, or if the breaker reopens during any
# recovery.
set -u
here=$(cd "$(dirname "$0")" && pwd)
export GW_BIN=${GW_BIN:?GW_BIN names the directory of gwd and gwctl} GW_ROOT=${here%/tests/bench}
# shellcheck source=tests/lib/tap.sh
. "$here/../lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$here/../lib/cluster.sh"
rounds=${GW_ROUNDS:-25}

if why=$("$here/../lab/lab.sh" can); then
    # shellcheck source=tests/lab/cluster.sh
    . "$here/../lab/cluster.sh"
    lab_open 3
    trap 'exec 2>/dev/null; lab_close' EXIT
    where="in the lab" host=$(lab addr c1) port=9000 there=(nsenter "--net=/run/netns/$(lab ns c1)" --)
else
    cluster_open
    trap 'exec 2>/dev/null; cluster_close' EXIT
    region=(- eu eu eu)
    where="on loopback, not in the lab: $why" host=127.0.0.1 port=$(ports 1) there=()
fi
upstream_up() { # [COMMAND…]
    [ $# -gt 0 ] || set -- "$GW_BIN/upstream" --listen "$host:$port" --name hello
    "${there[@]}" "$@" >"$dir/upstream.log" 2>&1 &
    upstream_pid[hello]=$!
}
upstream_kill() {
    kill -9 "${upstream_pid[hello]}"
    wait "${upstream_pid[hello]}" 2>/dev/null
}
upstream_port[hello]=$port
configure() { basic | sed "/endpoints:/s/127.0.0.1/$host/" | apply 1 --wait all >/dev/null; }

cluster_start 3 || exit 1
upstream_up
# Only the way back is made short, not so much that it would open again before it is asked for; what opens it is as ever.
configure && gw 1 -q set service hello spec.breaker.open.base=2s spec.breaker.open.max=2s \
    spec.breaker.ramp.stepTime=200ms || exit 1
for i in 1 2 3; do load_start "$i" "l$i" 10000; done

explain() { gw 1 --stale explain breaker hello@eu -o json 2>/dev/null; }
is() { [ "$(explain | jq -r .state)" = "$1" ]; }
kept_away() { grep -ah '"upstream gets no requests"' "${data[$1]}.log" | grep '"upstream":"hello"' | grep -c '"by":"cluster"'; }
last_away() { grep -ah '"upstream gets no requests"' "${data[$1]}.log" | grep '"upstream":"hello"' | grep '"by":"cluster"' | tail -n 1 | jq -r .time; }
ms_of() { date -d "$1" +%s%3N; }
note_kept() { for i in 1 2 3; do kept[i]=$(kept_away "$i"); done; }
all_keep_away() { # since note_kept
    local i
    for i in 1 2 3; do [ "$(kept_away "$i")" -gt "${kept[i]}" ] || return 1; done
}
last_opened() { gw 1 --stale events -o json | jq -r '[.events[] | select(.type == "breaker-open")] | last | .at'; }
all_serve_it() {
    local i n
    for i in 1 2 3; do for n in 1 2 3; do serves "$i" /hello || return 1; done; done
}

failed() { # so far
    local i
    for i in 1 2 3; do at "$i" curl -s --max-time 2 "http://127.0.0.1:${health[$i]}/metrics"; done |
        awk '/^gw_http_errors_total\{route="hello",reason="upstream_/ { n += $NF } END { print n + 0 }'
}

give_up() {
    echo "agree: round $round: $*" >&2
    exit 1
}
comes_back() {
    wait_until 60 is closed || give_up "it does not close"
    wait_until 20 all_serve_it || give_up "it is not served"
    [ "$(last_opened)" = "$opened" ] || give_up "it opened a second time"
}
for ((round = 1; round <= rounds; round++)); do
    wait_until 20 all_serve_it || give_up "it is not served"
    sleep 1 # calls that are served, so that each node has something to say; no condition to wait for
    note_kept
    before=$(failed) killed=$(now_ms)
    upstream_kill
    wait_until 20 all_keep_away || give_up "it is not kept away by all"
    explain >"$dir/explained"
    # The verdict's own event has the leader's clock, by which log time becomes that of the logs.
    opened=$(last_opened)
    since=$(ms_of "$(jq -r .since "$dir/explained")")
    second=$(jq -r '[.evidence[] | select(.vote == "bad") | .at] | sort | .[1]' "$dir/explained")
    second=$(ms_of "$second")
    last=0
    for i in 1 2 3; do
        at=$(ms_of "$(last_away "$i")")
        [ "$at" -le "$last" ] || last=$at
    done
    stamped=$(ms_of "$opened")
    echo "$((since - second)) $((since - second + last - stamped)) $((stamped - since + second - killed)) $(($(failed) - before))" >>"$dir/rounds"
    echo "# decided everyone before failed: $(tail -n 1 "$dir/rounds")" >&2
    upstream_up
    comes_back
done

configure && gw 1 -q set service hello spec.breaker.open.base=1s spec.breaker.open.max=2s || exit 1
note_kept
upstream_kill
wait_until 20 all_keep_away || give_up "it is not kept away by all"
opened=$(last_opened)
echo 503 >"$dir/status"
upstream_up "$GW_BIN/../tests/lib/count" "$port" 50 "$dir/status" "$host"
is_probed() { [ "$(wc -l <"$dir/upstream.log")" -ge 8 ]; }
wait_until 60 is_probed || give_up "it is not probed"
echo 200 >"$dir/status.new" && mv "$dir/status.new" "$dir/status"
wait_until 60 is recovering || give_up "no ramp begins"
ramp_ms=$(now_ms)
comes_back
ramp_ms=$(($(now_ms) - ramp_ms))
# Probes are all that came until the third one had passed.
read -r probes at_once < <(awk '{ n++; if ($3 > most) most = $3 } $2 == 200 && ++passed == 3 { exit } END { print n, most }' "$dir/upstream.log")
for i in 1 2 3; do load_stop "l$i" >/dev/null; done

echo "three nodes of one region, $where"
printf '%-10s %8s %8s %8s %8s   ms, or requests, of %d times\n' '' median p90 p99 most "$(wc -l <"$dir/rounds")"
column=0
for what in decided everyone before failed; do
    column=$((column + 1))
    cut -d ' ' -f "$column" "$dir/rounds" | sort -n |
        awk -v what="$what" '{ v[NR] = $1 } function at(q, i) { i = int(q * NR); return v[i < q * NR ? i + 1 : i] }
            END { printf "%-10s %8d %8d %8d %8d\n", what, at(0.5), at(0.9), at(0.99), v[NR] }'
done
echo "$probes probes, $at_once at once at most; all traffic after a ramp of $ramp_ms ms; no second trip on $round ways back"
[ "$at_once" = 1 ] || give_up "more than one probe was under way"
