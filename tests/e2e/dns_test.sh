#!/usr/bin/env bash
# DNS discovery: endpoints are added, removed and moved without a failed request, a failing name
# server changes nothing, a starting node resolves first, and an idle cluster writes nothing.
# threads: names looked up beside requests.
# quick: endpoints by DNS.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
for name_of in a b c; do upstream_start $name_of; done
port=$(ports 1)
export GW_RESOLVERS=127.0.0.1:$port
names() { printf '%s\n' "$@" >zone.new && mv zone.new zone; }
srv() { echo "_web._tcp.app.test SRV 1 $1 1 ${upstream_port[$2]} $2.app.test"; } # PRIORITY UPSTREAM
hosts=("a.app.test A 1 127.0.0.1" "b.app.test A 1 127.0.0.1" "c.app.test A 1 127.0.0.1")
names "$(srv 10 a)" "$(srv 20 c)" "${hosts[@]}"
tool_start names "$port" zone
names_pid=$!

cluster_start 1 || exit 1
cat >all.yaml <<'YAML'
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", protocols: [http/1.1]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: web}
spec:
  dns: [{name: _web._tcp.app.test, type: srv, minTtl: 100ms, maxTtl: 200ms}]
  balance: round-robin
---
apiVersion: gw/v1
kind: Route
metadata: {name: web}
spec: {service: web}
YAML
gw 1 apply -f all.yaml --wait all >apply.log 2>&1 || { not_ok "the configuration is applied"; cat apply.log; }
check "nothing of it is without effect" test "$(grep -c 'no effect' apply.log)" = 0
url=http://127.0.0.1:${proxy[1]}
who() { curl -s --max-time 5 "$url/who" | jq -r .name; }
some() { for _ in 1 2 3 4 5 6; do who; done | sort -u | tr -d '\n'; }
are() { [ "$(some)" = "$1" ]; }
# The configuration was not published before its names had been asked for.
check "the first request is served" test "$(who)" = a
expect 0 "explain" gw 1 explain GET http://demo.example/
says "tells which name an endpoint is of" "127.0.0.1:${upstream_port[a]}.* by _web._tcp.app.test"

revision=$(metric 1 gw_config_revision)
(while [ -e zone ] && [ ! -e stop ]; do curl -s -o /dev/null --max-time 5 -w '%{http_code}\n' "$url/"; done >codes) &
asker=$!
names "$(srv 10 a)" "$(srv 10 b)" "${hosts[@]}"
check "a new one gets requests" wait_until 10 are ab
names "$(srv 10 b)" "${hosts[@]}"
check "a removed one gets none" wait_until 10 are b
names "$(srv 20 c)" "${hosts[@]}"
check "all may be others" wait_until 10 are c
failures() { metric 1 'gw_dns_lookups_total{result="failed"}'; }
failing() { [ "$(failures)" -ge 3 ]; }
names "_web._tcp.app.test SERVFAIL"
check "a name server fails" wait_until 10 failing
check "the last answer is kept" are c
names "$(srv 10 a)" "$(srv 10 b)" "${hosts[@]}"
check "and replaced once it answers" wait_until 10 are ab
touch stop
wait "$asker"
check "requests were made" test "$(wc -l <codes)" -gt 20
check "none failed" test "$(sort -u codes | tr -d '\n')" = 200
check "by no revision" test "$(metric 1 gw_config_revision)" = "$revision"
check "endpoints are counted" test "$(metric 1 gw_dns_endpoints)" = 2

# Turned round at every question: no news, no line of log, no compile.
answers() { metric 1 'gw_dns_lookups_total{result="ok"}'; }
lines() { grep -acv '^{"ts"' "${data[1]}.log"; }
changes=$(metric 1 gw_dns_changes_total) before=$(lines) from=$(answers)
names "$(srv 10 b)" "$(srv 10 a)" "${hosts[@]}"
asked_again() { [ "$(answers)" -ge $((from + 5)) ]; }
check "it is asked again and again" wait_until 10 asked_again
check "the same in another order is no change" test "$(metric 1 gw_dns_changes_total)" = "$changes"
check "and nothing to write down" test "$(lines)" = "$before"

node_kill 1
node_start 1
check "a node that starts is up" wait_until 15 node_is_up 1
check "and has asked before it serves" are ab

# RFC 2782: the next priority is used only when no target of the best one is reachable.
names "$(srv 10 a)" "$(srv 20 c)" "${hosts[@]}"
check "one of the best priority gets all" wait_until 10 are a
kill -9 "${upstream_pid[a]}"
check "when it is gone the next priority serves" are c
node_kill 1
kill "$names_pid"
node_start 1
check "without a name server it starts all the same" wait_until 15 node_is_up 1
expect 0 "and takes commands" gw 1 get service web
tap_end
