#!/usr/bin/env bash
# A region's egress path fails. One verdict covers all affected services, clients are served
# through the other region, reachable upstreams are used as before, and everything returns to
# normal when the path recovers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
name=(- eu-1 us-1 us-2) region=(- eu us us)
services="a b c d e f"
upstream_start hello
cluster_start 3 || exit 1
{
    basic
    for service in $services near; do
        cat <<YAML
---
apiVersion: gw/v1
kind: Service
metadata: {name: $service}
spec:
  endpoints: [{name: one, address: "127.0.0.1:${upstream_port[hello]}"}]
  health: {path: /healthz, interval: 1h}
  breaker: {consecutive: 3}
---
apiVersion: gw/v1
kind: Route
metadata: {name: $service}
spec: {match: {hosts: [demo.example], path: {prefix: /$service}}, service: $service, timeout: 400ms}
YAML
    done
} >all.yaml
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all
# It has no way of its own, and judges that of others all the same.
expect 0 "a node becomes a witness" gw 1 cluster role us-2 witness --timeout 30s
is_led_by_witness() { leads 3 || { gw 1 cluster transfer us-2 --timeout 10s >/dev/null 2>&1; false; }; }
check "and leads" wait_until 30 is_led_by_witness

# A call to each service at once, from two networks.
round() {
    local service client calls=()
    rm -f said.*
    for service in $services near; do
        for client in 1 2; do
            fetch 1 "/$service" --interface "127.0.$client.1" -o /dev/null -w '%{http_code}\n' >"said.$service.$client" &
            calls+=($!)
        done
    done
    wait "${calls[@]}"
    [ "$(sort -u said.*)" = 200 ]
}
breakers() { gw 1 breakers -o json | jq -r ".breakers[] | select($1) | .service" | sort | tr '\n' ' '; }
check "all are reached" round
# The reason is region-path until the first probe fails, about two seconds later. A round can take
# longer than that, so the reason is polled in the background.
shows_reason() {
    gw 1 explain breaker _path@eu >explained 2>&1 &&
        grep -Eq '^state +(half-)?open' explained && grep -Eq '^reason +region-path' explained
}
wait_until 60 shows_reason &
reason_poller=$!
for service in $services; do
    curl -s --max-time 10 --unix-socket "${data[1]}/admin.sock" -o /dev/null \
        -d "{\"kind\":\"upstream\",\"service\":\"$service\",\"node\":\"eu-1\",\"for\":\"9m\"}" http://x/v1/cluster/faults
done
is_path() { round; [[ "$(breakers '(.state == "open" or .state == "half-open") and .region == "eu"')" == "_path "* ]]; }
check "the way out is found broken" wait_until 40 is_path
gw 1 breakers | sed 's/^/# /'
expect 0 "it is explained" gw 1 explain breaker _path@eu
check "with the reason" wait "$reason_poller"
check "instead of each service" [ "$(breakers '.state != "closed"' | wc -w)" -le 4 ]
# Each Service has one trial a second on the broken way, so on a slow machine no whole round is without one.
is_relayed() { round; grep -q 200 "said.$1".*; }
for each in $services; do
    check "clients of $each are served through the other region" wait_until 20 is_relayed "$each"
done
check "what is reached is called as ever" eval '! grep -aq "\"service\":\"near\",\"endpoint\":\"us" "${data[1]}.log"'
expect 0 "there is an event" gw 1 events
says "for the region" 'region/eu .*region-path'

for id in $(curl -s --unix-socket "${data[1]}/admin.sock" http://x/v1/cluster/faults | jq -r '.items[].id'); do
    curl -s --unix-socket "${data[1]}/admin.sock" -o /dev/null -X DELETE "http://x/v1/cluster/faults/$id"
done
is_well() { round && [[ "$(breakers '.state != "closed"')" != *_path* ]]; }
check "it closes once the way is well" wait_until 60 is_well
tap_end
