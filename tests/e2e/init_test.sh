#!/usr/bin/env bash
# gwd --init: the first start, later starts with the same command line, and bad input.
# quick: start with one command
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
export XDG_CONFIG_HOME=$dir/config
nodes=1
node_plan 1
node_plan 2
listen=(--peer "127.0.0.1:${peer[1]}" --admin "127.0.0.1:${admin[1]}" --health "127.0.0.1:${health[1]}")
other=(--peer "127.0.0.1:${peer[2]}" --admin "127.0.0.1:${admin[2]}" --health "127.0.0.1:${health[2]}")

start() {
    "$GW_BIN/gwd" --data-dir "${data[1]}" "$@" >>"${data[1]}.log" 2>&1 &
    pid[1]=$!
}
gwd_at() { timeout -k 1 20 "$GW_BIN/gwd" --data-dir "$@"; }
cluster_id() { gw 1 cluster status -o json | jq -r .clusterId; }
listing() { (cd "$1" 2>/dev/null && find . -type f -exec sha256sum {} + && find . | sort); }
# refused EXIT NAME PATTERN DIRECTORY OPTION...: one line with the next step, and an unchanged directory.
refused() {
    local code=$1 what=$2 pattern=$3 before
    shift 3
    before=$(listing "$1")
    expect "$code" "$what: exit $code" gwd_at "$@"
    says "$what: names the cause and the next step" "$pattern.*next: "
    check "$what: one line" [ "$(grep -cv '^{' "$dir/err")" = 1 ]
    check "$what: the directory is as it was" [ "$(listing "$1")" = "$before" ]
}

# Two processes at once on a new file system.
mkdir -p "${data[1]}/lost+found"
start --init --cluster shop "${listen[@]}"
first=${pid[1]}
start --init --cluster shop "${listen[@]}"
second=${pid[1]}
wait -n -p loser "$first" "$second"
check "of two simultaneous first starts, one exits with 11" [ $? = 11 ]
[ "${loser:-}" = "$first" ] || pid[1]=$first
check "the other one leads a new cluster" wait_until 20 leads 1
id=$(cluster_id)
expect 0 "gwctl finds the node through GW_DATA_DIR" env GW_DATA_DIR="${data[1]}" "$GW_BIN/gwctl" cluster members
host=$(uname -n | cut -d. -f1 | tr '[:upper:]_' '[:lower:]-')
says "the node is named after the host" "$host +default"
expect 0 "a loopback-only node creates a token" gw 1 cluster token create
says "and explains how to let other machines join" 'loopback' 'next: .*--peer HOST:PORT'

# Bad input.
refused 1 "a port in use" "127.0.0.1:${admin[1]}: address already in use" "${data[2]}" --init "${other[@]}" --admin "127.0.0.1:${admin[1]}"
says "the message names the option" '--admin'
refused 1 "one port given twice" "address already in use" "${data[2]}" --init "${other[@]}" --health "127.0.0.1:${peer[2]}"
mkdir "$dir/used"
echo keep >"$dir/used/notes.txt"
refused 11 "a directory with other files" "notes.txt" "$dir/used" --init "${other[@]}"
refused 11 "a path through a file" "cannot create" "$dir/used/notes.txt/data" --init "${other[@]}"
refused 1 "a failure in new parent directories" "in use" "$dir/new/parent/data/" --init "${listen[@]}"
check "the parent directories are removed too" [ ! -e "$dir/new" ]
refused 11 "an empty directory without --init" "no identity" "${data[2]}"
expect 2 "an invalid address: exit 2" gwd_at "${data[2]}" --init --peer :7000
says "the message quotes the value" "invalid --peer ':7000': expected"
printf 'admin: {socket: %s/no/such/admin.sock}\n' "$dir" >"$dir/late.yaml"
expect 10 "a first start fails after the cluster was created" gwd_at "${data[2]}" --init "${other[@]}" --config "$dir/late.yaml" --token-out "$dir/late.token"
check "the new directory is removed" [ ! -e "${data[2]}" ]
check "the new token is removed" [ ! -e "$dir/late.token" ]
expect 0 "a second try with other options works" gwd_at "${data[2]}" --init "${other[@]}" --name two --no-start
refused 11 "another node's directory" "holds node 'two', not 'three'" "${data[2]}" --init --name three

