#!/bin/sh
# A sample autoscaler for docker-compose.yml: gives each region as many nodes as the cluster wants for it.
#
#   deploy/compose/autoscale.sh [--once]
#
# Every GW_EVERY seconds (10) it reads desiredNodes of `gwctl region list` and compares it with the region's members.
# More: containers of the service REGION-more, each by its own name, which join by themselves. Fewer: the youngest of
# those is drained, which waits at most GW_LINGER seconds (60) for clients to go elsewhere, then demoted, removed and
# stopped. Named nodes (eu-1 …) are never taken away, so `nodes.min` below their number does nothing.
#
# They join as stand-bys: with votes a busy region would come to hold the majority, and its loss would stop failover. While a
# member of a region is away none is taken from it; one that is gone for good counts until it is removed.
#
# It leaves /shared/token spent: a node that is to join by hand needs a new one.
# Instead of asking, a Webhook for `desired-nodes` may tell; asking again is what makes up for a lost word.
# COMPOSE, PROJECT: how compose is called ("docker compose"), and with which -p. Needs jq.
set -eu
cd "$(dirname "$0")/../.."
if docker compose version >/dev/null 2>&1; then default="docker compose"; else default=docker-compose; fi
compose() { ${COMPOSE:-$default} ${PROJECT:+-p "$PROJECT"} -f "${COMPOSE_FILE:-docker-compose.yml}" --profile more "$@"; }

say() { printf '%s autoscale: %s\n' "$(date +%T)" "$*" >&2; }

# Any node that runs will do: each answers for all.
node_up() {
    compose ps -q eu-1 us-1 ap-1 | xargs -r docker inspect -f '{{if eq .State.Health.Status "healthy"}}{{.Id}}{{end}}' | grep -m 1 .
}
containers_of() { compose ps -q "$1-more" | xargs -r docker inspect -f '{{.Created}} {{.Id}} {{.Config.Hostname}}' | sort; }

more() { # REGION HOW-MANY-MORE
    have=$(containers_of "$1" | wc -l)
    say "$1: $2 more"
    docker exec "$node" sh -c "umask 077; gwctl cluster token create --role standby --ttl 10m --uses $2 >/shared/token"
    compose up -d --no-deps --no-recreate --scale "$1-more=$((have + $2))" "$1-more" >/dev/null 2>&1
}

fewer() { # REGION: one at a time
    youngest=$(containers_of "$1" | tail -n 1)
    [ -n "$youngest" ] || return 0
    id=$(echo "$youngest" | cut -d' ' -f2) name=$(echo "$youngest" | cut -d' ' -f3)
    say "$1: without $name"
    docker exec "$node" gwctl -q drain "$name" --wait --timeout "${GW_LINGER:-60}s" || say "$name is not drained, and goes all the same"
    docker exec "$node" gwctl --yes -q cluster demote "$name"
    docker exec "$node" gwctl --yes -q cluster remove "$name"
    docker stop -t 45 "$id" >/dev/null
    docker rm -v "$id" >/dev/null
}

look() {
    node=$(node_up) || { say "no node answers"; return 0; }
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
