#!/usr/bin/env bash
# gwctl with two clusters: contexts never mix, the environment variables work, and users' text cannot control a terminal.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
export XDG_CONFIG_HOME=$dir/config
gwctl=$GW_BIN/gwctl
contexts=$XDG_CONFIG_HOME/gwctl
id_of() { sed -n 's/^clusterId: "\(.*\)"/\1/p' "${data[$1]}/admin.yaml"; }
reaches() { [ "$("${@:2}" cluster status -o json | jq -r .clusterId)" = "$(id_of "$1")" ]; } # I COMMAND…

python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
while True: print(s.recv(4096).decode(), flush=True)' "$dir/notify" >"$dir/notified" &
wait_until 20 test -S "$dir/notify" || not_ok "the notification socket is open"
for i in 1 2; do node_init $i || not_ok "cluster $i is created"; done
NOTIFY_SOCKET=$dir/notify node_start 1
node_start 2
for i in 1 2; do wait_until 20 healthy $i || not_ok "cluster $i is healthy"; done
check "NOTIFY_SOCKET is told that the node is ready" wait_until 20 grep -q READY=1 "$dir/notified"
socket_two=unix:${data[2]}/admin.sock

# Both clusters have the same name.
expect 0 "the first context is imported" "$gwctl" context import "${data[1]}/admin.yaml"
check "it is kept below XDG_CONFIG_HOME" test -f "$contexts/default.yaml"
expect 0 "the second context is imported" "$gwctl" context import "${data[2]}/admin.yaml"
two=default-$(id_of 2 | cut -c1-8)
says "under a name of its own" "'$two'"
check "the first still reaches its cluster" reaches 1 "$gwctl" --context default
check "the second is the current one" reaches 2 "$gwctl"
expect 0 "the second is imported again" "$gwctl" context import "${data[2]}/admin.yaml"
says "under the same name" "'$two'"
expect 5 "--name does not replace another cluster's context" "$gwctl" context import "${data[2]}/admin.yaml" --name default
says "and says how to go on" "another cluster" "context rm default"
"$gwctl" context use default
cp "$contexts/default.yaml" "$dir/before.yaml"

expect 2 "--out does not pair a token with another cluster's context" gw 2 admins create ann --role viewer --out "$dir/ann.yaml"
says "and names both clusters" "$(id_of 1).*$(id_of 2)"
expect 4 "no Admin was created" gw 2 get admin ann
expect 0 "--out works through the socket of the context's cluster" gw 1 admins create ann --role viewer --out "$dir/ann.yaml"
expect 0 "another Admin's context is imported" "$gwctl" context import "$dir/ann.yaml"
says "under a name of its own" "'default-ann'" 'context use default$'
expect 5 "--name does not replace another Admin's context" "$gwctl" context import "$dir/ann.yaml" --name default
gw 1 -q admins rotate ann --out "$dir/ann.yaml"
"$gwctl" -q context import "$dir/ann.yaml"
check "a rotated token replaces the old one" cmp "$dir/ann.yaml" "$contexts/default-ann.yaml"
expect 0 "a token file that names no Admin is imported" "$gwctl" context import <(grep -v '^admin:' "$dir/ann.yaml")
check "and the first credentials are intact" cmp "$dir/before.yaml" "$contexts/default.yaml"
"$gwctl" context use default

# Files that hold credentials are not overwritten.
grep -v '^ *"admin":' "$dir/ann.yaml" >"$dir/unnamed.yaml"
jq -r .token "$dir/ann.yaml" >"$dir/ann.token"
cp "${data[1]}/admin.yaml" "${data[1]}/node.key" "${data[1]}/cluster.key" "$dir/"
cp "${data[2]}/admin.yaml" "$dir/foreign.yaml"
echo 'a passphrase that is long enough' >"$dir/passphrase"
gw 1 -q cluster keys export "$dir/exported.key" --passphrase-file "$dir/passphrase"
gw 1 -q admins create cy --role viewer >/dev/null
keeps() { # FILE COMMAND…: the command exits 5 and leaves the file as it was
    cp "$1" "$dir/kept" || return
    "${@:2}" "$1" >"$dir/out" 2>&1
    [ $? = 5 ] && cmp "$1" "$dir/kept"
}
tokens=$(gw 1 get admin cy -o json | jq -c .spec)
for file in ann.yaml unnamed.yaml ann.token admin.yaml foreign.yaml node.key cluster.key exported.key; do
    check "admins create keeps $file" keeps "$dir/$file" gw 1 admins create dy --role viewer --out
    check "admins rotate keeps $file" keeps "$dir/$file" gw 1 admins rotate cy --out
    check "debug bundle keeps $file" keeps "$dir/$file" gw 1 debug bundle --out
    check "snapshot save keeps $file" keeps "$dir/$file" gw 1 snapshot save
