#!/bin/bash
# run.sh: the benchmarks, by workload; `./run bench` calls it.
#
#     GW_BIN=DIR tests/bench/run.sh [WORKLOAD…]
#
#   W1 W2 W3 W4 W5 W5r W6 W7 W8 W8t W9 policies W10 W11 observe latency workers    the proxy, beside others: proxy.sh
#   proxy                                                         all of these
#   consensus consensus-PART visible visible-MS restart restart-ROUTES import import-OBJECTS members members-NODES agree neighbours flood   see the scripts of those names
#   resilience resilience-SCENARIO                                 requests lost in failures, beside others: resilience/run.py
#   scale scale-MEASURE                                            the cost of a large configuration: scale/run.py
#
# Without one: all of `proxy`, then `consensus`; about half an hour. No figure decides the status. Ends with a table of the
# proxy's figures beside their aims, and the lines `RATIO WORKLOAD PEER X.XX` of all workloads: ours divided by theirs.
set -u
here=$(cd "$(dirname "$0")" && pwd)
proxy='W1 W2 W3 W4 W5 W5r W6 W7 W8 W8t W9 policies W10 W11 observe latency workers'
[ $# -gt 0 ] || set -- proxy consensus
for workload in "$@"; do
    case $workload in
    proxy | W[1-9] | W1[01] | W5r | W8t | observe | latency | workers | policies) ;;
    consensus | consensus-* | visible | visible-* | restart | restart-* | import | import-* | agree | neighbours | flood) ;;
    members | members-*) ;;
    resilience | resilience-* | scale | scale-*) ;;
    *)
        echo "bench: unknown workload '$workload'; there are: $proxy, proxy for all of these, consensus, visible, restart, import, members, agree, neighbours, flood, resilience, scale" >&2
        exit 2
        ;;
    esac
done

run_all() {
    local workload status=0
    for workload in "$@"; do
        case $workload in
        # shellcheck disable=SC2086
        proxy) "$here/proxy.sh" $proxy || status=1 ;;
        consensus | visible | restart | import | agree | neighbours | flood) "$here/$workload.sh" || status=1 ;;
        consensus-* | visible-* | restart-* | import-*) "$here/${workload%%-*}.sh" "${workload#*-}" || status=1 ;;
        members) "$here/members.sh" || status=1 ;;
        members-*) "$here/members.sh" "${workload#*-}" || status=1 ;;
        resilience | scale) "$here/$workload/run.py" || status=1 ;;
        resilience-* | scale-*) "$here/${workload%%-*}/run.py" "${workload#*-}" || status=1 ;;
        *) "$here/proxy.sh" "$workload" || status=1 ;;
        esac
    done
    return $status
}

sum_up() { # also of a run that was interrupted
    "$here/aims.awk" "$said"
    grep '^RATIO ' "$said"
    rm -f "$said"
}

said=$(mktemp)
trap sum_up EXIT
trap 'exit 130' INT TERM
run_all "$@" | tee "$said" | grep --line-buffered -v '^RATIO '
exit "${PIPESTATUS[0]}"
