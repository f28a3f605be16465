#!/usr/bin/env bash
# gwctl expose over plain HTTP: hosts, upstreams, updates and bad input.
# quick: gwctl expose
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/certs.sh
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
# shellcheck source=tests/lib/expose.sh
. "$GW_ROOT/tests/lib/expose.sh"
upstream_start one
upstream_start two
cluster_start 1 || exit 1
one=127.0.0.1:${upstream_port[one]} two=127.0.0.1:${upstream_port[two]}
port=$(ports 1)
expose() { gw 1 expose "$@" --listen "127.0.0.1:$port"; }
count() { gw 1 get "$1" -o name | wc -l; }

expect 0 "a dry run prints YAML" expose app.example "$one" --dry-run -o yaml
cp "$dir/out" "$dir/dry.yaml"
check "and creates nothing" test "$(count all)" = 0
expect 0 "the YAML is valid" gw 1 apply -f "$dir/dry.yaml" --dry-run
expect 0 "a host is exposed" expose app.example "$one"
says "with a Listener, a Service and a Route" '^listener/.* created' '^service/.* created' '^route/.* created'
app=$(name_in_output route)
check "the printed command works at once" printed_reaches one
expect 0 "the dry run's resources are compared" gw 1 apply -f "$dir/dry.yaml" --dry-run
says "and are the same" '^service/.* unchanged' '^route/.* unchanged'
before=$(gw 1 cluster status -o json | jq .revision)
expect 0 "the same again" expose App.Example. "http://$one/" -o json
check "changes nothing" is_true ".changed == false and .revision == $before and .url == \"http://app.example:$port/\"" "$dir/out"

expect 0 "a prefix is exposed" expose app.example/api/ "$two" --strip-prefix
check "on the same Listener" test "$(count listener)" = 1
check "it has its own upstream" printed_reaches two
plain_get "$port" app.example '/api/v1?a=b' >/dev/null
check "the prefix is stripped" grep -q '"/v1?a=b"' "$dir/body"
long=$(printf 'x%.0s' {1..60})
for target in a.b/c a-b/c a.b.c "$long.$long.one" "$long.$long.two" '*.wild.example' localhost 127.0.0.1 192.0.2.7 '[::1]/v6' "quote.example/it's"; do
    expect 0 "'${target:(-20)}' is exposed" expose "$target" "$one"
    check "and the printed command works for '${target:(-20)}'" printed_reaches one
done
check "each has its own Route" test "$(count route)" = 13

api_key_policy keys | apply 1 >/dev/null
gw 1 patch route "$app" -p '{"spec": {"policies": ["keys"]}}' >/dev/null
gw 1 set service "$app" 'spec.endpoints[0].weight=5' spec.health.path=/healthz >/dev/null
expect 0 "an update needs no --listen" gw 1 expose app.example "$one" "$two"
check "it keeps authentication" responds 401 "$port" app.example /
gw 1 get service "$app" -o json >"$dir/service"
check "and the Service's other fields" is_true '.spec | .health.path == "/healthz" and [.endpoints[].weight] == [5, null]' "$dir/service"

pids=()
for i in 1 2 3 4; do
    gw 1 expose "race$i.example" "$one" --listen "127.0.0.1:${proxy[1]}" >"$dir/race$i" 2>&1 &
    pids+=($!)
done
for i in 1 2 3 4; do check "concurrent command $i succeeds" wait "${pids[i - 1]}"; done
check "and they share one new Listener" test "$(count listener)" = 2

expose v4.example "localhost:${upstream_port[one]}" >"$dir/out"
check "localhost reaches an upstream on 127.0.0.1" printed_reaches one
v6=$(ports 1)
if grep -q '^0\{31\}1 ' /proc/net/if_inet6 2>/dev/null; then
    upstream_start_at six "[::1]:$v6"
    expose v6.example "[::1]:$v6" >"$dir/out"
    check "an IPv6 literal is an upstream" printed_reaches six
    expose v6.example "localhost:$v6" >"$dir/out"
    check "localhost reaches an upstream on ::1, also with a first POST" responds 200 "$port" v6.example / -d body
else
    skip "upstreams on ::1" "this machine has no IPv6 loopback"
fi

certificate origin DNS:localhost
secure=$(ports 1)
upstream_start_at secure "127.0.0.1:$secure" --tls-cert "$dir/origin.pem" --tls-key "$dir/origin.key"
expect 0 "an https:// upstream is accepted" expose tls.example "https://localhost:$secure"
service=$(name_in_output service)
check "its certificate is verified" responds 502 "$port" tls.example /
gw 1 patch service "$service" -p "$(jq -Rs '{spec: {tls: {ca: {inline: .}}}}' "$dir/origin.pem")" >/dev/null
expose tls.example "localhost:$secure" >"$dir/out"
check "an update without a scheme keeps TLS and the CA" printed_reaches secure
expose tls.example "https://127.0.0.1:$secure" >/dev/null
check "the name in the certificate must match" responds 502 "$port" tls.example /

before=$(holds 1)
rejects() { # MESSAGE ARGUMENT…
    expect 2 "rejected: ${*:2}" gw 1 expose "${@:2}"
    says "with the cause of: ${*:2}" "$1" '^next: '
}
for upstream in 3000 app 'not an address' 300.1.1.1:80 app:99999 ::1:80 http:// ftp://app:21; do
    rejects "invalid upstream '$upstream'" bad.example "$upstream"
done
rejects "a path or query \('/base'\)" bad.example http://app/base
rejects "credentials" bad.example http://user:secret@app
rejects "mixes schemes" bad.example https://a http://b
rejects "invalid host" https://bad.example app:80
rejects "invalid host" bad.example:8080 app:80
rejects "invalid prefix" 'bad.example/a?b' app:80
rejects "invalid --tls 'yes'" bad.example app:80 --tls yes
rejects "invalid --listen 'nowhere'" bad.example app:80 --listen nowhere
expect 5 "an upstream that is the Listener itself is rejected" expose bad.example "localhost:$port"
check "bad input creates nothing" test "$(holds 1)" = "$before"
tap_end
