#!/usr/bin/env bash
# Autoscaling: a region's desired node count follows its load, up within 30 seconds and down after
# the cool-down. Every node reports it, a Webhook is called, and a new leader continues from it. A
# new node serves within seconds and takes load gradually. A leaving node is drained, demoted,
# removed and stopped without losing a request.
# release only: it is about how much is served in a second.
# alone: it measures throughput.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
nodes=3
node_init 1 || exit 1
echo 'entry: {capacity: 20/1s}' >>"${data[1]}/gwd.yaml"
node_start 1
wait_until 15 node_is_up 1 || exit 1
for i in 2 3; do
    node_join $i || exit 1
    node_start $i
done
gw 1 cluster wait --healthy --voters 3 --timeout 60s >/dev/null || { not_ok "the cluster becomes healthy"; exit 1; }

regions() { # COOLDOWN
    cat <<YAML
apiVersion: gw/v1
kind: Region
metadata: {name: eu}
spec: {nodes: {min: 1, max: 3, target: "70%", coolDown: $1}}
---
apiVersion: gw/v1
kind: Region
metadata: {name: us}
---
apiVersion: gw/v1
kind: Region
metadata: {name: ap}
---
YAML
}
{ regions 5s; basic | sed 's/name: hello-1,/name: hello-1, region: eu,/'; } | apply 1 >/dev/null &&
    wait_until 5 all_serve /hello || not_ok "the configuration is served"

port=$(ports 1)
tool_start hear "$port" "$dir/heard"
hear_pid=$!
trap 'kill $hear_pid 2>/dev/null; cluster_close' EXIT
apply 1 >/dev/null <<YAML || not_ok "a Webhook is applied"
apiVersion: gw/v1
kind: Webhook
metadata: {name: scaler}
spec: {url: "http://127.0.0.1:$port/", events: [desired-nodes], regions: [eu]}
YAML

wanted() { gw "$1" region list -o json 2>/dev/null | jq -r '.regions[] | select(.name == "eu") | .desiredNodes'; }
wants() { [ "$(wanted "$1")" = "$2" ]; }
everybody_wants() { wants 1 "$1" && wants 2 "$1" && wants 3 "$1"; }

check "an idle region needs one node" wait_until 10 everybody_wants 1
load_start 1 flood 20000
begun=$(now_ms)
check "overload raises the desired node count" wait_until 45 everybody_wants 3
note "after $(($(now_ms) - begun)) ms"
check "as a metric too" [ "$(metric 3 'gw_desired_nodes{region="eu"}')" = 3 ]
expect 0 "and in the list" gw 2 region list
says "beside those that are there" '^eu  *active  *100%  *1/1  *3 ' '^us  *active  *100%  *1/1  *1 '

check "a webhook reports the higher desired node count" wait_until 5 grep -aq '"region":"eu","value":"3"' "$dir/heard"

# One more, by one command and a start.
weight() { curl -s --max-time 2 "http://127.0.0.1:${health[$1]}/readyz?weight"; }
weighs() { [ "$(weight 4)" -ge "$1" ]; } 2>/dev/null
begun=$(now_ms)
node_join 4 || exit 1
echo 'drain: {delay: 1s}' >>"${data[4]}/gwd.yaml"
node_start 4
check "a new node serves" wait_until 15 serves 4 /hello
within "from its join until it serves" 10000 $(($(now_ms) - begun)) ms
check "it takes little at first" test "$(weight 4)" -lt 60
here_are() { gw 2 region list | grep -q "^eu  *active  *100%  *$1 "; }
check "it counts" wait_until 10 here_are 2/2
none_to_spare() { gw "$(leader)" doctor | grep -q 'region/eu: its 2 nodes are .* with one node fewer they would reject requests'; }
check "the doctor finds that neither could be spared" wait_until 10 none_to_spare

lead=$(leader)
gw 1 cluster transfer >/dev/null
changed() { has_leader && [ "$(leader)" != "$lead" ]; }
check "leadership moves to another node" wait_until 20 changed
check "the desired node count survives the leader change" wait_until 10 everybody_wants 3

check "then all that it is fit for" wait_until 40 weighs 90

load_stop flood >/dev/null
begun=$(now_ms)
check "the desired node count falls when the load ends" wait_until 60 everybody_wants 1
note "after $(($(now_ms) - begun)) ms"
check "a webhook reports the lower desired node count" wait_until 5 grep -aq '"region":"eu","value":"1"' "$dir/heard"

# One less: drained, which takes it out of DNS and balancers; the rest once clients have gone elsewhere.
load_start 4 leaving
is_out() { [ "$(curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.1:${health[4]}/readyz")" = 503 ]; }
expect 0 "a node is drained" gw 1 drain "${name[4]}"
check "it says that it wants no more" wait_until 10 is_out
check "and does what comes all the same" serves 4 /hello
expect 9 "which is not over while clients come" gw 1 drain "${name[4]}" --wait --timeout 2s
answer=$(load_stop leaving)
check "no call was lost" is_true '.failures == 0 and .requests > 10' <<<"$answer"
expect 0 "now it is" gw 1 drain "${name[4]}" --wait
expect 0 "it is demoted" gw 1 --yes cluster demote "${name[4]}"
expect 0 "and removed" gw 1 --yes cluster remove "${name[4]}"
expect 0 "which no undrain takes back" gw 4 undrain
check "it wants no calls" wait_until 10 is_out
check "and still does what comes" serves 4 /hello
node_stop 4
check "stopped, it ends well" [ $? = 0 ]
nodes=3
check "the others are whole" gw 1 -q cluster wait --healthy --timeout 20s
tap_end
