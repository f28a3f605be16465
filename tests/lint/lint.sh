# shellcheck shell=sh
# What `./run lint` checks; sourced by ./run. Each step is one passed, failed or skipped line, and the last line adds
# up. Nothing is changed.

lint_passed=0 lint_failed=0 lint_skipped=0

# All C sources, wherever they are.
lint_sources() { lint_texts | grep '\.[ch]$'; }

# Every text file that is part of the repository, without what a build leaves behind.
lint_texts() {
    if command -v git >/dev/null 2>&1 && git rev-parse --is-inside-work-tree >/dev/null 2>&1; then
        git ls-files -co --exclude-standard | while read -r file; do [ ! -f "$file" ] || echo "$file"; done
    else
        find . -path ./build -prune -o -type f -print | sed 's,^\./,,'
    fi | grep -vE '^LICENSE$|^tests/fuzz/corpus/' | sort
}

lint_step() { # NAME COMMAND...
    name=$1
    shift
    started=$(date +%s)
    if "$@" >"$root/build/lint.log" 2>&1; then
        lint_passed=$((lint_passed + 1))
        echo "ok lint: $name in $(($(date +%s) - started)) s"
    else
        lint_failed=$((lint_failed + 1))
        head -n 200 "$root/build/lint.log"
        echo "not ok lint: $name in $(($(date +%s) - started)) s"
    fi
}

lint_format() { lint_sources | xargs clang-format --dry-run -Werror; }

# Every C file, with the flags of a release build by clang that includes the tests and the fuzzers. The analyzer follows
# paths only within a function (shallow), which takes a tenth of the time and finds nearly as much.
lint_tidy() {
    cmake --preset release -B build/lint -DCMAKE_C_COMPILER=clang -DGW_FUZZ=ON \
        -DGW_RAFT_DIR="$(deploy/libraft.sh --print)" >/dev/null || return 1
    lint_sources | grep '\.c$' | xargs -P "$(nproc)" -n 4 clang-tidy --quiet -p build/lint \
        --extra-arg=-Xclang --extra-arg=-analyzer-config --extra-arg=-Xclang --extra-arg=mode=shallow \
        >build/lint.findings 2>&1 || { grep -v ' generated\.$' build/lint.findings; return 1; }
}

# Words that must not stand in a work tree: work left open, and paths or hosts of one machine.
lint_words() {
    status=0
    lint_texts | grep -v '^tests/lint/lint.sh$' >build/lint.files
    if xargs grep -InE '\b(TODO|FIXME|XXX)\b' <build/lint.files; then
        echo "open work belongs in an issue, not in a comment"
        status=1
    fi
    if xargs grep -InE '(^|[^[:alnum:]_.$}/"-])"?/(root|home|work|Users)/[[:alnum:]_.]+/' <build/lint.files; then
        echo "a path of one machine"
        status=1
    fi
    if xargs grep -InE '(deb|ftp|security|snapshot)(\.[a-z0-9-]+)*\.debian\.org' <build/lint.files; then
        echo "the package mirror is derived from the machine's own sources"
        status=1
    fi
    if xargs grep -InE '[[:blank:]]+$' <build/lint.files; then
        echo "blanks at the end of a line"
        status=1
    fi
    return $status
}

# Words that do not belong in plain technical English (CONTRIBUTING.md). raft/fsm is exempt, because its texts are part
# of the replicated state, and so are log events, which tools match.
lint_wording() {
    status=0
    words='he|his|him|himself|whoever|somebody|anew'
    user_name='nobody:|`nobody`|"nobody"'
    lint_texts | grep -E '\.(c|h|md|js|html|8)$' | grep -vE '^(raft/fsm/|tests/|CONTRIBUTING)' >build/lint.files
    xargs grep -HInwiE "$words|nobody|anybody" <build/lint.files |
        grep -vE "LOG_(DEBUG|INFO|WARN|ERROR), \"|the program started anew did not take over|$user_name" && status=1

    lint_texts | grep -E '^(tests|jepsen)/.*\.(c|h|sh|py|go|js|md|txt)$' | grep -vxF tests/lint/lint.sh >build/lint.files
    xargs grep -HInwiE "$words" <build/lint.files && status=1

    # Tests use some more words as data and identifiers, so those are checked only in comments and in the names of tests.
    words="$words|nobody|anybody|everybody|who|whom"
    comment='(^|[[:space:]])(# |// |/\*|""").*|^ *\* .*'
    check_name='(^|[[:space:]])(check|expect [0-9]+|says|same|is|within|note|skip|ok|not_ok) "[^"]*"'
    unit_name='^static void [a-z0-9_]+\(void \*\*'
    xargs grep -HInoE "$comment|$check_name|$unit_name" <build/lint.files |
        grep -iE "[^a-z]($words)([^a-z]|\$)" | grep -vE "$user_name" && status=1
    return $status
}

