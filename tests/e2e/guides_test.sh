#!/usr/bin/env bash
# Applies the examples of docs/guides to a node, and checks that they do what the guides say.
# The examples use fixed ports. This test replaces them with free ports on the loopback interface.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/certs.sh
. "$GW_ROOT/tests/lib/certs.sh"
# shellcheck source=tests/lib/issuer.sh
. "$GW_ROOT/tests/lib/issuer.sh"
# shellcheck source=tests/lib/pages.sh
. "$GW_ROOT/tests/lib/pages.sh"
cluster_open
pages_open guides "$GW_ROOT"/docs/guides/*.md
cd "$dir" || exit 1
unset http_proxy https_proxy HTTPS_PROXY all_proxy ALL_PROXY

check_every_guide_is_tested() {
    local file test untested=''
    for file in "${pages_files[@]}"; do
        while read -r test; do
            grep -qs '^ *pages_done' "$GW_ROOT"/tests/*/"$test"_test.sh && continue 2
        done < <(sed -n 's/^ *```[a-z]* \([a-z0-9_]*\)=.*/\1/p' "$file")
        untested+=" ${file##*/}"
    done
    check "every guide has an example that a test applies${untested:+: missing in$untested}" [ -z "$untested" ]
}

# The commands that the guides' shell blocks use.
gwctl() { gw 1 "$@"; }
curl() { command curl --max-time 10 --connect-to ":8080:127.0.0.1:${proxy[1]:-8080}" --connect-to ":8443:127.0.0.1:$tls_port" "$@"; }

# example NAME: prints a YAML block with this test's ports.
example() {
    page_text "$1" | sed -e "s/:3000\"/:${upstream_port[a]}\"/; s/port: 3000/port: ${upstream_port[a]}/" \
        -e "s/:3001\"/:${upstream_port[b]}\"/; s/:3443\"/:$secure_port\"/; s/:9091\"/:${upstream_port[broken]}\"/" \
        -e "s/:50051\"/:$grpc_port\"/; s/\":8443\"/\"127.0.0.1:$tls_port\"/; s/\":5432\"/\"127.0.0.1:$tcp_port\"/"
}
# apply_example NAME [SED_SCRIPT]
apply_example() {
    example "$1" | sed -e "${2:-}" >example.yaml
    expect 0 "$1: the example is accepted" gwctl apply -f example.yaml --wait all
}
# Returns to a configuration with only the Listener on port 8080.
reset() { gwctl rollback --to "$base_revision" --yes --wait all >reset.log 2>&1 || not_ok "the configuration is reset: $(cat reset.log)"; }

# get PATH [curl options]: prints the response with its headers.
get() { curl -si "${@:2}" "http://shop.example:8080$1"; }
# responds WHAT PATTERN PATH [curl options]
responds() {
    get "${@:3}" >"$dir/out" 2>"$dir/err"
    says "$1" "$2"
}
# count N PATTERN PATH [curl options]: prints the number of matching lines in N responses.
count() {
    local urls=() i
    for ((i = 0; i < $1; i++)); do urls+=("http://shop.example:8080$3"); done
    curl -si "${@:4}" "${urls[@]}" | grep -cE -- "$2"
}
# is_count WANTED N PATTERN PATH [curl options]
is_count() { [ "$(count "${@:2}")" = "$1" ]; }
between() { [ "$1" -le "$3" ] && [ "$3" -le "$2" ]; }

test_routing() {
    example routing >gateway.yaml
    page 0 routing-try
    says "routing: /api reaches the second upstream without its prefix" '"name":"b".*"path":"/users"'
    responds "routing: other paths reach the first upstream" 'x-upstream: a' /apix
    apply_example rewrites
    responds "rewrites: the capture is placed in the path" '"path":"/users/17"' /u/17
    responds "rewrites: the old name redirects" 'location: http://shop.example/cart' /cart -H 'host: store.example'
    apply_example canary
    check "canary: the header selects the new version" is_count 10 10 'x-upstream: b' / -H 'x-canary: 1'
    check "canary: a client stays on one version" prints '^(0|100)$' count 100 'x-upstream: b' /
    apply_example respond
    responds "respond: the gateway sends the body" '^Disallow: /api' /robots.txt
}

test_retries() {
    apply_example retries "s/:${upstream_port[b]}\"/:${upstream_port[broken]}\"/"
    check "retries: a failing endpoint causes no error" is_count 10 10 '^HTTP/1.1 200' /
    responds "retries: the upstream gets the deadline" '"gw-timeout-ms":"(1[0-9]{3}|2000)"' /
    # A hedge needs a second endpoint, and one that keeps failing is soon avoided.
    example retries | gwctl -q apply -f - --wait all || not_ok "the second endpoint is healthy again"
    apply_example hedging
    check "hedging: a slow request is hedged" wait_until 20 has_hedged
}
has_hedged() {
    count 20 . / >/dev/null # fills the budget
    get '/?latency=100' >/dev/null
    prints '^[1-9]' metric 1 'gw_hedges_total{service="app",result="sent"}'
}

