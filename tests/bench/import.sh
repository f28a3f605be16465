#!/bin/bash
# import.sh: export of a large configuration, and apply of that into an empty cluster; `./run bench import` calls it.
#
#     GW_BIN=DIR tests/bench/import.sh [OBJECTS]
#
# Of 200,000 objects by default, 65% are Routes, 15% Consumers, 10% Services and 10% Policies. A Route refers to a Listener,
# a Service and a Policy, and a Policy to a Consumer. Both clusters have one node. It fails if the two exports differ, or if
# the apply shows no progress on a terminal. No time is judged.
set -u
here=$(cd "$(dirname "$0")" && pwd)
export GW_BIN=${GW_BIN:?GW_BIN names the directory of gwd and gwctl} GW_ROOT=${here%/tests/bench}
# shellcheck source=tests/lib/tap.sh
. "$here/../lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$here/../lib/cluster.sh"
total=${1:-200000}

cluster_open
trap 'exec 2>/dev/null; cluster_close' EXIT
cd "$dir" || exit 1
start() { node_init "$1" && node_start "$1" && wait_until 30 gw "$1" ready -q 2>/dev/null; }
step() { # NAME OUTPUT COMMAND…
    local what=$1 output=$2
    shift 2
    /usr/bin/time -o usage -f '%e %U %S %M' "$@" >"$output" || { not_ok "$what"; exit 1; }
    awk -v what="$what" '{ printf "%-28s %8.1f %8.1f %12d\n", what, $1, $2 + $3, $4 / 1024 }' usage
}

awk -v total="$total" '
    function object(kind, name, spec) {
        printf "---\n{apiVersion: gw/v1, kind: %s, metadata: {name: %s, labels: {by: bench}}, spec: {%s}}\n", kind, name, spec
    }
    BEGIN {
        tenth = int(total / 10); consumers = int(total * 0.15)
        for (i = 1; i < total - 2 * tenth - consumers; i++)
            object("Route", "r" i, "match: {hosts: [h" i % 1000 ".example], path: {prefix: /p" i "}, listeners: [http]}, " \
                "service: s" i % tenth ", policies: [p" i % tenth "]")
        for (i = 0; i < tenth; i++) {
            object("Service", "s" i, "endpoints: [{name: e, address: \"127.0.0.1:9\"}], health: {type: none}")
            object("Policy", "p" i, "auth: {apiKey: {}}, authorize: {rules: [{consumers: [c" i "]}]}")
        }
        for (i = 0; i < consumers; i++)
            object("Consumer", "c" i, "groups: [g" i % 100 "]")
        object("Listener", "http", "bind: \"127.0.0.1:8080\"")
    }' >input.yaml

printf '%-28s %8s %8s %12s\n' gwctl 'wall s' 'CPU s' 'resident MB'
start 1 || exit 1
export GWCTL_ENDPOINTS=unix:${data[1]}/admin.sock
step "apply the generated input" out "$GW_BIN/gwctl" apply -q -f input.yaml
step export first.yaml "$GW_BIN/gwctl" export
node_kill 1
start 2 || exit 1
GWCTL_ENDPOINTS=unix:${data[2]}/admin.sock
step "apply into an empty cluster" terminal env TERM=xterm script -qec "'$GW_BIN/gwctl' apply -f first.yaml --wait all >applied" /dev/null
step "apply again" out "$GW_BIN/gwctl" apply -q -f first.yaml
step diff out "$GW_BIN/gwctl" diff -f first.yaml
step "get route" out "$GW_BIN/gwctl" get route
step export second.yaml "$GW_BIN/gwctl" export
note "$(($(wc -c <first.yaml) / 1000000)) MB; $(grep -ao '[0-9]* changes exceed.*parts' terminal)"
check "$total objects are exported" [ "$(grep -c '^kind: ' first.yaml)" = "$total" ]
check "the second cluster has the same" cmp first.yaml second.yaml
check "a terminal shows the progress" grep -qa 'applying part [0-9]* of' terminal
check "its Routes are protected" [ "$(curl -s -o /dev/null -w '%{http_code}' -H 'host: h1.example' "http://127.0.0.1:${proxy[2]}/p1")" = 401 ]
tap_end
