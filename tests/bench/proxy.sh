#!/bin/bash
# proxy.sh: measures the cost of a request, compared with nginx, HAProxy, h2o and a minimal proxy;
# `./run bench W1…` calls it.
#
#     GW_BIN=DIR tests/bench/proxy.sh WORKLOAD…
#
#   W1        HTTP/1.1, keep-alive, a 1 KB response, 64 connections
#   W2, W3    a 100 KB response · POST with a body of 10 KB
#   W4        W1 over TLS (ECDSA P-256)
#   W5, W5r   a new TLS connection for one GET · the same with resumption
#   W6        1,000 routes (100 hosts, 10 prefixes each), and ours with 100,000; ours also beside its own W1
#   W7        HTTP/2 over TLS, 8 connections of 32 streams, HTTP/1.1 upstream
#   W8, W8t   10,000 idle connections, plain and TLS: memory of each
#   W9        W1 with a rate limit per client, a header more each way, an access log; ours also beside its own W1
#   policies  W1 with an API key, authorization, and a rate that the cluster shares; ours also beside its own W1
#   observe   W1 of ours with an access log, 5 % of requests traced and metrics read, and without
#   W10       two changes of the configuration under load: failed requests, p99 beside that of a quiet run
#   W11       one of three backends is killed (-9) under load: errors that clients see
#   latency   W1 at one rate for all, 0.6 of what the slowest takes: the quartiles of p50 and p99 over rounds
#   workers   W1 of ours with two workers and with one, on all processors
#
# Every proxy has one worker (ours: gwd, a cluster of one, see sut.sh) on PROXY_CPU (0); the load
# and its origin are on LOAD_CPU (1). Rounds rotate, so that background load affects all equally.
# The cost is processor time of all threads of a proxy, by the scheduler's account. `floor` relays
# with four system calls a request and no features, and `ring_floor` with io_uring. Proxies that are not
# installed are left out by name, workloads that need what `apply` refuses are skipped by name. No figure has a limit.
# GW_ROUNDS (5; W10: 7) and GW_SECONDS (2) set the duration, GW_PEERS ("floor ring_floor nginx haproxy h2o")
# the other proxies, GW_IDLE (10000) the connections in W8, GW_ROUTES (100000) the routes in W6.
# `gw` has the default `io: auto`. In W1, W3, W4, W7, W9 and latency, ours also takes part with each
# `io` setting in GW_IO ("epoll"), under that name.
# GW_BEFORE names the directory of another build of gwd and gwctl, which then takes part as
# `before`. Ends with lines `RATIO WORKLOAD PEER X.XX`: ours divided by theirs, the median of the
# rounds' own ratios. All is on loopback, on ports above 18100, and ended by pid.
set -u
here=$(cd "$(dirname "$0")" && pwd)
export GW_BIN=${GW_BIN:?GW_BIN names the directory of gwd and gwctl}
# shellcheck source=tests/bench/peers.sh
. "$here/peers.sh"
rounds=${GW_ROUNDS:-5} seconds=${GW_SECONDS:-2} connections=64
proxy_cpu=${PROXY_CPU:-0} load_cpu=${LOAD_CPU:-1} every_cpu=0-$(($(nproc) - 1))
origin=18110 ha=(18120 18121 18122) first_port=18200 canary=0 # ten origins, three more, then the proxies
api_key=bench-key-of-a-consumer
dir=$(mktemp -d) pids=()
cert=$dir/cert.pem key=$dir/key.pem routes=$dir/routes
export BENCH_API_KEY=$api_key BENCH_ORIGIN_PORT=$origin BENCH_CERT=$cert BENCH_KEY=$key BENCH_HA_PORTS="${ha[*]}"
ulimit -n 65536 2>/dev/null || ulimit -n "$(ulimit -Hn)"

end_all() {
    local pid tries
    for pid in ${pids[@]+"${pids[@]}"}; do kill "$pid" 2>/dev/null; done
    for tries in $(seq 20); do
        for pid in ${pids[@]+"${pids[@]}"}; do kill -0 "$pid" 2>/dev/null && { sleep 0.1; continue 2; }; done
        break
    done
    for pid in ${pids[@]+"${pids[@]}"}; do kill -9 "$pid" 2>/dev/null; done
    wait 2>/dev/null
    pids=()
}
trap 'exec 2>/dev/null; end_all; rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM

