#!/bin/bash
# members.sh: measures what the size of a cluster costs. Run by `./run bench members`.
#
#     GW_BIN=DIR tests/bench/members.sh [NODES…]
#
# For each size (default: 10 and 100), it joins that many processes on loopback, each on an
# address of its own. It measures the idle cluster for GW_SECONDS (10), applies GW_CHANGES (20)
# changes, kills an endpoint and the leader, and then kills and restarts all nodes. It fails unless
# every node follows each step and at most 7 nodes vote. No figure has a limit.
# On a machine that is too busy for the default Raft timeouts, set GW_RAFT_PROFILE=wan.
# shellcheck disable=SC2015 # `fail` is meant to run when any step of a chain fails
set -u
here=$(cd "$(dirname "$0")" && pwd)
export GW_BIN=${GW_BIN:?GW_BIN names the directory of gwd and gwctl} GW_ROOT=${here%/tests/bench}
# shellcheck source=tests/lib/tap.sh
. "$here/../lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$here/../lib/cluster.sh"
seconds=${GW_SECONDS:-10} changes=${GW_CHANGES:-20}

fail() {
    echo "members: $nodes nodes: $*"
    gw 1 doctor 2>&1 | head -n 20
    exit 1
}
row() { printf '%5s  %-48s %10s %s\n' "$nodes" "$@"; }

node_plan() {
    name[$1]=node-$1 address[$1]=127.0.1.$1 data[$1]=$dir/node-$1
}
node_options() {
    local host=${address[$1]}
    printf '%s\n' --data-dir "${data[$1]}" --name "${name[$1]}" --region eu --peer "$host:${port[0]}" --peer-listen "$host:${port[0]}" \
        --admin "$host:${port[1]}" --health "$host:${port[2]}" --listener "http=$host:${port[3]}"
}

