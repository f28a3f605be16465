#!/usr/bin/env bash
# The environment variables that docs/operations/containers.md names reach the services of the compose files.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
if docker compose version >/dev/null 2>&1; then compose=(docker compose); else compose=(docker-compose); fi

for file in three-region two-region-witness; do
    config=$(GW_DELAY_EU_US=123 GW_JITTER=45 GW_LOSS=6 GW_NET=10.99 "${compose[@]}" -f "$GW_ROOT/deploy/compose/$file.yaml" config)
    for wanted in 'GW_LINKS: .*eu-us=123' 'GW_JITTER: .?45' 'GW_LOSS: .?6' 'GW_PEER: .?10\.99\.'; do
        check "$file has $wanted" prints "$wanted" echo "$config"
    done
done
check "GW_GRAFANA_IMAGE names Grafana's image" prints 'image: example/grafana' \
    env GW_GRAFANA_IMAGE=example/grafana "${compose[@]}" -f "$GW_ROOT/docker-compose.yml" --profile obs --profile grafana config
tap_end
