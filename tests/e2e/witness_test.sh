#!/usr/bin/env bash
# Two regions and a witness at a third site, which observes them and serves no traffic. Covers the
# effect of an evacuation on the remaining region, the restoration, and an isolated node.
# long: it waits for verdicts.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
region=(- eu us us)
upstream_start hello
cluster_start 3 || exit 1
object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n' "$@"; }
explained() { gw 1 -o json explain "$1" "$2" | is_true "$3"; }

object Cluster story '{failover: {mode: auto, evacuateAfter: 1h}, dns: {zone: gw.test}}' >auto.yaml
expect 8 "voters in two regions may not fail over by themselves" gw 1 apply -f auto.yaml
says "until there is a witness" 'join a witness at a third site'
gw 1 doctor >out 2>err
says "doctor reports the missing witness" 'two regions and no witness'

dns=127.0.0.1:$(ports 1)
nodes_kill 2 3
printf 'dns: {listen: "%s"}\nentry: {addresses: [127.0.1.2]}\n' "$dns" >>"${data[2]}/gwd.yaml"
echo 'fence: minority' >>"${data[3]}/gwd.yaml"
node_start 2
sed -i -E 's/region: "?us"?/region: third/' "${data[3]}/gwd.yaml"
node_start 3
check "a node moves to a third site" wait_until 30 explained node ap-1 '.region == "third"'
expect 0 "and becomes a witness" gw 1 cluster role ap-1 witness --timeout 30s
expect 0 "now they may" gw 1 apply -f auto.yaml --wait all
check "its site is no region" [ "$(gw 1 region list -o name | xargs)" = "eu us" ]
{
    basic
    object Region eu '{capacity: 20/1s}' Region us '{}' Region third '{}'
    object Route pay '{match: {path: {prefix: /pay}}, service: hello, importance: critical}'
} | sed 's/name: hello-1,/& region: eu,/' >all.yaml
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all
check "nor is it with a Region of its name" [ "$(gw 1 region list -o name | xargs)" = "eu us" ]

is_too_much() { gw 1 region evacuate us --dry-run 2>&1 | grep -q 'the other regions take 20 '; }
tool load "127.0.0.1:${proxy[1]}" demo.example /nowhere 8 0 '' 2400 >/dev/null
# Load is sampled once a second. A few calls that count, 6 a second at most once smoothed, show when the leader knows of all before.
tool load "127.0.0.1:${proxy[1]}" demo.example /hello 1 0 '' 30 >/dev/null
is_sampled() { gw 1 region evacuate us --dry-run >out 2>err; grep -qE '^eu serves [1-9]|the other regions take 20 ' out err; }
wait_until 20 is_sampled
says "what is turned away takes no capacity" '^eu serves [1-9]'
load_start 1 much 20000
check "it has no room for what is too much for the other" wait_until 20 is_too_much
shed() { metric 1 'gw_requests_shed_total{importance="normal"}'; }
check "nothing is shed for that while both are active" [ "$(shed)" = 0 ]
expect 0 "one region goes, by force" gw 1 region evacuate us --force
expect 5 "the other is the last one" gw 1 region evacuate eu --force
check "it sheds what is beyond its capacity" wait_until 20 eval '[ "$(shed)" -gt 50 ]'
check "but nothing critical" [ "$(for _ in $(seq 20); do status_of 1 /pay; echo; done | sort -u)" = 200 ]
load_stop much >/dev/null

# Of three Services one goes out in a region that is on its way back: nothing listens for it, and only there is it called.
{
    object Service two "{health: {type: none}, endpoints: [{name: a, region: us, address: '127.0.0.1:$(ports 1)'}]}"
    object Service three "{endpoints: [{name: a, region: eu, address: '127.0.0.1:${upstream_port[hello]}'}]}"
    object Route two '{match: {path: {prefix: /two}}, service: two}'
} >more.yaml
gw 1 -q apply -f more.yaml --wait all && gw 1 -q region restore us || not_ok "it recovers"
is_sent_away() { ! serves 2 /two && explained region us '.state == "evacuated" and .reason == "failing"'; }
check "one Service that goes out ends a way back" wait_until 20 is_sent_away
gw 1 -q delete route two && gw 1 -q delete service two && gw 1 -q delete service three || not_ok "one Service is left"

node_kill 1
is_rescued() { gw 2 -o json explain region us | is_true '.state == "active" and .reason == "rescued"'; }
check "when the last one dies, the evacuated one takes over" wait_until 30 is_rescued

readyz() { curl -s --max-time 2 "http://127.0.0.1:${health[$1]}/readyz?verbose" -w ' %{http_code}' | xargs | grep -q "$2"; }
named() { tool ask "$dns" gw.test A | sed -n 's/.* A //p'; }
check "a fenced node is ready while there is a quorum" wait_until 10 readyz 3 '200$'
node_pause 2
check "and not without one" wait_until 20 readyz 3 'fence is minority.* 503$'
node_kill 3
node_resume 2
is_long_alone() { curl -s -D - -o /dev/null --unix-socket "${data[2]}/admin.sock" 'http://x/v1/resources/route?consistency=stale' | awk '/^gw-lag/ { lag = $2 + 0 } END { exit lag < 4500 }'; }
check "another one is left alone" wait_until 20 is_long_alone
check "and goes on naming itself while its upstream is well" [ "$(named)" = 127.0.1.2 ]
kill -9 "${upstream_pid[hello]}"
has_withdrawn() { ! serves 2 /hello && [ "$(metric 2 gw_entry_weight)" = 0 ]; }
check "when that fails, too, it withdraws" wait_until 20 has_withdrawn
check "names the one that it does not hear" wait_until 5 eval '[ "$(named)" = 127.0.0.1 ]'
check "and stays ready" readyz 2 '200$'
node_start 3
check "with a quorum it is back" wait_until 30 eval '[ "$(metric 2 gw_entry_weight)" -gt 0 ]'
tap_end
