/* Predicts, for `explain`, what becomes of a request that has passed its route's policies:
 * whether a breaker refuses it, whether it is relayed or falls back, and how its attempts
 * fail. Control thread; changes nothing. */
#ifndef GW_NODE_CONTROL_EXPLAIN_EXPLAIN_UPSTREAM_H
#define GW_NODE_CONTROL_EXPLAIN_EXPLAIN_UPSTREAM_H

#include "node/runtime_config/runtime_config.h"

struct prediction {
    unsigned status;     /* of the gateway's own response; 0: an upstream responds */
    struct slice reason; /* its gw-reason; empty: none */
    struct slice note;   /* continues the result, as ", because ..."; may be empty */
};

struct upstream_query {
    const struct runtime_config *runtime;
    const struct plan *plan;
    bool is_http;
    struct arena *arena; /* for the note */
};

/* `service` is the one that the route chose; NULL: none of its splits has weight. */
struct prediction explain_upstream(const struct upstream_query *query,
                                   const struct target_service *service);
/* Whether requests that `service` cannot take here are relayed to another region. */
bool explain_upstream_is_relayed(const struct runtime_config *runtime,
                                 const struct target_service *service);

#endif
