#!/usr/bin/env bash
# HTTP/2 conformance: all of h2spec, in plain text and over TLS.
# threads: streams of many clients.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
if ! (cd "$GW_ROOT/tests/h2spec" && go build -o "$dir/h2spec" github.com/summerwind/h2spec/cmd/h2spec) >go.log 2>&1; then
    skip "h2spec" "it could not be built: $(tail -n 1 go.log)"
    exit 0
fi
upstream_start hello
cluster_start 1 || exit 1
plain=$(ports 1) secure=$(ports 1)
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -keyout key.pem -out chain.pem -subj /CN=h2 \
    -addext "subjectAltName=IP:127.0.0.1,DNS:localhost" 2>/dev/null
{
    basic
    cat <<YAML
---
apiVersion: gw/v1
kind: Listener
metadata: {name: only-h2}
spec: {bind: "127.0.0.1:$plain", protocols: [h2]}
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: own}
spec: {chain: {file: chain.pem}, key: {file: key.pem}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: secure}
spec: {bind: "127.0.0.1:$secure", tls: {certificates: [own]}, limits: {addressHandshakes: 10000/1s}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: all}
spec: {match: {path: {prefix: /}}, service: hello}
YAML
} >all.yaml
check "the configuration is applied" gw 1 -q apply -f all.yaml --wait all

conforms() { # TOTALS H2SPEC_OPTIONS…
    timeout 100 ./h2spec -h 127.0.0.1 -o 5 "${@:2}" >spec.log 2>&1
    sed -n '/^Failures/,$p' spec.log
    grep -q "^$1" spec.log
}
check "h2spec passes in plain text" conforms '145 tests, 145 passed, 0 skipped, 0 failed' -p "$plain"
check "h2spec passes over TLS" conforms '14[56] tests, 14[56] passed, 0 skipped, 0 failed' -t -k -p "$secure"
check "the node still serves" wait_until 5 serves 1 /hello
tap_end
