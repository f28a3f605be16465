#!/usr/bin/env bash
# status, doctor, ready, explain, describe and the metrics agree with real requests and with each other, on every node.
# shellcheck disable=SC2016 # $ in jq programs
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
cluster_open
cd "$dir" || exit 1
for each in hello spare; do upstream_start $each; done
region[2]=eu
certificate ca DNS:ca ec -days 400 -addext keyUsage=critical,keyCertSign,cRLSign
nodes=2
node_init 1 --ca-cert ca.pem --ca-key ca.key && node_start 1 && wait_until 15 node_is_up 1 || exit 1
node_join 2 && node_start 2 && gw 1 -q cluster wait --healthy --timeout 60s || exit 1

object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n' "$@"; }
# served NAME SPEC [ROUTE_SPEC]: a Service, and a Route for /NAME.
served() {
    object Service "$1" "{health: {interval: 200ms}, $2}"
    object Route "$1" "{match: {path: {prefix: /$1}}, service: $1${3:+, $3}}"
}
# reports NODE CONDITION OBJECT: doctor, status, ready and the metrics of that node have the finding.
reports() {
    local command
    for command in doctor "cluster status" ready; do
        # shellcheck disable=SC2086 # a command of two words
        gw "$1" $command -o json 2>/dev/null |
            is_true --arg c "$2" --arg o "$3" 'any(.findings[]; .condition == $c and .object == $o)' || return 1
    done
    curl -s "http://127.0.0.1:${health[$1]}/metrics" | grep -q "^gw_finding{condition=\"$2\",object=\"$3\","
}
all_report() { reports 1 "$@" && reports 2 "$@"; }
is_calm() {
    gw 1 -q cluster status >/dev/null && gw 2 -q cluster status >/dev/null &&
        gw 2 doctor -o json | is_true 'all(.findings[]; .severity == "notice")'
}
# predicts PATH "STATUS REASON": explain and a real request both give this.
predicts() {
    local predicted real
    real=$(fetch 1 "$1" -o /dev/null -w '%{http_code} %header{gw-reason}')
    predicted=$(gw 1 explain GET "http://demo.example$1" -o json | jq -r '"\(.status // 200) \(.reason // "")"')
    [ "$predicted" = "$2" ] && [ "$real" = "$2" ]
}
# describes NODE KIND NAME CONDITION: `describe` succeeds and the condition holds. Its output is left in the file "out".
describes() { gw "$1" describe "$2" "$3" -o json >out && is_true "$4" out; }
at_port() { echo "{name: $1, address: \"127.0.0.1:$2\"${3:+, $3}}"; }
good=${upstream_port[hello]} spare=${upstream_port[spare]}
mapfile -t dead < <(ports 2)

{ basic; object Service unused "{health: {interval: 200ms}, endpoints: [$(at_port a "${dead[0]}")]}"; } | apply 1 --wait all >/dev/null
check "an unused Service that is down is a notice" wait_until 15 all_report unused_service_unavailable service/unused
check "and nothing else is reported" wait_until 15 is_calm
check "explain predicts a proxied request" predicts /hello "200 "

# Services without a healthy endpoint.
off='breaker: {enabled: false}'
{
    served both "$off, endpoints: [$(at_port a "${dead[0]}"), $(at_port b "${dead[1]}")]"
    served single "$off, endpoints: [$(at_port a "$spare")]"
    served weightless "endpoints: [$(at_port a "$good" 'weight: 0')]"
    served drained "endpoints: [$(at_port a "$good")]"
    served backed "endpoints: [$(at_port a "$good" 'weight: 0')]" 'fallback: {service: hello}'
    served tripped "endpoints: [$(at_port a "$good")]" 'fallback: {respond: {status: 203}}'
    served plain "$off, tls: {verify: none}, endpoints: [$(at_port a "${health[1]}")]"
    served partly "endpoints: [$(at_port a "${dead[0]}" 'region: eu'), $(at_port b "$good" 'region: us')]"
    object Service unchecked "{health: {type: none}, $off, endpoints: [$(at_port a "${dead[0]}")]}"
    object Route unchecked '{match: {path: {prefix: /unchecked}}, service: unchecked}'
} >services.yaml
expect 0 "failing Services are applied" gw 1 apply -f services.yaml --wait all
kill "${upstream_pid[spare]}"
gw 1 -q health set drained/a drain --reason test --for 1h
gw 1 -q breakers trip tripped --reason test --for 1h
for each in both single unchecked; do
    check "explain predicts the failed connect: $each" wait_until 15 predicts /$each "502 upstream_connect"
