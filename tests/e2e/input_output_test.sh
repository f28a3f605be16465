#!/usr/bin/env bash
# gwctl loses nothing quietly: subdirectories, empty input, names, long histories, and output that cannot be written.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cluster_start 1 || exit 1
cd "$dir" || exit 1
owned() { printf -- '---\n{apiVersion: gw/v1, kind: Route, metadata: {name: "%s", labels: {by: git}}, spec: {match: {path: {prefix: /%d}}, respond: {}}}\n' "$1" "$2"; }
routes() { gw 1 get route -o name | sed 's,route/,,' | xargs; }
prune() { gw 1 apply --prune -l by=git "$@"; }

# Subdirectories.
mkdir -p repo/team/deep repo/.git repo/ci
owned top 1 >repo/top.yaml
owned cart 2 >repo/team/deep/cart.yml
owned hidden 3 >repo/.git/hidden.yaml
echo 'jobs: [' >repo/ci/other.yaml
expect 0 "without -R" gw 1 apply -f repo
check "only the directory with resources is named" [ "$(grep -o "skipped the directory '.*'" err)" = "skipped the directory 'repo/team'" ]
expect 8 "--strict rejects that" gw 1 validate -f repo --strict
rm -r repo/ci
ln -s ../.. repo/team/deep/loop
ln -s team/deep/cart.yml repo/link.yaml
expect 0 "-R ends at a loop and reads a linked file once" gw 1 apply -R -f repo
check "and no hidden directory" [ "$(routes)" = "cart top" ]
rm repo/link.yaml
expect 2 "--prune refuses what a skipped directory defines" prune -f repo --yes
says "and names the file" "refusing to prune 'route/cart': .*'repo/team/deep/cart.yml'"
expect 2 "so does diff" gw 1 diff -f repo --prune -l by=git
# shellcheck disable=SC2016
owned '${GW_UNSET}' 2 >repo/team/deep/cart.yml
expect 2 "a name that cannot be resolved protects everything" prune -f repo
printf 'apiVersion: gw/v1\nkind: [' >repo/team/deep/cart.yml
expect 2 "so does a syntax error" prune -f repo
owned cart 2 >repo/team/deep/cart.yml
owned stale 4 | apply 1 -q
expect 0 "a directory that is given too is not skipped" prune -f repo -f repo/team/deep
check "and the rest is pruned" [ "$(routes) $(wc -c <err)" = "cart top 0" ]

# Input that was not read, or is empty. route/cart depends on it.
mkdir partial
cp repo/top.yaml partial
: >empty.yaml
ln -s ../gone partial/team
expect 2 "a broken link stops a prune" prune -R -f partial --yes
says "and is named" "refusing to prune 'route/cart'.*partial/team"
expect 0 "but not an apply" gw 1 apply -R -f partial
says "which warns" "broken symbolic link 'partial/team'"
rm partial/team
for input in - empty.yaml; do
    expect 2 "so does one empty -f among several" prune -f partial -f "$input" </dev/null
done
expect 2 "and a renderer that failed" prune -f partial -f <(false)
cp empty.yaml partial/cart.YAML
expect 2 "and a file of zero bytes in a directory" prune -f partial
says "which is named" "'partial/cart.YAML' has no objects"
owned cart 2 >partial/cart.YAML
expect 0 "an empty input is harmless if nothing is to be deleted" prune -f partial -f empty.yaml
check "an upper-case suffix is read" [ "$(routes)" = "cart top" ]

# Selectors and repeated options.
expect 0 "selectors are combined" gw 1 apply -f repo/top.yaml --prune -l team=a -l by=git
expect 8 "a malformed one is rejected" gw 1 apply -f repo/top.yaml --prune -l 'by!="git"'
check "by the API too" prints 'without quotes' curl -s --unix-socket "${data[1]}/admin.sock" --json '{"objects": []}' 'http://gwd/v1/apply?prune=by!=%22git%22'
check "and none of them deleted anything" [ "$(routes)" = "cart top" ]
expect 0 "a selector without --prune is accepted" gw 1 apply -f repo/top.yaml -l by=git
says "with a warning" '^warning: --selector has no effect'
check "and deletes nothing" [ "$(routes)" = "cart top" ]
expect 2 "--strict rejects it" gw 1 apply -f repo/top.yaml -l by=git --strict
check "a selector beside a name gets a warning" prints '^warning: --selector has no effect' gw 1 get route top -l by=git
expect 6 "the last of two endpoints counts" gw 1 -e "unix:$dir/other.sock" get route top
says "with a warning" "^warning: option '--endpoint' is given twice"
GWCTL_OUTPUT=json expect 0 "export ignores GWCTL_OUTPUT" gw 1 export -l by=nobody
says "and warns if nothing matches" 'no object matches'

