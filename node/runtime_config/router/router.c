/* Route lookup.
 *
 * The search goes from the most specific to the least. Hosts: exact, wildcards from the
 * longest, any. Paths within a host: exact, prefixes from the longest, regexes. Candidates
 * within a path: by priority, then methods, then number of conditions. The first match wins
 * at equal priority, so the search continues only where a higher priority is possible. */
#include "node/runtime_config/router/router.h"

#include "base/hash.h"
#include "base/prefetch.h"
#include "node/runtime_config/router/radix.h"
#include "node/runtime_config/router/route_index.h"

const struct route_details router_no_details;

struct search {
    const struct route_query *query;
    uint32_t method; /* its bit */
    uint32_t allowed;
    int priority; /* of `found`; NOTHING_FOUND until there is a match */
    const struct plan *found;
};

/* A host and the first nodes of its paths, which a large change allocates together. */
#define HOST_AHEAD_BYTES ((size_t)14 * GW_CACHE_LINE)
#define NOTHING_FOUND    INT16_MIN /* priorities are -1000 to 1000 */

enum http_method router_method_of(struct slice name)
{
    for (unsigned i = HTTP_METHOD_OTHER + 1; i < HTTP_METHOD_COUNT; i++)
        if (slice_equal_nocase(name, http_method_name((enum http_method)i)))
            return (enum http_method)i;
    return HTTP_METHOD_OTHER;
}

static inline unsigned method_of(const struct http_message *message)
{
    if (message == NULL)
        return HTTP_METHOD_GET;
    return message->method != HTTP_METHOD_OTHER ? message->method
                                                : router_method_of(message->method_name);
}

bool router_method_matches(const struct router_route *route,
                           const struct route_query *query)
{
    const unsigned method = method_of(query->message);

    if ((route->methods & 1u << method) == 0)
        return false;
    if (method != HTTP_METHOD_OTHER || !route->has_methods)
        return true;
    for (uint32_t i = 0; i < route->details->other_method_count; i++)
        if (slice_equal_nocase(route->details->other_methods[i],
                               query->message->method_name))
            return true;
    return false;
}

static inline bool candidate_matches(struct search *search,
                                     const struct candidate *candidate)
{
    const struct condition *miss;
    bool takes_method = (candidate->methods & search->method) != 0;

    if (!candidate->is_conditional) {
        if (!takes_method)
            search->allowed |= candidate->methods;
        return takes_method;
    }
    if (!conditions_hold(&candidate->route->details->conditions, search->query, &miss))
        return false;
    if (takes_method && router_method_matches(candidate->route, search->query))
        return true;
    search->allowed |= candidate->methods;
    return false;
}

static inline void accept_candidate(struct search *search,
                                    const struct candidate *candidate)
{
    search->found = candidate->plans;
    search->priority = candidate->priority;
}

/* For a request that the regex route matches in normal form. */
static bool matches_as_written(const struct search *search,
                               const struct candidate *candidate)
{
    const struct pattern *written = candidate->route->details->spelling.written_pattern;

    return !candidate->is_respelled &&
           (written == NULL ||
            pattern_match(written, search->query->path, &search->query->state->regex) ==
                PATTERN_MATCH);
}

/* Whether a matching regex route loses a tie to a later one (struct route_spelling). */
static bool loses_tie(struct search *search, const struct candidate *candidate,
                      const struct route_cursor *cursor)
{
    const struct route_spelling *spelling = &candidate->route->details->spelling;
    const struct candidate *other;

    if (!candidate->is_respelled && spelling->written_pattern == NULL)
        return false;
    struct route_cursor later = *cursor;
    while ((other = route_cursor_next(&later)) != NULL &&
           candidate_rank_compare(candidate, other) == 0)
        if (slice_equal(spelling->normal_regex,
                        other->route->details->spelling.normal_regex) &&
            candidate_matches(search, other) && matches_as_written(search, other))
            return !matches_as_written(search, candidate);
    return false;
}

/* Searches an index, or a list of regex routes. Inlined, it would slow down the common
 * case. */
