#!/bin/sh
# Every field of every resource has a test that shows what it does.
#
#   fields.sh              a line for each field that no test uses, exit 1 if there is any
#   fields.sh --list       each field and the tests that use it
#   fields.sh --self-test  a field that nobody uses is found, and a name that is no test's
#
# The fields are those of docs/resources, which a test holds to the schema. A test uses a field that it writes as a
# key, with the one above it, in a file that names the kind. Tests of reading and printing (unit/model, unit/cli)
# show no effect and do not count. For tests that write no key, fields.txt has their names. Reserved fields need none.
set -eu
export LC_ALL=C
cd "$(dirname "$0")/../.."

fields() { # KIND PATH
    awk -F'|' '
        /^## / { kind = substr($0, 4) }
        /^\| `/ && kind != "" {
            path = $2
            gsub(/[] `*![]/, "", path)
            type = $3
            gsub(/ /, "", type)
            if (type != "map" && type != "reserved" && path !~ /^defaults\.service\.|^\.\.\./) print kind, path
        }' docs/resources/README.md
}

# One pass over all tests: each says which keys it writes, and which kinds it names.
uses() {
    find tests jepsen -name '*_test.sh' -o -name '*_test.c' -o -name '*.go' -o -path 'tests/lib/*.sh' -o -path 'tests/unit/*.h' \
        -o -path 'tests/lab/*.sh' | grep -vE '^tests/unit/(model|cli)/' | sort |
        xargs grep -noE '[A-Za-z0-9_]+\\?"?[:=]|(Cluster|Region|Listener|Certificate|Service|Route|Policy|Consumer|Jwks|Webhook|Admin)\b' /dev/null |
        sed -E 's/^([^:]*):[0-9]+:/\1 /; s/[\\":=]+$//' | sort -u
}

named() {
    grep -v '^#' "$names" | while read -r field file test; do
        if grep -qs "^static void $test(void \*\*state)" "tests/$file" && grep -qxF "${field%%.*} ${field#*.}" "$wanted"; then
            echo "named $field tests/$file:$test"
        else
            echo "stale $field tests/$file:$test"
        fi
    done
}

check() { # [list]
    { uses | sed 's/^/use /'; named; cat "$wanted"; } | awk -v list="${1:-}" '
        $1 == "use" { has[$2, tolower($3)] = 1; if (!($2 in seen)) { seen[$2] = 1; files[++count] = $2 } next }
        $1 == "named" { by_name[$2] = " " $3; next }
        $1 == "stale" { print "fields.txt: no field " $2 ", or no test " $3; bad = 1; next }
        {
            n = split($2, part, ".")
            found = by_name[$1 "." $2]
            for (i = 1; i <= count; i++) {
                f = files[i]
                if ((f, tolower(part[n])) in has && (n == 1 || (f, tolower(part[n - 1])) in has) &&
                    ((f, tolower($1)) in has || ($1 == "Policy" && (f, "route") in has))) # a Route may have its own
                    found = found " " f
            }
            if (list != "") print $1 "." $2 ":" found
            else if (found == "") { print $1 "." $2 ": no test uses it"; bad = 1 }
        }
        END { exit bad }'
}

names=tests/lint/fields.txt
wanted=$(mktemp)
trap 'rm -f "$wanted" "$wanted.names"' EXIT
fields >"$wanted"
[ "$(wc -l <"$wanted")" -gt 300 ] || { echo "docs/resources/README.md has no fields that this can read"; exit 1; }
if grep -F 'No effect yet' docs/resources/README.md; then echo "these fields have no effect"; exit 1; fi
case ${1:-} in
'') check && echo "fields: $(wc -l <"$wanted") have a test" ;;
--list) check list ;;
--self-test)
    echo "Route nobody.asks$$" >>"$wanted"
    echo "Region.spill unit/base/log_test.c is_not_there" >"$wanted.names"
    names=$wanted.names
    if said=$(check); then echo "nothing that was planted is found"; exit 1; fi
    # A test of the model writes Region.spill.
    for finding in "asks$$: no test" 'Region.spill: no test' ':is_not_there'; do
        echo "$said" | grep -qF "$finding" || { echo "not found: $finding"; exit 1; }
    done
    ;;
esac
