#!/usr/bin/env bash
# Prometheus scrapes a cluster: the alerts are correct, and every dashboard expression returns
# data.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
observe=$GW_ROOT/deploy/observe
command -v prometheus >/dev/null || { skip "Prometheus reads a cluster" "prometheus is not installed"; tap_end; exit; }
expect 0 "the alerts are well written" promtool check rules "$observe/alerts.yaml"
expect 0 "and fire when they should" promtool test rules "$observe/alerts.test.yaml"
untested() { sed -n 's/.*- alert: //p' "$observe/alerts.yaml" | while read -r each; do grep -q "alertname: $each$" "$observe/alerts.test.yaml" || echo "$each"; done; }
check "each of them" [ -z "$(untested)" ]
pages_missing() { sed -n 's/.*runbook: \([^},]*\).*/\1/p' "$observe/alerts.yaml" | sort -u | while read -r page; do [ -f "$GW_ROOT/$page" ] || echo "$page"; done; }
check "each names a page that there is" [ -z "$(pages_missing)" ]

upstream_start hello
cluster_start 3 || exit 1
gone=$(ports 1)
{
    basic
    cat <<YAML
---
apiVersion: gw/v1
kind: Service
metadata: {name: gone}
spec: {endpoints: [{name: gone-1, address: "127.0.0.1:$gone"}], health: {type: none}, breaker: {window: 2s}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: gone}
spec: {match: {hosts: [demo.example], path: {prefix: /gone}}, service: gone}
YAML
} | apply 1 >/dev/null && wait_until 10 all_serve /hello || not_ok "the configuration is served"
expect 0 "metrics are as Prometheus likes them" promtool check metrics < <(curl -s "http://127.0.0.1:${health[1]}/metrics")
is_calm() {
    [ "$(metric 1 'gw_breaker_state{service="hello",region="eu",state="closed"}')" = 1 ] &&
        [ "$(metric 1 'gw_endpoint_up{service="hello",endpoint="hello-1",region="eu"}')" = 1 ] &&
        [ "$(metric 1 'gw_endpoint_ejections_total{service="hello",endpoint="hello-1",region="eu"}')" = 0 ] &&
        [ -n "$(metric 1 'gw_event_loop_lag_seconds{worker="0"}')" ]
}
check "what is well says so" wait_until 10 is_calm

port=$(ports 1)
cat >"$dir/prometheus.yaml" <<YAML
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: ["$observe/alerts.yaml"]
scrape_configs:
  - job_name: quorumgate
    static_configs: [{targets: ["127.0.0.1:${health[1]}", "127.0.0.1:${health[2]}", "127.0.0.1:${health[3]}"]}]
YAML
prometheus --config.file="$dir/prometheus.yaml" --storage.tsdb.path="$dir/data" --web.listen-address="127.0.0.1:$port" >"$dir/prometheus.log" 2>&1 &
prometheus=$!
ask() { curl -s --max-time 5 "http://127.0.0.1:$port/api/v1/query" --data-urlencode "query=$1"; }
has() { ask "$1" | is_true '.data.result | length > 0'; }
reads_all() { ask 'sum(up)' | is_true '.data.result[0].value[1] == "3"'; }
for i in 1 2 3; do load_start "$i" "clients$i" 20000; done
check "it reads all three" wait_until 60 reads_all
fails() { serves 1 /gone 503 || serves 1 /gone 502; has 'gw_breaker_state{service="gone",state="open"} == 1'; }
check "it sees a breaker open" wait_until 60 fails
check "and in no other state beside" has 'max(sum by (instance, service, region) (gw_breaker_state)) == 1'

# Each has an answer, but for those about what did not happen here.
quiet='gw_tls_certificate|gw_rate_limit|gw_connections_limited|gw_retries'
expressions() { jq -r '.panels[].targets[].expr' "$observe"/dashboards/*.json | sed 's/\$\(route\|service\)/.*/g'; }
wrong() { expressions | while read -r each; do ask "$each" | is_true '.status == "success"' || echo "$each"; done; }
check "each expression of the dashboards is one" [ -z "$(wrong)" ]
empty() { expressions | while read -r each; do has "$each" || echo "$each"; done; }
none_else() { ! empty | tee "$dir/empty" | grep -vE "$quiet"; }
check "and has an answer" wait_until 60 none_else
unknown() { expressions | grep -o 'gw_[a-z0-9_]*' | sed 's/_bucket$//' | sort -u | while read -r each; do grep -rqF "\"$each\"" "$GW_ROOT/node" || echo "$each"; done; }
check "and speaks of metrics that there are" [ -z "$(unknown)" ]
firing() { curl -s "http://127.0.0.1:$port/api/v1/rules" | is_true '[.data.groups[].rules[]] | length > 10 and all(.[]; .health == "ok")'; }
check "every alert can be evaluated" wait_until 30 firing
for i in 1 2 3; do load_stop "clients$i" >/dev/null; done
gw 1 -q --yes delete route hello && gw 1 -q --yes delete service hello
is_untold() { curl -s "http://127.0.0.1:${health[1]}/metrics" >"$dir/page" && grep -q '^gw_breaker_state{service="gone"' "$dir/page" &&
    ! grep -qE '^gw_(breaker_state|endpoint_up)\{service="hello"' "$dir/page"; }
check "what is deleted has no state" wait_until 10 is_untold
kill "$prometheus"
wait "$prometheus" 2>/dev/null
tap_end
