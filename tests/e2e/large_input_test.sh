#!/usr/bin/env bash
# More than one page and more than one transaction. Large objects keep their number low; tests/bench/import.sh has many.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cluster_start 1 || exit 1
cd "$dir" || exit 1
fault() { echo "$1 $2" >fault; }
fault none 0
python3 "$GW_ROOT/tests/lib/faulty_admin.py" faulty.sock "${data[1]}/admin.sock" fault &
wait_until 20 test -S faulty.sock || exit 1
faulty() { "$GW_BIN/gwctl" -e "unix:$dir/faulty.sock" "$@"; }
revision() { gw 1 get cluster -o json | jq -r .revision; }

object() { printf -- '---\n{apiVersion: gw/v1, kind: %s, metadata: {name: %s, labels: {by: git}}, spec: {%s}}\n' "$@"; }
filler=$(head -c 500000 /dev/zero | tr '\0' x)
{
    for i in {1..34}; do
        object Route "r$i" "match: {path: {prefix: /r$i}}, policies: [p], respond: {body: {inline: $filler}}"
    done
    object Policy p 'timeout: 5s'
    object Listener http 'bind: "127.0.0.1:8080"'
} >large.yaml # 17 MB: just more than a request holds
object Route stale 'match: {path: {prefix: /stale}}, respond: {}' | apply 1 -q
before=$(revision)

# Checks come first.
object Route last 'service: missing' >broken.yaml
expect 8 "a bad reference at the end is found" gw 1 apply -f large.yaml -f broken.yaml
says "with its place" '^broken\.yaml:2:[0-9]+: error: .*missing' 'nothing applied'
object Webhook hook 'url: "http://127.0.0.1:1/", secret: {sealed: AAAA}' >sealed.yaml
expect 8 "so is what only the leader can check" gw 1 apply -f large.yaml -f sealed.yaml
says "with its place" '^sealed\.yaml:2:[0-9]+: error: '
object Webhook hook "url: \"http://127.0.0.1:1/\", secret: {nodeFile: ${data[1]}/gwd.yaml}" >warned.yaml
expect 8 "--strict covers the warnings of the leader" gw 1 apply -f large.yaml -f warned.yaml --strict
says "with their place" '^warned\.yaml:2:[0-9]+: error: '
expect 5 "--if-revision covers what is pruned" gw 1 apply -f large.yaml --prune -l by=git --if-revision $((before - 1))
expect 0 "--dry-run" gw 1 apply -f large.yaml --prune -l by=git --dry-run
says "tells the parts and every object" 'would be applied in [0-9] parts' '^route/r34 created \(dry run\)' '^route/stale deleted'
check "nothing was applied so far" [ "$(revision)" = "$before" ]

# A failure midway.
fault reject 2
expect 1 "the second part fails" faulty apply -f large.yaml --prune -l by=git --request-id job --if-revision "$before"
says "and gwctl says how far it got" 'applying them in [0-9] parts, not atomically' 'part 2 of [0-9] failed, and the 1 before it stay applied'
expect 0 "nothing is pruned yet" gw 1 get route/stale
fault election 0
expect 6 "a lasting loss of quorum is reported" faulty apply -f large.yaml --timeout 6s
fault election 1
expect 0 "the same command completes it, also during an election" \
    faulty apply -f large.yaml --prune -l by=git --request-id job --if-revision "$before" --wait all -o json
check "-o json is one response for all objects" is_true '.parts > 1 and .changed and .revision == .nodes[0].revision and
    (.objects | length == 37 and ([.[].action] | unique) == ["created", "deleted", "unchanged"])' out
check "all is served" serves 1 /r34
expect 4 "and the rest is pruned" gw 1 get route/stale
expect 0 "diff finds nothing" gw 1 diff -f large.yaml --prune -l by=git
fault race 1
expect 5 "--if-revision covers a Listener that is only repeated" faulty apply -f large.yaml --if-revision "$(revision)"
object Route victim 'match: {path: {prefix: /victim}}, respond: {}' >small.yaml
gw 1 apply -f large.yaml -f small.yaml -o json >out
check "a small difference is one transaction" is_true '.parts == 1' out
if [ -z "${GW_SANITIZED:-}" ]; then
    cramped() { (ulimit -d 20000 && gw 1 "$@"); }
    expect 1 "an export without enough memory fails" cramped export
    says "and says so" 'out of memory|cannot read the response'
fi

# Pages. Half of the objects are enough for three.
gw 1 delete -q route r{19..34}
api() { curl -s --max-time 60 --unix-socket "${data[1]}/admin.sock" "http://gwd/v1/resources/$1"; }
check "a client that does not page gets the whole list" is_true '(.items | length) == 19 and (has("continue") | not)' <(api route)
check "maxBytes ends a page" is_true '(.items | length) == 1 and .continue == "route/r1"' <(api 'route?maxBytes=1')
fault write 2
expect 0 "an export during a change" faulty export
cp out export.yaml
check "is of one revision" [ "$(grep -c '^kind: Route' export.yaml)" = 19 ]
expect 4 "although an object was deleted meanwhile" gw 1 get route/victim
fault compacted 2
check "a list starts again if its revision is compacted" [ "$(faulty get route -o name | wc -l)" = 18 ]
fault compacted 0
expect 5 "but not forever" faulty export
for kind in close short half empty newer; do
    fault "$kind" 2
    faulty export >out 2>err
    check "an export whose second page is '$kind' fails and prints nothing" [ $? != 0 -a ! -s out -a -s err ]
done
fault newer 1
expect 2 "diff fails on an object that it cannot decode" faulty diff -f small.yaml
says "and names it" "cannot decode the cluster's 'Route/r[0-9]+': .*fromTheFuture"

# A new cluster of three. 9 MB fit into a request, but not into a log entry, and a follower forwards each part to the leader.
node_kill 1
rm -r "${data[1]}"
cluster_start 3 || exit 1
through=$(follower)
expect 0 "an export applies to an empty cluster, through a follower" gw "$through" apply -f export.yaml --wait all -o json
check "input that only the leader finds too large is split too" is_true '.parts == 2' out
# shellcheck disable=SC2016 # $ in a jq program
check "--wait all covers the last part" is_true '.revision as $last | [.nodes[].revision] == [$last, $last, $last]' out
check "every node serves the first and the last object" eval 'all_serve /r1 && all_serve /r18'
check "and the follower lists the same objects in pages" cmp export.yaml <(gw "$through" export)
tap_end
