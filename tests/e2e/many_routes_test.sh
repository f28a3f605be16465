#!/usr/bin/env bash
# Ten thousand routes in one transaction: served by all within two seconds, no election, lookups as fast as with ten.
# alone: it writes as much as one machine can.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
cluster_start 3 || exit 1
basic | apply 1 >/dev/null
routes() { # FROM TO
    local number
    for ((number = $1; number <= $2; number++)); do
        printf -- '---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: r-%d}\nspec: {match: {hosts: [demo.example], path: {prefix: /r/%d}}, service: hello}\n' $number $number
    done
}

state() { gw 1 cluster status -o json | jq -c '[.term, .leader]'; }
before=$(state)
campaigns() { for i in 1 2 3; do metric $i gw_raft_elections_total; done | paste -sd' '; }
asked=$(campaigns)

mapfile -t addresses < <(proxies 1 2 3)
best=
for round in 1 2 3; do # the best counts, since the machine may have other things to do
    routes 1 10000 | sed "s,prefix: /r/,prefix: /r$round/," >"$dir/many.yaml"
    answer=$(tool until -l 60000 demo.example "/r$round/10000" 200 "${addresses[@]}" -- \
        "$GW_BIN/gwctl" -e "unix:${data[1]}/admin.sock" --timeout 30s -q apply -f "$dir/many.yaml" 2>"$dir/until.log") || {
        not_ok "10,000 routes are applied"
        tail -n 3 "$dir/until.log"
        break
    }
    note "$(stat -c %s "$dir/many.yaml") bytes of YAML: $answer"
    this=$(jq '.ms | floor' <<<"$answer")
    [ -n "$best" ] && [ "$this" -ge "$best" ] || best=$this
    [ "$best" -gt 2000 ] || break
done
within "10,000 routes, from gwctl's start until all three serve the last one" 2000 "$best" ms
check "all of them are there" [ "$(gw 1 get route -o name | wc -l)" = 10001 ]
check "the first is served as well" all_serve "/r$round/1"
check "applying the routes causes no election" [ "$(state)" = "$before" ]
check "no node starts a campaign while the routes are applied" [ "$(campaigns)" = "$asked" ]

echo '{apiVersion: gw/v1, kind: Route, metadata: {name: hidden},
       spec: {match: {hosts: [demo.example], path: {regex: ^/hello/a}}, service: hello}}' | apply 1 >/dev/null 2>&1
check "doctor finds a shadowed Route among them" wait_until 60 prints 'route/hidden: .*Route/hello shadows' gw 2 doctor
gw 1 -q delete route hidden --yes

check "the three hold the same" wait_until 10 in_sync 1 2 3

# CPU microseconds per request: two nodes alone, one with 10,000 routes and one with 10, in turn, so that whatever else
# the machine does concerns both; the least of three rounds each, of more when
# that does not tell yet.
nodes_kill 2 3
for i in 4 5; do
    node_init $i && node_start $i && wait_until 10 node_is_up $i || not_ok "a node alone starts"
    basic | apply $i >/dev/null
done
routes 1 9 | apply 4 >/dev/null && wait_until 5 serves 4 /r/9 || not_ok "ten routes are served"
apply 5 -q --timeout 30s <"$dir/many.yaml" >/dev/null && wait_until 10 serves 5 "/r$round/9" || not_ok "10,000 routes are served"
ticks=$(getconf CLK_TCK)
cpu() { awk '{ sub(/.*\) /, ""); print $12 + $13 }' "/proc/${pid[$1]}/stat"; }
cost() { # NODE PATH: into $us
    local before after answer
    before=$(cpu "$1")
    answer=$(tool load "127.0.0.1:${proxy[$1]}" demo.example "$2" 2 0 '' 10000)
    after=$(cpu "$1")
    is_true '.failures == 0' <<<"$answer" || not_ok "no request failed: $answer"
    note "node $1: $answer"
    us=$(((after - before) * 1000000 / ticks / 10000))
}
few= many=
for i in 1 2 3 4 5 6 7 8 9 10 11 12; do
    cost 4 /r/5
    [ -n "$few" ] && [ "$us" -ge "$few" ] || few=$us
    cost 5 "/r$round/5005"
    [ -n "$many" ] && [ "$us" -ge "$many" ] || many=$us
    [ $i -ge 3 ] && [ $((many * 100)) -le $((few * 110)) ] && break
done
note "CPU per request: $few us with 10 routes, $many us with 10,000"
# What a client can notice of the lookup. By itself it is 20 ns among 10 routes and 40 among 10,000, since those do not
# fit the nearest caches: router_test prints it.
within "CPU per request with 10,000 routes against 10" 120 "$(awk -v few="$few" -v many="$many" 'BEGIN { printf "%.0f", many / few * 100 }')" %
tap_end
