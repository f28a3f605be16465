#!/usr/bin/env bash
# An independent validator checks `gwctl schema -o json` and /openapi.json against the examples, against gwctl's own
# verdicts, and against the live responses of every route. The checks are in tests/schemas.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
checks() { PYTHONDONTWRITEBYTECODE=1 /usr/bin/python3 "$GW_ROOT/tests/schemas/$1.py" "${@:2}"; }

check "the checks of the JSON Schema pass" checks files

upstream_start hello
cluster_start 3 || exit 1
basic | apply 1 --wait all >/dev/null || not_ok "the configuration is applied"
failed_id=$(fetch 1 /absent -o /dev/null -w '%header{x-request-id}')
wait_until 20 gw 1 explain request "$failed_id" >/dev/null 2>&1 || not_ok "the failed request is recorded"
check "the checks of /openapi.json pass" checks api "${data[1]}/admin.sock" "${upstream_port[hello]}" "$failed_id"

# Log lines are written in order, so the earlier ones are there once this request is logged. Node 3 has been removed.
for i in 1 2; do
    curl -s -o /dev/null --unix-socket "${data[i]}/admin.sock" -X POST http://node/last-request
    wait_until 20 grep -aq last-request "${data[i]}.log" || not_ok "node $i logs the last request"
done
expect 1 "no handler reads a query parameter that its route does not declare" \
    grep -ah 'undeclared query parameter' "${data[1]}.log" "${data[2]}.log" "${data[3]}.log"
tap_end
