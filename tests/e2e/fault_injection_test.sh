#!/usr/bin/env bash
# The example of docs/guides/fault-injection.md, and how explain, the access log and the metrics show a fault.
# shellcheck source=tests/lib/tap.sh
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
is_delayed() { fetch 1 / -H 'x-chaos: on' -o /dev/null -w '%{time_total}' | awk '{ exit !($1 >= 0.48) }'; }
has_metric() { curl -s "http://127.0.0.1:${health[1]}/metrics" | grep -q '^gw_http_errors_total{route="broken",reason="fault_injected"} 1'; }

{
    object Listener http 'bind: "127.0.0.1:8080"'
    object Service shop "endpoints: [{name: a, address: '127.0.0.1:${upstream_port[shop]}'}]"
    object Route shop 'service: shop'
    object Policy outage 'fault: {abort: {status: 502}}'
    object Route broken 'match: {path: {prefix: /broken}}, service: shop, policies: [outage]'
    object Route spared 'match: {path: {prefix: /spared}}, service: shop, policies: [outage], fault: {}'
} >base.yaml
expect 0 "a Policy with a fault is applied" gw 1 apply -f base.yaml --wait all
check "other Routes are served" wait_until 10 all_serve /

page_text example >chaos.yaml
page 0 apply
check "the example delays a request" is_delayed
page 0 delete

check "the Policy aborts a request" [ "$(status_of 1 /broken)" = 502 ]
check "an empty section turns it off" [ "$(status_of 1 /spared)" = 200 ]
expect 0 "explain runs" gw 1 explain GET http://shop.example/broken
says "it predicts a certain abort" '502 fault_injected by Policy/outage'
check "the access log has the reason" wait_until 10 grep -aq '"reason":"fault_injected","reason_detail":"Policy/outage"' "${data[1]}.log"
check "so have the metrics" has_metric
pages_done
tap_end