# Without the marker of an interrupted first start, a node's files are never overwritten.
rm "${data[2]}/identity"
refused 11 "a node that lost its identity file" "not empty" "${data[2]}" --init "${other[@]}"
touch "${data[2]}/setup.incomplete" "${data[2]}/node.key.0123456789ab"
expect 0 "an interrupted first start is repeated" gwd_at "${data[2]}" --init "${other[@]}" --name three --no-start
check "its remains are gone" [ -z "$(find "${data[2]}" -name 'setup.*' -o -name 'node.key.*')" ]

if unshare -u true 2>/dev/null; then
    # shellcheck disable=SC2016
    on_host() { unshare -u sh -c 'echo "$0" >/proc/sys/kernel/hostname && exec "$@"' "$1" "$GW_BIN/gwd" --data-dir "$dir/a/named" --init --no-start "${other[@]}"; }
    on_host _Web_01.example.com 2>/dev/null
    check "a host name is made a valid node name" grep -q 'name: "web-01"' "$dir/a/named/gwd.yaml"
    expect 0 "a later change of the host name is accepted" on_host renamed
else
    skip "the default node name" "no UTS namespace can be created here"
fi

# Root ignores file modes, unless it gives up that capability.
unprivileged=()
[ "$(id -u)" != 0 ] || unprivileged=(setpriv --bounding-set '-dac_override,-dac_read_search')
chmod 000 "${data[1]}/admin.sock"
expect 7 "an admin socket that the user may not open: exit 7" env GW_DATA_DIR="${data[1]}" "${unprivileged[@]}" "$GW_BIN/gwctl" get route
says "the message names the socket and the next step" "admin.sock': permission denied" '^next: .*sudo'
chmod 660 "${data[1]}/admin.sock"
expect 6 "no local node: exit 6" env GW_DATA_DIR="$dir/none" "$GW_BIN/gwctl" get route
says "the message says how to start or find one" '^next: .*gwd --init.*GW_DATA_DIR'

# The same command line again.
kill -USR2 "${pid[1]}"
old=${pid[1]}
check "USR2 hands over with --init on the command line" wait_until 20 grep -q 'handed over' "${data[1]}.log"
kill -9 "$old"
wait "$old" 2>/dev/null
pid[1]=$(cat "${data[1]}/lock")
check "the new process leads" wait_until 20 leads 1
node_kill 1
wait_until 10 flock -n "${data[1]}/lock" true
expect 11 "another cluster name: exit 11" gwd_at "${data[1]}" --init --cluster other
says "the message names both" "cluster 'shop', not 'other'"
start --init --cluster shop "${listen[@]}"
wait_until 20 leads 1
check "a restart keeps the cluster" [ "$(cluster_id)" = "$id" ]

# Options that differ from gwd.yaml.
node_kill 1
cat >"${data[1]}/gwd.yaml" <<YAML
# A comment.
node:
  region: default # Another comment.
peer: {listen: '127.0.0.1:${peer[1]}'}
admin: {listen: "127.0.0.1:${admin[1]}"}
YAML
before=$(cat "${data[1]}/gwd.yaml")
expect 1 "a restart with a port in use: exit 1" gwd_at "${data[1]}" --health "127.0.0.1:${admin[1]}"
check "the failed option is not saved" [ "$(cat "${data[1]}/gwd.yaml")" = "$before" ]
start --init --region eu --zone a "${listen[@]}"
in_eu() { gw 1 cluster members 2>/dev/null | grep -qE "$host +eu"; }
check "a new region reaches the membership" wait_until 20 in_eu
check "the options are saved, and comments are kept" diff - "${data[1]}/gwd.yaml" <<YAML
# A comment.
node:
  zone: "a"
  region: "eu" # Another comment.
peer: {advertise: "127.0.0.1:${peer[1]}", listen: '127.0.0.1:${peer[1]}'}
admin: {listen: "127.0.0.1:${admin[1]}"}
health: {listen: "127.0.0.1:${health[1]}"}
YAML
tap_end