# Prints the numbers of the nodes with this state or role, as node I sees them.
members_that_are() { # I WORD
    gw "$1" cluster status -o json 2>/dev/null |
        jq -r --arg word "$2" '.members[] | select(.state == $word or .role == $word) | .name | ltrimstr("node-")'
}
sees_all() { [ "$(members_that_are "$1" follower | wc -l)" = $((nodes - 1)) ]; }
has_voters() { [ "$(members_that_are 1 voter | wc -l)" = "$1" ]; }
cpu_us() { cat "/proc/${pid[$1]}"/task/*/schedstat | awk '{ ns += $1 } END { printf "%.0f", ns / 1000 }'; }
rss_mb() { awk '/^VmRSS/ { printf "%.1f", $2 / 1024 }' "/proc/${pid[$1]}/status"; }
links() { # I: its established TCP connections; there are no clients at that time
    find "/proc/${pid[$1]}/fd" -lname 'socket:*' -printf '%l\n' | tr -dc '0-9\n' |
        awk 'NR == FNR { own[$1]; next } $4 == "01" && $10 in own { n++ } END { print n + 0 }' - /proc/net/tcp
}
has_links_at_most() { [ "$(links "$1")" -le "$2" ]; }

change() { # I NAME [apply's options]
    gw "$1" apply --timeout 60s "${@:3}" -f - >/dev/null 2>&1 <<<'{"apiVersion":"gw/v1","kind":"Route","metadata":{"name":"probe"},
        "spec":{"match":{"path":{"prefix":"/probe"}},"redirect":{"path":"/'"$2"'"}}}'
}
all_redirect_to() { # NAME: asks the proxy of every running node
    local i urls=()
    for ((i = 1; i <= nodes; i++)); do
        [ -z "${pid[i]}" ] || urls+=(-o /dev/null "http://${address[i]}:${port[3]}/probe")
    done
    [ "$(curl -s --max-time 5 -w '%{redirect_url}\n' "${urls[@]}" | grep -c "/$1\$")" = $((${#urls[@]} / 3)) ]
}

join_all() {
    local i voters=$((nodes >= 7 ? 7 : (nodes - 1) / 2 * 2 + 1)) began
    node_init 1 || fail "could not create the cluster"
    node_start 1
    wait_until 30 healthy 1 || fail "the first node did not start"
    gw 1 apply -f - >/dev/null <<<'{"apiVersion":"gw/v1","kind":"Cluster","metadata":{"name":"story"},
        "spec":{"raft":{"voters":7,"profile":"'"${GW_RAFT_PROFILE:-lan}"'"}}}' &&
        gw 1 apply -f - >/dev/null <<<'{"apiVersion":"gw/v1","kind":"Listener","metadata":{"name":"http"},"spec":{"bind":"127.0.0.1:8080"}}' &&
        gw 1 -q cluster token create --uses "$nodes" >"$dir/token" || fail "could not configure the cluster"
    began=$(now_ms)
    for ((i = 2; i <= nodes; i++)); do
        node_join "$i" || fail "node $i could not join: $(tail -n 3 "${data[i]}.log")"
    done
    for ((i = 2; i <= nodes; i++)); do node_start "$i"; done
    wait_until 300 sees_all 1 && wait_until 300 change 1 joined --wait all && wait_until 300 all_redirect_to joined ||
        fail "not all nodes serve the first change"
    row 'join of all nodes, until all serve' $(($(now_ms) - began)) ms
    wait_until 120 has_voters "$voters" || fail "expected $voters voters"
    row voters "$voters" ''
    leader=$(members_that_are 1 leader)
    follower=$(members_that_are 1 follower | tail -n 1)
    wait_until 30 sees_all "$follower" || fail "node $follower does not see all other nodes"
    # A node dials other standbys while it replays the first 32 joins, and closes those links later.
    [ "$nodes" -le 32 ] || wait_until 60 has_links_at_most "$follower" 14 || fail "a standby keeps links to other standbys"
}

measure_idle() {
    local leader_us follower_us began elapsed_ms
    began=$(now_ms) leader_us=$(cpu_us "$leader") follower_us=$(cpu_us "$follower")
    sleep "$seconds"
    elapsed_ms=$(($(now_ms) - began))
    idle_us_per_s=$((($(cpu_us "$leader") - leader_us) * 1000 / elapsed_ms))
    row 'idle CPU of the leader' $((idle_us_per_s / 1000)) ms/s
    row 'idle CPU of a follower' $((($(cpu_us "$follower") - follower_us) / elapsed_ms)) ms/s
    row 'links of the leader / a follower' "$(links "$leader") / $(links "$follower")" ''
    row 'RSS of the leader / a follower' "$(rss_mb "$leader") / $(rss_mb "$follower")" MB
}

measure_changes() {
    local i began asked leader_us
    began=$(now_ms) leader_us=$(cpu_us "$leader")
    for ((i = 1; i <= changes; i++)); do
        asked=$(now_ms)
        change "$leader" "change-$i" --wait all || fail "change $i failed"
        echo $(($(now_ms) - asked)) >>"$dir/served"
    done
    row 'CPU of the leader per change, less idle' \
        $((($(cpu_us "$leader") - leader_us - idle_us_per_s * ($(now_ms) - began) / 1000) / changes)) us
    all_redirect_to "change-$changes" || fail "not all nodes serve the last change"
    row 'gwctl apply to served on all, median / slowest' "$(median "$dir/served") / $(sort -n "$dir/served" | tail -n 1)" ms
}

all_log() { # EVENT: for the endpoint of measure_verdict, and decided by the cluster
    local i logs=()
    for ((i = 1; i <= nodes; i++)); do logs+=("${data[i]}.log"); done
    [ "$(grep -alE "\"$1\".*\"upstream\":\"pair/[^\"]*:${upstream_port[dying]}\".*\"by\":\"cluster\"" "${logs[@]}" | wc -l)" = "$nodes" ]
}

# There is no traffic, so the verdict rests on the few nodes that check the endpoint.
measure_verdict() {
    local began
    upstream_start dying && upstream_start living || fail "could not start the upstreams"
    apply "$leader" --wait all --timeout 60s >/dev/null <<<'{"apiVersion":"gw/v1","kind":"Service","metadata":{"name":"pair"},
        "spec":{"endpoints":[{"name":"dying","address":"127.0.0.1:'"${upstream_port[dying]}"'"},
                             {"name":"living","address":"127.0.0.1:'"${upstream_port[living]}"'"}]}}' || fail "could not add a Service"
    began=$(now_ms)
    kill "${upstream_pid[dying]}"
    wait_until 120 all_log 'upstream gets no requests' || fail "not all nodes eject a dead endpoint"
    row 'endpoint killed, until all nodes eject it' $(($(now_ms) - began)) ms
}

measure_recovery() {
    local i began
    began=$(now_ms)
    node_kill "$leader"
    wait_until 120 change "$follower" failover && wait_until 120 all_redirect_to failover || fail "no recovery from the leader's death"
    row 'leader killed, until all serve a new change' $(($(now_ms) - began)) ms
    node_start "$leader"
    nodes_kill $(seq "$nodes")
    began=$(now_ms)
    for ((i = 1; i <= nodes; i++)); do node_start "$i"; done
    wait_until 300 change "$follower" restart && wait_until 300 all_redirect_to restart || fail "no recovery from the restart"
    row 'all restarted, until all serve a new change' $(($(now_ms) - began)) ms
    # A voter that is being replaced is demoted only after its successor's promotion.
    wait_until 60 has_voters $((nodes >= 7 ? 7 : (nodes - 1) / 2 * 2 + 1)) || fail "the number of voters has changed"
}

measure() (
    nodes=$1
    cluster_open
    trap 'exec 2>/dev/null; cluster_close' EXIT # bash reports every process that it kills
    mapfile -t port < <(ports 4)
    join_all
    measure_idle
    measure_changes
    measure_verdict
    measure_recovery 2>/dev/null # bash reports every process that it kills
)

[ $# -gt 0 ] || set -- 10 100
printf '%5s  %s\n' nodes measure
for size in "$@"; do
    if ! [[ $size =~ ^[0-9]+$ ]] || [ "$size" -lt 3 ] || [ "$size" -gt 250 ]; then
        echo "members: invalid size '$size': expected 3 to 250 nodes" >&2
        exit 2
    fi
    measure "$size" || exit 1
done
