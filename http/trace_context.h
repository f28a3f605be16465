/* The `traceparent` and `tracestate` headers of W3C Trace Context. IDs stay in their wire
 * format, so forwarding needs no conversion. An invalid header counts as absent and starts
 * a new trace (§3.3). Any thread. */
#ifndef GW_HTTP_TRACE_CONTEXT_H
#define GW_HTTP_TRACE_CONTEXT_H

#include "base/slice.h"

#define TRACE_ID_SIZE        32u
#define TRACE_SPAN_SIZE      16u
#define TRACE_PARENT_SIZE    55u /* of version 00, which we write */
#define TRACE_PARENT_SPAN_AT 36u /* the offset of the span ID */
#define TRACE_FLAG_SAMPLED   1u

struct trace_context {
    char trace[TRACE_ID_SIZE]; /* digits in lower case, not all of them 0 */
    char span[TRACE_SPAN_SIZE];
    uint8_t flags; /* only the known flags of version 00 */
};

/* Parses a `traceparent` value. The header must occur only once. */
bool trace_context_parse(struct slice value, struct trace_context *ret_context);
void trace_context_write(const struct trace_context *context, char out[TRACE_PARENT_SIZE]);
/* A line of `tracestate`: members "key=value", 32 at most. */
bool trace_state_is_valid(struct slice list);
/* An id of 16 digits; 0 becomes 1, since an id is never 0. */
void trace_id_write(uint64_t id, char out[TRACE_SPAN_SIZE]);
/* The random part of the trace ID: its last 56 bits. All services that sample by it make
 * the same decision. */
uint64_t trace_context_randomness(const struct trace_context *context);
/* Whether a 56-bit random value falls within `share`, which is in units of 1/10,000. */
bool trace_randomness_is_within(uint64_t randomness, uint32_t share);

#endif