done
expect 1 "--out in a missing directory fails" gw 1 admins rotate cy --out "$dir/missing/cy.yaml"
expect 1 "--out with a directory fails" gw 1 admins rotate cy --out "$dir"
expect 4 "no Admin was created by these" gw 1 get admin dy
check "and no token was replaced" test "$tokens" = "$(gw 1 get admin cy -o json | jq -c .spec)"
expect 0 "a file that names no Admin is renewed for the token's Admin" gw 1 admins rotate ann --out "$dir/unnamed.yaml"
expect 0 "a file with an ended token is renewed" gw 1 admins rotate ann --out "$dir/ann.yaml"
expect 0 "--out fills an empty file" gw 1 admins rotate cy --out "$(mktemp -p "$dir")"
check "--out writes to a pipe" is_true '.admin == "cy"' <(gw 1 admins rotate cy --out /dev/fd/1)
gw 1 admins rotate cy --out /dev/fd/1 >"$dir/cy.yaml"
check "--out writes only the context to redirected standard output" is_true '.admin == "cy"' "$dir/cy.yaml"

# A context gets no endpoint that can never work.
for endpoint in https://bob:S3CRET@127.0.0.1:1 https://127.0.0.1 https://127.0.0.1:0 https://127.0.0.1:1/v1 'https://a?b:1' https:// http://127.0.0.1:1; do
    expect 2 "import rejects -e $endpoint" "$gwctl" context import "${data[1]}/admin.yaml" -e "$endpoint"
    sed "s|^endpoints:.*|endpoints: ['$endpoint']|" "${data[1]}/admin.yaml" >"$dir/bad.yaml"
    expect 8 "and the same endpoint in the file" "$gwctl" context import "$dir/bad.yaml"
done
check "the working context is intact" cmp "$dir/before.yaml" "$contexts/default.yaml"
(umask 077 && cp "$dir/bad.yaml" "$contexts/bad.yaml")
expect 8 "--out does not copy such an endpoint" gw 1 --context bad admins create dy --role viewer --out "$dir/dy.yaml"
expect 4 "and creates no Admin" gw 1 get admin dy
expect 0 "-e replaces an invalid endpoint of the file" "$gwctl" context import "$dir/bad.yaml" --name bad -e 'https://[::1]:1/, https://localhost:1'
"$gwctl" context use default

# Errors do not show passwords.
hides() { # COMMAND…: fails without printing the password
    ! "$@" >"$dir/out" 2>&1 && ! grep S3CRET "$dir/out"
}
long=$(printf 'S3CRET%.0s' {1..200})
for password in S3CRET S3CRET/S3CRET 'S3CRET#S3CRET' 'S3CRET S3CRET' S3CRET,S3CRET 'S3CRET"S3CRET' "$long"; do
    url=https://bob:$password@127.0.0.1:1
    shown="the password '${password:0:13}'"
    check "-e hides $shown" hides "$gwctl" --timeout 100ms -v -e "$url" get route
    check "GWCTL_ENDPOINTS hides $shown" hides env GWCTL_ENDPOINTS="$url" "$gwctl" --timeout 100ms get route -o json
    check "context import hides $shown" hides "$gwctl" context import "$dir/bad.yaml" --name bad -e "$url"
    check "expose hides $shown" hides gw 1 expose a.test "$url" --dry-run
    check "expose without a scheme hides $shown" hides gw 1 expose a.test "${url#*//}" --dry-run
    check "an unknown command hides $shown" hides "$gwctl" "$url"
done
check "explain hides a password" hides gw 1 explain GET http://bob:S3CRET@127.0.0.1:1/
check "also in JSON" hides gw 1 explain GET 'http://bob:S3CRET S3CRET@127.0.0.1:1/' -o json
check "which stays valid" is_true '.detail | test("bob:[*]+@127")' "$dir/out"

expect 0 "the other cluster's CA is rotated" gw 2 cluster certs rotate --ca --yes
check "which leaves the current context alone" cmp "$dir/before.yaml" "$contexts/default.yaml"
expect 2 "a named context and another cluster's socket are refused" env GWCTL_ENDPOINTS="$socket_two" "$gwctl" --context default apply -f \
    <(echo '{apiVersion: gw/v1, kind: Policy, metadata: {name: stray}}')
