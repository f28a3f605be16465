#!/usr/bin/env bash
# Each kind of drill injects the fault that it describes and removes it by itself. Its report
# matches what clients saw.
# long: it runs every kind of drill.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
upstream_start far
# Node I is 127.0.1.I in the answers of the first.
dns=127.0.0.1:$(ports 1)
eval "plain_$(declare -f node_start)"
node_start() {
    echo "entry: {addresses: [127.0.1.$1]}" >>"${data[$1]}/gwd.yaml"
    [ "$1" != 1 ] || echo "dns: {listen: '$dns'}" >>"${data[$1]}/gwd.yaml"
    plain_node_start "$1"
}
cluster_start 3 || exit 1
cat >"$dir/two.yaml" <<YAML
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec:
  endpoints:
    - {name: hello-1, address: "127.0.0.1:${upstream_port[hello]}", region: eu}
    - {name: hello-2, address: "127.0.0.1:${upstream_port[far]}", region: us}
---
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec: {match: {hosts: [demo.example], path: {prefix: /hello}}, service: hello, timeout: 500ms}
---
apiVersion: gw/v1
kind: Route
metadata: {name: patient}
spec: {match: {hosts: [demo.example], path: {prefix: /patient}}, service: hello}
YAML
basic | apply 1 >/dev/null && gw 1 -q apply -f "$dir/two.yaml" --wait all && wait_until 5 all_serve /hello || not_ok "the configuration is served"

