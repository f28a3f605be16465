#!/usr/bin/env bash
# gwd.yaml: a node honours every setting when all of them differ from their defaults and from what
# init wrote.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
nodes=1
node_init 1 || { not_ok "found a cluster"; exit 1; }
node_plan 1 # other ports
dns=127.0.0.1:$(ports 1) agent=$(ports 1)
settings() { # STORE LEVEL
    cat >"${data[1]}/gwd.yaml" <<YAML
node: {name: eu-1, region: north, zone: cellar}
peer: {listen: "127.0.0.2:${peer[1]}", advertise: "127.0.0.2:${peer[1]}"}
admin: {listen: "127.0.0.1:${admin[1]}", names: [gw.example], socket: door, socketMode: "0600"}
health: {listen: "127.0.0.1:${health[1]}", metricsFrom: [127.0.0.2]}
dns: {listen: "$dns"}
agentCheck: {listen: "127.0.0.1:$agent"}
entry: {addresses: [192.0.2.7], weight: 0}
workers: 1
listeners: {http: "127.0.0.1:${proxy[1]}"}
store: {mapSize: 48MiB, $1}
drain: {delay: 300ms, wait: 500ms}
log: {level: $2, format: text}
YAML
}
door() { "$GW_BIN/gwctl" -e "unix:${data[1]}/door" "$@"; }
is_open() { door get route >/dev/null 2>&1; }
connects() { (exec 9<>"/dev/tcp/$1/$2") 2>/dev/null; }
object() { printf -- '---\napiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: %s\n' "$@"; }
settings '' debug
node_start 1

# Where it is reached.
check "the admin socket is at the configured path" wait_until 20 is_open
check "the admin socket has the configured mode" [ "$(stat -c %a "${data[1]}/door")" = 600 ]
check "health is told at its port" wait_until 10 node_is_up 1
has_metrics() { curl -sf -o /dev/null --max-time 5 --interface "$1" "http://127.0.0.1:${health[1]}/metrics"; }
check "metrics are for metricsFrom alone" eval 'has_metrics 127.0.0.2 && ! has_metrics 127.0.0.1'
is_called() { curl -s -o /dev/null --max-time 5 --cacert "${data[1]}/ca.pem" --connect-to "::127.0.0.1:${admin[1]}" "https://$1/v1/version"; }
check "the admin API is at its port" connects 127.0.0.1 "${admin[1]}"
check "and is believed by the names it is given" wait_until 20 is_called gw.example
check "peers are listened for at their address alone" eval 'connects 127.0.0.2 "${peer[1]}" && ! connects 127.0.0.1 "${peer[1]}"'
is_advertised() { door cluster members -o json | grep -qF "127.0.0.2:${peer[1]}"; }
check "the cluster learns where to dial it" wait_until 10 is_advertised

{
    basic | sed 's/name: hello-1,/& region: north,/'
    object Cluster story '{dns: {zone: gw.test}, defaults: {timeout: 1h}}'
    object Region north '{}' Region eu '{}'
    object Route where '{match: {path: {prefix: /where}}, respond: {body: {inline: "${region}/${zone}"}}}'
} >all.yaml
door -q apply -f all.yaml --wait all || not_ok "the configuration is applied"
check "a Listener is bound where this node says" wait_until 10 serves 1 /hello
check "the node stands in its region" eval '[[ $(fetch 1 /where) == north/* ]]'
check "and in its zone" eval '[[ $(fetch 1 /where) == */cellar ]]'

# What resolvers and load balancers are told.
answers() { tool ask "$dns" gw.test A tries=1 | grep -q "$1"; }
check "DNS is answered at its port" wait_until 10 answers ' A '
check "with the addresses of the entry" answers ' A 192\.0\.2\.7$'
agent_says() { local line && read -r -t 5 line <"/dev/tcp/127.0.0.1/$agent" && [[ $line == $1 ]]; } 2>/dev/null
check "the agent check is answered at its port" wait_until 10 agent_says 'ready up *'
check "with the weight of the entry" agent_says 'ready up 0%'

# The process.
check "there are as many workers as are asked for" [ "$(cat "/proc/${pid[1]}"/task/*/comm | grep -cx gw-worker)" = 1 ]
mapped=$(awk '/data\.mdb$/ { sub("-", " - 0x", $1); print "0x" $1; exit }' "/proc/${pid[1]}/maps")
check "the database has mapSize" [ $((-(${mapped:-0}))) = $((48 << 20)) ]
logged() { grep -av '^{"ts"' "${data[1]}.log" | grep -q "$1"; } # not in the access log
check "the log is text" wait_until 10 eval 'logged level=info && ! grep -aq "\"level\":" "${data[1]}.log"'
check "and has what its level lets through" wait_until 10 logged level=debug

# TERM, with a call that never ends.
exec 8<>"/dev/tcp/127.0.0.1/${proxy[1]}"
printf 'GET /hello?hang=1 HTTP/1.1\r\nhost: demo.example\r\n\r\n' >&8
serves 1 /hello # the one worker has read what came before
begun=$(now_ms)
kill -TERM "${pid[1]}"
check "after the drain's delay no connection is taken" wait_until 20 eval '! connects 127.0.0.1 "${proxy[1]}"'
check "and not before" [ $(($(now_ms) - begun)) -ge 250 ]
check "after its wait the node ends, whatever is in flight" wait_until 20 eval '! kill -0 "${pid[1]}" 2>/dev/null'
check "nor that before" [ $(($(now_ms) - begun)) -ge 700 ]
exec 8>&-
node_kill 1

: >"${data[1]}.log"
settings 'minFree: 1000000GiB' warn
node_start 1
is_refused() { door apply -f <(route "r$RANDOM" "/r$RANDOM") 2>&1 | grep -q 'the disk of'; }
check "with less room than minFree no write is taken" wait_until 20 is_refused
check "but traffic is served" wait_until 10 serves 1 /hello
check "a log of warnings has nothing less" wait_until 10 eval 'logged level=warn && ! logged level=info'
node_kill 1
tap_end
