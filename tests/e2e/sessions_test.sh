#!/usr/bin/env bash
# TLS across a cluster: a session begun at one node resumes at another, with either TLS version. A
# certificate changed at one node is served by all, with no closed connection and no failed
# handshake.
# threads: keys of tickets that change.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
cluster_start 2 || exit 1

certificate old DNS:a.example.com
certificate new DNS:a.example.com
certificate ann URI:spiffe://example/ann
cat "$dir/old.pem" "$dir/new.pem" >"$dir/both.pem"
cat >"$dir/tls.yaml" <<'EOC'
apiVersion: gw/v1
kind: Certificate
metadata: {name: a}
spec: {chain: {file: old.pem}, key: {file: old.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: ":8443", tls: {certificates: [a], clientAuth: optional, clientCa: {file: ann.pem}}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: here}
spec: {respond: {status: 200, body: {inline: here}}, headers: {response: {set: {x-consumer: "${consumer}"}}}}
EOC
shake() { # I [OPTION…]
    local i=$1
    shift
    openssl s_client -connect "127.0.0.1:${proxy[$i]}" -servername a.example.com "$@" 2>/dev/null
}
shows() { # I FILE
    shake "$1" </dev/null | openssl x509 2>/dev/null | cmp -s - <(openssl x509 -in "$dir/$2.pem")
}
request=$'GET / HTTP/1.1\r\nHost: a.example.com\r\n'
begin() { # I VERSION [OPTION…]: a session, in $dir/session
    local i=$1 version=$2
    shift 2
    rm -f "$dir/session"
    printf '%sConnection: close\r\n\r\n' "$request" | shake "$i" "-tls$version" -sess_out "$dir/session" -ign_eof "$@" >/dev/null
    [ -s "$dir/session" ]
}
is_ann() { # I VERSION: by the session alone, no certificate is shown again
    printf '%sConnection: close\r\n\r\n' "$request" | shake "$1" "-tls$2" -sess_in "$dir/session" -ign_eof >"$dir/answer"
    grep -q '^Reused' "$dir/answer" && grep -q '^x-consumer: CN=ann' "$dir/answer"
}
resumes() { # I VERSION
    grep -q '^Reused' <(shake "$1" "-tls$2" -sess_in "$dir/session" </dev/null)
}

expect 0 "a certificate is applied" gw 1 apply -f "$dir/tls.yaml" --wait all
for i in 1 2; do check "node $i shows it" wait_until 30 shows "$i" old; done
for version in 1_2 1_3; do
    for from in 1 2; do
        check "a session of TLS ${version/_/.} begins at node $from" begin "$from" "$version"
        check "and is resumed at node $((3 - from))" resumes $((3 - from)) "$version"
    done
    check "one begins with a client certificate" begin 1 "$version" -cert "$dir/ann.pem" -key "$dir/ann.key"
    check "and node 2 knows whose it is" is_ann 2 "$version"
done

# A connection to each node that stays, and new ones all the while.
declare -a talk asker
for i in 1 2; do
    mkfifo "$dir/talk-$i"
    shake "$i" -quiet <"$dir/talk-$i" >"$dir/heard-$i" &
    exec {fd}>"$dir/talk-$i"
    talk[i]=$fd
    while [ ! -e "$dir/stop" ]; do
        curl -s --max-time 60 --resolve "a.example.com:${proxy[$i]}:127.0.0.1" --cacert "$dir/both.pem" -o /dev/null \
            -w '%{http_code} %{exitcode}\n' "https://a.example.com:${proxy[$i]}/"
    done >"$dir/codes-$i" &
    asker[i]=$!
done
answered() { # I COUNT
    [ "$(grep -ao 'HTTP/1.1 200' "$dir/heard-$1" | wc -l)" -ge "$2" ]
}
calls() { wc -l <"$dir/codes-$1"; }
more_calls() { [ "$(calls "$1")" -ge "$2" ]; }
for i in 1 2; do
    printf '%s\r\n' "$request" >&"${talk[$i]}"
    check "a connection to node $i is open" wait_until 30 answered "$i" 1
done
expect 0 "the certificate is changed at node 2" gw 2 certs set a --chain "$dir/new.pem" --key "$dir/new.key"
for i in 1 2; do
    check "node $i shows the new one" wait_until 30 shows "$i" new
    printf '%s\r\n' "$request" >&"${talk[$i]}"
    check "and serves the old connection" wait_until 30 answered "$i" 2
    check "and new ones" wait_until 60 more_calls "$i" $(($(calls "$i") + 3))
done
touch "$dir/stop"
wait "${asker[@]}"
check "no handshake or call has failed" test "$(sort -u "$dir"/codes-*)" = "200 0"
check "a session from before is still good" resumes 1 1_3
tap_end
