/* The router: finds a request's route. A router never changes. router_change() derives a
 * new one, which shares all unchanged parts with the old one. Any thread.
 *
 * A route is listed under each of its hosts: an exact host, a wildcard suffix, or any host.
 * A host has a radix tree of exact and prefix paths, and a set of regex routes.
 *
 * Priority outranks everything, including host specificity. Each host and candidate records
 * its priority, so the search skips what cannot beat the current match. With equal
 * priorities a lookup costs one hash and one tree walk. At worst it walks one tree
 * of paths per host entry that covers the request's host (labels + 2). Regex routes, and
 * the routes of one path, are tried in order; route_index.h narrows them down first. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_ROUTER_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_ROUTER_H

#include "node/runtime_config/router/conditions.h"

struct plan;

enum route_path { ROUTE_PATH_EXACT, ROUTE_PATH_PREFIX, ROUTE_PATH_REGEX };

/* Stored format 6 matched some spellings as written, so that no request met them: a host
 * with a trailing dot, raw non-ASCII text in a path, a lower-case escape in a regex. It can
 * hold such a "respelled" route beside one with the same match in normal form. The latter
 * served the requests, so it wins the tie. */
struct route_spelling {
    const bool *respelled_hosts;           /* one for each host; NULL: none is */
    struct slice normal_regex;             /* regex routes with equal texts tie */
    const struct pattern *written_pattern; /* NULL: the regex is written in normal form */
    bool is_respelled;                     /* its path or prefix */
};

/* The parts of a match that few routes have. */
struct route_details {
    const struct slice *other_methods; /* those that have no bit of their own */
    uint32_t other_method_count;
    struct conditions_of_route conditions;
    struct route_spelling spelling;
};
extern const struct route_details router_no_details;

/* A route as the router needs it; outlives the router. */
struct router_route {
    struct slice name;
    const struct slice *hosts; /* lower case; "*.suffix"; none: any */
    uint32_t host_count;
    int16_t priority;
    uint8_t path_type; /* enum route_path */
    bool has_methods;
    bool is_conditional; /* has conditions or other methods */
    bool is_for_head;    /* lists HEAD but not GET, so it outranks a route for GET */
    uint32_t methods;    /* bits of enum http_method; all when none were given */
    struct slice path;   /* exact or prefix; text of the regex */
    const struct pattern *pattern;
    const struct route_details *details; /* never NULL */
    const struct plan *plans;            /* one for each class of listeners */
};

struct router;

/* Builds a router that lives as long as the arena, and is not passed to router_change() or
 * router_unref(). Borrows `routes`. Returns NULL when out of memory. */
struct router *router_build(struct arena *arena, const struct router_route *routes,
                            size_t count);

struct router_changes {
    const struct router_route *const *removed; /* as added earlier: the same addresses */
    const struct router_route *const *added;
    size_t removed_count, added_count;
};

/* Returns a new router with one reference, or NULL when out of memory. `previous` stays as
 * it is; NULL stands for an empty router. A router borrows its routes: each must stay
 * unchanged while a router that lists it is searched or changed. */
struct router *router_change(const struct router *previous,
                             const struct router_changes *changes);
/* Both accept NULL. Neither reads a route, so the routes may be freed first. */
struct router *router_ref(const struct router *router);
void router_unref(const struct router *router);

/* The plans of the route, or NULL. *ret_allowed: bits of the methods that routes
 * matching in all but the method would take; 0 when there is a route. If a regex has no
 * result, no route is found and query->state says why. */
const struct plan *router_find(const struct router *router, const struct route_query *query,
                               uint32_t *ret_allowed);

/* Prefetches the table slot of a host that is about to be looked up. */
void router_prefetch(const struct router *router, struct slice host);

/* Calls `visit` for each route whose hosts cover `host`, in no particular order and perhaps
 * more than once. Stops and returns false when `visit` returns false. */
bool router_visit_host(const struct router *router, struct slice host,
                       bool (*visit)(void *context, const struct router_route *route),
                       void *context);

/* These match a single route, without the router. */
bool router_host_matches(const struct router_route *route, struct slice host);
bool router_path_matches(const struct router_route *route, struct slice path,
                         struct match_state *state);
bool router_method_matches(const struct router_route *route,
                           const struct route_query *query);

/* Like http_method_of, in any case. */
enum http_method router_method_of(struct slice name);

#endif
