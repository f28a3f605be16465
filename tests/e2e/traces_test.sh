#!/usr/bin/env bash
# Tracing: the trace context is propagated, and spans reach the collector. A collector that is down
# or hangs, a full log disk and a hanging webhook affect no request, and the losses are counted.
# threads: workers, the log and control.
# quick: traces.
# proxy: it sends traffic through the workers.
. "$GW_ROOT/tests/lib/tap.sh"
. "$GW_ROOT/tests/lib/cluster.sh"
cluster_open
cd "$dir" || exit 1
upstream_start hello
cluster_start 1 || exit 1
mapfile -t spare < <(ports 3)
port=${spare[2]} # nothing listens on the other ports
collector_start() {
    tool_start hear "$port" "$dir/heard"
    hear_pid=$!
}
collector_start
trap 'kill $hear_pid 2>/dev/null; cluster_close' EXIT

cluster() { # OTLP LOG
    cat <<YAML
apiVersion: gw/v1
kind: Cluster
metadata: {name: story}
spec:
  telemetry:
    metrics: {maxSeries: 1000}
    accessLog: {redact: [query.token], $2}
    otlp: {endpoint: "http://127.0.0.1:$port", headers: {authorization: {file: bearer.txt}}, $1}
YAML
}
echo 'Bearer of-spans' >bearer.txt
{
    basic
    cat <<YAML
---
apiVersion: gw/v1
kind: Service
metadata: {name: dead}
spec:
  health: {type: none} # or it would be known to be dead
  outlier: {enabled: false}
  breaker: {enabled: false}
  endpoints: [{name: dead-1, address: "127.0.0.1:${spare[0]}"}, {name: dead-2, address: "127.0.0.1:${spare[1]}"}]
---
apiVersion: gw/v1
kind: Route
metadata: {name: twice}
spec: {match: {hosts: [demo.example], path: {prefix: /twice}}, service: dead, retry: {max: 1, when: [connect-failure]}}
---
apiVersion: gw/v1
kind: Route
metadata: {name: quiet}
spec: {match: {hosts: [demo.example], path: {exact: /quiet}}, service: hello, trace: {sample: "0%"}}
---
YAML
    cluster 'sample: "100%"' "to: file, file: \"$dir/access\""
} >all.yaml
expect 0 "a collector is named" gw 1 apply -f all.yaml --wait all
check "its routes are served" wait_until 10 all_serve /hello

