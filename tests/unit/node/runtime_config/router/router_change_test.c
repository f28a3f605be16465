/* Routers derived from one another: their results against a linear search, what they share,
 * and how many routes an index selects. */
#include "node/runtime_config/router/router.h"

#include "base/rng.h"
#include "node/runtime_config/router/radix.h"
#include "node/runtime_config/router/route_index.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define COUNT(array)    (sizeof(array) / sizeof((array)[0]))
#define PICK(rng, pool) slice_from_string((pool)[rng_below(rng, COUNT(pool))])

enum { ROUTES = 300, VERSIONS = 4, HOSTS_MAX = 3 };

/* One allocation, so that ASan sees a router that reads a freed route. */
struct owned_route {
    struct router_route route;
    struct route_details details;
    struct slice hosts[HOSTS_MAX];
    bool respelled_hosts[HOSTS_MAX];
    struct condition headers[2], query[2];
    char name[8], path[64];
    unsigned version_count;
};

struct version {
    struct router *router;
    struct owned_route *routes[ROUTES]; /* NULL: absent */
};

static const char *const hosts[] = {"a.x", "*.x", "a.b.x", "*.b.x", "b.x", "c.y"};
static const char *const request_hosts[] = {"a.x", "a.x", "a.b.x", "z.b.x", "b.x", "x", ""};
static const char *const segments[] = {"/a", "/ab", "/b", "/v1", "/", "/A", "/\xff"};
static const char *const names[] = {"x-a", "X-B", "x-a", "x-long-name", "x_a"};
static const char *const values[] = {"1", "2", "12", "a b", "", "\xff"};
static const char *const queries[] = {"", "x-a=1", "x%2Da=a+b&X-B=2", "x-a=2&&x-a=12",
                                      "x-a"};
/* The last has no result for a subject with "\xff". */
static const char *const regexes[] = {
    "^/a",    "^/ab/", "^/a/b$",   "^/v[0-9]+/a", "^/v[0-9]+/b", "(?i)^/a/a", "/b$",
    "^/ab?/", "1",     "^/b|/v1$", "^(/a)+/b",    "^/v1/.*/a$",  "^/A",       "(*UTF)^/b"};

static struct pattern *patterns[COUNT(regexes)];

static struct pattern *pick_pattern(struct rng *rng)
{
    return patterns[rng_below(rng, COUNT(regexes) - rng_chance(rng, 700))];
}

static struct slice random_path(struct rng *rng, uint64_t segments_max, char *out)
{
    size_t size = 0;

    for (uint64_t n = rng_between(rng, 1, segments_max); n-- > 0;) {
        const struct slice segment = PICK(rng, segments);
        memcpy(out + size, segment.data, segment.size);
        size += segment.size;
    }
    return slice_of(out, size);
}

static uint32_t random_conditions(struct rng *rng, struct condition *conditions,
                                  bool is_header)
{
    const uint32_t count = (uint32_t)rng_between(rng, 1, 2);

    for (uint32_t i = 0; i < count; i++) {
        conditions[i] = (struct condition){
            .type = rng_chance(rng, 750) ? CONDITION_EXACT : (uint8_t)rng_below(rng, 5),
            .name = slice_from_string(
                names[rng_below(rng, COUNT(names) - rng_chance(rng, 950))]),
            .text = PICK(rng, values),
            .pattern = pick_pattern(rng)};
        if (!is_header && conditions[i].type == CONDITION_PREFIX)
            conditions[i].type = CONDITION_EXACT;
    }
    return count;
}

/* With `is_dense`, the routes fall on few paths of one host, so that lists get long. */
static struct owned_route *random_route(struct rng *rng, bool is_dense)
{
    struct owned_route *owned = calloc(1, sizeof *owned);
    struct router_route *route = &owned->route;
    struct conditions_of_route *conditions = &owned->details.conditions;

