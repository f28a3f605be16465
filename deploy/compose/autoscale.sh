#!/bin/sh
# A sample autoscaler for docker-compose.yml: scales each region to its desired number of nodes.
#
#   deploy/compose/autoscale.sh [--once]
#
# Every GW_EVERY seconds (default: 10) it compares desiredNodes of `gwctl region list` with the region's members.
# To scale out, it starts containers of the service REGION-more, which join under their own names. To scale in, it drains
# the newest of them, waits up to GW_LINGER seconds (default: 60) for clients to leave, then demotes, removes and stops it.
# Named nodes (eu-1 …) are never removed, so a `nodes.min` below their number has no effect.
#
# New nodes join as standbys. As voters they could give a busy region the majority, and losing that region would stop failover.
# A region is not scaled in while one of its members is unreachable. A permanently lost member counts until it is removed.
#
# It uses up /shared/token, so a node that joins manually needs a new token.
# A Webhook for `desired-nodes` could replace polling, but polling also recovers from a lost event.
# COMPOSE is the compose command (default: "docker compose"), and PROJECT is its -p option. Requires jq.
set -eu
cd "$(dirname "$0")/../.."
if docker compose version >/dev/null 2>&1; then default="docker compose"; else default=docker-compose; fi
compose() { ${COMPOSE:-$default} ${PROJECT:+-p "$PROJECT"} -f "${COMPOSE_FILE:-docker-compose.yml}" --profile more "$@"; }

say() { printf '%s autoscale: %s\n' "$(date +%T)" "$*" >&2; }

# Any running node can respond for the whole cluster.
node_up() {
    compose ps -q eu-1 us-1 ap-1 | xargs -r docker inspect -f '{{if eq .State.Health.Status "healthy"}}{{.Id}}{{end}}' | grep -m 1 .
}
containers_of() { compose ps -q "$1-more" | xargs -r docker inspect -f '{{.Created}} {{.Id}} {{.Config.Hostname}}' | sort; }

more() { # REGION HOW-MANY-MORE
    have=$(containers_of "$1" | wc -l)
    say "$1: adding $2"
    docker exec "$node" sh -c "umask 077; gwctl cluster token create --role standby --ttl 10m --uses $2 >/shared/token"
    compose up -d --no-deps --no-recreate --scale "$1-more=$((have + $2))" "$1-more" >/dev/null 2>&1
}

fewer() { # REGION: one at a time
    youngest=$(containers_of "$1" | tail -n 1)
    [ -n "$youngest" ] || return 0
    id=$(echo "$youngest" | cut -d' ' -f2) name=$(echo "$youngest" | cut -d' ' -f3)
    say "$1: removing $name"
    docker exec "$node" gwctl -q drain "$name" --wait --timeout "${GW_LINGER:-60}s" || say "$name did not finish draining; removing it anyway"
    docker exec "$node" gwctl --yes -q cluster demote "$name"
    docker exec "$node" gwctl --yes -q cluster remove "$name"
    docker stop -t 45 "$id" >/dev/null
    docker rm -v "$id" >/dev/null
}

look() {
    node=$(node_up) || { say "no node is responding"; return 0; }
    docker exec "$node" gwctl region list -o json | jq -r '.regions[] | select(.desiredNodes) | "\(.name) \(.nodes) \(.live) \(.desiredNodes)"' |
        while read -r region nodes live desired; do
            if [ "$desired" -gt "$nodes" ]; then
                more "$region" $((desired - nodes))
            elif [ "$desired" -lt "$nodes" ] && [ "$live" = "$nodes" ]; then
                fewer "$region"
            fi </dev/null
        done
}

while :; do
    look
    [ "${1:-}" != --once ] || exit 0
    sleep "${GW_EVERY:-10}"
done
