# shellcheck shell=sh
# The steps of `./run test`; tiers.sh says which of them run. It uses say, configure and build of ./run.
#
# Each step is a function step_NAME that writes its results into the directory $results. `tally` then prints what failed
# or was skipped, and adds up. What a machine cannot run is skipped by name with a reason, and counted.

total_passed=0 total_failed=0 total_skipped=0
sim_line= test_jepsen_line=
test_jobs=$(nproc 2>/dev/null || echo 2)

# Creates a fresh directory below build/results for one kind of test.
results_new() { # KIND
    results=$root/build/results/$1
    rm -rf "$results"
    mkdir -p "$results"
}

result() { printf '%s\n' "$*" >>"$results/kind.results"; } # "ok NAME", "not ok NAME", "skip NAME: REASON"

# Shows failures with the end of their logs, then adds up.
tally() { # KIND SECONDS
    [ -n "$(cat "$results"/*.results 2>/dev/null)" ] || result "not ok $1: no test was run"
    cat "$results"/*.results >"$results/all"
    passed=$(grep -c '^ok ' "$results/all" || :)
    failed=$(grep -c '^not ok ' "$results/all" || :)
    skipped=$(grep -c '^skip ' "$results/all" || :)
    grep '^skip ' "$results/all" || :
    for file in "$results"/*.results; do
        [ -f "$file" ] || continue
        grep '^not ok ' "$file" || continue
        log=${file%.results}.log
        [ ! -s "$log" ] || { echo "--- last lines of ${log#"$root"/}"; tail -n 40 "$log" | sed 's/^/    /'; }
    done
    echo "== $1: $passed passed, $failed failed, $skipped skipped in $2 s"
    total_passed=$((total_passed + passed))
    total_failed=$((total_failed + failed))
    total_skipped=$((total_skipped + skipped))
}

# test_build PRESET [TARGET...]: a failed build is one failed test of the step that needed it.
test_build() {
    preset=$1
    shift
    echo "== building build/$preset"
    [ "$preset" = release ] || finish_build_ahead "$preset"
    if configure "$preset" again && build "$preset" "$@"; then return 0; fi
    result "not ok build of $preset"
    return 1
}

# Lists the executable files in a directory.
programs_in() { find "$1" -maxdepth 1 -type f -perm -u+x ! -name '*.so' 2>/dev/null | sort; }

# Each test file runs as a process of its own. Most wait for sockets and timers, so more run at once than there are cores.
run_unit() { # PRESET [PATTERN]
    grep -E "^(${2:-.})" "build/$1/tests/unit/manifest.txt" | while read -r file program; do
        echo "unit_$file" | tr / _ | sed "s|\$| build/$1/tests/unit/$program ${file##*/}|"
    done | xargs -P "$((test_jobs * $(jobs_per_core "$1")))" -L 1 tests/lib/one.sh cmocka 120 "$results"
    [ -n "$(ls "$results" | grep '^unit_')" ] || result "not ok unit: no test was run"
}

jobs_per_core() { # PRESET
    case $1 in
    release) echo 3 ;;
    asan) echo 2 ;;
    *) echo 1 ;;
    esac
}

# Saved schedules first, then seeds; then, with --plants, whether each injected bug is found. A
# seed that fails is named by its number, which `./run test sim --seed N` replays; the shortest
# schedule known that fails is in the log and in build/results/sim. The line that begins with SIM
# is for scripts; it stands directly before the last line of `./run test`.
run_sim() { # PRESET ARGUMENTS...
    sim=build/$1/tests/sim/sim
    shift
    [ -x "$sim" ] || { result "not ok sim: $sim is not there"; return; }
    status=0
    timeout -k 5 $((3600 + ${test_minutes:-0} * 60)) "$sim" --save "$results" "$@" >"$results/sim.log" 2>&1 </dev/null || status=$?
    sim_line=$(grep '^SIM seeds ' "$results/sim.log" | tail -n 1 || :)
    {
        sed -n 's/^replay: sim \(--upstreams \)\{0,1\}--seed \([0-9]*\).*/not ok sim: \1seed \2/p' "$results/sim.log"
        sed -n -e 's/^\(not ok\|ok\) \(planted bug\|schedule\) /\1 sim: \2 /p' "$results/sim.log"
        case $sim_line in
        *' violations 0') echo "ok sim: ${sim_line#SIM }" ;;
        '') echo "not ok sim: ended with status $status and without its totals" ;;
        esac
    } >"$results/sim.results"
    if [ "$status" != 0 ] && ! grep -q '^not ok' "$results/sim.results"; then
        echo "not ok sim: ended with status $status" >>"$results/sim.results"
    fi
    sed 's/^/  /' "$results/sim.results"
}

