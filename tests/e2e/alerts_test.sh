#!/usr/bin/env bash
# Each alert fires when its failure is injected, and only then. A real Prometheus scrapes three
# nodes with the shipped rules, changed only in their durations. Failures are injected one at a
# time, and after each the test compares the alerts that have fired with the expected ones.
# long: it waits for Prometheus.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
. "$GW_ROOT/tests/lib/certs.sh"
command -v prometheus >/dev/null || { skip "alerts fire" "prometheus is not installed"; exit; }
cluster_open
cd "$dir" || exit 1
upstream_start hello
certificate ca DNS:story ec -days 400 -addext keyUsage=critical,keyCertSign,cRLSign
certificate long DNS:demo.example
certificate short DNS:demo.example ec -days 10
mkdir backups
nodes=3
node_init 1 --ca-cert ca.pem --ca-key ca.key || exit 1
echo "backup: {every: 1s, dir: $dir/backups, keep: 1}" >>"${data[1]}/gwd.yaml"
node_start 1
for i in 2 3; do node_join $i && node_start $i || exit 1; done
gw 1 -q cluster wait --healthy --voters 3 --timeout 60s || exit 1
for i in 1 2 3; do gw 1 -q cluster promote "${name[i]}"; done

object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n' "$@"; }
change() { gw 1 -q patch "$1" "$2" -p "{\"spec\": $3}" || not_ok "$1 $2 is changed"; }
port=$(ports 1) nobody=127.0.0.1:$(ports 1)
{
    basic | sed 's/name: hello-1,/name: hello-1, region: eu,/'
    object Cluster story '{failover: {mode: manual}, relay: {enabled: false}, proof: {interval: 1s}, overload: {loopLag: 10s}}'
    for each in eu us ap; do object Region $each '{nodes: {max: 1}}'; done
    object Certificate own '{chain: {file: long.pem}, key: {file: long.key}}'
    object Service gone "{endpoints: [{name: gone-1, region: eu, address: \"$nobody\"}], tls: {clientCertificate: own, verify: none},
        health: {type: none}, breaker: {enabled: false}}"
    object Route gone '{match: {path: {prefix: /gone}}, service: gone}'
} >calm.yaml
gw 1 -q apply -f calm.yaml --wait all || exit 1
load_start 1 clients 100000

# The alerts on gw_finding are left to alerts.test.yaml and status_test.sh.
sed -E '/name: quorumgate-findings/,$d; s/for: [0-9]+[sm]$/for: 2s/; s/\[[0-9]+[md]\]/[5s]/g' "$GW_ROOT/deploy/observe/alerts.yaml" >alerts.yaml
cat >prometheus.yaml <<YAML
global: {scrape_interval: 1s, evaluation_interval: 500ms}
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: quorumgate
    static_configs: [{targets: ["127.0.0.1:${health[1]}", "127.0.0.1:${health[2]}", "127.0.0.1:${health[3]}"]}]
YAML
prometheus --config.file=prometheus.yaml --storage.tsdb.path=data --web.listen-address="127.0.0.1:$port" >prometheus.log 2>&1 &
ask() { sleep 0.2; curl -s --max-time 5 "http://127.0.0.1:$port/api/v1/query" --data-urlencode "query=$1"; }
has() { ask "$1" | grep -q '"value"'; }
fired() { ask "count_over_time(ALERTS{alertstate=\"firing\"}[$(($(now_ms) - calm_ms))ms])" | jq -r '.data.result[].metric.alertname' | sort -u; }
is_firing() { ${meanwhile:-}; has "ALERTS{alertstate=\"firing\",alertname=\"$1\"}"; }
: >made
calm_ms=$(now_ms)
fires() { # TROUBLE ALERT…; $meanwhile is done until they do
    local trouble=$1 each
    shift
    for each; do
        wait_until 30 is_firing "$each"
        echo "$each" >>made
    done
    check "$trouble: $*, and no other" diff <(sort made) <(fired)
}

check "Prometheus reads all three for a while" wait_until 60 has 'count(sum_over_time(up[1h]) >= 5) == 3'
check "all is calm: no alert" [ -z "$(fired)" ]
check "applying is timed" has 'count(gw_raft_apply_duration_seconds_sum > 0) == 3'

