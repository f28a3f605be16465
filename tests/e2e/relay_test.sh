#!/usr/bin/env bash
# Only one of two regions can reach an upstream. Clients of both are served, through a gateway in
# that region. When that gateway is gone, clients get an error that says so.
# threads: connections handed from the member to workers, and verdicts of other regions in the health state.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
name=(- eu-1 us-1 eu-2) region=(- eu us eu)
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
  breaker: {window: 3s, open: {base: 60s}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec: {match: {hosts: [demo.example]}, service: hello, timeout: 500ms}
YAML
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all
# With two more Services, one that is out does not make its region fail.
for one in two three; do basic | sed -n "5,10{s/hello/$one/;p}"; done | apply 1 >/dev/null

# call I CLIENT: a request at node I from network CLIENT; prints status and reason.
call() {
    fetch "$1" / --interface "127.0.$2.1" -o /dev/null -D - |
        awk 'NR == 1 { status = $2 } tolower($1) == "gw-reason:" { reason = $2 } END { print status, reason }' | tr -d '\r'
}
all_say() { # WHAT: every call at a node of eu
    local i client all=0
    for i in 1 3; do
        for client in 1 2 3; do [ "$(call "$i" "$client")" = "$1" ] || all=1; done
    done
    return $all
}
relayed() { metric "$1" "gw_relayed_requests_total{way=\"$2\",reason=\"$3\"}"; }
state() { gw 1 breakers -o json | jq -r ".breakers[] | select(.service == \"hello\" and .region == \"$1\") | .state"; }

check "all reach it" all_say "200 "
for node in eu-1 eu-2; do
    curl -s --max-time 10 --unix-socket "${data[1]}/admin.sock" -o /dev/null \
        -d "{\"kind\":\"upstream\",\"service\":\"hello\",\"node\":\"$node\",\"for\":\"9m\"}" http://x/v1/cluster/faults
done
is_relayed() { all_say "200 " && [ "$(relayed 1 out breaker)" -gt 0 ] && [ "$(relayed 3 out breaker)" -gt 0 ]; }
check "one region does not, and its clients are served through the other" wait_until 40 is_relayed
# A node relays by its own word already, before the cluster has agreed.
check "its breaker is open there" wait_until 20 eval 'all_say "200 " && [ "$(state eu)" = open ]'
check "and closed here" [ "$(state us)" = closed ]
check "the other gateway counts them" [ "$(relayed 2 in asked)" -gt 0 ]
check "the log names the way" wait_until 5 grep -aqE '"service":"hello","endpoint":"us-1","endpoint_region":"us"' "${data[1]}.log"
is_no_route() { curl -s --max-time 5 -H 'host: other' -H 'gw-relay: eu/hello' "http://127.0.0.1:${proxy[2]}/" | is_true '.reason == "no_route"'; }
check "a client cannot say that it is a gateway" is_no_route

check "the other region is evacuated" wait_until 10 gw 1 -q region evacuate us
check "and nothing is relayed there" wait_until 10 all_say "503 region_path"
gw 1 -q region restore us --force
check "until it is back" wait_until 10 all_say "200 "

node_kill 2
all_refuse() { all_say "503 region_path"; }
check "without a gateway there they are told why not" wait_until 20 all_refuse
tap_end