armed() { curl -s --unix-socket "${data[$1]}/admin.sock" http://x/v1/cluster/faults | jq '.items | length'; }
none_armed() { [ "$(armed "$1")" = 0 ]; }
reported() { jq -r ".report.$1" "$dir/out"; }
all_well() { local i; for i in 1 2 3; do healthy "$i" || return 1; done; }
region_state() { gw "$1" region list -o json 2>/dev/null | jq -r ".regions[] | select(.name == \"$2\") | .state"; }

# A background writer changes the configuration continuously, and logs "MS NAME" for each
# acknowledged write.
keep_writing() { # PREFIX
    local n=0
    while [ ! -e "$dir/over" ]; do
        n=$((n + 1))
        ! route "$1-$n" "/$1-$n" | apply "$runner" -q --timeout 1s >/dev/null 2>&1 || echo "$(now_ms) $1-$n"
        sleep 0.2
    done >"$dir/written"
}
missing_writes() {
    local i
    for i in 1 2 3; do
        gw "$i" get route -o name | sed 's|.*/||' | sort | comm -13 - <(cut -d' ' -f2 "$dir/written" | sort)
    done | sort -u | wc -l
}
# A background reader samples the leader and what is out of traffic. Each sample has a start and an
# end time.
look() { echo "[$(now_ms), $(curl -s --max-time 5 --unix-socket "${data[$runner]}/admin.sock" -w , 'http://x/v1/{cluster/status,regions,health}') $(now_ms)]"; }
keep_looking() { while [ ! -e "$dir/over" ]; do look && sleep 0.1; done >>"$dir/looks"; }
# [the last moment at which nothing was decided, the first at which something was, or null], in ms from BEGUN.
decided_between() { # BEGUN
    jq -sc --argjson begun "$1" '
        map(select(.[1].leader | length > 0) |
            {from: (.[0] - $begun), to: (.[4] - $begun),
             facts: [.[1].leader, (.[2].regions[] | [.name, .state]), (.[3].items[] | select(.state == "open") | .endpoint)]}) |
        (map(select(.to <= 0))[-1].facts) as $before |
        (map(select(.to > 0 and .facts - $before != []))[0].to) as $to |
        [map(select($to == null or .to < $to))[-1].from, $to]' "$dir/looks"
}
probes_sent() {
    curl -s --max-time 10 "http://127.0.0.1:{${health[1]},${health[2]},${health[3]}}/metrics" |
        awk '$1 == "gw_breaker_probes_total" { sum += $2 } END { print sum + 0 }'
}
keep_counting() { while [ ! -e "$dir/over" ]; do echo "$(probes_sent) $(now_ms)" && sleep 0.5; done >>"$dir/probes"; }
probes_between() { awk -v from="$1" -v to="$2" '$2 >= from && $2 <= to { if (!n++) first = $1; last = $1 } END { print last - first }' "$dir/probes"; }
# Open-loop POST requests with the default timeout. Those that hang fail long after they were sent.
keep_posting() {
    local sent
    while [ ! -e "$dir/over" ]; do
        sent=$(now_ms)
        fetch 2 /patient -d x --max-time 60 -o /dev/null -w '%{http_code}\n' | awk -v sent="$sent" '{ print sent, $1 == 200, $1 != 200 }' &
        sleep 0.2
    done >"$dir/times-posts"
    wait
}
slack=300 # ms from the stamp of an entry until it is seen
[ -z "${GW_SANITIZED:-}" ] || slack=1500

# seen_by_clients KIND EXIT [options]: runs it at a node that is not cut off, while clients call every node.
seen_by_clients() {
    local kind=$1 want=$2 i answer begun outside requests=0 failures=0 observers probes
    shift 2
    rm -f "$dir/over"
    look >"$dir/looks"
    probes=$(probes_sent)
    keep_writing "$kind" &
    observers=($!)
    keep_looking &
    observers+=($!)
    keep_counting &
    observers+=($!)
    : >"$dir/times-posts"
    if [ "$kind" = blackhole ]; then
        keep_posting &
        observers+=($!)
    fi
    for i in 1 2 3; do LOAD_TIMES="$dir/times-$i" load_start "$i" "$kind_name$i" 5000; done
    expect "$want" "drill $kind" gw "$runner" -o json drill run "$kind" "$@"
    probes=$(($(probes_sent) - probes))
    check "$kind: no error is told meanwhile" [ "$(grep -c '"status"' "$dir/err")" = 0 ]
    touch "$dir/over"
    for i in 1 2 3; do
        answer=$(load_stop "$kind_name$i")
        requests=$((requests + $(jq .requests <<<"$answer"))) failures=$((failures + $(jq .failures <<<"$answer")))
        rm -f "$dir/load-$kind_name$i.json"
    done
    wait "${observers[@]}"
    requests=$((requests + $(cat "$dir/steered" "$dir/times-posts" | wc -l)))
    failures=$((failures + $(awk '{ sum += $3 } END { print sum + 0 }' "$dir/times-posts")))
    note "$kind: $(jq -c '[.end, .lastedMs, .report]' "$dir/out"); clients: $failures of $requests failed"
    check "$kind: no acknowledged write is missing" is_true '.report.rpo == 0 and .report.acknowledged > 0' "$dir/out"
    check "$kind: as many requests were lost as clients say" is_true --argjson seen "$failures" '.report.lost - $seen | fabs <= 2' "$dir/out"
    begun=$(date -d "$(jq -r .at "$dir/out")" +%s%3N) # the injection
    # The clients start before the drill and stop after its report.
    outside=$(awk -v from=$((begun + slack)) -v to=$((begun + $(jq .lastedMs "$dir/out"))) \
        '$1 >= from && $1 < to { sum += $2 + $3 } END { print sum + 0 }' "$dir"/times-*)
    check "$kind: it counts the requests that were sent while it lasted" is_true --argjson least "$outside" --argjson most "$requests" \
        '.report.requests | $least > 0 and . >= $least and . <= $most' "$dir/out"
    outside=$(recovery_ms "$begun" "$dir"/times-*)
    note "$kind: served again after $(reported rtoMs) ms by the report, $outside ms by its clients"
    check "$kind: served again as soon as clients say" awk -v a="$(reported rtoMs)" -v b="$outside" 'BEGIN { exit !(a - b <= 1500 && b - a <= 1500) }'
    check "$kind: everything is taken back" none_armed "$runner"
    check "$kind: all are well again" wait_until 20 all_well
    outside=$(missing_writes)
    note "$kind: $outside of $(wc -l <"$dir/written") writes of an independent client are missing; the nodes counted $probes probes"
    check "$kind: as many writes are missing as a writer finds" [ -s "$dir/written" -a "$outside" = "$(reported rpo)" ]
    check "$kind: its probes are those that the nodes counted, at least until its end" is_true --argjson most "$probes" \
        --argjson least "$(probes_between $((begun + 1000)) $((begun + $(jq .lastedMs "$dir/out"))))" '.report.probes | . >= $least and . <= $most' "$dir/out"
    outside=$(decided_between "$begun")
    note "$kind: decided after $(reported agreementMs) ms by the report, within $outside ms by external polling"
    check "$kind: decided when it was seen to be" is_true --argjson seen "$outside" --argjson slack "$slack" '.report.agreementMs as $ms |
        if $ms == null then $seen[1] == null or $seen[1] > .lastedMs - $slack
        else $seen[1] != null and $ms >= $seen[0] - $slack and $ms <= $seen[1] + $slack end' "$dir/out"
}
kind_name=clients

# A client that follows DNS: a line "FROM_MS TO_MS NODE STATUS UPSTREAM" for each lookup and its request.
# They overlap, so that a busy machine does not reduce their number.
follow_dns() {
    while [ ! -e "$dir/enough" ]; do
        resolve_and_fetch >>"$dir/steered" &
        sleep 0.25
    done
    wait
}
resolve_and_fetch() {
    local from=$((${EPOCHREALTIME/./} / 1000)) i response upstream=''
    [[ $(tool ask "$dns" gw.test A) =~ \ A\ 127\.0\.1\.([0-9]+) ]] || return 0
    i=${BASH_REMATCH[1]}
    response=$(fetch "$i" /hello -w ' %{http_code}')
    [[ " $response" != *[![:alnum:]_]far[![:alnum:]_]* ]] || upstream=far
    echo "$from $((${EPOCHREALTIME/./} / 1000)) $i ${response##* } $upstream"
}
steered() { awk -v from="$1" -v to="$2" '$1 >= from && $2 < to' "$dir/steered"; }
comes_to_us() { steered "$1" 9e15 | grep -q ' 2 200 far'; }
: >"$dir/steered"

check "a stall of all clients is time in which they are not served" [ "$({ seq 0 100 500; seq 9500 100 30000; } | sed 's/$/ 9 0/' | recovery_ms 0)" = 9500 ]
check "and so is one of some" [ "$({ echo 500 1 0 1 3000; seq 0 100 30000 | sed 's/$/ 9 0/'; } | recovery_ms 0)" = 3400 ]

lead=$(leader)
runner=$(follower)
expect 8 "no drill of another kind" gw 1 drill run flood
expect 0 "an evacuation drill without --region picks a region" gw 1 drill run evacuate --dry-run
says "the drill picks a smallest region other than that of the requesting node" 'would affect ap '
expect 4 "a drill for an unknown region exits 4" gw 1 drill run evacuate --region mars
expect 5 "a node refuses to run a drill that partitions its own region" gw "$lead" drill run partition --region "${region[$lead]}" --for 5s
expect 0 "a trial run says whether it is safe" gw "$runner" drill run kill-leader --dry-run
says "the dry run names the affected node" "would affect ${name[$lead]} "
expect 0 "drills are listed after the refusals and dry runs" gw 1 drill list -o name
check "refusals and dry runs record no drill" [ ! -s "$dir/out" ]

apply 1 >/dev/null <<YAML
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {drills: {overdue: 1s}, dns: {zone: gw.test}}
YAML
is_overdue() { gw 1 doctor 2>/dev/null | grep -q 'no drill has been run'; }
check "the doctor misses one, in time" wait_until 5 is_overdue
follow_dns &
follower=$!
check "a client that follows DNS comes to the region" wait_until 20 comes_to_us 0
seen_by_clients evacuate 0 --region us --for 12s
begun=$(date -d "$(jq -r .at "$dir/out")" +%s%3N)
steered $((begun + 3000)) $((begun + 11000)) >"$dir/meanwhile"
note "requests by node, status and upstream: $(cut -d' ' -f3- "$dir/meanwhile" | sort | uniq -c | xargs)"
check "meanwhile neither its gateway nor its endpoint served that client" awk '$3 == 2 || $4 != 200 || $5 == "far" { wrong++ } END { exit wrong || NR < 5 }' "$dir/meanwhile"
check "afterwards they do again" wait_until 20 comes_to_us $((begun + 11000))
touch "$dir/enough"
wait "$follower"
: >"$dir/steered"
check "the region takes traffic again" [ "$(region_state 1 us)" = active ]
seen_by_clients kill-leader 0 --for 12s
check "another one was elected, and the report says when" is_true '.report.agreementMs > 0 and .report.agreementMs < 10000' "$dir/out"
check "the election is part of its time" is_true '.lastedMs >= 12000' "$dir/out"

# The others take the runner's side, so the region that goes is one of those that it is not in.
lead=$(leader)
runner=$(follower)
away=$(for i in 1 2 3; do [ "$i" = "$runner" ] || [ "$i" = "$lead" ] || echo "${region[$i]}"; done)
seen_by_clients partition 0 --region "$away" --for 5s
seen_by_clients oneway 0 --region "$away" --for 5s
seen_by_clients disk-stall 0 --for 8s
seen_by_clients blackhole 0 --region us --for 15s # a verdict on an endpoint takes some 8 s
check "blackhole: its endpoint was let alone, by agreement" is_true '.report.agreementMs > 0 and .report.lost > 0' "$dir/out"

lead=$(leader)
expect 0 "a leader that is asked to lose the leader hands over first" gw "$lead" -o json drill run kill-leader --for 3s
check "and another is hit" is_true --arg asked "${name[$lead]}" '.kind == "kill-leader" and .target != $asked' "$dir/out"
check "which comes back" wait_until 20 all_well

expect 0 "a snapshot is restored beside the node, and is the same" gw 3 drill run restore
says "with the time it took" '^restored in  *[0-9]+ ms' '^result  *met'

# A drill is aborted manually, and is not aborted when the command that waits for it ends.
runner=$(follower)
id=$(gw "$runner" drill run evacuate --region ap --for 60s --detach)
check "a region is away" wait_until 5 eval '[ "$(region_state 1 ap)" = evacuated ]'
expect 5 "one drill at a time" gw 1 drill run evacuate --region us
says "with what to do" '^next: gwctl drill list'
expect 0 "it is aborted, from any node" gw 2 drill abort "$id"
check "and the region back at once" wait_until 2 eval '[ "$(region_state 1 ap)" = active ]'
is_done() { gw "$runner" drill list -o json | is_true --arg id "$1" 'any(.drills[]; .id == $id and .state == "done")'; }
check "it is reported, too" wait_until 30 is_done "$id"
expect 3 "as one that missed its end" gw 1 drill report "$id"
says "with the reason" '^end  *aborted' '^result  *missed: it ended before its time'
"$GW_BIN/gwctl" -e "unix:${data[$runner]}/admin.sock" drill run evacuate --region ap --for 60s >/dev/null 2>&1 &
operator=$!
check "a region is away again" wait_until 5 eval '[ "$(region_state 1 ap)" = evacuated ]'
kill -9 "$operator"
check "the region is restored when the waiting gwctl is killed" wait_until 10 eval '[ "$(region_state 1 ap)" = active ]'
expect 0 "all are listed" gw 2 drill list
says "with why they ended" '^kill-leader-.* done  *over .* met' '^evacuate-.* operator-lost'
expect 0 "and told as events" gw 2 events --since 1h
says "each step" 'drill .* begun: partition' 'drill .* ended: operator-lost' 'drill .* met: every objective'
tap_end
