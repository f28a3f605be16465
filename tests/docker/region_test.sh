#!/usr/bin/env bash
# The three regions of deploy/compose/three-region.yaml start with one command and serve from every
# region with the configured latencies, also with any one node killed. Drills report the same.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/docker/cluster.sh"
docker_open deploy/compose/three-region.yaml
name=(- eu-1 eu-2 us-1 us-2 ap-1) nodes=5

begun=$(now_ms)
dc_up || { not_ok "one command brings it up"; exit 1; }
check "all nodes are healthy by their own check" wait_until 90 all_healthy 1 2 3 4 5 || exit 1
check "every node serves" wait_until 60 all_serve /hello || exit 1
note "from nothing to serving: $(($(now_ms) - begun)) ms"
check "all five vote" wait_until 60 gw 1 -q cluster wait --healthy --voters 5
expect 0 "regions are listed" gw 5 region list
says "with their nodes" '^eu  *active  *100%  *2/2 ' '^us  *active  *100%  *2/2 ' '^ap  *active  *100%  *1/1 '

# The way between eu and ap takes 80 ms, for packets: a relay would answer a connect at once. A busy machine only adds to it.
connects() { docker exec "${container[$1]}" timeout "$3" bash -c "TIMEFORMAT=%R; time : </dev/tcp/hello-$2" 2>&1; } # I REGION/PORT SECONDS
took=$(connects 5 eu/9001 10)
note "a connect from ap to eu takes $took s"
check "packets take the way there and back" awk -v took="$took" 'BEGIN { exit !(took + 0 >= 0.16) }'

# Kill each node in turn through the container engine. It stays down, so the test does not wait for
# a restart policy.
serve_without() { # I
    local i
    for i in 1 2 3 4 5; do [ "$i" = "$1" ] || serves "$i" /hello || return 1; done
}
writes() { route_to_hello "without-$1" | gw "$2" -q apply -f - --timeout 5s; }
for victim in 1 2 3 4 5; do
    other=$((victim % 5 + 1))
    docker kill "${container[$victim]}" >/dev/null
    check "without ${name[$victim]} all others serve at once" serve_without "$victim"
    check "and take writes" wait_until 20 writes "$victim" "$other"
    docker start "${container[$victim]}" >/dev/null
    check "${name[$victim]} is back" wait_until 40 is_back "$victim"
done
for i in 1 2 3 4 5; do
    check "${name[$i]} has what was written" wait_until 20 serves "$i" /without-5
done

# A cut between two regions: the third still hears both, so no region is given up, and every node serves.
wan() { docker exec "$(service wan)" gw-wan "$@"; }
wan cut eu us
expect 124 "a cut lets nothing through, and says nothing" connects 1 us/9002 0.5
check "every node serves while eu and us are partitioned" wait_until 10 all_serve /hello
wan heal
check "all are in sync again" wait_until 30 in_sync 1 2 3 4 5

# Rehearsed, with calls coming in everywhere: a region's traffic moves away and comes back, and the leader is lost.
drill() { # KIND OPTIONS…
    local i answer failures=0
    for i in 1 2 3 4 5; do load_start "$i" "drill$i" 20000; done
    expect 0 "a drill meets its objectives: $1" gw "$runner" -o json drill run "$@"
    for i in 1 2 3 4 5; do
        answer=$(load_stop "drill$i")
        rm -f "$dir/load-drill$i.json"
        failures=$((failures + $(jq .failures <<<"$answer")))
    done
    note "$1: $(jq -c .report "$dir/out"); clients saw $failures failures"
    check "$1: its report and the clients agree" is_true --argjson seen "$failures" \
        '.report.requests > 100 and .report.rpo == 0 and (.report.lost - $seen | fabs) <= 2' "$dir/out"
}
runner=5
! leads 5 || runner=1
drill evacuate --region us --for 15s
! leads "$runner" || runner=$((runner % 5 + 1))
drill kill-leader --for 15s
tap_end
