#!/usr/bin/env bash
# JWT authentication: an issuer's tokens are accepted and forged ones are rejected. Claims reach
# the upstream, and a client cannot spoof them.
# threads: workers share an issuer's keys, which change under them.
# quick: tokens.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
. "$GW_ROOT/tests/lib/issuer.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 1 || exit 1
basic | apply 1 >/dev/null && wait_until 10 serves 1 /hello || not_ok "the configuration is served"
url=http://127.0.0.1:${proxy[1]}
issuer_key first
issuer_key second
issuer_key third
soon=$(($(date +%s) + 600))
claims() { printf '"iss":"https://id.example","aud":"shop","exp":%s,"sub":"%s"' "${2:-$soon}" "$1"; }
gives() { # STATUS PATH TOKEN [curl options]
    local wanted=$1 path=$2 token=$3
    shift 3
    code=$(curl -s --max-time 5 -H 'host: demo.example' -H "authorization: Bearer $token" -D head -o body -w '%{http_code}' "$@" "$url$path")
    [ "$code" = "$wanted" ]
}
seen() { jq -r --arg name "$1" '.headers[$name] // empty' body; } # what the upstream was sent

jwks() { printf 'apiVersion: gw/v1\nkind: Jwks\nmetadata: {name: id}\nspec: {issuer: "https://id.example", %s}\n' "$1"; }
issuer_jwks first >keys.json
cat >shop.yaml <<YAML
$(jwks 'keys: {file: keys.json}')
---
$(route shop /shop | sed 's|hello}|hello, auth: {jwt: {jwks: id, audience: [shop], claimsToHeaders: {sub: x-user}}}}|')
YAML
expect 0 "an issuer and a route for its customers" gw 1 apply -f shop.yaml --wait all
check "a token lets its bearer in" gives 200 /shop "$(issuer_token first "$(claims ann)")" -H 'x-user: root'
check "the upstream gets the identity headers of the gateway, not those of the client" [ "$(seen x-user) $(seen x-consumer)" = "ann jwt:ann" ]
check "a route without authentication serves a request with claim headers" gives 200 /hello none -H 'x-user: root' -H 'X_User: root'
check "a route without authentication removes claim headers" [ -z "$(seen x-user)$(seen x_user)" ]
check "an expired token gets 401" gives 401 /shop "$(issuer_token first "$(claims ann 1700000000)")"
just=$(($(date +%s) - 20)) # clocks may differ by a minute
check "a token that expired within the clock tolerance is accepted" gives 200 /shop "$(issuer_token first "$(claims ann "$just")")"
check "a token signed with another key gets 401" gives 401 /shop "$(issuer_token second "$(claims ann)")"
check "a token with alg none gets 401" gives 401 /shop "$(issuer_token first "$(claims ann)" '{"alg":"none"}' | sed 's/[^.]*$//')"
public=$(openssl rsa -in first.pem -pubout 2>/dev/null)
head=$(printf '{"alg":"HS256","kid":"first"}' | base64url).$(printf '{%s}' "$(claims ann)" | base64url)
check "nor one signed with the public key as a secret" gives 401 /shop \
    "$head.$(printf %s "$head" | openssl dgst -sha256 -hmac "$public" -binary | base64url)"
check "the log says why" wait_until 5 grep -q "\"reason\":\"auth_invalid\",\"reason_detail\":\"the token has expired\"" "${data[1]}.log"
gives 200 "/shop/crowded?$(printf '"%.0s' {1..1500})" "$(issuer_token first "$(claims "$(printf 'é%.0s' {1..120})")")"
wait_until 5 grep -q /shop/crowded "${data[1]}.log"
check "no name and path crowd the rest out of a line" is_true '.route == "shop" and .bytes_out > 0 and (.consumer | startswith("jwt:"))' \
    < <(grep /shop/crowded "${data[1]}.log")

jwks 'leeway: 5s, keys: {file: keys.json}' >strict.yaml
expect 0 "clocks are to be right" gw 1 apply -f strict.yaml --wait all
check "now it does not" gives 401 /shop "$(issuer_token first "$(claims ann "$just")")"

jwks 'algorithms: [ES256], keys: {file: keys.json}' >curves.yaml
expect 0 "its algorithm is allowed no more" gw 1 apply -f curves.yaml --wait all
check "then no token of it is good" gives 401 /shop "$(issuer_token first "$(claims ann)")"

issuer_jwks second >keys.json
gives 200 /shop "$(issuer_token first "$(claims ann)")"
expect 0 "the issuer has another key" gw 1 apply -f shop.yaml --wait all
check "tokens of the old one are good no more" gives 401 /shop "$(issuer_token first "$(claims ann)")"
check "those of the new one are" gives 200 /shop "$(issuer_token second "$(claims ann)")"

# Keys that are fetched by https, from an issuer with an authority of its own.
certificate id IP:127.0.0.1
issuer_jwks third >third.json
secure=$(ports 1)
"$GW_BIN/upstream" --listen "127.0.0.1:$secure" --tls-cert id.pem --tls-key id.key --file third.json >/dev/null 2>&1 &
wait_until 10 curl -sfk -o /dev/null "https://127.0.0.1:$secure/"
jwks "url: \"https://127.0.0.1:$secure/\"" | apply 1 -q --wait all
check "keys are not fetched from an issuer with an untrusted certificate" wait_until 20 eval \
    'gw 1 jwks list -o json | is_true ".items[0] | .state == \"none\" and (.why | test(\"certificate\"))"'