test_load_balancing() {
    apply_example load-balancing
    check "load-balancing: the weights are followed" between 27 33 "$(count 40 'x-upstream: a' /)"
}

test_health_checks() {
    apply_example health-checks
    page 0 drain
    check "drain: the endpoint gets no requests" wait_until 5 is_count 20 20 'x-upstream: b' /
    page 0 undrain
    check "health-checks: the endpoints are checked" wait_until 5 prints '^[1-9]' metric 1 gw_health_checks_total
}

test_timeouts() {
    apply_example timeouts
    responds "timeouts: a slow request gets 504" '^HTTP/1.1 504' '/?latency=5000'
}

test_overload() {
    local i clients=()
    apply_example overload
    for i in 1 2 3 4 5 6; do
        get '/?latency=1000' >"overload-$i" &
        clients+=($!)
    done
    wait "${clients[@]}"
    cat overload-? >"$dir/out"
    says "overload: requests above the bulkhead are rejected" '^HTTP/1.1 200' 'gw-reason: bulkhead_full'
}

test_rate_limits() {
    apply_example rate-limits
    check "rate-limits: the burst is served" is_count 5 8 '^HTTP/1.1 200' /
    responds "rate-limits: the next request is rejected" 'gw-reason: rate_limited' /
    apply_example quota
    check "quota: gwctl shows the limit" prints 'mobile.*100000' gwctl limits --key mobile
}

test_authentication() {
    example api-key >gateway.yaml
    page 0 api-key-try
    apply_example consumer
    responds "consumer: the upstream gets the identity" '"x-consumer":"acme"' / -H 'x-api-key: test'
    responds "consumer: another method is forbidden" '^HTTP/1.1 403' / -H 'x-api-key: test' -X POST

    issuer_key signer
    issuer_jwks signer >jwks.json
    apply_example jwt
    local claims
    claims="\"iss\":\"https://id.example\",\"sub\":\"ann\",\"exp\":$(($(date +%s) + 600))"
    # shellcheck disable=SC2034 # the guide's block reads it
    TOKEN=$(issuer_token signer "$claims,\"aud\":\"shop\"")
    page 0 jwt-try
    says "jwt: the upstream gets the subject" '"x-user":"ann"'
    responds "jwt: another audience is rejected" '^HTTP/1.1 401' / -H "authorization: Bearer $(issuer_token signer "$claims,\"aud\":\"x\"")"

    apply_example overrides-auth
    responds "overrides-auth: the Route is open" '^HTTP/1.1 200' /healthz

    apply_example forward-auth
    use_policies login
    responds "forward-auth: a failing auth service denies the request" '^HTTP/1.1 403' /
    echo 192.0.2.0/24 >listed.txt
    apply_example addresses
    use_policies offices,blocked
    responds "addresses: a client outside the network is denied" 'gw-reason: address_denied' /

    use_policies ''
    apply_example mandatory
    responds "mandatory: no Route is open any more" '^HTTP/1.1 401' /healthz
}
use_policies() { echo "{apiVersion: gw/v1, kind: Route, metadata: {name: app}, spec: {service: app, policies: [$1]}}" | apply 1 -q --wait all; }

test_cors() {
    apply_example cors
    responds "cors: the gateway responds to a preflight" 'access-control-allow-origin: https://m.shop.example' / \
        -X OPTIONS -H 'origin: https://m.shop.example' -H 'access-control-request-method: PUT'
    responds "cors: the response is compressed" 'content-encoding: gzip' / --compressed
    local cookie endpoint
    cookie=$(grep -o 'backend=[0-9a-f]*' "$dir/out") endpoint=$(grep -o 'x-upstream: .' "$dir/out")
    check "cors: the cookie keeps the endpoint" is_count 20 20 "$endpoint" / -H "cookie: $cookie"
}

test_secrets() {
    echo 'Bearer sk_live_1' >payments-token.txt
    apply_example secrets
    responds "secrets: the upstream gets the token" '"authorization":"Bearer sk_live_1"' /pay
    check "secrets: an export has the sealed text" prints sealed gwctl export
}

test_applying() {
    mkdir config
    example applying >config/app.yaml
    page 0 applying-commands
    responds "applying: the Route is served" '^HTTP/1.1 200' /
}

