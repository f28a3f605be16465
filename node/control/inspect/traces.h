/* Spans of traces, from the workers to the collector that the Cluster names
 * (`telemetry.otlp`): OTLP as JSON over HTTP, one batch at a time.
 *
 * A collector that is down, slow or hanging costs a connection and the memory of the queue,
 * nothing else: what finds no room there is dropped and counted, the newest first. Every
 * node sends its own. Loop's thread. */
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
/* Ends what is under way; NULL is fine. */
void traces_stop(struct traces *traces);
/* Once the loop has nothing left to do. */
void traces_free(struct traces *traces);
/* Every 200 ms or so. */
void traces_tick(struct traces *traces, uint64_t now_ms);
const struct traces_counts *traces_counts(const struct traces *traces);

#endif
