#!/usr/bin/env bash
# TLS passthrough by SNI: several servers with their own certificates behind one Listener, unknown
# names, fragmented ClientHellos, plain HTTP on the TLS port, and the PROXY protocol towards the
# servers.
# threads: tunnels on every worker.
# quick: TCP and TLS passthrough.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cluster_start 1 || exit 1

# NAME HOST: a server that shows a certificate for it, at $backend_NAME.
serve() {
    local port
    port=$(ports 1)
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -keyout "$dir/$1.key" -out "$dir/$1.pem" \
        -subj "/CN=$1" -addext "subjectAltName=$2" 2>/dev/null
    openssl s_server -accept "127.0.0.1:$port" -cert "$dir/$1.pem" -key "$dir/$1.key" -www -quiet >/dev/null 2>&1 &
    declare -g "backend_$1=$port"
}
serve a DNS:a.example
serve b DNS:b.example,DNS:*.b.example
serve rest DNS:localhost
front=$(ports 1)

cat >"$dir/pass.yaml" <<EOC
apiVersion: gw/v1
kind: Listener
metadata: {name: pass}
spec: {bind: "127.0.0.1:$front", mode: tls-passthrough}
---
apiVersion: gw/v1
kind: Service
metadata: {name: a}
spec: {endpoints: [{name: a-1, address: "127.0.0.1:$backend_a"}]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: b}
spec: {endpoints: [{name: b-1, address: "127.0.0.1:$backend_b"}]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: rest}
spec: {endpoints: [{name: rest-1, address: "127.0.0.1:$backend_rest"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: a}
spec: {match: {hosts: [a.example], listeners: [pass]}, service: a}
---
apiVersion: gw/v1
kind: Route
metadata: {name: b}
spec: {match: {hosts: [b.example, "*.b.example"], listeners: [pass]}, service: b}
EOC

# NAME CERTIFICATE [OPTION…]: requests NAME and verifies the server against CERTIFICATE.
page() {
    local host=$1 certificate=$2
    shift 2
    curl -s --max-time 5 --resolve "$host:$front:127.0.0.1" --cacert "$dir/$certificate.pem" -o /dev/null \
        -w '%{http_code} %{exitcode}' "$@" "https://$host:$front/"
}
is_page() { [ "$(page "$@")" = "200 0" ]; }
shake() { openssl s_client -connect "127.0.0.1:$front" "$@" </dev/null 2>&1; }
counted() { # SERIES VALUE
    [ "$(metric 1 "$1")" = "$2" ]
}
logged() { grep -a '^{"ts"' "${data[1]}.log" | grep -q "$1"; }

expect 0 "a listener that passes TLS through is applied" gw 1 apply -f "$dir/pass.yaml"
check "without a warning" bash -c "! grep -qi 'warning' $dir/out $dir/err"
check "a name leads to the server that has it" wait_until 10 is_page a.example a
check "another to another" wait_until 10 is_page b.example b
check "by a wildcard too" is_page x.b.example b
check "and each shows its own certificate" test "$(page b.example a)" = "000 60"
for version in 1.2 1.3; do
    check "by TLS $version" is_page a.example a --tlsv$version --tls-max $version
done
check "the name may be written in any case" grep -q 'CN *= *b' <(shake -servername B.Example)

# More than 512 bytes, so that it takes two records.
protocols=$(printf 'protocol-%050d,' 1 2 3 4 5 6 7 8 9 10)
check "a hello may come in several records" grep -q 'CN *= *a' <(shake -servername a.example -max_send_frag 512 -alpn "${protocols%,}")

check "an unknown server name gets the alert unrecognized_name" grep -q 'alert number 112' <(shake -servername c.example)
check "a hello without a server name gets the alert unrecognized_name" grep -q 'alert number 112' <(shake -noservername)
check "both refused hellos are counted" wait_until 5 counted 'gw_tls_hellos_refused_total{listener="pass",why="unknown_name"}' 2
code=0
curl -s --max-time 5 -o /dev/null "http://127.0.0.1:$front/" || code=$?
check "plain HTTP gets an end" test "$code" = 52
check "and is counted" wait_until 5 counted 'gw_tls_hellos_refused_total{listener="pass",why="not_tls"}' 1
check "the access log has the name and where it led" wait_until 5 logged '"protocol":"tls","sni":"x.b.example".*"route":"b","service":"b","endpoint":"b-1"'
check "and the names that led nowhere" wait_until 5 logged '"protocol":"tls","sni":"c.example","reason":"no_route"'
check "connections count by their route" wait_until 5 counted 'gw_tcp_connections_total{route="_none",result="bad_request"}' 1

expect 0 "explain of a name" gw 1 explain GET https://X.b.example/ --listener pass
says "tells where it leads" '^route +b$' '^service +b$' '^endpoint +b-1$' '^result +relay of bytes$'
expect 0 "explain accepts an unknown server name" gw 1 explain GET https://c.example/ --listener pass
says "explain shows why no route matches the name" 'skipped a: host c.example is not among its hosts' '^result +no_route: alert unrecognized_name$'

bytes=$(ports 1)
cat >"$dir/tcp.yaml" <<EOC
apiVersion: gw/v1
kind: Listener
metadata: {name: bytes}
spec: {bind: "127.0.0.1:$bytes", mode: tcp, service: a}
EOC
expect 0 "a listener of mode tcp is applied" gw 1 apply -f "$dir/tcp.yaml"
explained() { gw 1 explain GET https://b.example/ --listener bytes | grep -q '^service  *a$'; }
check "explain tells the service of its bytes" wait_until 10 explained
check "which is where they go" grep -q 'CN *= *a' <(openssl s_client -connect "127.0.0.1:$bytes" -servername b.example </dev/null 2>&1)

cat >"$dir/rest.yaml" <<EOC
apiVersion: gw/v1
kind: Route
metadata: {name: rest}
spec: {match: {listeners: [pass]}, service: rest}
EOC
expect 0 "a route without hosts is applied" gw 1 apply -f "$dir/rest.yaml"
unnamed() { shake -noservername | grep -q 'CN *= *rest'; }
check "a route without hosts takes clients that send no server name" wait_until 10 unnamed
check "a route without hosts takes unmatched server names" grep -q 'CN *= *rest' <(shake -servername c.example)

cat >"$dir/wrong.yaml" <<EOC
apiVersion: gw/v1
kind: Route
metadata: {name: wrong}
spec: {match: {hosts: [c.example], path: {prefix: /x}, listeners: [pass]}, service: rest}
EOC
expect 8 "a route by path cannot name the listener" gw 1 apply -f "$dir/wrong.yaml"
says "and is told why" 'wrong.yaml:4:.*match.path is not possible'

# Upstreams that require a PROXY protocol header. The upstream is a Listener of the same node, which responds with the
# client address from that header. It is reached by TLS passthrough and by HTTP over TLS.
inner=$(ports 1)
told() { # VERSION PROTOCOL
    cat <<EOC
apiVersion: gw/v1
kind: Certificate
metadata: {name: a}
spec: {chain: {file: a.pem}, key: {file: a.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: inner}
spec: {bind: "127.0.0.1:$inner", tls: {certificates: [a]}, proxyProtocol: $1, trustedProxies: [127.0.0.1]}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: ":8080"}
---
apiVersion: gw/v1
kind: Route
metadata: {name: inner}
spec: {match: {listeners: [inner]}, redirect: {status: 302, path: "/\${client.ip}"}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: told}
spec:
  endpoints: [{name: told-1, address: "127.0.0.1:$inner"}]
  proxyProtocol: $1
  protocol: $2
  tls: {sni: a.example, ca: {file: a.pem}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: told-bytes}
spec: {endpoints: [{name: told-1, address: "127.0.0.1:$inner"}], proxyProtocol: $1}
---
apiVersion: gw/v1
kind: Route
metadata: {name: by-http}
spec: {match: {listeners: [http]}, service: told}
---
apiVersion: gw/v1
kind: Route
metadata: {name: a}
spec: {match: {hosts: [a.example], listeners: [pass]}, service: told-bytes}
EOC
}
# Each from an address of its own, two requests on a connection, so that what is kept is used.
passed() {
    [ "$(curl -s --max-time 5 --interface "$1" --resolve "a.example:$front:127.0.0.1" --cacert "$dir/a.pem" -o /dev/null -o /dev/null \
        -w '%{redirect_url} ' "https://a.example:$front/" "https://a.example:$front/")" = \
        "https://a.example:$front/$1 https://a.example:$front/$1 " ]
}
called() {
    [ "$(curl -s --max-time 5 --interface "$1" -H 'Host: a.example' -o /dev/null -o /dev/null -w '%{redirect_url} ' \
        "http://127.0.0.1:${proxy[1]}/" "http://127.0.0.1:${proxy[1]}/")" = "https://a.example/$1 https://a.example/$1 " ]
}
for version in v1 v2; do
    for protocol in http/1.1 h2; do
        told $version $protocol >"$dir/told.yaml"
        expect 0 "services with PROXY protocol $version and $protocol are applied" gw 1 apply -f "$dir/told.yaml" --wait all
        check "PROXY protocol $version carries the address of a passthrough client" wait_until 10 passed 127.0.0.2
        check "PROXY protocol $version carries the client address over $protocol" wait_until 10 called 127.0.0.2
        check "PROXY protocol $version carries the address of a second client over $protocol" called 127.0.0.3
    done
done

tap_end
