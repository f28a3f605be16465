#!/usr/bin/env bash
# apply and expose report a Listener that cannot bind, on whichever node that happens.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/certs.sh
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
# shellcheck source=tests/lib/expose.sh
. "$GW_ROOT/tests/lib/expose.sh"
upstream_start hello
upstream_start squatter
cluster_start 3 || exit 1
busy=127.0.0.1:${upstream_port[squatter]}

before=$(holds 1)
expect 1 "expose fails on a port that is in use" gw 2 expose app.example "127.0.0.1:${upstream_port[hello]}" --listen "$busy"
says "and names node, address and cause" "cannot bind '$busy' on node 'ap-1': address already in use" "nothing was changed" '^next: .*--listen'
check "nothing is left behind" test "$(holds 1)" = "$before"
for i in 1 2 3; do check "node $i is ready again" gw "$i" -q ready; done

# Each node binds the Listener "http" on a port of its own. That of one follower is taken.
victim=$(follower)
upstream_start_at other "127.0.0.1:${proxy[victim]}"
basic >"$dir/basic.yaml"
expect 1 "apply --wait all fails if one follower cannot bind" gw 1 apply -f "$dir/basic.yaml" --wait all
says "and names it" "Listener 'http' cannot bind '127.0.0.1:${proxy[victim]}' on node '${name[victim]}': address already in use" 'the change is stored'
expect 1 "also when the resources are unchanged" gw 1 apply -f "$dir/basic.yaml" --wait all -o json
check "the JSON lists that node alone" is_true "[.failedListeners[] | [.node, .cause]] == [[\"${name[victim]}\", \"bind\"]]" "$dir/out"
expect 0 "a node that is not waited for does not count" gw "$(others "$victim" | head -n 1)" apply -f "$dir/basic.yaml" --wait region
expect 0 "without --wait the change succeeds" gw 1 apply -f "$dir/basic.yaml"
says "with a warning" "^warning: Listener 'http' cannot bind"
route other /other >"$dir/route.yaml"
expect 0 "a change without that Listener succeeds" gw 1 apply -f "$dir/route.yaml" --wait all

kill "${upstream_pid[other]}"
applies() { gw 1 apply -f "$dir/basic.yaml" --wait all >/dev/null 2>&1; }
check "apply succeeds once the port is free" wait_until 20 applies
expect 0 "expose reuses a Listener that the user wrote" gw 2 expose app.example "127.0.0.1:${upstream_port[hello]}" --listen 127.0.0.1:8080
says "without changing it" '^listener/http unchanged' ":${proxy[2]}/$"
check "the printed command uses the port that the node binds" printed_reaches hello
tap_end