__attribute__((noinline)) static void cursor_search(struct search *search,
                                                    const struct router_part *set)
{
    const struct route_query *query = search->query;
    const struct candidate *candidate;
    struct route_cursor cursor;

    if (set->type == PART_INDEX)
        route_index_select((const void *)set, query, &cursor);
    else
        route_cursor_init(&cursor, (const void *)set);
    while ((candidate = route_cursor_next(&cursor)) != NULL &&
           candidate->priority > search->priority) {
        const bool is_regex = candidate->path_type == ROUTE_PATH_REGEX;
        if (is_regex && pattern_match(candidate->route->pattern, query->path,
                                      &query->state->regex) != PATTERN_MATCH)
            continue;
        if (candidate_matches(search, candidate) &&
            !(is_regex && loses_tie(search, candidate, &cursor))) {
            accept_candidate(search, candidate);
            return;
        }
    }
}

static inline bool has_routes(const struct radix_node *node, enum route_path type)
{
    return node->has_only ? node->only.path_type == type : node->values[type] != NULL;
}

/* Searches the exact or the prefix routes of a node that has some. */
static inline void path_search(struct search *search, const struct radix_node *node,
                               enum route_path type)
{
    const struct candidate *candidate = &node->only, *end = candidate + 1;

    if (node->has_only && !candidate->is_conditional &&
        (candidate->methods & search->method) != 0) {
        if (candidate->priority > search->priority)
            accept_candidate(search, candidate);
        return;
    }
    if (!node->has_only) {
        const struct router_part *set = node->values[type];
        if (set->type == PART_INDEX) {
            cursor_search(search, set);
            return;
        }
        const struct candidate_list *list = node->values[type]; /* a single leaf */
        candidate = list->items;
        end = candidate + list->count;
    }
    for (; candidate < end && candidate->priority > search->priority; candidate++) {
        if (candidate_matches(search, candidate)) {
            accept_candidate(search, candidate);
            return;
        }
    }
}

/* The first `at` bytes of the path lead to the node and through its label. Longer prefixes
 * come first, so the search recurses at each further prefix that matches. */
static inline void tree_search(struct search *search, const struct radix_node *node,
                               size_t at)
{
    const char *path = search->query->path.data;
    const size_t size = search->query->path.size;
    const struct radix_node *prefix = NULL;

    for (;;) {
        if (has_routes(node, ROUTE_PATH_PREFIX) &&
            (at == size || path[at] == '/' || (at > 0 && path[at - 1] == '/'))) {
            if (prefix != NULL) {
                tree_search(search, node, at);
                break;
            }
            prefix = node;
        }
        if (at == size) {
            if (has_routes(node, ROUTE_PATH_EXACT))
                path_search(search, node, ROUTE_PATH_EXACT);
            break;
        }
        node = radix_child(node, path[at++]);
        if (node == NULL || !radix_label_matches(node, path + at, size - at))
            break;
        at += node->label_size;
    }
    if (prefix != NULL)
        path_search(search, prefix, ROUTE_PATH_PREFIX);
}

/* `host` may be NULL, or a node that only joins other hosts. */
static inline void host_search(struct search *search, const struct radix_node *host)
{
    const struct slice path = search->query->path;

    if (host == NULL || host->priority <= search->priority)
        return;
    const struct radix_node *paths = host->values[HOST_PATHS];
    if (paths != NULL && radix_label_matches(paths, path.data, path.size))
        tree_search(search, paths, paths->label_size);
    if (host->values[HOST_REGEXES] != NULL && host->priority > search->priority)
        cursor_search(search, host->values[HOST_REGEXES]);
}

/* Returns NULL if the slot's page does not exist. */
static inline void *const *host_slot(const struct host_page *table, struct slice host)
{
    const uint64_t hash = hash_stable(host);
    const struct host_page *page = table->slots[hash % HOST_PAGE_SLOTS];

    return page == NULL ? NULL : &page->slots[hash / HOST_PAGE_SLOTS % HOST_PAGE_SLOTS];
}

static inline const struct radix_node *host_find(const struct host_page *table,
                                                 struct slice host)
{
    void *const *slot = host.size == 0 ? NULL : host_slot(table, host);

    if (slot == NULL)
        return NULL;
    if (table->count == HOST_PAGE_SLOTS) /* so many hosts are not all in the cache */
        prefetch(*slot, HOST_AHEAD_BYTES);
    return radix_find(*slot, host);
}

/* "a.b.c": ".b.c", then ".c"; only as many labels as some wildcard has. */
static void wildcard_search(struct search *search, const struct router *router,
                            struct slice host)
{
    size_t dots[128];
    uint32_t count = 0;

