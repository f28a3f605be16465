#!/bin/bash
# ./run install as root on a fresh Debian 12, the order of ./run's verbs, and a node started by hand.
set -u
# shellcheck source=tests/package/source.sh
. "$GW_ROOT/tests/package/source.sh"

has_targets() { as_user "ninja -C checkout/build/release -t query $*" >/dev/null; }

install_from_source bookworm root
check "without cmocka the targets of ./run demo and ./run bench exist" \
    has_targets demo upstream tests/lib/all tests/bench/all tests/lab/all
online apt-get -q -y install --no-install-recommends libcmocka-dev libfuse3-dev >/dev/null 2>&1
expect 0 "./run install succeeds a second time" as_user 'cd checkout && ./run install'
check "libraries installed after the first verb are found by the next" has_targets tests/unit/all lab_unsynced
delete_checkout

inside gwd --init >"$dir/gwd.log" 2>&1 &
by_hand=$!
check "gwd --init starts a node" wait_until 30 inside gwctl -q ready 2>/dev/null
expose_application
# shellcheck disable=SC2016 # the inner shell expands it
inside sh -c 'kill -INT $(cat /var/lib/quorumgate/lock)'
wait "$by_hand"
expect 0 "the service starts on the directory that root created" inside systemctl enable --now gwd
check "the service serves the same route" wait_until 10 application_is_served
tap_end