bench() { taskset -c "$load_cpu" "$GW_BIN/../tests/bench/$1" "${@:2}"; }
become() { exec taskset -c "$load_cpu" "$GW_BIN/../tests/bench/$1" "${@:2}"; } # only with &: $! is the program then
listens() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }
wait_for() { # SECONDS COMMAND…
    local try
    for ((try = 0; try < $1 * 20; try++)); do
        "${@:2}" && return 0
        sleep 0.05
    done
    return 1
}
family() { # PID: it and all that it started
    local child
    echo "$1"
    for child in $(cat /proc/"$1"/task/*/children 2>/dev/null); do family "$child"; done
}
usage() { # PID: microseconds, ticks of user and system, resident KiB
    local pid task ns rest total=0 user=0 system=0 kib=0 stat
    for pid in $(family "$1"); do
        for task in /proc/"$pid"/task/*; do
            read -r ns _ 2>/dev/null <"$task/schedstat" && total=$((total + ns / 1000))
        done
        { rest=$(<"/proc/$pid/stat") && read -r -a stat <<<"${rest##*) }"; } 2>/dev/null || continue
        user=$((user + stat[11])) system=$((system + stat[12]))
        kib=$((kib + $(awk '/^VmRSS/ { kib = $2 } END { print kib + 0 }' "/proc/$pid/status" 2>/dev/null || echo 0)))
    done
    echo "$total $user $system $kib"
}

# --- participants: program, mode, port and process, by name ---------------------------------------------------------
declare -A program mode port root
names=()
needs_tls() { case $workload in W4 | W5 | W5r | W7 | W8t) return 0 ;; *) return 1 ;; esac; }
port_of() { # what the load goes to
    if needs_tls && [ "${program[$1]}" != floor ]; then echo $((port[$1] + 1)); else echo "${port[$1]}"; fi
}
scratch() { echo "$dir/$workload.$1"; }
bin_of() { if [ "$1" = before ]; then echo "$GW_BEFORE"; else echo "$GW_BIN"; fi; } # NAME

gw_write() { # NAME: sut.sh makes it
    export BENCH_DIR BENCH_MODE=${mode[$1]} BENCH_PORT=${port[$1]} BENCH_WORKERS=1 BENCH_TLS_PORT='' BENCH_ROUTES=$routes
    BENCH_DIR=$(scratch "$1")
    case $1 in epoll | io_uring) export BENCH_IO=$1 ;; *) export BENCH_IO='' ;; esac
    [ "$1" != two-workers ] || BENCH_WORKERS=2
    [ "$1" != "gw-${GW_ROUTES:-100000}" ] || BENCH_ROUTES=$routes.many
    ! needs_tls || BENCH_TLS_PORT=$(port_of "$1")
    GW_BIN=$(bin_of "$1") "$here/sut.sh" prepare
}
start() { # NAME; false: it is not there
    local where limit=10
    where=$(scratch "$1")
    rm -rf "$where"
    mkdir -p "$where"
    case ${program[$1]} in
    gw)
        gw_write "$1" || return 1
        GW_BIN=$(bin_of "$1") taskset -c "$proxy_cpu" "$here/sut.sh" run >"$where/log" 2>&1 &
        limit=90
        ;;
    floor | ring_floor)
        if needs_tls; then set -- "$1" "$cert" "$key"; fi
        taskset -c "$proxy_cpu" "$GW_BIN/../tests/bench/${program[$1]}" "${port[$1]}" "$origin" "${@:2}" >"$where/log" 2>&1 &
        ;;
    *)
        "${program[$1]}_write" "${mode[$1]}" "$where" "${port[$1]}"
        (taskset -pc "$proxy_cpu" "$BASHPID" >/dev/null; "${program[$1]}_run" "$where") >"$where/log" 2>&1 &
        ;;
    esac
    root[$1]=$!
    pids+=($!)
    disown $!
    if [ "${program[$1]}" = gw ] && wait_for "$limit" test -f "$where/applied" && [ -s "$where/refused" ]; then
        echo "skip $workload: apply refuses what it needs: $(grep -m 1 . "$where/refused")"
        refused=yes
        return 1
    fi
    [ "$1" != gw ] || sed -n "/\"io backend\"/s/.*\"io\":\"\([a-z_]*\)\".*/$workload: gw uses \1/p" "$where/log"
    wait_for 10 listens "$(port_of "$1")" && return 0
    echo "$workload: $1 did not start, left out:"
    tail -n 5 "$where/log" "$where/apply.log" 2>/dev/null
    return 1
}
stop() { # NAME
    local pid list
    list=$(family "${root[$1]}")
    for pid in $list; do kill -INT "$pid" 2>/dev/null; done # no draining
    for pid in $list; do wait_for 3 not_there "$pid" || kill -9 "$pid" 2>/dev/null; done
}
not_there() { ! kill -0 "$1" 2>/dev/null; }

add() { # NAME PROGRAM MODE
    names+=("$1")
    program[$1]=$2 mode[$1]=$3 port[$1]=$((first_port + 10 * ${#names[@]}))
}
choose() { # selects the participants for the workload
    local peer io base=base
    names=()
    case $workload in W6) base=routes ;; W9) base=policy ;; policies) base=guard ;; observe) base=observe ;; W11) base=ha ;; esac
    add gw gw $base
    [ -z "${GW_BEFORE:-}" ] || add before gw $base
    case $workload in W[13479] | latency) for io in ${GW_IO-epoll}; do add "$io" gw $base; done ;; esac
    case $workload in
    W6) add W1 gw base; add "gw-${GW_ROUTES:-100000}" gw routes ;;
    W9 | policies) add W1 gw base ;;
    observe) add W1 gw base; return ;;
    workers) add two-workers gw base; return ;;
    esac
    for peer in ${GW_PEERS:-floor ring_floor nginx haproxy h2o}; do
        peer_can "$peer" "$workload" || continue
        if [ "${peer#ring_}" != floor ] && ! command -v "$peer" >/dev/null; then
            echo "$workload: $peer is not installed, left out"
            continue
        fi
        add "$peer" "$peer" $base
    done
}

