#!/usr/bin/env bash
# Runs the commands of the README, first-route.md and three-nodes.md as they are written, and checks the index of the docs.
# The pages use default ports and /var/lib/quorumgate, so the test runs in its own network, mount and PID namespaces.
# quick: the README and the getting-started pages
# release only: it runs the demo from a copy of the release build
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/lib/pages.sh
. "$GW_ROOT/tests/lib/pages.sh"
pages_open docs

# Runbooks and resource kinds have an index of their own.
check_index() {
    local file index unlisted=''
    while read -r file; do
        index=${file%/*}/README.md
        [ "$file" != "$index" ] && [ -f "$index" ] || index=docs/README.md
        grep -qF "(${file#"${index%/*}"/})" "$index" || unlisted+=" $file"
    done < <(find docs -mindepth 2 -name '*.md')
    check "the index lists every page${unlisted:+: missing$unlisted}" [ -z "$unlisted" ]
}

# The outer run checks the text, then starts this script again as process 1 of the new namespaces.
if [ $$ != 1 ]; then
    cd "$GW_ROOT" || exit 1
    pages_are_tested
    check_index
    commands="the commands of the README and the getting-started pages"
    isolate=(unshare --net --mount --pid --mount-proc --kill-child)
    [ "$(id -u)" = 0 ] || isolate+=(--map-root-user)
    if [[ $(realpath "$GW_ROOT") == /var/lib/* ]]; then
        skip "$commands" "the checkout is below /var/lib, which the test replaces"
    elif why=$("${isolate[@]}" sh -c 'ip link set lo up && mount -t tmpfs tmpfs /var/lib' 2>&1); then
        "${isolate[@]}" "$GW_ROOT/tests/e2e/docs_test.sh" isolated || exit 1
    else
        skip "$commands" "cannot set up private namespaces: $why"
    fi
    tap_end
    exit
fi
[ "${1:-}" = isolated ] || { not_ok "the test is started by a shell or by ./run test"; exit 1; }

ip link set lo up && mount -t tmpfs tmpfs /var/lib || exit 1
cluster_open
cd "$dir" || exit 1
export HOME=$dir PATH=$GW_BIN:$PATH
unset "${!GWCTL_@}" "${!XDG_@}" GW_DATA_DIR http_proxy https_proxy HTTPS_PROXY all_proxy ALL_PROXY
sudo() { "$@"; }
answers() { curl -sf -o /dev/null "$1"; }

# The state after "Install and run", which tests/package covers: a new node with default settings.
default_node_start() {
    rm -rf /var/lib/quorumgate
    data[1]=$dir/default
    gwd --init >>"${data[1]}.log" 2>&1 &
    pid[1]=$!
    wait_until 30 gwctl -q ready 2>/dev/null || { not_ok "gwd --init starts a node"; exit 1; }
}

test_configuration() {
    default_node_start
    page_text configuration >gateway.yaml
    check "the README's configuration has at most ten lines" [ "$(wc -l <gateway.yaml)" -le 10 ]
    page 0 apply
    says "the README's configuration reaches an upstream" 'app-300[01]'
    node_kill 1
}

test_first_route() {
    default_node_start
    page 0 route-expose
    says "the application is served" '^HTTP/1.1 200' app-3000
    page 0 route-prefix
    says "the second application gets the path without the prefix" app-3001 '"/users"'
    page 0 route-explain
    says "explain names the Route" app-localhost-api
    page 0 route-https
    says "the application is served over HTTPS" '^HTTP/[0-9.]+ 200' app-3000
    page 0 route-redirect
    says "plain HTTP redirects to the same path" '^HTTP/1.1 308' 'https://app.localhost/api/users' app-3001
    page 0 route-file
    says "the resource file is served" '^HTTP/1.1 200' app-3000
    head -c 11M /dev/zero >upload
    page 0 route-policy
    check "the Policy allows a large upload" [ "$(upload_status /transfers)" = 200 ]
    page 0 route-rollback
    check "the rollback restores the limit" [ "$(upload_status /transfers)" = 413 ]
    node_kill 1
}
upload_status() { curl -s -o /dev/null -w '%{http_code}' --data-binary @upload "http://files.localhost$1"; }

test_three_nodes() {
    mkdir nodes && cd nodes || return
    data=([1]=$PWD/node-1 [2]=$PWD/node-2 [3]=$PWD/node-3)
    page 0 nodes-addresses
    page 0 nodes-start
    says "a lone node has a loopback peer address" 'node-1.*127.0.0.1:7000'
    page 0 nodes-peer
    page 0 nodes-token
    page 0 nodes-join
    says "the cluster has three members" 'node-1.*127.0.0.11' 'node-2.*127.0.0.12' 'node-3.*127.0.0.13'
    page 0 nodes-stop-one
    page 0 nodes-stop-rest
    unset GW_DATA_DIR
}

# A checkout whose ./run neither builds nor starts the test suite, of which this test is a part. The demo is the built
# one, `gwctl` goes through the real script, and `test` stops after the real argument parser.
checkout_make() {
    mkdir -p "$dir/checkout/build/release/bin" && cd "$dir/checkout" || exit 1
    cp "$GW_BIN"/{gwd,gwctl,upstream,demo} build/release/bin/
    cp "$GW_ROOT/run" real-run
    ln -s "$GW_ROOT/examples" "$GW_ROOT/tests" .
    cat >run <<'SCRIPT'
#!/bin/sh
verb=$1
shift
case $verb in
demo) exec build/release/bin/demo --bin build/release/bin --examples examples "$@" ;;
gwctl) exec ./real-run gwctl "$@" ;;
test) say() { echo "$*" >&2; } && . tests/lib/tiers.sh && parse_test_arguments "$@" && echo "steps:$steps" ;;
*) echo "docs_test.sh does not cover './run $verb'" >&2 && exit 2 ;;
esac
SCRIPT
    chmod +x run
}

test_run_script() {
    local demo
    checkout_make
    page 0 test
    says "the test commands select the fast tier and the full tier" '^steps:.* e2e-quick' '^steps:.* jepsen'
    TMPDIR=$dir bash -c "$(page_text demo)" >"$dir/demo.log" 2>&1 &
    demo=$!
    check "the demo starts" wait_until 60 grep -qs 'gwctl dashboard' "$dir/demo.log"
    page 0 demo-gwctl
    says "gwctl reaches the demo" 'eu-1' 'hello' 'https://.*/ui/#'
    kill -TERM "$demo"
    check "the demo stops" wait "$demo"
}

for port in 3000 3001; do
    upstream --listen "127.0.0.1:$port" --name "app-$port" >/dev/null 2>&1 &
    wait_until 10 answers "http://127.0.0.1:$port/healthz"
done
test_configuration
test_first_route
test_three_nodes
test_run_script
pages_done
tap_end