    for (size_t i = 0; i < sizeof owned->name; i++)
        owned->name[i] = (char)('a' + rng_below(rng, 26));
    route->name = slice_of(owned->name, sizeof owned->name);
    route->plans = (const void *)owned; /* only compared */
    route->details = &owned->details;
    route->hosts = owned->hosts;
    route->host_count = (uint32_t)rng_below(rng, HOSTS_MAX + 1);
    for (uint32_t i = 0; i < route->host_count; i++) {
        owned->hosts[i] = is_dense ? SLICE("a.x") : PICK(rng, hosts);
        owned->respelled_hosts[i] = rng_chance(rng, 100);
    }
    owned->details.spelling.respelled_hosts = owned->respelled_hosts;
    route->priority = (int16_t)(rng_chance(rng, 800) ? 0 : rng_between(rng, 0, 4) - 2);
    route->path_type = (uint8_t)rng_below(rng, 3);
    if (route->path_type == ROUTE_PATH_REGEX) {
        route->pattern = pick_pattern(rng);
        route->path = owned->details.spelling.normal_regex = pattern_text(route->pattern);
        owned->details.spelling.written_pattern =
            rng_chance(rng, 200) ? pick_pattern(rng) : NULL;
    } else {
        route->path = is_dense ? SLICE("/a") : random_path(rng, 3, owned->path);
        owned->details.spelling.is_respelled = rng_chance(rng, 100);
    }
    route->has_methods = rng_chance(rng, 500);
    route->methods = route->has_methods ? 1u << rng_between(rng, 1, 4) : UINT32_MAX;
    route->is_for_head = route->methods == 1u << HTTP_METHOD_HEAD;
    conditions->headers = owned->headers;
    conditions->query = owned->query;
    if (rng_chance(rng, is_dense ? 950 : 400))
        conditions->header_count = random_conditions(rng, owned->headers, true);
    if (rng_chance(rng, 250))
        conditions->query_count = random_conditions(rng, owned->query, false);
    route->is_conditional = conditions->header_count + conditions->query_count > 0;
    return owned;
}

/* --- the reference: sorts all routes that cover the request, and tries each --- */

struct listing {
    const struct router_route *route;
    bool is_respelled;
    long order[7]; /* the lowest first */
};

enum { TIE_FIELDS = 5 }; /* regex routes tie if so many fields of `order` are equal */

static int listing_compare(const void *left, const void *right)
{
    const struct listing *a = left, *b = right;

    for (size_t i = 0; i < COUNT(a->order); i++)
        if (a->order[i] != b->order[i])
            return a->order[i] < b->order[i] ? -1 : 1;
    const int order = slice_compare(a->route->name, b->route->name);
    return order != 0 ? order : a->is_respelled - b->is_respelled;
}

static size_t list_routes(const struct version *version, const struct route_query *query,
                          struct listing *listings)
{
    size_t count = 0;

    for (size_t i = 0; i < ROUTES; i++) {
        if (version->routes[i] == NULL)
            continue;
        const struct router_route *route = &version->routes[i]->route;
        const bool is_regex = route->path_type == ROUTE_PATH_REGEX;
        if (!is_regex && !router_path_matches(route, query->path, NULL))
            continue;
        for (uint32_t h = 0; h == 0 || h < route->host_count; h++) {
            const struct router_route one = {.hosts = route->hosts + h,
                                             .host_count = route->host_count > 0};
            if (!router_host_matches(&one, query->host))
                continue;
            const bool is_respelled = route->details->spelling.is_respelled ||
                                      route->details->spelling.respelled_hosts[h];
            const long host = one.host_count == 0         ? 0
                              : one.hosts->data[0] == '*' ? (long)one.hosts->size
                                                          : 1000;
            const long path = is_regex ? 0
                              : route->path_type == ROUTE_PATH_EXACT
                                  ? 1000
                                  : (long)route->path.size;
            const long conditions = route->details->conditions.header_count +
                                    route->details->conditions.query_count;
            listings[count++] = (struct listing){
                route,
                is_respelled,
                {-host, -path, -route->priority, -route->has_methods, -conditions,
                 !is_regex && is_respelled, -route->is_for_head}};
        }
    }
    qsort(listings, count, sizeof *listings, listing_compare);
    return count;
}

static bool takes_request(const struct router_route *route, const struct route_query *query,
                          uint32_t *allowed)
{
    const struct condition *miss;

    if (!conditions_hold(&route->details->conditions, query, &miss))
        return false;
    *allowed |= route->methods;
    return router_method_matches(route, query);
}

static bool is_as_written(const struct listing *listing, const struct route_query *query)
{
    const struct pattern *written = listing->route->details->spelling.written_pattern;

    return !listing->is_respelled &&
           (written == NULL ||
            pattern_match(written, query->path, &query->state->regex) == PATTERN_MATCH);
}

