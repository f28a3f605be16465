/* The effective policy of a route on a listener. The sources apply in this order: the
 * Cluster's defaults, the Listener's Policies, the Route's Policies, the Route's inline
 * sections, and the Listener's mandatory Policies.
 *
 * headers, rateLimit, inFlight, ban, addresses and authorize stack: all of them apply, in
 * that order. For any other section, a later one replaces the earlier one entirely, except
 * that a Route's `auth` is kept if it is at least as strict as a mandatory one. If each of
 * the two requires something that the other does not, every request is denied. Everything
 * is borrowed from the catalog's resources. */
#ifndef GW_MODEL_CATALOG_EFFECTIVE_H
#define GW_MODEL_CATALOG_EFFECTIVE_H

#include "model/catalog/catalog.h"

/* Where a section came from, for `get route --effective` and explain. */
struct effective_origin {
    const struct resource *resource; /* Policy or Route or Cluster; NULL: built in */
    const struct resource *through;  /* whose list named the Policy; NULL: own section */
    bool is_mandatory;               /* that list is a Listener's mandatoryPolicies */
};

struct effective_section { /* of a stack */
    const void *section;   /* struct headers_policy etc. */
    struct effective_origin origin;
};
struct effective_stack {
    struct effective_section *items;
    size_t count, capacity;
};

/* Sections that replace each other. Each has a pointer, NULL if unset, and an origin. */
#define EFFECTIVE_SECTIONS(X)           \
    X(retry, struct retry_policy)       \
    X(hedge, struct hedge_policy)       \
    X(cors, struct cors_policy)         \
    X(compress, struct compress_policy) \
    X(auth, struct auth_policy)         \
    X(trace, struct sample_policy)      \
    X(access_log, struct sample_policy) \
    X(anomaly, struct anomaly_policy)   \
    POLICY_FILTER_SECTIONS(X)
#define EFFECTIVE_STACKS(X)                 \
    X(headers, struct headers_policy)       \
    X(rate_limit, struct rate_limit_policy) \
    X(in_flight, struct in_flight_policy)   \
    X(ban, struct ban_policy)               \
    X(addresses, struct addresses_policy)   \
    X(authorize, struct authorize_policy)

#define EFFECTIVE_RESPONSE_HEADER_TIMEOUT_MS 60000
#define EFFECTIVE_BODY_BYTES                 (10u << 20) /* without a Listener */

struct effective {
    /* In all of these, 0 means none. */
    uint64_t timeout_ms;
    uint64_t response_header_timeout_ms;
    uint64_t idle_ms, tunnel_idle_ms; /* `idle` sets both; their defaults differ */
    uint64_t tcp_keep_alive_ms;
    int importance;
    uint64_t body_bytes; /* 0: unlimited; the Listener's unless a Policy sets it */
    struct effective_origin timeout_origin, idle_origin, importance_origin,
        body_bytes_origin, response_header_timeout_origin, tcp_keep_alive_origin;
#define X(member, type) \
    const type *member; \
    struct effective_origin member##_origin;
    EFFECTIVE_SECTIONS(X)
#undef X
#define X(member, type) struct effective_stack member;
    EFFECTIVE_STACKS(X)
#undef X
};

/* Whether the section is the Route's own, or of a Policy that the Route names. */
static inline bool effective_is_from_route(struct effective_origin origin)
{
    const struct resource *owner =
        origin.through != NULL ? origin.through : origin.resource;

    return owner != NULL && owner->kind == KIND_ROUTE;
}

/* `listener` may be NULL (any listener), and `route` is NULL for a listener without
 * routes. Lists are allocated in `arena`. Returns false if out of memory. Missing
 * Policies are skipped, because catalog_check() rejects them. */
bool effective_policy(struct arena *arena, const struct catalog *catalog,
                      const struct resource *listener, const struct resource *route,
                      struct effective *ret_effective);
/* As JSON: {"timeout": {"value": "2s", "origin": "Policy/careful"}, ...}. */
void effective_emit(struct json_writer *writer, const struct effective *effective);

#endif
