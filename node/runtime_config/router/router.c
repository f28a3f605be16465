/* Route lookup and the host tables.
 *
 * The search goes from the most specific to the least. Hosts: exact, wildcards from the
 * longest, any. Paths within a host: exact, prefixes from the longest, regexes. Candidates
 * within a path: by priority, then methods, then number of conditions. The first match wins
 * at equal priority, so the search continues only where a higher priority is possible.
 *
 * Hosts are hashed with XXH3. The keys come from the configuration, so a client cannot
 * flood a bucket. */
#include "node/runtime_config/router/router_internal.h"

#include "base/hash.h"
#include "base/prefetch.h"
#include "base/table.h"

#include <stdlib.h>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

/* --- building ------------------------------------------------------------- */

struct route_bucket { /* the routes of a class while it is gathered */
    struct slice host;
    const struct router_route **routes;
    size_t count, capacity;
};

struct gather {
    struct cache_line_pool pool; /* of the router */
    struct arena scratch;
    struct table exact, wildcards; /* of buckets, by host */
    struct route_bucket any;
    uint32_t wildcard_labels;
};

static uint32_t count_labels(struct slice suffix) /* ".a.b": 2 */
{
    uint32_t count = 0;
    for (size_t i = 0; i < suffix.size; i++)
        count += suffix.data[i] == '.';
    return count;
}

static bool route_bucket_add(struct gather *gather, struct route_bucket *bucket,
                             const struct router_route *route)
{
    if (bucket->count > 0 && bucket->routes[bucket->count - 1] == route)
        return true; /* a host given twice */
    void *place =
        arena_grow(&gather->scratch, (void **)(void *)&bucket->routes, &bucket->count,
                   &bucket->capacity, sizeof(struct router_route *));
    if (place == NULL)
        return false;
    bucket->routes[bucket->count - 1] = route;
    return true;
}

/* The class is allocated next to its tree, to save TLB misses when there are many hosts. */
static struct host_class *class_new(struct gather *gather,
                                    const struct route_bucket *bucket)
{
    const struct slice host = bucket->host;
    struct host_class *class = cache_line_alloc(&gather->pool, sizeof *class + host.size);
    if (class == NULL)
        return NULL;
    char *text = (char *)(class + 1);
    if (host.size > 0)
        memcpy(text, host.data, host.size);
    class->host = slice_of(text, host.size);
    return radix_build(&gather->pool, class, bucket->routes, bucket->count) ? class : NULL;
}

static bool gather_host(struct gather *gather, struct slice host,
                        const struct router_route *route)
{
    bool is_wildcard = slice_starts_with(host, SLICE("*."));
    struct slice key = is_wildcard ? slice_from(host, 1) : host;
    struct table *table = is_wildcard ? &gather->wildcards : &gather->exact;
    struct route_bucket *bucket = table_get(table, key);

    if (bucket == NULL) {
        bucket = arena_zalloc(&gather->scratch, sizeof *bucket);
        if (bucket == NULL || !table_put(table, key, bucket))
            return false;
        bucket->host = key;
        if (is_wildcard && count_labels(key) > gather->wildcard_labels)
            gather->wildcard_labels = count_labels(key);
    }
    return route_bucket_add(gather, bucket, route);
}

static bool host_table_build(struct gather *gather, const struct table *buckets,
                             struct host_table *ret_table)
{
    size_t capacity = 8, position = 0;

    while (capacity < buckets->count * 2)
        capacity *= 2;
    struct host_slot *slots = cache_line_alloc(&gather->pool, capacity * sizeof *slots);
    if (slots == NULL)
        return false;
    *ret_table = (struct host_table){slots, capacity - 1, (uint32_t)buckets->count};
    for (struct table_slot *slot; (slot = table_next(buckets, &position)) != NULL;) {
        const struct host_class *class = class_new(gather, slot->value);
        if (class == NULL)
            return false;
        uint64_t hash = hash_stable(class->host);
        size_t at = hash & (capacity - 1);
        while (slots[at].class != NULL)
            at = (at + 1) & (capacity - 1);
        slots[at] = (struct host_slot){hash, class};
    }
    return true;
}

