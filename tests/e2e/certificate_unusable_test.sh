#!/usr/bin/env bash
# A Listener keeps serving when one of its Certificates is unusable, and a hot restart that would lose a certificate is refused.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
cluster_start 1 || exit 1

port=$(ports 1)
mutual=$(ports 1)
log=${data[1]}.log
for each in a b ca; do certificate "$each" "DNS:$each.example"; done
resource() { printf 'apiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n---\n' "$@"; }
from_files() { resource Certificate "$1" "chain: {nodeFile: $dir/$1.pem}, key: {nodeFile: $dir/$1.key}"; }
listener() { resource Listener secure "bind: '127.0.0.1:$port', tls: {certificates: [$1]}"; }
presents() { # NAME CERTIFICATE
    timeout 5 openssl s_client -connect "127.0.0.1:$port" -servername "$1.example" </dev/null 2>/dev/null |
        openssl x509 2>/dev/null | cmp -s - "$dir/$2.pem"
}
is_ready() { curl -sf -o /dev/null --max-time 5 "http://127.0.0.1:${health[1]}/readyz"; }
reports() { gw 1 doctor -o json | is_true "any(.findings[]; .condition == \"$1\" and .object == \"$2\")"; }
omits() { ! reports "$@"; }
logged() { [ "$(grep -ac "$2" "$log")" = "$1" ]; } # COUNT PATTERN
is_refused() { # COUNT: of refusals so far
    kill -USR2 "${pid[1]}"
    wait_until 20 logged "$1" 'did not take over' && wait_until 20 leads 1 && [ "$(cat "${data[1]}/lock")" = "${pid[1]}" ]
}
mutual_code() { curl -sk -o /dev/null --max-time 5 -w '%{http_code}' "$@" "https://127.0.0.1:$mutual/"; }

{
    from_files a && from_files b && listener 'a, b'
    resource Listener mutual "bind: '127.0.0.1:$mutual', tls: {certificates: [a], clientAuth: required, clientCa: {nodeFile: $dir/ca.pem}}"
} | apply 1 >/dev/null
check "two names are served" wait_until 10 presents b b

{ from_files late && from_files typo && listener 'late, a, b, typo'; } >"$dir/more.yaml"
expect 0 "Certificates with missing files are added" gw 1 apply -f "$dir/more.yaml"
says "apply warns of each" "warning: Listener 'secure' serves without Certificate 'late'.*No such file" "without Certificate 'typo'"
check "the other names are served" presents b b
check "the first usable Certificate is the default" presents late a
check "the node is ready" is_ready
check "doctor reports the Certificate" wait_until 10 reports certificate_unusable certificate/late
resource Certificate typo "chain: {nodeFile: $dir/other.pem}, key: {nodeFile: $dir/other.key}" >"$dir/typo.yaml"
expect 0 "only the Certificate is changed" gw 1 apply -f "$dir/typo.yaml" -o json
check "the JSON lists it" is_true '[.unusableCertificates[] | [.name, .listener]] == [["typo", "secure"]] and .failedListeners == null' "$dir/out"
check "the log has the cause once" logged 1 'certificate unusable.*"late".*late.pem.*No such file'
certificate late DNS:late.example
check "it is served when its files appear" wait_until 10 presents late late
check "and doctor no longer reports it" wait_until 10 omits certificate_unusable certificate/late

mv "$dir/b.key" "$dir/b.away"
check "doctor reports a Certificate whose key file is gone" wait_until 10 reports certificate_not_reloaded certificate/b
check "a hot restart that would leave it out is refused" is_refused 1
check "with the cause" logged 1 "hot restart refused: Listener 'secure'.*certificate 'b': key"
check "the old process still serves it" presents b b
check "and still reports it" wait_until 10 reports certificate_not_reloaded certificate/b
mv "$dir/b.away" "$dir/b.key"

mv "$dir/ca.pem" "$dir/ca.away"
check "a hot restart in which a Listener would fail is refused" is_refused 2
check "with the cause" logged 1 "hot restart refused: Listener 'mutual'.*clientCa"
check "the old process still accepts a client certificate" [ "$(mutual_code --cert "$dir/ca.away" --key "$dir/ca.key")" = 404 ]
check "and still requires one" [ "$(mutual_code)" = 000 ]
check "the node is ready" wait_until 10 is_ready
mv "$dir/ca.away" "$dir/ca.pem"

old=${pid[1]}
kill -USR2 "$old"
check "a Certificate that was already left out does not prevent a hot restart" wait_until 20 logged 1 'handed over'
pid[1]=$(cat "${data[1]}/lock")
check "the new process serves" wait_until 10 presents b b
check "and reports that Certificate" wait_until 10 reports certificate_unusable certificate/typo
wait "$old"
check "the old process exits with 0" [ $? = 0 ]

rm "$dir/b.key"
node_kill 1
wait_until 10 eval '! node_is_up 1'
node_start 1
check "after a full restart the node is ready" wait_until 20 is_ready
check "and leaves out the Certificate without a key" presents b late
tap_end
