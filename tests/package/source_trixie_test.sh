#!/bin/bash
# ./run install as a user with sudo on a fresh Debian 13, and the node as a service.
set -u
# shellcheck source=tests/package/source.sh
. "$GW_ROOT/tests/package/source.sh"

install_from_source trixie builder
check "the build ran without root" test -z "$(as_user 'find checkout .cache ! -user builder')"
check "the installed files belong to root" test -z "$(inside find /usr/local ! -user root)"
delete_checkout

expect 0 "systemctl enable --now gwd starts a node" inside systemctl enable --now gwd
expose_application
expect 0 "the service reloads" inside systemctl reload gwd
check "the application is served after the reload" application_is_served
tap_end
