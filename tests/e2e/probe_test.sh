#!/usr/bin/env bash
# While a breaker is open, the whole cluster sends the upstream one probe at a time, as counted by
# the upstream, however many requests arrive at the three nodes. This holds while probes fail and
# until the last required probe passes.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
region=(- eu eu eu)
port=$(ports 1)
echo 200 >status
tool_start count "$port" 150 status >counted
cluster_start 3 || exit 1
# All requests come from one address, so clientShare must let one client open the breaker.
cat >all.yaml <<YAML
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {verdicts: {clientShare: 100%}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", protocols: [http/1.1]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: slow}
spec:
  endpoints: [{name: slow-1, address: "127.0.0.1:$port"}]
  breaker: {open: {base: 1s, max: 2s}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: slow}
spec: {match: {hosts: [demo.example]}, service: slow}
YAML
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all
for i in 1 2 3; do load_start "$i" "l$i" 10000; done
calls() { grep -c " $1 " counted; } # STATUS
served() { [ "$(calls 200)" -ge 30 ]; }
check "calls come by from all sides" wait_until 10 served
check "many at once" wait_until 10 eval '[ "$(awk "{ print \$3 }" counted | sort -n | tail -n 1)" -gt 3 ]'

is() { [ "$(gw 1 breakers list -o json | jq -r ".breakers[] | select(.service == \"slow\") | .state")" = "$1" ]; }
echo 503 >status
check "they fail, and it is kept away" wait_until 20 is open
refuses() { gw "$1" explain breaker slow -o json | is_true '.local.passPercent == 0'; } # I
for i in 1 2 3; do wait_until 10 refuses "$i" || not_ok "node $i applies the verdict"; done
# What was under way when that was agreed on may still end.
from=$(($(now_ms) + 200))
probes() { awk -v from="$from" '$1 > from' counted; }
tried() { [ "$(probes | wc -l)" -ge 6 ]; }
check "it is tried again and again" wait_until 30 tried
at_once=$(probes | awk '{ print $3 }' | sort -n | tail -n 1)
note "$(probes | wc -l) probes, $at_once at once"
check "never by two at a time" test "$at_once" = 1

echo 200 >status
passed() { [ "$(probes | grep -c ' 200 ')" -ge 3 ]; }
check "then it answers" wait_until 20 passed
check "to one at a time until three have passed" test "$(probes | grep ' 200 ' | head -n 3 | awk '{ print $3 }' | sort -u | tr -d '\n')" = 1
is_back() { [ "$(probes | awk '{ print $3 }' | sort -n | tail -n 1)" -gt 1 ]; }
check "and then others come back, too" wait_until 30 is_back
for i in 1 2 3; do load_stop "l$i" >/dev/null; done

upstream_start hello
checked_by() { # PROBERS
    printf 'apiVersion: gw/v1\nkind: Service\nmetadata: {name: slow}\nspec: {%s, %s}\n' \
        "endpoints: [{name: well, address: '127.0.0.1:${upstream_port[hello]}'}]" \
        "health: {interval: 100ms, probers: $1}" | apply 1 >/dev/null && wait_until 30 are_checking "$1"
}
checks() { for i in 1 2 3; do metric "$i" gw_health_checks_total; done; }
since() { checks | paste - before | awk "$1"; }
has_checked_on() { since '$1 - $2 >= 15 { is = 1 } END { exit !is }'; }
are_checking() { checks >before && wait_until 10 has_checked_on && [ "$(since '$1 > $2' | wc -l)" = "$1" ]; }
check "as many nodes check an endpoint as the Service says" checked_by 2
tap_end
