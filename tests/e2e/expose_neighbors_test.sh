#!/usr/bin/env bash
# gwctl expose leaves the URLs that it does not name as they are.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
# shellcheck source=tests/lib/expose.sh
. "$GW_ROOT/tests/lib/expose.sh"
upstream_start one
upstream_start two
cluster_start 1 || exit 1
one=127.0.0.1:${upstream_port[one]} two=127.0.0.1:${upstream_port[two]}
http=$(ports 1) https=$(ports 1) other=$(ports 1)
plain() { gw 1 expose "$@" --listen "127.0.0.1:$http"; }
secure() { gw 1 expose "$@" --tls internal --listen "127.0.0.1:$https" --http-listen "127.0.0.1:$http"; }
reaches() { # UPSTREAM HOST PATH: follows redirects from plain HTTP
    curl -skL --noproxy '*' --max-time 5 -o /dev/null -D - --connect-to ::127.0.0.1: "http://$2:$http$3" | grep -i "^x-upstream: $1" >/dev/null
}
history_of() { gw 1 history "$@" -o json; }

plain app.example "$one" >"$dir/out"
app=$(name_in_output route)
plain app.example/api "$two" >"$dir/out"
api=$(name_in_output route)
before=$(history_of listener "http-$http" | jq -c .items)$(history_of route "$app" | jq -c .items)
check "the history lists both resources" grep -q "http-$http.*$app" <<<"$before"
expect 1 "expose fails if the HTTPS port is in use" gw 1 expose app.example "$one" --tls internal --listen "$two"
check "the Route and the plain Listener were never changed" test "$(history_of listener "http-$http" | jq -c .items)$(history_of route "$app" | jq -c .items)" = "$before"

expect 0 "TLS is turned on" secure app.example "$one"
says "and the output covers both transactions" "^listener/https-$https created" '^certificate/app-.* created'
check "its own Listener causes no warning" test "$(secure own.example "$one" 2>&1 | grep -c '^warning')" = 0
expect 0 "a prefix is exposed on a second HTTPS port" gw 1 expose app.example/admin "$two" --listen "127.0.0.1:$other"
says "with a warning" 'still redirects'
check "the host still reaches its upstream" reaches one app.example /
check "and so does its other prefix" reaches two app.example /api/x
check "which is not served on the second port" test "$(gw 1 get route "$api" -o json | grep -c "https-$other")" = 0

expect 5 "--tls none for a prefix is refused" gw 1 expose app.example/.well-known "$two" --tls none
says "and names the Route" "'$app'"
secure own.example/api "$two" >"$dir/out"
api=$(name_in_output route)
expect 5 "--tls none does not leave a prefix behind" gw 1 expose own.example "$one" --tls none
says "and names that Route" "'$api'"
gw 1 patch route "$api" -p "{\"spec\": {\"match\": {\"listeners\": [\"http-$http\", \"https-$https\"]}}}" >/dev/null
expect 0 "it succeeds after the advised edit" gw 1 expose own.example "$one" --tls none
check "and the prefix keeps its upstream" reaches two own.example /api/x

expect 0 "'*' is exposed" plain '*' "$two"
check "it serves any host" reaches two unknown.example /
check "except one with a Route" reaches one app.example /
expect 2 "'*' cannot have TLS" secure '*' "$two"
expect 5 "a redirect does not take a host's other paths from '*'" secure part.example/api "$one"
expect 0 "a whole host can be taken" secure part.example "$one"

secure gone.example "$one" >/dev/null
secure gone.example/api "$two" >/dev/null
expect 0 "a host's root is removed" gw 1 unexpose gone.example
check "its prefix keeps the redirect and the certificate" reaches two gone.example /api
expect 0 "its last Route is removed" gw 1 unexpose gone.example/api
check "nothing mentions the host" test "$(gw 1 export | grep -c 'gone.example')" = 0
check "another host keeps its redirect" responds "308 https://app.example:$https/" "$http" app.example /
expect 4 "a second removal finds nothing" gw 1 unexpose gone.example
plain gone.example "$one" >/dev/null
check "the host comes back on plain HTTP" responds 200 "$http" gone.example /
last=$(ports 1)
gw 1 expose last.example "$one" --tls internal --listen "127.0.0.1:$last" --http-listen "127.0.0.1:$http" >/dev/null
expect 0 "the only host of an HTTPS Listener is removed" gw 1 unexpose last.example
says "with that Listener" "^listener/https-$last deleted" '^certificate/last-.* deleted'

gw 1 expose file.example "$one" --listen "127.0.0.1:${proxy[1]}" --dry-run -o yaml | apply 1 >/dev/null
expect 0 "a Listener from a file gets a redirect" gw 1 expose file.example "$one" --tls internal --listen "127.0.0.1:$https"
says "with the value for the file" '^warning: Listener .* spec.httpsRedirects .*"file.example"'
expect 1 "an address of another machine fails" gw 1 expose far.example "$one" --listen "192.0.2.1:$(ports 1)"
says "with advice about the address" 'IP address that the node has'

# A Listener on port 80 is stored even where it cannot bind; a dry run needs no more.
printf 'apiVersion: gw/v1\nkind: Listener\nmetadata: {name: standard}\nspec: {bind: "192.0.2.1:80"}\n' | gw 1 apply -f - >/dev/null 2>&1
gw 1 patch listener "https-$https" -p "{\"spec\": {\"bind\": \"192.0.2.1:$https\"}}" >/dev/null 2>&1
expect 0 "a redirect is planned for a new host" gw 1 expose new.example "$one" --tls internal --listen "192.0.2.1:$https" --dry-run
says "on the Listener on port 80" '^listener/standard changed'
tap_end