done
check "explain predicts a failed handshake" wait_until 15 predicts /plain "502 upstream_tls"
for each in weightless drained; do
    check "explain predicts no_endpoint: $each" wait_until 15 predicts /$each "503 no_endpoint"
done
check "explain follows a fallback Service" wait_until 15 predicts /backed "200 "
check "and a fallback response" wait_until 15 predicts /tripped "203 breaker_open"
# Without checks, only recent requests show that a Service is down.
reported_in_use() { fetch 1 "/$1" -o /dev/null && all_report service_unavailable "service/$1"; }
check "every node reports the Service: unchecked" wait_until 15 reported_in_use unchecked
for each in both single weightless drained; do
    check "every node reports the Service: $each" wait_until 15 all_report service_unavailable service/$each
done
check "a region without a healthy endpoint is a warning" wait_until 15 all_report service_down_in_region service/partly
check "while its requests succeed" predicts /partly "200 "
expect 3 "cluster status is degraded" gw 2 cluster status
says "and names the Service" '^health +degraded' '^critical +service/both: no healthy endpoint'
expect 0 "cluster wait is about the members only" gw 2 cluster wait --healthy --timeout 5s
expect 0 "the node stays ready" gw 2 ready
says "and names the Service" '^ready$' 'service/both: no healthy endpoint'
wait_until 15 prints "b +127.0.0.1:${dead[1]} .* down .*connections fail" gw 2 describe service both
wait_until 15 prints 'state: unavailable' gw 2 describe service both
expect 0 "describe service" gw 2 describe service both
says "shows the endpoints' health" 'state: unavailable' "b +127.0.0.1:${dead[1]} .* down .*connections fail"
check "describe route shows the breaker of its Service on each node" wait_until 15 describes 2 route tripped \
    '[.status.nodes[].services[0].breaker] == ["forced-open", "forced-open"]'
check "get shows no live state" is_true 'has("status") | not' <(gw 2 get service both -o json)

"$GW_BIN/upstream" --listen "127.0.0.1:$spare" --name spare >/dev/null 2>&1 &
upstream_pid[spare]=$!
is_back() { gw 1 describe service single -o json | is_true '[.status.nodes[].state] == ["healthy", "healthy"]'; }
check "a Service that is back is healthy, without any request" wait_until 15 is_back
failing=(plain both weightless drained backed tripped partly unchecked)
gw 1 -q --yes delete route "${failing[@]}" && gw 1 -q --yes delete service "${failing[@]}"
check "then nothing is reported" wait_until 15 is_calm

# Certificates.
touch index
printf '[ca]\ndefault_ca=a\n[a]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nunique_subject=no\ndefault_md=sha256\npolicy=p\ncopy_extensions=copy\n[p]\ncommonName=supplied\n' >ca.cnf
dated() { # NAME FROM_YEAR UNTIL_YEAR [SUBJECT_ALT_NAME]
    openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$1.key" -subj "/CN=$1" \
        -addext "subjectAltName=${4:-DNS:$1.example}" -out csr 2>/dev/null
    openssl ca -batch -notext -config ca.cnf -cert ca.pem -keyfile ca.key -in csr -out "$1.pem" \
        -startdate "${2}0101000000Z" -enddate "${3}0101000000Z" 2>/dev/null
    object Certificate "$1" "{chain: {nodeFile: $dir/$1.pem}, key: {nodeFile: $dir/$1.key}}"
}
# Both nodes bind the same port, so one of them fails.
port=$(ports 1)
{
    dated old 2020 2021
    dated early 2090 2091
    dated client 2020 2021
    object Listener secure "{bind: \"127.0.0.1:$port\", tls: {certificates: [old, early], clientAuth: optional, clientCa: {file: old.pem}}}"
    served mutual "tls: {clientCertificate: client, ca: {file: old.pem}}, $off, endpoints: [$(at_port a "${health[1]}")]"
} >tls.yaml
gw 1 -q apply -f tls.yaml >/dev/null 2>&1
for each in certificate/{old,early,client} listener/secure service/mutual; do
    check "every node reports an invalid certificate: $each" wait_until 15 all_report certificate_invalid "$each"
