#!/usr/bin/env bash
# Hundreds of slow clients over HTTP/1.1, TLS and HTTP/2: endless request heads, bodies sent a byte
# at a time, and unread responses. They are closed and counted, memory stays bounded, and other
# clients are unaffected.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
upstream_start slow # makes large answers all at once, and stands still meanwhile
cluster_start 1 || exit 1
secure=$(ports 1)
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -keyout key.pem -out chain.pem -subj /CN=slow \
    -addext "subjectAltName=DNS:demo.example" 2>/dev/null
# The slow come from one address, and by HTTP/1.1 they are more than it may have.
limits='headerTimeout: 1s, writeStall: 1s, bodyRate: 1KiB, addressConnections: 400, addressHandshakes: 10000/1s'
{
    basic | sed "s|protocols: \[http/1.1\]}|protocols: [http/1.1], limits: {$limits}}|"
    cat <<YAML
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: own}
spec: {chain: {file: chain.pem}, key: {file: key.pem}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: secure}
spec: {bind: "127.0.0.1:$secure", tls: {certificates: [own]}, limits: {$limits}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: slow}
spec: # stands still while it makes an answer, which is no reason to keep others from it
  endpoints: [{name: slow-1, address: "127.0.0.1:${upstream_port[slow]}"}]
  health: {type: none}
  breaker: {enabled: false}
  outlier: {enabled: false}
---
apiVersion: gw/v1
kind: Route
metadata: {name: slow}
spec: {match: {hosts: [demo.example], path: {prefix: /slow}}, service: slow, timeout: 120s}
YAML
} >all.yaml
gw 1 apply -f all.yaml --wait all >/dev/null && wait_until 5 serves 1 /hello || { not_ok "the configuration is served"; exit 1; }

metrics() { curl -s --max-time 2 "http://127.0.0.1:${health[1]}/metrics"; }
limited() { # LIMIT: how often
    metrics | awk -v limit="limit=\"$1\"" '/^gw_connections_limited_total/ && index($1, limit) { sum += $2 } END { print sum + 0 }'
}
was_limited() { [ "$(limited "$1")" -ge $((${before[$1]:-0} + $2)) ]; }
buffers() { metrics | awk -v name="$1" '$1 == name { print $2 }'; }
resident() { awk '/^VmRSS/ { print $2 }' "/proc/${pid[1]}/status"; }
within_limit() { awk -v used="$(buffers gw_buffer_bytes)" -v limit="$(buffers gw_buffer_limit_bytes)" 'BEGIN { exit !(limit > 0 && used > 0 && used <= limit) }'; }
empty() { [ "$(buffers gw_buffer_bytes)" -lt 16384 ]; }

load_start 1 quiet
enough() { [ "$(metrics | awk '/^gw_http_requests_total.*route="hello".*code="200"/ { sum += $2 } END { print sum + 0 }')" -ge "$1" ]; }
wait_until 20 enough 300
note "good clients alone: $(load_stop quiet)"

# Fewer of those that do not read: on loopback each takes the kernel 5 MB before it stands still.
declare -A count before
clients() { # PROTOCOL PORT HEADS BODIES READERS
    local protocol=$1 kind path i answer memory
    count=([head]=$3 [body]=$4 [read]=$5)
    for kind in header_timeout write_stall body_rate; do before[$kind]=$(limited $kind); done
    memory=$(resident)
    load_start 1 "good_$protocol"
    local -a slow=()
    for kind in head body read; do
        path=/slow
        [ $kind != read ] || path='/slow?size=12000000'
        "$GW_BIN/../tests/lib/slow" $kind "${count[$kind]}" "127.0.0.1:$2" 127.0.0.2 demo.example "$path" "$protocol" >"slow-$kind.json" 2>&1 &
        slow+=($!)
    done
    check "$protocol: incomplete request headers time out" wait_until 90 was_limited header_timeout "$3"
    check "$protocol: responses that the client does not read time out" wait_until 90 was_limited write_stall $(($5 / 2))
    check "$protocol: request bodies below the minimum rate are aborted" wait_until 90 was_limited body_rate $(($4 / 4))
    note "$protocol: resident $memory KiB before, $(resident) KiB among $(($3 + $4 + $5)) slow clients; $(buffers gw_buffer_bytes) bytes in buffers, $(buffers gw_buffer_limit_bytes) at most"
    check "$protocol: buffers stay within their share of memory" within_limit
    answer=$(load_stop "good_$protocol")
    note "$protocol: good clients among them: $answer"
    check "$protocol: no good request failed" is_true '.failures == 0 and .requests > 100' <<<"$answer"
    [ "$protocol" != http ] || check "one address has no more than its connections" wait_until 10 was_limited address_connections 1
    for i in "${slow[@]}"; do kill -TERM "$i"; wait "$i" 2>/dev/null; done
    for kind in head body read; do note "$protocol: slow $kind: $(cat "slow-$kind.json")"; done
    check "$protocol: then nothing is held" wait_until 10 empty
}
clients http "${proxy[1]}" 200 200 24
clients https "$secure" 100 100 24
clients h2 "$secure" 100 100 24
took_the_lane() { [ "$(metric 1 gw_slow_lane_total)" -gt 0 ]; }
check "slow clients are read in the slow lane" wait_until 10 took_the_lane
tap_end
