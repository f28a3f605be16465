#!/usr/bin/env bash
# An export reproduces a configuration: with its secrets in a new cluster, and at an earlier revision that is too far
# away for a rollback. The gwctl of stored format 6 cannot prune the objects that its export omits.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 2 || exit 1
object() { printf -- '---\n{apiVersion: gw/v1, kind: %s, metadata: {name: %s, labels: {set: %s}}, spec: {%s}}\n' "$@"; }
exports() { gw "$1" export | cmp -s - "$2"; }

echo 'Bearer hidden' >secret
{
    basic
    object Certificate internal secrets "internal: {}, hosts: [x.test]"
    object Route paid secrets "match: {path: {prefix: /paid}}, service: hello, headers: {request: {set: {x-key: {file: secret}}}}"
} >secrets.yaml
expect 0 "a configuration with the internal CA and a secret header is applied" gw 1 apply -f secrets.yaml
gw 1 export >all.yaml
echo 'correct horse battery' >passphrase
gw 1 -q cluster keys export keys --passphrase-file passphrase

node_init 3
expect 5 "a new node cannot import a key" "$GW_BIN/gwctl" cluster keys import keys --passphrase-file passphrase --data-dir "${data[3]}"
says "and the message names init --keys" 'cluster init --keys'
node_start 3
gw 3 -q cluster wait --healthy --timeout 30s
expect 8 "a cluster with another key rejects the export" gw 3 apply -f all.yaml
says "and names both steps" 'cluster keys export' 'cluster init --keys'
node_kill 3

echo 'wrong horse battery' >wrong
expect 7 "init rejects a wrong passphrase" node_init 4 --keys keys --passphrase-file wrong
expect 0 "a cluster is created with the exported key" node_init 4 --keys keys --passphrase-file passphrase
node_start 4
gw 4 -q cluster wait --healthy --timeout 30s
expect 0 "it accepts the export" gw 4 apply -f all.yaml --wait all
# A secret is sealed again when it is stored.
without_sealed() { sed 's/sealed: .*//'; }
check "and has the same objects" cmp -s <(gw 4 export | without_sealed) <(without_sealed <all.yaml)
expect 0 "with the same secrets" gw 4 diff -f all.yaml
check "it sends the secret header" is_true '.headers["x-key"] == "Bearer hidden"' <(fetch 4 /paid)

# prune NODE SET USER_AGENT: prints the response to a prune with empty input. The gwctl of format 6 sends no User-Agent.
prune() {
    curl -s --unix-socket "${data[$1]}/admin.sock" -H "user-agent:$3" -H 'content-type: application/json' \
        -d '{"objects": []}' "http://gwd/v1/apply?prune=set%3D$2"
}
{
    object Route binary binary "match: {path: {exact: /binary}}, respond: {body: {base64: /9j/}}"
    object Policy relay relay "auth: {forward: {service: hello, relay: false}}"
    object Policy host host "auth: {forward: {service: hello, host: endpoint}}"
    object Policy plain plain "auth: {forward: {service: hello}}"
} | apply 1 >/dev/null
for i in 1 2; do check "node $i refuses the older gwctl's prune of a new value" prints 'would delete Route/binary' prune "$i" binary ''; done
for set in relay host; do check "and of auth.forward.$set" prints "would delete Policy/$set" prune 1 "$set" ''; done
check "the older gwctl prunes what it can export" prints '"deleted"' prune 2 plain ''
check "other clients prune everything" prints '"deleted"' prune 2 binary ' script'

# 9 MiB exceed a transaction in stored form, and 18 MiB also as JSON.
group=$(printf '%030000d' 0)
for count in 300 600; do
    for ((i = 0; i < count; i++)); do object Consumer "c$i" large "groups: [g$group]"; done | apply 4 >/dev/null
    gw 4 export >before.yaml
    gw 4 -q apply --prune -l set=large --yes -f /dev/null
    expect 8 "the prune of $count large objects is too large to roll back" gw 4 rollback
    says "and the message has the way back" '^next: gwctl export --revision [0-9]+ . gwctl apply -f -$'
    gw 4 export --revision "$(sed -n 's/^next: .*--revision \([0-9]*\).*/\1/p' "$dir/err")" | apply 4 >/dev/null
    check "which restores every object" exports 4 before.yaml
done
tap_end