# A Kubernetes ConfigMap volume, for gwctl and gwd.
mkdir -p volume/..2026_01_01/team
owned outer 5 >volume/..2026_01_01/outer.yaml
owned inner 6 >volume/..2026_01_01/team/inner.yaml
ln -s ..2026_01_01 volume/..data
ln -s ..data/outer.yaml ..data/team volume/
expect 0 "a ConfigMap volume" gw 1 validate -R -f volume
says "is read once" '^2 objects valid'
restart() {
    node_kill 1
    "$GW_BIN/gwd" --data-dir "${data[1]}" "$@" >>"${data[1]}.log" 2>&1 &
    pid[1]=$!
}
restart -f volume
check "gwd -f names a skipped directory" wait_until 30 grep -q 'was skipped.*volume/team' "${data[1]}.log"
restart -R -f volume
check "gwd -R reads it" wait_until 30 prints '^cart inner outer top$' routes

# Names.
expect 0 "get takes what -o name prints" gw 1 get route/cart route/top -o json
check "as a list" is_true '[.items[].metadata.name] == ["cart", "top"]' out
expect 0 "so does describe" gw 1 describe route/cart
expect 2 "a name of another kind is refused" gw 1 delete route service/cart
for i in $(seq 100 199); do owned "n$i" "$i"; done | apply 1 -q
mapfile -t names < <(gw 1 get route -o name | grep '^route/n')
expect 0 "delete takes a hundred of them" gw 1 delete "${names[@]}"
check "and deletes them" [ "$(routes)" = "cart inner outer top" ]

# More revisions than one page of the history, and of the events.
for i in $(seq 1010); do
    printf 'next\nunix-socket %s\nrequest PATCH\njson {"spec":{"priority":%d}}\nurl http://gwd/v1/resources/route/top\n' "${data[1]}/admin.sock" "$((i - 500))"
done | tail -n +2 | curl -s --no-progress-meter --parallel --parallel-max 16 -K - >/dev/null
check "history --limit pages" is_true '[.items[].revision] | unique | length == 105' <(gw 1 history --limit 105 -o json)
check "and 0 lists all" is_true '.before == null and (.items | length) >= 1000' <(gw 1 history --limit 0 -o json)
gw 1 events --since 1h -o json >events.json
check "events -o json is one document for all pages" is_true -s 'length == 1 and (.[0] | .more == false and .last == .events[-1].id and
    ([.events[].id | tonumber] | length > 1010 and . == [range(.[0]; .[-1] + 1)]))' events.json
check "and -o name lists them too" [ "$(gw 1 events --since 1h -o name | wc -l)" -ge "$(jq '.events | length' events.json)" ]

# Output.
to_full() { "$@" >/dev/full; }
closed() { "$@" >&-; }
for command in export 'get all' 'get route -o json' history 'cluster status' 'completion bash' --help; do
    # shellcheck disable=SC2086
    expect 1 "$command fails on a full disk" to_full gw 1 $command
done
says "and says why" 'cannot write to standard output: No space left'
owned new 7 >new.yaml
expect 2 "diff does not report that as a difference" to_full gw 1 diff -f new.yaml
expect 1 "export fails on a closed descriptor" closed gw 1 export
exec {pipe}> >(:)
wait $!
to_pipe() { "$@" >&"$pipe"; }
expect 1 "and on a closed pipe" to_pipe gw 1 export
expect 0 "export --dir" gw 1 export --dir exported
expect 0 "writes what is stored" gw 1 diff -f exported --prune -l by=git
ln -sf /dev/full exported/route-cart.yaml
expect 1 "and fails if a file cannot be written" gw 1 export --dir exported
says "naming it" "cannot write 'exported/route-cart.yaml': No space left"

# Empty input.
mkdir nothing
printf '# rendered\n---\n' >comments.yaml
echo '{"apiVersion": "v1", "kind": "List", "items": []}' >list.json
for input in nothing empty.yaml comments.yaml list.json -; do
    expect 2 "--prune of '$input' needs --yes" prune -f "$input" </dev/null
done
expect 0 "a dry run does not" prune -f empty.yaml --dry-run
check "nothing was deleted" [ "$(routes)" = "cart inner outer top" ]
expect 0 "with --yes" prune -f empty.yaml --yes
check "all is" [ -z "$(routes)" ]
tap_end
