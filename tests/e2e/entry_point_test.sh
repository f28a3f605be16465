#!/usr/bin/env bash
# The container entry point, deploy/node.sh, without containers: directories stand in for the volumes.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
nodes=3
for i in 1 2 3; do node_plan "$i"; done
mkdir "$dir/bin" "$dir/shared" "$dir/other-shared"

# The script's admin and health ports are fixed. This wrapper replaces them with the test's.
cat >"$dir/bin/gwd" <<'SH'
#!/bin/sh
case " $* " in *" --admin "*) set -- "$@" --admin "127.0.0.1:$ADMIN_PORT" --health "127.0.0.1:$HEALTH_PORT" ;; esac
exec "$GW_BIN/gwd" "$@"
SH
chmod +x "$dir/bin/gwd"

# command_of I VERB [VARIABLE=VALUE...]
command_of() {
    command=(env "PATH=$dir/bin:$PATH" "GW_DATA_DIR=${data[$1]}" "GW_SHARED_DIR=$dir/shared" "GW_NODE=${name[$1]}"
        "GW_REGION=${region[$1]}" "GW_PEER=127.0.0.1:${peer[$1]}" "ADMIN_PORT=${admin[$1]}" "HEALTH_PORT=${health[$1]}"
        "${@:3}" sh "$GW_ROOT/deploy/node.sh" "$2")
}
start() {
    command_of "$@"
    "${command[@]}" >>"${data[$1]}.log" 2>&1 &
    pid[$1]=$!
}
run() {
    command_of "$@"
    timeout -k 1 30 "${command[@]}"
}
lose() {
    node_kill "$1"
    rm -r "${data[$1]}"
    wait_until 20 is_degraded
}
is_degraded() { gw 3 cluster status >/dev/null 2>&1; [ $? = 3 ] && has_leader; }
is_whole() { gw 3 cluster wait --healthy --voters 3 --timeout 60s >/dev/null; }
cluster_of() { gw "$1" cluster status -o json | jq -r '.clusterName + " " + .clusterId'; }

start 2 join
start 3 join GW_ZONE=a GW_METRICS_FROM=127.0.0.0/8
start 1 found GW_CLUSTER=shop
wait_until 30 node_is_up 3
check "nodes that start before the founder wait for its token and join" is_whole
cluster=$(cluster_of 3)
check "GW_CLUSTER names the cluster" [ "${cluster% *}" = shop ]
check "GW_ZONE and GW_METRICS_FROM reach gwd.yaml" [ "$(grep -cE 'zone: "a"|metricsFrom: \[127' "${data[3]}/gwd.yaml")" = 2 ]

lose 1
expect 1 "a founder that lost its volume does not start" run 1 found
says "and says why" 'founded a cluster before' '^next: .*GW_REPLACE'
check "it creates nothing" [ ! -e "${data[1]}" ]
gw 3 -q cluster token create >"$dir/shared/token"
expect 1 "a joiner whose name is taken does not start" run 1 join
says "and names GW_REPLACE" 'eu-1' '^next: .*GW_REPLACE'
start 1 found GW_REPLACE=yes
wait_until 30 node_is_up 1
check "with GW_REPLACE the founder joins" is_whole
check "its own cluster" [ "$(cluster_of 1)" = "$cluster" ]

node_kill 1
"$GW_BIN/gwctl" -q cluster init --data-dir "$dir/other" --name other --region eu --token-out "$dir/other-shared/token"
expect 11 "a token of another cluster: exit 11" run 1 join "GW_SHARED_DIR=$dir/other-shared"
says "with the next step" 'is for another cluster.*next: '
rm "$dir/shared/token"
start 1 join GW_REGION=elsewhere
check "a member restarts without the token" wait_until 30 node_is_up 1
check "and its variables do not override gwd.yaml" grep -q 'region: "eu"' "${data[1]}/gwd.yaml"
tap_end
