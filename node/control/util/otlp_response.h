/* The body of a collector's success response, ExportTraceServiceResponse. Any thread. */
#ifndef GW_NODE_CONTROL_UTIL_OTLP_RESPONSE_H
#define GW_NODE_CONTROL_UTIL_OTLP_RESPONSE_H

#include "base/slice.h"

/* A message without rejected spans is a warning. */
struct otlp_partial_success {
    uint64_t rejected_spans;
    char message[256];
};

/* Reads JSON or protobuf. An empty or unreadable body means that nothing was rejected. */
void otlp_response_read(struct slice content_type, struct slice body,
                        struct otlp_partial_success *ret_partial);

#endif
