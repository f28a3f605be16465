#!/usr/bin/env bash
# The generated pages on metrics and reason codes are current, and a running node serves its metrics as the page describes them.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$GW_ROOT" || exit 1

is_current() { # GENERATOR PAGE
    "$1" >"$dir/page.md" || return 1
    diff "$2" "$dir/page.md" >&2 || { note "$2 is out of date; run: $1 >$2"; return 1; }
}
check "the metrics reference is current" is_current tests/reference/metrics.py docs/reference/metrics.md
check "the reason code reference is current" is_current tests/reference/reason_codes.py docs/reference/reason-codes.md

upstream_start hello
cluster_start 1 || exit 1
apply 1 -q --wait all <<YAML || exit 1
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:${proxy[1]}"}
---
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec: {endpoints: [{name: hello, address: "127.0.0.1:${upstream_port[hello]}"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec: {match: {path: {prefix: /hello}}, service: hello}
YAML
fetch 1 /hello -o /dev/null
fetch 1 /no-route -o /dev/null
curl -s -o "$dir/metrics" "http://127.0.0.1:${health[1]}/metrics"
check "the scrape includes upstream attempts" grep -q '^gw_upstream_requests_total{' "$dir/metrics"
check "each served metric has the documented type, labels and help" tests/reference/metrics.py --compare "$dir/metrics"
tap_end
