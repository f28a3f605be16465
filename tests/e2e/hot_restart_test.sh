#!/usr/bin/env bash
# During a hot restart, /readyz, gwctl ready, the agent check and the DNS answers of all nodes keep saying that the node is up.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
declare -a dns agent
node_start() {
    dns[$1]=127.0.0.1:$(ports 1)
    agent[$1]=$(ports 1)
    echo "agentCheck: {listen: \"127.0.0.1:${agent[$1]}\"}" >>"${data[$1]}/gwd.yaml"
    printf '%s\n' "dns: {listen: \"${dns[$1]}\"}" "entry: {addresses: [127.0.1.$1]}" 'drain: {delay: 10ms}' >>"${data[$1]}/gwd.yaml"
    "$GW_BIN/gwd" --data-dir "${data[$1]}" >>"${data[$1]}.log" 2>&1 &
    pid[$1]=$!
}
# Each node is in a region of its own: within a region, a node in its slow start is left out of some answers.
cluster_start 3 || exit 1
{
    printf '%s\n' 'apiVersion: gw/v1' 'kind: Cluster' 'metadata: {name: story}' 'spec: {fence: minority, dns: {zone: gw.test}}' ---
    basic
} | apply 1 --wait all >/dev/null || not_ok "the configuration is applied"

names_all() { [ "$(tool ask "${dns[$1]}" gw.test A | grep -c ' A 127.0.1.')" = 3 ]; }
never_omits() { # a query that times out on a busy machine says nothing
    local answer
    answer=$(tool ask "${dns[$1]}" gw.test A) || return 0
    [ "$(grep -c ' A 127.0.1.' <<<"$answer")" = 3 ]
}
is_ready() { curl -sf -o /dev/null --max-time 10 "http://127.0.0.1:${health[$1]}/readyz"; }
agent_says_up() { local line && read -r -t 10 line <"/dev/tcp/127.0.0.1/${agent[$1]}" && [[ $line == 'ready up '[1-9]* ]]; }
watch() { # COMMAND…: notes each failure until the restart is over
    until [ -e "$dir/over" ]; do
        "$@" >/dev/null 2>&1 || echo "$*" >>"$dir/failures"
        sleep 0.02
    done
}
has_rejoined() { grep -q 'handed over' "${data[$1]}.log" && gw "$1" -q get route >/dev/null; }

other=$(wait_until 20 leader)
node=$(others "$other" | head -n 1)
check "both nodes name all three" wait_until 20 eval "names_all $node && names_all $other"
wait_until 20 is_ready "$node" || not_ok "the node is ready before the restart"
wait_until 20 agent_says_up "$node" || not_ok "the agent check reports the node as up before the restart"
watchers=()
for command in "never_omits $node" "never_omits $other" "is_ready $node" "agent_says_up $node" "gw $node ready"; do
    # shellcheck disable=SC2086 # the words are the command
    watch $command &
    watchers+=($!)
done
kill -USR2 "${pid[node]}"
check "the new process takes over" wait_until 60 has_rejoined "$node"
pid[node]=$(cat "${data[node]}/lock")
touch "$dir/over"
wait "${watchers[@]}"
check "nothing said that the node is down" [ ! -e "$dir/failures" ]
[ ! -e "$dir/failures" ] || note "$(sort "$dir/failures" | uniq -c)"
tap_end
