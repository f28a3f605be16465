#!/usr/bin/env bash
# DNS steering: every node answers for the cluster's zone with healthy gateways, nearest first. A
# gateway that is killed, draining, removed or has no weight is left out until it returns. Load
# balancers get the same information.
# threads: the DNS responder and control.
# quick: DNS steering.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
declare -a dns agent
nodes=3

# Node I is reached by clients at 127.0.1.I.
steer() {
    local i=$1 list
    mapfile -t list < <(ports 2)
    dns[i]=${list[0]} agent[i]=${list[1]}
    cat >>"${data[i]}/gwd.yaml" <<YAML
dns: {listen: "127.0.0.1:${dns[i]}"}
agentCheck: {listen: "127.0.0.1:${agent[i]}"}
entry: {addresses: [127.0.1.$i]}
drain: {delay: 60s}
YAML
}
ask() { local i=$1; shift; tool ask "127.0.0.1:${dns[i]}" "$@"; }
# The addresses of an answer, in their order, as numbers of nodes.
named() { ask "$1" gw.test A "${@:2}" | sed -n 's/.* A 127\.0\.1\.//p' | tr -d '\n'; }
names() { case $(named "$1") in *"$2"*) ;; *) return 1 ;; esac }
# Answers are randomized, so one answer does not prove that a node is never named.
never_names() { # NODE I…
    local i n
    for i in "${@:2}"; do
        for n in 1 2 3 4 5 6 7 8 9 10; do
            case $(named "$i") in '' | *"$1"*) return 1 ;; esac
        done
    done
}
says_agent() { # I PATTERN
    local line
    exec 9<>"/dev/tcp/127.0.0.1/${agent[$1]}" || return 1
    read -r -t 2 line <&9
    exec 9>&-
    [[ $line =~ $2 ]]
}
weight() { curl -s --max-time 2 "http://127.0.0.1:${health[$1]}/readyz?weight"; }

node_init 1 || exit 1
steer 1
node_start 1
wait_until 15 node_is_up 1 || exit 1
refuses_all() { [ "$(ask 1 gw.test A | head -n 1)" = REFUSED ]; }
check "without a zone all is refused" wait_until 10 refuses_all
for i in 2 3; do
    node_join $i || exit 1
    steer $i
    node_start $i
done
gw 1 cluster wait --healthy --voters 3 --timeout 60s >/dev/null || { not_ok "the cluster becomes healthy"; exit 1; }

cat >all.yaml <<'YAML'
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec:
  dns: {zone: gw.test, ttl: 10s, answers: 4, contact: ops.test, rate: 1000000/1s}
  failover: {evacuateAfter: 10m} # a slow run must not evacuate the region of a stopped node
---
apiVersion: gw/v1
kind: Region
metadata: {name: eu}
spec: {clients: [10.1.0.0/16, 127.0.0.0/8], failover: [ap, us]}
---
apiVersion: gw/v1
kind: Region
metadata: {name: us}
spec: {clients: [10.2.0.0/16]}
---
apiVersion: gw/v1
kind: Region
metadata: {name: ap}
---
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", protocols: [http/1.1]}
YAML
expect 0 "a zone is applied" gw 1 apply -f all.yaml --wait all
check "nothing of it is without effect" test "$(cat out err | grep -c 'no effect')" = 0

everybody() { # from each node, the nearest first, then its failover list; newcomers are in some answers only
    local i
    for i in 1 2 3; do [ "$(named "$i")" = 132 ] || return 1; done
}
check "each node names all of them, the nearest first" wait_until 30 everybody
near_us() { [[ $(named 3 subnet=10.2.7.0/24) == 2?? ]]; }
check "the client subnet takes precedence over the address of the resolver" wait_until 10 near_us
ask 1 gw.test A subnet=10.2.7.0/24 >out
: >err
says "the response has the client subnet and its scope" '^subnet 10\.2\.7\.0/24/16$' '^gw\.test 10 A 127\.0\.1\.2$'
ask 2 _http._tcp.gw.test SRV tcp >out
says "a listener is a service, with the ports of each node" "SRV 0 [0-9]+ ${proxy[1]} eu-1.gw.test" "${proxy[2]} us-1.gw.test"
ask 2 ap-1.gw.test A >out
says "a node has a name" '^ap-1\.gw\.test 10 A 127\.0\.1\.3$'
ask 3 nobody.gw.test A >out
says "other names do not exist, for ten seconds" NXDOMAIN 'authority gw.test 10 SOA eu-1.gw.test ops.test '
check "other zones are refused" test "$(ask 1 example.com A)" = REFUSED
if command -v dig >/dev/null; then
    dig +time=2 -p "${dns[1]}" @127.0.0.1 gw.test A >out 2>&1
    says "dig agrees" 'status: NOERROR.*' 'flags: qr aa rd;' '127\.0\.1\.1'
    check "and finds nothing malformed" test "$(grep -ciE 'malformed|warning: (message|extra)' out)" = 0
