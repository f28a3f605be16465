#!/usr/bin/env bash
# Secret request headers reach the upstream and nothing else, an operator cannot redirect them, and only public files
# of a node are served.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
export XDG_CONFIG_HOME=$dir/config
umask 022
chmod 711 "$dir"
mkdir -p files/www files/closed elsewhere
chmod 700 files/closed
echo page | tee files/www/page files/closed/page elsewhere/page >/dev/null
nodes=1
node_init 1
printf 'log: {level: debug}\nnodeFiles: {directories: [%s]}\n' "$dir/files" >>"${data[1]}/gwd.yaml"
node_start 1
wait_until 15 node_is_up 1 || { not_ok "the node starts"; exit 1; }
port=$(ports 1)
tool_start hear "$port" "$dir/heard"

object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "$@"; }
at_path() { object Route "$1" "match: {path: {prefix: /$1}}, $2"; }
sets() { echo "service: pay, headers: {request: {set: {x-key: $1}}}"; }
gives() { [ "$(fetch 1 "$2" -o body -w '%{http_code}' "${@:3}")" = "$1" ]; }
receives() { # PATH VALUE: as the only x-key
    gives 200 "$1" -d '' -H 'x-key: from-client' && [ "$(grep -a '^x-key' heard | tail -n 1)" = "x-key: $2"$'\r' ] && ! grep -aq from-client heard
}
otto() { "$GW_BIN/gwctl" --context otto "$@"; }

# ---- secret headers ----
token="Bearer hidden-\${host}"
printf '\xef\xbb\xbf%s\r\n' "$token" >token
printf 'hidden-utf16\r\n' | iconv -t UTF-16 >wide
{
    object Listener http 'bind: "127.0.0.1:8080"'
    object Service pay "endpoints: [{name: a, address: '127.0.0.1:$port'}], health: {type: none}"
    object Policy key 'headers: {request: {set: {x-key: {file: token}}}}'
    at_path file 'service: pay, policies: [key]'
    at_path env 'service: pay, headers: {request: {remove: [x-key], add: {x-key: {env: TOKEN}}}}'
    at_path sealed "$(sets "{sealed: '$(gw 1 seal wide)'}")"
    at_path node "$(sets "{nodeFile: $dir/files/closed/token}")"
    at_path page "respond: {body: {nodeFile: $dir/files/www/page}}"
} >all.yaml
export TOKEN=hidden-env
expect 0 "secret headers are applied" gw 1 apply -f all.yaml --wait all
check "a file's value is sent without its BOM and line end" wait_until 10 receives /file "$token"
check "so is a variable's" receives /env hidden-env
check "and a sealed UTF-16 file's" receives /sealed hidden-utf16
expect 0 "the same files are no change" gw 1 diff -f all.yaml
check "TRACE, which is echoed, is refused" gives 405 /file -X TRACE
check "a missing secret fails the request" gives 503 /node -d ''
check "which does not reach the upstream" eval 'grep -aq "^POST /file" heard && ! grep -aq "^POST /node" heard'
check "doctor names the secret" wait_until 10 prints 'x-key.*closed/token.*No such file' gw 1 doctor
echo hidden-node >files/closed/token
check "the node reads the file once it exists" wait_until 15 receives /node hidden-node

# ---- operators ----
"$GW_BIN/gwctl" context import "${data[1]}/admin.yaml" --name founder >/dev/null
"$GW_BIN/gwctl" -q admins create otto --role operator --out otto.yaml >/dev/null
"$GW_BIN/gwctl" context import otto.yaml --name otto >/dev/null
gw 1 export >exported.yaml
expect 0 "an operator applies an export" otto apply -f exported.yaml
expect 7 "but cannot move the endpoint" otto patch service pay -p '{"spec": {"endpoints": [{"name": "a", "address": "127.0.0.1:1"}]}}'
says "and is told which secret prevents it" "secret header 'x-key'" '^next: ask an admin'
expect 7 "nor use an admin's sealed value" otto apply -f <(at_path own "$(sets "{sealed: '$(gw 1 seal token)'}")")
expect 0 "unless it is sealed for the operator" otto apply -f <(at_path own "$(sets "{sealed: '$(gw 1 seal --for otto token)'}")")
expect 0 "an operator sets its own secret" otto apply -f <(at_path own "$(sets '{env: TOKEN}')")

expect 0 "the cluster key is rotated" gw 1 cluster keys rotate
check "secret headers are sealed again" eval 'receives /env hidden-env && receives /own hidden-env'
for command in export 'get all -o json' 'get route file --effective -o json' 'describe route file' 'history -o json' \
    'events -o json' 'explain GET http://demo.example/file -o json'; do
    read -ra words <<<"$command"
    gw 1 "${words[@]}" >>said || not_ok "gwctl $command"
done
is_hidden() { grep -q x-key said && ! grep -rla hidden- said "${data[1]}" "${data[1]}.log"; }
check "no output, log or store has a value" is_hidden

# ---- served files ----
check "a public file is served" gives 200 /page
expect 8 "a file in a closed directory is refused" gw 1 apply -f <(at_path bad "respond: {body: {nodeFile: $dir/files/closed/page}}")
says "with the directory" "files/closed/' is closed"
expect 8 "also as a fallback" gw 1 apply -f <(at_path bad "service: pay, fallback: {respond: {body: {nodeFile: $dir/files/closed/page}}}")
expect 8 "a file outside of the listed directories is refused" gw 1 apply -f <(at_path bad "respond: {body: {nodeFile: $dir/elsewhere/page}}")
chmod 700 files/www
check "a file whose directory is closed later is not served" wait_until 15 gives 503 /page
check "doctor says why" wait_until 10 prints "files/www/' is closed" gw 1 doctor
expect 0 "the stored Route can be applied unchanged" gw 1 apply -f <(at_path page "respond: {body: {nodeFile: $dir/files/www/page}}")
says "with a warning" "files/www/' is closed"
tap_end
