#!/usr/bin/env bash
# A change applied at a follower is served by all three nodes. Applying it again changes nothing.
# threads: runtime configs that change under load.
# quick: configuration changes.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
cluster_start 3 || exit 1

follower=$(follower)
expect 0 "the first configuration is applied at a follower" gw "$follower" apply -f <(basic)
says "a line per object, then the revision and where it is served" '^listener/http created$' '^service/hello created$' \
    '^route/hello created$' '^revision [0-9]+, on [0-9] of 3 nodes in [0-9]+ ms$'
check "all three serve it" wait_until 5 all_serve /hello

for round in 1 2 3 4 5 6 7; do route "new-$round" "/new-$round" | apply "$follower" >/dev/null; done
check "all three serve routes that are added one by one" wait_until 5 all_serve /new-7

# The same again changes nothing.
before=$(gw 1 cluster status -o json | jq -r .revision)
expect 0 "the same file again" gw "$follower" apply -f <(basic) -o json
check "changes nothing and says so" is_true '.changed == false and all(.objects[]; .action == "unchanged")' "$dir/out"
check "makes no new revision" [ "$(gw 1 cluster status -o json | jq -r .revision)" = "$before" ]

# diff tells the same by its exit code.
expect 0 "diff of what is there exits 0" gw "$follower" diff -f <(basic)
expect 1 "diff of what is not exits 1" gw "$follower" diff -f <(route new-1 /elsewhere)
says "and names the object and the values" 'Route/new-1' '/elsewhere'

# What export prints, apply takes, and nothing changes.
gw "$follower" export >"$dir/export.yaml"
expect 0 "what was exported is applied" gw "$follower" apply -f "$dir/export.yaml" -o json
check "and changes nothing" is_true '.changed == false and (.objects | length) == 10' "$dir/out"

expect 0 "a route is deleted at a follower" gw "$follower" delete route new-1
check "and all three answer 404" wait_until 5 all_serve /new-1 404
expect 4 "deleting it again finds nothing" gw "$follower" delete route new-1
check "the three hold the same" wait_until 5 in_sync 1 2 3
tap_end
