#!/usr/bin/env bash
# Anomaly detection: routes learn a traffic baseline, then a different client floods each one. A
# flood raises an event. Once two nodes report it, the client gets 429 or a ban, as the route
# specifies.
# long: it waits for steps of five seconds, with few requests.
# threads: workers count clients together, and control takes the counts.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 3 || exit 1
watched() { # NAME SECTION
    printf -- '---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: %s}\n' "$1"
    echo "spec: {match: {path: {prefix: /$1}}, service: hello, anomaly: {$2}}"
}
{
    basic
    watched told 'warmUp: 10s'
    watched mild 'warmUp: 10s, action: throttle, for: 12s'
    watched harsh 'warmUp: 10s, action: ban'
    watched lenient 'warmUp: 10s, action: ban, minRate: 500/1s'
    watched young 'warmUp: 1h, action: ban'
} >all.yaml
expect 0 "routes are watched" gw 1 apply --wait all -f all.yaml
for path in told mild harsh lenient young; do all_serve "/$path"; done
have_learnt() { [ "$(for i in 1 2 3; do metric "$i" gw_anomaly_routes; done | xargs)" = "4 4 4" ]; }
check "they learn what is usual, each for its warmUp" wait_until 40 have_learnt

floods=()
flood() { # ADDRESS PATH I…: 40 calls a second to each
    local i
    for i in "${@:3}"; do
        LOAD_FROM=$1 tool_start load "127.0.0.1:${proxy[i]}" demo.example "$2" 1 25000 >/dev/null
        floods+=($!)
    done
}
gets() { [ "$(fetch "$2" "$4" --interface "$3" -D head -o /dev/null -w '%{http_code}')" = "$1" ]; } # STATUS I ADDRESS PATH
events() { gw 3 events -o json | is_true "[.events[] | select(.type == \"anomaly\")] | $1"; }
flood 127.0.0.11 /told 1 2
flood 127.0.0.12 /lenient 1 2
flood 127.0.0.13 /young 1 2
flood 127.0.0.14 /harsh 2
flood 127.0.0.15 /harsh 1 2
flood 127.0.0.16 /mild 1 2
began=$(now_ms)

check "on the word of two, a third node answers 429" wait_until 60 gets 429 3 127.0.0.16 /mild
note "after $(($(now_ms) - began)) ms"
check "and tells why and for how long" sh -c 'grep -qi "^gw-reason: rate_limited" head && grep -qi "^retry-after: 12" head'
check "a throttled client is served on routes that do not throttle" gets 200 3 127.0.0.16 /told
check "other clients are served on the throttling route" gets 200 3 127.0.0.20 /mild
check "a route with the action ban bans the client from all routes" wait_until 30 gets 403 3 127.0.0.15 /hello
check "a client below minRate is not banned" gets 200 3 127.0.0.12 /lenient
gw 3 bans -o json >bans.json
check "the ban and the throttle are listed with evidence from two nodes" is_true '[.bans[] | [.action, .reason, (.evidence | length)]] ==
    [["ban", "anomaly on Route/harsh", 2], ["throttle", "anomaly on Route/mild", 2]]' bans.json
check "the route's rate is an event" wait_until 30 events 'any(.object == "route/told" and .value == "rate")'
check "so is the client's, once and with its evidence" wait_until 30 events \
    'map(select(.object == "route/told" and .value == "client-rate") | .message | test("^127.0.0.11/32: [0-9.]+ requests/s at .* is usual$")) == [true]'
check "a throttle or a ban produces an event" eval 'has_event 3 ban throttled || has_event 3 ban banned'

check "a throttle ends after its time" wait_until 30 gets 200 3 127.0.0.16 /mild
check "a route without an action refuses no client" gets 200 1 127.0.0.11 /told
check "a client below minRate is not refused" gets 200 1 127.0.0.12 /lenient
check "no client is refused during the warm-up" gets 200 1 127.0.0.13 /young
check "no event is produced during the warm-up" events 'all(.object != "route/young")'
check "a client reported by only one node is not refused" gets 200 2 127.0.0.14 /harsh
kill "${floods[@]}"
expect 0 "an operator lifts the ban" gw 1 bans rm 127.0.0.15
check "the client is served after the ban is lifted" wait_until 10 gets 200 3 127.0.0.15 /harsh
tap_end
