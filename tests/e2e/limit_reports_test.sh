#!/usr/bin/env bash
# A limit that rejects a connection is named in the process log and by doctor on every node.
# threads: workers report limits to the control thread.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 2 || exit 1

basic | sed 's|protocols: \[http/1.1\]|limits: {connections: 1, headerTimeout: 1m}|' | apply 1 >/dev/null
check "the route is served" wait_until 5 serves 1 /hello

is_rejected() { [ "$(status_of 1 /hello)" = 503 ]; }
# Keeps one connection open, unless the previous one still counted and this one was rejected.
fills_listener() {
    exec 7<>"/dev/tcp/127.0.0.1/${proxy[1]}"
    is_rejected
}
check "a second connection is rejected, on whichever worker" wait_until 5 fills_listener
check "the log names the limit" wait_until 10 grep -q '"limit reached","limit":"connections","object":"listener/http"' "${data[1]}.log"
wait_until 10 prints "limit 'connections'" gw 1 doctor
expect 3 "doctor warns" gw 1 doctor
says "with the object and the setting" "^warning +listener/http: limit 'connections'" 'raise limits.connections'
is_reported() { gw 2 doctor | grep -q "listener/http: limit 'connections'.* on ${name[1]}:"; }
check "also when another node is asked" wait_until 10 is_reported
exec 7>&-
check "the connection's slot is free again" wait_until 5 serves 1 /hello
tap_end
