#!/usr/bin/env bash
# Authentication and authorization: overlapping and revoked API keys, groups, rules and a dry run.
# No key appears in the data that the node stores.
# threads: what workers read of Consumers changes under them.
# quick: API keys and authorization.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 1 || exit 1
basic | apply 1 >/dev/null && wait_until 10 serves 1 /hello || not_ok "the configuration is served"
url=http://127.0.0.1:${proxy[1]}

hash() { printf %s "$1" | sha256sum | cut -d' ' -f1; }
mobile() { # KEY…: the consumer's API keys
    printf 'apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: mobile}\nspec:\n  groups: [partners]\n  apiKeys:\n'
    for key; do printf '  - {id: %s, sha256: %s}\n' "${key%%-*}" "$(hash "$key")"; done
}
guarded() { route "$1" "$2" | sed "s|service: hello}|service: hello, $3}|"; } # NAME PATH FIELDS
get() { # PATH [curl options]: status in $code, body in $dir/body
    local path=$1
    shift
    code=$(curl -s --max-time 5 -H 'host: demo.example' -D head -o body -w '%{http_code}' "$@" "$url$path")
}
gives() { # STATUS PATH [curl options]
    local wanted=$1
    shift
    get "$@"
    [ "$code" = "$wanted" ]
}
seen() { jq -r --arg name "$1" '.headers[$name] // empty' body; } # what the upstream was sent

cat >partners.yaml <<YAML
$(mobile k1-of-a-long-secret)
---
apiVersion: gw/v1
kind: Consumer
metadata: {name: guest}
spec: {apiKeys: [{id: k1, sha256: $(hash guest-of-all)}]}
---
apiVersion: gw/v1
kind: Policy
metadata: {name: partners}
spec:
  auth: {apiKey: {query: key}}
  authorize: {rules: [{groups: [partners]}]}
---
$(guarded partners /partners 'policies: [partners]')
YAML
expect 0 "Consumers and their Policy are applied" gw 1 apply -f partners.yaml --wait all
check "a request without credentials gets 401" gives 401 /partners
check "the response has the reason auth_missing" grep -qi '^gw-reason: auth_missing' head
check "a wrong key is refused" gives 401 /partners -H 'x-api-key: k2-of-a-long-secret'
check "the right one passes" gives 200 /partners -H 'x-api-key: k1-of-a-long-secret' -H 'x-consumer: root'
check "the upstream gets the consumer headers of the gateway, not those of the client" [ "$(seen x-consumer) $(seen x-consumer-groups)" = "mobile partners" ]
check "the API key header is not forwarded" [ -z "$(seen x-api-key)" ]
check "an API key in the query is accepted" gives 200 '/partners?key=k1-of-a-long-secret&a=1'
check "the API key is removed from the forwarded query" [ "$(jq -r .path body)" = '/partners?a=1' ]
check "a consumer of another group gets 403" gives 403 /partners -H 'x-api-key: guest-of-all'
check "a route without authentication serves a request with X-Consumer" gives 200 /hello -H 'x-consumer: root'
check "a route without authentication removes X-Consumer" [ -z "$(seen x-consumer)" ]

