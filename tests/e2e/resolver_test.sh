#!/usr/bin/env bash
# DNS discovery in a cluster: one node resolves, and one log entry gives the result to all. Another
# node takes over when it dies. Without a quorum each node resolves for itself. An unchanged result
# is not written again.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
region=(- eu eu eu)
for name_of in a b c; do upstream_start $name_of; done
port=$(ports 1)
export GW_RESOLVERS=127.0.0.1:$port
zone() { # UPSTREAM…
    { for u in "$@"; do echo "_web._tcp.app.test SRV 1 10 1 ${upstream_port[$u]} host.test"; done
      echo "host.test A 1 127.0.0.1"; } >zone.new && mv zone.new zone
}
zone a
tool_start names "$port" zone
cluster_start 3 || exit 1
cat >all.yaml <<'YAML'
apiVersion: gw/v1
kind: Listener
metadata: {name: http}
spec: {bind: "127.0.0.1:8080", protocols: [http/1.1]}
---
apiVersion: gw/v1
kind: Service
metadata: {name: web}
spec:
  dns: [{name: _web._tcp.app.test, type: srv, minTtl: 100ms, maxTtl: 200ms}]
  balance: round-robin
---
apiVersion: gw/v1
kind: Route
metadata: {name: web}
spec: {service: web}
YAML
up=(1 2 3)
who() { curl -s --max-time 5 "http://127.0.0.1:${proxy[$1]}/who" | jq -r .name; }
some() { for _ in 1 2 3 4; do who "$1"; done | sort -u | tr -d '\n'; }
all_serve() { for i in "${up[@]}"; do [ "$(some "$i")" = "$1" ] || return 1; done; }
of_all() { for i in "${up[@]}"; do metric "$i" "$1"; done | sort -u | tr '\n' ' '; } # one number where all say the same
resolvers() { for i in "${up[@]}"; do [ "$(metric "$i" gw_dns_resolver)" = 1 ] && echo "$i"; done; }
one_asks() { [ "$(resolvers | wc -l)" = 1 ]; }
agreed() { all_serve "$1" && [ "$(of_all gw_dns_index | wc -w)" = 1 ] && [ "$(of_all gw_dns_own_names)" = "0 " ]; }

check "one node asks for its region" wait_until 15 one_asks
expect 0 "a Service with endpoints by DNS" gw 1 apply -f all.yaml --wait all
check "all serve what that one found, by one entry" wait_until 10 agreed a
before=$(of_all gw_dns_index)
zone b
check "another answer is served by all" wait_until 10 agreed b
check "by another entry" test "$(of_all gw_dns_index)" != "$before"

resolver=$(resolvers)
answers() { metric "$1" 'gw_dns_lookups_total{result="ok"}'; }
others_asked() { for i in 1 2 3; do [ "$i" = "$resolver" ] || answers "$i"; done | tr '\n' ' '; }
asked_again() { [ "$(answers "$resolver")" -ge $((from + 8)) ]; }
quiet() { # while it is asked eight times; what a young cluster writes besides may come in between
    local written others
    from=$(answers "$resolver") written=$(metric "$resolver" gw_raft_last_index) others=$(others_asked)
    wait_until 10 asked_again && [ "$(metric "$resolver" gw_raft_last_index)" = "$written" ] &&
        [ "$(others_asked)" = "$others" ]
}
check "an unchanged DNS response writes nothing, and only the resolver node sends queries" wait_until 30 quiet

node_kill "$resolver"
mapfile -t up < <(for i in 1 2 3; do [ "$i" = "$resolver" ] || echo "$i"; done)
zone c
check "when it dies another one asks" wait_until 20 agreed c
check "one of those that are left" one_asks

dead=${up[0]} up=("${up[1]}")
node_kill "$dead"
zone a b
check "without a quorum a node asks for itself" wait_until 20 all_serve ab
check "and says so" test "$(metric "${up[0]}" gw_dns_own_names)" = 1
node_start "$dead"
node_start "$resolver"
up=(1 2 3)
check "together again they agree on it" wait_until 30 agreed ab
tap_end