says "with both clusters" "$(id_of 2).*$(id_of 1)"
expect 4 "and nothing was written" gw 2 get policy stray
check "a named context and its own socket work" reaches 1 gw 1 --context default
expect 2 "an empty --context is refused" "$gwctl" --context '' cluster status
expect 2 "an empty --endpoint is refused" "$gwctl" -e '' cluster status
chmod 644 "$contexts/default.yaml"
expect 7 "an unusable current context does not fall back to the local node" env GW_DATA_DIR="${data[2]}" "$gwctl" cluster status
says "and the cause is named" "chmod 600"
chmod 600 "$contexts/default.yaml"

# Environment variables.
"$gwctl" -q context import "${data[2]}/admin.yaml"
check "a renewed certificate replaces the old one" cmp "${data[2]}/admin.yaml" "$contexts/$two.yaml"
check "GWCTL_CONTEXT selects a context" reaches 1 env GWCTL_CONTEXT=default "$gwctl"
check "--context overrides it" reaches 2 env GWCTL_CONTEXT=default "$gwctl" --context "$two"
check "GWCTL_ENDPOINTS selects a node" reaches 1 env GWCTL_ENDPOINTS="unix:${data[1]}/admin.sock" "$gwctl"
check "GW_DATA_DIR selects the local node, and empty variables count as unset" \
    reaches 1 env XDG_CONFIG_HOME="$dir/none" GWCTL_CONTEXT= GWCTL_ENDPOINTS= GW_DATA_DIR="${data[1]}" "$gwctl"
check "GWCTL_OUTPUT selects the format" prints '^clusterId: ' env GWCTL_OUTPUT=yaml "$gwctl" cluster status
expect 0 "NO_COLOR is accepted" env NO_COLOR=1 "$gwctl" cluster status
check "and the output has no escape sequence" test "$(grep -c $'\e' "$dir/out")" = 0

"$gwctl" -q context import "$dir/ann.yaml" --name ann
token=$(gw 1 admins create bob --role admin -q)
expect 7 "a viewer cannot create a join token" "$gwctl" cluster token create
for form in '%s' '%s\n' '%s\r\n'; do
    # shellcheck disable=SC2059
    (umask 077 && printf "$form" "$token" >"$dir/bob")
    expect 0 "GWCTL_TOKEN_FILE replaces the context's token ($form)" env GWCTL_TOKEN_FILE="$dir/bob" "$gwctl" cluster token create
done
expect 4 "a missing GWCTL_TOKEN_FILE is an error" env GWCTL_TOKEN_FILE="$dir/missing" "$gwctl" --context default cluster status
says "that names the file" "$dir/missing"

echo '{apiVersion: gw/v1, kind: Policy, metadata: {name: p}, spec: {timeout: 1s}}' | apply 1 >/dev/null
EDITOR='sed -i s/1s/2s/' gw 1 -q edit policy p
check "EDITOR edits an object" prints 'timeout: 2s' gw 1 get policy p -o yaml
VISUAL='sed -i s/2s/3s/' EDITOR=false gw 1 -q edit policy p
check "VISUAL takes precedence" prints 'timeout: 3s' gw 1 get policy p -o yaml

# Control characters: ESC, CR, LF, the C1 character CSI and a right-to-left override.
text=$'fix\e[31m\rx\xc2\x9b\xe2\x80\xae\n99 forged'
policy() { jq -an --arg text "$1" '{apiVersion: "gw/v1", kind: "Policy", metadata: {name: "p", annotations: {note: $text}}}'; }
is_escaped() { # COMMAND…: prints the text, but none of its control characters
    "$@" >"$dir/out" 2>&1
    grep -q 'u001b.*u009b.*u202e.*forged' "$dir/out" && ! grep -qaP '\e|\r|\xc2\x9b|\xe2\x80\xae|^99 forged' "$dir/out"
}
policy "$text" | apply 1 -m "$text" >/dev/null
gw 1 -q bans add 192.0.2.7 --for 1h --reason "$text" >/dev/null
for command in history events bans 'history -o json' 'history -o yaml' 'get policy p -o yaml' export; do
    read -ra words <<<"$command"
    LC_ALL=C check "$command escapes control characters" is_escaped gw 1 "${words[@]}"
done
LC_ALL=C check "diff escapes them" is_escaped gw 1 diff -f <(policy other)
LC_ALL=C check "an error in a file escapes them" is_escaped gw 1 validate -f <(policy x | jq -a --arg text "$text" '.spec[$text] = 1')
LC_ALL=C check "an error about an argument escapes them" is_escaped gw 1 get "$text"
# shellcheck disable=SC2016 # $ in a jq program
check "JSON output keeps the text" is_true --arg text "$text" '.metadata.annotations.note == $text' <(gw 1 get policy p -o json)
check "and so does an export" prints 'policy/p unchanged' gw 1 apply -f <(gw 1 export)
tap_end