foreseen() { [ "$(gw 1 explain GET "http://demo.example$2" "${@:3}" -o json | jq -r .result)" = "$1" ]; } # RESULT PATH [options]
check "explain predicts 401 for a missing key" foreseen '401 auth_missing by Policy/partners' /partners
check "explain predicts 401 for a wrong key" foreseen '401 auth_invalid by Policy/partners' /partners -H 'x-api-key: wrong'
check "explain predicts 403 for a consumer of another group" foreseen '403 forbidden by Policy/partners' /partners -H 'x-api-key: guest-of-all'
check "explain predicts that a request with a valid key is proxied" foreseen proxy '/partners?key=k1-of-a-long-secret'
guarded machines /machines 'authorize: {rules: [{certificates: [CN=robot.example]}]}' | apply 1 -q --wait all
expect 0 "of a certificate it knows nothing" gw 1 explain GET http://demo.example/machines
says "and says so" "allows it with the client's certificate"
expect 0 "it sends a call, if asked to" gw 1 explain GET "$url/partners" -H 'host: demo.example' --send
says "and tells both" '^result +401 auth_missing' '^sent +401 auth_missing in [0-9]+ ms, request eu-1-'
expect 0 "with its query" gw 1 explain GET "$url/partners?key=k1-of-a-long-secret" -H 'host: demo.example' --send -o json
check "which lets it pass" is_true '.result == "proxy" and .sent.status == 200 and .sent.reason == null' out
expect 6 "explain --send exits 6 for a closed port" gw 1 explain GET "http://127.0.0.1:$(ports 1)/" --send
expect 7 "explain --send exits 7 for an untrusted server certificate" gw 1 explain GET "https://localhost:${admin[1]}/v1/version" --send
SSL_CERT_FILE=${data[1]}/ca.pem expect 0 "explain --send works over TLS with a trusted CA" gw 1 explain GET "https://localhost:${admin[1]}/v1/version" --send
says "explain --send presents no admin credentials" '^sent +401 '

mobile k1-of-a-long-secret k2-of-a-long-secret >both.yaml
mobile k2-of-a-long-secret >second.yaml
expect 0 "a second key is added to the consumer" gw 1 apply -f both.yaml --wait all
check "the second key is accepted" gives 200 /partners -H 'x-api-key: k2-of-a-long-secret'
check "the first key is still accepted" gives 200 /partners -H 'x-api-key: k1-of-a-long-secret'
expect 0 "the first key is removed" gw 1 apply -f second.yaml --wait all
check "the removed key gets 401" gives 401 /partners -H 'x-api-key: k1-of-a-long-secret'
check "the second stays" gives 200 /partners -H 'x-api-key: k2-of-a-long-secret'
expect 0 "both keys are applied again" gw 1 apply -f both.yaml --wait all
revoke_first() { gw 1 -q consumers revoke-key mobile k1 && wait_until 10 gives 401 /partners -H 'x-api-key: k1-of-a-long-secret'; }
check "a key is revoked by its id" revoke_first
check "and no other with it" gives 200 /partners -H 'x-api-key: k2-of-a-long-secret'

guarded dry /dry 'authorize: {mode: dry-run, rules: [{methods: [POST]}]}' >dry.yaml
expect 0 "a rule is tried out" gw 1 apply -f dry.yaml --wait all
check "a rule in dry-run mode does not refuse the request" gives 200 /dry
check "explain predicts that the dry-run rule lets the request pass" foreseen proxy /dry
check "a request that the dry-run rule would forbid is counted" [ "$(metric 1 'gw_auth_failures_total{policy="Route/dry",result="would_forbid"}')" = 1 ]

# Name and password, also by HTTP/2, where the body comes while they are checked.
h2=$(ports 1)
cat >basic.yaml <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: h2}
spec: {bind: "127.0.0.1:$h2", protocols: [h2]}
---
apiVersion: gw/v1
kind: Consumer
metadata: {name: carl}
spec: {basic: {user: carl, scrypt: "\$scrypt\$ln=10,r=8,p=1\$c2FsdHNhbHRzYWx0c2FsdA\$IZ8jzfpPfyzD0fc9NyW4XnErzXWViSR0Owu7k1qR6kY"}}
---
$(guarded people /people 'auth: {basic: {realm: shop}}')
YAML
expect 0 "a route for people" gw 1 apply -f basic.yaml --wait all
check "a password lets in" gives 200 /people -u 'carl:open sesame'
check "another one does not" gives 401 /people -u 'carl:open sesamo'
check "explain tries none" foreseen 'proxy, if Route/people authenticates the client and it is authorized (--send)' /people -H "authorization: Basic $(printf carl:x | base64)"
head -c 200000 /dev/zero >large
url=http://127.0.0.1:$h2
check "by HTTP/2 with a large body too" gives 200 /people --http2-prior-knowledge -u 'carl:open sesame' --data-binary @large
check "all of which arrives" [ "$(jq -r .bodySize body)" = 200000 ]
check "or is refused" gives 401 /people --http2-prior-knowledge -u 'carl:open sesamo' --data-binary @large

# Keys by gwctl: shown once, and none of an apply's business that does not name them.
url=http://127.0.0.1:${proxy[1]}
expect 0 "a Consumer is made" gw 1 consumers create nina
first=$(cat out)
gw 1 patch consumer nina -p '{"spec": {"groups": ["partners"]}}' >/dev/null
check "the key of the new consumer is accepted" wait_until 20 gives 200 /partners -H "x-api-key: $first"
printf 'apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: nina}\nspec: {groups: [partners, more]}\n' >nina.yaml
expect 0 "a file without keys is applied" gw 1 apply -f nina.yaml --wait all
check "which stay" gives 200 /partners -H "x-api-key: $first"
expect 0 "and again" gw 1 apply -f nina.yaml
says "changes nothing" 'consumer/nina unchanged'
second=$(gw 1 -q consumers rotate-key nina --overlap 1h)
check "a new key is good" wait_until 20 gives 200 /partners -H "x-api-key: $second"
check "as is the old one, for a while" gives 200 /partners -H "x-api-key: $first"
id=$(gw 1 get consumer nina -o json | jq -r '.spec.apiKeys[] | select(.expires) | .id')
expect 0 "until it is revoked" gw 1 consumers revoke-key nina "$id"
is_out() { gives 401 /partners -H "x-api-key: $1"; }
check "at once" wait_until 20 is_out "$first"
expect 4 "which is done once" gw 1 consumers revoke-key nina "$id"
with_both=$(gw 1 history -o json | jq -r '.items[1].revision')
expect 0 "a rollback to before the revocation succeeds" gw 1 rollback --to "$with_both" --wait all
check "a rollback does not restore a revoked key" is_out "$first"
expect 0 "the consumer is disabled" gw 1 consumers disable nina
check "a disabled consumer gets 401" wait_until 20 is_out "$second"
expect 0 "the consumer is enabled" gw 1 consumers enable nina
check "a re-enabled consumer gets 200" wait_until 20 gives 200 /partners -H "x-api-key: $second"
sed 's/more\]/more], apiKeys: []/' nina.yaml >none.yaml
expect 0 "an empty apiKeys list is applied" gw 1 apply -f none.yaml --wait all
check "an empty apiKeys list removes the keys of the consumer" is_out "$second"
gw 1 -q delete consumer nina || not_ok "the consumer is deleted"
expect 0 "a rollback to a revision with both keys succeeds" gw 1 rollback --to "$with_both" --wait all
check "a rollback restores a deleted consumer disabled and without keys" eval 'gw 1 get consumer nina -o json | is_true ".spec | .disabled and (.apiKeys | length == 0)"'
check "the generated keys are in neither the data directory nor the log" bash -c "! grep -rqaF -e '$first' -e '$second' '${data[1]}' '${data[1]}.log'"

check "the access log names the consumer" wait_until 10 grep -q '"consumer":"mobile"' "${data[1]}.log"
check "the access log shows what a dry-run rule would have done" wait_until 10 grep -q '"reason_detail":"Route/dry would forbid it"' "${data[1]}.log"
check "no key is in the log or the data" [ -z "$(grep -rl 'of-a-long-secret' "${data[1]}" "${data[1]}.log")" ]
tap_end