# Everything that was said of a trace, one span a line.
spans() {
    grep -a '^{' heard | jq -c --arg trace "$1" '.resourceSpans[].scopeSpans[].spans[] | select(.traceId == $trace) |
        . + {is: (.attributes | map({key, value: (.value.stringValue // .value.intValue)}) | from_entries)}'
}
has_spans() { [ "$(spans "$1" | wc -l)" = "$2" ]; }
seen() { jq -r --arg name "$1" '.headers[$name] // empty' body; } # what the upstream was sent

# The client's span, ours, that of our attempt, and what the upstream hears of it.
trace=4bf92f3577b34da6a3ce929d0e0e4736 parent=00f067aa0ba902b7
fetch 1 '/hello/you?token=geheim&x=1' -H "traceparent: 00-$trace-$parent-01" -H 'tracestate: congo=t61rcWkgMzE' >body
told=$(seen traceparent)
check "the upstream is in the same trace" [ "${told%-*-*}-${told##*-}" = "00-$trace-01" ]
check "and what others have noted goes along" [ "$(seen tracestate)" = 'congo=t61rcWkgMzE' ]
check "two spans are told of it" wait_until 10 has_spans "$trace" 2
spans "$trace" | jq -s 'sort_by(.kind)' >told.json
span=$(cut -d- -f3 <<<"$told")
check "client, gateway, attempt, upstream: each is the next one's parent" is_true --arg parent $parent --arg span "$span" \
    '.[0].parentSpanId == $parent and .[1].parentSpanId == .[0].spanId and .[1].spanId == $span' told.json
check "the exchange is told by OpenTelemetry's names" is_true '.[0] | .kind == 2 and .name == "GET /hello/*" and .is["http.route"] == "/hello/*"
    and .is["http.request.method"] == "GET" and .is["http.response.status_code"] == "200" and .is["url.path"] == "/hello/you"
    and .is["url.scheme"] == "http" and .is["server.address"] == "demo.example" and .is["client.address"] == "127.0.0.1"' told.json
check "so is the attempt" is_true '.[1] | .kind == 3 and .name == "GET" and .is["http.response.status_code"] == "200"
    and (.is["url.full"] | endswith("/hello/you")) and .is["gw.service"] == "hello" and .is["gw.endpoint"] == "hello-1"
    and .is["gw.breaker"] == "closed"' told.json
check "its times lie within the exchange's" is_true '(.[0].startTimeUnixNano <= .[1].startTimeUnixNano) and
    (.[1].endTimeUnixNano <= .[0].endTimeUnixNano)' told.json
check "what the log hides, traces hide" [ "$(jq -r '.[0].is["url.query"]' told.json)" = 'token=***&x=1' ]
check "the collector gets its header" grep -aq '^authorization: Bearer of-spans' heard
check "at its usual place" grep -aq '^POST /v1/traces HTTP/1.1' heard
own=$(jq -r '.[0].spanId' told.json)
check "the access log names trace and span" wait_until 5 grep -q "\"trace_id\":\"$trace\",\"span_id\":\"$own\"" access

# A retry is a span of its own.
again=0af7651916cd43dd8448eb211c80319c
fetch 1 /twice -H "traceparent: 00-$again-$parent-01" -o body
check "a call that is tried again has a span for each attempt" wait_until 10 has_spans $again 3
spans $again | jq -s 'sort_by(.kind, .startTimeUnixNano)' >told.json
check "which belong to the same exchange" is_true '.[1].parentSpanId == .[0].spanId and .[2].parentSpanId == .[0].spanId' told.json
check "and say the how manieth they are, and what came of them" is_true '[.[1:][].is | ."http.request.resend_count", ."error.type"] ==
    [null, "connect_failure", "1", "connect_failure"] and all(.status.code == 2) and .[0].is["error.type"] == "upstream_connect"' told.json

# Whose word counts.
fetch 1 /hello -H "traceparent: 00-$trace-$parent-00" >body
check "an unsampled trace stays unsampled" [ "$(seen traceparent | cut -d- -f1,2,4)" = "00-$trace-00" ]
fetch 1 /hello -H "traceparent: 00-${trace^^}-$parent-01" -H 'tracestate: a=1' >body
check "what is not to the letter begins a new trace" eval '[ -z "$(seen tracestate)" ] && seen traceparent | grep -qvi $trace'
fetch 1 /quiet >body
check "a route may have a sample of its own" eval 'seen traceparent | grep -q -- "-00$"'
cluster 'parent: ignore, sample: "100%"' '' >ignore.yaml
expect 0 "parents are ignored" gw 1 apply -f ignore.yaml --wait all
fetch 1 /hello -H "traceparent: 00-$trace-$parent-00" >body
check "then every trace begins here" eval 'seen traceparent | grep -v $trace | grep -q -- "-01$"'
check "no more than that was told" has_spans "$trace" 2

# All that may go wrong behind the requests, at once.
echo hang >heard.status
full=/dev/full
mkdir disk && mount -t tmpfs -o size=64k tmpfs disk 2>/dev/null && disks+=("$dir/disk") && full=$dir/disk/access
{
    cluster 'sample: "100%", timeout: 1s, queue: 100' "to: file, file: \"$full\""
    printf -- '---\napiVersion: gw/v1\nkind: Webhook\nmetadata: {name: hangs}\nspec: {url: "http://127.0.0.1:%s/", timeout: 1s, retries: 1}\n' "$port"
} >broken.yaml
expect 0 "a collector and a webhook that hang, a log without room" gw 1 apply -f broken.yaml --wait all
load_start 1 broken
gw 1 -q apply -f <(route event /event)
counts() { local value; value=$(metric 1 "$1") && [ "${value:-0}" -gt 0 ]; }
expect 0 "top shows what goes through" gw 1 top --once -o json
check "by node, route and service" is_true '[.nodes, .routes, .services | map(select(.perSecond > 1)) | .[0].name] == ["eu-1", "hello", "hello"]
    and .services[0].breaker == "closed" and .nodes[0].p99Ms > 0 and .nodes[0].failedPerSecond == 0' out
expect 0 "for people, too" gw 1 top --once
says "in tables" '^NODE +REQ/S' '^eu-1 ' '^ROUTE ' '^SERVICE .*BREAKER'
check "with one decimal" eval '! grep -E "\.[0-9]{2}" out'
check "spans are dropped and counted" wait_until 20 counts 'gw_trace_spans_total{result="dropped"}'
check "so are lines of the log" wait_until 20 counts gw_access_log_lost_lines_total
check "and events wait" wait_until 20 counts gw_webhook_retries_total
check "until they are dropped and counted" wait_until 20 counts gw_webhook_events_dropped_total
check "which is an event" wait_until 20 has_event 1 webhook-failed dropped
kill $hear_pid
wait $hear_pid 2>/dev/null
served=$(metric 1 gw_access_log_lost_lines_total)
goes_on() { [ "$(metric 1 gw_access_log_lost_lines_total)" -gt $((served + 1000)) ]; }
check "lost log lines are still counted after the receiver exits" wait_until 20 goes_on
load_stop broken >load.json
check "no request was harmed" is_true '.failures == 0 and .requests > 1000' load.json
dropped_more() { [ "$(metric 1 gw_webhook_events_dropped_total)" -ge 2 ]; }
check "more are dropped" wait_until 20 dropped_more
check "of which no other event tells" is_true '[.events[] | select(.type == "webhook-failed") | .object] == ["webhook/hangs"]' <(gw 1 events -o json)
note "$(cat load.json)"
rm heard.status
sent=$(metric 1 'gw_trace_spans_total{result="sent"}')
collector_start
expect 0 "the Cluster is mended" gw 1 apply -f ignore.yaml --wait all
flows() { fetch 1 /hello -o /dev/null; [ "$(metric 1 'gw_trace_spans_total{result="sent"}')" -gt "$sent" ]; }
check "once it is back, spans flow" wait_until 20 flows

for i in {1..80}; do echo ---; route "r$i" "/r$i"; done | apply 1 --wait all >/dev/null
fetch 1 '/r[1-80]' >/dev/null
check "beyond maxSeries routes count as _other" counts gw_metrics_series_dropped_total
gw 1 -q breakers trip hello --reason 'a test' --for 1m
check "and a breaker is still seen" wait_until 10 counts 'gw_breaker_state{service="hello",region="eu",state="forced-open"}'
tap_end