# Cluster-wide rate limits have their own simulator, because checking them needs no Raft log.
run_sim_quota() { # PRESET ARGUMENTS...
    program=build/$1/tests/sim/sim_quota
    shift
    status=0
    timeout -k 5 1800 "$program" "$@" >"$results/quota.log" 2>&1 </dev/null || status=$?
    sed -n -e 's/^\(not ok\|ok\) \(planted bug\|seed\) /\1 sim quota: \2 /p' "$results/quota.log" >"$results/quota.results"
    if [ "$status" = 0 ]; then
        sed -n 's/^SIM /ok sim quota: /p' "$results/quota.log" >>"$results/quota.results"
    elif ! grep -q '^not ok' "$results/quota.results"; then
        echo "not ok sim quota: ended with status $status" >>"$results/quota.results"
    fi
    sed 's/^/  /' "$results/quota.results"
}

step_unit() {
    test_build release units || return 0
    one_name_each release
    run_unit release
}

with_io() { # BACKEND COMMAND...
    if [ "$1" = io_uring ] && ! why=$(build/release/tests/lib/uring probe); then
        result "skip tests with io_uring: $why"
        return 0
    fi
    export GW_TEST_IO="$1"
    shift
    "$@"
    unset GW_TEST_IO
}

# The unit tests use epoll by default.
step_unit_uring() {
    test_build release units uring || return 0
    with_io io_uring run_unit release node/proxy/
}

# The end-to-end tests use `io: auto` by default, which reads and writes single sockets as epoll does.
run_e2e_with() { # BACKEND SELECTION
    test_build release || return 0
    with_io "$1" run_e2e release "$2"
}
step_e2e_epoll() { run_e2e_with epoll e2e_proxy; }
step_e2e_uring() { run_e2e_with io_uring e2e_proxy; }
step_e2e_epoll_quick() { run_e2e_with epoll e2e_io; }
step_e2e_uring_quick() { run_e2e_with io_uring e2e_io; }

step_fields() {
    test_build release || return 0
    walk_fields fields-planted --self-test
    walk_fields fields ${test_field_stories:+--stories}
}

# Every field of the schema has a test that fails without it.
walk_fields() { # NAME [OPTION]
    status=0
    tests/fields/walk.sh build/release ${2:+"$2"} >"$results/$1.log" 2>&1 || status=$?
    sed -n "s/^\(ok\|not ok\|skip\) /\1 $1: /p" "$results/$1.log" >"$results/$1.results"
    [ "$status" = 0 ] || grep -q '^not ok' "$results/$1.results" || result "not ok $1: ended with status $status"
}

# The linker accepts two functions of the same name in two libraries, and uses the first.
one_name_each() { # PRESET
    # shellcheck disable=SC2046 # names without spaces
    twice=$(nm -A --defined-only $(find "build/$1" -name 'libgw_*.a' ! -name '*_injected_bugs.a') 2>/dev/null |
        awk 'NF > 2 && $(NF - 1) ~ /^[TDBR]$/ { print $NF }' | sort | uniq -d)
    if [ -z "$twice" ]; then result "ok names: each stands for one thing"; return; fi
    for each in $twice; do result "not ok names: '$each' stands for two things"; done
}

run_sim_large() { # PRESET
    if timeout -k 5 600 "build/$1/tests/sim/sim_large" --schedule tests/sim/large/250-members.txt >"$results/large.log" 2>&1 </dev/null; then
        result "ok sim large: $(grep '^members ' "$results/large.log")"
    else
        result "not ok sim large: see $results/large.log"
    fi
}

step_sim_quick() {
    test_build release sim sim_quota sim_large || return 0
    run_sim release --schedules tests/sim/schedules --seeds 80 --upstream-seeds 20
    run_sim_quota release --seeds 10
    run_sim_large release
}

step_sim() {
    test_build release sim sim_quota sim_large || return 0
    run_sim_large release
    simulate
}

simulate() {
    if [ -n "$test_seed" ]; then
        run_sim release --first "$test_seed" --seeds 1
    elif [ -n "$test_minutes" ]; then
        run_sim release --schedules tests/sim/schedules --first "$(date +%s)" --minutes "$test_minutes" --upstream-seeds 1 --plants
    else
        echo "# sim: seeds from $test_first_seed"
        run_sim release --schedules tests/sim/schedules --first "$test_first_seed" --seeds 2000 --upstream-seeds 2300 --plants
        run_sim_quota release --first "$test_first_seed" --seeds 2000 --plants
    fi
}

step_e2e() { run_e2e release e2e_all; }
step_e2e_quick() { run_e2e release e2e_quick; }
step_e2e_rest() { run_e2e release e2e_rest; }
step_e2e_unsanitized() { run_e2e release e2e_unsanitized; }

