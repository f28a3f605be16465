#!/usr/bin/env bash
# Runs the commands of each page of docs/runbooks as they are written, in the situation that the
# page describes.
# long: it runs every runbook.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
. "$GW_ROOT/tests/lib/pages.sh"
cluster_open
# Two regions and a witness at a third site. No name can be derived from a region or from another name.
name=(- paris ohio arbiter lyon) region=(- west east neutral west)
witness=3
all_serve() { # PATH: every gateway that runs
    local i
    for i in 1 2 4; do [ -z "${pid[$i]:-}" ] || serves "$i" "$1" || return 1; done
}
is_witness() { gw 1 cluster members -o json | is_true 'any(.members[]; .name == "arbiter" and .role == "witness")'; }
has_own_identity() { # I: what a page left in the directory, before node_start rewrites gwd.yaml
    grep -qw "${name[$1]}" "${data[$1]}/identity" && grep -q "region: \"${region[$1]}\"" "${data[$1]}/gwd.yaml" &&
        grep -q "advertise: \"${address[$1]}:${peer[$1]}\"" "${data[$1]}/gwd.yaml"
}
pages_open runbooks "$GW_ROOT"/docs/runbooks/*.md
cd "$dir" || exit 1
upstream_start hello
nodes=3

# --- what pages take for granted: machines with a gwd each, one of which the operator is at ---
on() {
    here=$1 NODE=${name[$1]} REGION=${region[$1]} DIR=${data[$1]} PEER=${address[$1]}:${peer[$1]} GWD=$dir/program-$1/gwd
}
gwctl() { gw "$here" "$@"; }
is_over() { ! kill -0 "$1" 2>/dev/null; }
systemctl() {
    case $1 in
    start) node_start "$here" && wait_until 15 node_is_up "$here" ;;
    stop) kill -TERM "${pid[$here]}" 2>/dev/null; wait_until 15 is_over "${pid[$here]}"; pid[here]= ;;
    esac
}
# All nodes are on one machine, so each needs its own ports, however its gwd.yaml was written.
node_start() {
    local i=$1
    has_own_identity "$i" || return 1
    cat >"${data[i]}/gwd.yaml" <<YAML
node: {name: "${name[i]}", region: "${region[i]}"}
peer: {listen: "${address[i]}:${peer[i]}", advertise: "${address[i]}:${peer[i]}"}
admin: {listen: "127.0.0.1:${admin[i]}"}
health: {listen: "127.0.0.1:${health[i]}"}
listeners: {http: "127.0.0.1:${proxy[i]}", secure: "127.0.0.1:${secure[i]}"}
store: {minFree: 24MiB}
drain: {delay: 10ms}
YAML
    "$dir/program-$i/gwd" --data-dir "${data[i]}" >>"${data[i]}.log" 2>&1 &
    pid[i]=$!
}
declare -a secure
for i in 1 2 3 4; do
    secure[i]=$(ports 1)
    mkdir "program-$i"
    cp "$GW_BIN/../tests/lib/gwd-previous" "program-$i/gwd"
done
cp "$GW_BIN/gwd" program-4/gwd # it comes after the upgrade

# --- a cluster of the version before, under an authority of its own, the fourth node with a small disk ---
has_disk=1
small_disk 4 "a small disk" 96M >"$dir/small" || has_disk=
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ca.key -out ca.pem -subj "/CN=story" -days 30 \
    -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign 2>/dev/null
touch index
cat >ca.cnf <<CNF
[ca]
default_ca = story
[story]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = any
x509_extensions = node
[any]
commonName = supplied
[node]
keyUsage = critical,digitalSignature
extendedKeyUsage = serverAuth,clientAuth
subjectAltName = \$ENV::ALT
CNF
expired() { # FILE ALT: FILE.pem for FILE.key, good for the year 2024
    openssl req -new -key "$1.key" -subj "/CN=expired" -out csr &&
        ALT=$2 openssl ca -batch -notext -config ca.cnf -cert ca.pem -keyfile ca.key -in csr -out "$1.pem" \
            -startdate 20240101000000Z -enddate 20250101000000Z 2>ca.err || not_ok "$(cat ca.err)"
}
new=$GW_BIN
mkdir old
ln -s "$new/../tests/lib/gwctl-previous" old/gwctl
tool() { "$new/../tests/lib/$1" "${@:2}"; }
GW_BIN=$dir/old
node_init 1 --ca-cert ca.pem --ca-key ca.key || not_ok "found a cluster"
GW_BIN=$new
node_start 1
wait_until 15 node_is_up 1 || not_ok "the first node starts"
for i in 2 3; do
    [ "$i" != "$witness" ] || gw 1 cluster token create --role witness >"$dir/token"
    GW_BIN=$dir/old node_join "$i" || not_ok "node $i joins"
    node_start "$i"
done
gw 1 cluster wait --healthy --voters 3 --timeout 60s >/dev/null || { not_ok "the cluster becomes healthy"; exit 1; }
certificate shop DNS:localhost
expired shop DNS:localhost
{
    cat <<YAML
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec: {failover: {cleanFor: 0s, steps: [50%], stepTime: 1s}, raft: {replaceAfter: 10m}}
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: shop}
spec: {chain: {file: shop.pem}, key: {file: shop.key}}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: secure}
spec: {bind: "127.0.0.1:8443", tls: {certificates: [shop]}}
---
YAML
    basic
} >all.yaml
expect 0 "the configuration is applied" gw 1 apply -f all.yaml --wait all
lap() { note "$SECONDS s: $1"; }

lap "rolling upgrade"
on 1
page 0 rolling-upgrade-before
for i in 1 2 3; do
    on "$i"
    NEW=$dir/gwd.new
    cp "$new/gwd" "$NEW"
    page 0 rolling-upgrade-node
    pid[i]=$(cat "$DIR/lock")
done
page 0 rolling-upgrade-look
page 0 rolling-upgrade-finalize
page 3 first # the doctor sees the certificate of a later page

lap "scale out"
node_plan 4
on 1
page 0 scale-out-token
on 4
page 0 scale-out-join
nodes=4
page 0 scale-out-over
check "the new node serves" wait_until 10 serves 4 /hello

lap "region lost"
node_kill 2
on 2
here=1 # the operator is elsewhere
page 0 region-lost-look
page 0 region-lost-evacuate
gone() { ! gw 1 cluster status >/dev/null; }
wait_until 10 gone
page 3 region-lost-quorum
check "the others serve" all_serve /hello
node_start 2
page 0 region-back-look
page 0 region-back-restore
is_active() { gw 1 region list -o json | is_true '.regions[] | select(.name == "east") | .state == "active"'; }
wait_until 20 is_active
page 0 region-back-over

lap "expired certificates"
on 1
CERTIFICATE=shop HOST=localhost PORT=${secure[4]}
page 3 expired-certificate-look
certificate new DNS:localhost
page 0 expired-certificate-set
is_shown() { openssl s_client -connect "$HOST:$PORT" -servername "$HOST" </dev/null 2>/dev/null | openssl x509 -noout -checkend 0 >/dev/null; }
wait_until 10 is_shown
page 0 expired-certificate-over
check "clients see the new one" [ "$(cat out)" = "$(openssl x509 -in new.pem -noout -enddate)" ]

on 2
systemctl stop gwd
expired "$DIR/node" "$(openssl x509 -in "$DIR/node.pem" -noout -ext subjectAltName | tail -n 1 | sed 's/^ *//; s/IP Address/IP/')"
systemctl start gwd
check "a node whose certificate has expired serves" wait_until 5 serves 2 /hello
page 1 expired-certificate-node
here=1
check "and has no part in the cluster" wait_until 10 gone
page 0 expired-certificate-token
on 2
page 0 expired-certificate-join
page 0 expired-certificate-joined