static bool loses_tie(const struct listing *listing, const struct listing *end,
                      const struct route_query *query, uint32_t *allowed)
{
    if (listing->route->path_type != ROUTE_PATH_REGEX ||
        (!listing->is_respelled &&
         listing->route->details->spelling.written_pattern == NULL))
        return false;
    for (const struct listing *other = listing + 1;
         other < end &&
         memcmp(other->order, listing->order, TIE_FIELDS * sizeof(long)) == 0;
         other++)
        if (listing_compare(other, listing) != 0 &&
            other->route->pattern == listing->route->pattern &&
            takes_request(other->route, query, allowed) && is_as_written(other, query))
            return !is_as_written(listing, query);
    return false;
}

static const struct plan *linear_find(const struct version *version,
                                      const struct route_query *query,
                                      uint32_t *ret_allowed)
{
    static struct listing listings[ROUTES * HOSTS_MAX];
    const struct listing *end = listings + list_routes(version, query, listings);
    const struct router_route *best = NULL;

    *ret_allowed = 0;
    for (const struct listing *at = listings; at < end; at++)
        if ((best == NULL || at->route->priority > best->priority) &&
            router_path_matches(at->route, query->path, query->state) &&
            takes_request(at->route, query, ret_allowed) &&
            !loses_tie(at, end, query, ret_allowed))
            best = at->route;
    if (best != NULL || match_state_has_failed(query->state))
        *ret_allowed = 0;
    return best == NULL || match_state_has_failed(query->state) ? NULL : best->plans;
}

static bool mark_visited(void *context, const struct router_route *route)
{
    struct version *unvisited = context;

    for (size_t i = 0; i < ROUTES; i++)
        if ((const void *)unvisited->routes[i] == route)
            unvisited->routes[i] = NULL;
    return true;
}

static bool stop_visit(void *context, const struct router_route *route)
{
    (void)route;
    ++*(unsigned *)context;
    return false;
}

static void compare_visit(const struct version *version, struct slice host)
{
    struct version unvisited = *version;
    unsigned calls = 0;
    bool has_any = false;

    assert_true(router_visit_host(version->router, host, mark_visited, &unvisited));
    for (size_t i = 0; i < ROUTES; i++) {
        if (version->routes[i] == NULL)
            continue;
        assert_int_equal(unvisited.routes[i] == NULL,
                         router_host_matches(&version->routes[i]->route, host));
        has_any |= unvisited.routes[i] == NULL;
    }
    assert_int_equal(router_visit_host(version->router, host, stop_visit, &calls),
                     !has_any);
    assert_int_equal(calls, has_any);
}

struct outcomes {
    size_t found, other_method, failed, aliased;
};

static void compare_request(const struct version *version, struct rng *rng,
                            struct outcomes *outcomes)
{
    struct http_header headers[4];
    struct http_message message;
    struct match_state state = {0}, wanted_state = {0};
    uint32_t allowed, wanted_allowed;
    char path[64];

    message_init(&message, headers, COUNT(headers));
    message.method = (uint8_t)rng_between(rng, 1, 4);
    for (uint64_t n = rng_below(rng, COUNT(headers) + 1); n-- > 0;)
        message_add(&message, rng_chance(rng, 200) ? SLICE("X-A") : PICK(rng, names),
                    PICK(rng, values));
    struct route_query query = {.host = PICK(rng, request_hosts),
                                .path = random_path(rng, 4, path),
                                .query = PICK(rng, queries),
                                .message = &message,
                                .state = &state};
    const struct plan *found = router_find(version->router, &query, &allowed);
    query.state = &wanted_state;
    assert_ptr_equal(found, linear_find(version, &query, &wanted_allowed));
    assert_int_equal(allowed, wanted_allowed);
    assert_ptr_equal(state.regex.failed, wanted_state.regex.failed);
    assert_int_equal(state.aliased_count, wanted_state.aliased_count);
    outcomes->found += found != NULL;
    outcomes->other_method += allowed != 0;
    outcomes->failed += state.regex.failed != NULL;
    outcomes->aliased += state.aliased_count > 0;
}

/* Frees the routes before the router, which router.h allows. */
static void version_deinit(struct version *version)
{
    for (size_t i = 0; i < ROUTES; i++)
        if (version->routes[i] != NULL && --version->routes[i]->version_count == 0)
            free(version->routes[i]);
    router_unref(version->router);
}

