#!/usr/bin/env bash
# Uses secrets of every kind, both sealed and from node files, then searches for them in everything
# that the cluster stores or prints. An unreadable secret fails closed, and no resource can read a
# node's own keys.
# long: it waits for nodes to look at their files.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
. "$GW_ROOT/tests/lib/issuer.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
talkative() { # NODE
    echo 'log: {level: debug}' >>"${data[$1]}/gwd.yaml"
    node_start "$1"
    wait_until 15 node_is_up "$1"
}
nodes=2
node_init 1 && talkative 1 && node_join 2 && talkative 2 && gw 1 -q cluster wait --healthy --timeout 60s ||
    { not_ok "a cluster that logs all it can"; exit 1; }
basic | apply 1 >/dev/null && wait_until 10 all_serve /hello || not_ok "the configuration is served"
mapfile -t spare < <(ports 2)
tls=${spare[0]} ear=http://127.0.0.1:${spare[1]}
tool_start hear "${spare[1]}" "$dir/heard"

object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "$@"; }
guarded() { object Route "$1" "match: {path: {prefix: /$1}}, service: hello, $2"; }
put() { cat >put.yaml && gw 2 apply -f put.yaml --wait all >>said 2>&1 || { tail -n 5 said; false; }; }
gives() { # STATUS PATH [curl options]: at both nodes
    local i
    for i in 1 2; do
        [ "$(curl -s --max-time 10 -o body -w '%{http_code}' "${@:3}" "http://127.0.0.1:${proxy[i]}$2")" = "$1" ] || return 1
    done
}
logs() { wait_until 20 grep -aq "$1" "${data[1]}.log"; }
replace() { cat >"$1.new" && mv "$1.new" "$1"; }
claims="\"iss\":\"https://id.example\",\"exp\":$(($(date +%s) + 600)),\"sub\":\"ann\""
declare -A secret=([join]=$(cat token) [password]='open sesame' [basic]='carl:open sesame')

# ---- keys, passwords, tokens ----
certificate ca DNS:ca.example
signed site ca DNS:site.example,IP:127.0.0.1
secret[tls]=$(sed -n 3p site.key)
secret[admin]=$(gw 2 -q admins create ann --role admin)
secret[api]=$(gw 2 -q consumers create nina)
check "a Certificate and routes with authentication are applied" put < <(
    object Certificate site 'chain: {file: site.pem}, key: {file: site.key}'
    object Listener tls "bind: '127.0.0.1:$tls', regions: [eu], tls: {certificates: [site]}"
    object Consumer carl 'basic: {user: carl, scrypt: "$scrypt$ln=10,r=8,p=1$c2FsdHNhbHRzYWx0c2FsdA$IZ8jzfpPfyzD0fc9NyW4XnErzXWViSR0Owu7k1qR6kY"}'
    guarded known 'auth: {apiKey: {query: key}, basic: {}}'
)
check "the private key is used" wait_until 10 curl -sf --max-time 5 -o body --cacert ca.pem -H 'host: 127.0.0.1' -H "x-api-key: ${secret[api]}" "https://127.0.0.1:$tls/known"
check "the admin's token, for a secret in clear that goes on to the leader" curl -sf --max-time 10 -o answered --cacert "${data[1]}/ca.pem" \
    -H "authorization: Bearer ${secret[admin]}" -X PUT "https://127.0.0.1:${admin[2]}/v1/resources/certificate/inline" \
    -d "$(jq -n --rawfile chain site.pem --rawfile key site.key \
        '{apiVersion: "gw/v1", kind: "Certificate", metadata: {name: "inline"}, spec: {chain: {inline: $chain}, key: {inline: $key}}}')"

# ---- content in both forms ----
given() { if [ "$form" = sealed ]; then echo "{sealed: '$(gw 1 seal "$1")'}"; else echo "{nodeFile: $dir/$1}"; fi; }
hs256_keys() { printf '{"keys":[{"kty":"oct","alg":"HS256","kid":"a","k":"%s"}]}' "$(printf %s "$1" | base64url)"; }
hs256_token() {
    local signed
    signed=$(printf '{"alg":"HS256","kid":"a"}' | base64url).$(printf '{%s}' "$claims" | base64url)
    echo "$signed.$(printf %s "$signed" | openssl dgst -sha256 -hmac "$1" -binary | base64url)"
}
is_signed() { # PATH SECRET
    local request at
    request=$(sed -n "\\|^POST $1 |,/^--/{p;/^--/q}" heard)
    at=$(sed -n 's/^gw-signature: t=\([0-9]*\),.*/\1/p' <<<"$request")
    grep -q "v1=$(printf %s "$at.$(grep '^{' <<<"$request")" | openssl dgst -sha256 -hmac "$2" -r | cut -d' ' -f1)" <<<"$request"
}
fetched() { object Jwks "$1" "issuer: 'https://id.example', url: 'https://127.0.0.1:$tls/keys', ca: $2"; }
issuer_key first
secret[rs256]=$(issuer_token first "$claims")
object Route keys "match: {path: {exact: /keys}}, respond: {body: {inline: '$(issuer_jwks first)'}}" | put
echo 127.0.0.2 >list
for form in sealed file; do
    for what in hs256 signing hook otlp; do
        secret[$what-$form]=$(openssl rand -hex 24 | tee "$what")
    done
    secret[token-$form]=$(hs256_token "$(cat hs256)")
    hs256_keys "$(cat hs256)" >keys.json
    check "$form: content is applied" put < <(
        object Cluster story "telemetry: {otlp: {endpoint: '$ear', sample: '100%', headers: {x-otlp: $(given otlp)}}}"
        object Webhook "$form" "url: '$ear/$form', events: [config-applied], secret: $(given signing), headers: {x-hook: $(given hook)}"
        object Jwks "own-$form" "issuer: 'https://id.example', algorithms: [HS256], keys: $(given keys.json)"
        fetched "far-$form" "$(given ca.pem)"
        object Policy "$form" "addresses: {denyList: $(given list)}"
    )
    {
        guarded "own-$form" "auth: {jwt: {jwks: own-$form}}"
        guarded "far-$form" "auth: {jwt: {jwks: far-$form}}"
        guarded "list-$form" "policies: [$form]"
    } | put
    check "$form: a key of HS256 is used" gives 200 "/own-$form" --oauth2-bearer "${secret[token-$form]}"
    check "$form: an issuer's authority" wait_until 20 gives 200 "/far-$form" --oauth2-bearer "${secret[rs256]}"
    check "$form: an address on the deny list gets 403" gives 403 "/list-$form" --interface 127.0.0.2
    check "$form: an address that is not on the deny list gets 200" gives 200 "/list-$form"
    check "$form: a webhook has its header" wait_until 20 grep -aq "^x-hook: $(cat hook)" heard
    check "$form: and its signature" wait_until 20 is_signed "/$form" "$(cat signing)"
    check "$form: the collector has its header" wait_until 20 grep -aq "^x-otlp: $(cat otlp)" heard
done
check "the API key is used" gives 200 "/known?key=${secret[api]}"
check "and the password" gives 200 /known -u "${secret[basic]}"
check "and both where they are refused" gives 401 "/known?key=${secret[api]}x" -u "dora:${secret[password]}"

hs256_keys "$(openssl rand -hex 24)" | replace keys.json
echo 127.0.0.3 | replace list
check "a list that changes is read again" wait_until 20 gives 403 /list-file --interface 127.0.0.3
check "and so are keys" wait_until 20 gives 401 /own-file --oauth2-bearer "${secret[token-file]}"
secret[former-cluster-key]=$(cat "${data[1]}/cluster.key")
expect 0 "the cluster gets another key" gw 1 cluster keys rotate

# ---- what cannot be read, or may not ----
echo nonsense | replace list
check "a list that is none denies all" wait_until 20 gives 403 /list-file
check "which is told" logs 'denies all addresses: line 1'
check "a sealed one has outlasted its key" eval 'gives 200 /list-sealed && gives 403 /list-sealed --interface 127.0.0.2'
expect 8 "and is looked at when it is applied" gw 1 apply -f <(guarded bad "addresses: {denyList: $(form=sealed given list)}")
node_kill 2 # to which those of node 1 are files like any
own=${data[1]}
cp "$own/cluster.key" new.key
chmod o+r "$own/ca.pem"
check "files that are not there, and the node's own" gw 1 -q apply -f <(
    guarded lost "addresses: {denyList: {nodeFile: $dir/lost}}"
    fetched lost "{nodeFile: $dir/lost}"
    fetched other '{file: '"$own"'/ca.pem}'
    object Cluster story "telemetry: {accessLog: {to: file, file: $own/cluster.key}}"
    object Certificate node "chain: {file: $own/node.pem}, key: {nodeFile: $own/node.key}"
    object Service peer "endpoints: [{name: a, address: '127.0.0.1:1', region: eu}], tls: {clientCertificate: node}"
)
answers() { [ "$(curl -s --max-time 10 -o body -w '%{http_code}' "http://127.0.0.1:${proxy[1]}$2")" = "$1" ]; }
check "a list that is not there denies all" wait_until 20 answers 403 /lost
check "without its authority nothing is fetched" logs 'cannot be fetched.*lost.*its ca cannot be read'
check "nor with another" logs 'cannot be fetched.*other.*certificate'
expect 8 "no response is made of the node's files" gw 1 apply -f <(object Route page "respond: {body: {nodeFile: $own/ca.pem}}")
check "the key of the node is refused as the key of a Certificate" logs "node.key' is reserved for the node"
check "the access log is not opened on a reserved file" logs "access log not opened.*is reserved for the node"
check "the cluster key file is unchanged" cmp "$own/cluster.key" new.key

# ---- the search ----
planted=$(openssl rand -hex 24)
object Route planted "match: {path: {exact: /planted}}, respond: {body: {inline: '$planted'}}" >planted.yaml
object Cluster story '' >>planted.yaml
expect 0 "a word is planted where nothing is sealed" gw 1 apply -f planted.yaml
node_start 2
wait_until 30 gives 200 "/planted?$planted"
expect 0 "a backup is made" gw 1 snapshot save backup
{ gw 1 export && gw 1 history -o json && gw 1 events -o json && curl -sf "http://127.0.0.1:${health[1]}/metrics"; } >>said ||
    not_ok "the cluster says what it knows"
cat answered >>said
grep -a '^{' heard >>said # events and spans
for i in 1 2; do wait_until 10 grep -aq "$planted" "${data[i]}.log"; done # the last line of each
nodes_kill 1 2
places=("${data[1]}" "${data[2]}" "${data[1]}.log" "${data[2]}.log" backup said)
hex() { basenc --base16 -w 0; }
found() { # TEXT PLACE…: as it is, as hex or as base64
    grep -rlaiF -e "$1" -e "$(printf %s "$1" | hex)" -e "$(printf %s "$1" | base64url | head -c -1)" "${@:2}"
}
for place in "${places[@]}"; do
    check "the search finds what was planted in ${place##*/}" [ -n "$(found "$planted" "$place")" ]
done
is_nowhere() { [ -n "$1" ] && ! found "$1" "${places[@]}"; }
for what in $(printf '%s\n' "${!secret[@]}" | sort); do
    check "and nowhere the secret: $what" is_nowhere "${secret[$what]}"
done
check "the cluster's key is in its file alone" [ -z "$(found "$(cat new.key)" "${places[@]}" | grep -v '/cluster.key$')" ]

# What is no text: a private key's number, and the secret within a join token.
find "${places[@]}" -type f -exec cat {} + | hex >all.hex
has_no_bytes() { [ "${#1}" = 64 ] && ! grep -qiF "$1" all.hex; }
check "the search finds planted bytes" grep -qF "$(printf %s "$planted" | hex)" all.hex
check "but not those of the private key" has_no_bytes "$(openssl ec -in site.key -outform der 2>/dev/null | hex | cut -c 15-78)"
check "of the join token" has_no_bytes "$(cut -c 6-101 token | basenc --base64url -d | hex | cut -c 81-144)"
check "or of the cluster's key" has_no_bytes "$(cat new.key)"
tap_end