# --- the load: each prints REQUESTS MICROSECONDS ERRORS P50 P99 -----------------------------------------------------
with_wrk() { # URL SECONDS [arguments of wrk.lua]
    taskset -c "$load_cpu" wrk -t1 -c"$connections" -d"${2}s" --timeout 5s -s "$here/wrk.lua" "$1" -- "${@:3}" 2>/dev/null |
        sed -n 's/^result //p'
}
with_handshakes() { # PORT SECONDS [resume]
    bench handshakes "$1" "$2" 8 "${@:3}" | awk '/^result/ { print $2, $5 * 1e6, $4, $6, $7, "resumed=" $3 }'
}
with_h2load() { # PORT SECONDS
    local log=$dir/h2load.log
    rm -f "$log"
    taskset -c "$load_cpu" h2load -t1 -c8 -m32 -D "$2" --warm-up-time=0 --log-file="$log" "https://127.0.0.1:$1/" >"$dir/h2load.out" 2>&1
    sort -n -k3,3 "$log" | awk -v seconds="$2" -v over="$(grep -o 'Application protocol: .*' "$dir/h2load.out" | head -n 1 | sed 's/.*: //')" '
        $2 == 200 { us[++n] = $3; next } { bad++ }
        END { print n + 0, seconds * 1e6, bad + 0, us[int(n * 0.5) + 1] + 0, us[int(n * 0.99) + 1] + 0, over }'
}
load() { # NAME SECONDS
    local url
    url=http://127.0.0.1:$(port_of "$1")
    case $workload in
    W2) with_wrk "$url/?size=102400" "$2" ;;
    W3) with_wrk "$url/" "$2" post 10240 ;;
    W4) with_wrk "https://127.0.0.1:$(port_of "$1")/" "$2" ;;
    W5) with_handshakes "$(port_of "$1")" "$2" ;;
    W5r) with_handshakes "$(port_of "$1")" "$2" resume ;;
    W6) if [ "$1" = W1 ]; then with_wrk "$url/" "$2"; else with_wrk "$url/" "$2" routes "$routes"; fi ;;
    W7) with_h2load "$(port_of "$1")" "$2" ;;
    policies) with_wrk "$url/" "$2" key "$api_key" ;;
    *) with_wrk "$url/" "$2" ;;
    esac
}
one() { # NAME ROUND: a line of results
    local before after result
    before=$(usage "${root[$1]}")
    [ "${mode[$1]}" != observe ] || curl -s -o /dev/null "http://127.0.0.1:$((port[$1] + 1002))/metrics"
    result=$(load "$1" "$seconds")
    after=$(usage "${root[$1]}")
    [ -n "$result" ] || { echo "$workload: $1 had no answer from the load" >&2; return; }
    awk -v workload="$workload" -v name="$1" -v round="$2" -v before="$before" -v after="$after" -v result="$result" '
        BEGIN {
            split(before, b); split(after, a); split(result, r)
            n = r[1] > 0 ? r[1] : 1; us = (a[1] - b[1]) / n; ticks = a[2] - b[2] + a[3] - b[3]; if (ticks < 1) ticks = 1
            printf "%s %s %d %.2f %.2f %.2f %d %.2f %d %d %d %d %s\n", workload, name, round, us,
                us * (a[2] - b[2]) / ticks, us * (a[3] - b[3]) / ticks, r[1] * 1e6 / r[2], (a[1] - b[1]) / r[2],
                r[4], r[5], r[3], a[4], r[6]
        }' >>"$dir/results"
    tail -n 1 "$dir/results" | awk '{ printf "%s %s round %d: %s us/request (user %s, system %s), %s requests/s, core %s, p50 %s us, p99 %s us, errors %s, %s KiB %s\n", $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13 }'
}

