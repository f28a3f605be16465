#!/bin/sh
# The entry point of a node's container (gw-node in the image): creates the node on the first start, then runs gwd.
#
#   gw-node found      the first node: creates the cluster and writes a join token to /shared/token
#   gw-node join       any other node: joins with the token in /shared/token, and waits up to a minute for it
#   gw-node example    not a node: applies the example to the node whose data directory is mounted, unless it has routes
#
#   GW_REGION          the node's region (required)
#   GW_NODE            the node's name (default: the host name)
#   GW_ZONE            the node's zone
#   GW_CLUSTER         found: the cluster's name (default: quorumgate)
#   GW_PEER            HOST:PORT that other nodes connect to (default: the node's name, port 7000)
#   GW_METRICS_FROM    networks that may read /metrics, such as "10.0.0.0/8, 192.168.0.0/16"
#   GW_REPLACE         if not empty, a node that lost its data replaces the member of the same name
#   GW_DATA_DIR        the data directory (default: /var/lib/quorumgate)
#   GW_SHARED_DIR      the directory that the nodes share (default: /shared)
#
# The variables that describe the node apply only to an empty data directory. After that, gwd.yaml holds the settings.
set -eu
data=${GW_DATA_DIR:-/var/lib/quorumgate} shared=${GW_SHARED_DIR:-/shared}

say() { printf 'gw-node: %s\n' "$*" >&2; }

# As PID 1, a shell would not exit on SIGTERM while it waits for a command in the foreground.
child=
trap 'exit 143' TERM
trap 'exit 130' INT
trap '[ -z "$child" ] || kill "$child" 2>/dev/null || :' EXIT
await() {
    "$@" &
    child=$!
    status=0
    wait "$child" || status=$?
    child=
    return "$status"
}

fail() { # STATUS CAUSE NEXT
    say "$2"
    printf 'next: %s\n' "$3" >&2
    exit "$1"
}

# A separate step before the start, because the founder's marker and gwd.yaml are written in between.
create() { # OPTION...
    [ -n "${GW_REGION:-}" ] || fail 2 "GW_REGION is not set" "set it to the node's region, such as eu"
    await gwd --data-dir "$data" --no-start ${GW_NODE:+--name "$GW_NODE"} --region "$GW_REGION" \
        ${GW_ZONE:+--zone "$GW_ZONE"} --peer "${GW_PEER:-${GW_NODE:-$(hostname)}:7000}" --admin :7001 --health :7002 "$@" ||
        fail $? "the node was not created" "correct the error above; if this node lost its volume, start it once with GW_REPLACE=yes"
    if [ -n "${GW_METRICS_FROM:-}" ]; then
        sed -i "s|^health: {listen: \(.*\)}\$|health: {listen: \1, metricsFrom: [$GW_METRICS_FROM]}|" "$data/gwd.yaml"
    fi
}
join_cluster() { create --join-token-file "$shared/token" --wait 60s ${GW_REPLACE:+--replace}; }

case ${1:-} in
found)
    if [ -e "$data/identity" ]; then
        :
    elif [ ! -e "$shared/founded" ]; then
        create --init --cluster "${GW_CLUSTER:-quorumgate}" --token-out "$shared/token"
    elif [ -n "${GW_REPLACE:-}" ]; then
        join_cluster
    else
        fail 1 "'${GW_NODE:-$(hostname)}' founded a cluster before, and its data is gone; founding another one would split the nodes" \
            "put a new token into $shared/token (gwctl cluster token create, on another node), then start this with GW_REPLACE=yes; to start over, remove all volumes"
    fi
    [ -e "$shared/founded" ] || : >"$shared/founded" ;;
join)
    [ -e "$data/identity" ] || join_cluster ;;
example)
    await gwctl cluster wait --healthy --timeout 120s
    if gwctl get route -o name | grep -q .; then
        say "routes already exist; the example is not applied"
    else
        await gwctl apply -f /usr/share/quorumgate/compose.yaml
    fi
    exit 0 ;;
*)
    say "usage: gw-node found|join|example"
    exit 2 ;;
esac

# gwd rejects a token of another cluster. A directory without a CA history is exempt: after a CA rotation gwd could
# not recognise the cluster's own old token.
token=
if [ "$1" = join ] && [ -e "$data/ca.history" ]; then token=$shared/token; fi
trap - EXIT
exec gwd --data-dir "$data" ${GW_NODE:+--name "$GW_NODE"} ${token:+--join-token-file "$token"}
