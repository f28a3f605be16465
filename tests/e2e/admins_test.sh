#!/usr/bin/env bash
# Admin API authorization by role, kind and address; token rotation and revocation; attempts to
# bypass the rules.
# quick: admin API roles.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
export XDG_CONFIG_HOME=$dir/config
upstream_start hello
cluster_start 2 || exit 1
basic | apply 1 >/dev/null || not_ok "the configuration is applied"
"$GW_BIN/gwctl" context import "${data[1]}/admin.yaml" --name founder >/dev/null
far=$(follower) # so that requests are forwarded to the leader, with the client's identity

ask() { # TOKEN METHOD PATH [curl options]: the status; head and body in $dir
    local token=$1 method=$2 path=$3
    shift 3
    curl -s --max-time 5 --path-as-is --cacert "${data[1]}/ca.pem" -D "$dir/head" -o "$dir/body" -w '%{http_code}' \
        -H "authorization: Bearer $token" -X "$method" "$@" "https://127.0.0.1:${admin[$far]}$path"
}
gives() { # STATUS TOKEN METHOD PATH [curl options]
    local wanted=$1 got
    shift
    got=$(ask "$@")
    [ "$got" = "$wanted" ] || { note "$2 $3 gave $got, not $wanted: $(head -c 300 "$dir/body")"; false; }
}
route_json() { printf '{"apiVersion":"gw/v1","kind":"Route","metadata":{"name":"%s"},"spec":{"match":{"path":{"prefix":"/%s"}},"service":"hello"}}' "$1" "$1"; }
admin_json() { printf '{"apiVersion":"gw/v1","kind":"Admin","metadata":{"name":"%s"},"spec":{"role":"admin"}}' "$1"; }

# ---- roles ----
expect 0 "a viewer is made" gw 1 admins create vera --role viewer
viewer=$(cat out)
check "admins create prints only the token" [ "$(wc -w <out)" = 1 ]
expect 5 "creating an Admin that exists is refused" gw 1 admins create vera --role admin
operator=$(gw 1 -q admins create otto --role operator --ttl 1h)
says_role() { gw 1 admins list | grep -Eq "^$1 +$2 "; }
check "both are listed" eval 'says_role vera viewer && says_role otto operator'
check "without a token nothing is told" [ "$(curl -sk --max-time 5 -o body -w '%{http_code}' "https://127.0.0.1:${admin[1]}/v1/cluster/status")" = 401 ]

catch_up "$far"
check "a viewer reads" gives 200 "$viewer" GET /v1/resources/route
check "a viewer may call explain" gives 200 "$viewer" POST /v1/explain -d '{"method":"GET","url":"http://demo.example/hello"}'
check "a viewer may not write" gives 403 "$viewer" PUT /v1/resources/route/vera -d "$(route_json vera)"
check "a viewer may not take a snapshot" gives 403 "$viewer" GET /v1/snapshot
check "an operator writes" gives 200 "$operator" PUT /v1/resources/route/otto -d "$(route_json otto)"
check "updatedBy names the operator that made the change" [ "$(gw 1 get route otto -o json | jq -r .metadata.updatedBy)" = admin:otto ]
check "an operator may not create an Admin" gives 403 "$operator" PUT /v1/resources/admin/otto -d "$(admin_json otto)"
check "an operator may not create an Admin through apply" gives 403 "$operator" POST /v1/apply -d "{\"objects\":[$(admin_json otto)]}"
check "an operator may not create a join token" gives 403 "$operator" POST /v1/cluster/tokens -d '{}'
logs_to() { printf '{"apiVersion":"gw/v1","kind":"Cluster","metadata":{"name":"story"},"spec":{"telemetry":{"accessLog":{"to":"file","file":"%s","format":"%s"}}}}' "$dir/$1" "$2"; }
check "an operator may not set the access log file" gives 403 "$operator" PUT /v1/resources/cluster/story -d "$(logs_to access json)"
logs_to access json | apply 1 >/dev/null
check "an operator may keep the access log file that an admin set" gives 200 "$operator" PUT /v1/resources/cluster/story -d "$(logs_to access text)"
check "an operator may not add a UNIX socket" gives 403 "$operator" PUT /v1/resources/service/otto \
    -d '{"apiVersion":"gw/v1","kind":"Service","metadata":{"name":"otto"},"spec":{"endpoints":[{"name":"e","address":"unix:'"$dir"'/app.sock"}]}}'
check "an operator may not use a nodeFile in a webhook header" gives 403 "$operator" PUT /v1/resources/webhook/otto \
    -d '{"apiVersion":"gw/v1","kind":"Webhook","metadata":{"name":"otto"},"spec":{"url":"http://127.0.0.1:1/","headers":{"a":{"nodeFile":"'"$dir"'/token"}}}}'
gw 1 patch admin otto -p '{"spec": {"kinds": ["Service"]}}' >/dev/null
catch_up "$far"
check "an operator may not write a kind outside its kinds list" gives 403 "$operator" DELETE /v1/resources/route/otto
gw 1 patch admin otto -p '{"spec": {"kinds": null, "sources": ["192.0.2.0/24"]}}' >/dev/null
wait_until 10 gives 403 "$operator" GET /v1/version && ok "an Admin gets 403 from an address outside its sources" || not_ok "an Admin gets 403 from an address outside its sources"

# ---- what was let in once ----
there=https://127.0.0.1:${admin[$far]}
log_in() { # TOKEN: a cookie in the jar
    wait_until 10 gives 201 "$1" POST /v1/dashboard &&
        curl -sk --max-time 5 -c jar -o /dev/null -d "code=$(jq -r .url body | sed 's/.*#//')" "$there/ui/login"
}
cookie_gives() { [ "$(curl -sk --max-time 5 -b jar -o /dev/null -w '%{http_code}' "${@:2}" "$there/v1/version")" = "$1" ]; }
follow() { # NAME PATH [curl options]: what is told in NAME; NAME.over once the node ends it
    { curl -skNf --max-time 100 -o "$1" "${@:3}" "$there$2" && touch "$1.over"; } &
    wait_until 10 test -s "$1"
}
wanda=$(gw 1 -q admins create wanda --role viewer)
gw 1 patch admin wanda -p '{"spec": {"sources": ["127.0.0.1"]}}' >/dev/null
wait_until 10 gives 403 "$wanda" GET /v1/version --interface 127.0.0.2
log_in "$wanda"
check "a browser is let in" cookie_gives 200
check "from its Admin's sources alone" cookie_gives 401 --interface 127.0.0.2
check "she watches" follow watched /v1/watch -H "authorization: Bearer $wanda"
check "and so does her browser" follow lived /v1/live -b jar
route early /early | apply 1 >/dev/null
check "she is told of changes" wait_until 10 grep -q '"early"' watched
gw 1 admins revoke wanda >/dev/null
route late /late | apply 1 >/dev/null
check "both end when she is revoked" wait_until 10 test -e watched.over -a -e lived.over
check "and nothing more was told" [ "$(grep -c '"late"' watched)" = 0 ]
log_in "$(gw 1 -q admins create brief --role viewer --ttl 8s)"
check "a token that ends soon lets a browser in" cookie_gives 200

says_hello() { gw 1 get route hello -o name | grep -q hello; }
# ---- around it ----
for path in /v1/cluster/../cluster/tokens /v1//cluster/tokens /v1/cluster%2Ftokens /V1/cluster/tokens /v1/cluster/tokens/ \
    '/v1/resources/../cluster/tokens' '/v1/explain/../cluster/tokens' '//v1/cluster/tokens' /v1/cluster/tokens%00; do
    case $(ask "$viewer" POST "$path" -d '{}') in 400 | 403 | 404 | 405) ;; *) tricks="${tricks:-} $path" ;; esac
