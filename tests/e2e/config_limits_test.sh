#!/usr/bin/env bash
# A configuration at its limits serves traffic, and `apply` rejects one more. Listeners are limited only by open files,
# and a new one never costs an older one its port. unit/node/control/doctor/config_limits_test.c has the table of all limits.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/life.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
cd "$dir" || exit 1
ulimit -n 1024 # with one worker, half of this is enough for 256 Listeners
upstream_start hello
dns_port=$(ports 1) port=$(ports 1) tls_port=$(ports 1) h2_port=$(ports 1)
export GW_RESOLVERS=127.0.0.1:$dns_port
{ seq -f 'big.test A 60 127.2.0.%g' 65; echo 'big.test TRUNCATE'; } >big-zone
echo '* A 60 127.0.0.1' >zone
tool_start names "$dns_port" zone
life_start 1 '{delay: 0s, wait: 1s}' || exit 1
basic | apply 1 --wait all >/dev/null || { not_ok "the configuration is applied"; exit 1; }

object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "$@"; }
# objects COUNT KIND SPEC: named n1, n2, …; '#' in SPEC is the number.
objects() { for ((i = 1; i <= $1; i++)); do object "$2" "n$i" "${3//\#/$i}"; done; }
# shellcheck disable=SC2016 # $ in a jq program
doctor_reports() { gw 1 doctor -o json | is_true --arg is "$1" --arg fact "$2" 'any(.findings[]; .condition == $is and (.fact | contains($fact)))'; }
# or_log COMMAND...: if it fails, prints the node's number of open files and the tail of its log.
or_log() {
    "$@" && return
    note "open files: $(find "/proc/${pid[1]}/fd" -mindepth 1 | wc -l)"
    grep -av '^{"ts"' "${data[1]}.log" | tail -n 20 | sed 's/^/#   /'
    return 1
}

# Added headers, through the paths that have a table of fields: an HTTP/2 client and an HTTP/2 upstream.
value=$(printf '%0318d' 0)
{
    object Listener h2 "bind: '127.0.0.1:$h2_port'"
    object Listener inner "bind: '127.0.0.2:$h2_port', limits: {headerBytes: 64KiB}"
    object Service inner "protocol: h2, health: {type: none}, endpoints: [{name: e, address: '127.0.0.2:$h2_port'}]"
    object Route inner "match: {listeners: [inner], hosts: [headers.test]}, respond: {body: {inline: '\${header.q199}'}}"
    object Route outer "match: {listeners: [h2], hosts: [headers.test]}, service: inner, headers: {
        request: {set: {$(seq -s , -f "q%g: '$value'" 100 199)}}, response: {set: {$(seq -s , -f "r%g: '$value'" 100 199)}}}"
} >headers.yaml
expect 0 "100 added headers of 32 KiB are accepted in each direction" gw 1 apply -f headers.yaml --wait all
curl -s --http2-prior-knowledge -H 'host: headers.test' -D head -o body "http://127.0.0.1:$h2_port/"
check "the upstream gets the last of them" [ "$(cat body)" = "$value" ]
check "the client gets all of them" [ "$(grep -c "^r1..: $value" head)" = 100 ]

# A client certificate whose Consumer is its 40th name.
certificate server DNS:localhost
certificate client "$(seq -s , -f 'DNS:c%g.test' 40)"
{
    object Certificate server "chain: {file: server.pem}, key: {file: server.key}"
    object Listener tls "bind: '127.0.0.1:$tls_port', tls: {certificates: [server], clientAuth: required, clientCa: {file: client.pem}}"
    object Consumer last "certificates: [c40.test]"
    object Route who "match: {listeners: [tls]}, auth: {clientCert: {consumer: san-dns}}, respond: {body: {inline: '\${consumer}'}}"
} >tls.yaml
expect 0 "a Listener with client certificates is accepted" gw 1 apply -f tls.yaml --wait all
check "every name of a client certificate counts" prints '^last$' curl -sk --cert client.pem --key client.key "https://127.0.0.1:$tls_port/"

