# shellcheck shell=sh
. tests/lib/kinds.sh
test_main() { setup test "$*" && test_run_kinds "$*" '' '' ''; }
