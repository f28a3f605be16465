#!/usr/bin/env bash
# The scenario of life_test.sh over TLS. HTTP/2 streams continue or move to a new connection.
# WebSockets and gRPC streams survive every reload, worker change and upgrade, in the process and
# worker where they began.
# threads: sessions and keys while workers go.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
. "$GW_ROOT/tests/lib/clients.sh"
. "$GW_ROOT/tests/lib/life.sh"
cluster_open
clients_build "HTTP/2 and WebSockets through a node's life" || exit 0
upstream_start hello
origin_start || { not_ok "the origin starts"; exit 1; }
drain='{delay: 1s, wait: 200s}'
life_start 2 "$drain" || exit 1
secure=$(ports 1)
url=https://127.0.0.1:$secure

listener() { # NAME CERTIFICATE
    cat <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: $1, labels: {is: secure}}
spec: {bind: "127.0.0.1:$secure", tls: {certificates: [$2]}, drain: 200s}
YAML
}
key() { # NAME: a certificate of the authority that all clients believe
    signed "$1" ca DNS:localhost,IP:127.0.0.1
    printf -- '---\napiVersion: gw/v1\nkind: Certificate\nmetadata: {name: %s}\nspec: {chain: {file: %s.pem}, key: {file: %s.key}}\n' "$1" "$1" "$1"
}
certificate ca DNS:ca
{
    listener first one
    key one
    cat <<YAML
---
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec: {endpoints: [{name: hello-1, address: "127.0.0.1:${upstream_port[hello]}"}]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: echo}
spec: {endpoints: [{name: echo-1, address: "127.0.0.1:${origin[http]}"}]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: calls}
spec: {protocol: h2, endpoints: [{name: calls-1, address: "127.0.0.1:${origin[grpc]}"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: calls}
spec: {match: {path: {prefix: /grpc.testing.TestService}}, service: calls}
---
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec: {match: {path: {prefix: /hello}}, service: hello}
---
apiVersion: gw/v1
kind: Route
metadata: {name: echo}
spec: {match: {path: {prefix: /echo}}, service: echo}
YAML
} >"$dir/all.yaml"
expect 0 "the configuration is applied" gw 1 apply -f "$dir/all.yaml" --wait all
shown() { openssl s_client -connect "127.0.0.1:$secure" </dev/null 2>/dev/null | openssl x509 -noout -subject | grep -q "CN = $1"; }
check "a Listener of TLS is open" wait_until 10 shown one

run() { # NAME COMMAND URL COUNT: clients that go on until "over NAME"
    "$dir/clients" "$2" "$3" "$dir/ca.pem" "$4" >"$dir/$1.json" 2>"$dir/$1.err" &
    running[$1]=$!
}
declare -A running
over() { # NAME LEAST WHAT: ends it; none has failed
    kill -TERM "${running[$1]}"
    wait "${running[$1]}"
    note "$1: $(cat "$dir/$1.json" "$dir/$1.err")"
    check "$3" is_true --argjson least "$2" '.failures == 0 and .requests > $least' "$dir/$1.json"
}
run streams load "$url/hello" 8
run tunnels tunnels "wss://127.0.0.1:$secure/echo" 6
run calls calls "127.0.0.1:$secure" 6

turned() { [ "$(curl -s --cacert "$dir/ca.pem" -o /dev/null -w '%{http_code}' "$url/turn-$1")" = 200 ]; }
for i in {1..20}; do
    printf 'apiVersion: gw/v1\nkind: Route\nmetadata: {name: turn}\nspec: {match: {path: {prefix: /turn-%s}}, service: hello}\n' "$i" | apply 1 >/dev/null || break
    kill -HUP "${pid[1]}"
done
check "twenty reloads" wait_until 10 turned 20

{ listener first two; key two; } >"$dir/two.yaml"
expect 0 "another certificate takes the place of the first" gw 1 apply -f "$dir/two.yaml"
check "and is shown" wait_until 10 shown two
listener second one >"$dir/second.yaml"
expect 0 "another Listener takes the address of the first, in one change" gw 1 apply -f "$dir/second.yaml" --prune -l is=secure --yes
check "and serves there" wait_until 10 shown one

workers_become() { grep -a 'workers change' "${data[1]}.log" | tail -n 1 | grep -q "\"to\":$1,"; }
for count in 3 1 2; do
    life_settings "$count" "$drain"
    kill -HUP "${pid[1]}"
    wait_until 10 workers_become "$count" || ! lacks_cpus "$count" || continue
    check "after HUP there are $count workers" wait_until 1 workers_become "$count"
done
run later tunnels "wss://127.0.0.1:$secure/echo" 6
for i in 1 2 3 4 5; do
    life_settings "$((i % 3 + 1))" "$drain"
    check "upgrade $i" life_upgrade
done
check "the last process serves" wait_until 10 turned 20

over streams 300 "no stream of HTTP/2 failed"
over tunnels 300 "no WebSocket was cut"
over calls 300 "nor a stream of gRPC"
over later 300 "nor a WebSocket that began between changes of workers"
check "every process before ends with its last client" wait_until 30 life_ended "${olds[@]}"
tap_end
