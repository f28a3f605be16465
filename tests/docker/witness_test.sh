#!/usr/bin/env bash
# Two regions and a witness, as deploy/compose/two-region-witness.yaml has them: one region dies whole, and the other
# serves, takes writes and gets all traffic.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/docker/cluster.sh"
docker_open deploy/compose/two-region-witness.yaml
name=(- eu-1 eu-2 us-1 us-2 third-1) nodes=4

dc_up || { not_ok "one command brings it up"; exit 1; }
check "every gateway serves" wait_until 120 all_serve /hello || exit 1
has_witness() { gw 1 cluster members -o json | is_true '.members | any(.name == "third-1" and .role == "witness")'; }
check "the third site is a witness" wait_until 60 has_witness
check "all five vote" wait_until 60 gw 1 -q cluster wait --healthy --voters 5
check "all are healthy by their own check" wait_until 30 all_healthy 1 2 3 4 5

docker kill "${container[1]}" "${container[2]}" "$(service upstream-eu)" >/dev/null
check "without eu, us serves at once" serves 3 /hello
writes() { route_to_hello after | gw 3 -q apply -f - --timeout 5s; }
check "and takes writes, with the witness's vote" wait_until 30 writes
is_evacuated() { gw 3 region list -o json | is_true '.regions | any(.name == "eu" and .state == "evacuated")'; }
check "eu is evacuated" wait_until 60 is_evacuated
expect 5 "us cannot be: a witness takes no traffic" gw 3 --yes region evacuate us
tap_end
