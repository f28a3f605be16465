# shellcheck shell=sh disable=SC2154 # root, results and test_jobs are set by ./run and kinds.sh
# Selects and schedules the test scripts of tests/e2e, lab, browser, docker and package. A script describes itself with
# lines of the form "# MARK: REASON"; docs/internals/testing.md lists the marks.

# By name only, so that a script without the executable bit fails instead of being passed over.
scripts_in() { find "tests/$1" -maxdepth 1 -type f -name '*_test.sh' | sort; }

# Filters of a list of scripts. MARKS is an extended regular expression.
with_mark() { xargs -r grep -lE "^# ($1): " || :; }
without_mark() { xargs -r grep -LE "^# ($1): " || :; }

e2e_all() { scripts_in e2e; }
e2e_marked() { e2e_all | with_mark "$1"; }
e2e_quick() { e2e_marked quick; }
e2e_rest() { e2e_all | without_mark quick; }
e2e_proxy() { e2e_marked proxy; }
e2e_io() { e2e_marked io; }
e2e_sanitizable() { e2e_all | without_mark 'release only'; }

# `./run test all` runs each script once: under AddressSanitizer, unless it cannot run there or checks a limit, which
# only counts without a sanitizer.
e2e_unsanitized() { e2e_all | xargs grep -lE '^# release only: |^ *within "'; }
e2e_sanitized() { e2e_all | grep -vxF "$(e2e_unsanitized)"; }

run_scripts() { # PRESET SECONDS JOBS; the scripts on stdin
    GW_BIN=$root/build/$1/bin GW_ROOT=$root xargs -r -P "$3" -n 1 tests/lib/story.sh "$2" "$results" ||
        result "not ok scripts: some were not run"
}

# Fills Go's build cache, so that compiling the clients does not count against a test's time limit. A test reports it
# when its program cannot be built.
compile_go_clients() {
    (cd tests/clients && go build -o /dev/null .) || :
    (cd tests/h2spec && go build -o /dev/null github.com/summerwind/h2spec/cmd/h2spec) || :
} >/dev/null 2>&1

# Tests mostly wait, so several run per core, the long ones first. Those marked `alone` follow, one at a time.
run_e2e() { # PRESET SELECTION
    test_build "$1" || return 0
    "$2" | grep . >"$results/scripts" || { result "not ok e2e: no test was selected"; return 0; }
    [ "$2" = e2e_quick ] || [ "$2" = e2e_io ] || compile_go_clients
    {
        with_mark long <"$results/scripts"
        without_mark long <"$results/scripts"
    } | without_mark alone | run_scripts "$1" 300 "${GW_TEST_JOBS:-$((test_jobs * $(jobs_per_core "$1")))}"
    with_mark alone <"$results/scripts" | run_scripts "$1" 300 1
}
