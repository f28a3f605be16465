#!/usr/bin/env bash
# All of examples/shop.yaml, as `./run demo --example shop` runs it: three nodes, TLS, tokens and
# keys.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
dir=$(mktemp -d)
cd "$dir" || exit 1
# The demo ends all that it started, whatever ends it.
TMPDIR=$dir "$GW_BIN/demo" --bin "$GW_BIN" --examples "$GW_ROOT/examples" --example shop --for 250s --json >said 2>log &
demo=$!
trap 'kill "$demo" 2>/dev/null; wait "$demo" 2>/dev/null; cd /; rm -rf "$dir"' EXIT

said() { jq -r ".nodes[] | select(.name == \"$1\").$2" said; }
wait_until 90 test -s said || { cat log; not_ok "the shop opens"; exit 1; }
ok "the shop opens"
files=$(dirname "$(said eu-1 dataDir)")
plain=$(said eu-1 proxy) secure=$(said us-1 proxyTls)
port=${secure##*:}

ask() { # URL ARGUMENT…: the status; head and body stay
    local url=$1
    shift
    curl -s --max-time 10 -o body -D head -w '%{http_code}' --cacert "$files/certs/ca.pem" \
        --resolve "shop.example:$port:127.0.0.1" "$@" "$url"
}
is() { # NAME STATUS URL ARGUMENT…
    local name=$1 wanted=$2 got
    shift 2
    got=$(ask "$@")
    if [ "$got" = "$wanted" ]; then ok "$name"; else not_ok "$name"; note "$got instead of $wanted: $(cat body)"; fi
}
gw() { "$GW_BIN/gwctl" -e "unix:$(said eu-1 socket)" "$@"; }
shop=https://shop.example:$port
customer="authorization: Bearer $(cat "$files/customer.jwt")"
partner="x-api-key: $(cat "$files/partner.key")"

# The first rates that a new cluster shares are dealt out in its first seconds (docs/guides/rate-limits.md).
dealt_out() {
    local i
    for i in 1 2 3 4 5; do
        [ "$(ask "$shop/api/cart" -H "$customer")$(ask "$shop/v1/checkout" -d "order=$i" -H "$partner")" = 200200 ] || return 1
    done
}
check "rates are dealt out" wait_until 30 dealt_out
is "the catalogue is served without credentials" 200 "$plain/api/catalog" -H 'host: shop.example'
check "the catalogue response has RateLimit headers" grep -qi '^ratelimit' head
is "the cart gets 401 without a token" 401 "$shop/api/cart"
is "the cart is served with a token of the issuer" 200 "$shop/api/cart" -H "$customer"
check "the upstream gets the user from the token" grep -q '"x-user":"customer-1"' body
check "it is one of the old carts" grep -q '"name":"cart-' body
is "a request with the canary header is served" 200 "$shop/api/cart" -H "$customer" -H 'x-canary: 1'
check "the canary serves the request with the canary header" grep -q '"name":"next-eu-1"' body
is "the cart is not to be had without TLS" 404 "$plain/api/cart" -H 'host: shop.example' -H "$customer"
is "an order needs a partner's key" 401 "$shop/v1/checkout" -d order=1
is "a partner orders, over TLS to the upstream" 200 "$shop/v2/checkout" -d order=1 -H "$partner"
check "which does not hear the key" sh -c '! grep -q x-api-key body'
is_foretold() { [ "$(gw explain POST "$1" -o json | jq -r '"\(.listener) \(.route)"')" = "$2" ]; }
check "explain takes the Listener of the URL" is_foretold https://shop.example/v1/checkout 'https partner-checkout'
check "also without TLS" is_foretold http://shop.example/v1/checkout 'http null'
is "the other name leads on" 308 "$plain/any" -H 'host: www.shop.example'

is_limited() {
    curl -s --max-time 20 -D head -o /dev/null --cacert "$files/certs/ca.pem" --resolve "shop.example:$port:127.0.0.1" \
        -d order=1 -H "$partner" "$shop/v1/checkout?n=[1-60]"
    grep -q '^HTTP/[0-9.]* 429' head
}
check "a partner that orders too fast gets 429" wait_until 30 is_limited
check "the 429 response has a reason and Retry-After" sh -c 'grep -qi "^gw-reason: rate_limited" head && grep -qi "^retry-after: [1-9]" head'

upstream() { jq -r ".upstreams[] | select(.name == \"$1\").pid" said; }
metrics() { curl -s --max-time 5 "$(said eu-1 metrics)"; }
retries() { metrics | awk '/^gw_[a-z_]*retries_total\{.*service="catalog"/ { sum += $2 } END { print sum + 0 }'; }
before=$(retries)
kill -9 "$(upstream cat-eu-1)" "$(upstream cat-eu-2)"
is "the catalogues nearby die, and the caller does not notice" 200 "$plain/api/catalog" -H 'host: shop.example'
is_retried() { [ "$(retries)" -gt "$before" ]; }
check "the request is retried on another endpoint" wait_until 10 is_retried

canary() { ask "$shop/api/cart$1" -H "$customer" -H 'x-canary: 1' "${@:2}"; }
is_tripped() { # errors for a single client do not open a quiet breaker
    canary '?status=502' >/dev/null
    canary '?status=502' --interface 127.0.1.1 >/dev/null
    gw breakers -o json | jq -e 'any(.breakers[]; .service == "cart-next" and .state == "open" and (.evidence | length) > 0)' >/dev/null
}
check "the canary fails, and its breaker opens on that evidence" wait_until 40 is_tripped
# The requests are relayed until the other regions have opened their breakers too, which again takes two clients.
is_kept_back() { canary '?status=502' --interface 127.0.1.1 >/dev/null && [ "$(canary '?status=502')" = 503 ] && grep -q breaker_open head; }
check "calls are kept back from it" wait_until 20 is_kept_back
is "the old carts go on" 200 "$shop/api/cart" -H "$customer"

check "an operator opens a breaker" gw breakers trip checkout --reason 'a test' --for 5m
opened() { [ "$(ask "$shop/v1/checkout" -d order=1 -H "$partner")" = 503 ] && grep -q breaker_open head; }
check "and another node keeps orders back" wait_until 20 opened
check "explain says why" wait_until 10 sh -c "'$GW_BIN/gwctl' -e 'unix:$(said ap-1 socket)' explain breaker checkout | grep -q 'a test'"
tap_end
