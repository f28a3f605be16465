/* How much goes through this node, by route and by service: rates of the last seconds, out
 * of the metrics that the workers count anyway. So it costs them nothing, and this node
 * only while somebody looks.
 *
 * Numbers fade: each look weighs a fifth less at the next, so that a table is calm enough
 * to read and still tells of a change within two looks. One thread at a time. */
#ifndef GW_NODE_CONTROL_INSPECT_LIVE_TRAFFIC_H
#define GW_NODE_CONTROL_INSPECT_LIVE_TRAFFIC_H

#include "base/json_write.h"
#include "base/table.h"
#include "node/control/util/traffic_read.h"

#define TRAFFIC_ROWS_TOLD 50 /* of each sort; the others are counted */

struct traffic_row;

struct traffic {
    struct table rows[TRAFFIC_SORTS]; /* owned, by name */
    uint64_t looked_ms;               /* 0: never */
    double span;                      /* seconds that the numbers are of */
    /* Since the look before this one, over all routes. */
    double seconds;
    uint64_t answered, refused, failed; /* refused: 4xx; failed: 5xx */
};

void traffic_init(struct traffic *traffic);
void traffic_deinit(struct traffic *traffic);
/* The first one only learns where the counters stand. False: no memory. */
bool traffic_look(struct traffic *traffic, struct metrics *metrics, uint64_t now_ms);
/* "traffic": {…}, "routes": […], "services": […]: what fails first, then what has most. */
void traffic_emit(const struct traffic *traffic, struct emit *emit);

#endif
