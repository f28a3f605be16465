#!/usr/bin/env bash
# A node that started alone on loopback gets a peer address and grows to three with gwd --join-token-file.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
nodes=3
for i in 1 2 3; do node_plan "$i"; done

# As a packaged node runs: always with --init.
command_of() {
    command=("$GW_BIN/gwd" --data-dir "${data[$1]}" --init --name "${name[$1]}" --admin "127.0.0.1:${admin[$1]}"
        --health "127.0.0.1:${health[$1]}")
}
start() {
    local node=$1
    shift
    command_of "$node"
    "${command[@]}" "$@" >>"${data[node]}.log" 2>&1 &
    pid[node]=$!
}
run() {
    command_of "$1"
    shift
    timeout -k 1 30 "${command[@]}" "$@"
}
advertises() { gw 1 cluster members -o json 2>/dev/null | grep -qF "\"$1\""; }
certifies() { openssl x509 -in "${data[1]}/node.pem" -noout -ext subjectAltName | grep -qE "IP Address:$1(,|$)"; }
joins_2=(--peer "127.0.0.3:${peer[2]}" --join-token-file "$dir/token")
joins_3=(--peer "127.0.0.4:${peer[3]}" --join-token-file "$dir/token")

start 1 --peer "127.0.0.1:$(ports 1)"
check "a lone node leads" wait_until 20 leads 1
node_kill 1
start 1 --peer "127.0.0.2:${peer[1]}"
wait_until 20 leads 1
expect 0 "a token is created right after a restart with a new --peer" gw 1 cluster token create
says "it names the new address" "'127.0.0.2:${peer[1]}'"
check "a new --peer reaches the membership" wait_until 20 advertises "127.0.0.2:${peer[1]}"
check "and the node's certificate" wait_until 30 certifies 127.0.0.2
node_kill 1
start 1
wait_until 20 leads 1
expect 0 "the node creates a token after a restart without --peer" gw 1 cluster token create --uses 2
cp "$dir/out" "$dir/token"

expect 1 "a missing token file: exit 1" run 3 --join-token-file "$dir/none"
says "the message names the file and the next step" "/none'.*next: .*token create"
check "--init does not found a cluster instead" [ ! -e "${data[3]}" ]

# Node 2 has already founded a cluster of its own.
run 2 --peer "127.0.0.3:${peer[2]}" --no-start 2>/dev/null
expect 11 "a token of another cluster: exit 11" run 2 "${joins_2[@]}"
says "the message names the next step" "is for another cluster.*next: .*move the contents"
mv "${data[2]}" "$dir/old"
start 2 "${joins_2[@]}"
check "with an empty directory it joins" wait_until 30 node_is_up 2

# Node 3 crashes after the cluster accepted it. The leader is paused until the request is saved, to take a copy.
node_pause 1
start 3 "${joins_3[@]}" --wait 60s --no-start
wait_until 20 test -s "${data[3]}/setup.incomplete"
cp -a "${data[3]}" "$dir/crashed"
node_resume 1
wait "${pid[3]}"
check "a third node joins, which uses the token up" [ $? = 0 ]
rm -r "${data[3]}"
expect 1 "a new request with that token is refused" run 3 "${joins_3[@]}"
check "and leaves nothing" [ ! -e "${data[3]}" ]
mv "$dir/crashed" "${data[3]}"
start 3 "${joins_3[@]}"
expect 0 "the interrupted join is resumed, and the cluster has three voters" gw 1 cluster wait --healthy --voters 3 --timeout 60s

restarts() {
    node_kill 2
    start 2 "${joins_2[@]}"
    wait_until 20 node_is_up 2
}
check "a member restarts with a used token" restarts
first_ca=$(sed -n 2p "${data[2]}/ca.pem")
has_dropped_ca() { ! grep -qF "$first_ca" "${data[2]}/ca.pem"; }
gw 1 cluster wait --healthy --timeout 60s >/dev/null
expect 0 "the CA is rotated" gw 1 --yes --timeout 60s cluster certs rotate --ca
check "the member drops the old CA" wait_until 60 has_dropped_ca
check "it restarts with a token of the old CA" restarts
rm "$dir/token"
check "and without the token file" restarts
tap_end
