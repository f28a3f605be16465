#!/bin/bash
# The Debian package on fresh Debian 12 and 13 machines under systemd: installation, the unit, an upgrade under load,
# removal, and joining a cluster.
set -u
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/package/machine.sh
. "$GW_ROOT/tests/package/machine.sh"
# shellcheck source=tests/lib/pages.sh
. "$GW_ROOT/tests/lib/pages.sh"
machines_open "the Debian package"
pages_open deb

apt_get() { online apt-get -q -y --no-install-recommends "$@"; }
main_pid_is_not() { ! unit_property MainPID | grep -qxE "0|$1"; }
runs_installed_program() { [ "$(inside readlink "/proc/$(unit_property MainPID)/exe")" = /usr/bin/gwd ]; }
runs_one_process() { [ "$(inside cat /sys/fs/cgroup/system.slice/gwd.service/cgroup.procs | wc -l)" = 1 ]; }
access_is_logged() { application_is_served app.example && inside grep -qs app.example /var/log/quorumgate/access.log; }
has_backup() { [ -n "$(inside ls /var/backups/quorumgate)" ]; }

test_installation() {
    # The host has run `./run package`; the machine gets its result.
    local home=/root
    put "$home/build/package/${package##*/}" <"$package"
    echo 'test "$*" = package' | put "$home/run"
    inside chmod +x "$home/run"
    echo 'APT::Get::Assume-Yes "true"; APT::Install-Recommends "false";' | put /etc/apt/apt.conf.d/unattended
    put /tmp/next.deb <"$next_package"
    apt_get update >/dev/null
    page_in online install
    check "$suite: the service is running" unit_is active
    check "$suite: the service is enabled" inside systemctl --quiet is-enabled gwd
    check "$suite: gwd runs as user gw" test "$(inside stat -c %U "/proc/$(unit_property MainPID)")" = gw
    application_start
    check "$suite: the documented route is served" application_is_served app.localhost
    expect 0 "$suite: gwctl expose needs no context" inside gwctl expose app.example 127.0.0.1:3000
    check "$suite: the application is served on port 80" application_is_served
}

test_upgrade() {
    local before clients=() kind
    before=$(unit_property MainPID)
    for kind in keep close; do
        local environment=()
        [ $kind = keep ] || environment+=(LOAD_CLOSE=1)
        nsenter --target "$machine_pid" --net env "${environment[@]}" \
            "$GW_BIN/../tests/lib/load" 127.0.0.1:80 app.example /hello 4 5000 >"$dir/$kind.json" &
        clients+=($!)
    done
    expect 0 "$suite: apt upgrades the package under load" apt_get install /tmp/next.deb
    check "$suite: the upgrade replaced the main process" main_pid_is_not "$before"
    check "$suite: the main process is the new program" runs_installed_program
    check "$suite: the old process exits" wait_until 60 runs_one_process
    kill -TERM "${clients[@]}"
    wait "${clients[@]}"
    for kind in keep close; do
        note "$kind: $(cat "$dir/$kind.json")"
        check "$suite: no request failed during the upgrade (connections: $kind)" \
            is_true '.requests > 100 and .failures == 0' "$dir/$kind.json"
    done
}

test_unit() {
    local before slow
    before=$(unit_property MainPID)
    inside sh -c 'cd /var/lib/quorumgate && cp gwd.yaml /tmp/ && echo "workers: many" >>gwd.yaml'
    expect 1 "$suite: a reload with invalid settings fails" inside systemctl reload gwd
    check "$suite: the failed reload keeps the process" test "$(unit_property MainPID)" = "$before"
    check "$suite: the failed reload keeps serving" application_is_served
    inside cp /tmp/gwd.yaml /var/lib/quorumgate/gwd.yaml

    inside sh -c "kill -KILL $before"
    check "$suite: systemd restarts a killed gwd" wait_until 30 main_pid_is_not "$before"
    check "$suite: the restarted gwd serves" wait_until 30 application_is_served
    wait_until 30 unit_is active

    before=$(unit_property MainPID)
    expect 0 "$suite: systemctl reload succeeds" inside systemctl reload gwd
    check "$suite: the reload replaced the main process" main_pid_is_not "$before"
    wait_until 60 runs_one_process

    # The request outlasts the drain delay of 5 s.
    beside curl -sv --noproxy '*' -o /dev/null -w '%{http_code}' -H 'host: app.example' \
        'http://127.0.0.1:80/hello?latency=7000' >"$dir/slow" 2>"$dir/slow.log" &
    slow=$!
    wait_until 10 grep -q '^> GET' "$dir/slow.log"
    expect 0 "$suite: systemctl stop succeeds" inside systemctl stop gwd
    wait "$slow"
    check "$suite: a request in flight completes during the stop" grep -qx 200 "$dir/slow"
    check "$suite: the unit stopped cleanly" unit_is inactive
}

