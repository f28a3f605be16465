# shellcheck shell=bash
# Runs the code blocks of Markdown pages as they are written. Source it after tap.sh and cluster.sh.
#
# A block's fence names the test that runs it, and the block: ```sh TEST=NAME belongs to tests/*/TEST_test.sh.
# A line "#= TEXT" in a block is expected in one line of its output; a space matches several, and "…" matches anything.
#
#   pages_open TEST [FILE...]     selects TEST's blocks in the files (default: the README and docs/getting-started)
#   page EXIT NAME                runs a block in this shell. It passes if the last command that failed exited with EXIT
#                                 (0: none failed) and the expected lines were printed. Output is in $dir/out and $dir/err
#   page_text NAME                prints a block, for a test that saves it or runs it elsewhere; it counts as run
#   page_skip NAME WHY            skips a block that this machine cannot run
#   pages_done                    fails if one of TEST's blocks was not run
#   pages_are_tested              fails if a shell block names no test, or a test that does not call pages_done
# shellcheck disable=SC2154 # dir is set by cluster_open

pages_open() {
    pages_test=$1
    shift
    pages_files=("$@")
    [ $# -gt 0 ] || pages_files=("$GW_ROOT/README.md" "$GW_ROOT"/docs/getting-started/*.md)
}

page_names() { sed -n "s/^ *\`\`\`[a-z]* $pages_test=//p" "${pages_files[@]}"; }

# A block in a list is indented like its fence.
page_text() {
    echo "$1" >>"$dir/pages-run"
    awk -v label="$pages_test=$1" '
        /^ *```/ { inside = $2 == label; indent = index($0, "`"); next }
        inside { print substr($0, indent); found = 1 }
        END { if (!found) print "echo \"no block " label " in the pages\" >&2; false" }' "${pages_files[@]}"
}

page() {
    local want=$1 block=$2 got=0 text said
    text=$(page_text "$block")
    trap 'got=$?' ERR
    eval "$text" >"$dir/out" 2>"$dir/err" </dev/null
    trap - ERR
    if ! page_names | grep -qxF "$block" || [ "$got" != "$want" ]; then
        not_ok "$block"
        note "exit $got instead of $want:"
        printf '%s\n' "$text" | cat - "$dir/out" "$dir/err" | head -n 60 | sed 's/^/#   /'
        return
    fi
    # shellcheck disable=SC2016 # the dollar sign is one of the characters to escape
    mapfile -t said < <(eval "cat <<END
$(sed -n 's/^#= //p' <<<"$text")
END" | sed -e '/^$/d' -e 's/[][\.*^$+?(){}|]/\\&/g' -e 's/  */ +/g' -e 's/…/.*/g')
    says "$block" "${said[@]}"
}

page_skip() {
    echo "$1" >>"$dir/pages-run"
    skip "$1" "$2"
}

pages_done() {
    local left
    touch "$dir/pages-run"
    left=$(page_names | grep -vxFf "$dir/pages-run" | xargs)
    check "all commands of all pages are run${left:+: missing $left}" [ -z "$left" ]
    check "each block has a name of its own" [ -z "$(page_names | sort | uniq -d)" ]
}

pages_are_tested() {
    local place label untested=''
    while read -r place label; do
        [[ $label == ?*=?* ]] && grep -qs '^ *pages_done' "$GW_ROOT"/tests/*/"${label%%=*}"_test.sh && continue
        untested+=" ${place#"$GW_ROOT"/}"
    done < <(awk '/^ *```(sh|bash|shell|console)( |$)/ { print FILENAME ":" FNR, $2 }' "${pages_files[@]}")
    check "every shell block names the test that runs it${untested:+: not at$untested}" [ -z "$untested" ]
}
