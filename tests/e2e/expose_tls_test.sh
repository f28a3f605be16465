#!/usr/bin/env bash
# gwctl expose --tls internal: certificates, the redirect, and what a later command keeps.
# quick: expose with TLS from the internal CA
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
http=$(ports 1) https=$(ports 1)
plain() { gw 1 expose "$@" --listen "127.0.0.1:$http"; }
secure() { gw 1 expose "$@" --tls internal --listen "127.0.0.1:$https"; }
https_status() { # HOST PATH
    curl -s --noproxy '*' --max-time 5 -o /dev/null -w '%{http_code}' --cacert "$dir/root.pem" \
        --resolve "$1:$https:127.0.0.1" "https://$1:$https$2"
}

expect 4 "there is no root at first" gw 1 certs root
plain app.example/old "$two" >/dev/null
plain open.example "$two" >/dev/null
plain open.wild.example "$two" >/dev/null
before=$(gw 1 export)
expect 1 "expose fails if the HTTPS port is in use" gw 1 expose app.example "$one" --tls internal --listen "$two"
check "and leaves no redirect, certificate or CA" test "$(gw 1 export)" = "$before"

expect 0 "a dry run prints YAML" secure app.example "$one" --dry-run -o yaml
cp "$dir/out" "$dir/dry.yaml"
expect 0 "which can be applied" gw 1 apply -f "$dir/dry.yaml" --wait all
says "and creates the CA" '^certificate/internal-ca created'
expect 0 "expose then finds nothing to change" secure app.example "$one" -o json
check "and says so" is_true '.changed == false' "$dir/out"
secure app.example "$one" >"$dir/out"
app=$(name_in_output route)
check "the printed command verifies the certificate" printed_reaches one
gw 1 certs root >"$dir/root.pem"
check "plain HTTP is redirected" responds "308 https://app.example:$https/a?b=c" "$http" app.example '/a?b=c'
check "the host's older Route follows to HTTPS" test "$(https_status app.example /old)" = 200
check "another host stays on plain HTTP" responds 200 "$http" open.example /

for target in second.example '*.wild.example' localhost 127.0.0.1 192.0.2.7 ::1; do
    expect 0 "'$target' is exposed on the same ports" secure "$target" "$one"
    check "and the printed command works for '$target'" printed_reaches one
done
check "there are still two Listeners" test "$(gw 1 get listener -o name | wc -l)" = 2
check "a wildcard is redirected" responds "308 https://x.wild.example:$https/" "$http" x.wild.example /
check "a plain host below it stays served" responds 200 "$http" open.wild.example /
plain late.wild.example "$two" --tls none >"$dir/out"
check "as does one that is exposed later" printed_reaches two

expect 0 "an update without options" gw 1 expose app.example "$two"
says "keeps TLS" "https://app.example:$https/"
check "and takes effect" printed_reaches two
expect 0 "a new prefix of the host" gw 1 expose app.example/new "$one"
says "gets TLS too" "https://app.example:$https/new"
expect 5 "--listen alone does not move a host to plain HTTP" plain app.example "$one"
says "and the error names the option that does" '--tls none'
expect 0 "--tls none does" gw 1 expose second.example "$one" --tls none
check "and the redirect is gone" responds 200 "$http" second.example /

api_key_policy keys | apply 1 >/dev/null
gw 1 patch route "$app" -p '{"spec": {"policies": ["keys"]}}' >/dev/null
secure app.example "$one" >/dev/null
check "an update keeps the Route's authentication" test "$(https_status app.example /)" = 401
gw 1 patch listener "http-$http" -p '{"spec": {"policies": ["keys"]}}' >/dev/null
expect 5 "a Route does not lose its Listener's authentication" secure open.example "$two"
says "and the error names the Policy" "would lose Policy 'keys'"
gw 1 patch listener "http-$http" -p '{"spec": {"policies": null, "mandatoryPolicies": ["keys"]}}' >/dev/null
gw 1 patch listener "https-$https" -p '{"spec": {"policies": ["keys"]}}' >/dev/null
expect 5 "a mandatory Policy does not become an ordinary one" secure open.example "$two"
says "and the error names it" "would lose the mandatory Policy 'keys'"
gw 1 patch listener "https-$https" -p '{"spec": {"policies": null}}' >/dev/null
fresh=$(ports 1)
expect 0 "the Route can move to a new Listener" gw 1 expose open.example "$two" --tls internal --listen "127.0.0.1:$fresh"
check "which gets the mandatory Policy" is_true '.spec.mandatoryPolicies == ["keys"]' <(gw 1 get listener "https-$fresh" -o json)
check "and enforces it" test "$(https=$fresh https_status open.example /)" = 401

expect 0 "both ports can be chosen" gw 1 expose new.example "$one" --tls internal --listen "127.0.0.1:$(ports 1)" --http-listen "127.0.0.1:${proxy[1]}"
url=$(grep -o 'https://.*' "$dir/out")
check "and the redirect leads to the chosen one" responds "308 $url" "${proxy[1]}" new.example /
secure lone.example "$one" --http-listen none >"$dir/out"
check "the redirect can be left out" responds 404 "$http" lone.example /
tap_end
