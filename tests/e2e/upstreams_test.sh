#!/usr/bin/env bash
# Upstream TLS sends and verifies the configured name and accepts what curl accepts. A UNIX socket can be an endpoint,
# unless it belongs to the node.
# threads: the resolver, health checks and workers share names.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
cd "$dir" || exit 1

certificate root DNS:root
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout middle.key -out middle.pem -subj /CN=middle \
    -CA root.pem -CAkey root.key -days 30 2>/dev/null
signed api middle DNS:api.shop.test,DNS:localhost
certificate p521 DNS:api.shop.test ec -pkeyopt ec_paramgen_curve:P-521
certificate ed DNS:api.shop.test ed25519
certificate rsa DNS:api.shop.test rsa:2048
certificate ip IP:127.0.0.1
# The intermediate CA stands at the end of a large bundle with comments, and its root is missing.
{ cat /etc/ssl/certs/ca-certificates.crt 2>/dev/null; echo "# ours"; cat p521.pem ed.pem rsa.pem ip.pem middle.pem; } >bundle.pem
cat p521.pem ed.pem rsa.pem ip.pem middle.pem >small.pem

servers=()
serve() { # CERTIFICATE [s_server options]: sets $port
    local label=$1
    shift
    port=$(ports 1)
    openssl s_server -quiet -www -accept "127.0.0.1:$port" -cert "$label.pem" -key "$label.key" "$@" >/dev/null 2>&1 &
    servers+=($!)
    wait_until 5 curl -sk -o /dev/null "https://127.0.0.1:$port/"
}
service() { # NAME SPEC
    cat <<YAML | apply 1 --wait all
apiVersion: gw/v1
kind: Service
metadata: {name: $1}
spec: {$2}
---
apiVersion: gw/v1
kind: Route
metadata: {name: $1}
spec: {match: {path: {prefix: /$1}}, service: $1}
YAML
}
by_dns() { service "$1" "dns: [{name: $2, port: $port}], tls: {ca: {file: $dir/${3:-small.pem}}}" >/dev/null; }
fails_tls() { fetch 1 "$1" -i | grep -qi '^gw-reason: upstream_tls'; }

# Shows the certificate `api` only to a client that sends this name.
serve ip -cert2 api.pem -key2 api.key -servername api.shop.test
named_port=$port
names_port=$(ports 1)
printf '%s\n' "api.shop.test A 60 127.0.0.1" "other.shop.test A 60 127.0.0.1" "node7.test A 60 127.0.0.1" \
    "_https._tcp.api.shop.test SRV 60 1 1 $port node7.test" >zone
tool_start names "$names_port" zone
export GW_RESOLVERS=127.0.0.1:$names_port
cluster_start 1 || exit 1
apply 1 >/dev/null <<'YAML'
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", protocols: [http/1.1]}
YAML

by_dns a api.shop.test. bundle.pem
check "a dns name is sent without its dot, and verified against a large bundle" wait_until 10 serves 1 /a
by_dns a other.shop.test bundle.pem
check "another name shares no connection, and a certificate for the address is not enough" wait_until 10 fails_tls /a
check "the access log has the cause" wait_until 10 grep -aq '"reason_detail":"hostname mismatch"' "${data[1]}.log"
check "so has the node's log" wait_until 10 grep -aq 'upstream TLS failed.*hostname mismatch' "${data[1]}.log"
service srv "dns: [{name: _https._tcp.api.shop.test, type: srv}], tls: {ca: {file: $dir/small.pem}}" >/dev/null
check "the name of an SRV record is its domain, not its target" wait_until 10 serves 1 /srv
service ip "endpoints: [{name: e, address: '127.0.0.1:$port'}], tls: {ca: {file: $dir/small.pem}}" >/dev/null
check "an IP address is verified against IP SANs" serves 1 /ip

accepts() { # NAME CERTIFICATE [s_server options]
    local label=$1
    shift
    serve "$@"
    by_dns "$label" api.shop.test
    check "an upstream with $label is accepted" wait_until 10 serves 1 "/$label"
}
accepts p521 p521 -tls1_2 -groups P-521
accepts ed25519 ed
accepts rsa-pss rsa -sigalgs rsa_pss_rsae_sha256
accepts rsa-cbc rsa -tls1_2 -cipher AES128-SHA

openssl s_server -quiet -www -unix "$dir/app.sock" -cert api.pem -key api.key >/dev/null 2>&1 &
servers+=($!)
wait_until 5 test -S app.sock
checked="health: {path: /v1/status, interval: 100ms, timeout: 2s}"
state_is() { gw 1 health | grep -q "^$1 .*unix:.* $2"; }
service local "endpoints: [{name: e, address: 'unix:$dir/app.sock'}], $checked, tls: {ca: {file: $dir/small.pem}}" >/dev/null
check "a UNIX socket is called, with the name localhost" serves 1 /local
expect 0 "explain runs" gw 1 explain GET http://demo.example/local
expect 8 "a path that is too long is rejected" service long "endpoints: [{name: e, address: 'unix:/$(printf '%0107d' 0)'}]"
says "the error gives the limit" "107 bytes"
expect 0 "expose takes a socket" gw 1 expose app.example "unix:$dir/app.sock"

ln -s "${data[1]}/admin.sock" link.sock
number=0
for path in "${data[1]}/admin.sock" "$dir/link.sock" "/proc/self/root${data[1]}/admin.sock"; do
    number=$((number + 1))
    service "own$number" "endpoints: [{name: e, address: 'unix:$path'}], health: {type: none}" >/dev/null
    check "the admin socket is not reached by path $number" test "$(status_of 1 "/own$number")" = 502
done
service own1 "endpoints: [{name: e, address: 'unix:$dir/link.sock'}], $checked" >/dev/null
check "nor by a health check" wait_until 15 state_is own1 down
check "the other socket passes its checks" state_is local up

expect 8 "an IPv6 zone is rejected" service zoned "endpoints: [{name: e, address: '[fe80::1%lo]:9000'}]"
says "the error gives the cause" "IPv6 zone"

service absent "endpoints: [{name: e, address: 'absent.shop.test:$named_port'}], $checked" >/dev/null
names_dns() { gw 1 "$@" | grep -q 'DNS lookup'; }
check "doctor names DNS if a name does not resolve" wait_until 15 names_dns doctor
check "so does describe" wait_until 10 names_dns describe service absent
check "and explain" wait_until 10 names_dns explain GET http://demo.example/absent

service named "endpoints: [{name: e, address: 'api.shop.test:$named_port'}], tls: {ca: {file: $dir/small.pem}}" >/dev/null
check "an endpoint with a name is served" wait_until 10 serves 1 /named
node_stop 1
echo "api.shop.test SILENT" >zone
node_start 1
check "and after a restart while the name server is silent" wait_until 20 serves 1 /named

kill "${servers[@]}"
tap_end
