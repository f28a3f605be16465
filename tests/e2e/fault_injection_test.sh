#!/usr/bin/env bash
# The example of docs/guides/fault-injection.md, and how explain, the access log and the metrics show a fault.
# shellcheck source=tests/lib/tap.sh
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/pages.sh
. "$GW_ROOT/tests/lib/pages.sh"
pages_open fault_injection "$GW_ROOT/docs/guides/fault-injection.md"
cluster_open
cd "$dir" || exit 1
cluster_start 1 || exit 1
upstream_start shop

gwctl() { gw 1 "$@"; }
object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "$@"; }
route() { object Route "$1" "match: {path: {prefix: /$1}}, service: shop, $2"; }
request() { curl -s --max-time 5 -o /dev/null -H "host: $1" "${@:3}" "http://127.0.0.1:${proxy[1]}$2"; } # HOST PATH [OPTION...]
is_delayed() { request shop.example / -H 'x-chaos: on' -w '%{time_total}' | awk '{ exit !($1 >= 0.48) }'; }
explained() { gw 1 explain GET "http://$2" "${@:3}" -o json | jq -e ".$1" -r; } # KEY HOST/PATH [OPTION...]
predicts() { [ "$(explained result "demo.example$2" "${@:3}")" = "$1" ]; }      # RESULT PATH [OPTION...]
is_logged() { grep -a "\"$1\"" "${data[1]}.log" | grep -q "$2"; }               # PATH TEXT
has_metric() { curl -s "http://127.0.0.1:${health[1]}/metrics" | grep -q '^gw_http_errors_total{route="broken",reason="fault_injected"} 1'; }

{
    object Listener http 'bind: "127.0.0.1:8080"'
    object Service shop "endpoints: [{name: a, address: '127.0.0.1:${upstream_port[shop]}'}]"
    object Route others 'service: shop'
    object Route shop 'match: {hosts: [shop.example]}, service: shop'
    route late 'timeout: 200ms, fault: {delay: {duration: 1s, share: 100%}, abort: {share: 100%}}'
    route slow 'timeout: 300ms, fault: {delay: {duration: 2s, share: 100%}}'
    route rare 'timeout: 300ms, fault: {delay: {duration: 2s, share: 5%}}'
    route both 'fault: {delay: {duration: 1s, share: 100%}, abort: {share: 100%}}'
    route flaky 'fault: {abort: {share: 10%}}'
    route held 'fault: {delay: {duration: 1s, share: 100%}}'
    route long 'fault: {delay: {duration: 1m, share: 100%}}'
    route small 'bodyBytes: 1KiB'
    route inner 'auth: {apiKey: {}}, addresses: {allow: [192.0.2.0/24]}'
    object Policy outage 'fault: {abort: {status: 502, share: 100%}}'
    object Route broken 'match: {path: {prefix: /broken}}, service: shop, policies: [outage]'
    object Route spared 'match: {path: {prefix: /spared}}, service: shop, policies: [outage], fault: {}'
} >base.yaml
expect 0 "a Policy with a fault is applied" gw 1 apply -f base.yaml --wait all
check "other Routes are served" wait_until 10 all_serve /

page_text example >chaos.yaml
page 0 apply
check "the example delays a request beside the host's ordinary Route" is_delayed
check "a request without the header keeps that Route" [ "$(explained route shop.example/)" = shop ]
check "another host is not affected" [ "$(explained route demo.example/ -H 'x-chaos: on')" = others ]
page 0 delete

check "the Policy aborts a request" [ "$(status_of 1 /broken)" = 502 ]
check "an empty section turns it off" [ "$(status_of 1 /spared)" = 200 ]
expect 0 "explain runs" gw 1 explain GET http://demo.example/broken
says "it predicts a certain abort" '502 fault_injected by Policy/outage'
check "the access log has the reason" wait_until 10 grep -aq '"reason":"fault_injected","reason_detail":"Policy/outage"' "${data[1]}.log"
check "so have the metrics" has_metric

check "explain predicts a timeout before an abort" \
    predicts '504 request_timeout; Route/late delays 100% of requests by 1s (they time out after 200ms)' /late
check "the request gets that status" [ "$(status_of 1 /late)" = 504 ]
check "explain predicts a timeout without an abort" \
    predicts '504 request_timeout; Route/slow delays 100% of requests by 2s (they time out after 300ms)' /slow
check "it states a timeout that is not certain" predicts 'proxy; Route/rare delays 5% of requests by 2s (they time out after 300ms)' /rare
check "it states the delay before a certain abort" predicts '503 fault_injected by Route/both; Route/both delays 100% of requests by 1s' /both
check "it states an abort that is not certain" predicts 'proxy; Route/flaky aborts 10% of requests with 503' /flaky
check "it uses a gRPC deadline" predicts '504 request_timeout; Route/held delays 100% of requests by 1s (they time out after 20ms)' \
    /held -H 'content-type: application/grpc' -H 'grpc-timeout: 20m'
check "it predicts a body over the limit" predicts '413 body_too_large' /small -H 'content-length: 1025'
check "a body at the limit passes" predicts proxy /small -H 'content-length: 1024'
check "a rejection states its condition" \
    predicts "401 auth_missing by Route/inner, if Route/inner allows the client's address (--from)" /inner

request demo.example /held --max-time 0.2 -d x
request demo.example /long --max-time 0.2 -d x
check "an abandoned request is forwarded if its delay ends within halfClose" wait_until 10 is_logged /held '"endpoint":"a"'
check "otherwise it is cancelled" wait_until 10 is_logged /long client_closed

for command in apply validate diff; do
    expect 2 "$command rejects a file without -f" gw 1 "$command" chaos.yaml
    says "it mentions -f" "unexpected argument 'chaos.yaml'; usage: gwctl $command -f FILE"
done
expect 4 "explain request fails for an unknown ID" gw 1 explain request abc
says "it points to the access log" 'next: search the access log'
pages_done
tap_end