/* The route as it is listed under one of its hosts. NULL: out of memory. */
static const struct router_route *
route_for_host(struct gather *gather, const struct router_route *route, uint32_t host)
{
    if (route->spelling.respelled_hosts == NULL || !route->spelling.respelled_hosts[host])
        return route;
    struct router_route *copy = arena_alloc(gather->pool.arena, sizeof *copy);
    if (copy != NULL) {
        *copy = *route;
        copy->spelling.is_respelled = true;
    }
    return copy;
}

static bool gather_all(struct gather *gather, const struct router_route *routes,
                       size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct router_route *route = &routes[i];
        if (route->host_count == 0 && !route_bucket_add(gather, &gather->any, route))
            return false;
        for (uint32_t h = 0; h < route->host_count; h++) {
            const struct router_route *listed = route_for_host(gather, route, h);
            if (listed == NULL || !gather_host(gather, route->hosts[h], listed))
                return false;
        }
    }
    return true;
}

struct router *router_build(struct arena *arena, const struct router_route *routes,
                            size_t count)
{
    struct router *router = arena_zalloc(arena, sizeof *router);
    struct gather gather = {.pool = {.arena = arena}};
    bool built;

    arena_init(&gather.scratch, 64 * 1024, 0);
    table_init(&gather.exact);
    table_init(&gather.wildcards);
    built =
        router != NULL && gather_all(&gather, routes, count) &&
        host_table_build(&gather, &gather.exact, &router->exact) &&
        host_table_build(&gather, &gather.wildcards, &router->wildcards) &&
        (gather.any.count == 0 || (router->any = class_new(&gather, &gather.any)) != NULL);
    if (built)
        router->wildcard_labels = gather.wildcard_labels;
    table_deinit(&gather.exact);
    table_deinit(&gather.wildcards);
    arena_deinit(&gather.scratch);
    return built ? router : NULL;
}

struct router *router_change(const struct router *previous,
                             const struct router_changes *changes)
{
    const size_t old_count = previous == NULL ? 0 : previous->route_count;
    const size_t capacity = old_count + changes->added_count + 1;
    struct arena *arena = malloc(sizeof *arena);
    struct router *router = NULL;
    size_t count = 0;

    if (arena == NULL)
        return NULL;
    arena_init(arena, 0, 0);
    const struct router_route **routes = arena_alloc(arena, capacity * sizeof(void *));
    struct router_route *copies = arena_alloc(arena, capacity * sizeof *copies);
    if (routes != NULL && copies != NULL) {
        for (size_t i = 0; i < old_count; i++) {
            size_t at = 0;
            while (at < changes->removed_count &&
                   changes->removed[at] != previous->routes[i])
                at++;
            if (at == changes->removed_count)
                routes[count++] = previous->routes[i];
        }
        for (size_t i = 0; i < changes->added_count; i++)
            routes[count++] = changes->added[i];
        for (size_t i = 0; i < count; i++)
            copies[i] = *routes[i];
        router = router_build(arena, copies, count);
    }
    if (router == NULL) {
        arena_deinit(arena);
        free(arena);
        return NULL;
    }
    router->references = 1;
    router->arena = arena;
    router->routes = routes;
    router->route_count = count;
    return router;
}

struct router *router_ref(const struct router *router)
{
    struct router *shared = (struct router *)(uintptr_t)router;

    if (shared != NULL)
        shared->references++;
    return shared;
}

void router_unref(const struct router *router)
{
    struct router *shared = (struct router *)(uintptr_t)router;

    if (shared == NULL || --shared->references > 0)
        return;
    struct arena *arena = shared->arena;
    arena_deinit(arena);
    free(arena);
}

/* --- searching ------------------------------------------------------------ */

struct search {
    const struct route_query *query;
    uint32_t method; /* its bit */
    uint32_t allowed;
    int priority; /* of `found`; NOTHING_FOUND until there is a match */
    const struct plan *found;
};

