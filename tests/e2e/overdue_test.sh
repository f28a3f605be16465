#!/usr/bin/env bash
# A node cannot renew a certificate that is about to expire. doctor reports this on every node.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
cd "$dir" || exit 1
openssl() { faketime -f -100d openssl "$@"; }
certificate ca DNS:story ec -days 800 -addext keyUsage=critical,keyCertSign,cRLSign
nodes=2
node_init 1 --ca-cert ca.pem --ca-key ca.key && node_start 1 && wait_until 15 node_is_up 1 && node_join 2 || exit 1

signed node ca "$(openssl x509 -in "${data[2]}/node.pem" -noout -ext subjectAltName | tail -n 1 | sed 's/^ *//; s/IP Address/IP/g')" -days 105
cp node.pem node.key "${data[2]}"
mkdir -p "${data[2]}/node.key.next/in-the-way"
node_start 2
is_found() { gw "$1" doctor 2>&1 | grep -q "node/${name[2]}: .*not renewed, and expires in 4 days"; }
check "the node finds it itself" wait_until 30 is_found 2
check "and so does another" wait_until 30 is_found 1

rm -r "${data[2]}/node.key.next"
check "once it can renew, that is over" wait_until 90 eval '! is_found 1'
tap_end
