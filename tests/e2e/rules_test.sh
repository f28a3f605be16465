#!/usr/bin/env bash
# Rules as people write them are enforced through every way of writing: apply, the API, edit and expose.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 1 || exit 1
basic | apply 1 >/dev/null
wait_until 10 serves 1 /hello || not_ok "the configuration is served"

gives() { # STATUS HOST PATH
    [ "$(curl -s --max-time 5 -H "host: $2" -o /dev/null -w '%{http_code}' "http://127.0.0.1:${proxy[1]}$3")" = "$1" ]
}
object() { printf '{"apiVersion": "gw/v1", "kind": "Route", "metadata": {"name": "%s"}, "spec": {%s}}\n' "$1" "$2"; }
put() { # NAME FIELDS: prints the status
    object "$@" | curl -s --max-time 5 --unix-socket "${data[1]}/admin.sock" -X PUT -H 'content-type: application/json' \
        --data-binary @- -o out -w '%{http_code}' "http://gw/v1/resources/route/$1"
}

object office '"match": {"hosts": ["Büro.example.", "0::1"], "path": {"regex": "^/büro/my files"}}, "respond": {"status": 418}' >office.json
expect 0 "a rule with non-ASCII text, a space and a trailing dot is accepted" gw 1 apply -f office.json --strict --wait all
check "it matches escapes in lower case" gives 418 xn--bro-hoa.example /b%c3%bcro/my%20files
check "it matches another spelling of its address" gives 418 '[0:0::1]:80' /b%C3%BCro/my%20files
expect 0 "explain takes the URL as it is typed" gw 1 explain GET "http://büro.example:${proxy[1]}/büro/my files"
says "and finds the Route" 418

expect 0 "expose takes the same spellings" gw 1 expose 'büro.example./ü x' "127.0.0.1:${upstream_port[hello]}" --listen 127.0.0.1:8080
check "and its Route matches" wait_until 10 gives 200 xn--bro-hoa.example /%C3%BC%20x

keyed='"match": {"hosts": ["keyed.example"]}, "service": "hello"'
check "the API accepts a null method" test "$(put keyed "$keyed"', "auth": {"apiKey": null}')" = 200
check "and asks for a key" wait_until 10 gives 401 keyed.example /
check "the API rejects a null auth" test "$(put keyed "$keyed"', "auth": null')" = 422
expect 0 "in a patch, null deletes" gw 1 patch route keyed -p '{"spec": {"auth": null}}' --wait all
check "so the Route is open" gives 200 keyed.example /
printf '#!/bin/sh\nprintf "  auth:\\n    basic:\\n" >>"$%s"\n' 1 >editor
chmod +x editor
VISUAL=$dir/editor expect 0 "edit accepts an empty method" gw 1 edit route keyed --wait all
check "and asks for a password" gives 401 keyed.example /
tap_end