else
    skip "dig agrees" "dig is not installed"
fi

check "a load balancer is told how much a node can take" says_agent 1 '^ready up [0-9]+%$'
full() { [ "$(weight 1)" = 100 ] && says_agent 1 'up 100%'; }
check "which is all of it, once it has been here for a while" wait_until 45 full

gw 1 region evacuate us >/dev/null
closed() { never_names 2 1 3 && says_agent 2 'up 0%'; }
check "a region that is evacuated is named no more" wait_until 10 closed
gw 1 region restore us --force >/dev/null
opened() { names 1 2 && says_agent 2 'up [1-9]'; }
check "until it is restored" wait_until 10 opened

old=${pid[1]}
kill -USR2 "$old"
taken_over() { [ "$(cat "${data[1]}/lock")" != "$old" ] && node_is_up 1; }
check "a new process takes over after SIGUSR2" wait_until 20 taken_over
# Its first moments are busy. A newly joined node would have only part of its weight for half a
# minute.
check "the new process keeps the full weight" wait_until 5 full
check "and answers" wait_until 10 names 1 3
pid[1]=$(cat "${data[1]}/lock")

node_kill 2
gone() { ! names 1 2 && ! names 3 2; }
check "a killed node is named no more" wait_until 10 gone
check "in no answer at all" never_names 2 1 3
check "its own name stays" test "$(ask 1 us-1.gw.test A | tail -n 1)" = "us-1.gw.test 10 A 127.0.1.2"
node_pause 3
check "nor is one that stands still" wait_until 10 never_names 3 1
check "there is always an answer" test "$(named 1)" = 1
node_resume 3
node_start 2
back() { names 1 2 && names 1 3 && names 2 1; }
check "both come back" wait_until 40 back

# Readiness goes first, the process later: in between it is told apart.
kill -TERM "${pid[3]}"
check "a node that drains says so" wait_until 3 says_agent 3 '^drain$'
check "and is named no more" wait_until 3 never_names 3 1 2
check "while it still serves" test "$(curl -s -o /dev/null --max-time 2 -w '%{http_code}' "http://127.0.0.1:${proxy[3]}/")" = 404
kill -TERM "${pid[3]}" # the second one cuts it short
wait "${pid[3]}"
node_start 3
check "a restart takes that back" wait_until 20 says_agent 3 '^ready up'
check "and it is named again" wait_until 40 names 1 3

sed -i 's/^entry: .*/entry: {addresses: [127.0.1.3], weight: 0}/' "${data[3]}/gwd.yaml"
kill -HUP "${pid[3]}"
check "a weight of 0 takes a node out without a restart" wait_until 10 never_names 3 1 2 3
check "and load balancers are told" says_agent 3 'up 0%'
sed -i 's/^entry: .*/entry: {addresses: [127.0.1.3]}/' "${data[3]}/gwd.yaml"
kill -HUP "${pid[3]}"
check "a weight puts it back" wait_until 40 names 1 3

expect 0 "a node becomes a witness" gw 1 cluster role ap-1 witness
check "a witness appears in no DNS response" wait_until 10 never_names 3 1 2
silent() { ! ask 3 gw.test A tries=1 >/dev/null; }
check "a witness does not answer DNS queries" wait_until 10 silent
expect 0 "the witness gets the role auto again" gw 1 cluster role ap-1 auto
check "the former witness answers DNS queries" wait_until 20 ask 3 gw.test A
gw 1 cluster remove us-1 --yes >/dev/null 2>&1
check "a removed node is named no more" wait_until 5 never_names 2 1 3
check "its name is gone" test "$(ask 1 us-1.gw.test A | head -n 1)" = NXDOMAIN
check "questions are counted" test "$(metric 1 'gw_entry_dns_answers_total{transport="udp",result="answer"}')" -gt 20
tap_end
