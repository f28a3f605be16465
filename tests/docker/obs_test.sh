#!/usr/bin/env bash
# The obs profile of docker-compose.yml: Prometheus scrapes every node and answers queries about
# them.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/docker/cluster.sh"
docker_open
(cd "$GW_ROOT" && deploy/image.sh prometheus) || { skip "Prometheus reads the nodes" "its image could not be made"; tap_end; exit; }

dc --profile obs up -d >>"$dir/compose.log" || { not_ok "one command brings it up"; exit 1; }
here 1 2 3
check "all nodes are healthy and vote" wait_until 90 gw 1 -q cluster wait --healthy --voters 3 || exit 1
prometheus=$(docker port "$(service prometheus)" 9090 | sed -n 's/^127\.0\.0\.1://p')
# QUESTION FILTER: whether its answer is so
answers() { curl -s --max-time 5 "http://127.0.0.1:$prometheus/api/v1/query" --data-urlencode "query=$1" | is_true "$2"; }
check "Prometheus reads all three" wait_until 60 answers 'sum(up{job="quorumgate"})' '.data.result[0].value[1] == "3"'
served() { all_serve /hello && answers 'sum(gw_http_requests_total{route="hello",code="200"})' '(.data.result[0].value[1] | tonumber) > 0'; }
check "and says how many requests they served" wait_until 60 served
check "and that one of them leads" wait_until 30 answers 'count(gw_raft_role{role="leader"} == 1)' '.data.result[0].value[1] == "1"'

grafana=$(sed -n 's/^ *image: .*:-\(grafana[^}]*\)}$/\1/p' "$GW_ROOT/docker-compose.yml")
if docker image inspect "$grafana" >/dev/null 2>&1; then
    dc --profile obs --profile grafana up -d grafana >>"$dir/compose.log"
    check "Grafana has it as a source" wait_until 90 eval 'curl -s "http://127.0.0.1:$(docker port "$(service grafana)" 3000 | sed -n "s/^127\.0\.0\.1://p")/api/health" | grep -q ok'
else
    skip "Grafana has it as a source" "no image $grafana here"
fi
tap_end
