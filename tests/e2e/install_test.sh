#!/bin/bash
# quick: cmake --install, prefixes that cannot be used, the generated gwd.yaml and gwctl references
# Installs the existing build into a temporary prefix. tests/package covers fresh machines and systemd.
set -u
# shellcheck source=tests/lib/tap.sh
. "$GW_ROOT/tests/lib/tap.sh"
# shellcheck source=tests/lib/cluster.sh
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
build=$(cd "$GW_BIN/.." && pwd)
prefix=$dir/prefix

is_one_line() { [ "$(cat "$dir/out" "$dir/err" | wc -l)" = 1 ]; }

expect 0 "cmake --install succeeds" cmake --install "$build" --prefix "$prefix" --strip
for file in share/man/man1/gwctl.1 share/man/man1/gwctl-cluster.1 share/man/man5/gwd.yaml.5 share/man/man8/gwd.8 \
    share/bash-completion/completions/gwctl share/zsh/site-functions/_gwctl share/fish/vendor_completions.d/gwctl.fish \
    lib/sysusers.d/quorumgate.conf share/doc/quorumgate/{LICENSE,LICENSE.libraft,copyright,examples/demo.yaml}; do
    check "$file is installed" test -s "$prefix/$file"
done
expect 0 "the installed gwd runs" "$prefix/bin/gwd" --version
expect 0 "the installed gwctl runs" "$prefix/bin/gwctl" --help
expect 0 "the unit is installed" cat "$prefix/lib/systemd/system/gwd.service"
says "the unit names the prefix" "^ExecStart=$prefix/bin/gwd " "^ExecReload=.$prefix/libexec/quorumgate/gwd-signal "
expect 1 "no installed text names the checkout" grep -rlIF "$GW_ROOT/" "$prefix"

"$GW_BIN/settings_reference" markdown >"$dir/gwd-yaml.md"
expect 0 "gwd-yaml.md is current (ninja target update_gwd_yaml_page)" \
    diff "$dir/gwd-yaml.md" "$GW_ROOT/docs/reference/gwd-yaml.md"
"$GW_BIN/gwctl_reference" >"$dir/gwctl.md"
expect 0 "gwctl.md is current (ninja target update_gwctl_page)" \
    diff "$dir/gwctl.md" "$GW_ROOT/docs/reference/gwctl.md"

# A file where a directory is needed stops root too. The stand-in keeps the test from using the real sudo.
mkdir "$dir/bad" "$dir/bin"
touch "$dir/bad/share"
printf '#!/bin/sh\nexit 1\n' >"$dir/bin/sudo"
chmod +x "$dir/bin/sudo"
expect 1 "./run install refuses an unusable prefix" env PATH="$dir/bin:$PATH" "$GW_ROOT/run" install --prefix "$dir/bad"
says "the error names the cause and the next step" "'$dir/bad/share' is not a directory.*--prefix"
check "the error is one line" is_one_line
expect 1 "cmake --install refuses an unusable prefix" cmake --install "$build" --prefix "$dir/bad"
check "a refused prefix is unchanged" test "$(ls -A "$dir/bad")" = share

mkdir -m 555 "$dir/readonly"
chmod 755 "$dir"
cp "$GW_ROOT/deploy/install.sh" "$dir/" # user `nobody` may have no access to the checkout
unprivileged=()
[ "$(id -u)" != 0 ] || unprivileged=(setpriv --reuid 65534 --regid 65534 --clear-groups)
expect 1 "a read-only prefix is refused" "${unprivileged[@]}" "$dir/install.sh" check "$dir/readonly/new"
says "the error names the directory" "'$dir/readonly' is not writable \(Permission denied\)"

mkdir -p "$dir/partial/share/man/man5/gwd.yaml.5"
find "$dir/partial" | sort >"$dir/before"
expect 1 "a copy fails at a file that cannot be replaced" "$dir/install.sh" copy "$prefix" "$dir/partial"
expect 0 "a failed copy leaves nothing behind" diff "$dir/before" <(find "$dir/partial" | sort)
expect 0 "a copy into a new prefix succeeds" "$dir/install.sh" copy "$prefix" "$dir/copy"
expect 0 "the copy is complete" diff -r "$prefix" "$dir/copy"
tap_end
