#!/usr/bin/env bash
# Five nodes, three of them voters. A region is lost, and a standby elsewhere takes over its vote
# before the evacuation delay has passed. The voters then span only two regions, and the lost
# region is still evacuated.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cluster_start 5 || exit 1
vote_in() { gw 1 -o json cluster members | is_true --arg all "$1" '[.members[] | select(.role == "voter") | .region] | unique | join(" ") == $all'; }
is() { gw 1 -o json explain region "$1" | is_true --arg state "$2" '.state == $state'; }

expect 0 "there are to be three votes" gw 1 apply -f - <<'YAML'
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {raft: {voters: 3, replaceAfter: 2s}, failover: {evacuateAfter: 1h}}
YAML
check "there are" gw 1 -q cluster wait --healthy --voters 3 --timeout 60s
check "one in each region" wait_until 60 vote_in "ap eu us"
finds_most() { gw 1 doctor 2>&1 | grep -q 'region/eu: it has [0-9] of [0-9] votes'; }
check "which the doctor finds well" eval '! finds_most && gw 1 doctor 2>&1 | grep -q "capacity is unknown"'

node_kill 3
check "the lost region's vote goes to another" wait_until 60 vote_in "eu us"
check "its time is up" wait_until 20 gw 1 -q set cluster story spec.failover.evacuateAfter=2s
check "it is evacuated" wait_until 30 is ap evacuated
check "and what was the default may be said" wait_until 20 gw 1 -q set cluster story spec.failover.mode=auto

# The other regions' nodes are told to stand by, which leaves all votes to one.
gw 1 -q --yes cluster remove ap-1 --force --timeout 30s || not_ok "the lost node is removed"
gw 1 -q cluster role eu-1 voter --timeout 60s && gw 1 -q cluster role eu-2 voter --timeout 60s || not_ok "two of one region vote"
for each in us-1 us-2; do gw 1 -q --yes cluster role $each standby --timeout 30s || not_ok "$each stands by"; done
check "the doctor finds a region that has most votes" wait_until 30 finds_most
tap_end
