#!/usr/bin/env bash
# Webhooks: subscribers receive events signed and in order. An unresponsive receiver affects
# nothing else and is retried, and a new leader resumes delivery where the previous one stopped.
# threads: a sender beside control.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 3 || exit 1
basic | apply 1 >/dev/null && wait_until 5 all_serve /hello || not_ok "the configuration is served"
port=$(ports 1)
tool_start hear "$port" "$dir/heard"
hear_pid=$!
trap 'kill $hear_pid 2>/dev/null; cluster_close' EXIT

hook() { # NAME EVENTS [MORE]
    cat <<YAML
apiVersion: gw/v1
kind: Webhook
metadata: {name: $1}
spec:
  url: "http://127.0.0.1:$port/$1?from=gw"
  events: [$2]
  timeout: 1s
  retries: 8
  ${3:-}
YAML
}
echo 'a very secret word' >secret.txt
echo 'Bearer 123' >bearer.txt
expect 8 "an event that nothing is called" gw 1 apply -f <(hook first nothing)
says "is refused with those there are" 'events' 'desired-nodes'
hook first region-state 'secret: {file: secret.txt}
  headers: {authorization: {file: bearer.txt}}' >first.yaml
expect 0 "a Webhook is applied" gw 1 apply -f first.yaml
check "its secrets are not shown" test -z "$(gw 1 get webhook first -o yaml | grep -E 'very|Bearer')"

heard() { grep -ac "$1" heard 2>/dev/null; }
has_heard() { [ "$(heard "$1")" = "${2:-1}" ]; } # how often
gw 1 region evacuate us >/dev/null
check "an event arrives" wait_until 10 has_heard '"type":"region-state"'
check "as a POST to its place" has_heard '^POST /first?from=gw HTTP/1.1'
check "with its headers" has_heard '^authorization: Bearer 123'
check "and what happened" is_true '.object == "region/us" and .value == "evacuated" and .region == "us"' <(grep -a '^{' heard)
at=$(sed -n 's/^gw-signature: t=\([0-9]*\),v1=.*/\1/p' heard)
signature=$(sed -n 's/^gw-signature: t=[0-9]*,v1=\([0-9a-f]*\).*/\1/p' heard)
ours=$({ printf '%s.' "$at"; grep -a '^{' heard | tr -d '\n'; } | openssl dgst -sha256 -hmac 'a very secret word' -r | cut -d' ' -f1)
check "signed with the secret" [ "$signature" = "$ours" ]

# It does not answer, then it refuses, then another node leads.
echo hang >heard.status
hook second '"*"' | expect 0 "another one, for all events" gw 2 apply -f -
begun=$(now_ms)
gw 1 region restore us --force >/dev/null
for i in 1 2 3 4 5 6; do gw 1 -q apply -f - < <(route "r$i" "/r$i") || not_ok "a write while it hangs"; done
check "every node serves while a webhook receiver hangs" all_serve /hello
note "six writes in $(($(now_ms) - begun)) ms"
lead=$(leader)
retried() { [ "$(metric "$lead" gw_webhook_retries_total)" -gt 0 ]; }
check "it is tried again" wait_until 20 retried
node_kill "$lead"
check "another node leads" wait_until 20 has_leader
rm heard.status
for i in 1 2 3 4 5 6; do
    check "write $i is told by the new leader" wait_until 30 grep -aq "\"object\":\"route/r$i\"" heard
done
check "and what the first one was owed" wait_until 30 grep -aq '"value":"active"' heard
order=$(grep -a '^{' heard | jq -r 'select(.type == "config-applied") | .id' | uniq)
check "in order" [ "$order" = "$(sort -n <<<"$order")" ]
tap_end
