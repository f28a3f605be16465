/* Whether a call would be let in: what control asks for `explain`, and the proxy's own code
 * answers (node/proxy/filters/foresee.h). All is borrowed; texts are made in `arena`. */
#ifndef GW_NODE_SNAPSHOT_FORESIGHT_H
#define GW_NODE_SNAPSHOT_FORESIGHT_H

#include "node/policy/banned.h"
#include "node/snapshot/snapshot.h"

struct foresight {
    const struct snapshot *snapshot;
    const struct route_query *query;
    const struct plan *plan; /* NULL: no route; becomes that which a preflight asks for */
    const struct banned *banned; /* NULL: nobody */
    struct slice client_ip;      /* empty: not said */
    uint64_t wall_ms;
    struct arena *arena;

    /* The answer. */
    bool is_preflight;
    const struct target_service *service; /* chosen by a split's `when`; or NULL */
    unsigned status;                      /* of the refusal */
    struct slice reason;                  /* its word; empty: none is foreseen */
    struct slice by;                      /* who refuses, "Policy/partners"; may be empty */
    struct slice doubts; /* what only the call itself can show: ", if …" */
};

static inline void foresight_doubt(struct foresight *sight, struct slice who,
                                   const char *does)
{
    sight->doubts = arena_printf(sight->arena, "%.*s, if %.*s %s", SLICE_ARG(sight->doubts),
                                 SLICE_ARG(who), does);
}

#endif
