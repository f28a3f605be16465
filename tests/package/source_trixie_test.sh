#!/bin/bash
# ./run install as a user with sudo on a fresh Debian 13, and the node as a service.
set -u
# shellcheck source=tests/package/source.sh
. "$GW_ROOT/tests/package/source.sh"
# shellcheck source=tests/lib/pages.sh
. "$GW_ROOT/tests/lib/pages.sh"

# In the checkout, on the machine's own network.
in_checkout() { inside runuser -l "$user" -c "set -e; cd checkout; $1"; }
service_remove() { inside sh -c 'systemctl --quiet disable --now gwd && rm -rf /var/lib/quorumgate'; }
serves_at() { beside curl -sf --noproxy '*' --max-time 5 "$1" | grep -q my-app; }

# The blocks of the README and of install.md that need a built checkout.
test_pages() {
    local block
    pages_open source_trixie
    application_start
    for block in readme source; do
        expect 0 "the documented commands '$block' succeed" in_checkout "$(page_text "$block")"
        check "the commands '$block' serve the application" serves_at http://app.localhost/
        service_remove
    done

    expect 0 "the documented commands 'home' succeed" in_checkout "$(page_text home)"
    check "a node without root serves the application" serves_at http://app.localhost:8080/
    # shellcheck disable=SC2016 # the inner shell expands it
    in_checkout 'kill -INT "$(cat ~/.quorumgate/lock)"'
    wait_until 30 port_is_free 7000

    in_checkout './run install --prefix /opt/quorumgate' >/dev/null 2>&1
    expect 0 "the documented commands 'prefix' succeed" in_checkout "$(page_text prefix | sed 's|PREFIX|/opt/quorumgate|')"
    check "the service runs the program of that prefix" \
        test "$(inside readlink "/proc/$(unit_property MainPID)/exe")" = /opt/quorumgate/bin/gwd
    service_remove

    in_checkout 'sudo install -D -m 0644 ~/.cache/quorumgate/raft-*/raft_*.tar.* /path/to/raft_0.22.1.orig.tar.gz'
    expect 0 "the documented commands 'libraft' succeed" in_checkout "$(page_text libraft)"
    kill "$application_pid" && wait "$application_pid"
    pages_done
}
port_is_free() { [ -z "$(beside ss -Htln "sport = $1")" ]; }

install_from_source trixie builder
check "the build ran without root" test -z "$(as_user 'find checkout .cache ! -user builder')"
check "the installed files belong to root" test -z "$(inside find /usr/local ! -user root)"
test_pages
delete_checkout

expect 0 "systemctl enable --now gwd starts a node" inside systemctl enable --now gwd
expose_application
expect 0 "the service reloads" inside systemctl reload gwd
check "the application is served after the reload" application_is_served
tap_end
