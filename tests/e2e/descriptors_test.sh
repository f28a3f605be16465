#!/usr/bin/env bash
# Slow clients try to use three times the nodes' file descriptor limit. New clients are still
# served, the cluster accepts writes, and no failure is attributed to an upstream.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
cluster_start 3 || exit 1
basic | sed "s|protocols: \[http/1.1\]}|protocols: [http/1.1], limits: {headerTimeout: 120s}}|" >"$dir/all.yaml"
gw 1 -q apply -f "$dir/all.yaml" --wait all || exit 1

few_descriptors() { # I
    node_kill "$1"
    echo 'workers: 2' >>"${data[$1]}/gwd.yaml"
    prlimit --nofile=512 "$GW_BIN/gwd" --data-dir "${data[$1]}" >>"${data[$1]}.log" 2>&1 &
    pid[$1]=$!
    wait_until 30 serves "$1" /hello
}
for i in 1 2; do check "node $i may have 512 descriptors" few_descriptors $i || exit 1; done
wait_until 30 in_sync 1 2 3

displaced() { # I COUNT
    curl -s --max-time 2 "http://127.0.0.1:${health[$1]}/metrics" |
        awk -v least="$2" '/^gw_connections_limited_total.*limit="displaced"/ { sum += $2 } END { exit !(sum >= least) }'
}
slow=()
for i in 1 2; do
    for from in 2 3; do
        SLOW_TURN_MS=2000 "$GW_BIN/../tests/lib/slow" head 750 "127.0.0.1:${proxy[i]}" "127.0.0.$from" demo.example / >/dev/null &
        slow+=($!)
    done
done
for i in 1 2; do check "on node $i the slow make way" wait_until 30 displaced $i 1000; done
# They keep their connections and open no more. A client that pauses between connect and request
# while a hundred others arrive is evicted like them, which can happen to curl on a busy machine.
kill -STOP "${slow[@]}"

# Each on a connection of its own.
all_are_served() { # I
    local n
    for n in $(seq 30); do serves "$1" /hello || return 1; done
}
for i in 1 2; do
    wait_until 20 serves $i /hello # waits behind the connections in the accept queue
    check "node $i serves new clients among them" all_are_served $i
    check "and takes a write" gw $i -q patch route hello -p "{\"metadata\": {\"labels\": {\"by\": \"n$i\"}}}" --timeout 20s
done
is_blamed() { grep -h 'endpoint is down\|upstream gets no requests' "${data[1]}.log" "${data[2]}.log"; }
check "no node marks the upstream as down" eval '! is_blamed'
kill -KILL "${slow[@]}"
wait "${slow[@]}" 2>/dev/null
tap_end