/* Each route is changed with `change_permille`, and then is present with `fill_permille`.
 */
static struct version derive(const struct version *old, struct rng *rng, bool is_dense,
                             uint32_t change_permille, uint32_t fill_permille)
{
    const struct router_route *removed[ROUTES], *added[ROUTES];
    struct router_changes changes = {.removed = removed, .added = added};
    struct version next = *old;

    for (size_t i = 0; i < ROUTES; i++) {
        if (rng_chance(rng, change_permille)) {
            if (old->routes[i] != NULL)
                removed[changes.removed_count++] = &old->routes[i]->route;
            next.routes[i] =
                rng_chance(rng, fill_permille) ? random_route(rng, is_dense) : NULL;
            if (next.routes[i] != NULL)
                added[changes.added_count++] = &next.routes[i]->route;
        }
        if (next.routes[i] != NULL)
            next.routes[i]->version_count++;
    }
    next.router = router_change(old->router, &changes);
    assert_non_null(next.router);
    return next;
}

static void every_version_agrees_with_a_linear_search(void **state)
{
    (void)state;
    static const uint32_t change_permille[] = {5, 20, 200, 900},
                          fill_permille[] = {0, 50, 300, 1000};
    struct outcomes outcomes = {0};
    struct error err;
    struct rng rng;

    rng_init(&rng, 20);
    for (size_t i = 0; i < COUNT(regexes); i++)
        assert_int_equal(pattern_new(slice_from_string(regexes[i]), &patterns[i], &err),
                         GW_OK);
    for (int round = 0; round < 16; round++) {
        struct version versions[VERSIONS] = {{0}};
        for (int step = 0; step < 50; step++) {
            const struct version *old = &versions[rng_below(&rng, VERSIONS)];
            const uint32_t change = change_permille[rng_below(&rng, 4)];
            const struct version next =
                derive(old, &rng, round % 2, change, fill_permille[rng_below(&rng, 4)]);
            struct version *replaced = &versions[rng_below(&rng, VERSIONS)];
            version_deinit(replaced);
            *replaced = next;
            compare_visit(&next, PICK(&rng, request_hosts));
            for (size_t i = 0; i < (size_t)VERSIONS * 20; i++)
                if (versions[i % VERSIONS].router != NULL)
                    compare_request(&versions[i % VERSIONS], &rng, &outcomes);
        }
        for (size_t i = 0; i < VERSIONS; i++) {
            struct version empty = derive(&versions[i], &rng, false, 1000, 0);
            assert_null(empty.router->exact);
            assert_null(empty.router->wildcards);
            assert_null(empty.router->any);
            version_deinit(&empty);
            version_deinit(&versions[i]);
        }
    }
    for (size_t i = 0; i < COUNT(regexes); i++)
        pattern_free(patterns[i]);
    assert_true(outcomes.found > 1000 && outcomes.other_method > 100 &&
                outcomes.failed > 100 && outcomes.aliased > 100);
}

/* --- large sets ------------------------------------------------------------- */

enum { MANY = 3000 };

/* '#' stands for the route's number. NULL: the route has none. */
struct shape {
    const char *host, *prefix, *regex, *header, *parameter;
    const char *request_path;
};

struct large {
    struct arena arena;
    struct router_route routes[MANY];
    struct router *router;
};

static struct slice numbered(struct arena *arena, const char *format, size_t number)
{
    const char *mark = format == NULL ? NULL : strchr(format, '#');

    return mark == NULL ? slice_from_string(format)
                        : arena_printf(arena, "%.*s%zu%s", (int)(mark - format), format,
                                       number, mark + 1);
}

static struct large *large_new(const struct shape *shape)
{
    struct large *large = calloc(1, sizeof *large);
    static const struct router_route *added[MANY];
    struct arena *arena = &large->arena;
    struct error err;