done
check "a viewer cannot gain rights with another spelling of a path" [ -z "${tricks:-}" ] || note "$tricks"
check "a viewer cannot override the method with a header" gives 405 "$viewer" GET /v1/apply -H 'x-http-method-override: POST' -d '{}'
check "a lower-case method is rejected" eval 'case $(ask "$viewer" delete /v1/resources/route/hello) in 400|405|501) ;; *) false ;; esac'
check "a viewer cannot gain rights with identity headers" gives 403 "$viewer" DELETE /v1/resources/route/hello -H 'x-consumer: root' -H 'x-forwarded-for: 127.0.0.1' -H 'gw-actor: socket'
check "the route is still there" says_hello
for token in '' x "$viewer"x "$(printf %s "$viewer" | sha256sum | cut -d' ' -f1)" "$(head -c 3000 /dev/zero | tr '\0' a)" $'a\tactor=socket'; do
    [ "$(ask "$token" GET /v1/version)" = 401 ] || wrong="${wrong:-} $token"
done
check "what is no token is refused" [ -z "${wrong:-}" ] || note "$wrong"
head -c 20000 /dev/zero >large
learns_nothing() { # by one curl, which is faster than tries come back
    local how=(-sk --max-time 5 -o /dev/null -w '%{http_code}\n' --data-binary @large --interface 127.0.0.3)
    [ "$(curl "${how[@]}" --oauth2-bearer guess "$there/v1/explain?[1-30]" \
        --next "${how[@]}" --oauth2-bearer "$viewer" "$there/v1/explain" | tail -n 1)" = 413 ]
}
check "after wrong tokens with large bodies, a valid token also gets 413" wait_until 20 learns_nothing
guess() { # first by one curl, too
    curl -sk --max-time 5 -o /dev/null --oauth2-bearer guess "$there/v1/version?[1-21]" >/dev/null
    [ "$(ask guess GET /v1/version)" = 429 ]
}
check "repeated wrong tokens get 429" wait_until 20 guess
check "the 429 response has Retry-After" grep -qi '^retry-after: 1' head
check "throttled token attempts are counted" [ "$(metric "$far" gw_admin_tokens_limited_total)" -ge 1 ]
as_founder() { "$GW_BIN/gwctl" --context founder -e "https://127.0.0.1:${admin[$far]}" get routes >/dev/null; }
check "a certificate still gets in" as_founder
wait_until 20 gives 200 "$viewer" GET /v1/version && ok "a valid token from the throttled address is accepted again" || not_ok "a valid token from the throttled address is accepted again"