done
check "explain predicts the failure from an expired CA" wait_until 15 predicts /mutual "502 upstream_tls"
wait_until 15 prints 'state: not-yet-valid' gw 2 describe certificate early
expect 0 "describe certificate" gw 2 describe certificate early
says "shows its validity" 'state: not-yet-valid' 'notBefore: 2090-01-01'

check "every node reports a Listener that one could not bind" wait_until 15 all_report listener_failed listener/secure
check "describe listener shows the address on one node and the error on the other" wait_until 15 describes 1 listener secure \
    ".status.nodes | sort_by(.state) | (.[0].error | test(\"in use\")) and .[1].boundTo == \"127.0.0.1:$port\""
if is_true '.status.nodes[0].state == "open"' out; then open=1 failed=2; else open=2 failed=1; fi
expect 0 "explain on the first" gw $open explain GET "https://old.example:$port/hello"
says "predicts that clients refuse the certificate" "closed: clients refuse certificate 'old'"
expect 0 "explain on the other" gw $failed explain GET "https://old.example:$port/hello"
says "says that the Listener is not open" 'closed: the listener is not open'
gw 1 -q --yes delete listener secure && gw 1 -q --yes delete route mutual
check "certificates that no client needs are no outage" wait_until 15 is_calm

# Monitoring: more TLS checks than a node may begin in a second, and more series than it may keep.
endpoints=$(for i in $(seq 250); do echo "{name: e$i, address: \"127.0.1.$i:${dead[0]}\"},"; done | tr -d '\n')
cluster() { object Cluster story "{telemetry: {metrics: {maxSeries: $1}}}"; }
cluster 1000 | apply 1 --wait all >/dev/null
for i in 1 2 3; do
    object Service "large$i" "{health: {type: https, path: /$i, interval: 100ms, fall: 100}, endpoints: [$endpoints]}"
done | apply 1 >/dev/null
check "every node reports late checks" wait_until 20 all_report checks_late health-checks
check "and dropped series, although the metrics are full" wait_until 15 all_report metric_series_dropped metrics
gw 1 -q --yes delete service large1 large2 large3
cluster 50000 | apply 1 --wait all >/dev/null
drops_none() { ! gw 2 doctor | grep -q 'series are dropped'; }
check "which ends when the cap is raised" wait_until 15 drops_none

object Webhook hook "{url: \"http://127.0.0.1:${dead[0]}/\"}" | apply 1 --wait all >/dev/null
gw 1 -q breakers trip single --reason test --for 1h
webhook_fails() { gw 2 describe webhook hook -o json | is_true 'any(.status.nodes[]; .state == "failing" and .failures > 0)'; }
check "describe shows the failures of a Webhook" wait_until 15 webhook_fails

node_kill 1
has_no_quorum() { gw 2 cluster status -o json | is_true '.health == "no-quorum"'; }
wait_until 15 has_no_quorum
wait_until 15 prints 'state: unknown' gw 2 describe service hello
expect 0 "describe works without a quorum" gw 2 describe service hello
says "for the nodes that it reaches" 'state: healthy' 'state: unknown'

node_kill 2
dated node 2020 2021 "$(openssl x509 -in "${data[2]}/node.pem" -noout -ext subjectAltName | tail -n 1 | sed 's/^ *//; s/IP Address/IP/g')" >/dev/null
cp node.pem node.key "${data[2]}"
node_start 2
check "a node reports that its own certificate has expired" wait_until 15 reports 2 node_certificate_invalid "node/${name[2]}"
tap_end
