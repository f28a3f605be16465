/* Traces: which one a call belongs to, and its spans: one for the exchange, and one for
 * each attempt at an upstream, retries and hedges too.
 *
 * The context of W3C goes in and out with every call once the Cluster names a collector
 * (`telemetry.otlp`). Whether spans are told is decided when the head is there: by who
 * called if it says so, else by the trace's id. Without a collector all of it costs a
 * comparison. Spans are JSON as OTLP has it, by OpenTelemetry's conventions; they go into a
 * ring and are lost, and counted, when that is full. The worker's thread. */
#ifndef GW_NODE_PROXY_EXCHANGE_TRACING_H
#define GW_NODE_PROXY_EXCHANGE_TRACING_H

#include "http/trace_context.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/worker/worker_metrics.h"

/* Strangers who may have all that they ask for traced, per second and node. Beyond that the
 * sample decides for them as for anybody. */
#define TRACING_WISHES 1000u

struct trace {
    struct trace_context context; /* its span is the exchange's own */
    char parent[TRACE_SPAN_SIZE];
    bool has_parent;    /* else the trace begins here */
    bool is_settled;    /* who called has decided */
    bool is_sampled;    /* its spans are told */
    uint8_t attempts;   /* so far */
    uint64_t chance;    /* what a share is compared with */
    uint64_t wall_us;   /* what is to be added to the monotonic time */
    struct slice state; /* tracestate, as it came */
    struct slice asked; /* attributes of the request; empty: not written yet */
};

void tracing_start(struct worker *worker, struct metrics *metrics);
void tracing_stop(struct worker *worker);
/* Once a second: strangers have their wishes again. */
void tracing_sweep(struct worker *worker);

/* The head has come. */
void tracing_begin(struct exchange *exchange, const struct http_message *message);
/* Its route is known, which may have a sample of its own. */
void tracing_routed(struct exchange *exchange, const struct http_message *message);
/* The exchange is over. */
void tracing_end(struct exchange *exchange);

/* An attempt begins; id 0: nobody is told of it. */
struct attempt_span tracing_attempt(struct exchange *exchange);
/* Makes it the parent of what the upstream does: before its head is sent. */
void tracing_tell(struct exchange *exchange, const struct attempt_span *span);
struct attempt_end {
    uint32_t endpoint_index;
    uint64_t begun_us;
    enum outcome outcome;
    unsigned status; /* 0: there was no answer */
};
void tracing_attempt_end(struct exchange *exchange, const struct attempt_span *span,
                         const struct attempt_end *end);

/* For the log; empty: none. */
static inline struct slice tracing_id(const struct exchange *exchange)
{
    return exchange->trace == NULL
               ? (struct slice){NULL, 0}
               : slice_of(exchange->trace->context.trace, TRACE_ID_SIZE);
}
static inline struct slice tracing_span_id(const struct exchange *exchange)
{
    return exchange->trace == NULL
               ? (struct slice){NULL, 0}
               : slice_of(exchange->trace->context.span, TRACE_SPAN_SIZE);
}

#endif