gw 1 -q certs set own --chain short.pem --key short.key
fires "a certificate has ten days" CertificateEnds
change cluster story '{"telemetry": {"accessLog": {"to": "file", "file": "/dev/full"}}}'
fires "the log's disk is full" AccessLogLost
check "which counts as dropped" has 'gw_telemetry_dropped_total{sink="access_log"} > 0'
change cluster story '{"telemetry": {"otlp": {"endpoint": "http://'"$nobody"'", "sample": "100%", "queue": 64}}}'
fires "the collector is down" SpansLost
mv backups kept && touch backups
fires "backups have no place" BackupFailed
meanwhile="serves 1 /gone" fires "an upstream is gone" RequestsFail
change service gone '{"breaker": {"enabled": true}}'
meanwhile="serves 1 /gone" fires "it gets a breaker" BreakerOpen
change region eu '{"nodes": {"min": 2, "max": 2}}'
fires "a region is a node short" MoreNodesWanted
gw 1 -q region evacuate ap
fires "a region is evacuated" RegionAway

change cluster story '{"overload": {"loopLag": "10ms"}}'
change route hello '{"importance": "best-effort"}'
starve() { for _ in 1 2 3 4 5; do node_pause 1; sleep 0.05; node_resume 1; sleep 0.01; done; }
# A pause is noticed only if it falls between the start of a loop turn and a request of that turn. Many connections make that likely.
for flood in 1 2 3 4 5 6; do load_start 1 "flood$flood" 0; done
meanwhile=starve fires "a node gets too little of the processor" RequestsShed
for flood in 1 2 3 4 5 6; do load_stop "flood$flood" >/dev/null; done

# As on a mount that hangs. The node opens the file relative to its directory, so strace matches the directory.
mkdir hangs && cp short.key hangs/key
if trace_start 2 "a file of the configuration does not come: RevisionNotServed" openat delay_enter=60s "$(realpath hangs)"; then
    change certificate own '{"key": {"sealed": null, "nodeFile": "'"$dir"'/hangs/key"}}'
    fires "a file of the configuration does not come" RevisionNotServed
    trace_stop
else
    sed -i '/alert: RevisionNotServed/d' alerts.yaml
fi

rm backups && mv kept backups
gw 1 -q apply -f calm.yaml --wait all
gw 1 -q region restore ap --force
check "all is mended: no alert stays" wait_until 40 has 'absent(ALERTS)'
load_stop clients >/dev/null
mv made mended
calm_ms=$(now_ms)

node_kill 3
fires "a voter of three dies" NodeUnreachable NoSpareVoter MoreNodesWanted
wait_until 20 has_leader
seq 10500 | awk -v socket="${data[$(leader)]}/admin.sock" '{
    printf "%surl = http://gw/v1/resources/route/hello\nunix-socket = %s\nrequest = PATCH\noutput = /dev/null\n", (NR > 1 ? "next\n" : ""), socket
    printf "data = {\"metadata\":{\"labels\":{\"n\":\"%d\"}}}\n", NR }' >writes
curl --no-progress-meter --parallel -K writes
fires "it misses ten thousand changes" MemberBehind

signed node ca "$(openssl x509 -in "${data[3]}/node.pem" -noout -ext subjectAltName | tail -n 1 | sed 's/^ *//; s/IP Address/IP/g')" -days 5
cp node.pem node.key "${data[3]}"
node_start 3
fires "it is back with a certificate of five days" NodeCertificateEnds
wait_until 30 in_sync 1 3
node_kill 3
tool diverge "${data[3]}" route/gone /gone /lost
node_start 3
fires "a record on its disk is another" StatesDiffer
node_kill 3
echo 'store: {minFree: 1000000GiB}' >>"${data[3]}/gwd.yaml"
node_start 3
fires "its disk has less room than it needs" DiskLow
if trace_start 3 "its disk fails: MemberHalted" fsync,fdatasync,msync error=EIO; then
    change route hello '{"priority": 1}'
    fires "its disk fails" MemberHalted
    trace_stop
else
    sed -i '/alert: MemberHalted/d' alerts.yaml
fi
nodes_kill 2 3
fires "two of three are dead" NoLeader
check "these are all that there are" diff <(sort -u made mended) <(sed -n 's/.*- alert: //p' alerts.yaml | sort)
tap_end
