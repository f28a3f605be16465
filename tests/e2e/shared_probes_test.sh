#!/usr/bin/env bash
# Many Services have the same check of one address. While the health page fails, their recovery probes share checks,
# as counted by the upstream. All endpoints recover when the page is repaired.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
services=100
port=$(ports 1)

# It serves one request at a time, writes a line for each, and fails while the file `broken` exists.
cat >upstream.py <<'PYTHON'
import http.server, os, sys

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.path, flush=True)
        self.send_response(500 if os.path.exists("broken") else 200)
        self.end_headers()

class Server(http.server.HTTPServer):
    request_queue_size = 511

Server(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
PYTHON
python3 upstream.py "$port" >requests 2>upstream.log &
upstream_pid[app]=$!
wait_until 20 curl -sf -o /dev/null "http://127.0.0.1:$port/"
cluster_start 1 || exit 1

for i in $(seq "$services"); do
    cat <<YAML
---
apiVersion: gw/v1
kind: Service
metadata: {name: app-$i}
spec: {endpoints: [{name: a, address: "127.0.0.1:$port"}], health: {path: /healthz, interval: 300ms}}
YAML
done >all.yaml
expect 0 "the Services are applied" gw 1 apply -f all.yaml --wait all

all_are() { gw 1 health -o json | is_true --arg state "$1" "[.items[] | select(.health == \$state)] | length == $services"; }
probes() { metric 1 gw_breaker_probes_total; }
has_probed() { [ "$(probes)" -ge "$1" ]; }

touch broken
check "all endpoints go down" wait_until 60 all_are down
first_probe=$(probes)
first_request=$(wc -l <requests)
check "they are probed" wait_until 60 has_probed $((first_probe + 15 * services))
request_count=$(($(wc -l <requests) - first_request))
probe_count=$(($(probes) - first_probe))
note "$probe_count probes sent $request_count requests"
check "the upstream is still checked" [ "$request_count" -gt 0 ]
# Requests grow with time, so the bound allows for the whole 60 s. Without sharing, each probe sends one.
check "probes share their requests" [ $((2 * request_count)) -lt "$probe_count" ]

rm broken
check "all endpoints recover" wait_until 60 all_are up
tap_end
