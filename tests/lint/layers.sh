#!/bin/sh
# Compares every #include with the layers and libraries of docs/internals/architecture.md.
#
#   layers.sh [DIRECTORY]      check a work tree (default: this one); one line per violation, exit 1 if there is any
#   layers.sh --self-test      inject violations in a copy and see that each is found
#
# The table is a fenced block of that page, so there is only one copy of it. The check also fails
# if the table has a cycle or if a folder has more than 55 source files.
set -eu
export LC_ALL=C
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)

check() { # DIRECTORY
    cd "$1"
    find base pki http model resilience net store raft node cli examples deploy -name '*.[ch]' 2>/dev/null | sort >"$list"
    # One awk over the table, then over all sources (named by the list).
    awk -v list="$list" '
        function fail(text) { print text; bad = 1 }

        # The folder of a path, or "" if the table has no row for it.
        function folder_of(path,    parts, n, i, prefix, found) {
            n = split(path, parts, "/")
            found = ""
            prefix = ""
            for (i = 1; i < n; i++) {
                prefix = prefix (i > 1 ? "/" : "") parts[i]
                if (prefix in row) found = prefix
            }
            return found == prefix ? found : ""
        }

        # Whether a library is allowed in the folder or in one above it. "node" means the main program alone.
        function may_use(library, folder,    at) {
            for (at = folder; index(only[library], " " at " ") == 0; )
                if (!sub(/\/[^\/]*$/, "", at) || at == "node") return 0
            return 1
        }

        # Everything reachable from a folder, once.
        function close_over(from, at,    names, n, i, name) {
            if ((from, at) in visited) return
            visited[from, at] = 1
            n = split(row[at], names, " ")
            for (i = 1; i <= n; i++) {
                name = names[i]
                if (name == "*") { everything[from] = 1; continue }
                if (sub(/!$/, "", name)) { may[from, name] = 1; continue }
                if (!(name in row)) { fail("docs/internals/architecture.md: layer " at " names " name ", which has no row"); continue }
                may[from, name] = 1
                close_over(from, name)
            }
        }

        /^```layers/ { block = "layers"; next }
        /^```libraries/ { block = "libraries"; next }
        /^```/ { block = ""; next }
        block != "" && $2 == "->" {
            name = $1
            rest = $0
            sub(/^[^>]*> */, "", rest)
            if (block == "layers") row[name] = rest
            else only[name] = " " rest " "
        }

        END {
            for (name in row) count++
            if (count == 0) { print "docs/internals/architecture.md: no layers block found"; exit 1 }
            for (name in row) close_over(name, name)
            for (name in row) if ((name, name) in may) fail("docs/internals/architecture.md: layer " name " is part of a cycle")

            while ((getline file < list) > 0) {
                folder = folder_of(file)
                # Programs beside the product (upstream, demo) stand on base alone.
                beside = file ~ /^(examples|deploy)\//
                if (folder == "" && !beside) { fail(file ": its folder has no row in docs/internals/architecture.md"); continue }
                if (!beside && ++size[folder] == 56) fail(folder ": more than 55 source files; split it by subject")
                line = 0
                while ((getline text < file) > 0) {
                    line++
                    if (text !~ /^[ \t]*#[ \t]*include[ \t]*["<]/) continue
                    quoted = text ~ /include[ \t]*"/
                    path = text
                    sub(/^[^"<]*["<]/, "", path)
                    sub(/[">].*$/, "", path)
                    files++
                    if (!quoted) {
                        if (!beside && path in only && !may_use(path, folder))
                            fail(file ":" line ": <" path "> is only for" only[path])
                        continue
                    }
                    if (beside) {
                        own = file
                        sub(/\/[^\/]*$/, "/", own)
                        if (index(path, "base/") != 1 && index(path, own) != 1)
                            fail(file ":" line ": may include only base/ and its own folder, not \"" path "\"")
                        continue
                    }
                    target = folder_of(path)
                    if (target == "") { fail(file ":" line ": \"" path "\" must be a path from the root, in a folder of the table"); continue }
                    if (target == folder || everything[folder] || ((folder, target) in may)) continue
                    fail(file ":" line ": " folder " may not include " target " (\"" path "\")")
                }
                close(file)
            }
            if (bad) exit 1
            print "layers: " files " includes agree with docs/internals/architecture.md"
        }
    ' docs/internals/architecture.md
}

self_test() {
    copy=$work/tree
    mkdir -p "$copy/docs/internals"
    cp "$root/docs/internals/architecture.md" "$copy/docs/internals/"
    failed=0
    # plant EXPECTED FILE INCLUDE-LINE
    plant() {
        rm -rf "$copy/base" "$copy/node" "$copy/model" "$copy/raft" "$copy/cli" "$copy/node_other"
        mkdir -p "$copy/$(dirname "$2")"
        printf '/* planted */\n%s\n' "$3" >"$copy/$2"
        if (check "$copy") >"$work/out" 2>&1; then found=no; else found=yes; fi
        if [ "$found" != "$1" ]; then
            echo "self-test: $2 with '$3': violation found: $found, expected: $1"
            failed=1
        fi
    }
    plant yes base/slice.c '#include "store/store.h"'
    plant yes node/proxy/worker.c '#include "raft/member/member.h"'
    plant yes node/proxy/worker.c '#  include "store/store.h"'
    plant yes node/runtime_config/build.c '#include <uv.h>'
    plant yes node/control/api/admin_dispatch.c '#include <raft.h>'
    plant yes model/kinds/kind.c '#include "slice.h"'
    plant yes model/kinds/kind.c '#include "tests/lib/fake.h"'
    plant yes node/unheard/of.c '#include "base/slice.h"'
    plant yes cli/get.c '#include "raft/member/member.h"'
    plant yes node/proxy/io/poller.c '#include "node/proxy/filters/cors.h"'
    plant yes node/proxy/unheard/of.c '#include "base/slice.h"'
    plant no cli/cluster/get.c '#include "cli/offline/snapshot.h"'
    plant no cli/offline/restore.c '#include "store/store.h"'
    plant no node/proxy/worker.c '#include "base/slice.h"'
    plant no node/main.c '#include "raft/member/member.h"'
    plant no raft/member/member.c '#include <raft.h>'
    [ "$failed" = 0 ] && echo "layers: the self-test found all planted violations, and nothing else"
    return "$failed"
}

work=$(mktemp -d "${TMPDIR:-/tmp}/layers.XXXXXX")
trap 'rm -rf "$work"' EXIT
list=$work/list
case ${1:-} in
--self-test) self_test ;;
*) check "${1:-$root}" ;;
esac
