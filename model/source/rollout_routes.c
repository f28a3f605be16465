/* Overlap is determined by host and path alone, and a regex overlaps every path. That can
 * only add edges. */
#include "model/source/rollout_routes.h"

#include "model/formats/match_form.h"

#include <stdlib.h>

#define PAIRS_MAX 500000000 /* some seconds */

enum path_rank { RANK_REGEX, RANK_PREFIX, RANK_EXACT };

struct linking {
    const struct rollout_routes *routes;
    struct dependency_graph *graph;
    size_t pairs;
};

static size_t host_rank(struct slice host)
{
    return host.size == 0 || host.data[0] == '*' ? host.size : SIZE_MAX;
}

void rollout_routes_add(struct rollout_routes *routes, const struct resource *route,
                        uint32_t node, enum route_step step, bool is_protected)
{
    const struct route_match *match = &route->route->match;
    struct route_match_step entry = {.route = route,
                                     .host = SLICE(""),
                                     .path = SLICE(""),
                                     .node = node,
                                     .step = (uint8_t)step,
                                     .path_rank = RANK_PREFIX,
                                     .is_protected = is_protected};

    if (match->path != NULL && match->path->regex.size > 0) {
        entry.path_rank = RANK_REGEX;
    } else if (match->path != NULL && match->path->exact.size > 0) {
        entry.path_rank = RANK_EXACT;
        entry.path = match_form_path(routes->arena, match->path->exact);
    } else if (match->path != NULL && match->path->prefix.size > 0) {
        entry.path = match_form_path(routes->arena, match->path->prefix);
    }
    while (slice_ends_with(entry.path, SLICE("/")))
        entry.path.size--;
    for (size_t i = 0; i == 0 || i < match->hosts.count; i++) {
        const size_t previous_rank = host_rank(entry.host);
        struct route_match_step *item =
            arena_grow(routes->arena, (void **)&routes->items, &routes->count,
                       &routes->capacity, sizeof *item);
        if (match->hosts.count > 0)
            entry.host = match_form_host(routes->arena, match->hosts.items[i]);
        routes->failed |=
            item == NULL || entry.host.data == NULL || entry.path.data == NULL;
        routes->has_mixed_hosts |= i > 0 && host_rank(entry.host) != previous_rank;
        if (item != NULL)
            *item = entry;
    }
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* "/a/" outranks "/a", although both are kept without the slash. */
static bool has_trailing_slash(const struct route_match_step *step)
{
    return step->path.size > 0 &&
           slice_ends_with(step->route->route->match.path->prefix, SLICE("/"));
}

/* The router's precedence (node/runtime_config/router/router.c). 0: the two may tie. */
static int compare_ranks(const struct route_match_step *a, const struct route_match_step *b)
{
    const struct route_spec *x = a->route->route, *y = b->route->route;
    int order = (x->priority > y->priority) - (x->priority < y->priority);

    if (order == 0)
        order = compare_numbers(host_rank(a->host), host_rank(b->host));
    if (order == 0)
        order = compare_numbers(a->path_rank, b->path_rank);
    if (order == 0)
        order = compare_numbers(a->path.size, b->path.size);
    if (order == 0)
        order = compare_numbers(has_trailing_slash(a), has_trailing_slash(b));
    if (order == 0)
        order = compare_numbers(x->match.methods.count > 0, y->match.methods.count > 0);
    if (order == 0)
        order = compare_numbers(x->match.headers.count + x->match.query.count,
                                y->match.headers.count + y->match.query.count);
    return order;
}

/* For qsort: the highest precedence first. */
static int compare_precedence(const void *a, const void *b)
{
    const struct route_match_step *x = a, *y = b;
    const int order = compare_ranks(y, x);

    return order != 0 ? order : slice_compare(x->route->name, y->route->name);
}

static int compare_places(const void *a, const void *b)
{
    const struct route_match_step *x = a, *y = b;
    const int order = slice_compare(x->host, y->host);

    return order != 0 ? order : slice_compare(x->path, y->path);
}

size_t rollout_routes_list(struct rollout_routes *routes, enum route_step step,
                           uint32_t *out)
{
    size_t count = 0;

    if (routes->count > 1)
        qsort(routes->items, routes->count, sizeof *routes->items, compare_precedence);
    for (size_t i = 0; i < routes->count; i++) {
        const size_t at = step == ROUTE_STEP_REMOVE ? routes->count - 1 - i : i;
        if (routes->items[at].step == step)
            out[count++] = routes->items[at].node;
    }
    return count;
}

static bool must_follow(const struct route_match_step *step,
                        const struct route_match_step *other)
{
    const bool is_outranked = compare_precedence(other, step) < 0;

    switch (step->step) {
    case ROUTE_STEP_ADD:
        if (other->step == ROUTE_STEP_REMOVE) /* two Routes that tie cannot both exist */
            return compare_ranks(step, other) == 0 &&
                   (step->path_rank != RANK_REGEX ||
                    slice_equal(step->route->route->match.path->regex,
                                other->route->route->match.path->regex));
        return other->step == ROUTE_STEP_ADD && is_outranked && other->is_protected;
    case ROUTE_STEP_CHANGE:
        return other->step == ROUTE_STEP_ADD && is_outranked;
    case ROUTE_STEP_CHANGE_SHARED:
        return other->step == ROUTE_STEP_ADD && is_outranked && other->is_protected;
    case ROUTE_STEP_REMOVE:
        return other->step == ROUTE_STEP_ADD || !is_outranked;
    default:
        return false;
    }
}

/* The index of the first item that is not before this host and path. */
static size_t seek(const struct rollout_routes *routes, struct slice host,
                   struct slice path)
{
    const struct route_match_step key = {.host = host, .path = path};
    size_t low = 0, high = routes->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (compare_places(&routes->items[middle], &key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Links `step` with the matches of `host` whose path is `path`, or starts with it. */
static void link_range(struct linking *linking, const struct route_match_step *step,
                       struct slice host, struct slice path, bool is_prefix)
{
    const struct rollout_routes *routes = linking->routes;

    for (size_t i = seek(routes, host, path); i < routes->count; i++) {
        const struct route_match_step *other = &routes->items[i];
        if (!slice_equal(other->host, host) ||
            !(is_prefix ? slice_starts_with(other->path, path)
                        : slice_equal(other->path, path)))
            return;
        linking->pairs++;
        if (must_follow(step, other))
            dependency_graph_need(linking->graph, step->node, other->node);
        if (must_follow(other, step))
            dependency_graph_need(linking->graph, other->node, step->node);
    }
}

/* `below` is the step's path with a slash. It is empty where the longer paths find this
 * step by themselves. */
static void link_host(struct linking *linking, const struct route_match_step *step,
                      struct slice host, struct slice below)
{
    for (size_t size = 0; size <= step->path.size; size++)
        if (size == step->path.size || step->path.data[size] == '/')
            link_range(linking, step, host, slice_sub(step->path, 0, size), false);
    if (below.size > 0)
        link_range(linking, step, host, below, true);
}

bool rollout_routes_link(struct rollout_routes *routes, struct dependency_graph *graph)
{
    struct linking linking = {.routes = routes, .graph = graph};
    struct buffer below, wildcard;

    if (routes->count > 1)
        qsort(routes->items, routes->count, sizeof *routes->items, compare_places);
    buffer_init(&below, 0);
    buffer_init(&wildcard, 0);
    /* Each match looks at its own host and at the more general ones. */
    for (size_t i = 0; i < routes->count && linking.pairs < PAIRS_MAX; i++) {
        const struct route_match_step *step = &routes->items[i];
        link_host(&linking, step, step->host, SLICE(""));
        if (step->host.size == 0)
            continue;
        below.size = 0;
        buffer_printf(&below, "%.*s/", SLICE_ARG(step->path));
        link_host(&linking, step, SLICE(""), buffer_slice(&below));
        for (size_t at = step->host.data[0] == '*' ? 2 : 0; at < step->host.size; at++) {
            if (step->host.data[at] != '.')
                continue;
            wildcard.size = 0;
            buffer_printf(&wildcard, "*%.*s", SLICE_ARG(slice_from(step->host, at)));
            link_host(&linking, step, buffer_slice(&wildcard), buffer_slice(&below));
        }
    }
    routes->failed |= below.failed || wildcard.failed;
    buffer_deinit(&below);
    buffer_deinit(&wildcard);
    return linking.pairs < PAIRS_MAX && !graph->edges.failed;
}