lap "disk full"
if [ -n "$has_disk" ]; then
    disk_leave 4 0
    on 4
    is_halted() { [ "$(metric 4 gw_member_halted)" = 1 ]; }
    padding=$(head -c 4000 /dev/zero | tr '\0' x)
    for n in $(seq 100); do
        for k in 0 1 2 3 4 5 6 7 8 9; do
            printf -- '---\n%s\n' "$(route "large-$k" "/large-$n-$k")" | sed "s/^metadata: {\(.*\)}\$/metadata: {\1, annotations: {why: $padding}}/"
        done | apply 1 >/dev/null
        is_halted && break
    done
    note "after $n writes"
    check "its member halts" wait_until 10 is_halted
    check "it serves" serves 4 /hello
    here=1
    wait_until 10 gone
    page 3 disk-full-look
    page 0 disk-full-find
    FILE=$(awk 'NR > 2 && /fill/ { print $2; exit }' out)
    check "the file that takes the room is found" [ -f "$FILE" ]
    page 0 disk-full-free
    page 0 disk-full-over
else
    for block in look find free over; do page_skip "disk-full-$block" "$(sed 's/^skip [^:]*: //' small)"; done
fi

lap "no leader"
on 1
route hello /wrong | apply 1 --wait all >/dev/null
check "a change is wrong" [ "$(status_of 1 /hello)" = 404 ]
page 0 restore-rollback
check "and undone" wait_until 5 all_serve /hello
catch_up 2
gw 2 snapshot save story.gwsnap >/dev/null # not of the machine that will restore it
echo correct horse battery >passphrase
gwctl cluster keys export story.keys --passphrase-file passphrase >/dev/null 2>&1
nodes_kill 2 3 4
leaderless() { gw 1 cluster status 2>/dev/null | grep -q '^leader  *none'; }
check "there is no leader" wait_until 20 leaderless
page 3 no-leader-look
check "traffic is served" all_serve /hello
for i in 2 3 4; do
    on "$i"
    page 0 no-leader-start
done
page 0 no-leader-network
page 0 no-leader-over

lap "lost majority"
nodes_kill 2 3 4
on 1
page 0 lost-majority-inspect
page 0 lost-majority-recover
for i in 2 3 4; do
    on "$i"
    page 0 lost-majority-join
done
page 0 lost-majority-over
check "the witness is a witness again" wait_until 30 is_witness
check "all serve" wait_until 10 all_serve /hello

lap "restore"
nodes_kill 1 2 3 4
SNAPSHOT=story.gwsnap KEYS=story.keys PASSPHRASE=passphrase
on 1
rm -r "$DIR" # this machine has lost its disk
page 0 restore-inspect
page 0 restore-first
check "the first one serves" wait_until 10 serves 1 /hello
on 2
page 0 restore-join
on 1
page 0 restore-witness
on "$witness"
page 0 restore-join
page 0 restore-over
check "the witness is a witness again" wait_until 30 is_witness
check "all serve" wait_until 10 all_serve /hello
lap "the end"
pages_done
pages_are_tested
for file in "$GW_ROOT"/docs/runbooks/*.md; do
    file=${file##*/}
    [ "$file" = README.md ] || grep -qF "($file)" "$GW_ROOT/docs/runbooks/README.md" || not_ok "$file is in the index"
done
tap_end
