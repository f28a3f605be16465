#!/usr/bin/env bash
# Five nodes in three regions, 40 to 100 ms apart, with clients in every region that follow DNS. A
# region vanishes with the leader in it, is paused, is partitioned one way, or flaps. Its clients
# are served again within seconds without an operator, and move back without errors.
#
# Only recovery is shortened throughout: cleanFor (5 s instead of 5 min), steps (two of 3 s instead
# of four of a minute) and the damping half-life (10 s instead of 15 min). evacuateAfter has its
# default of 15 s when the region vanishes. It is 1 s when the region flaps, and then 8 s, which is
# longer than clients may take, so that no evacuation helps them.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lab/cluster.sh"
lab_open 2,2,1
cd "$dir" || exit 1
upstream_port[hello]=9000
lab wan r1 r2 delay 20ms
lab wan r2 r3 delay 35ms
lab wan r1 r3 delay 50ms

# Clients are elsewhere than the nodes, so listeners are open to all, and each node answers for the zone.
eval "plain_$(declare -f node_start)"
node_start() {
    local settings=${data[$1]}/gwd.yaml
    grep -q '^dns:' "$settings" || {
        sed -i 's/127\.0\.0\.1:8080/0.0.0.0:8080/' "$settings"
        echo 'dns: {listen: "0.0.0.0:5353"}' >>"$settings"
    }
    plain_node_start "$1"
}
cluster_start 5 || exit 1
cat >all.yaml <<'YAML'
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec:
  raft: {profile: wan}
  dns: {zone: gw.test, ttl: 10s, answers: 4}
  failover: {cleanFor: 5s, steps: [25%, 100%], stepTime: 3s, damping: {halfLife: 10s}}
---
apiVersion: gw/v1
kind: Region
metadata: {name: eu}
spec: {clients: [198.18.1.0/24], failover: [us]}
---
apiVersion: gw/v1
kind: Region
metadata: {name: us}
spec: {clients: [198.18.2.0/24]}
---
apiVersion: gw/v1
kind: Region
metadata: {name: ap}
spec: {clients: [198.18.3.0/24]}
---
YAML
cat >>all.yaml <<'YAML'
apiVersion: gw/v1
kind: Service
metadata: {name: hello}
spec:
  endpoints: # each node has one beside it
  - {name: eu, region: eu, address: "127.0.0.1:9000"}
  - {name: us, region: us, address: "127.0.0.1:9000"}
  - {name: ap, region: ap, address: "127.0.0.1:9000"}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "0.0.0.0:8080", protocols: [http/1.1]}
---
YAML
route hello /hello >>all.yaml
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all
check "all five serve" wait_until 10 all_serve /hello

declare -A roaming
wall_ms() { date +%s%3N; }
served_by() { local i; for i in "$@"; do at "$i" curl -s --max-time 2 "http://127.0.0.1:${health[i]}/metrics"; done | awk '/^gw_http_requests_total/ { n += $NF } END { print n + 0 }'; }
has_served() { [ "$(served_by 1 2)" -ge "$1" ]; }
eu_has_clients() { wait_until 20 has_served $(($(served_by 1 2) + 50)); }
# Writes at node I all the while, and notes those that were acknowledged.
write_on() { # NAME I
    local n=0
    while [ ! -e "over-$1" ]; do
        n=$((n + 1))
        gw "$2" apply -f <(route "$1-$2-$n" "/$1-$2-$n") --timeout 3s >/dev/null 2>&1 && echo "route/$1-$2-$n" >>"acknowledged-$1"
        sleep 0.3
    done
}
none_is_lost() { gw 3 get route -o name >there && [ -s "acknowledged-$1" ] && ! grep -vxFf there "acknowledged-$1"; }
# What the clients of each region are told by node I: 198.18.R.x is of region R.
names_two_regions() {
    local r
    for r in 1 2 3; do
        [ "$(lab exec "c$r" "$GW_BIN/../tests/lib/ask" "${address[$1]}:5353" gw.test A | sed -n 's/.* A 198\.18\.//p' | cut -d. -f1 | sort -u | wc -l)" -ge 2 ] || return 1
    done
}
# Each client asks the servers of its own region first.
roam_start() { # NAME
    local r servers=(- "${address[1]},${address[2]},${address[3]},${address[5]}" "${address[3]},${address[4]},${address[5]},${address[1]}" "${address[5]},${address[3]},${address[1]}")
    for r in 1 2 3; do
        nsenter --net="/run/netns/$lab_name-c$r" -- "$GW_BIN/../tests/lib/roam" "${servers[r]//,/:5353,}:5353" gw.test 8080 /hello 8 50 >"$dir/roam-$1-$r" &
        roaming[$r]=$!
    done
    for r in 1 3; do
        write_on "$1" "$r" &
        roaming[writer$r]=$!
    done
    check "$1: the region has clients" eu_has_clients
    check "$1: and takes writes" wait_until 20 grep -qs "/$1-1-" "acknowledged-$1"
}
roam_stop() { # NAME
    local r
    for r in 1 2 3; do kill -TERM "${roaming[$r]}"; wait "${roaming[$r]}"; done
    for r in 1 2 3; do note "$1, clients in ${region[2 * r - 1]}: $(tail -n 1 "$dir/roam-$1-$r" | cut -c3-)"; done
    touch "over-$1"
    wait "${roaming[writer1]}" "${roaming[writer3]}"
    note "$1: $(wc -l <"acknowledged-$1") writes were acknowledged"
    check "$1: none of them is lost" none_is_lost "$1"
}
worst_ms() { local r; for r in 1 2 3; do recovery_ms "$2" "$dir/roam-$1-$r"; done | sort -n | tail -n 1; }
failed_in() { grep -hv '^#' "$dir/roam-$1"-* | awk -v from="$2" -v to="${3:-9e15}" '$1 >= from && $1 < to { n += $3 } END { print n + 0 }'; }
have_waited() { awk '!/^#/ && $5 >= 1000 { is = 1 } END { exit !is }' "$dir/roam-$1-1"; }
state_of() { gw "$1" region list -o json 2>/dev/null | jq -r ".regions[] | select(.name == \"$2\") | .state"; }
is() { [ "$(state_of "$1" "$2")" = "$3" ]; }
changes() { metric 3 gw_region_changes_total; }
explained() { gw 3 -o json explain region eu | is_true "$1"; }
# hand_to I
hand_to() { leads "$1" || { gw 3 -q cluster transfer "${name[$1]}" && leads "$1"; }; }