    arena_init(arena, 0, 0);
    for (size_t i = 0; i < MANY; i++) {
        struct slice *host = arena_alloc(arena, sizeof *host);
        struct condition *conditions = arena_alloc(arena, 3 * sizeof *conditions);
        struct pattern *pattern = NULL;
        *host = numbered(arena, shape->host, i);
        conditions[0] =
            (struct condition){CONDITION_EXACT, 0, SLICE("x-env"), SLICE("prod")};
        conditions[1] = (struct condition){CONDITION_EXACT, 0, SLICE("x-tenant"),
                                           numbered(arena, shape->header, i)};
        conditions[2] = (struct condition){CONDITION_EXACT, 0, SLICE("t"),
                                           numbered(arena, shape->parameter, i)};
        if (shape->regex != NULL)
            assert_int_equal(pattern_new(numbered(arena, shape->regex, i), &pattern, &err),
                             GW_OK);
        struct route_details *details = arena_alloc(arena, sizeof *details);
        *details = (struct route_details){
            .conditions = {.headers = conditions,
                           .header_count = shape->header != NULL ? 2 : 0,
                           .query = conditions + 2,
                           .query_count = shape->parameter != NULL}};
        large->routes[i] = (struct router_route){
            .name = numbered(arena, "r#", i),
            .hosts = host,
            .host_count = shape->host != NULL,
            .path_type = pattern != NULL ? ROUTE_PATH_REGEX : ROUTE_PATH_PREFIX,
            .path = numbered(arena, shape->prefix, i),
            .pattern = pattern,
            .methods = UINT32_MAX,
            .is_conditional = shape->header != NULL || shape->parameter != NULL,
            .details = details,
            .plans = (const void *)conditions};
        added[i] = &large->routes[i];
    }
    large->router =
        router_change(NULL, &(struct router_changes){.added = added, .added_count = MANY});
    assert_non_null(large->router);
    return large;
}

static void large_free(struct large *large)
{
    router_unref(large->router);
    for (size_t i = 0; i < MANY; i++)
        pattern_free((struct pattern *)(uintptr_t)large->routes[i].pattern);
    arena_deinit(&large->arena);
    free(large);
}

static size_t count_unshared(const void *pointer)
{
    const struct router_part *part = pointer;
    const struct router *router = pointer;
    const struct host_page *page = pointer;
    const struct radix_node *node = pointer;
    const struct candidate_list *list = pointer;
    const struct route_index *index = pointer;
    size_t count = 1;

    if (part == NULL || part->references > 1)
        return 0;
    if (part->type == PART_ROUTER)
        count += count_unshared(router->exact) + count_unshared(router->wildcards) +
                 count_unshared(router->any);
    for (size_t i = 0; part->type == PART_HOST_PAGE && i < HOST_PAGE_SLOTS; i++)
        count += count_unshared(page->slots[i]);
    for (size_t i = 0; part->type == PART_RADIX_NODE && i < node->child_count; i++)
        count += count_unshared(radix_children(node)[i]);
    if (part->type == PART_RADIX_NODE && !node->has_only)
        count += count_unshared(node->values[0]) + count_unshared(node->values[1]);
    for (size_t i = 0; part->type == PART_LIST && list->is_branch && i < list->count; i++)
        count += count_unshared(list->items[i].child);
    for (size_t i = 0; part->type == PART_INDEX && i < INDEX_TREES; i++)
        count += count_unshared(index->trees[i]);
    if (part->type == PART_INDEX)
        count += count_unshared(index->all) + count_unshared(index->unkeyed);
    return count;
}

static const struct shape shapes[] = {
    {.host = "a.example", .prefix = "/svc#", .request_path = "/svc#/x"},
    {.host = "h#.example", .prefix = "/", .request_path = "/x"},
    {.regex = "^/api/v1/svc#/[0-9]+$", .request_path = "/api/v1/svc#/7"},
    {.regex = "^/api/v[0-9]+/svc#/", .request_path = "/api/v2/svc#/7"},
    {.regex = "(?i)/svc#\\.json$", .request_path = "/a/SVC#.json"},
    {.prefix = "/", .header = "t#", .request_path = "/x"},
    {.regex = "^/a/[0-9]+$", .header = "t#", .request_path = "/a/1"},
    {.prefix = "/", .parameter = "t#", .request_path = "/x"},
};