# Sanitizer reports go to files, so that a report from any gwd is found whatever the test's result.
sanitizer_reports() {
    for report in "$results"/report.*; do
        [ -f "$report" ] || continue
        sed 's/^/    /' "$report" | head -n 60
        result "not ok sanitizer report ${report#"$root"/}"
    done
}

under_asan() { # COMMAND...
    export GW_SANITIZED=1 ASAN_OPTIONS="log_path=$results/report" UBSAN_OPTIONS="print_stacktrace=1:log_path=$results/report"
    "$@"
    unset GW_SANITIZED ASAN_OPTIONS UBSAN_OPTIONS
    sanitizer_reports
}

step_asan_unit() {
    test_build asan units || return 0
    under_asan run_unit asan
}

asan_sim_and_e2e() {
    run_sim asan --first "$test_first_seed" --seeds 40 --upstream-seeds 20
    run_e2e asan "$test_asan_selection"
}

step_asan() {
    test_build asan || return 0
    under_asan asan_sim_and_e2e
}

# Only code that has threads: the folders above model/ and verdict/.
tsan_folders='net|node|raft|store'
tsan_targets() {
    echo gwd gwctl upstream tests/lib/all
    grep -E "^($tsan_folders)/" build/tsan/tests/unit/manifest.txt | cut -d' ' -f2 | sort -u
}

step_tsan() {
    test_build tsan gwd || return 0
    # shellcheck disable=SC2046 # names without spaces
    test_build tsan $(tsan_targets) || return 0
    export GW_SANITIZED=1 TSAN_OPTIONS="suppressions=$root/tests/lib/tsan.supp:log_path=$results/report"
    run_unit tsan "$tsan_folders"
    e2e_marked threads | run_scripts tsan 300 1
    unset GW_SANITIZED TSAN_OPTIONS
    sanitizer_reports
}