/* A class, its name, and the first dozen nodes of its tree. */
#define CLASS_AHEAD_BYTES ((size_t)15 * ROUTER_LINE)
#define NOTHING_FOUND     INT16_MIN /* priorities are -1000 to 1000 */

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
    for (uint32_t i = 0; i < route->other_method_count; i++)
        if (slice_equal_nocase(route->other_methods[i], query->message->method_name))
            return true;
    return false;
}

static bool candidate_matches(struct search *search, const struct candidate *candidate)
{
    const struct condition *miss;
    bool takes_method = (candidate->methods & search->method) != 0;

    if (!candidate->is_conditional) {
        if (!takes_method)
            search->allowed |= candidate->methods;
        return takes_method;
    }
    if (!conditions_hold(&candidate->route->conditions, search->query, &miss))
        return false;
    if (takes_method && router_method_matches(candidate->route, search->query))
        return true;
    search->allowed |= candidate->methods;
    return false;
}

static inline void entry_search(struct search *search, const struct router_entry *entry)
{
    for (uint32_t i = 0; i < entry->count; i++) {
        const struct candidate *candidate = &entry->candidates[i];
        if (candidate->priority <= search->priority)
            return;
        if (candidate_matches(search, candidate)) {
            search->found = candidate->plans;
            search->priority = candidate->priority;
            return;
        }
    }
}

/* Compares all child bytes at once, because a loop would cause a branch misprediction at
 * every level. */
static inline unsigned inline_child(const struct radix_node *node, char byte)
{
#ifdef __SSE2__
    /* `bytes` ends the node, so this loads them and the four bytes before. */
    const char *end = node->bytes + BYTES_INLINE;
    __m128i bytes = _mm_loadu_si128((const __m128i *)(const void *)(end - 16));
    unsigned equal =
        (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(bytes, _mm_set1_epi8(byte)));
    equal >>= 16 - BYTES_INLINE;
    return (unsigned)__builtin_ctz(equal | 1u << 31);
#else
    unsigned at = 0;
    while (at < node->child_count && node->bytes[at] != byte)
        at++;
    return at;
#endif
}

static inline const struct radix_node *child_of(const struct radix_node *node, char byte)
{
    if (node->child_count <= BYTES_INLINE) {
        unsigned at = inline_child(node, byte);
        return at < node->child_count ? &node->children[at] : NULL;
    }
    const char *bytes = (const char *)node->children - far_bytes_size(node->child_count);
    const char *at = memchr(bytes, byte, node->child_count);
    return at == NULL ? NULL : &node->children[at - bytes];
}

static inline bool label_matches(const struct radix_node *node, const char *path,
                                 size_t size)
{
    size_t label_size = node->label_size;

    if (label_size == 0)
        return true;
    if (size < label_size)
        return false;
    return memcmp(path, label_size <= LABEL_INLINE ? node->label.text : node->label.far,
                  label_size) == 0;
}

/* Searches a matching prefix and the shorter ones that also match. */
static void prefix_search(struct search *search, const struct radix_node *node)
{
    if (node->only != NULL && node->only_is_last) {
        if (node->only_priority <= search->priority)
            return;
        if ((node->only_methods & search->method) != 0) {
            search->found = node->only;
            search->priority = node->only_priority;
            return;
        }
    }
    for (const struct router_entry *entry = node->ends->prefix;
         entry != NULL && entry->chain_priority > search->priority; entry = entry->up)
        entry_search(search, entry);
}

static void exact_search(struct search *search, const struct radix_node *node)
{
    if (node->only != NULL && !node->only_is_exact)
        return;
    if (node->only != NULL && node->only_priority > search->priority &&
        (node->only_methods & search->method) != 0) {
        search->found = node->only;
        search->priority = node->only_priority;
    } else if (node->ends->exact != NULL) {
        entry_search(search, node->ends->exact);
    }
}

