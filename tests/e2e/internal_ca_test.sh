#!/usr/bin/env bash
# The internal CA: issuing on every node, renewal, key rotation and backups.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/certs.sh
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
# shellcheck source=tests/lib/expose.sh
. "$GW_ROOT/tests/lib/expose.sh"
upstream_start hello
cluster_start 3 || exit 1
apply 1 --wait all >/dev/null <<YAML
$(basic | sed 's|protocols: \[http/1.1\]|tls: {certificates: [demo]}|')
---
apiVersion: gw/v1
kind: Certificate
metadata: {name: demo}
spec: {hosts: [demo.example], internal: {lifetime: 30d}}
YAML
gw 2 certs root >"$dir/root.pem"
leaf() { openssl s_client -connect "127.0.0.1:${proxy[$1]}" -servername demo.example </dev/null 2>/dev/null | openssl x509 2>/dev/null; }
valid_in() { # NODE DAYS [ROOT]: the node's certificate verifies so many days from now
    leaf "$1" | openssl verify -x509_strict -purpose sslserver -verify_hostname demo.example -CAfile "${3:-$dir/root.pem}" \
        -attime "$(($(date +%s) + $2 * 86400))" >/dev/null 2>&1
}
fails() { ! "$@"; }

for i in 1 2 3; do check "node $i presents a certificate from the internal CA" valid_in "$i" 29; done
check "it lasts no longer than its lifetime" fails valid_in 1 31
check "the cluster's own CA did not sign it" fails valid_in 1 0 "${data[1]}/ca.pem"
expect 0 "certs list shows it" gw 1 certs list
says "as managed, beside the CA with its sealed key" '^demo +managed' '^internal-ca +ok .* sealed '
expect 8 "the CA cannot be deleted while it is needed" gw 1 delete certificate internal-ca --yes
says "and the error says why" 'signs Certificate/demo'
certificate other DNS:other ec -addext basicConstraints=CA:FALSE -addext keyUsage=digitalSignature
expect 8 "nor replaced by a certificate that cannot sign" gw 1 certs set internal-ca --chain "$dir/other.pem" --key "$dir/other.key"
expect 8 "internal needs hosts" gw 1 patch certificate demo -p '{"spec": {"hosts": null}}'

expect 0 "the cluster key is rotated" gw 1 cluster keys rotate --yes --timeout 60s
echo 'correct horse battery' >"$dir/passphrase"
gw 1 cluster keys export "$dir/keys" --passphrase-file "$dir/passphrase" >/dev/null
gw 1 snapshot save "$dir/backup" >/dev/null
check "the CA's key is nowhere in clear text" fails grep -qa 'PRIVATE KEY' "$dir/backup" "${data[1]}.log"
nodes_kill 1 2 3

if command -v faketime >/dev/null && [ -z "${GW_SANITIZED:-}" ]; then
    # Node 1 runs alone, without a quorum, with a wall clock that the test moves.
    library=$(faketime -m -f +0 printenv LD_PRELOAD)
    set_clock() { echo "$1" >"$dir/clock.new" && mv "$dir/clock.new" "$dir/clock"; }
    set_clock +100d
    LD_PRELOAD=$library FAKETIME_TIMESTAMP_FILE=$dir/clock FAKETIME_CACHE_DURATION=1 DONT_FAKE_MONOTONIC=1 node_start 1
    check "a node that was down past expiry starts with a valid certificate" wait_until 20 valid_in 1 100
    check "which expires in its turn" fails valid_in 1 140
    set_clock +121d
    check "a running node renews after two thirds of the lifetime" wait_until 20 valid_in 1 140
    set_clock +0
    check "and again when its clock is set back" wait_until 20 valid_in 1 0
    node_kill 1
else
    skip "renewal" "it needs faketime and a build without sanitizers"
fi

node_plan 4
mapfile -t options < <(node_options 4)
expect 0 "a backup is restored" "$GW_BIN/gwctl" snapshot restore "$dir/backup" "${options[@]}" --keys "$dir/keys" --passphrase-file "$dir/passphrase"
node_start 4
check "and issues certificates under the same root" wait_until 20 valid_in 4 0

certificate own DNS:own ec -addext keyUsage=keyCertSign
wait_until 20 healthy 4
expect 0 "an operator's own CA replaces it" gw 4 certs set internal-ca --chain "$dir/own.pem" --key "$dir/own.key"
check "and signs from then on" wait_until 20 valid_in 4 0 "$dir/own.pem"
tap_end
