# shellcheck shell=bash disable=SC2034,SC2154 # $dir and the port arrays come from cluster.sh
# Helpers for tests of `gwctl expose`. Source it after cluster_open.

export XDG_CACHE_HOME=$dir/cache TMPDIR=$dir # where expose saves the root certificate

# try_printed [CURL OPTION…]: runs the curl command in $dir/out through a shell, as a user would.
try_printed() {
    local command
    command=$(grep '^curl ' "$dir/out") && sh -c "$command --silent --show-error --max-time 5 \"\$@\"" curl "$@"
}
# printed_reaches UPSTREAM: the printed command gets a response from that sample upstream.
printed_reaches() { try_printed --fail -o "$dir/body" -D "$dir/head" && grep -qi "^x-upstream: $1"$'\r' "$dir/head"; }
# plain_get PORT HOST PATH [CURL OPTION…]: prints the status and any redirect target.
plain_get() {
    curl -s --noproxy '*' --max-time 5 --path-as-is -o "$dir/body" -w '%{http_code} %header{location}' -H "host: $2" "${@:4}" \
        "http://127.0.0.1:$1$3" | sed 's/ $//'
}
# responds EXPECTED PORT HOST PATH [CURL OPTION…]
responds() {
    local got
    got=$(plain_get "${@:2}")
    [ "$got" = "$1" ] || { note "got '$got', expected '$1'"; return 1; }
}
# name_in_output KIND: the name of the first resource of that kind that expose listed.
name_in_output() { sed -n "s|^$1/\([^ ]*\) .*|\1|p" "$dir/out" | head -n 1; }
# upstream_start_at NAME ADDRESS [OPTION…]: a sample upstream on any address.
upstream_start_at() {
    "$GW_BIN/upstream" --listen "$2" --name "$1" "${@:3}" >>"$dir/upstream-$1.log" 2>&1 &
    upstream_pid["$1"]=$!
    wait_until 5 accepts_connections "$2"
}
accepts_connections() {
    local host=${1%:*}
    (exec 3<>"/dev/tcp/${host//[][]/}/${1##*:}") 2>/dev/null
}
# api_key_policy NAME: a Policy that requires an API key.
api_key_policy() { printf 'apiVersion: gw/v1\nkind: Policy\nmetadata: {name: %s}\nspec: {auth: {apiKey: {header: x-api-key}}}\n' "$1"; }
