#!/usr/bin/env bash
# gwd -f: resource files are applied at start and on SIGHUP, only when they changed, and never hold up serving.
# quick: resource files on the gwd command line
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
upstream_start hello
nodes=1
node_plan 1
log=${data[1]}.log
files=$dir/files
mkdir "$files"

start() {
    : >"$log"
    GW_EXTRA_PATH=/extra "$GW_BIN/gwd" --data-dir "${data[1]}" --init --name eu-1 --region eu --peer "127.0.0.1:${peer[1]}" \
        --admin "127.0.0.1:${admin[1]}" --health "127.0.0.1:${health[1]}" -f "$files" -f "$dir/extra.yaml" >>"$log" 2>&1 &
    pid[1]=$!
}
reload() {
    : >"$log"
    kill -HUP "${pid[1]}"
}
logged() { wait_until 30 grep -qE -- "$1" "$log"; }
gauge_is() { [ "$(metric 1 "gw_resource_files_$1")" = "$2" ]; }
settled() { logged 'resource files (applied|unchanged)' && wait_until 10 gauge_is pending 0; }
is_missing() { [ "$(status_of 1 "$1")" = 404 ]; }
new_certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=demo.example \
        -addext subjectAltName=DNS:demo.example -days 90 -keyout "$files/key.pem" -out "$files/chain.pem" 2>/dev/null
}

basic | sed "s/:8080/:${proxy[1]}/" >"$files/basic.yaml"
new_certificate
cat >"$files/certificate.yaml" <<YAML
apiVersion: gw/v1
kind: Certificate
metadata: {name: demo}
spec: {chain: {file: chain.pem}, key: {file: key.pem}}
YAML
route extra "\"\${GW_EXTRA_PATH}\"" >"$dir/extra.yaml"
start
check "a new node serves the files of a directory" wait_until 30 serves 1 /hello
check "and of a second -f, with its variables" serves 1 /extra
expect 0 "a certificate with a secret key is stored" gw 1 get certificate demo
settled

gw 1 --yes delete route extra >/dev/null
node_kill 1
echo '# A comment is not a change.' >>"$files/basic.yaml"
start
check "a restart finds the files unchanged" logged 'resource files unchanged'
check "and does not undo a change made with gwctl" wait_until 10 is_missing /extra

new_certificate
reload
check "SIGHUP applies the files when a file that they refer to changed" wait_until 30 serves 1 /extra
settled

route good /good >"$files/good.yaml"
route bad /bad | sed 's/service:/servce:/' >"$files/bad.yaml"
reload
check "an invalid file is logged with its line" logged 'not applied.*bad\.yaml:4: '
check "a metric shows it" wait_until 10 gauge_is failed 1
gw 1 doctor >"$dir/out" 2>"$dir/err"
says "the doctor reports it" 'bad\.yaml:4: ' 'SIGHUP'
check "the valid file beside it is not applied" is_missing /good
printf 'kind: [\n' >"$files/bad.yaml"
node_kill 1
start
check "a syntax error at start is logged with its line" logged 'not applied.*bad\.yaml:[0-9]+: '
check "the stored configuration is served" wait_until 10 serves 1 /hello
rm "$files/bad.yaml" "$files/good.yaml"
mv "$dir/extra.yaml" "$dir/extra.away"
reload
check "a missing file is logged" logged 'not applied.*extra\.yaml: No such file'
mv "$dir/extra.away" "$dir/extra.yaml"
reload
check "files restored to the applied content are not applied again" logged 'resource files unchanged'
check "and the metric clears" wait_until 10 gauge_is failed 0

# Without a quorum.
gw 1 -q cluster token create --uses 2 >"$dir/token"
nodes=3
for i in 2 3; do node_join "$i" && node_start "$i"; done
expect 0 "two more nodes join" gw 1 cluster wait --healthy --voters 3 --timeout 60s
nodes_kill 1 2 3
route late /late >"$files/late.yaml"
start
check "without a quorum the node serves" wait_until 20 serves 1 /hello
check "and retries the change" logged 'not applied yet; retrying'
check "a metric shows that it is pending" gauge_is pending 1
kill -INT "${pid[1]}"
wait "${pid[1]}"
check "a pending change does not block a shutdown" [ $? = 0 ]
start
node_start 2
check "the change is applied when the quorum returns" wait_until 40 serves 1 /late
settled

: >"$log"
old=${pid[1]}
route handed /handed >"$files/handed.yaml"
kill -USR2 "$old"
check "the new process of a handover applies changed files" wait_until 40 serves 1 /handed
pid[4]=$old
pid[1]=$(cat "${data[1]}/lock")
tap_end
