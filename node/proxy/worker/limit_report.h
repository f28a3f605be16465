/* Reports reached limits to the node's table (node/policy/limits/limit_hits.h).
 *
 * The first hit of a limit is reported at once. Further hits are counted locally and
 * reported once a second, so a flood of rejections does not make the workers contend for
 * the table's lock. The worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_LIMIT_REPORT_H
#define GW_NODE_PROXY_WORKER_LIMIT_REPORT_H

#include "node/policy/limits/limit_hits.h"

#define LIMIT_REPORT_BATCHES 16u

struct worker;

struct limit_report {
    unsigned batch_count;
    struct limit_batch {
        enum limit_kind kind;
        char name[LIMIT_HITS_NAME_SIZE];
        uint64_t count; /* not reported yet */
    } batches[LIMIT_REPORT_BATCHES];
};

/* A limit of the Listener, Route or Service `name` rejected or ended something. */
void limit_report(struct worker *worker, enum limit_kind kind, struct slice name);
/* The same for a limit of the node. */
void limit_report_node(struct worker *worker, enum limit_kind kind);
/* Called once a second. */
void limit_report_flush(struct worker *worker);

#endif
