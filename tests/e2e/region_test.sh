#!/usr/bin/env bash
# Manual and automatic evacuation and restoration of regions, manual breaker overrides, and the
# findings of doctor.
# threads: verdicts that change what is served.
# quick: regional failover.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
cluster_start 3 || exit 1
basic | apply 1 >/dev/null && wait_until 5 all_serve /hello || not_ok "the configuration is served"

state_of() { gw "${2:-1}" region list -o json 2>/dev/null | jq -r ".regions[] | select(.name == \"$1\") | .state"; }
state_is() { [ "$(state_of "$1" "${3:-1}")" = "$2" ]; }
explained() { gw 1 -o json explain "$1" "$2" | is_true "$3"; }

expect 0 "regions are listed" gw 1 region list
says "all of them take traffic" '^ap  *active' '^eu  *active' '^us  *active'
expect 0 "a dry run of an evacuation succeeds" gw 2 region evacuate us --dry-run
says "the dry run names the regions that would serve, and changes nothing" '^eu serves ' '^ap serves ' '^us active, unchanged'
check "it is active still" state_is us active

expect 0 "a region is evacuated, from any node" gw 2 region evacuate us
says "and said to be" '^us evacuated'
check "every node knows" wait_until 5 state_is us evacuated 3
expect 0 "again is fine" gw 2 region evacuate us
expect 0 "another one too" gw 1 region evacuate ap
expect 5 "the last one never" gw 1 region evacuate eu --force
says "and why" 'no other active region is well' 'next: gwctl region list'
expect 4 "none of another name" gw 1 region drain mars
expect 0 "why it takes none is explained" gw 1 explain region us
says "with the reason" '^reason  *operator'
says "its entry, the votes, the rules and what would change it" '^index  *[0-9]+' '^  *eu-1  *present' 'evacuateAfterMs  *15000' 'penalty  *0' \
    '^nextAt  *-' '^outlook .*gwctl region restore'
expect 4 "none of another name is" gw 1 explain region mars
expect 0 "a node is explained" gw 1 explain node us-1
says "with its place and part" '^region  *us' '^role  *voter'
expect 3 "the doctor sees it" gw 1 doctor
says "and says what to do" 'region/us: takes no traffic \(operator\)' 'next: gwctl explain region us'
expect 0 "a region is restored" gw 1 region restore us --force
catch_up 1
check "at once, by force" state_is us active
expect 0 "a region drains" gw 1 region drain us --over 1m
check "its share falls, until a time that is told" wait_until 10 explained region us '.state == "draining" and .share < 99 and .share > 0 and .nextAt > .since'
gw 1 -q region restore us --force
expect 0 "a short drain is waited for" gw 1 region drain us --over 500ms --wait --timeout 20s
says "to its end" '^us evacuated'
gw 1 -q region restore us --force
expect 0 "the other one step by step" gw 1 region restore ap
says "it recovers" '^ap recovering'

expect 0 "breakers are listed" gw 1 breakers
says "one for each region, closed" '^hello  *ap  *closed' '^hello  *eu  *closed' '^hello  *us  *closed'
expect 2 "to hold one open needs a reason and an end" gw 1 breakers trip hello@us
expect 0 "a breaker is held open" gw 1 breakers trip hello@us --reason maintenance --for 1h
catch_up 1
catch_up 2
expect 0 "and listed so" gw 2 breakers
says "in its region alone" '^hello  *us  *forced-open  *-  *maintenance' '^hello  *eu  *closed'
check "which does not speak against the region" explained region us '.evidence | .servicesOut == 0 and .failingMs == 0'
expect 0 "explain shows the forced breaker" gw 1 explain breaker hello@us
says "explain shows the state, the reason and the outlook of the forced breaker" '^state  *forced-open' '^reason  *maintenance' '^outlook .*operator'
check "a node tells what it does itself, in its own region" explained breaker hello '.local == {node: "eu-1", passPercent: 100, by: "cluster"}'
check "and nothing of another" explained breaker hello@us 'has("local") and .local == null'
expect 4 "explain breaker exits 4 for an unknown region" gw 1 explain breaker hello@mars
expect 4 "explain endpoint exits 4 for an unknown endpoint" gw 1 explain endpoint hello/nobody
expect 4 "breakers trip exits 4 for an unknown service" gw 1 breakers trip nothing --reason x --for 1m
check "one region is not everywhere" explained breaker hello '.openIn == ["us"] and .everywhere == false and .panic.active == false'
gw 1 -q breakers trip hello@ap --reason maintenance --for 1h
check "two of three are" wait_until 5 explained breaker hello '.everywhere'
check "its calls are refused" wait_until 5 eval '! serves 2 /hello'
expect 0 "a breaker is held closed" gw 1 breakers close hello --reason "it is fine" --for 1h
check "and says so" wait_until 5 explained breaker hello@us '.state == "forced-closed"'
check "its calls are served" wait_until 5 all_serve /hello
expect 0 "it is left to itself again" gw 1 breakers reset hello

