#!/usr/bin/env bash
# A request that is relayed through another region keeps its secret headers, and neither node logs or traces them.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 2 || exit 1
collector=$(ports 1)
tool_start hear "$collector" "$dir/spans"

object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "$@"; }
echo hidden-of-route >route.txt
echo hidden-of-listener >listener.txt
{
    object Cluster story "telemetry: {accessLog: {headers: [x-route, x-listener, x-plain]},
        otlp: {endpoint: 'http://127.0.0.1:$collector', sample: 100%}}"
    # No Listener in the other region has this Policy.
    object Policy key 'headers: {request: {set: {x-listener: {file: listener.txt}}}}'
    object Listener http "bind: '127.0.0.1:8080', regions: [eu], policies: [key]"
    object Service hello "endpoints: [{name: a, address: '127.0.0.1:${upstream_port[hello]}'}], breaker: {open: {base: 60s}}"
    object Route all 'service: hello, timeout: 500ms, headers: {request: {set: {x-route: {file: route.txt}}}}'
} >all.yaml
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all

curl -s --max-time 10 --unix-socket "${data[1]}/admin.sock" -o /dev/null \
    -d '{"kind":"upstream","service":"hello","node":"eu-1","for":"9m"}' http://x/v1/cluster/faults
is_relayed() { # the breaker opens only for failures of several clients
    local client
    for client in 1 2 3; do
        fetch 1 /relayed -f -H 'x-plain: visible' -H 'x-route: forged' --interface "127.0.$client.1" -o body && return
    done
    return 1
}
check "a request is relayed" wait_until 40 is_relayed
check "the upstream gets both secrets" \
    is_true '.headers | .["x-route"] == "hidden-of-route" and .["x-listener"] == "hidden-of-listener"' body
check "the first node logs the client's headers" wait_until 10 grep -aq '"header_x_plain":"visible"' "${data[1]}.log"
check "the second hides their values" wait_until 10 grep -aqF '"header_x_listener":"***"' "${data[2]}.log"
for i in 1 2; do
    check "node $i traces the request" wait_until 20 grep -aq "\"${name[i]}\".*/relayed" spans
done
is_hidden() { ! grep -rla hidden- "$@"; }
check "no log, trace or store has a value" is_hidden spans "${data[@]}" "${data[1]}.log" "${data[2]}.log"
tap_end
