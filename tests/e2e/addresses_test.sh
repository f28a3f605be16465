#!/usr/bin/env bash
# Client address rules: allowed and denied prefixes, and a list of 100,000 prefixes read from a
# file.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 1 || exit 1
basic | apply 1 >/dev/null
{
    echo "# seen last night"
    for a in {1..250}; do for b in {1..200}; do echo "198.$((a % 100 + 100)).$a.$b"; echo "2001:db8:$a:$b::/64"; done; done
    echo "127.0.0.3   # loopback, for the sake of this story"
} >listed.txt
cat >policy.yaml <<'YAML'
apiVersion: gw/v1
kind: Policy
metadata: {name: neighbours}
spec: {addresses: {deny: [127.0.0.8/30]}}
---
apiVersion: gw/v1
kind: Policy
metadata: {name: listed}
spec: {addresses: {denyList: {file: listed.txt}}}
YAML
expect 0 "a list of $(grep -c '^[0-9]' listed.txt) prefixes is taken" gw 1 apply -f policy.yaml
route() { # POLICIES
    cat <<YAML
apiVersion: gw/v1
kind: Route
metadata: {name: hello}
spec: {match: {hosts: [demo.example], path: {prefix: /hello}}, service: hello, policies: [$1]}
YAML
}
route "neighbours, listed" | gw 1 -q apply -f - --wait all || not_ok "the route asks both"
from() { curl -s -o answer -w '%{http_code}' --max-time 5 --interface "$1" -H 'host: demo.example' "http://127.0.0.1:${proxy[1]}/hello"; }
check "an address that is on no list gets 200" wait_until 10 eval '[ "$(from 127.0.0.1)" = 200 ]'
check "an address in a denied prefix gets 403" [ "$(from 127.0.0.10)" = 403 ]
check "an address on the deny list gets 403" [ "$(from 127.0.0.3)" = 403 ]
check "the response has the reason address_denied" is_true '.reason == "address_denied"' answer
counted() { curl -s "http://127.0.0.1:${health[1]}/metrics" | grep -q '^gw_http_errors_total{route="hello",reason="address_denied"} [1-9]'; }
check "the denied request is counted" wait_until 5 counted
foreseen() { gw 1 explain GET http://demo.example/hello "${@:2}" | grep -qx "result  *$1"; }
check "explain predicts 403 for a denied address" foreseen '403 address_denied by Policy/listed' --from 127.0.0.3
check "explain predicts that an allowed address is proxied" foreseen proxy --from 127.0.0.20
check "explain without --from names the policies that depend on the address" foreseen "proxy, if Policy/neighbours allows the client's address (--from) and if Policy/listed .*"
expect 8 "explain rejects an invalid --from" gw 1 explain GET http://demo.example/hello --from nowhere
gw 1 -q bans add 127.0.0.20 --reason story --for 1h
check "it foresees a ban" wait_until 10 foreseen '403 banned' --from 127.0.0.20
echo "198.51.100.300" >>listed.txt
expect 8 "a line that is no prefix is refused" gw 1 apply -f policy.yaml
check "with its number" grep -q "line $(wc -l <listed.txt) is neither an address nor a prefix" err
tap_end
