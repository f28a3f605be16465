#!/usr/bin/env bash
# Downstream HTTP/2 with common clients: by prior knowledge, beside HTTP/1.1 on one address, and
# over TLS.
# threads: streams of many clients.
# quick: HTTP/2.
# proxy: it sends traffic through the workers.
# io: it is short, and mostly about reading and writing sockets.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 1 || exit 1
mapfile -t spare < <(ports 2)
spec=${spare[0]} secure=${spare[1]}
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -keyout key.pem -out chain.pem -subj /CN=h2 \
    -addext "subjectAltName=IP:127.0.0.1,DNS:localhost" 2>/dev/null

cat >all.yaml <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", limits: {bodyBytes: 64MiB}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: only-h2}
spec: {bind: "127.0.0.1:$spec", protocols: [h2]}
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: own}
spec: {chain: {file: chain.pem}, key: {file: key.pem}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: secure}
spec: {bind: "127.0.0.1:$secure", tls: {certificates: [own]}, limits: {bodyBytes: 64MiB, addressHandshakes: 10000/1s}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec: {endpoints: [{name: hello-1, address: "127.0.0.1:${upstream_port[hello]}"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: all}
spec: {match: {path: {prefix: /}}, service: hello}
---
apiVersion: gw/v1
kind: Route
metadata: {name: small}
spec: {match: {path: {prefix: /small}}, service: hello, bodyBytes: 1KiB}
YAML
gw 1 apply -f all.yaml >apply.log 2>&1 || { not_ok "the configuration is applied"; cat apply.log; exit 1; }
check "HTTP/1.1 is served" wait_until 5 serves 1 /hello
check "a Listener is at the address that it binds" wait_until 10 \
    curl -sf --max-time 5 --http2-prior-knowledge -o /dev/null "http://127.0.0.1:$spec/hello"
url=http://127.0.0.1:${proxy[1]}
# get PATH [curl options]: version and status in $code, the body in $dir/body.
get() {
    local path=$1
    shift
    code=$(curl -s --max-time 10 --http2-prior-knowledge -o body -w '%{http_version} %{http_code}' "$@" "$url$path")
}

get /hello
check "HTTP/2 by prior knowledge, on the same address" [ "$code" = "2 200" ]
head -c 3000000 /dev/zero >big
get /hello -T big -H 'content-length: 3000000'
check "a body with a length" [ "$code $(jq .bodySize body)" = "2 200 3000000" ]
get /hello -T - <big
check "and one without" [ "$code $(jq .bodySize body)" = "2 200 3000000" ]
refused_early() { get /small -T big -H 'expect:'; [ "$code" = "2 413" ]; }
check "an answer that comes before the body has" wait_until 10 refused_early
get /hello -H 'x-size: 0' --head
check "HEAD" [ "$code" = "2 200" ]
get /hello -X CONNECT --request-target /
check "CONNECT is refused" [ "${code#* }" != 200 ]
code=$(curl -s --max-time 5 --http1.1 -o /dev/null -w '%{http_version} %{http_code}' "$url/hello")
check "HTTP/1.1 goes on beside it" [ "$code" = "1.1 200" ]
by_tls() { [ "$(curl -sk --max-time 10 "$@" -o body -w '%{http_version} %{http_code}' "https://127.0.0.1:$secure/hello")" = "$version 200" ]; }
version=2 check "HTTP/2 by TLS, agreed on by ALPN" by_tls --http2
version=1.1 check "or HTTP/1.1, if the client wants that" by_tls --http1.1
sent_by_tls() { by_tls --http2 -T big && [ "$(jq .bodySize body)" = 3000000 ]; }
version=2 check "a body by TLS" sent_by_tls
if command -v nghttp >/dev/null; then
    check "nghttp" [ "$(nghttp "$url/hello" 2>/dev/null | jq -r .name)" = hello ]
else
    skip "nghttp" "not installed (nghttp2-client)"
fi
if command -v h2load >/dev/null; then
    h2load -n 2000 -c 8 -m 32 "$url/hello" >load 2>&1
    check "many streams at once, none fails" grep -q 'requests: .* 2000 succeeded, 0 failed, 0 errored' load
else
    skip "many streams at once" "h2load is not installed (nghttp2-client)"
fi
logged() { grep -q '"protocol":"HTTP/2"' "${data[1]}.log"; }
check "the access log says HTTP/2" wait_until 5 logged

check "the node is as before" wait_until 5 serves 1 /hello
tap_end
