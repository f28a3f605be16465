# shellcheck shell=bash
# `git clone` and `./run install` on a fresh machine. The clone has the last commit, without uncommitted changes.
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
# shellcheck source=tests/package/machine.sh
. "$GW_ROOT/tests/package/machine.sh"

# as_user COMMAND_LINE: in the home directory of $user.
as_user() { online runuser -l "$user" -c "$1"; }

# Boots SUITE, and installs from a clone as USER. A user other than root gets sudo.
install_from_source() { # SUITE USER
    suite=$1 user=$2
    machines_open "$suite: ./run install"
    git clone -q --bare "file://$GW_ROOT" "$dir/quorumgate.git" 2>/dev/null ||
        { skip "$suite: ./run install" "'$GW_ROOT' is not a git repository"; exit 0; }
    machine_start "$suite" || exit 1
    online sh -c 'apt-get -q update && apt-get -q -y install --no-install-recommends git sudo' >/dev/null 2>&1
    if [ "$user" != root ]; then
        inside useradd --create-home "$user"
        echo "$user ALL=(ALL) NOPASSWD: ALL" | put "/etc/sudoers.d/$user"
    fi
    tar -C "$dir" -c quorumgate.git | inside tar -C /srv -x
    inside chown -R "$user" /srv/quorumgate.git
    expect 0 "$suite: git clone and ./run install succeed as $user" \
        as_user 'git clone -q file:///srv/quorumgate.git checkout && cd checkout && ./run install'
    [ "$tap_failed" -eq 0 ] || { tail -n 30 "$dir/err" | sed 's/^/#   /'; exit 1; }
    says "$suite: the next steps are printed" 'systemctl enable --now gwd' 'gwctl expose'
    check "$suite: no test program was built" as_user 'test ! -e checkout/build/release/tests/lib/load'
}

delete_checkout() {
    local checkout
    checkout=$(as_user 'cd checkout && pwd')
    as_user 'rm -rf checkout .cache'
    expect 1 "$suite: no installed file names the checkout" inside grep -rlF "$checkout" /usr/local
    application_start
}

expose_application() {
    expect 0 "$suite: gwctl expose succeeds" inside gwctl expose app.example 127.0.0.1:3000
    check "$suite: the application is served" application_is_served
}
