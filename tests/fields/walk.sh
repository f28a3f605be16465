#!/usr/bin/env bash
# Walks the schema and verifies that each field has a test that depends on it.
#
#   walk.sh BUILD [--stories] [PATTERN]     check the matching fields (grep -E); prints "ok", "not ok" or "skip" for each
#   walk.sh BUILD --self-test               verify that each kind of missing coverage is detected
#
# shown/KIND.txt has a line "FIELD[=VALUE] FILE NAME" for each field, naming a unit test case or an
# end-to-end check. The test runs with the product ignoring that field (ignored_field.c), or using VALUE for
# it. A unit case must then fail an assertion, and must pass otherwise. In an end-to-end test, the
# named check must be the first to fail. End-to-end tests run only with --stories; without it their
# fields are reported as skipped. The output of each run is in BUILD/fields/FIELD.log.
set -u
export LC_ALL=C
ulimit -c 0
build=$(realpath "$1")
shift
cd "$(dirname "$0")/../.." || exit 2
export GW_ROOT=$PWD GW_BIN=$build/ignored_field
logs=$build/fields
shown=tests/fields/shown
stories=

passes() { # FILE CASE LOG
    local file=${1%.c} program
    program=$(awk -v file="${file#unit/}" '$1 == file { print $2 }' "$build/tests/unit/manifest.txt")
    { GW_ONLY=$2 CMOCKA_TEST_ABORT=1 timeout -k 5 60 "$build/tests/unit/$program" "${file##*/}" >"$3" 2>&1 </dev/null; } 2>/dev/null && grep -qF "OK ] $2" "$3"
}

# Each of these two prints why the test does not cover the field, or nothing.
try_case() { # FIELD FILE CASE
    local log=$logs/${1%%=*}.log
    if ! passes "$2" "$3" "$log"; then
        echo "$2 has no test '$3' that passes"
    elif GW_IGNORED_FIELD=$1 passes "$2" "$3" "$log"; then
        echo "'$3' passes without it"
    elif grep -qa 'the configuration is refused' "$log" || ! grep -qa 'error: Failure!' "$log"; then
        echo "without it '$3' has no configuration, crashes or hangs; name another value, ${1%%=*}=VALUE"
    fi
}

try_story() { # FIELD FILE CHECK
    local log=$logs/${1%%=*}.log story first
    grep -qsF "\"$3\"" "tests/$2" || { echo "$2 has no check '$3'"; return; }
    [ -n "$stories" ] || return
    : >"$log"
    GW_IGNORED_FIELD=$1 timeout -k 30 300 "tests/$2" >"$log" 2>&1 </dev/null &
    story=$!
    while kill -0 "$story" 2>/dev/null && ! grep -qa '^not ok ' "$log" && ! grep -qaxF "ok $3" "$log"; do sleep 0.1; done
    first=$(grep -am 1 '^not ok ' "$log")
    kill "$story" 2>/dev/null
    wait "$story"
    if grep -qaxF "ok $3" "$log"; then
        echo "'$3' passes without it"
    elif [[ $first != "not ok $3"* ]]; then
        echo "without it, $2 does not come to '$3'${first:+: $first}"
    fi
}

try() { # FIELD
    local ignored file name why
    read -r ignored file name < <(awk -F '[ =]' -v field="$1" '$1 == field' "$shown"/*.txt)
    case ${file:-} in
    '') why="no test is named in $shown/${1%%.*}.txt" ;;
    unit/resilience/*_test.c | unit/raft/*_test.c | unit/node/*_test.c) why=$(try_case "$ignored" "$file" "$name") ;;
    e2e/*_test.sh | lab/*_test.sh) why=$(try_story "$ignored" "$file" "$name") ;;
    *) why="$file is no test of what acts on a field" ;;
    esac
    if [ -n "$why" ]; then
        echo "not ok $1: $why"
    elif [[ -z $stories && $file != unit/* ]]; then
        echo "skip $1: its test is end-to-end; ./run test all tries it"
    else
        echo "ok $1"
    fi
}

walk() { # PATTERN
    local all field
    all=$("$build/tests/fields/fields") || echo "not ok schema: the fields could not be listed"
    awk -F '[ =]' '!/^#|^$/ { print $1 }' "$shown"/*.txt | sort | comm -23 - <(sort <<<"$all") |
        sed 's/.*/not ok &: it is named twice, or is no field/'
    for field in $(grep -E "$1" <<<"$all"); do
        [ "$(jobs -pr | wc -l)" -lt "$(nproc)" ] || wait -n
        try "$field" &
    done
    wait
}

self_test() {
    local said finding
    shown=$logs/planted stories=1
    mkdir -p "$shown"
    cat >"$shown/Route.txt" <<'PLANTED'
Route.gone               unit/node/proxy/forward/bulkhead_queue_test.c  any
Route.redirect.host      unit/node/proxy/forward/bulkhead_queue_test.c  is_not_there
Route.redirect.port      unit/node/balance/concurrency_test.c  it_stays_within_its_bounds
Route.redirect.path      unit/model/schema_test.c  any
Route.redirect.scheme    e2e/brownout_test.sh  the configuration is applied
PLANTED
    said=$(logs=$shown walk '^Route\.redirect\.')
    for finding in 'gone: it is named twice, or is no field' 'host: .* has no test' 'port: .* passes without it' \
        'path: .* is no test of what acts' 'scheme: .* passes without it' 'status: no test is named'; do
        if grep -q "^not ok Route.*\.$finding" <<<"$said"; then echo "ok found: $finding"; else echo "not ok found: $finding"; fi
    done
}

mkdir -p "$logs"
case ${1:-} in
--self-test) self_test ;;
--stories) stories=1 && walk "${2:-.}" ;;
*) walk "${1:-.}" ;;
esac | awk '{ print; fflush() } /^not ok / { failed = 1 } END { exit failed }'
