#!/usr/bin/env bash
# Headless Chromium loads a page through a gateway, and the page reports its results: resources
# over HTTP/2 with TLS, a WebSocket, and cross-origin requests that the gateway has to allow first.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
. "$GW_ROOT/tests/lib/clients.sh"
cluster_open
clients_build "a page" || exit 0
cp -r "$GW_ROOT/tests/browser/page" "$dir/page"
origin_start || { not_ok "the origin starts"; exit 1; }
cluster_start 1 || exit 1
port=$(ports 1)
certificate web DNS:shop.example,DNS:api.example
cat >"$dir/all.yaml" <<YAML
apiVersion: gw/v1
kind: Certificate
metadata: {name: web}
spec: {chain: {file: web.pem}, key: {file: web.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: web}
spec: {bind: "127.0.0.1:$port", tls: {certificates: [web]}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: web}
spec: {endpoints: [{name: web-1, address: "127.0.0.1:${origin[http]}"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: shop}
spec: {match: {hosts: [shop.example]}, service: web}
---
apiVersion: gw/v1
kind: Route
metadata: {name: api}
spec:
  match: {hosts: [api.example]}
  service: web
  headers: {response: {set: {x-shown: "yes", x-hidden: "yes"}}}
  cors: {origins: ["https://shop.example:$port"], methods: [GET, PUT], headers: [x-token], expose: [x-shown]}
YAML
expect 0 "the configuration is applied" gw 1 apply -f "$dir/all.yaml" --wait all

# The one certificate is believed, by its key, and no other.
pin=$(openssl x509 -in "$dir/web.pem" -pubkey -noout | openssl pkey -pubin -outform der | openssl dgst -sha256 -binary | base64)
HOME=$dir chromium --headless=new --no-sandbox --disable-gpu --disable-dev-shm-usage --no-first-run \
    --disable-background-networking --disable-component-update --user-data-dir="$dir/profile" --remote-debugging-port=0 \
    --ignore-certificate-errors-spki-list="$pin" --host-resolver-rules="MAP *.example 127.0.0.1" \
    "https://shop.example:$port/?api=https://api.example:$port" >"$dir/chromium.log" 2>&1 &
browser=$!
check "the page is loaded and reports" wait_until 60 test -s "$dir/report"
kill "$browser"
wait "$browser" 2>/dev/null
note "$(cat "$dir/report" || tail -n 20 "$dir/chromium.log")"
page() { # NAME CONDITION
    check "$1" is_true "$2" "$dir/report"
}
page "forty images, a script and a style have arrived" '.images == 40 and .color == "rgb(1, 2, 3)"'
page "all by HTTP/2" '.protocols == ["h2"]'
page "a WebSocket echoes, and closes as it was asked to" \
    '.socket == {same: [6, 200000], code: 4000, wasClean: true, protocol: "echo"}'
page "another host may be called as its route allows" \
    '.allowed | .status == 200 and .method == "PUT" and .token == "secret" and (.origin | startswith("https://shop.example"))'
page "of its answer the page sees what is exposed" '.allowed | .shown == "yes" and .hidden == null'
page "and not by another method" '.forbidden == {refused: "TypeError"}'
reached() { grep -a '^{"ts"' "${data[1]}.log" | is_true -s "any(.[]; .method == \"$1\" and .path == \"/api\" and .status == $2)"; }
check "the gateway answered the question before it" wait_until 5 reached OPTIONS 204
tap_end