# ---- by gwctl, and the end of a token ----
"$GW_BIN/gwctl" context use founder >/dev/null
expect 0 "a token comes as a context, too" gw 1 admins rotate vera --out vera.yaml
expect 0 "which is imported" "$GW_BIN/gwctl" context import vera.yaml --name vera
expect 0 "and reads" "$GW_BIN/gwctl" --context vera get routes
expect 7 "and no more" "$GW_BIN/gwctl" --context vera delete route hello
gone() { gives 401 "$viewer" GET /v1/version; }
check "her old token is good no more" wait_until 20 gone
expect 0 "she is revoked" gw 1 admins revoke vera
refused() { "$GW_BIN/gwctl" --context vera get routes >/dev/null 2>&1; [ $? = 7 ]; }
check "and gets in nowhere" wait_until 20 refused
expect 0 "a rollback brings no token back" gw 1 rollback --to "$(gw 1 history -o json | jq -r '.items[1].revision')"
check "as it does not" refused

# ---- the last one ----
expect 5 "the founder's certificate is the last admin" gw 1 admins revoke init
says "and the next step is to create another" '^next: gwctl admins create'
boss=$(gw 1 -q admins create boss --role admin)
expect 0 "not any more" gw 1 admins revoke init
founder_refused() { "$GW_BIN/gwctl" --context founder cluster leader >/dev/null 2>&1; [ $? = 7 ]; }
check "so it is good no more" wait_until 20 founder_refused
expect 5 "what ended it cannot be deleted" gw 1 delete admin init --yes
check "so it stays that way" founder_refused
expect 5 "the last Admin stays" gw 1 delete admin boss --yes
says "and it is said how to go on" 'role admin' 'gwctl admins create'
expect 5 "as an admin" gw 1 set admin boss role=viewer
# The requests refused above have used up the allowance for wrong tokens.
check "an Admin with the role admin may take a snapshot" wait_until 40 gives 200 "$boss" GET /v1/snapshot
check "a session ends with the token that began it" wait_until 15 cookie_gives 401

# ---- audit ----
check "a join token is made" gives 201 "$boss" POST /v1/cluster/tokens -d '{}'
tells() { gw 1 events -o json | is_true "any(.events[]; $1)"; }
check "a change event has the actor, the object and the source address" tells '.type == "config-applied" and .object == "route/otto" and .by == "admin:otto" and .from == "127.0.0.1"'
check "an audit event has the actor and the request" tells '.type == "audit" and .by == "admin:boss" and .object == "POST /v1/cluster/tokens"'
check "the log names the Admin of a refused request" wait_until 10 grep -q 'refused to an administrator.*admin:vera' "${data[$far]}.log"
check "the log records a refused snapshot request" wait_until 10 grep -q 'refused to an administrator.*admin:vera.*/v1/snapshot' "${data[$far]}.log"
hash_of() { printf %s "$1" | sha256sum | cut -d' ' -f1; }
apply 1 -q <<YAML
apiVersion: gw/v1
kind: Admin
metadata: {name: tom}
spec: {tokens: [{id: laptop, sha256: $(hash_of one)}, {id: robot, sha256: $(hash_of two)}, {id: phone, sha256: $(hash_of three)}]}
YAML
catch_up "$far"
wait_until 20 gives 403 two GET /v1/snapshot
check "the log names the token of a refused request" wait_until 10 grep -q 'refused to an administrator.*admin:tom.*"token_id":"robot"' "${data[$far]}.log"

apply 1 >/dev/null <<'YAML'
apiVersion: gw/v1
kind: Route
metadata: {name: forged}
spec: {match: {path: {exact: /forged}}, respond: {body: {nodeFile: "/%s%n\e[2J\r\n{\"level\":\"forged\"}"}}}
YAML
ask "$boss" DELETE '/v1/resources/route/%25s%25n%1B%0D%0A%7B%22level%22:%22forged%22%7D' >/dev/null
check "what an administrator says is logged as it is" wait_until 10 grep -qF '%s%n' "${data[1]}.log" "${data[2]}.log"
check "and makes no line of its own, nor moves a terminal" eval '! grep -aP "^.\"level\":\"forged|[\x00-\x1f]" "${data[1]}.log" "${data[2]}.log"'
check "no token stands in what the nodes keep or say" bash -c "! grep -rqaF -e '$viewer' -e '$operator' -e '$boss' ${data[1]} ${data[2]} ${data[1]}.log ${data[2]}.log"
tap_end