lacks_keys() { gw 1 doctor -o json | is_true 'any(.findings[]; .condition == "jwks_unavailable" and .severity == "critical" and .object == "jwks/id")'; }
check "a Jwks in use without keys is a critical finding" wait_until 20 lacks_keys
jwks "url: \"https://127.0.0.1:$secure/\", ca: {file: id.pem}" >vouched.yaml
gw 1 -q apply -f vouched.yaml --wait all
check "it is once ca does" wait_until 20 gives 200 /shop "$(issuer_token third "$(claims ann)")"
check "and the finding ends" wait_until 10 eval '! lacks_keys'

# Keys that are fetched: from a route of the gateway's own, which is an issuer as good as any.
shows() { # KEY… [-- STATUS]
    issuer_jwks "$@" >shown.json
    printf '%s\n' 'apiVersion: gw/v1' 'kind: Route' 'metadata: {name: keys}' \
        "spec: {match: {path: {prefix: /id/keys}}, respond: {status: ${status:-200}, body: {inline: '$(cat shown.json)'}}}"
}
becomes() { wait_until 20 gives "$@"; }
shows first >keys.yaml
expect 0 "an issuer shows its keys" gw 1 apply -f keys.yaml --wait all
jwks "url: \"$url/id/keys\", refetchEvery: 1s" >fetched.yaml
expect 0 "from where they are fetched" gw 1 apply -f fetched.yaml --wait all
check "a token of theirs lets its bearer in" becomes 200 /shop "$(issuer_token first "$(claims ann)")"
expect 0 "an operator has them fetched" gw 1 jwks refresh id
is_audited() { gw 1 events -o json | is_true 'any(.events[]; .type == "audit" and .object == "POST /v1/jwks/id/refresh?node=eu-1")'; }
check "which an event tells" wait_until 10 is_audited
shows first second >keys.yaml
expect 0 "it shows another one" gw 1 apply -f keys.yaml --wait all
check "which is fetched for the first token of it" becomes 200 /shop "$(issuer_token second "$(claims ann)")"
status=503 shows >keys.yaml
expect 0 "the JWKS endpoint starts to return 503" gw 1 apply -f keys.yaml --wait all
gives 401 /shop "$(issuer_token third "$(claims ann)")" # an unknown key triggers a fetch
check "the failed JWKS fetch is logged" wait_until 20 grep -q 'JWKS cannot be fetched.*unexpected HTTP status 503' "${data[1]}.log"
check "what was known is used meanwhile" gives 200 /shop "$(issuer_token second "$(claims ann)")"
node_stop 1
node_start 1
wait_until 20 serves 1 /hello
check "also after a restart" gives 200 /shop "$(issuer_token second "$(claims ann)")"
catch_up 1
jwks "url: \"$url/id/keys\", refetchEvery: 1s, refresh: 10s, staleFor: 0s" >fetched.yaml
expect 0 "but not for long" gw 1 apply -f fetched.yaml --wait all
check "then they are good no more" becomes 401 /shop "$(issuer_token second "$(claims ann)")"

shows first >keys.yaml
cat >discovered.yaml <<YAML
$(cat keys.yaml)
---
apiVersion: gw/v1
kind: Route
metadata: {name: discovery}
spec:
  match: {path: {exact: /id/.well-known/openid-configuration}}
  respond: {body: {inline: '{"issuer":"$url/id","jwks_uri":"$url/id/keys"}'}}
YAML
expect 0 "an issuer says where its keys are" gw 1 apply -f discovered.yaml --wait all
printf 'apiVersion: gw/v1\nkind: Jwks\nmetadata: {name: id}\nspec: {issuer: "%s/id", refetchEvery: 1h}\n' "$url" >found.yaml
expect 0 "a Jwks with an issuer and no URL is applied" gw 1 apply -f found.yaml --wait all
check "the keys are found through OpenID discovery" becomes 200 /shop "$(issuer_token first "$(claims ann | sed "s|https://id.example|$url/id|")")"
shows first second | apply 1 -q --wait all
early=$(issuer_token second "$(claims ann | sed "s|https://id.example|$url/id|")")
gives 401 /shop "$early"
age() { gw 1 jwks list -o json | jq '.items[0].fetchedMs'; }
asked=$(age)
is_later() { [ "$(age)" -gt $((asked + 750)) ]; } # longer than three polls for missing keys
check "for an unknown key they are fetched no sooner than refetchEvery" eval 'wait_until 20 is_later && gives 401 /shop "$early"'
slow=$(ports 1)
echo 200 >slow.status
tool_start count "$slow" 2000 slow.status >/dev/null
jwks "url: \"http://127.0.0.1:$slow/\", timeout: 200ms" >slow.yaml
expect 0 "an issuer that takes two seconds" gw 1 apply -f slow.yaml
check "is not waited for" wait_until 20 eval 'gw 1 jwks list -o json | grep -q "timed out after"'
check "no token is in the log" [ "$(grep -c 'eyJ' "${data[1]}.log")" = 0 ]
tap_end
