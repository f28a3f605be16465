#!/usr/bin/env bash
# Files as editors and other tools write them: lists, binary bodies, UTF-16 and CR line endings.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
cluster_start 1 || exit 1
cd "$dir" || exit 1
chmod o+x "$dir"

# As Windows PowerShell redirects output.
as_utf16() { sed 's/$/\r/' | iconv -f UTF-8 -t UTF-16; }
post() { curl -sS --fail-with-body --max-time 20 --unix-socket "${data[1]}/admin.sock" -H 'content-type: application/json' --data-binary "@$1" http://gwd/v1/apply; }
serves_image() { fetch 1 /image | cmp -s - image; }

basic | sed 's,address: ",&http://,' | as_utf16 >basic.yaml
expect 0 "a UTF-16 file with an endpoint URL is applied" gw 1 apply -f basic.yaml
check "and served" wait_until 10 all_serve /hello

{ printf '\xff\xfe\x24\x24{path}'; for byte in $(seq 0 255); do printf '%b' "\\x$(printf %02x "$byte")"; done; } >image
printf '# partners\r192.0.2.1\r127.0.0.1\r' | iconv -f UTF-8 -t UTF-16 >deny.txt
chmod o+r deny.txt
cat >routes.json <<JSON
[
	{"apiVersion": "gw\/v1", "kind": "Route", "metadata": {"name": "image"},
	 "spec": {"match": {"path": {"exact": "/image"}, "methods": ["get"]}, "respond": {"body": {"file": "image"}}}},
	{"apiVersion": "gw/v1", "kind": "Route",
	 "metadata": {"name": "text", "annotations": {"a": "“quoted”", "b": "x\u00a0", "$(printf '%02000d' 1)": "long"}},
	 "spec": {"match": {"path": {"exact": "/text"}}, "respond": {"body": {"inline": "\ud83d\udea7\u0000\u007f\u0085\uffff\r"}}}},
	{"apiVersion": "gw/v1", "kind": "Route", "metadata": {"name": "denied"},
	 "spec": {"match": {"path": {"exact": "/denied"}}, "respond": {}, "addresses": {"denyList": {"nodeFile": "$dir/deny.txt"}}}}
]
JSON
expect 0 "a JSON array is applied" gw 1 apply --wait all -f routes.json
check "a binary body is served byte for byte" serves_image
check "so is text with escapes" [ "$(fetch 1 /text | xxd -p)" = f09f9aa7007fc285efbfbf0d ]
check "a deny list in UTF-16 with CR line endings is enforced" all_serve /denied 403
printf '# partners\r192.0.2.1\r' | iconv -f UTF-8 -t UTF-16 >deny.txt
check "and denies only its addresses" wait_until 20 all_serve /denied

for command in 'export' 'get all -o yaml' 'get all -o json' 'get route -o yaml' 'get route text -o yaml' 'get route image -o json'; do
    read -ra words <<<"$command"
    gw 1 "${words[@]}" >output
    gw 1 apply -f output -o json >result
    check "the output of '$command' is applied and changes nothing" is_true '.changed == false and (.objects | length) > 0' result
done
gw 1 get route -o json | as_utf16 >routes-list.json
gw 1 delete route image >/dev/null
expect 0 "the admin API takes a list" post routes-list.json
check "which restores the binary body" wait_until 10 serves_image

printf 'endpoints:\n\t- a\n' >context.yaml
expect 8 "a context with a syntax error is rejected" env XDG_CONFIG_HOME="$dir" "$GW_BIN/gwctl" context import context.yaml
says "with the line and the cause" 'context\.yaml:2: tab'

printf '\xef\xbb\xbfcorrect horse\r\n' >windows-passphrase
printf 'correct horse' >plain-passphrase
expect 0 "the cluster key is exported" gw 1 cluster keys export keys --passphrase-file windows-passphrase
sed 's/$/ /; G' keys | as_utf16 >keys-16
gw 1 cluster token create 2>err | as_utf16 >"$dir/token"
expect 0 "a join token may be in UTF-16" node_join 2
node_kill 1
rm "${data[1]}/cluster.key"
expect 0 "a byte order mark and CRLF are not part of a passphrase" \
    "$GW_BIN/gwctl" cluster keys import keys-16 --data-dir "${data[1]}" --passphrase-file plain-passphrase

as_utf16 <"${data[1]}/gwd.yaml" >settings && mv settings "${data[1]}/gwd.yaml"
"$GW_BIN/gwd" --data-dir "${data[1]}" --zone b >>"${data[1]}.log" 2>&1 &
pid[1]=$!
check "an option is saved in a gwd.yaml that was in UTF-16" wait_until 15 grep -q 'zone: "b"' "${data[1]}/gwd.yaml"
tap_end
