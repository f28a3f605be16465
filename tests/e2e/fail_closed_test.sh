#!/usr/bin/env bash
# What an operator sees of weakened authentication, mandatory Policies and regex limits.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
cluster_start 1 || exit 1

put() { # KIND NAME SPEC
    printf 'apiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "$@" |
        gw 1 apply -f - --wait all >said 2>&1
}
status_of() { curl -s -o response -w '%{http_code}' --max-time 30 "http://127.0.0.1:${proxy[1]}$1"; }
doctor_names_team() { gw 1 doctor >found 2>&1; grep -q "Route 'team' weakens" found; }
doctor_is_quiet() { ! doctor_names_team; }
explains() { gw 1 explain GET "http://a.example$1" | grep -q "$2"; }
counted() { curl -s "http://127.0.0.1:${health[1]}/metrics" | grep -q '^gw_http_errors_total{.*reason="regex_limit"} 1'; }

bind="bind: '127.0.0.1:${proxy[1]}'"
team='match: {path: {prefix: /team}}, respond: {status: 200}, auth: {}'
put Policy must 'auth: {apiKey: {}}'
put Listener http "$bind, policies: [must]"
put Route team "$team"
check "apply warns about a Route that turns authentication off" grep -q 'warning.*weakens' said
check "doctor names it" wait_until 20 doctor_names_team
put Route team "$team, overridesAuth: true"
check "overridesAuth ends the warning" wait_until 20 doctor_is_quiet
check "the Route is open" [ "$(status_of /team)" = 200 ]

put Listener http "$bind, mandatoryPolicies: [must]"
check "a Listener with a mandatory Policy names that Route" grep -q "Route 'team'" said
check "the Route requires a key" [ "$(status_of /team)" = 401 ]
check "explain lists the mandatory Policy" explains /team '^mandatory  *must'
put Route team "$team, timeout: 1s"
check "apply rejects a change that keeps the override" grep -q 'error.*cannot override' said
expect 8 "a mandatory Policy cannot be deleted" gw 1 delete policy must
says "while its Listener names it" '[Ll]istener/http'

runaway=/$(printf 'a%.0s' {1..64})!
put Route runaway "match: {path: {regex: '^/(a+)+$'}}, respond: {status: 200}"
check "a regex without a result rejects the request" [ "$(status_of "$runaway")" = 400 ]
check "the rejection is counted" wait_until 5 counted
check "explain names the regex and the cause" explains "$runaway" "400 regex_limit by regex '^/(a+)+\$': too much backtracking"
put Listener http "$bind"
put Service down "endpoints: [{name: a, address: '127.0.0.1:$(ports 1)'}], health: {type: none}"
put Route rewrite "match: {path: {prefix: /r}}, service: down, rewrite: {regex: '^/r/(a+)+$', path: /}"
check "and does so for a rewrite" explains "/r$runaway" "400 regex_limit by regex '^/r/(a+)+"
tap_end
