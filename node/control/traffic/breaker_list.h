/* What breaker_list.c and breaker_explain.c share: one read of the stored verdicts.
 *
 * breaker_list_start() runs on the control thread. The other functions run on the thread
 * pool, inside the listing's read transaction. */
#ifndef GW_NODE_CONTROL_TRAFFIC_BREAKER_LIST_H
#define GW_NODE_CONTROL_TRAFFIC_BREAKER_LIST_H

#include "node/control/core/request.h"
#include "node/control/util/catalog_version.h"
#include "raft/fsm/verdicts.h"
#include "resilience/traffic/region.h"

struct listing {
    struct job job;
    struct request *request;
    struct catalog_version *catalog_version;
    struct runtime_config *runtime; /* includes DNS endpoints; NULL: none yet */
    struct slice regions[REGIONS_MAX];
    uint32_t region_count;
    struct nodes nodes;
    struct log_clock moment;
    uint64_t now_ms, wall_ms;
    struct slice key; /* of one breaker; empty: all */
    bool is_here;     /* the key is in this node's region */
    struct json_writer writer;
    struct txn *txn;
    struct error err;
};

/* Responds to the request with the breaker `key`, or with a list if `key` is empty. Borrows
 * `key` until then. */
void breaker_list_start(struct request *request, struct slice key);
/* Without a record, the result is all zero, which is a closed breaker. */
void breaker_list_read_breaker(struct listing *listing, struct slice service,
                               struct slice endpoint, struct slice region,
                               struct breaker *ret_breaker);
/* Emits a log time as wall clock time, or null for 0. */
void breaker_list_emit_moment(struct listing *listing, const char *key, uint64_t log_ms);
/* Emits the node's name, or its id if the node is unknown. */
void breaker_list_emit_node(struct listing *listing, const char *key, uint64_t id);
/* Emits the keys that Services and endpoints have in common. */
void breaker_list_emit_verdict(struct listing *listing, const struct breaker *breaker,
                               bool is_path);
/* Returns "up", "recovering", "draining" or "down". */
const char *breaker_list_endpoint_state(const struct breaker *breaker);

/* Emits the breaker `listing->key`, or sets `listing->err`. */
void breaker_explain(struct listing *listing);

#endif