# DNS names, and routes with anomaly detection. 600 Services keep their connection; the open files allow no more.
objects 1100 Service "dns: [{name: n#.test, port: ${upstream_port[hello]}}], health: {type: none}, pool: {}" |
    sed "/n601.test/,\$s/pool: {}/pool: {requests: 1}/" >services.yaml
objects 1100 Route "match: {path: {exact: /n#}}, service: n#, anomaly: {}" >routes.yaml
expect 0 "1,100 DNS names and watched routes are accepted" gw 1 apply -f services.yaml -f routes.yaml --wait all
routes_serve() { [ "$(curl -s -o /dev/null -w '%{http_code}\n' "http://127.0.0.1:${proxy[1]}/n[1-$1]" | grep -cx 200)" = "$1" ]; }
all_names_are_known() { [ "$(metric 1 gw_dns_endpoints)" = 1100 ]; }
check "every name is resolved" wait_until 60 all_names_are_known
check "every route is served" wait_until 20 routes_serve 1100
cat big-zone >>zone
object Service big "dns: [{name: big.test, port: 80, minTtl: 100ms}], health: {type: none}" | apply 1 >/dev/null
check "doctor names a DNS name with too many addresses" wait_until 20 doctor_reports dns_addresses_dropped "'big.test'"

# 64 region names, then one more.
regional() { object Service "$1" "health: {type: none}, endpoints: [$(seq -s , -f "{name: e%g, address: '127.0.0.1:${upstream_port[hello]}'}" "$2" "$3" | sed -E 's/name: e([0-9]+)/&, region: r\1/g')]"; }
lacks_region_finding() { ! doctor_reports config_over_limit 'region names'; }
regional most 0 63 | sed "s/region: r0/region: ${region[1]}/" | apply 1 --wait all >/dev/null
check "a node tracks 63 region names beside its own" lacks_region_finding
regional last 64 64 | apply 1 --wait all >/dev/null
check "doctor names the 65th" wait_until 20 doctor_reports config_over_limit "'r64'"
gw 1 -q delete service/most service/last --yes

objects 65 Webhook "url: 'http://127.0.0.1:${upstream_port[hello]}/#'" >webhooks.yaml
expect 8 "the leader rejects the 65th Webhook" gw 1 apply -f webhooks.yaml
says "with the limit" '65 Webhooks exceed the limit of 64'

# Listeners: 252 and the four above. Idle connections to the Services hold files that they need.
objects 252 Listener "bind: '127.1.0.#:$port'" >listeners.yaml
expect 0 "256 Listeners are accepted" gw 1 apply -f listeners.yaml
all_listen() { [ "$(curl -s --max-time 2 --fail-early -o /dev/null -w '%{http_code}\n' -H 'host: demo.example' -H 'connection: close' "http://127.1.0.[1-252]:$port/hello" | grep -cx 200)" = 252 ]; }
check "and served" or_log wait_until 20 all_listen
object Listener a-newest "bind: '127.1.1.1:$port'" | apply 1 --wait all >out 2>err
says "apply names a Listener that the open files are not enough for" 'a-newest' 'limit of 1024 open files'
check "a hot restart takes over" or_log life_upgrade
check "with every socket" or_log all_listen
check "the old process ends" wait_until 20 life_ended "${olds[@]}"
node_kill 1
node_start 1
check "after a restart the older Listeners have their ports" or_log wait_until 20 all_listen
check "and doctor reports the newest" wait_until 20 doctor_reports listener_failed 'open files'
# 250 idle connections are within the node's limit, so it closes none. They must fit beside the Listeners.
check "256 Listeners leave open files for 250 upstream connections" or_log wait_until 20 routes_serve 250
check "and for a hot restart" or_log life_upgrade
tap_end