# --- it dies ---
check "answers name two regions" names_two_regions 1
check "the leader is in the region" wait_until 20 hand_to 1
roam_start dies
killed=$(wall_ms)
# No host is left to refuse or close a connection, so only timeouts reveal the loss.
lab partition n1,n2 rest,c1,c2,c3
nodes_kill 1 2
check "the dead region is evacuated" wait_until 40 is 3 eu evacuated
within "time to that" 25000 $(($(wall_ms) - killed)) ms
check "answers name both that are left" names_two_regions 3
returned=$(wall_ms)
lab heal
node_start 1
node_start 2
check "it comes back by itself" wait_until 90 is 3 eu active
check "and so do its clients" eu_has_clients
roam_stop dies
check "its clients had to wait to find it gone" have_waited dies
within "time until its clients are served" 5000 "$(worst_ms dies "$killed")" ms
note "requests that failed when it died: $(failed_in dies "$killed" "$returned")"
check "none failed on the way back" [ "$(failed_in dies "$returned")" = 0 ]

# --- it flaps ---
# How soon it is noticed by default was shown. Each cut is long enough to evacuate it. It is the link to the other regions
# that flaps: its own clients still reach it, and it serves them without a quorum.
gw 3 -q set cluster story spec.failover.evacuateAfter=1s spec.failover.cleanFor=20s || not_ok "a region is evacuated sooner"
before=$(changes)
roam_start flaps
flapped=$(wall_ms)
for i in 1 2 3; do
    lab partition n1,n2 rest
    check "cut $i: it is out" wait_until 30 explained '.state == "evacuated" and .reasonForMs >= 1000 and .evidence.absentMs >= 1000'
    lab heal
    check "cut $i: it is heard again" wait_until 30 explained '.evidence.cleanMs > 0'
done
gw 3 -q set cluster story spec.failover.cleanFor=5s || not_ok "it may come back sooner"
check "a region becomes active again after its link stops flapping" wait_until 60 is 3 eu active
roam_stop flaps
check "it is evacuated once" [ $(($(changes) - before)) = 3 ] # out, recovering, active
within "time until its clients are served" 5000 "$(worst_ms flaps "$flapped")" ms

# --- it stands still ---
gw 3 -q set cluster story spec.failover.evacuateAfter=8s || not_ok "clients have to help themselves first again"
roam_start pauses
paused=$(wall_ms)
node_pause 1
node_pause 2
check "a region that stands still is evacuated" wait_until 40 is 3 eu evacuated
resumed=$(wall_ms)
note "time to that: $((resumed - paused)) ms"
node_resume 1
node_resume 2
check "and takes traffic again" wait_until 90 is 3 eu active
roam_stop pauses
check "none fails on its way back" [ "$(failed_in pauses "$resumed")" = 0 ]
within "time until its clients are served" 5000 "$(worst_ms pauses "$paused")" ms

# --- it hears, and is not heard ---
roam_start mute
cut=$(wall_ms)
lab oneway n1,n2 rest,c1,c2,c3
check "a region that cannot send is evacuated" wait_until 60 is 3 eu evacuated
healed=$(wall_ms)
note "time to that: $((healed - cut)) ms"
lab heal
check "until it is heard again" wait_until 90 is 3 eu active
roam_stop mute
check "its clients did not hear it either" have_waited mute
check "no request fails on its way back" [ "$(failed_in mute "$healed")" = 0 ]
within "time until all clients are served" 5000 "$(worst_ms mute "$cut")" ms
check "all five hold the same" wait_until 20 in_sync 1 2 3 4 5
tap_end
