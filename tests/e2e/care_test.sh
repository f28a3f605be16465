#!/usr/bin/env bash
# Operating two nodes in two regions: commands addressed to a single node, with and without a
# quorum, and the findings of doctor.
# long: it waits for clients to stay away.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 2 || exit 1
basic | sed 's|\[http/1.1\]|[http/1.1, h2]|' | apply 1 >/dev/null && wait_until 10 all_serve /hello || not_ok "the configuration is served"
finds() { gw 1 doctor >out 2>err; grep -qE "$1" out; }
not() { ! "$@"; }

# For a later doctor check: a breaker opens, and then no requests arrive.
gone=$(ports 1)
apply 1 --wait all >/dev/null <<YAML || not_ok "a service without checks is applied"
apiVersion: gw/v1
kind: Service
metadata: {name: gone}
spec: {endpoints: [{name: gone-1, address: "127.0.0.1:$gone"}], health: {type: none}, breaker: {open: {base: 1s}}}
---
$(route gone /gone | sed 's/service: hello/service: gone/')
YAML
opens() { serves 1 /gone; finds 'service/gone@eu: open, by 1 vote'; }
check "a breaker opens on evidence" wait_until 30 opens

# Drained.
readyz_is() { [ "$(curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.1:${health[$1]}/readyz")" = "$2" ]; }
closes() { fetch "$1" /hello -D - -o /dev/null | grep -qi '^connection: close'; }
audited() { gw 1 events -o json | is_true --arg what "$1" 'any(.events[]; .type == "audit" and .object == $what)'; }
expect 4 "no node of another name is drained" gw 1 drain mars-1
expect 2 "nor whichever answers" "$GW_BIN/gwctl" -e "unix:${data[1]}/admin.sock,unix:${data[2]}/admin.sock" drain
expect 0 "a node is drained from another" gw 1 drain us-1
says "which takes its time" '^us-1 draining$'
check "it is not ready" readyz_is 2 503
check "the one that was asked is" readyz_is 1 200
expect 3 "and knows" gw 1 ready us-1
check "a draining node still serves requests" serves 2 /hello
check "a draining node closes the connection after a response" closes 2
if command -v nghttp >/dev/null; then
    expect 0 "a draining node does not keep an HTTP/2 connection" nghttp -nv -m 300 -H ':authority: demo.example' "http://127.0.0.1:${proxy[2]}/hello"
    says "which is told to go" 'recv GOAWAY'
else
    skip "a draining node does not keep an HTTP/2 connection" "nghttp is not installed"
fi
check "a drain produces an audit event" wait_until 10 audited "POST /v1/drain?node=us-1"
check "doctor reports the drained node" wait_until 10 finds 'next: gwctl undrain us-1'
node_kill 2
node_start 2
check "after a restart it serves" wait_until 30 serves 2 /hello
expect 0 "and is heard" gw 1 cluster wait --healthy --timeout 30s
check "but is drained still" readyz_is 2 503
expect 0 "one can wait until clients stay away" gw 2 drain --wait
says "and is told" '^us-1 drained$'
check "and of nothing else, off a terminal" [ ! -s err ]
expect 0 "it is undrained" gw 1 undrain us-1 --wait
check "and ready" readyz_is 2 200
check "and keeps connections" not closes 2

# Levels of the log.
publishes() { grep -aq '"level":"debug".*"event":"publishing"' "${data[$1]}.log"; }
levels_are() { [ "$(gw 1 log level --node all -o json | jq -r '[.items[] | select(.module == "control") | .level] | join(" ")')" = "$1" ]; }
expect 0 "a module of another node is to say more" gw 1 log level control=debug --node us-1
says "for a while" '^us-1 +control +debug +(9|10)m'
gw 1 -q set route hello priority=1 --wait all
check "and does" wait_until 10 publishes 2
check "there alone" not publishes 1
check "as is listed" levels_are "info debug"
expect 0 "all nodes, for a moment" gw 1 log level control=warn --node all --for 1s
says "each is named" '^eu-1 +control +warn' '^us-1 +control +warn'
check "which ends by itself" wait_until 10 levels_are "info info"
expect 8 "no level of another name" gw 1 log level control=loud
expect 4 "the audit is not silenced" gw 1 log level audit=error
modules() { grep -rhzoE --include='*.c' 'log_event\([^";]*"[a-z_]+"' "$GW_ROOT"/{net,node,raft,store} | tr -d '\n' | tr '\0' '\n' | cut -d'"' -f2; }
check "every other module is known" diff <(modules | sort -u | grep -vx audit) <(gw 1 log level -o json | jq -r '.items[].module' | sort)

# The doctor.
check "a breaker that nothing tries is found" wait_until 40 finds '^warning +service/gone@eu: (half-)?open without evidence'
cp out unprobed
held=$(seq -f 'a%g' 33)
for one in $held; do basic | sed -n '/kind: Service/,/^---/p' | sed "s/{name: hello}/{name: $one}/; 1i apiVersion: gw/v1"; done | apply 1 --wait all >/dev/null
for one in $held; do gw 1 -q breakers close "$one" --reason many --for 1h; done
catch_up 1
check "also among more notices than are told" finds '^warning +service/gone@eu'
says "which are counted" '^and [1-9][0-9]* more'
# shellcheck disable=SC2086 # a name each
gw 1 -q --yes delete service $held
read -ra mend < <(sed -n 's/.*next: gwctl \(set service gone.*\)/\1/p' unprobed)
expect 0 "with a command" gw 1 "${mend[@]}"
check "that mends it" wait_until 30 not finds 'service/gone@eu: .*without evidence'
gw 1 -q --yes delete route gone && gw 1 -q --yes delete service gone
node_join 3 && node_start 3
expect 0 "a third region joins" gw 1 cluster wait --healthy --voters 3 --timeout 60s
check "three voters in three regions are fine" not finds 'voters tolerate|no witness'
expect 0 "it is removed" gw 1 --yes cluster remove ap-1 --timeout 30s
node_kill 3
check "two voters are found" wait_until 10 finds '^notice +cluster: 2 voters tolerate no more failures than 1 would'
says "two regions lack a witness" '^warning +cluster: two regions and no witness' 'next: gwctl cluster token create --role witness'
says "what they can bear is not known" '^notice +region/eu: its capacity is unknown' 'next: gwctl apply -f FILE, with a Region'
{
    printf 'apiVersion: gw/v1\nkind: Region\nmetadata: {name: %s}\nspec: {capacity: %s/1s}\n---\n' eu 100000 us 5
    basic | sed 's/name: hello-1,/name: hello-1, region: eu,/'
} | apply 1 --wait all >/dev/null || not_ok "capacities are declared"
check "until it is declared" not finds 'capacity is unknown'
load_start 1 clients 50000
check "a region that the other could not stand in for" wait_until 30 finds '^warning +region/eu: if it fails, [0-9]+ requests per second go to regions with a capacity of 5$'
check "and not the reverse" not finds 'region/us: if it fails'
load_stop clients >/dev/null

# For a bundle, later: secrets, in their places and out of them.
echo hush-signing >secret
hash=$(printf hush | sha256sum | cut -c1-64)
printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: delicate}\nspec: %s\n' \
    Webhook "{url: 'http://127.0.0.1:$gone/hush-path', secret: {file: secret}}" \
    Consumer "{apiKeys: [{id: k1, sha256: $hash}]}" \
    Route '{match: {headers: [{name: x-door, exact: hush-door}]}, service: hello, headers: {request: {set: {x-key: hush-key}}}}' >delicate.yaml