# What the docs promise must work within the unit's sandbox.
test_options() {
    put /etc/quorumgate/resources/app.yaml <<'YAML'
apiVersion: gw/v1
kind: Cluster
metadata: {name: quorumgate}
spec: {telemetry: {accessLog: {to: file, file: /var/log/quorumgate/access.log}}}
---
apiVersion: gw/v1
kind: Service
metadata: {name: by-name}
spec: {endpoints: [{name: local, address: "localhost:3000"}]}
---
apiVersion: gw/v1
kind: Route
metadata: {name: from-file}
spec: {match: {hosts: [file.example], path: {regex: "/h.*o"}}, service: by-name}
YAML
    echo 'GWD_OPTIONS="--init -f /etc/quorumgate/resources"' | put /etc/default/gwd
    inside install -d -o gw /var/backups/quorumgate
    inside sh -c 'echo "backup: {every: 1s, dir: /var/backups/quorumgate}" >>/var/lib/quorumgate/gwd.yaml'
    expect 0 "$suite: systemctl start succeeds" inside systemctl start gwd
    check "$suite: the route survives a restart" wait_until 10 application_is_served
    check "$suite: -f in /etc/default/gwd is applied" wait_until 20 application_is_served file.example
    check "$suite: the service writes an access log" wait_until 10 access_is_logged
    check "$suite: the service writes backups" wait_until 10 has_backup
    inside sed -i s/file.example/edited.example/ /etc/quorumgate/resources/app.yaml
    inside systemctl reload gwd
    check "$suite: a reload applies changed resource files" wait_until 20 application_is_served edited.example
}

test_removal() {
    expect 0 "$suite: apt removes the package" apt_get remove quorumgate
    check "$suite: the removal stops the service" unit_is inactive
    check "$suite: the removal deletes the programs" inside test ! -e /usr/bin/gwd
    expect 0 "$suite: apt installs the package again" apt_get install /tmp/next.deb
    check "$suite: the edited options are kept" inside grep -q '^GWD_OPTIONS=.*resources' /etc/default/gwd
    check "$suite: the route survives the removal" wait_until 10 application_is_served
    expect 0 "$suite: apt purges the package" apt_get purge quorumgate
    check "$suite: the purge keeps the data" inside test -s /var/lib/quorumgate/identity
}

# Restarts the service on an empty data directory, with the options on standard input.
service_reset() {
    inside systemctl stop gwd
    inside rm -rf /var/lib/quorumgate /var/lib/quorumgate.old
    put /etc/default/gwd
    inside systemctl reset-failed gwd 2>/dev/null
    inside systemctl start gwd
}

test_first_node() {
    beside ip address add 10.0.0.1/32 dev lo
    beside ip address add 10.0.0.2/32 dev lo
    apt_get install /tmp/next.deb >/dev/null 2>&1
    page_text options | service_reset
    expect 0 "$suite: the service starts with the documented options" inside gwctl cluster members
    says "$suite: the node has the documented name and address" 'eu-1.*10.0.0.1:7000'
    echo GWD_OPTIONS=--init | service_reset
    page_in inside nodes-first
    check "$suite: the first node has written a token" inside test -s /root/token
    echo GWD_OPTIONS=--init | service_reset
}

# The first node is a process of the host.
test_join() {
    local first=$dir/$suite-first
    beside "$GW_BIN/gwctl" cluster init --data-dir "$first" --name first --region eu --peer 10.0.0.1:7100 \
        --peer-listen 10.0.0.1:7100 --admin 127.0.0.1:7101 --health 127.0.0.1:7102 --token-out "$first.token" >/dev/null 2>&1
    nsenter --target "$machine_pid" --net "$GW_BIN/gwd" --data-dir "$first" >"$first.log" 2>&1 &
    pid[1]=$!
    wait_until 20 beside curl -sf -o /dev/null http://127.0.0.1:7102/livez
    # No Listener: the nodes share a network namespace, so the second could not bind its port.
    echo '{apiVersion: gw/v1, kind: Route, metadata: {name: joined}, spec: {match: {hosts: [joined.example]}, respond: {}}}' |
        beside "$GW_BIN/gwctl" -e "unix:$first/admin.sock" apply -f - >/dev/null 2>&1

    put /root/token <"$first.token"
    inside install -D -m 0640 -g gw /root/token /etc/quorumgate/token
    echo 'GWD_OPTIONS="--join-token-file /etc/quorumgate/token --name second --region eu --peer 127.0.0.1:7000"' |
        put /etc/default/gwd
    expect 1 "$suite: a node with its own cluster refuses another cluster's token" inside systemctl restart gwd
    page_in inside join
    expect 0 "$suite: the joined node answers" inside gwctl get route -o yaml
    says "$suite: the joined node has the cluster's routes" joined.example
    expect 0 "$suite: the joined node reloads" inside systemctl reload gwd

    echo GWD_OPTIONS=--init | service_reset
    page_in inside nodes-join
    expect 0 "$suite: a node that joined with default options answers" inside gwctl get route -o yaml
    says "$suite: that node has the cluster's routes" joined.example
    node_kill 1
}

expect 0 "./run package succeeds" "$GW_ROOT/run" package
package=$(cat "$dir/out")
[ -f "$package" ] || exit 1
next_package=$(GW_PACKAGE_VERSION=$(dpkg-deb -f "$package" Version)+next GW_PACKAGE_MAINTAINER='Packagers <packages@example.org>' \
    "$GW_ROOT/deploy/package.sh" "$GW_ROOT/build/release" "$dir")
check "GW_PACKAGE_MAINTAINER sets the maintainer" prints '^Packagers <' dpkg-deb -f "$next_package" Maintainer
if command -v lintian >/dev/null; then
    expect 0 "lintian has no error or warning" lintian --allow-root --fail-on error,warning "$package"
else
    skip "lintian has no error or warning" "lintian is not installed"
fi

for suite in ${GW_SUITES:-bookworm trixie}; do
    if [ "$suite" = bookworm ] && ! grep -qx VERSION_CODENAME=bookworm /etc/os-release; then
        skip "bookworm: the package" "a package for Debian 12 must be built on Debian 12"
        continue
    fi
    if machine_start "$suite"; then
        test_installation
        test_upgrade
        test_unit
        test_options
        test_removal
        test_first_node
        test_join
    fi
    machine_stop
done
pages_done
tap_end
