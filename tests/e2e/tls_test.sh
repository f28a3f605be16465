#!/usr/bin/env bash
# Downstream and upstream TLS: versions, resumption, client certificates and trust.
# threads: handshakes on every worker.
# quick: TLS.
# proxy: it sends traffic through the workers.
# io: it is short, and mostly about reading and writing sockets.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
upstream_start hello
cluster_start 1 || exit 1

certificate a DNS:a.example.com
certificate ann URI:spiffe://example/ann
certificate bob URI:spiffe://example/bob
front=$(ports 1)
back=$(ports 1)
write() { # CA: the one that the upstream is believed by
    cat >"$dir/tls.yaml" <<EOC
apiVersion: gw/v1
kind: Certificate
metadata: {name: a}
spec: {chain: {file: a.pem}, key: {file: a.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: front}
spec:
  bind: "127.0.0.1:$front"
  tls: {certificates: [a], clientAuth: optional, clientCa: {file: ann.pem}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: back}
spec: {bind: "127.0.0.1:$back", tls: {certificates: [a], ciphers: compatible}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: far}
spec: {endpoints: [{name: far-1, address: "127.0.0.1:$back"}], tls: {sni: a.example.com, ca: {file: $1.pem}}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: front}
spec: {match: {path: {prefix: /there}, listeners: [front]}, service: far}
---
apiVersion: gw/v1
kind: Route
metadata: {name: back}
spec: {match: {path: {prefix: /there}, listeners: [back]}, respond: {status: 200, body: {inline: there}}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: who}
spec:
  match: {path: {prefix: /who}, listeners: [front]}
  redirect: {status: 302, path: "/\${scheme}/\${cert.subject}"}
EOC
}
https() { # PATH [OPTION…]
    local path=$1
    shift
    curl -s --max-time 5 --resolve "a.example.com:$front:127.0.0.1" --cacert "$dir/a.pem" "$@" \
        "https://a.example.com:$front$path"
}
shake() { openssl s_client -connect "127.0.0.1:$front" -servername a.example.com "$@" 2>/dev/null; }

write a
expect 0 "a listener and a service with TLS are applied" gw 1 apply -f "$dir/tls.yaml"
wait_until 10 https /there -o /dev/null || true
check "an answer comes from an upstream by TLS" test "$(https /there)" = there
check "by TLS 1.2" test "$(https /there --tls-max 1.2)" = there
check "by TLS 1.3" test "$(https /there --tlsv1.3)" = there
check "the scheme is known" grep -q https <(https /who -o /dev/null -w '%{redirect_url}')
check "a client certificate is known" grep -q 'CN%3Dann$' <(https /who -o /dev/null -w '%{redirect_url}' --cert "$dir/ann.pem" --key "$dir/ann.key")
check "an untrusted client certificate is refused" bash -c "! curl -sf --max-time 5 --resolve a.example.com:$front:127.0.0.1 --cacert $dir/a.pem --cert $dir/bob.pem --key $dir/bob.key https://a.example.com:$front/there"
check "a host that the connection was not for is misdirected" test \
    "$(https /there -o /dev/null -w '%{http_code}' -H 'Host: b.example.com' --http1.1)" = 421
for version in 1_2 1_3; do
    printf 'GET /there HTTP/1.1\r\nHost: a.example.com\r\nConnection: close\r\n\r\n' |
        shake -tls$version -sess_out "$dir/session" -ign_eof >/dev/null
    check "a session of TLS ${version/_/.} is resumed" grep -q '^Reused' <(shake -tls$version -sess_in "$dir/session" </dev/null)
done
old() { openssl s_client -connect "127.0.0.1:$1" -servername a.example.com -tls1_2 -cipher ECDHE-ECDSA-AES128-SHA256 </dev/null >/dev/null 2>&1; }
check "ciphers without AEAD are refused" eval '! old "$front"'
check "but where old clients are to be let in" old "$back"
check "TLS 1.1 is refused" bash -c "! openssl s_client -connect 127.0.0.1:$front -tls1_1 -cipher ALL:@SECLEVEL=0 </dev/null >/dev/null 2>&1"
write bob
expect 0 "another authority is applied" gw 1 apply -f "$dir/tls.yaml"
bad() { https /there -o /dev/null -D - | grep -qi '^gw-reason: upstream_tls'; }
wait_until 10 bad || true
check "an upstream with an untrusted certificate fails with upstream_tls" bad

# What of an upstream's certificate is checked; an upstream that knows no other names, speaks 1.3 alone, gives no tickets.
write a
strict=$(ports 1)
{
    cat <<EOC
apiVersion: gw/v1
kind: Listener
metadata: {name: strict}
spec:
  bind: "127.0.0.1:$strict"
  tls: {certificates: [a], unknownName: reject, minVersion: 1.3, tickets: false}
---
apiVersion: gw/v1
kind: Route
metadata: {name: strict}
spec: {match: {listeners: [strict]}, respond: {status: 200, body: {inline: strict}}}
EOC
    while read -r name port tls; do
        cat <<EOC
---
apiVersion: gw/v1
kind: Service
metadata: {name: $name}
spec: {endpoints: [{name: it, address: "127.0.0.1:$port"}], tls: $tls}
---
apiVersion: gw/v1
kind: Route
metadata: {name: $name}
spec: {match: {path: {prefix: /$name}, listeners: [front]}, service: $name, rewrite: {host: a.example.com, prefix: /there}}
EOC
    done <<EOC
full $back {ca: {file: a.pem}}
chain $back {ca: {file: a.pem}, verify: chain}
stranger $back {ca: {file: bob.pem}, verify: chain}
none $back {ca: {file: bob.pem}, verify: none}
named $strict {ca: {file: a.pem}, sni: a.example.com, minVersion: 1.3}
misnamed $strict {verify: none, sni: b.example.com}
EOC
} >"$dir/verify.yaml"
expect 0 "services that verify more or less are applied" gw 1 apply -f "$dir/tls.yaml" -f "$dir/verify.yaml" --wait all
is() { [ "$(https "/$1" -o /dev/null -w '%{http_code}')" = "$2" ]; }
check "verify: full wants the name, an address here" wait_until 10 is full 502
check "verify: chain does not" is chain 200
check "but an authority" is stranger 502
check "verify: none wants nothing" is none 200
check "the name that is asked for is sni" is named 200
check "a name without certificate is refused" is misnamed 502
at_strict() { openssl s_client -connect "127.0.0.1:$strict" -servername a.example.com "$@" 2>&1; }
check "1.2 is refused where 1.3 is the oldest" bash -c "! openssl s_client -connect 127.0.0.1:$strict -tls1_2 </dev/null >/dev/null 2>&1"
rm -f "$dir/session"
printf 'GET / HTTP/1.1\r\nHost: a.example.com\r\nConnection: close\r\n\r\n' | at_strict -sess_out "$dir/session" -ign_eof >"$dir/out"
check "an answer comes without a ticket" test "$(grep -c '^strict' "$dir/out") $([ -s "$dir/session" ] && echo ticket)" = "1 "

# An upstream that requires a client certificate; sealed CAs for a listener and for a service.
seal() { gw 1 seal "$dir/$1"; }
asking=$(ports 1)
sealed_ann=$(seal ann.pem)
sealed_a=$(seal a.pem)
asks() { # CERTIFICATE: the one that is shown
    cat >"$dir/asks.yaml" <<EOC
apiVersion: gw/v1
kind: Certificate
metadata: {name: shown}
spec: {chain: {file: $1.pem}, key: {file: $1.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: asking}
spec:
  bind: "127.0.0.1:$asking"
  tls: {certificates: [a], clientAuth: required, clientCa: {sealed: "$sealed_ann"}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: asking}
spec:
  endpoints: [{name: asking-1, address: "127.0.0.1:$asking"}]
  tls: {sni: a.example.com, ca: {sealed: "$sealed_a"}, clientCertificate: shown}
---
apiVersion: gw/v1
kind: Route
metadata: {name: asks}
spec: {match: {path: {prefix: /asks}, listeners: [front]}, service: asking}
---
apiVersion: gw/v1
kind: Route
metadata: {name: asking}
spec:
  match: {path: {prefix: /asks}, listeners: [asking]}
  respond: {status: 200, body: {inline: asked}}
EOC
}
asks ann
expect 0 "authorities are applied sealed" gw 1 apply -f "$dir/asks.yaml"
expect 0 "and again" gw 1 apply -f "$dir/asks.yaml"
says "nothing has changed" 'listener/asking unchanged' 'service/asking unchanged'
asked() { [ "$(https /asks)" = asked ]; }
check "an upstream that requires a client certificate accepts the configured one" wait_until 10 asked
asks bob
expect 0 "another certificate is to be shown" gw 1 apply -f "$dir/asks.yaml"
refused() { https /asks -o /dev/null -D - | grep -qi '^gw-reason: upstream_tls'; }
check "a client certificate that the upstream rejects gives upstream_tls" wait_until 10 refused
asks ann
gw 1 apply -f "$dir/asks.yaml" >/dev/null
wait_until 10 asked
expect 0 "the cluster key is rotated" gw 1 cluster keys rotate
node_kill 1
node_start 1
check "authorities are still open after it, and a restart" wait_until 15 asked

# Services without tls of their own have that of the Cluster's defaults, sealed or not.
cat >"$dir/defaults.yaml" <<EOC
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {defaults: {service: {tls: {sni: a.example.com, ca: {sealed: "$(seal a.pem)"}}}}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: usual}
spec: {endpoints: [{name: usual-1, address: "127.0.0.1:$back"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: usual}
spec: {match: {path: {prefix: /usual}, listeners: [front]}, service: usual, rewrite: {prefix: /there}}
EOC
expect 0 "tls is a default of the cluster" gw 1 apply -f "$dir/defaults.yaml"
check "which a service goes by" wait_until 10 is usual 200
sed "s/kind: Cluster/kind: Cluster # as before/; s/sealed: \"[^\"]*\"/file: certs.sh/" "$dir/defaults.yaml" >"$dir/garbage.yaml"
cp "$GW_ROOT/tests/lib/certs.sh" "$dir"
expect 8 "authorities that are none are refused" gw 1 apply -f "$dir/garbage.yaml"
says "and named" 'defaults.service.tls.ca: it is not certificates in PEM'
check "the old ones stay" is usual 200
tap_end
