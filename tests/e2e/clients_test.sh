#!/usr/bin/env bash
# Common clients through a gateway, with and without TLS: curl, nghttp, wrk, h2load, and gRPC and
# WebSocket libraries.
# threads: many clients at once.
# long: it runs many clients.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
. "$GW_ROOT/tests/lib/clients.sh"
cluster_open
upstream_start hello
origin=([http]=9 [grpc]=9)
! clients_build "clients of gRPC and WebSocket" || origin_start || { not_ok "the origin starts"; exit 1; }
cluster_start 1 || exit 1
secure=$(ports 1)
certificate front DNS:localhost,IP:127.0.0.1
cat >"$dir/all.yaml" <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080"}
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: front}
spec: {chain: {file: front.pem}, key: {file: front.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: secure}
spec: {bind: "127.0.0.1:$secure", tls: {certificates: [front]}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec: {endpoints: [{name: hello-1, address: "127.0.0.1:${upstream_port[hello]}"}]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: echo}
spec: {endpoints: [{name: echo-1, address: "127.0.0.1:${origin[http]}"}]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: calls}
spec: {protocol: h2, endpoints: [{name: calls-1, address: "127.0.0.1:${origin[grpc]}"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec: {match: {path: {prefix: /}}, service: hello}
---
apiVersion: gw/v1
kind: Route
metadata: {name: echo}
spec: {match: {path: {prefix: /echo}}, service: echo}
---
apiVersion: gw/v1
kind: Route
metadata: {name: calls}
spec: {match: {path: {prefix: /grpc.testing.TestService}}, service: calls}
YAML
expect 0 "the configuration is applied" gw 1 apply -f "$dir/all.yaml" --wait all
plain=127.0.0.1:${proxy[1]} secure=127.0.0.1:$secure

if [ -x "$dir/clients" ]; then
    clients grpc "$plain"
    clients grpc "$secure" "$dir/front.pem"
    clients websocket "ws://$plain/echo"
    clients websocket "wss://$secure/echo" "$dir/front.pem"
fi

# URL: version and status.
curl_says() { curl -s --max-time 10 --cacert "$dir/front.pem" -o /dev/null -w '%{http_version} %{http_code}' "$@"; }
check "curl" [ "$(curl_says "http://$plain/hello")" = "1.1 200" ]
check "curl by TLS" [ "$(curl_says "https://$secure/hello")" = "2 200" ]
nghttp_gets() { [ "$(nghttp "$1/hello" 2>/dev/null | jq -r .name)" = hello ]; }
check "nghttp" nghttp_gets "http://$plain"
check "nghttp by TLS" nghttp_gets "https://$secure"

# Some seconds of load with keep-alive; none may fail.
wrk_is_served() {
    wrk -t 1 -c 16 -d 2s --timeout 10s "$1/hello" >"$dir/wrk" 2>&1
    sed 's/^/# /' "$dir/wrk"
    awk '/requests in/ { n = $1 } /Socket errors|Non-2xx/ { bad = 1 } END { exit !(n > 0 && !bad) }' "$dir/wrk"
}
h2load_is_served() {
    h2load -t 1 -n 5000 -c 8 -m 32 "$1/hello" >"$dir/h2load" 2>&1
    grep -E '^(requests|status codes|finished)' "$dir/h2load" | sed 's/^/# /'
    grep -q 'requests: .* 5000 succeeded, 0 failed, 0 errored, 0 timeout' "$dir/h2load"
}
check "wrk, and no request fails" wrk_is_served "http://$plain"
check "wrk by TLS, and none fails" wrk_is_served "https://$secure"
check "h2load, and none fails" h2load_is_served "http://$plain"
check "h2load by TLS, and none fails" h2load_is_served "https://$secure"
tap_end
