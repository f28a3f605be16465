/* Input and result of a dry run of the proxy's filters for `gwctl explain`
 * (node/proxy/filters/dry_run.h). All pointers are borrowed; texts are allocated in
 * `arena`. */
#ifndef GW_NODE_RUNTIME_CONFIG_DRY_RUN_RESULT_H
#define GW_NODE_RUNTIME_CONFIG_DRY_RUN_RESULT_H

#include "node/policy/ban_set.h"
#include "node/runtime_config/runtime_config.h"

struct dry_run_result {
    const struct runtime_config *runtime;
    const struct route_query *query;
    const struct plan *plan;      /* NULL: no route; a preflight sets that of its request */
    const struct ban_set *banned; /* NULL: no client is banned */
    struct slice client_ip;       /* empty: not given */
    uint64_t wall_ms;
    struct arena *arena;

    /* The prediction. */
    bool is_preflight;
    const struct service_handle *service; /* chosen by a split's `when`; or NULL */
    unsigned status;                      /* of the rejection */
    struct slice reason;                  /* its reason code; empty: no rejection */
    struct slice by;         /* what rejects it, "Policy/partners"; may be empty */
    struct slice conditions; /* conditions (", if …"), then injected faults ("; …") */
};

static inline void dry_run_result_add_condition(struct dry_run_result *result,
                                                struct slice section, const char *condition)
{
    result->conditions = arena_printf(
        result->arena, "%.*s%s if %.*s %s", SLICE_ARG(result->conditions),
        result->conditions.size > 0 ? " and" : ",", SLICE_ARG(section), condition);
}

#endif
