# shellcheck shell=sh disable=SC2034,SC2154 # variables are shared with ./run and kinds.sh
# `./run test`: turns its arguments into steps (kinds.sh), runs them in order and prints the totals.
. tests/lib/kinds.sh
. tests/lib/e2e.sh

test_kinds='unit sim e2e io interop asan tsan fuzz lab browser docker package jepsen'
test_seed='' test_minutes='' test_plants='' test_field_stories='' test_first_seed=1 test_asan_selection=e2e_sanitizable
steps='' background='' simulator=''

add_steps() { # STEP...: each runs once, however often it is named
    for step in "$@"; do
        case " $steps " in *" $step "*) ;; *) steps="$steps $step" ;; esac
    done
}

parse_test_arguments() {
    while [ $# -gt 0 ]; do
        case $1 in
        --plants) test_plants=yes test_field_stories=yes ;;
        --seed | --minutes)
            case ${2:-} in '' | *[!0-9]*) say "test: invalid $1 '${2:-}': expected a number"; exit 2 ;; esac
            if [ "$1" = --seed ]; then test_seed=$2; else test_minutes=$2; fi
            shift ;;
        ci) add_steps e2e-rest unit-uring e2e-epoll-quick e2e-uring-quick interop-quick jepsen-quick asan-unit fuzz-corpus ;;
        all)
            test_field_stories=yes test_first_seed=$(date +%s) test_asan_selection=e2e_sanitized
            add_steps sim-background unit unit-uring fields e2e-unsanitized e2e-epoll e2e-uring
            add_steps interop lab jepsen browser asan-unit asan tsan fuzz docker package ;;
        unit) add_steps unit unit-uring fields ;;
        io) add_steps unit-uring e2e-epoll e2e-uring ;;
        asan) add_steps asan-unit asan ;;
        sim | e2e | interop | tsan | fuzz | lab | browser | docker | package | jepsen) add_steps "$1" ;;
        *) say "test: unknown argument '$1': expected ci, all or a kind ($test_kinds)"; exit 2 ;;
        esac
        shift
    done
    [ -z "$steps" ] || return 0
    [ -z "$test_seed$test_minutes$test_plants" ] ||
        { say "test: --seed, --minutes and --plants need a kind, as in: ./run test sim --seed 7"; exit 2; }
    add_steps unit sim-quick e2e-quick
}

install_test_needs() {
    setup test "$(echo "$steps" | sed 's/ browser//')" || exit $?
    # Chromium is large and not available everywhere. Without it only the tests that use it are skipped.
    case "$steps " in *browser* | *' interop '*) setup browser '' || say "test: continuing without a browser" ;; esac
}

# --- work in the background: it gets only the CPU time that the running tests leave ---

in_background() { # COMMAND...: its process id is $!
    (
        read -r self _ </proc/self/stat
        chrt --idle -p 0 "$self" || :
        "$@"
    ) &
    background="$background $!"
}

kill_tree() { # PID
    set -- "$1" "$(cat /proc/"$1"/task/*/children 2>/dev/null || :)"
    kill "$1" 2>/dev/null || :
    for child in $2; do kill_tree "$child"; done
}

interrupted() {
    for job in $background; do kill_tree "$job"; done
    exit 130
}

# Errors are left for the step that needs the build: it builds again, and reports them.
build_ahead() { # PRESET [TARGET...]
    configure "$1" again && build "$@"
} >/dev/null 2>&1

finish_build_ahead() { # PRESET
    for entry in ${builds_ahead:-}; do
        [ "${entry%:*}" != "$1" ] || wait "${entry#*:}" 2>/dev/null || :
    done
}

start_builds_ahead() {
    case $steps in *e2e*asan-unit*) ;; *) return 0 ;; esac
    case "$steps " in
    *' asan '*) in_background build_ahead asan ;;
    *) in_background build_ahead asan units tests/fuzz/all ;;
    esac
    builds_ahead=asan:$!
    case "$steps " in *' fuzz '*) in_background build_ahead fuzz tests/fuzz/all && builds_ahead="$builds_ahead fuzz:$!" ;; esac
    case $steps in *tsan*) in_background build_ahead tsan && builds_ahead="$builds_ahead tsan:$!" ;; esac
}

# The simulator does not depend on real time, so it can run beside the other steps.
simulate_and_time() {
    simulate >"$results/shown" 2>&1
    echo $(($(date +%s) - started)) >"$results/seconds"
}

step_sim_background() {
    test_build release || return 0
    in_background simulate_and_time
    simulator=$!
}

finish_simulator() {
    results=$root/build/results/sim
    [ -z "$simulator" ] || wait "$simulator" || result "not ok sim: it ended early"
    cat "$results/shown" 2>/dev/null || :
    tally sim "$(cat "$results/seconds" 2>/dev/null || echo 0)"
}

test_main() {
    parse_test_arguments "$@"
    test_started=$(date +%s)
    install_test_needs
    trap interrupted INT TERM
    start_builds_ahead
    for each_step in $steps; do
        started=$(date +%s)
        results_new "${each_step%-background}"
        "step_$(echo "$each_step" | tr - _)"
        [ "$each_step" = sim-background ] || tally "$each_step" $(($(date +%s) - started))
    done
    case $steps in *sim-background*) finish_simulator ;; esac

    # Repeated here, where the end of a long output shows them.
    for each_step in $steps; do
        sed -n "s/^not ok /FAILED in ${each_step%-background}: /p" "build/results/${each_step%-background}/all"
    done
    echo "== took $(($(date +%s) - test_started)) s"
    for each_step in $steps; do
        case $each_step in sim*) grep -s '^SIM seeds ' "build/results/${each_step%-background}/sim.log" | tail -n 1 ;; esac
    done
    [ -z "$test_jepsen_line" ] || echo "$test_jepsen_line"
    echo "$total_passed passed, $total_failed failed, $total_skipped skipped"
    [ "$total_failed" -eq 0 ]
}