# --- workloads ------------------------------------------------------------------------------------------------------
in_turns() { # COMMAND: for every participant of every round, the order rotated
    local round i
    for ((round = 1; round <= rounds; round++)); do
        for ((i = 0; i < ${#names[@]}; i++)); do "$1" "${names[(i + round) % ${#names[@]}]}" "$round"; done
    done
}
start_all() {
    local name there=()
    for name in "${names[@]}"; do
        if start "$name"; then there+=("$name"); elif [ "$name" = gw ]; then return 1; fi
    done
    names=("${there[@]}")
}
by_cost() {
    start_all || return
    local name
    for name in "${names[@]}"; do load "$name" 1 >/dev/null; done # warm
    in_turns one
    "$here/summary.awk" -v workload="$workload" "$dir/results"
}
tell_price() { # of what W1 has not, in each round beside it
    awk -v workload="$workload" '$1 == workload { us[$2, $3] = $4; if ($3 > rounds) rounds = $3 }
        END { for (i = 1; i <= rounds; i++) print us["gw", i] - us["W1", i] }' "$dir/results" | sort -n |
        awk -v workload="$workload" '{ us[NR] = $1 } END { printf "%s: %.2f us a request more than without\n", workload, us[int((NR + 1) / 2)] }'
}
by_latency() {
    local name rate=0 this
    start_all || return
    for name in "${names[@]}"; do
        read -r this _ < <(load "$name" 1)
        [ "$rate" != 0 ] && [ "${this:-0}" -ge "$rate" ] || rate=${this:-0}
    done
    rate=$((rate * 6 / 10))
    echo "latency: $rate requests/s for all"
    paced() {
        local result
        read -r _ _ result < <(bench pace "$(port_of "$1")" "$rate" "$seconds" "$connections" | awk '{ print "-", $2, $3, $4, $6, $8 }')
        echo "latency $1 $2 $result" | tee -a "$dir/paced" |
            awk '{ printf "latency %s round %d: errors %s, p50 %s us, p99 %s us, max %s us\n", $2, $3, $4, $5, $6, $7 }'
    }
    in_turns paced
    "$here/latency.awk" "$dir/paced"
}
by_memory() { # one after the other: 10,000 connections are enough at a time
    local name before after opened alive
    for name in "${names[@]}"; do
        start "$name" || { [ "$name" = gw ] && return; continue; }
        before=$(usage "${root[$name]}")
        exec 4< <(bench idle "$(port_of "$name")" "${GW_IDLE:-10000}" 3 $(! needs_tls || echo tls))
        read -r -u 4 _ opened _
        sleep 1
        after=$(usage "${root[$name]}")
        read -r -u 4 _ alive
        exec 4<&-
        awk -v workload="$workload" -v name="$name" -v before="${before##* }" -v after="${after##* }" -v opened="${opened:-0}" -v alive="${alive:-0}" '
            BEGIN { printf "%s %s: %d bytes a connection, %d open, %d of them lost, %d KiB in all\n", workload, name,
                (after - before) * 1024 / (opened > 0 ? opened : 1), opened, opened - alive, after }' | tee -a "$dir/memory"
        stop "$name"
    done
    awk -v workload="$workload" '$1 == workload { sub(":", "", $2); bytes[$2] = $3 }
        END { for (name in bytes) if (name != "gw" && bytes[name] > 0) printf "RATIO %s %s %.2f\n", workload, name, bytes["gw"] / bytes[name] }' "$dir/memory"
}
by_reload() {
    local name round quiet loaded where
    for name in "${names[@]}"; do
        for ((round = 1; round <= ${GW_ROUNDS:-7}; round++)); do
            canary=0
            start "$name" || { [ "$name" = gw ] && return; continue 2; }
            where=$(scratch "$name")
            quiet=$(load "$name" 4)
            (
                # The operator's shell and tools would have a machine of their own; the proxy's work for the change counts in full.
                chrt --idle --pid 0 "$BASHPID"
                for canary in 2 1; do
                    sleep 0.5
                    if [ "${program[$name]}" = gw ]; then GW_BIN=$(bin_of "$name") BENCH_DIR=$where BENCH_CANARY=$canary "$here/sut.sh" reload
                    else "${program[$name]}_write" "${mode[$name]}" "$where" "${port[$name]}"; "${program[$name]}_reload" "$where" "${root[$name]}"; fi
                done
            ) >>"$where/log" 2>&1 &
            loaded=$(load "$name" 4)
            ! kill -0 $! 2>/dev/null || echo "W10 $name round $round: THE CHANGES OUTLASTED THE LOAD"
            wait $!
            awk -v name="$name" -v round="$round" -v quiet="$quiet" -v loaded="$loaded" \
                -v taken="$(curl -s -D - -o /dev/null "http://127.0.0.1:$(port_of "$name")/canary" | grep -ci '^x-origin: canary')" '
                BEGIN { split(quiet, q); split(loaded, l); printf "W10 %s round %d: %d failed requests, p99 %d us, quiet %d us (%.2f times), %s\n",
                    name, round, l[3] - q[3], l[5], q[5], l[5] / (q[5] > 0 ? q[5] : 1), (taken + 0 ? "taken" : "NOT TAKEN") }' | tee -a "$dir/reloads.$name"
            stop "$name"
        done
        sed 's/.*(\([0-9.]*\) times.*/\1/' "$dir/reloads.$name" | sort -n |
            awk -v name="$name" '{ times[NR] = $1 } END { printf "W10 %s: p99 %s times the quiet one, median of %d\n", name, times[int((NR + 1) / 2)], NR }'
    done
}
by_kill() {
    local name round
    for name in "${names[@]}"; do
        for ((round = 1; round <= (rounds < 3 ? rounds : 3); round++)); do
            start "$name" || { [ "$name" = gw ] && return; continue 2; }
            (sleep 1.5; kill -9 "$victim") &
            load "$name" 4 | awk -v name="$name" -v round="$round" '{ printf "W11 %s round %d: %d client errors of %d requests, p99 %d us\n", name, round, $3, $1, $5 }'
            wait $!
            victim_start
            stop "$name"
        done
    done
}
victim_start() {
    become origin "${ha[2]}" &
    victim=$!
    disown $! # or bash tells of its end
    pids+=("$victim")
    wait_for 5 listens "${ha[2]}"
}
origins_start() {
    case $workload in
    W11)
        become origin "${ha[0]}" & pids+=($!)
        become origin "${ha[1]}" & pids+=($!)
        victim_start
        ;;
    W10) # the second backend is the canary
        become origin "$origin" & pids+=($!)
        become origin $((origin + 1)) 1 1024 canary & pids+=($!)
        become origin $((origin + 2)) 8 & pids+=($!)
        ;;
    *) become origin "$origin" 10 & pids+=($!) ;;
    esac
    [ "$workload" = W11 ] || wait_for 5 listens "$origin" || { echo "the origin did not start" >&2; exit 1; }
}

