#!/usr/bin/env bash
# Clients try to exceed a node's 256 MiB memory limit. The node rejects them, reports why, and
# recovers when they leave. The limit is set with ulimit -d, so that the result is the same on
# every machine.
# release only: a sanitizer takes all the memory there is.
# alone: it fills the node with as many clients as it can.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
if [ -n "${GW_SANITIZED:-}" ]; then
    skip "a node that may have little memory" "a sanitizer takes all there is"
    exit 0
fi
cluster_open
upstream_start hello
nodes=1
node_init 1 || { not_ok "found a cluster"; exit 1; }
echo 'workers: 1' >>"${data[1]}/gwd.yaml"
# The limit also counts memory that is only reserved. With stacks of 8 MiB, allocations would fail
# before the node reaches its own limit on buffers.
ulimit -S -s 2048
ulimit -S -d $((256 * 1024))
node_start 1
ulimit -S -d "$(ulimit -H -d)"
wait_until 15 leads 1 || { not_ok "the node starts"; exit 1; }
secure=$(ports 1)
certificate front IP:127.0.0.1
{
    basic
    cat <<YAML
---
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {overload: {bufferMemory: "10%"}}
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: front}
spec: {chain: {file: front.pem}, key: {file: front.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: secure}
spec: {bind: "127.0.0.1:$secure", tls: {certificates: [front]}, limits: {headerTimeout: 5m, addressHandshakes: 10000/1s}}
YAML
} >"$dir/all.yaml"
expect 0 "the configuration is applied" gw 1 apply -f "$dir/all.yaml" --wait all
buffers() { curl -s --max-time 2 "http://127.0.0.1:${health[1]}/metrics" | awk -v name="gw_buffer_$1" '$1 == name { print $2 }'; }
check "its limit is a tenth of what it may have" [ "$(($(buffers limit_bytes) / 100000))" = 268 ]
held_kib() { awk '/^VmData/ { print $2 }' "/proc/${pid[1]}/status"; }
before=$(held_kib)

# Unfinished handshakes with a 16 KiB record each: no request has been sent yet, and OpenSSL holds
# the memory.
held=()
for i in {1..600}; do
    exec {fd}<>"/dev/tcp/127.0.0.1/$secure" && held+=("$fd")
    printf '\x16\x03\x01\x3f\xffhello' >&"$fd"
done 2>/dev/null
refuses() { fetch 1 /hello -D - -o /dev/null | tr -d '\r' | grep -qi '^gw-reason: overloaded$'; }
check "new work is refused once they have used it up" wait_until 30 refuses
grown=$((($(held_kib) - before) / 1024))
note "private memory: $((before / 1024)) MiB before, $grown MiB more"
check "it has taken about as much as it may" [ "$grown" -le 50 ]
check "it is alive" node_is_up 1
for fd in "${held[@]}"; do exec {fd}>&-; done
check "and serves again once they are gone" wait_until 20 serves 1 /hello
empty() { [ "$(buffers bytes)" -lt 65536 ]; }
check "then nothing is held" wait_until 10 empty
tap_end
