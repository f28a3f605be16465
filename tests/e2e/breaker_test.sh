#!/usr/bin/env bash
# Three nodes of one region agree on an upstream's breaker. When the upstream dies it gets no
# requests, and when it returns its traffic ramps up in steps. Neither one node that cannot reach
# it nor one client whose requests all fail opens the breaker for the others.
# threads: health, workers and the health state.
# long: it waits for breakers to open and close.
# quick: circuit breakers and health checks.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
region=(- eu eu eu)
upstream_start hello
cluster_start 3 || exit 1
cat >all.yaml <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", protocols: [http/1.1]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec:
  endpoints: [{name: hello-1, address: "127.0.0.1:${upstream_port[hello]}"}]
  breaker: {window: 3s, open: {base: 10s}, ramp: {stepTime: 500ms}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec: {match: {hosts: [demo.example]}, service: hello, timeout: 500ms}
YAML
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all
check "nothing of it is without effect" [ "$(cat out err | grep -c 'no effect')" = 0 ]

# call I CLIENT [PATH]: a request at node I from network CLIENT; prints status and reason.
call() {
    fetch "$1" "${3:-/}" --interface "127.0.$2.1" -o /dev/null -D - |
        awk 'NR == 1 { status = $2 } tolower($1) == "gw-reason:" { reason = $2 } END { print status, reason }' | tr -d '\r'
}
# A round of traffic: three clients at each node. True when every call ended as said.
all_say() {
    local i client all=0
    for i in 1 2 3; do
        for client in 1 2 3; do [ "$(call "$i" "$client")" = "$1" ] || all=1; done
    done
    return $all
}
state() { # I: what the cluster has decided, as node I knows it
    at "$1" curl -s --max-time 2 "http://127.0.0.1:${health[$1]}/metrics" |
        sed -n 's/^gw_breaker_state{service="hello",region="eu",state="\([a-z-]*\)"} 1$/\1/p'
}
all_are() { # STATE
    local i
    for i in 1 2 3; do [ "$(state "$i")" = "$1" ] || return 1; done
}
turned() { grep -ac "\"upstream gets no requests\",\"upstream\":\"hello\",.*\"by\":\"$2\"" "${data[$1]}.log"; } # I BY: how often so far
tried() { metric "$1" 'gw_http_errors_total{route="hello",reason="upstream_connect"}'; }

check "the service is there" all_say "200 "

# It dies.
kill -9 "${upstream_pid[hello]}"
all_refuse() { all_say "503 breaker_open"; }
check "it dies, and every node refuses at once" wait_until 20 all_refuse
check "since they have agreed" wait_until 5 all_are open
before="$(tried 1) $(tried 2) $(tried 3)"
all_refuse
check "no node sends requests to the upstream while the breaker is open" [ "$(tried 1) $(tried 2) $(tried 3)" = "$before" ]
check "a refusal says when to come back" grep -qiE '^retry-after: [0-9]+' <(fetch 2 / -o /dev/null -D -)
for i in 1 2 3; do grep -a '"upstream gets no requests"' "${data[$i]}.log" | sed 's/^/# /'; done

# It comes back.
"$GW_BIN/upstream" --listen "127.0.0.1:${upstream_port[hello]}" --name hello >>upstream-hello.log 2>&1 &
upstream_pid[hello]=$!
opened="$(turned 1 cluster) $(turned 2 cluster) $(turned 3 cluster)"
is_ramping() {
    all_say "200 "
    # The ramp may be over before a slow round is.
    grep -aq '"upstream gets some requests","upstream":"hello","percent":10,"by":"cluster"' "${data[1]}.log"
}
is_closed() {
    all_say "200 "
    all_are closed
}
check "it comes back, and gets calls by steps" wait_until 40 is_ramping
check "then all of them" wait_until 60 is_closed
check "every call is served" all_say "200 "
check "it was not opened again on the way" [ "$(turned 1 cluster) $(turned 2 cluster) $(turned 3 cluster)" = "$opened" ]

# One node is cut off from it.
curl -s --max-time 10 --unix-socket "${data[1]}/admin.sock" -o /dev/null -d '{"kind":"upstream","service":"hello","node":"ap-1","for":"9m"}' \
    http://x/v1/cluster/faults
own=$(turned 3 node) others="$(turned 1 node) $(turned 2 node)"
is_alone() {
    all_say "200 "
    [ "$(turned 3 node)" -gt "$own" ]
}
check "a node that does not reach it keeps its own calls away" wait_until 40 is_alone
check "the others serve" eval '[ "$(call 1 1)" = "200 " ] && [ "$(call 2 1)" = "200 " ]'
for _ in 1 2 3; do all_say "200 "; done
check "the cluster has not closed it for that" all_are closed
is_explained() {
    all_say "200 "
    gw 3 -o json explain breaker hello@eu | is_true '.state == "closed" and ([.pathSuspects[].node] == ["ap-1"]) and
        ([.evidence[] | select(.vote == "bad") | .node] == ["ap-1"])'
}
check "explain names that node as the only path suspect and the only bad vote" wait_until 20 is_explained
keeps_away() {
    all_say "200 "
    gw 3 -o json explain breaker hello@eu | is_true '.local == {node: "ap-1", passPercent: 0, by: "node"}'
}
check "and says that it calls it no more" wait_until 20 keeps_away
suspects() { gw 3 -o json explain "$@" | jq -c .pathSuspects; }
loses_weight() {
    wait_until 10 eval '[ "$(metric 3 gw_entry_weight)" = 10 ]' && return
    echo "# entry weight of ap-1: $(metric 3 gw_entry_weight)"
    echo "# suspects of the service: $(suspects breaker hello@eu)"
    echo "# suspects of the endpoint: $(suspects endpoint hello/hello-1)"
    echo "# suspects of the egress path: $(suspects breaker _path@eu)"
    return 1
}
check "it loses entry weight" loses_weight
check "and the others do not" wait_until 10 eval '[ "$(metric 1 gw_entry_weight)" -gt 10 ]'
expect 0 "and its endpoint" gw 3 explain endpoint hello/hello-1
says "which the cluster leaves alone, too" '^state  *closed'
check "on the others nothing has changed" [ "$(turned 1 node) $(turned 2 node)" = "$others" ]
id=$(curl -s --unix-socket "${data[1]}/admin.sock" http://x/v1/cluster/faults | jq -r '.items[0].id')
curl -s --unix-socket "${data[1]}/admin.sock" -o /dev/null -X DELETE "http://x/v1/cluster/faults/$id"
all_serve_again() { all_say "200 "; }
check "it calls it again once it can" wait_until 40 all_serve_again

# One client sends what always fails: nine of ten requests, at every node.
all_turned() { local i; for i in 1 2 3; do turned "$i" cluster; turned "$i" node; done; }
# What node 3 saw fail for others is out of its window first.
well_ms=$(($(now_ms) + 3500))
check "all is well for a window" wait_until 20 eval 'all_say "200 " && [ "$(now_ms)" -gt "$well_ms" ]'
opened=$(all_turned)
for _ in $(seq 20); do
    for i in 1 2 3; do
        call "$i" 1 >>others
        fetch "$i" '/?status=503&n=[1-9]' --interface 127.0.9.1 -o /dev/null -w '%{http_code}\n' >>poison
    done
done
check "a client's requests all fail" [ "$(grep -cx 503 poison)" = 540 ]
check "others are served meanwhile" [ "$(sort -u others)" = "200 " ]
check "nothing is kept away for that" [ "$(all_turned)" = "$opened" ]
check "the breaker is closed" all_are closed
tap_end
