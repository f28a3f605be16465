#!/usr/bin/env bash
# A client that guesses keys is banned: immediately on one node, and on all nodes once two report
# it. Other clients are unaffected, neverBan takes precedence, an operator can lift a ban, and a
# ban survives a restart.
# threads: workers count failures together, and get the ban list from control.
# quick: bans.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 3 || exit 1
basic | apply 1 >/dev/null
cat >guarded.yaml <<YAML
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {neverBan: [127.0.0.9]}
---
apiVersion: gw/v1
kind: Consumer
metadata: {name: mobile}
spec: {apiKeys: [{id: k1, sha256: $(printf k1-secret | sha256sum | cut -d' ' -f1)}]}
---
apiVersion: gw/v1
kind: Policy
metadata: {name: partners}
spec:
  auth: {apiKey: {}}
  ban: {after: 5}
---
$(route partners /partners | sed 's|service: hello}|service: hello, policies: [partners]}|')
YAML
expect 0 "a Policy that bans clients for wrong keys is applied" gw 1 apply -f guarded.yaml --wait all

from() { # I ADDRESS PATH [curl options]: status
    local url=http://127.0.0.1:${proxy[$1]}$3 client=$2
    shift 3
    curl -s -o body -w '%{http_code}' --max-time 5 --interface "$client" -H 'host: demo.example' "$@" "$url"
}
guess() { for n in {1..5}; do from "$1" "$2" /partners -H "x-api-key: guess-$n" >/dev/null; done; }
gets() { [ "$(from "$2" "$3" "${4:-/hello}" "${@:5}")" = "$1" ]; } # STATUS I ADDRESS [PATH …]
is_banned() { gw "$1" bans -o json | is_true --arg who "$2" --arg by "$3" 'any(.bans[]; .cidr == $who and .by == $by)'; }

check "a guess is refused for what it is" gets 401 1 127.0.0.5 /partners -H 'x-api-key: guess'
guess 1 127.0.0.5
check "the node bans a client after five wrong keys" wait_until 10 gets 403 1 127.0.0.5
check "the response has the reason banned" is_true '.reason == "banned"' body
check "the node lists its local ban" is_banned 1 127.0.0.5/32 node
check "other nodes do not ban a client reported by only one node" gets 200 3 127.0.0.5
guess 2 127.0.0.5
check "two make it the cluster's" wait_until 10 gets 403 3 127.0.0.5
check "with what they saw" eval 'gw 3 bans -o json | is_true "any(.bans[]; .by == \"cluster\" and (.evidence | length) == 2)"'
check "others come in" gets 200 3 127.0.0.6
check "the right key, too" gets 200 1 127.0.0.6 /partners -H 'x-api-key: k1-secret'
catch_up 1
check "it is told as an event" has_event 1 ban banned

for i in 1 2; do guess "$i" 127.0.0.9; done
guess 1 127.0.0.19
check "a client that sent wrong keys later is banned" wait_until 10 gets 403 1 127.0.0.19
check "a client in neverBan is not banned for wrong keys" gets 401 1 127.0.0.9 /partners -H 'x-api-key: guess'
expect 5 "an operator may not ban a range that overlaps neverBan" gw 2 bans add 127.0.0.8/30 --for 1h --reason "by mistake"
says "the error names neverBan" neverBan
expect 0 "an operator bans an address outside neverBan" gw 2 bans add 127.0.0.7 --for 1h --reason "ticket 12"
check "the ban by the operator applies on another node" wait_until 10 gets 403 1 127.0.0.7

node_kill 3
node_start 3
check "bans outlive a restart" wait_until 20 gets 403 3 127.0.0.7
expect 0 "an operator lifts a ban" gw 3 bans rm 127.0.0.5
check "a lifted ban ends on every node, including the one with a local ban" wait_until 10 eval 'gets 200 1 127.0.0.5 && gets 200 2 127.0.0.5 && gets 200 3 127.0.0.5'
expect 4 "what is not there cannot be lifted" gw 1 bans rm 127.0.0.5
expect 0 "a ban ends by itself" gw 1 bans add 127.0.0.8 --for 1s --reason "short"
catch_up 2
check "by a tick" wait_until 15 eval '! is_banned 2 127.0.0.8/32 operator'

# By other numbers, and of clients behind a proxy.
gw 1 patch listener http -p '{"spec": {"trustedProxies": ["127.0.0.1"]}}' >/dev/null
teapot() { route "$1" "/$1" | sed "s|service: hello}|respond: {status: 418}, ban: {status: [418], $2}}|"; echo ---; }
{
    teapot brief 'after: 2, local: 4s, ipv6Prefix: 48'
    teapot wide 'after: 2, for: 5s, local: 0s'
    teapot seldom 'after: 2, window: 1s'
} >teapots.yaml
expect 0 "other answers count" gw 1 apply -f teapots.yaml --wait all
behind() { gets "$1" "$2" 127.0.0.1 "$4" -H "x-forwarded-for: $3"; } # STATUS I CLIENT PATH
behind 418 1 192.0.2.1 /seldom
for n in 1 2; do behind 418 1 "2001:db8:1:$n::1" /brief; done
check "a network is one client" wait_until 10 behind 403 1 2001:db8:1:3::1 /hello
check "and the next another" behind 200 1 2001:db8:2::1 /hello
check "a local ban ends after the time in ban.local" wait_until 15 behind 200 1 2001:db8:1:3::1 /hello
behind 418 1 192.0.2.1 /seldom
for i in 1 1 2 2; do behind 418 "$i" 192.0.2.2 /wide; done
check "the cluster bans" wait_until 10 behind 403 3 192.0.2.2 /hello
check "as long as it is told, too" wait_until 20 behind 200 3 192.0.2.2 /hello
check "what is further apart than the window does not add up" behind 200 1 192.0.2.1 /hello
tap_end
