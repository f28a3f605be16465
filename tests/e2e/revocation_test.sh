#!/usr/bin/env bash
# Disabling a Consumer ends its tunnels on every node: also one that is relayed through another region, and those of a
# worker that is leaving. Another Consumer's tunnel goes on until its address is banned.
# threads: workers check their connections against what control publishes.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
name=(- eu-1 us-1) region=(- eu us)
trap '' PIPE

# An upstream that accepts every upgrade and echoes. It keeps a file for each open tunnel.
mkdir open
python3 - >echo.port <<'PYTHON' &
import socketserver, tempfile
class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        while self.rfile.readline().strip():
            pass
        with tempfile.NamedTemporaryFile(dir='open'):
            self.wfile.write(b'HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n')
            for line in self.rfile:
                self.wfile.write(line)
server = socketserver.ThreadingTCPServer(('127.0.0.1', 0), Echo)
print(server.server_address[1], flush=True)
server.serve_forever()
PYTHON
cluster_start 2 || exit 1
wait_until 10 test -s echo.port || exit 1
consumer() {
    printf -- '---\napiVersion: gw/v1\nkind: Consumer\nmetadata: {name: %s}\nspec: {apiKeys: [{id: k, sha256: %s}]}\n' \
        "$1" "$(printf %s "$1" | sha256sum | cut -d' ' -f1)"
}
cat >all.yaml <<YAML
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", drain: 1h}
---
apiVersion: gw/v1
kind: Service
metadata: {name: echo}
spec: {endpoints: [{name: a, address: "127.0.0.1:$(cat echo.port)"}], breaker: {open: {base: 60s}}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: echo}
spec: {service: echo, timeout: 500ms, auth: {apiKey: {}}}
$(consumer ann)
$(consumer bob)
YAML
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all

open_tunnel() { # I CONSUMER: sets $tunnel to its descriptor
    local status line
    exec {tunnel}<>"/dev/tcp/127.0.0.1/${proxy[$1]}" || return 1
    printf 'GET / HTTP/1.1\r\nHost: a\r\nX-Api-Key: %s\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n' "$2" >&"$tunnel"
    read -r -t 10 -u "$tunnel" _ status _
    while read -r -t 10 -u "$tunnel" line && [ "$line" != $'\r' ]; do :; done
    [ "$status" = 101 ] || { exec {tunnel}>&- && false; }
}
echoes() { echo ping >&"$1" && read -r -t 10 -u "$1"; }
have_ended() { # DESCRIPTOR…; a timeout of `read` is above 128
    local each
    for each; do
        read -r -t 10 -u "$each" 2>/dev/null
        [ $? = 1 ] || return 1
    done
}
upstream_has() { [ "$(find open -type f | wc -l)" = "$1" ]; }

open_tunnel 1 bob && bobs=$tunnel || exit 1
anns=()
for i in 1 2 2 2 2 2 2 2 2; do open_tunnel "$i" ann && anns+=("$tunnel") || exit 1; done

curl -s --max-time 10 --unix-socket "${data[1]}/admin.sock" -o /dev/null \
    -d '{"kind":"upstream","service":"echo","node":"eu-1","for":"9m"}' http://x/v1/cluster/faults
open_relayed() {
    local client before
    for client in 1 2 3; do fetch 1 / -H 'x-api-key: bob' --interface "127.0.$client.1" -o /dev/null; done
    before=$(metric 2 'gw_relayed_requests_total{way="in",reason="asked"}')
    [ -n "$before" ] && open_tunnel 1 ann || return 1
    anns+=("$tunnel")
    [ "$(metric 2 'gw_relayed_requests_total{way="in",reason="asked"}')" -gt "$before" ]
}
check "a tunnel is relayed through the other region" wait_until 40 open_relayed

if [ "$(cat "/proc/${pid[2]}"/task/*/comm | grep -c gw-worker)" -gt 1 ]; then
    echo 'workers: 1' >>"${data[2]}/gwd.yaml"
    kill -HUP "${pid[2]}"
    check "workers begin to leave" wait_until 10 grep -aq '"workers change".*"to":1' "${data[2]}.log"
else
    skip "workers begin to leave" "the node has only one"
fi

cat >next.yaml <<YAML
apiVersion: gw/v1
kind: Route
metadata: {name: next}
spec: {priority: 1, service: echo, timeout: 500ms, auth: {apiKey: {}}}
YAML
expect 0 "another Route takes over" gw 1 apply -f next.yaml --wait all
expect 0 "a Consumer is disabled" gw 1 consumers disable ann --yes
check "its tunnels end on both nodes" have_ended "${anns[@]}"
check "and so do their upstream connections" wait_until 10 upstream_has 1
check "each is counted" [ "$(metric 2 'gw_revocations_total{kind="tunnel",cause="consumer_disabled"}')" = 8 ]
check "the log names the cause" wait_until 10 grep -aq '"access revoked".*"cause":"consumer_disabled".*"consumer":"ann"' "${data[1]}.log"
check "and both Routes" grep -aq '"access revoked".*"route":"next","admitted_by":"echo"' "${data[1]}.log"
check "the access log names the cause" wait_until 10 grep -aq '"reason":"revoked".*"reason_detail":"consumer_disabled"' "${data[1]}.log"
check "the other Consumer's tunnel goes on" echoes "$bobs"
expect 0 "its address is banned at the other node" gw 2 bans add 127.0.0.1/32 --for 5m --reason test
check "then it ends too" have_ended "$bobs"
tap_end
