#!/usr/bin/env bash
# From the released version to this one, with the real programs: a rolling upgrade under load, finalize, and a backup.
# alone: it compiles the released version.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/certs.sh
. "$GW_ROOT/tests/lib/certs.sh"
# shellcheck source=tests/lib/released.sh
. "$GW_ROOT/tests/lib/released.sh"
if ! released_is_available; then
    skip "upgrade from the released version" "commit $released_commit is not in this clone"
    exit 0
fi
cluster_open
if ! old=$(released_build 2>"$dir/build.log"); then
    not_ok "the released version builds"
    tail -n 20 "$dir/build.log"
    exit 1
fi
# This moves XDG_CACHE_HOME, where the build finds libraft, so it comes after the build.
# shellcheck source=tests/lib/expose.sh
. "$GW_ROOT/tests/lib/expose.sh"
upstream_start hello
hello=127.0.0.1:${upstream_port[hello]}

old_gw() { "$old/gwctl" -e "unix:${data[$1]}/admin.sock" "${@:2}"; }
# Each node has its own copy of gwd, which is replaced in place.
install_gwd() { cp "$2/gwd" "$dir/gwd-$1.new" && mv "$dir/gwd-$1.new" "$dir/gwd-$1"; }
start_released() {
    install_gwd "$1" "$old"
    "$dir/gwd-$1" --data-dir "${data[$1]}" >>"${data[$1]}.log" 2>&1 &
    pid[$1]=$!
}
has_new_process() {
    local holder
    holder=$(cat "${data[$1]}/lock") && [ -n "$holder" ] && [ "$holder" != "${pid[$1]}" ] && pid[$1]=$holder
}
upgrade_node() {
    install_gwd "$1" "$GW_BIN"
    kill -USR2 "${pid[$1]}"
    wait_until 60 has_new_process "$1" && wait_until 60 healthy "$1"
}
make_leader() { leads "$1" || { gw "$1" cluster transfer "${name[$1]}" >/dev/null 2>&1; leads "$1"; }; }
upgrade_says() { gw "$1" cluster upgrade -o json | is_true "$2"; }

nodes=3
for i in 1 2 3; do
    node_plan "$i"
    mapfile -t options < <(node_options "$i")
    secure[i]=$(ports 1)
    options+=(--listener "https=127.0.0.1:${secure[i]}")
    if [ "$i" = 1 ]; then
        "$old/gwctl" cluster init "${options[@]}" --token-out "$dir/token"
    else
        "$old/gwctl" cluster join "${options[@]}" --token-file "$dir/token" --wait 30s
    fi >>"${data[i]}.log" 2>&1
    start_released "$i"
    wait_until 30 node_is_up "$i"