gw 1 -q apply -f delicate.yaml || not_ok "secrets are applied"
{
    echo hush
    gw 1 -q admins create ann --role viewer
    gw 1 get all -o json | jq -r '.. | objects | .sealed, .sha256 | values'
} >secrets

# Workers beyond a share of time: one that this node alone sees, in a namespace of mounts.
group=$(findmnt -nt cgroup -O cpu -o TARGET | head -n 1)
[ -n "$group" ] || group=$(findmnt -nt cgroup2 -o TARGET | head -n 1)
mkdir share && echo '150000 100000' >share/cpu.max && echo 150000 >share/cpu.cfs_quota_us && echo 100000 >share/cpu.cfs_period_us
warned() { grep -aq "more workers than the control group has CPUs.*$1" "${data[2]}.log"; }
has_three() { grep -aq '"workers change".*"to":3' "${data[2]}.log"; }
if unshare -m mount --bind share "$group" 2>/dev/null; then
    node_kill 2
    unshare -m sh -c 'mount --bind share "$0" && exec "$@"' "$group" "$GW_BIN/gwd" --data-dir "${data[2]}" >>"${data[2]}.log" 2>&1 &
    pid[2]=$!
    wait_until 30 readyz_is 2 200
    check "as many workers as the share has CPUs are fine" not warned ''
    echo 'workers: 3' >>"${data[2]}/gwd.yaml"
    kill -HUP "${pid[2]}"
    check "more are warned of" wait_until 10 warned '"workers":3,"cpus":2'
    echo '300000 100000' >share/cpu.max && echo 300000 >share/cpu.cfs_quota_us
    gw 2 -q ready # the loop that warned has done what it would
    check "and not started" not has_three
    kill -HUP "${pid[2]}"
    check "until the share is raised" wait_until 10 has_three
else
    skip "more workers than CPUs are warned of" "nothing may be mounted here"
fi

# Without a quorum.
node_kill 2
check "one is lost" wait_until 20 finds 'no quorum'
wait_until 20 not has_leader
expect 6 "draining an unreachable node exits 6" gw 1 drain us-1 --timeout 5s
check "the node that got the drain request stays ready" readyz_is 1 200
expect 0 "the remaining node can be drained without a quorum" gw 1 drain
says "the drain output is marked as stale" '^stale: revision ' '^eu-1 draining$'
expect 6 "a level is set where it can be" gw 1 log level peers=debug --node all --timeout 5s
says "log level names the node that does not respond" '^eu-1 +peers +debug' "node 'us-1' does not respond"
expect 0 "a bundle is made" gw 1 debug bundle --out bundle.json
check "with all its parts" is_true '(del(.at, .metrics) | all(.[], .resources[]; type == "object" and .code == null)) and
    .status.health == "no-quorum" and (.metrics | contains("gw_raft_term")) and .resources.webhook.items[0].spec.secret.sealed == "(hidden)"' bundle.json
check "and no secret, sealed, hashed or misplaced" not grep -Ff secrets bundle.json
tap_end
