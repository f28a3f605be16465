#!/usr/bin/env bash
# Cluster-wide rate limits with two nodes in eu and one in us: `gwctl limits`, per-region limits, a
# region's fixed share and shorter leases. An isolated node admits its region's share, but nothing
# under a strict limit.
# long: it waits for leases, with few requests.
# quick: rate limits.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
name[3]=eu-2 region[3]=eu
upstream_start hello
cluster_start 3 || exit 1
object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n' "$@"; }
limited() { object Route "$1" "{match: {path: {prefix: /$1}}, service: hello, rateLimit: {$2}}"; }
{
    basic | sed 's/name: hello-1,/& region: eu,/'
    object Cluster story '{quotas: {ownership: 4s, grant: 1500ms}}'
    object Consumer mobile '{rateLimit: {rate: 7/1m}}'
    limited spend 'rate: 40/1s, key: route, scope: region'
    limited regional 'rate: 40/1s, key: route, scope: region, strict: true'
    limited lax 'rate: 100/1s'
    limited strict 'rate: 100/1s, strict: true'
    limited own 'rate: 5/1m, key: consumer, scope: node'
} >all.yaml
expect 0 "limits are applied" gw 1 apply --wait all -f all.yaml

shows() { gw "$1" limits -o json "${@:3}" | is_true "def part: .part | rtrimstr(\"%\") | tonumber; $2"; } # I CONDITION OPTION…
check "leases are as the Cluster says" wait_until 30 shows 1 '.leases == {ownershipMs: 4000, grantMs: 1500, changing: false}'
check "a region's limit is dealt out there" wait_until 30 shows 1 \
    '.items[0] | (.owner | startswith("eu-")) and ([.nodes[].name] | sort) == ["eu-1", "eu-2"]' --policy regional
check "and so is the other's" wait_until 30 shows 2 '.items[0].owner == "us-1"' --policy Route/regional
expect 0 "limits are listed" gw 2 limits list
says "each with its numbers" '^POLICY +RATE' '^Route/own +5/1m +5 +node +consumer +- +- +-$' '^Route/regional .* us-1 +us-1: [0-9.]+%$'
check "a Consumer has its own rate" shows 1 '[.items[].rate] == ["7/1m"]' --key mobile
expect 4 "limits exits 4 for an unknown policy" gw 1 limits --policy nobody

# spent EU US: calls a second that each may let through; both are asked for more, at the same time.
spent() {
    tool_start spend "$1" "$1" 3 "127.0.0.1:${proxy[1]}=40" "127.0.0.1:${proxy[3]}=40" >eu.json
    tool spend "$2" "$2" 3 "127.0.0.1:${proxy[2]}=80" >us.json
    wait $!
    note "eu $(cat eu.json) us $(cat us.json)"
    # Two nodes can each admit a request before they hear of the other's.
    is_true -s 'all(.share >= 85 and .peak <= .burst + 2)' eu.json us.json
}
check "each region has the whole of a regional limit, and no more" wait_until 60 spent 40 40

{
    object Cluster story '{quotas: {ownership: 3s, grant: 1s}}'
    object Region eu '{}'
    object Region us '{quotaShare: 20%}'
    limited spend 'rate: 60/1s, key: route'
} >shares.yaml
expect 0 "leases and shares are changed" gw 1 apply --wait all -f shares.yaml
# Demand alone can divide the limit in about the same way, so the share must also hold while eu is idle.
keeps_share() { spent 48 12 && tool spend 12 12 2 "127.0.0.1:${proxy[2]}=80" | is_true '.peak <= .burst + 2'; }
check "a region has its share of the cluster's limit, the other the rest" wait_until 60 keeps_share
check "the new leases come into force" wait_until 40 shows 1 '.leases == {ownershipMs: 3000, grantMs: 1000, changing: false}'

is_granted() { serves 2 /strict && shows 1 'any(.items[0].nodes[]; .name == "us-1" and part > 0)' --policy strict --key 127.0.0.1; }
check "a strict limit is granted, as another node tells of that caller" wait_until 30 is_granted
nodes_kill 1 3
is_alone() { [ "$(status_of 2 /strict)" = 429 ] && shows 2 '.stale and [.items[].nodes[].part | values] == ["0%"]' --policy strict --key 127.0.0.1; }
check "a node that is alone lets nothing of it through" wait_until 30 is_alone
check "of another it has its region's whole share" wait_until 10 shows 2 \
    '[.items[].nodes[].part] | sort == [null, null, "20%"]' --policy lax --key 127.0.0.1
serves_burst() { for _ in {1..20}; do serves 2 /lax || return; done; }
check "and serves that burst at once" serves_burst
check "while the strict one stays shut" is_alone
tap_end
