/* Exports the workers' trace spans to the Cluster's collector (`telemetry.otlp`), as OTLP
 * JSON over HTTP, one batch at a time. A collector that is down, slow or hanging costs only
 * a connection and the memory of the queue. When the queue is full, the newest spans are
 * dropped and counted. Every node sends its own spans. Control thread only. */
#ifndef GW_NODE_CONTROL_INSPECT_TRACES_H
#define GW_NODE_CONTROL_INSPECT_TRACES_H

#include "base/slice.h"

struct control;
struct traces;

struct traces_counts {
    /* Spans. Those rejected in a partial success count as refused. */
    uint64_t sent, refused, dropped;
    uint64_t waiting;
};

struct traces *traces_new(struct control *control);
/* Cancels the request in flight. Accepts NULL. */
void traces_stop(struct traces *traces);
/* Call it when the loop is idle. */
void traces_free(struct traces *traces);
/* Call it about every 200 ms. */
void traces_tick(struct traces *traces, uint64_t now_ms);
const struct traces_counts *traces_counts(const struct traces *traces);

#endif