# Each header says what it is for before anything else, and stands alone.
lint_headers() {
    lint_sources | grep '\.h$' | grep -v '^tests/' >build/lint.files
    xargs awk 'FNR == 1 && $0 !~ /^\/\*/ { print FILENAME ": begins without a comment on its purpose"; bad = 1 }
        END { exit bad }' <build/lint.files
}

# Shell scripts, by extension or by their first line.
lint_scripts() {
    lint_texts | xargs awk 'FNR == 1 && (FILENAME ~ /\.sh$/ || /^#!.*[\/ ](ba)?sh( |$)/) { print FILENAME } { nextfile }'
}

lint_shell() {
    status=0
    for file in $(lint_scripts); do
        case $(head -n 1 "$file") in
        *bash*) ! command -v bash >/dev/null 2>&1 || bash -n "$file" || status=1 ;;
        *) sh -n "$file" || status=1 ;;
        esac
    done
    return $status
}

# Every script but those in shellcheck-exempt.txt, to which nothing is added.
lint_shellcheck() {
    lint_scripts | grep -vxFf tests/lint/shellcheck-exempt.txt | xargs shellcheck
}

# A limit on time is unreliable beside other tests.
lint_marks() {
    if grep -lE '^ *within "' tests/e2e/*_test.sh | xargs grep -L '^# alone: ' | grep .; then
        echo "these call 'within' but run in parallel: move the limit to tests/e2e/timing_test.sh"
        return 1
    fi
}

lint_go_modules() { lint_texts | sed -n 's,/go\.mod$,,p'; }
lint_go_download() {
    for module in $(lint_go_modules); do (cd "$module" && go mod download) >/dev/null 2>&1 || return 1; done
}

# Only tests are written in Go.
lint_go() {
    for module in $(lint_go_modules); do
        unformatted=$(gofmt -l "$module")
        [ -z "$unformatted" ] || { echo "gofmt -w:" $unformatted; return 1; }
        # A module that only pins a tool has no package.
        [ -z "$(cd "$module" && go list ./... 2>/dev/null)" ] || (cd "$module" && go vet ./...) || return 1
    done
}

lint_python() { lint_texts | grep '\.py$' | xargs flake8 --max-line-length 130; }

# Read as modules, so that strict mode applies and `import` is allowed.
lint_javascript() {
    for file in $(lint_texts | grep '\.js$'); do
        node --input-type=module --check <"$file" || { echo "in $file"; return 1; }
    done
}

lint_all() {
    mkdir -p build
    lint_step "clang-format" lint_format
    lint_step "layers" tests/lint/layers.sh
    lint_step "layers finds planted violations" tests/lint/layers.sh --self-test
    lint_step "words" lint_words
    lint_step "wording" lint_wording
    lint_step "log messages" tests/lint/log_messages.py
    lint_step "references" tests/lint/references.py
    lint_step "headers" lint_headers
    lint_step "shell syntax" lint_shell
    lint_step "shellcheck" lint_shellcheck
    lint_step "flake8" lint_python
    lint_step "JavaScript syntax" lint_javascript
    lint_step "time limits run alone" lint_marks
    if command -v systemd-analyze >/dev/null 2>&1; then
        lint_step "the unit confines" systemd-analyze security --offline=true --threshold=20 deploy/systemd/gwd.service
    else
        lint_skipped=$((lint_skipped + 1))
        echo "skip lint: the unit confines: no systemd-analyze here"
    fi
    if lint_go_download; then
        lint_step "go" lint_go
    else
        lint_skipped=$((lint_skipped + 1))
        echo "skip lint: go: the modules cannot be downloaded"
    fi
    lint_step "clang-tidy" lint_tidy
    echo "$lint_passed passed, $lint_failed failed, $lint_skipped skipped"
    [ "$lint_failed" -eq 0 ]
}