for tool in wrk taskset curl openssl; do
    command -v $tool >/dev/null || { echo "bench: $tool is not installed" >&2; exit 2; }
done
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=bench.example \
    -addext 'subjectAltName=DNS:bench.example,DNS:localhost,IP:127.0.0.1' -keyout "$key" -out "$cert" 2>/dev/null
make_routes() { # HOSTS: ten prefixes each
    awk -v hosts="$1" 'BEGIN { for (h = 0; h < hosts; h++) for (p = 0; p < 10; p++) printf "h%02d.bench.example /svc%d %d\n", h, p, (h + p) % 10 }'
}
make_routes 100 >"$routes"
make_routes $((${GW_ROUTES:-100000} / 10)) >"$routes.many"

for workload in "$@"; do
    refused=
    origins_start
    choose
    usual_cpu=$proxy_cpu
    case $workload in
    W8 | W8t) by_memory ;;
    W10) by_reload ;;
    W11) by_kill ;;
    latency) by_latency ;;
    workers) proxy_cpu=$every_cpu; by_cost ;;
    W7) if command -v h2load >/dev/null; then by_cost; else echo "skip W7: h2load is not installed"; fi ;;
    W[1-6] | W5r | W9 | observe) by_cost ;;
    policies) by_cost && tell_price ;;
    *) echo "bench: unknown workload '$workload'" >&2; exit 2 ;;
    esac
    proxy_cpu=$usual_cpu
    end_all 2>/dev/null
done