static inline bool has_prefix(const struct radix_node *node)
{
    return node->only != NULL ? !node->only_is_exact
                              : node->ends != NULL && node->ends->prefix != NULL;
}

static void tree_search(struct search *search, const struct radix_node *node)
{
    const char *path = search->query->path.data;
    size_t size = search->query->path.size, at = 0;
    const struct radix_node *prefix = NULL;

    while (label_matches(node, path + at, size - at)) {
        at += node->label_size;
        if ((at == size || path[at] == '/' || (at > 0 && path[at - 1] == '/')) &&
            has_prefix(node))
            prefix = node;
        if (at == size) {
            if (node->ends != NULL)
                exact_search(search, node);
            break;
        }
        node = child_of(node, path[at++]);
        if (node == NULL)
            break;
    }
    if (prefix != NULL)
        prefix_search(search, prefix);
}

/* For a request that the regex route matches in normal form. */
static bool matches_as_written(const struct search *search,
                               const struct router_route *route)
{
    return !route->spelling.is_respelled &&
           (route->spelling.written_pattern == NULL ||
            pattern_match(route->spelling.written_pattern, search->query->path,
                          &search->query->state->regex) == PATTERN_MATCH);
}

/* Whether a matching regex route loses a tie to a later one (struct route_spelling). */
static bool loses_tie(struct search *search, const struct host_class *class, uint32_t index)
{
    const struct router_route *route = class->regexes[index].route;

    if (!route->spelling.is_respelled && route->spelling.written_pattern == NULL)
        return false;
    for (uint32_t i = index + 1; i < class->regex_count; i++) {
        const struct candidate *other = &class->regexes[i];
        if (radix_rank_compare(route, other->route) != 0)
            return false;
        if (slice_equal(route->spelling.normal_regex,
                        other->route->spelling.normal_regex) &&
            candidate_matches(search, other) && matches_as_written(search, other->route))
            return !matches_as_written(search, route);
    }
    return false;
}

static void class_search(struct search *search, const struct host_class *class)
{
    if (class->priority <= search->priority)
        return;
    if (class->has_tree)
        tree_search(search, &class->root);
    for (uint32_t i = 0; i < class->regex_count; i++) {
        const struct candidate *candidate = &class->regexes[i];
        if (candidate->priority <= search->priority)
            return;
        if (pattern_match(candidate->route->pattern, search->query->path,
                          &search->query->state->regex) != PATTERN_MATCH ||
            !candidate_matches(search, candidate) || loses_tie(search, class, i))
            continue;
        search->found = candidate->plans;
        search->priority = candidate->priority;
        return;
    }
}

static const struct host_class *host_find(const struct host_table *table, struct slice host)
{
    uint64_t hash = hash_stable(host);

    for (uint64_t at = hash & table->mask;; at = (at + 1) & table->mask) {
        const struct host_slot *slot = &table->slots[at];
        if (slot->class == NULL)
            return NULL;
        prefetch(slot->class, CLASS_AHEAD_BYTES);
        if (slot->hash == hash && slice_equal(slot->class->host, host))
            return slot->class;
    }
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
    while (count-- > 0) {
        const struct host_class *class =
            host_find(&router->wildcards, slice_from(host, dots[count]));
        if (class != NULL)
            class_search(search, class);
    }
}

void router_prefetch(const struct router *router, struct slice host)
{
    if (router->exact.count > 0 && host.size > 0)
        prefetch(&router->exact.slots[hash_stable(host) & router->exact.mask], 1);
}

static const struct plan *find(const struct router *router, const struct route_query *query,
                               uint32_t *ret_allowed)
{
    struct search search = {.query = query, .priority = NOTHING_FOUND};
    const struct host_class *class;

    search.method = 1u << method_of(query->message);
    if (router->exact.count > 0 && (class = host_find(&router->exact, query->host)) != NULL)
        class_search(&search, class);
    if (router->wildcards.count > 0)
        wildcard_search(&search, router, query->host);
    if (router->any != NULL)
        class_search(&search, router->any);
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
