/* Recent request rates of this node, by route and by service. They are derived from the
 * workers' existing metrics, and only while a client is watching. Each sample loses a fifth
 * of its weight at the next one, so a table is stable enough to read but shows a change
 * within two samples. One thread at a time. */
#ifndef GW_NODE_CONTROL_INSPECT_LIVE_TRAFFIC_H
#define GW_NODE_CONTROL_INSPECT_LIVE_TRAFFIC_H

#include "base/json_write.h"
#include "base/table.h"
#include "node/control/util/traffic_read.h"

#define TRAFFIC_ROWS_MAX 50 /* of each type; the others are only counted */

struct traffic_row;

struct traffic {
    struct table rows[TRAFFIC_SORTS]; /* owned, by name */
    uint64_t looked_ms;               /* 0: never */
    double span;                      /* seconds that the numbers cover */
    /* Since the previous sample, over all routes. */
    double seconds;
    uint64_t responded, refused, failed; /* refused: 4xx; failed: 5xx */
};

void traffic_init(struct traffic *traffic);
void traffic_deinit(struct traffic *traffic);
/* Takes a sample. The first one only records the counters. False: out of memory. */
bool traffic_update(struct traffic *traffic, struct metrics *metrics, uint64_t now_ms);
/* Emits "traffic": {…}, "routes": […], "services": […]. Failing rows come first, then the
 * busiest. */
void traffic_emit(const struct traffic *traffic, struct json_writer *writer);

#endif
