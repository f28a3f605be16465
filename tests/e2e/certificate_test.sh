#!/usr/bin/env bash
# Listener certificates are loaded from files, sealed in transit, selected by SNI and replaced
# while connections are open. Their keys never appear in plain text.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
upstream_start hello
cluster_start 1 || exit 1

certificate a DNS:a.example.com
certificate a2 DNS:a.example.com ec -days 10
certificate a-rsa DNS:a.example.com rsa:2048
certificate b 'DNS:b.example.com,DNS:*.b.example.com'
certificate issuer DNS:issuer
signed c issuer DNS:c.example.com -set_serial 77
printf 'V\t491231235959Z\t\t4D\tunknown\t/CN=c\n' >"$dir/index"
: >"$dir/index.attr"
vouch() { # OPTION…: how long it is good for
    openssl ocsp -index "$dir/index" -CA "$dir/issuer.pem" -rsigner "$dir/issuer.pem" -rkey "$dir/issuer.key" \
        -issuer "$dir/issuer.pem" -cert "$dir/c.pem" -no_nonce -respout "$dir/c.new" "$@" >/dev/null 2>&1 && mv "$dir/c.new" "$dir/c.der"
}
vouch -nmin 1 # the shortest there is: it has run out by the end
cp "$dir/c.der" "$dir/brief.der"
port=$(ports 1)
cat >"$dir/tls.yaml" <<EOC
apiVersion: gw/v1
kind: Certificate
metadata: {name: a}
spec: {chain: {file: a.pem}, key: {file: a.key}}
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: a-rsa}
spec: {chain: {file: a-rsa.pem}, key: {file: a-rsa.key}}
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: b}
spec: {chain: {nodeFile: $dir/b.pem}, key: {nodeFile: $dir/b.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: secure}
spec: {bind: "127.0.0.1:$port", tls: {certificates: [a, a-rsa, b]}}
EOC
basic | apply 1 >/dev/null
cat >>"$dir/tls.yaml" <<EOC
---
apiVersion: gw/v1
kind: Route
metadata: {name: secure}
spec: {match: {path: {prefix: /here}, listeners: [secure]}, respond: {status: 200, body: {inline: here}}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: through}
spec: {endpoints: [{name: one, address: "127.0.0.1:$port"}], tls: {sni: a.example.com, ca: {file: a.pem}}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: doubted}
spec: {endpoints: [{name: one, address: "127.0.0.1:$port"}], tls: {sni: a.example.com, ca: {file: b.pem}}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: through}
spec: {match: {path: {prefix: /through}, listeners: [http]}, service: through, rewrite: {host: a.example.com, prefix: /here}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: doubted}
spec: {match: {path: {prefix: /doubted}, listeners: [http]}, service: doubted, rewrite: {host: a.example.com, prefix: /here}}
EOC
shows() { # NAME FILE [OPTION…]: the certificate that a client sees
    local name=$1 file=$2
    shift 2
    openssl s_client -connect "127.0.0.1:$port" -servername "$name" "$@" </dev/null 2>/dev/null | openssl x509 2>/dev/null |
        cmp -s - <(openssl x509 -in "$dir/$file.pem")
}
fetch() { # NAME FILE
    curl -sf --max-time 5 --resolve "$1:$port:127.0.0.1" --cacert "$dir/$2.pem" "https://$1:$port/here" >/dev/null
}

expect 8 "a key of another certificate is refused before it leaves" gw 1 certs set wrong --chain "$dir/a.pem" --key "$dir/a2.key"
says "and says so" 'does not match the first certificate of the chain'
expect 0 "certificates are applied, keys by file" gw 1 apply -f "$dir/tls.yaml"
expect 0 "and again" gw 1 apply -f "$dir/tls.yaml"
says "nothing has changed" 'certificate/a unchanged' 'certificate/b unchanged'
expect 0 "nor is there a difference" gw 1 diff -f "$dir/tls.yaml"
expect 8 "one that is referred to cannot be deleted" gw 1 delete certificate a --yes
check "it is served by its name" wait_until 10 fetch a.example.com a
check "another name, of the node's own files" wait_until 10 fetch b.example.com b
check "a wildcard" shows x.b.example.com b
check "an unknown name gets the first" shows other.org a
check "a client of ECDSA gets that" shows a.example.com a -sigalgs ECDSA+SHA256
check "one of RSA the other" shows a.example.com a-rsa -sigalgs RSA-PSS+SHA256
check "plain text is not answered" sh -c "! curl -sf --max-time 3 http://127.0.0.1:$port/hello"

check "HTTP/2 by ALPN" [ "$(curl -s --max-time 5 --resolve "a.example.com:$port:127.0.0.1" --cacert "$dir/a.pem" -o "$dir/body" -w '%{http_version}' "https://a.example.com:$port/here")" = 2 ]
code() { curl -s --max-time 5 -o "$dir/body" -w '%{http_code}' "http://127.0.0.1:${proxy[1]}$1"; }
check "a service is called by TLS" [ "$(code /through)" = 200 ]
check "and not believed by another authority" [ "$(code /doubted)" = 502 ]

until_of() { date -d "$(openssl x509 -in "$dir/$1.pem" -noout -enddate | cut -d= -f2)" +%s; }
expires() { [ "$(metric 1 "gw_tls_certificate_expiry_timestamp_seconds{certificate=\"$1\"}")" = "${2:+$(until_of "$2")}" ]; }
check "a metric gives the expiry time of a certificate" expires a a
check "the expiry metric covers a certificate from node files" expires b b
check "an unused certificate has no expiry metric" expires c

# One that cannot be used takes no other with it.
free=$(ports 1)
cat >"$dir/missing.yaml" <<EOC
apiVersion: gw/v1
kind: Certificate
metadata: {name: missing}
spec: {chain: {nodeFile: $dir/missing.pem}, key: {nodeFile: $dir/missing.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: missing}
spec: {bind: "127.0.0.1:$free", tls: {certificates: [missing]}}
EOC
expect 0 "a listener whose files are missing" gw 1 apply -f "$dir/missing.yaml"
failed() { grep -aq 'listener failed.*missing.*No such file' "${data[1]}.log"; }
check "has failed, and the log says why" wait_until 10 failed
check "the others are served" fetch a.example.com a
cp "$dir/a.key" "$dir/missing.key" && cp "$dir/a.pem" "$dir/missing.pem"
there() { curl -sk --max-time 5 -o "$dir/body" "https://127.0.0.1:$free/none"; }
check "with its files there it is served" wait_until 10 there
other=$(ports 1)
cat >"$dir/other.yaml" <<EOC
apiVersion: gw/v1
kind: Certificate
metadata: {name: other}
spec: {hosts: [z.example.org], chain: {nodeFile: $dir/a.pem}, key: {nodeFile: $dir/a.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: other}
spec: {bind: "127.0.0.1:$other", tls: {certificates: [other]}}
EOC
gw 1 apply -f "$dir/other.yaml" >/dev/null
misnamed() { grep -aq "listener failed.*the certificate does not cover 'z.example.org'" "${data[1]}.log"; }
check "a file for other hosts than the object says is not shown" wait_until 10 misnamed

# Hot: a connection stays, new handshakes see the new one.
mkfifo "$dir/talk"
openssl s_client -quiet -connect "127.0.0.1:$port" -servername a.example.com <"$dir/talk" >"$dir/heard" 2>/dev/null &
exec {talk}>"$dir/talk"
ask() { printf 'GET /here HTTP/1.1\r\nhost: a.example.com\r\n\r\n' >&"$talk"; }
heard() { [ "$(grep -ao 'HTTP/1.1 200' "$dir/heard" | wc -l)" -ge "$1" ]; }
ask
check "a connection is open" wait_until 10 heard 1
expect 0 "the certificate is changed" gw 1 certs set a --chain "$dir/a2.pem" --key "$dir/a2.key"
check "new handshakes see the new one" wait_until 10 shows a.example.com a2 -sigalgs ECDSA+SHA256
ask
check "the old connection is served" wait_until 10 heard 2
check "the metric is that of the new one" expires a a2
exec {talk}>&-

# The node's own files, again on change.
certificate b DNS:b.example.com
check "a changed file of the node is taken up" wait_until 15 shows b.example.com b

# A staple from a file of the node's, again on change.
stapled=$(ports 1)
cat "$dir/issuer.pem" >>"$dir/c.pem" # the issuer verifies the OCSP response
cat >"$dir/stapled.yaml" <<EOC
apiVersion: gw/v1
kind: Certificate
metadata: {name: c}
spec: {chain: {file: c.pem}, key: {file: c.key}, ocsp: {nodeFile: $dir/c.der}, warnBefore: 1000d}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: stapled}
spec: {bind: "127.0.0.1:$stapled", tls: {certificates: [c]}}
EOC
status() { openssl s_client -status -connect "127.0.0.1:$stapled" -servername c.example.com </dev/null 2>/dev/null; }
next_update() { status | sed -n 's/ *Next Update: //p'; }
of_file() { openssl ocsp -respin "$dir/c.der" -noverify -resp_text 2>/dev/null | sed -n 's/ *Next Update: //p'; }
is_stapled() { [ -n "$(of_file)" ] && [ "$(next_update)" = "$(of_file)" ]; }
check "a response is made" vouch -ndays 5
expect 0 "a certificate with a response is applied" gw 1 apply -f "$dir/stapled.yaml"
check "it is stapled" wait_until 10 is_stapled
check "and good" grep -q 'Cert Status: good' <(status)
vouch -ndays 6
check "another one in the file is stapled without an apply" wait_until 15 is_stapled
cp "$dir/a.pem" "$dir/c.der"
none() { grep -q 'no response sent' <(status); }
check "what is no response is left out" wait_until 15 none
check "and the certificate is served" test -n "$(openssl s_client -connect "127.0.0.1:$stapled" -servername c.example.com </dev/null 2>/dev/null | openssl x509 2>/dev/null)"

expect 0 "they are listed" gw 1 certs list
says "with names and fingerprints" 'a .*ok .*a\.example\.com .*sealed [0-9a-f]{16}' 'b .*unknown'
expect 3 "check tells of those that run out" gw 1 certs check --within 60d
expect 0 "and is content else" gw 1 certs check --within 1d

# Another cluster key.
expect 0 "the cluster key is rotated" gw 1 cluster keys rotate
check "what is sealed is served on" fetch a.example.com a2
node_kill 1
node_start 1
check "after a restart, too" wait_until 15 fetch a.example.com a2
near() { grep -a 'certificate runs out soon' "${data[1]}.log" | grep -q "$1"; }
check "the log tells of one that runs out within warnBefore" wait_until 10 near '"certificate":"a","days":9'
check "or within its own" wait_until 10 near '"certificate":"c"'
expect 3 "so does the doctor" gw 1 doctor
says "with what to do" 'certificate/a: expires in 9 days' 'next: gwctl certs set a '
check "and an event" wait_until 15 has_event 1 certificate-expiring expiring
check "and not of others" bash -c "! grep -a 'runs out soon' '${data[1]}.log' | grep -q '\"certificate\":\"b\"'"

cp "$dir/brief.der" "$dir/c.der"
over() { [ "$(date +%s)" -gt "$(($(date -d "$(of_file)" +%s) + 1))" ]; }
wait_until 70 over
touch "$dir/c.der"
warned() { grep -aq 'the OCSP response has expired' "${data[1]}.log"; }
check "a response that has run out is warned of" wait_until 15 warned
check "and stapled" wait_until 15 is_stapled

expect 0 "a secret is sealed for git" gw 1 seal "$dir/a.key"
expect 0 "a snapshot is saved" gw 1 snapshot save "$dir/snapshot"
gw 1 export >"$dir/exported" 2>/dev/null
body=$(sed -n 2p "$dir/a2.key")
check "the key is nowhere in clear" sh -c "! grep -raqF '${body}' '${data[1]}' '$dir/snapshot' '$dir/exported' '${data[1]}.log'"
gw 1 certs set a --chain "$dir/a.pem" --key "$dir/a.key" >/dev/null || not_ok "it is changed again"
check "an event tells of the new one" wait_until 15 has_event 1 certificate-expiring renewed
check "each once" is_true '[.events[] | select(.type == "certificate-expiring" and (.object | endswith("/a")))] | length == 2' <(gw 1 events -o json)
tap_end
