#!/bin/bash
# sut.sh: adapts the product to a generic benchmark harness, as the system under test.
#
#     GW_BIN=DIR sut.sh prepare    makes a cluster of one and its configuration in $BENCH_DIR
#     GW_BIN=DIR sut.sh run        execs gwd; the configuration is applied beside it
#     GW_BIN=DIR sut.sh reload     applies what has changed: where /canary goes
#
# The harness gives BENCH_DIR (scratch), BENCH_PORT and BENCH_ORIGIN_PORT (ten backends from there
# on), and may give
#   BENCH_MODE      base: all to the first backend, /canary to backend BENCH_CANARY
#                   routes: the file BENCH_ROUTES has a line for each: host, prefix, backend
#                   policy: a rate limit per client, one added header in each direction, an access log
#                   guard: an API key ($BENCH_API_KEY), authorization, a cluster-wide rate limit per consumer
#                   observe: an access log, and 5 % of requests traced, to the last backend
#                   ha: the three servers BENCH_HA_PORTS, with retries
#   BENCH_TLS_PORT, BENCH_CERT, BENCH_KEY   a listener with TLS as well, for HTTP/2 and HTTP/1.1
#   BENCH_WORKERS   1
#   BENCH_IO        the `io` setting of gwd.yaml
# TLS or policy resources that this build's `apply` rejects are listed in $BENCH_DIR/refused, and
# the rest is served. The file $BENCH_DIR/applied appears when the configuration is complete.
set -eu
bin=${GW_BIN:?GW_BIN names the directory of gwd and gwctl}
dir=${BENCH_DIR:?} port=${BENCH_PORT:?} origin=${BENCH_ORIGIN_PORT:?}
mode=${BENCH_MODE:-base} data=$dir/node
gw() { "$bin/gwctl" -e "unix:$data/admin.sock" "$@"; }

object() { # KIND NAME SPEC
    printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n' "$1" "$2" "$3"
}
endpoint() { echo "{name: e-$1, address: \"127.0.0.1:$1\", region: eu}"; } # PORT
service() { # NAME PORT…
    local name=$1 list='' number
    shift
    for number in "$@"; do list=$list${list:+, }$(endpoint "$number"); done
    object Service "$name" "{health: {type: none}, endpoints: [$list]}"
}
canary() { object Route canary "{match: {path: {prefix: /canary}}, service: b${1:-0}}"; }

# The whole load comes from one address.
one_client='limits: {addressConnections: 0, addressHandshakes: 1000000/1s}'
# Everything a user would have on, but the access log where the peers write none.
write_base() {
    local log=false otlp='' i
    case $mode in policy | observe) log="true, to: file, file: \"$dir/access.log\"" ;; esac
    [ "$mode" != observe ] || otlp=", otlp: {endpoint: \"http://127.0.0.1:$((origin + 9))\", sample: \"5%\"}"
    object Cluster bench "{telemetry: {accessLog: {enabled: $log}$otlp}}"
    object Listener http "{bind: \"127.0.0.1:$port\", protocols: [http/1.1], $one_client}"
    if [ "$mode" = ha ]; then
        # shellcheck disable=SC2086
        service b0 $BENCH_HA_PORTS
    else
        for i in 0 1 2 3 4 5 6 7 8 9; do service b$i $((origin + i)); done
    fi
    case $mode in
    base | observe) canary "${BENCH_CANARY:-0}" ;&
    ha | guard) object Route all '{match: {path: {prefix: /}}, service: b0}' ;;
    policy) object Route all '{match: {path: {prefix: /}}, service: b0, headers: {request: {set: {X-Request-Source: gw}}, response: {set: {X-Gateway: bench}}}}' ;;
    esac
}
write_routes() {
    awk '{ printf "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: r-%d}\nspec: {match: {hosts: [%s], path: {prefix: %s}}, service: b%d}\n", NR, $1, $2, $3 }' "$BENCH_ROUTES"
}
write_tls() {
    object Certificate bench "{chain: {file: \"$BENCH_CERT\"}, key: {file: \"$BENCH_KEY\"}}"
    object Listener https "{bind: \"127.0.0.1:$BENCH_TLS_PORT\", protocols: [h2, http/1.1], tls: {certificates: [bench]}, $one_client}"
}
write_policy() {
    object Route all '{match: {path: {prefix: /}}, service: b0, rateLimit: {rate: 1000000/1s, scope: node}, headers: {request: {set: {X-Request-Source: gw}}, response: {set: {X-Gateway: bench}}}}'
}

write_guard() {
    object Consumer bench "{groups: [bench], apiKeys: [{id: k, sha256: $(printf %s "$BENCH_API_KEY" | sha256sum | cut -d' ' -f1)}]}"
    object Route all '{match: {path: {prefix: /}}, service: b0, auth: {apiKey: {}}, authorize: {rules: [{effect: allow, groups: [bench]}]}, rateLimit: {rate: 10000000/1s, key: consumer, scope: cluster}}'
}

apply() { gw apply -q --timeout 60s -f "$1" >>"$dir/apply.log" 2>&1; }
apply_or_note() { # FILE
    if ! gw apply --timeout 60s -f "$1" >"$dir/said" 2>&1; then
        cat "$dir/said" >>"$dir/refused"
    fi
}

case ${1:-} in
prepare)
    rm -rf "$data" "$dir"/refused* "$dir"/applied "$dir"/routes-*.yaml
    base=$((port + 1000))
    "$bin/gwctl" cluster init --data-dir "$data" --cluster bench --name bench-1 --region eu --peer "127.0.0.1:$base" \
        --admin "127.0.0.1:$((base + 1))" --health "127.0.0.1:$((base + 2))" >"$dir/init.log" 2>&1 ||
        { cat "$dir/init.log" >&2; exit 1; }
    printf 'workers: %s\n' "${BENCH_WORKERS:-1}" >>"$data/gwd.yaml"
    [ -z "${BENCH_IO:-}" ] || printf 'io: %s\n' "$BENCH_IO" >>"$data/gwd.yaml"
    write_base >"$dir/gw.yaml"
    [ "$mode" != routes ] || write_routes | split -l 50000 --additional-suffix=.yaml - "$dir/routes-" # 10,000 a transaction
    [ -z "${BENCH_TLS_PORT:-}" ] || write_tls >"$dir/tls.yaml"
    [ "$mode" != policy ] || write_policy >"$dir/policy.yaml"
    [ "$mode" != guard ] || write_guard >"$dir/guard.yaml"
    ;;
run)
    (
        for _ in $(seq 100); do
            apply "$dir/gw.yaml" && break
            sleep 0.05
        done
        for file in "$dir"/routes-*.yaml; do [ ! -f "$file" ] || apply "$file"; done
        for file in tls policy guard; do [ ! -f "$dir/$file.yaml" ] || apply_or_note "$dir/$file.yaml"; done
        echo done >"$dir/applied"
    ) &
    exec "$bin/gwd" --data-dir "$data"
    ;;
reload)
    canary "${BENCH_CANARY:-1}" | gw apply -q -f - >>"$dir/apply.log" 2>&1
    ;;
*)
    echo "usage: GW_BIN=DIR sut.sh prepare|run|reload" >&2
    exit 2
    ;;
esac
