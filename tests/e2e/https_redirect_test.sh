#!/usr/bin/env bash
# A Listener's httpsRedirects: precedence, hosts, ports and validation.
# shellcheck source=tests/lib/tap.sh
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/certs.sh
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
# shellcheck source=tests/lib/expose.sh
. "$GW_ROOT/tests/lib/expose.sh"
upstream_start hello
cluster_start 1 || exit 1
http=${proxy[1]} https=$(ports 1)
listener() { printf 'apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\nspec: {bind: "127.0.0.1:8080", %s}\n' "$1" | apply 1 --wait all; }

basic | apply 1 >/dev/null
api_key_policy keys | apply 1 >/dev/null
gw 1 set route hello spec.priority=1000 >/dev/null
expect 0 "a Listener redirects every host" listener 'httpsRedirects: [{}]'
check "no Route outranks the redirect" responds '308 https://demo.example/hello' "$http" demo.example:8080 /hello
check "path and query stay as sent" responds '308 https://a.example//x/../%7e%2F?q=%20&r' "$http" a.example '//x/../%7e%2F?q=%20&r'
check "a POST is redirected" responds '308 https://a.example/' "$http" a.example / -d body
check "so is HTTP/2" responds '308 https://a.example/x?y' "$http" a.example '/x?y' --http2-prior-knowledge
check "an IPv6 host keeps its brackets" responds '308 https://[::1]/' "$http" '[::1]:80' /
check "a request without a host is rejected" responds 400 "$http" '' / --http1.0
check "a client cannot claim to use HTTPS" responds '308 https://demo.example/hello' "$http" demo.example /hello -H 'x-forwarded-proto: https'
expect 0 "explain knows the redirect" gw 1 explain GET http://demo.example/hello
says "and shows it" 'redirect.*308'

listener 'httpsRedirects: [{}], trustedProxies: [127.0.0.1]' >/dev/null
check "behind a proxy that ends TLS there is no loop" responds 200 "$http" demo.example /hello -H 'x-forwarded-proto: https'
listener 'httpsRedirects: [{}], policies: [keys]' >/dev/null
check "credentials are not requested over plain HTTP" responds '308 https://demo.example/hello' "$http" demo.example /hello

listener 'httpsRedirects: [{hosts: [a.example], port: 8443}]' >/dev/null
check "the redirect uses the given port" responds '308 https://a.example:8443/' "$http" a.example /
check "hosts that are not listed are served" responds 200 "$http" demo.example /hello
apply 1 >/dev/null <<YAML
apiVersion: gw/v1
kind: Certificate
metadata: {name: example}
spec: {hosts: [demo.example], internal: {}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: https}
spec: {bind: "127.0.0.1:$https", tls: {certificates: [example]}}
YAML
listener 'httpsRedirects: [{hosts: ["*.example"], except: [demo.example], listener: https}, {hosts: [b.example]}]' >/dev/null
check "the redirect uses the port of the target Listener" responds "308 https://a.example:$https/" "$http" a.example /
check "the most specific entry wins" responds '308 https://b.example/' "$http" b.example /
check "an excepted host is served" responds 200 "$http" demo.example /hello

rejects() { # FIELDS MESSAGE
    expect 8 "rejected: $1" listener "$1"
    says "because $2" "$2"
}
rejects 'httpsRedirects: [{}], tls: {certificates: [example]}' 'without tls can redirect'
rejects 'httpsRedirects: [{listener: http}]' "target Listener 'http' has no tls"
rejects 'httpsRedirects: [{listener: https, port: 1}]' 'either listener or port'
rejects 'httpsRedirects: [{hosts: [a]}, {hosts: [a]}]' "'a' is listed twice"
rejects 'httpsRedirects: [{}, {port: 1}]' 'only one entry may omit hosts'
tap_end
