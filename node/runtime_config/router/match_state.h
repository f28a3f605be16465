/* What routing learns about one request besides its route. It starts zeroed, lives as long
 * as the request, and borrows from the runtime config. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_MATCH_STATE_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_MATCH_STATE_H

#include "base/arena.h"
#include "node/runtime_config/router/pattern.h"

#define MATCH_STATE_ALIASES 4u

struct match_state {
    struct pattern_budget regex;
    /* Header names that a route condition looked for, and that the request has in another
     * spelling (fields_same_cgi_name). A count above the maximum means that there were
     * more. */
    const struct slice *aliased[MATCH_STATE_ALIASES];
    uint32_t aliased_count;
};

static inline struct pattern_budget *match_state_budget(struct match_state *state)
{
    return state == NULL ? NULL : &state->regex;
}

/* Whether a regex had no result, so that the request must be rejected. */
static inline bool match_state_has_failed(const struct match_state *state)
{
    return state != NULL && state->regex.failed != NULL;
}

/* Describes that failure, for the access log and `explain`. */
static inline struct slice match_state_failure(const struct match_state *state,
                                               struct arena *arena)
{
    return arena_printf(arena, "regex '%.*s': %s",
                        SLICE_ARG(pattern_text(state->regex.failed)), state->regex.cause);
}

#endif