static void a_change_shares_all_but_a_few_parts(void **state)
{
    (void)state;
    for (size_t i = 0; i < COUNT(shapes); i++) {
        struct large *large = large_new(&shapes[i]);
        const struct router_route *old = &large->routes[MANY / 2], copy = *old;
        const struct router_route root = {.hosts = old->hosts,
                                          .details = &router_no_details,
                                          .host_count = old->host_count,
                                          .path_type = ROUTE_PATH_PREFIX,
                                          .path = SLICE("/"),
                                          .priority = 5};
        const struct router_route *added[] = {&copy, &root};
        assert_true(count_unshared(large->router) > MANY);
        struct router *next =
            router_change(large->router, &(struct router_changes){&old, added, 1, 2});
        assert_in_range(count_unshared(next), 2, 40);
        router_unref(next);
        large_free(large);
    }
}

static size_t count_selected(const struct router *router, const struct route_query *query)
{
    const struct radix_node *host = router->any, *paths = host->values[HOST_PATHS];
    struct route_cursor cursor;
    size_t count = 0;

    route_index_select(paths != NULL ? paths->values[ROUTE_PATH_PREFIX]
                                     : host->values[HOST_REGEXES],
                       query, &cursor);
    while (route_cursor_next(&cursor) != NULL)
        count++;
    return count;
}

static void a_request_tries_few_of_many_routes(void **state)
{
    (void)state;
    for (const struct shape *shape = shapes; shape < shapes + COUNT(shapes); shape++) {
        struct large *large = large_new(shape);
        for (size_t i = 0; i < MANY; i += 7) {
            struct http_header headers[2];
            struct http_message message;
            uint32_t allowed;
            message_init(&message, headers, COUNT(headers));
            message.method = HTTP_METHOD_GET;
            message_add(&message, SLICE("X-Env"), SLICE("prod"));
            message_add(&message, SLICE("X-Tenant"), numbered(&large->arena, "t#", i));
            const struct route_query query = {
                .host = numbered(&large->arena, shape->host, i),
                .path = numbered(&large->arena, shape->request_path, i),
                .query = numbered(&large->arena, "a=1&t=%74#", i),
                .message = &message};
            assert_ptr_equal(router_find(large->router, &query, &allowed),
                             large->routes[i].plans);
            if (shape->host == NULL)
                assert_in_range(count_selected(large->router, &query), 1, 3);
        }
        large_free(large);
    }
}

static void a_request_with_more_keys_than_a_cursor_holds_finds_its_route(void **state)
{
    (void)state;
    struct large *large = large_new(&(struct shape){.prefix = "/", .parameter = "#"});
    struct route_query query = {.path = SLICE("/"), .query = SLICE("t=1")};
    uint32_t allowed;

    for (size_t i = 0; i < ROUTE_CURSOR_LISTS; i++)
        query.query =
            arena_printf(&large->arena, "t=%zu&%.*s", 200 + i, SLICE_ARG(query.query));
    assert_ptr_equal(router_find(large->router, &query, &allowed), large->routes[1].plans);
    large_free(large);
}

static void an_index_does_not_hide_a_condition_without_a_result(void **state)
{
    (void)state;
    struct large *large = large_new(&(struct shape){.prefix = "/", .parameter = "#"});
    struct condition conditions[] = {{CONDITION_REGEX, 0, SLICE("a")},
                                     {CONDITION_EXACT, 0, SLICE("t"), SLICE("other")}};
    struct router_route first = large->routes[0];
    const struct router_route *added = &first;
    struct match_state match = {0};
    const struct route_query query = {
        .path = SLICE("/"), .query = SLICE("a=%FF&t=1"), .state = &match};
    struct pattern *pattern;
    struct error err;
    uint32_t allowed;

    assert_int_equal(pattern_new(SLICE("(*UTF)x"), &pattern, &err), GW_OK);
    conditions[0].pattern = pattern;
    const struct route_details details = {
        .conditions = {.query = conditions, .query_count = 2}};
    first.details = &details;
    struct router *router = router_change(
        large->router, &(struct router_changes){.added = &added, .added_count = 1});
    assert_null(router_find(router, &query, &allowed));
    assert_ptr_equal(match.regex.failed, pattern);
    router_unref(router);
    pattern_free(pattern);
    large_free(large);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_version_agrees_with_a_linear_search),
        cmocka_unit_test(a_change_shares_all_but_a_few_parts),
        cmocka_unit_test(a_request_tries_few_of_many_routes),
        cmocka_unit_test(a_request_with_more_keys_than_a_cursor_holds_finds_its_route),
        cmocka_unit_test(an_index_does_not_hide_a_condition_without_a_result),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