expect 0 "endpoints are listed" gw 1 health
says "up" '^hello  *[^ ]+  *127.0.0.1:[0-9]+ .* up '
endpoint=$(gw 1 health -o json | jq -r '.items[0] | .service + "/" + .endpoint')
expect 0 "an endpoint is held down" gw 1 health set "$endpoint" down --reason "new disk" --for 1h
catch_up 1
expect 0 "and listed so" gw 1 health -o json
check "from every region" is_true '[.items[] | select(.health == "down" and .reason == "new disk")] | length == 3' "$dir/out"
is_ejected() {
    local labels='{service="hello",endpoint="hello-1",region="eu"}'
    [ "$(metric 1 "gw_endpoint_up$labels")" = 0 ] && [ "$(metric 1 "gw_endpoint_ejections_total$labels")" -ge 1 ]
}
check "and by its name in the metrics" wait_until 10 is_ejected
check "too few are left, and that is explained" explained breaker hello '.panic | .active and .mode == "spill" and .out[0].reason == "new disk" and .out[0].index != null'
expect 0 "it is held up" gw 1 health set "$endpoint" up --reason "disk is in"
check "which ends the panic" wait_until 5 explained breaker hello '.panic.active == false'
gw 1 -q set service hello drain=100ms --wait all
wait_until 10 all_serve /hello
exec {download}<>"/dev/tcp/127.0.0.1/${proxy[2]}" # the response has begun, and the client does not read it
printf 'GET /hello?size=64000000 HTTP/1.1\r\nhost: demo.example\r\n\r\n' >&"$download"
read -r -t 20 _ <&"$download"
expect 0 "it is drained" gw 1 health set "$endpoint" drain --reason "once more"
check "and so kept away" wait_until 5 explained endpoint "$endpoint" '.state == "forced-open" and .reason == "once more" and .health == "draining"'
expect 0 "which the list tells from down" gw 1 health
says "as draining" '^hello .* draining .*once more'
check "no node calls it, though that is a panic" wait_until 10 all_serve /hello 503
is_cut() { [ "$(metric 2 'gw_drain_cuts_total{service="hello"}')" = 1 ]; }
check "what was under way is cut" wait_until 20 is_cut
exec {download}>&-
expect 0 "and left to its checks again" gw 1 health set "$endpoint" auto
check "which ends the drain" wait_until 10 all_serve /hello

# Automatic and manual failback.
failback() { # OF THE CLUSTER, FIELDS OF US
    printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' \
        Cluster story "failover: {failback: $1, evacuateAfter: 1s, cleanFor: 0s, damping: {penalty: 0}}" \
        Service hello "endpoints: [{name: hello-1, address: '127.0.0.1:${upstream_port[hello]}', region: eu}]" \
        Region eu '' Region ap '' Region us "$2" | apply 1 >/dev/null
}
check "a person is to bring regions back" failback manual ''
node_kill 2
check "one that is lost is evacuated" wait_until 40 state_is us evacuated
node_start 2
gw 1 -q cluster wait --healthy --timeout 30s
check "and stays so when it is there again" eval '! wait_until 4 state_is us recovering && state_is us evacuated'
failback manual 'failback: auto'
check "unless it has a rule of its own" wait_until 30 state_is us recovering

# Without a quorum.
nodes_kill 2 3
is_alone() { gw 1 cluster status -o json 2>/dev/null | is_true '.stale == true' >/dev/null; }
wait_until 10 is_alone
for what in "region list" breakers health; do
    expect 0 "$what answers without a quorum" gw 1 $what
    says "and says that it is stale" '^stale: revision '
done
expect 3 "so does the doctor" gw 1 doctor
says "with the worst first" 'critical cluster: no quorum: 1 of 3 voters' 'next: gwctl cluster members'
expect 6 "an order needs one" gw 1 region evacuate us
tap_end