done
expect 0 "a cluster of the released version is healthy" old_gw 1 cluster wait --healthy --voters 3 --timeout 60s
certificate demo DNS:demo.example
cat >"$dir/released.yaml" <<YAML
$(basic)
---
$(api_key_policy keys)
---
apiVersion: gw/v1
kind: Route
metadata: {name: private}
spec: {match: {hosts: [demo.example], path: {prefix: /private}}, service: hello, policies: [keys]}
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: demo}
spec: {chain: {file: demo.pem}, key: {file: demo.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: https}
spec: {bind: "127.0.0.1:8443", tls: {certificates: [demo]}}
---
{apiVersion: gw/v1, kind: Route, metadata: {name: unmatchable}, spec: {match: {path: {exact: "/a?x=1"}}, service: hello}}
---
{apiVersion: gw/v1, kind: Route, metadata: {name: office}, spec: {match: {path: {prefix: /büro}}, respond: {status: 403}}}
YAML
expect 0 "it stores a configuration with TLS and authentication" old_gw 1 apply -f "$dir/released.yaml" --wait all
serves_configuration() {
    [ "$(status_of "$1" /private)" = 401 ] &&
        curl -sf --noproxy '*' --max-time 5 -o /dev/null --cacert "$dir/demo.pem" --resolve "demo.example:${secure[$1]}:127.0.0.1" \
            "https://demo.example:${secure[$1]}/hello"
}
old_gw 1 export >"$dir/export"
exports_the_same() { gw "$1" export | cmp -s - "$dir/export"; }
check "the new gwctl exports from a released node" exports_the_same 1
echo 'correct horse battery' >"$dir/passphrase"
old_gw 1 cluster keys export "$dir/keys" --passphrase-file "$dir/passphrase" >/dev/null
expect 0 "and saves a backup" old_gw 1 snapshot save "$dir/backup"

for i in 1 2 3; do load_start "$i" "node$i" 10000; done
check "the first node is upgraded in place" upgrade_node 1
check "it reads what the released version stored" exports_the_same 1
expose_tls() { gw "$1" expose new.example "$hello" --tls internal --listen 127.0.0.1:8443 --http-listen 127.0.0.1:8080; }
check "a released node leads" wait_until 30 make_leader 2
expect 0 "expose works through a released node" gw 2 expose plain.example "$hello" --listen 127.0.0.1:8080
expect 8 "a released leader rejects the new fields" expose_tls 1
says "as unknown" httpsRedirects
expect 8 "and a secret header" gw 1 patch route hello -p "{\"spec\": {\"headers\": {\"request\": {\"set\":
    {\"x-key\": {\"nodeFile\": \"$dir/secret\"}}}}}}"
check "the upgraded node leads" wait_until 30 make_leader 1
expect 8 "it refuses the new fields in a mixed cluster" expose_tls 2
says "by name" 'spec.httpsRedirects needs stored format 7' 'spec.internal needs stored format 7' 'gwctl cluster upgrade finalize'
cat >"$dir/newer.yaml" <<YAML
{apiVersion: gw/v1, kind: Service, metadata: {name: local},
 spec: {bufferRequests: true, endpoints: [{name: a, address: "unix:$dir/app.sock", region: eu}]}}
---
{apiVersion: gw/v1, kind: Route, metadata: {name: local},
 spec: {match: {hosts: [local.example]}, service: local, cors: {origins: ["https://a.example", "https://*.a.example"]}}}
YAML
expect 8 "it refuses new values of old fields" gw 1 apply -f "$dir/newer.yaml"
says "by their paths" 'spec.bufferRequests needs stored format 7' 'spec.endpoints.0..address needs stored format 7' \
    'spec.cors.origins.1. needs stored format 7'
echo 'Bearer hidden' >"$dir/secret"
cat >"$dir/protected.yaml" <<YAML
{apiVersion: gw/v1, kind: Listener, metadata: {name: guarded}, spec: {bind: "127.0.0.1:$(ports 1)", regions: [eu], mandatoryPolicies: [keys]}}
---
{apiVersion: gw/v1, kind: Route, metadata: {name: paid}, spec: {match: {listeners: [http], path: {prefix: /paid}}, service: hello,
 policies: [keys], auth: {}, overridesAuth: true, headers: {request: {set: {x-key: {file: secret}}}}}}
YAML
expect 8 "it refuses what a released node would not enforce" gw 1 apply -f "$dir/protected.yaml"
says "by its paths" 'spec.mandatoryPolicies needs stored format 7' 'spec.overridesAuth needs stored format 7' \
    'spec.headers.request.set.* needs stored format 7'
route mixed /mixed >"$dir/mixed.yaml"
expect 0 "the released gwctl writes through the upgraded node" old_gw 1 apply -f "$dir/mixed.yaml" --wait all
check "both versions hold the same state" wait_until 20 in_sync 1 2 3
expect 5 "finalize is refused while released nodes remain" gw 1 cluster upgrade finalize --yes

for i in 2 3; do check "node $i is upgraded in place" upgrade_node "$i"; done
check "all nodes read format 7 and store format 6" wait_until 20 upgrade_says 1 '.storedFormat == 6 and all(.members[]; .format >= 7)'
expect 8 "the new fields are still refused" expose_tls 3
finalize() { gw 1 cluster upgrade finalize --yes >/dev/null 2>&1; }
check "the upgrade is finalized" wait_until 20 finalize
expect 0 "the new fields are accepted" expose_tls 3
check "and the internal CA's certificate is served" printed_reaches hello
expect 0 "so are the new values" gw 1 apply -f "$dir/newer.yaml" -f "$dir/protected.yaml" --wait all
for i in 1 2 3; do
    check "node $i sends the secret header" is_true '.headers["x-key"] == "Bearer hidden"' <(fetch "$i" /paid)
    check "node $i redirects to its own HTTPS port" responds "308 https://new.example:${secure[i]}/" "${proxy[i]}" new.example /
    check "node $i serves the released configuration" serves_configuration "$i"
    load_stop "node$i" >"$dir/load"
    note "$(cat "$dir/load")"
    check "no request to node $i failed" is_true '.requests > 0 and .failures == 0' "$dir/load"
done

expect 5 "the released gwctl cannot prune what its export omits" old_gw 2 apply -f "$dir/export" --prune -l '!keep' --dry-run
says "and names the remedy" 'would delete' 'as new as the nodes'

check "a stored rule with non-ASCII text is enforced" [ "$(status_of 1 /b%C3%BCro)" = 403 ]
check "doctor lists a stored rule that cannot match" prints 'warning +route/unmatchable: spec.match.path.exact' gw 1 doctor
expect 0 "it can be applied unchanged" gw 1 apply -f "$dir/export"
says "with a warning" 'warning: Route/unmatchable'
expect 8 "but not with --strict" gw 1 apply --strict -f "$dir/export"
expect 0 "it can be patched" gw 1 patch route unmatchable -p '{"spec": {"timeout": "3s"}}'
says "with a warning" 'warning: Route/unmatchable'
gw 1 -q delete route unmatchable --yes
expect 8 "it cannot be created again" gw 1 apply -f "$dir/export"
expect 0 "but its deletion can be rolled back" gw 1 rollback route unmatchable
says "with a warning" 'warning: Route/unmatchable'

node_plan 4
mapfile -t options < <(node_options 4)
secure[4]=$(ports 1)
expect 0 "the released version's backup is restored" "$GW_BIN/gwctl" snapshot restore "$dir/backup" "${options[@]}" \
    --listener "https=127.0.0.1:${secure[4]}" --keys "$dir/keys" --passphrase-file "$dir/passphrase"
says "with a warning" 'warning: Route/unmatchable'
node_start 4
check "and served, with its key and its authentication" wait_until 30 serves_configuration 4
check "with every resource unchanged" wait_until 20 exports_the_same 4
check "and doctor lists the rule that cannot match" prints 'warning +route/unmatchable' gw 4 doctor
tap_end
