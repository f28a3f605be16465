#!/usr/bin/env bash
# A Listener has more certificates than the node keeps loaded. Clients get the right one whether it is loaded or not, also with
# a resumed session, a HelloRetryRequest or a client certificate, and after its files have changed.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
node_init 1 || exit 1
printf 'tls: {cachedCertificates: 3}\n' >>"${data[1]}/gwd.yaml"
node_start 1
wait_until 30 leads 1 || exit 1

{ read -r port && read -r mutual; } < <(ports 2)
certificate client DNS:client
for i in {0..9}; do
    certificate "c$i" "DNS:h$i.example,DNS:alias$i.example"
    printf 'apiVersion: gw/v1\nkind: Certificate\nmetadata: {name: c%s}\n' "$i"
    printf 'spec: {chain: {nodeFile: %s.pem}, key: {nodeFile: %s.key}}\n---\n' "$dir/c$i" "$dir/c$i"
done >"$dir/tls.yaml"
all=$(printf 'c%s,' {0..8})c9
cat >>"$dir/tls.yaml" <<EOC
apiVersion: gw/v1
kind: Listener
metadata: {name: secure}
spec: {bind: "127.0.0.1:$port", tls: {certificates: [$all]}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: mutual}
spec: {bind: "127.0.0.1:$mutual", tls: {certificates: [$all], clientAuth: required, clientCa: {file: client.pem}}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: here}
spec: {match: {path: {prefix: /}}, respond: {status: 200, body: {inline: here}}}
EOC

get() { # NUMBER [PORT] [OPTION…]: verifies the certificate of that number
    local i=$1 at=${2:-$port}
    curl -sf --max-time 20 --resolve "h$i.example:$at:127.0.0.1" --cacert "$dir/c$i.pem" "${@:3}" "https://h$i.example:$at/" >/dev/null
}
ask() { # NUMBER HOST [OPTION…]: prints what openssl reports, and the response
    printf 'GET / HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$2" |
        timeout 20 openssl s_client -connect "127.0.0.1:$port" -servername "h$1.example" -CAfile "$dir/c$1.pem" -verify_return_error \
            -ign_eof "${@:3}" 2>&1
}
loads() { metric 1 gw_tls_certificate_loads_total; }
loads_one() { # COMMAND…
    local before
    before=$(loads)
    "$@" && [ "$(loads)" = $((before + 1)) ]
}
loads_none() { # COMMAND…
    local before
    before=$(loads)
    "$@" && [ "$(loads)" = "$before" ]
}
at_once() { # NUMBER…
    local i pids=() status=0
    for i; do
        get "$i" &
        pids+=($!)
    done
    for i in "${pids[@]}"; do wait "$i" || status=1; done
    return $status
}
evict() { get 7 && get 7 && get 8 && get 8 && get 9; } # a second use protects a certificate
is_refused() { ! get "$@"; }

expect 0 "ten certificates are applied" gw 1 apply -f "$dir/tls.yaml"
check "the default certificate is served" wait_until 20 get 0
check "a handshake loads its certificate" loads_one get 1
check "the next one does not" loads_none get 1
check "concurrent handshakes for other names each get theirs" at_once 2 3 4 5 6 7 8 9
check "the cache keeps its limit" [ "$(metric 1 gw_tls_certificates_cached)" = 3 ]
check "evictions are counted" [ "$(metric 1 gw_tls_certificate_evictions_total)" -ge 8 ]
check "the certificate in regular use was not evicted" loads_none get 1
check "neither was the default" loads_none get 0

for version in -tls1_2 -tls1_3; do
    ask 2 h2.example $version -sess_out "$dir/session" >/dev/null
    evict
    loads_one ask 2 alias2.example $version -sess_in "$dir/session" >"$dir/out"
    check "$version: a resumed session loads its certificate" [ $? = 0 ]
    says "$version: and serves another name of it" '^Reused' 'HTTP/1.1 200'
done
evict
check "a handshake with a HelloRetryRequest" loads_one prints 'HTTP/1.1 200' ask 3 h3.example -groups X448:X25519
evict
check "a client certificate is accepted after a load" loads_one get 4 "$mutual" --cert "$dir/client.pem" --key "$dir/client.key"
evict
check "and is still required" loads_one is_refused 5 "$mutual"
evict
check "concurrent handshakes for one name load it once" loads_one at_once 6 6 6 6 6 6 6 6

evict
echo damaged >"$dir/c2.key"
check "a damaged file is reported" wait_until 20 grep -aq "certificates stay as they were.*certificate 'c2'" "${data[1]}.log"
check "and its last certificate can still be loaded" loads_one get 2
certificate c3 DNS:h3.example
check "another file is reloaded meanwhile" wait_until 20 get 3
check "the node stops" node_stop 1
tap_end