test_dns() {
    apply_example dns
    check "dns: the A record gives an endpoint" wait_until 10 prints 'x-upstream: a' get /
    check "dns: the SRV record gives an endpoint" wait_until 10 prints ":${upstream_port[b]}" gwctl health
}

test_upstreams() {
    cp secure.pem ca-bundle.pem
    apply_example upstreams
    responds "upstreams: the request reaches the TLS upstream" 'x-upstream: secure' /
}

test_tcp() {
    apply_example tcp
    check "tcp: the connection is relayed" prints 'x-upstream: a' curl -si "http://127.0.0.1:$tcp_port/"
    apply_example passthrough
    check "passthrough: the client sees the upstream's certificate" \
        prints 'x-upstream: secure' curl -si --cacert secure.pem https://vault.example:8443/

    # A second Listener stands in for the gRPC server.
    apply 1 -q --wait all <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: grpc-server}
spec: {bind: "127.0.0.1:$grpc_port"}
---
apiVersion: gw/v1
kind: Route
metadata: {name: grpc-server}
spec:
  priority: 1
  match: {listeners: [grpc-server]}
  respond: {headers: {content-type: application/grpc, grpc-status: "5"}}
YAML
    apply_example grpc
    local call=(--http2-prior-knowledge -X POST -H 'content-type: application/grpc')
    responds "grpc: the call reaches the server" '^grpc-status: 5' /shop.Orders/Get "${call[@]}"
    responds "grpc: the gateway rejects a call with a gRPC status" '^grpc-status: 12' /shop.Other/Get "${call[@]}"

    apply_example proxy-protocol
    echo '{apiVersion: gw/v1, kind: Route, metadata: {name: app}, spec: {service: db}}' | apply 1 -q --wait all
    check "proxy-protocol: the header gives the client's address" prints '"x-forwarded-for":"192.0.2.7"' send_with_proxy_header
}
send_with_proxy_header() {
    local socket
    exec {socket}<>"/dev/tcp/127.0.0.1/${proxy[1]}" || return
    printf 'PROXY TCP4 192.0.2.7 192.0.2.1 4000 80\r\nGET / HTTP/1.0\r\n\r\n' >&"$socket"
    timeout 5 cat <&"$socket"
    exec {socket}>&-
}

test_tls() {
    certificate shop DNS:shop.example
    apply_example tls
    check "tls: the Listener presents the certificate" prints '^HTTP/' curl -si --cacert shop.pem https://shop.example:8443/
    apply_example internal-ca
    page 0 internal-ca-root
    check "internal-ca: the root verifies the certificate" prints '^HTTP/' curl -si --cacert root.crt https://app.example:8443/
    apply_example https-redirect
    responds "https-redirect: the host is redirected" "location: https://shop.example.com:$tls_port/a" /a -H 'host: shop.example.com'
    responds "https-redirect: the exception is routed" '^HTTP/1.1 404' /a -H 'host: legacy.apps.example.com'
}

test_bans() {
    apply_example anomaly
    apply_example bans
    count 50 . '/?status=401' >/dev/null
    check "bans: the client is banned" wait_until 5 prints 'gw-reason: banned' get /
}

check_every_guide_is_tested

mapfile -t free < <(ports 6)
tls_port=${free[0]} tcp_port=${free[1]} grpc_port=${free[2]} secure_port=${free[3]} dns_port=${free[4]}
upstream_start a
upstream_start b
upstream_port[broken]=${free[5]}
"$GW_BIN/upstream" --listen "127.0.0.1:${free[5]}" --name broken --error-rate 1 >/dev/null 2>&1 &
certificate secure DNS:app.internal,DNS:vault.example
"$GW_BIN/upstream" --listen "127.0.0.1:$secure_port" --name secure --tls-cert secure.pem --tls-key secure.key >/dev/null 2>&1 &
cat >zone <<ZONE
web.internal A 1 127.0.0.1
_web._tcp.example.internal SRV 1 10 1 ${upstream_port[b]} web.internal
ZONE
tool_start names "$dns_port" zone
export GW_RESOLVERS=127.0.0.1:$dns_port
cluster_start 1 || exit 1
base_revision=$(echo '{apiVersion: gw/v1, kind: Listener, metadata: {name: http}, spec: {bind: ":8080"}}' | apply 1 --wait all -o json | jq -r .revision)

for guide in routing retries load_balancing health_checks timeouts overload authentication rate_limits cors secrets applying dns \
    upstreams tcp; do
    "test_$guide"
    reset
done
# A rollback removes neither the internal CA nor a ban, so these come last.
test_tls
test_bans
pages_done
tap_end