    for (size_t i = host.size; i-- > 1 && count < router->wildcard_labels &&
                               count < sizeof dots / sizeof dots[0];)
        if (host.data[i] == '.')
            dots[count++] = i;
    while (count-- > 0)
        host_search(search, host_find(router->wildcards, slice_from(host, dots[count])));
}

void router_prefetch(const struct router *router, struct slice host)
{
    if (router->exact != NULL && host.size > 0)
        prefetch(host_slot(router->exact, host), 1);
}

static const struct plan *find(const struct router *router, const struct route_query *query,
                               uint32_t *ret_allowed)
{
    struct search search = {.query = query, .priority = NOTHING_FOUND};

    search.method = 1u << method_of(query->message);
    if (router->exact != NULL)
        host_search(&search, host_find(router->exact, query->host));
    if (router->wildcards != NULL)
        wildcard_search(&search, router, query->host);
    host_search(&search, router->any);
    if (match_state_has_failed(query->state)) {
        *ret_allowed = 0;
        return NULL;
    }
    *ret_allowed = search.found != NULL ? 0 : search.allowed;
    return search.found;
}

const struct plan *router_find(const struct router *router, const struct route_query *query,
                               uint32_t *ret_allowed)
{
    if (query->state != NULL)
        return find(router, query, ret_allowed);
    struct match_state state = {0};
    struct route_query with_state = *query;
    with_state.state = &state;
    return find(router, &with_state, ret_allowed);
}

/* --- visiting the routes of a host --- */

struct visitor {
    bool (*visit)(void *context, const struct router_route *route);
    void *context;
};

/* `part` is NULL, a set, or a node of a host or of a path. */
static bool visit_part(const struct visitor *visitor, const void *part, bool is_host)
{
    const struct radix_node *node = part;
    const struct candidate_list *list = part;

    if (part == NULL)
        return true;
    switch (((const struct router_part *)part)->type) {
    case PART_INDEX:
        return visit_part(visitor, ((const struct route_index *)part)->all, false);
    case PART_LIST:
        for (uint32_t i = 0; i < list->count; i++)
            if (!(list->is_branch ? visit_part(visitor, list->items[i].child, false)
                                  : visitor->visit(visitor->context, list->items[i].route)))
                return false;
        return true;
    default:
        /* The children of a host are other hosts. */
        for (uint32_t i = 0; !is_host && i < node->child_count; i++)
            if (!visit_part(visitor, radix_children(node)[i], false))
                return false;
        return node->has_only ? visitor->visit(visitor->context, node->only.route)
                              : visit_part(visitor, node->values[1], false) &&
                                    visit_part(visitor, node->values[0], false);
    }
}

bool router_visit_host(const struct router *router, struct slice host,
                       bool (*visit)(void *context, const struct router_route *route),
                       void *context)
{
    const struct visitor visitor = {visit, context};
    uint32_t labels = 0;

    if (router->exact != NULL &&
        !visit_part(&visitor, host_find(router->exact, host), true))
        return false;
    for (size_t i = host.size;
         router->wildcards != NULL && i-- > 1 && labels < router->wildcard_labels;) {
        if (host.data[i] != '.')
            continue;
        labels++;
        if (!visit_part(&visitor, host_find(router->wildcards, slice_from(host, i)), true))
            return false;
    }
    return visit_part(&visitor, router->any, true);
}

/* --- matching a single route --- */

bool router_host_matches(const struct router_route *route, struct slice host)
{
    for (uint32_t i = 0; i < route->host_count; i++) {
        struct slice wanted = route->hosts[i];
        if (slice_starts_with(wanted, SLICE("*."))) {
            struct slice suffix = slice_from(wanted, 1);
            if (host.size > suffix.size && slice_ends_with(host, suffix))
                return true;
        } else if (slice_equal(wanted, host)) {
            return true;
        }
    }
    return route->host_count == 0;
}

bool router_path_matches(const struct router_route *route, struct slice path,
                         struct match_state *state)
{
    switch (route->path_type) {
    case ROUTE_PATH_EXACT:
        return slice_equal(route->path, path);
    case ROUTE_PATH_PREFIX:
        return slice_starts_with(path, route->path) &&
               (path.size == route->path.size || path.data[route->path.size] == '/' ||
                route->path.data[route->path.size - 1] == '/');
    default:
        return pattern_match(route->pattern, path, match_state_budget(state)) ==
               PATTERN_MATCH;
    }
}
