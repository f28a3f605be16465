/* Distributed tracing: the trace of a request, with one span for the exchange and one for
 * each upstream attempt, including retries and hedges.
 *
 * Once the Cluster names a collector (`telemetry.otlp`), W3C Trace Context is read from
 * and sent with every request. Sampling is decided when the head arrives: by the client's
 * traceparent if that is honoured, and otherwise by the trace ID. Without a collector,
 * tracing costs one comparison.
 *
 * Spans are OTLP JSON and follow OpenTelemetry's semantic conventions. They go into a ring
 * buffer, and are dropped and counted when it is full. The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_TRACING_H
#define GW_NODE_PROXY_EXCHANGE_TRACING_H

#include "http/trace_context.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/worker/worker_metrics.h"

/* How many requests from untrusted clients may force sampling, per second and node. Beyond
 * that, the sample rate applies to them as to any request. */
#define TRACING_UNTRUSTED_PER_SECOND 1000u

struct trace {
    struct trace_context context; /* its span is the exchange's own */
    char parent[TRACE_SPAN_SIZE];
    bool has_parent;                 /* false: the trace begins here */
    bool is_settled;                 /* the client's flag decided sampling */
    bool is_sampled;                 /* its spans are exported */
    uint8_t attempts;                /* so far */
    uint64_t randomness;             /* compared with the sample rate */
    uint64_t wall_us;                /* wall clock minus monotonic clock */
    struct slice state;              /* tracestate, as received */
    struct slice request_attributes; /* attributes of the request; empty: not written yet */
};

void tracing_start(struct worker *worker, struct metrics *metrics);
void tracing_stop(struct worker *worker);
/* Refills the allowance of TRACING_UNTRUSTED_PER_SECOND. Called once a second. */
void tracing_sweep(struct worker *worker);

/* Called when the request head has arrived. */
void tracing_begin(struct exchange *exchange, const struct http_message *message);
/* Called after routing, because a route may have its own sample rate. */
void tracing_routed(struct exchange *exchange, const struct http_message *message);
/* Writes the exchange's span. */
void tracing_end(struct exchange *exchange);

/* Begins the span of an attempt. Its id is 0 if the request is not sampled. */
struct attempt_span tracing_attempt(struct exchange *exchange);
/* Writes the span's id into traceparent in the upstream head. Call it before sending. */
void tracing_write_parent(struct exchange *exchange, const struct attempt_span *span);
struct attempt_end {
    uint32_t endpoint_index;
    uint64_t begun_us;
    enum outcome outcome;
    unsigned status; /* 0: there was no response */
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