run_fuzzers() { # their programs on stdin
    while read -r program; do
        name=$(basename "$program")
        corpus=tests/fuzz/corpus/${name#fuzz_}
        mkdir -p "$results/found/$name"
        status=0 words=
        case ${name#fuzz_} in
        backup | discover_record | dump* | raft_* | verdict | yaml_record) words=-dict=tests/fuzz/msgpack.dict ;;
        esac
        timeout -k 5 3600 "$program" $words -artifact_prefix="$results/$name." -max_total_time=$((${test_minutes:-0} * 60 + 10)) \
            "$results/found/$name" $([ ! -d "$corpus" ] || echo "$corpus") >"$results/$name.log" 2>&1 </dev/null || status=$?
        if [ "$status" = 0 ]; then echo "ok $name"; else echo "not ok $name: status $status"; fi >"$results/$name.results"
    done
}

step_fuzz() {
    test_build fuzz tests/fuzz/all || return 0
    programs_in build/fuzz/tests/fuzz | grep . >"$results/programs" || { result "not ok fuzz: no fuzzer was built"; return 0; }
    fuzzers=
    for part in $(seq "$test_jobs"); do
        split -n "r/$part/$test_jobs" "$results/programs" | run_fuzzers &
        fuzzers="$fuzzers $!"
    done
    for fuzzer in $fuzzers; do wait "$fuzzer" || result "not ok fuzz: some were not run"; done
}

replay_corpora() {
    for program in $(programs_in build/asan/tests/fuzz); do
        name=${program##*/}
        if timeout -k 5 120 "$program" "tests/fuzz/corpus/${name#fuzz_}"/* >"$results/$name.log" 2>&1 </dev/null; then
            echo "ok $name"
        else
            echo "not ok $name"
        fi >"$results/$name.results"
    done
}

# With the AddressSanitizer build that the unit tests use, which saves a build with clang.
step_fuzz_corpus() {
    test_build asan tests/fuzz/all || return 0
    under_asan replay_corpora
}

# Prints the rows of the table in which a proxy failed, and the totals. The whole table is in the log.
run_interop() { # [OPTION]
    test_build release gwd gwctl || return 0
    GW_BIN=$root/build/release/bin tests/lib/one.sh lines 900 "$results" interop tests/interop/run.py --logs "$results" "$@"
    grep -vE '^(skip |ok .*( +pass){3}$)' "$results/interop.log" | sed 's/^/  /'
    echo "  the whole table: ${results#"$root"/}/interop.log"
}

step_interop() { run_interop; }
step_interop_quick() { run_interop --quick; }

step_lab() {
    test_build release || return 0
    scripts_in lab | run_scripts release 300 1
}

step_browser() {
    command -v chromium >/dev/null 2>&1 || { result "skip browser: chromium is not installed"; return 0; }
    test_build release gwd gwctl upstream tests/lib/all || return 0
    scripts_in browser | run_scripts release 300 1
}

step_package() {
    test_build release || return 0
    scripts_in package | run_scripts release 900 1
}

# Prints why containers cannot run here, or nothing if they can.
docker_lacks() {
    command -v docker >/dev/null 2>&1 || { echo "docker is not installed"; return; }
    docker info >/dev/null 2>&1 || { echo "no engine answers (docker info)"; return; }
    docker compose version >/dev/null 2>&1 || command -v docker-compose >/dev/null 2>&1 ||
        { echo "neither docker compose nor docker-compose"; return; }
    docker network create "gwprobe$$" >/dev/null 2>&1 || { echo "the engine makes no networks here"; return; }
    docker network rm "gwprobe$$" >/dev/null
}

# The image is kept for the next run, under a name that no one else uses.
step_docker() {
    why=$(docker_lacks)
    [ -z "$why" ] || { result "skip docker: $why"; return 0; }
    test_build release || return 0
    echo "== building the image"
    export GW_IMAGE=quorumgate:test
    if timeout -k 10 900 deploy/image.sh "$GW_IMAGE" >"$results/image.log" 2>&1; then
        echo "ok image: builds" >"$results/image.results"
    else
        echo "not ok image: builds" >"$results/image.results"
        return 0
    fi
    scripts_in docker | run_scripts release 600 1 # two minutes each, but engines differ
    jepsen_contained
    unset GW_IMAGE
}

# A short Jepsen run in containers. For a longer one, run build/jepsen/jepsen --image.
jepsen_contained() {
    test_build release tests/lab/all && jepsen_build || return 0
    run_jepsen containers release 300 --image "$GW_IMAGE" --nemeses isolate-leader,bridge,kill
    grep -E '^(ok|not ok|skip) ' "$results/containers.log" >"$results/containers.results" || :
    grep -q '^\(JEPSEN\|skip jepsen:\)' "$results/containers.log" ||
        echo "not ok jepsen: ended without its totals" >>"$results/containers.results"
}

# Builds the Go program, fetching its one dependency from the module proxy. It prints the results
# as "ok CELL", "not ok CELL" and "skip NEMESIS: REASON". The line that begins with JEPSEN is for
# scripts, like that of sim.
jepsen_build() {
    (cd jepsen && go mod download) >"$results/go.log" 2>&1 || {
        result "skip jepsen: its module cannot be fetched: $(tail -n 1 "$results/go.log")"
        return 1
    }
    mkdir -p build/jepsen
    (cd jepsen && go test . && go build -o ../build/jepsen/jepsen .) >"$results/go.log" 2>&1 || {
        tail -n 40 "$results/go.log"
        result "not ok build and test of jepsen"
        return 1
    }
    result "ok the checkers know good histories from bad ones"
}

run_jepsen() { # NAME PRESET LIMIT ARGUMENTS...
    log=$results/$1.log out=$results/$1 bin=build/$2/bin limit=$3
    shift 3
    timeout -k 30 "$limit" build/jepsen/jepsen --bin "$bin" --root . --out "$out" ${test_seed:+--seed "$test_seed"} "$@" \
        2>&1 </dev/null | tee "$log" | sed 's/^/  /'
}

jepsen_mix() { # ARGUMENTS...
    test_build release || return 0
    jepsen_build || return 0
    run_jepsen mix release $((900 + ${test_minutes:-0} * 60)) "$@"
    grep -E '^(ok|not ok|skip) ' "$results/mix.log" >"$results/mix.results" || :
    test_jepsen_line=$(grep '^JEPSEN ' "$results/mix.log" | tail -n 1 || :)
    [ -n "$test_jepsen_line" ] || grep -q '^skip jepsen:' "$results/mix.log" ||
        echo "not ok jepsen: ended without its totals" >>"$results/mix.results"
    [ -z "$test_plants" ] || jepsen_plants
}

step_jepsen() { jepsen_mix ${test_minutes:+--minutes "$test_minutes"}; }
# About two minutes: faults of the network, of processes and of disks.
step_jepsen_quick() { jepsen_mix --nemeses isolate-leader,partition-minority,bridge,lossy,kill,pause,disk-full,power-cut; }

# Runs a separate build with injected bugs, each under nemeses that expose it. An undetected bug is
# a failure.
jepsen_plants() {
    test_build plants gwd gwctl || return 0
    while read -r plant nemeses; do
        run_jepsen "$plant" plants 300 --plant "$plant" --nemeses "$nemeses"
        grep -E '^((not )?ok planted|not ok jepsen|skip )' "$results/$plant.log" >"$results/$plant.results" ||
            echo "not ok planted bug $plant: ended without a word" >"$results/$plant.results"
    done <<'PLANTS'
local-read partition-minority,pause
cas-skipped lossy
ack-early isolate-leader
session-lost pause,isolate-leader,partition-minority
watch-gap kill
no-sync power-cut
PLANTS
}
