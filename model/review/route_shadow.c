/* The index lists each Route by host and path, so the Routes that could cover another one
 * are found by one lookup per wildcard and path prefix.
 *
 * A new Route can also hide stored ones. The `subtrees` index has the candidates: the
 * Routes below its host and path. At priority 0 or less, only those with a regex or a
 * negative priority are candidates. */
#include "model/review/route_shadow.h"

#include "model/catalog/route_key.h"
#include "model/formats/match_form.h"
#include "model/review/review.h"

#include <stdlib.h>

/* Above this product of changed objects and index entries, only `doctor` finds the stored
 * Routes that a change hides. */
#define COMPARISONS_MAX 500000
/* Stepping over this many index entries costs as much as a seek. */
#define STEPS_PER_SEEK 16

/* --- whether one match includes another ------------------------------------ */

/* Of methods or Listeners. An empty list means "all", and GET includes HEAD. */
static bool includes(const struct slice *all, size_t all_count, const struct slice *some,
                     size_t some_count)
{
    size_t found = 0;

    for (size_t i = 0; i < some_count; i++)
        for (size_t j = 0; j < all_count; j++)
            if (slice_equal(some[i], all[j]) || (slice_equal(some[i], SLICE("HEAD")) &&
                                                 slice_equal(all[j], SLICE("GET")))) {
                found++;
                break;
            }
    return all_count == 0 || (some_count > 0 && found == some_count);
}

/* Whether each value that meets `narrow` meets `wide`. Query conditions have no prefix. */
static bool implies(const struct header_match *narrow, const struct header_match *wide)
{
    const bool is_exact = field_is_set(narrow, MATCH_EXACT);

    if (!slice_equal(narrow->name, wide->name) || narrow->present != wide->present)
        return false;
    if (field_is_set(wide, MATCH_EXACT))
        return is_exact && slice_equal(narrow->exact, wide->exact);
    if (field_is_set(wide, MATCH_REGEX))
        return field_is_set(narrow, MATCH_REGEX) && slice_equal(narrow->regex, wide->regex);
    return wide->prefix.size == 0 ||
           slice_starts_with(is_exact ? narrow->exact : narrow->prefix, wide->prefix);
}

/* Header conditions come first, then those of the query. */
static struct header_match condition_at(const struct route_match *match, size_t i)
{
    if (i < match->headers.count)
        return match->headers.items[i];
    const struct query_match *query = &match->query.items[i - match->headers.count];
    return (struct header_match){.set = query->set,
                                 .name = query->name,
                                 .exact = query->exact,
                                 .regex = query->regex,
                                 .present = query->present};
}

static bool includes_conditions(const struct route_match *wide,
                                const struct route_match *narrow)
{
    for (size_t i = 0; i < wide->headers.count + wide->query.count; i++) {
        const struct header_match wanted = condition_at(wide, i);
        const bool is_header = i < wide->headers.count;
        const size_t end = narrow->headers.count + (is_header ? 0 : narrow->query.count);
        bool is_implied = false;
        for (size_t j = is_header ? 0 : narrow->headers.count; j < end && !is_implied;
             j++) {
            const struct header_match given = condition_at(narrow, j);
            is_implied = implies(&given, &wanted);
        }
        if (!is_implied)
            return false;
    }
    return true;
}

/* Everything but the host and the path. */
static bool includes_rest(const struct route_match *wide, const struct route_match *narrow)
{
    return includes(wide->methods.items, wide->methods.count, narrow->methods.items,
                    narrow->methods.count) &&
           includes(wide->listeners.items, wide->listeners.count, narrow->listeners.items,
                    narrow->listeners.count) &&
           includes_conditions(wide, narrow);
}

/* --- searching -------------------------------------------------------------- */

struct search {
    struct review *review;
    const struct route_spec *route; /* that may be hidden */
    struct route_path path;
    struct slice segments, host;
};

/* A Route without `listeners` is not served by a Listener that passes TLS through. */
static bool passes_through(const struct search *search)
{
    const struct route_match *match = &search->route->match;

    for (size_t i = 0; i < match->listeners.count; i++) {
        const struct resource *listener =
            catalog_get(search->review->catalog, KIND_LISTENER, match->listeners.items[i]);
        if (listener != NULL && listener->listener->mode != LISTENER_HTTP)
            return true;
    }
    return false;
}

/* The first Route by name with this host and path that takes all requests of the searched
 * one. */
static const struct resource *find_at(const struct search *search, struct slice host,
                                      struct route_path path)
{
    const bool wins_tie = search->path.type == ROUTE_PATH_REGEX &&
                          path.type == ROUTE_PATH_PREFIX && slice_equal(host, search->host);
    const int64_t own = search->route->priority;
    const struct route_key_range range =
        route_key_path_range(host, path, wins_tie || own == INT64_MAX ? own : own + 1);
    struct cow_set_cursor cursor =
        cow_set_seek(&search->review->catalog->matches, range.first);
    const struct resource *found = NULL, *other;

    while ((other = cow_set_next_until(&cursor, range.last)) != NULL) {
        const struct route_spec *wide = other->route;
        if ((found == NULL || slice_compare(other->name, found->name) < 0) &&
            wide->priority + wins_tie > own && !other->has_holes &&
            includes_rest(&wide->match, &search->route->match) &&
            (wide->match.listeners.count > 0 || !passes_through(search)))
            found = other;
    }
    return found;
}

static const struct resource *find_for_host(const struct search *search, struct slice host)
{
    const struct resource *found =
        search->path.type == ROUTE_PATH_PREFIX ? NULL : find_at(search, host, search->path);
    const struct slice segments = search->segments;

    for (size_t end = segments.size; found == NULL && end > 0; end--) {
        const struct slice prefix = slice_sub(segments, 0, end);
        if (match_form_covers(prefix, segments))
            found = find_at(search, host, (struct route_path){ROUTE_PATH_PREFIX, prefix});
    }
    return found;
}

/* Whether the rest of `host` from `at` is the host itself, a wildcard above it, or "" for
 * any host. */
static bool starts_pattern(struct slice host, size_t at)
{
    return at == 0 || at == host.size || host.data[at] == '.';
}

static const struct resource *find_cover(const struct search *search)
{
    const struct slice host = search->host;
    const struct resource *found = NULL;

    for (size_t at = 0; found == NULL && at <= host.size; at++)
        if (starts_pattern(host, at))
            found = find_for_host(search, slice_from(host, at));
    return found;
}

/* If `route` is hidden on all its hosts, returns one of the Routes that hide it, preferably
 * `wanted`. Otherwise returns NULL. */
static const struct resource *find_shadow(struct review *review,
                                          const struct resource *route,
                                          const struct resource *wanted)
{
    const struct route_match *match = &route->route->match;
    struct search search = {review, route->route, route_key_path(review->scratch, match)};
    const struct resource *result = NULL;

    search.segments = route_key_segments(review->scratch, search.path);
    for (size_t i = 0; i < route_key_host_count(match); i++) {
        search.host = route_key_host_suffix(review->scratch, match, i);
        const struct resource *found =
            search.host.data == NULL || search.path.text.data == NULL ? NULL
                                                                      : find_cover(&search);
        if (found == NULL)
            return NULL;
        if (result == NULL || found == wanted)
            result = found;
    }
    return result;
}

const struct resource *route_shadow_find_for_path(struct review *review, size_t host,
                                                  struct slice path)
{
    struct route_spec lowest = *review->resource->route;
    const struct search search = {
        review,
        &lowest,
        {ROUTE_PATH_EXACT, path},
        path,
        route_key_host_suffix(review->scratch, &lowest.match, host)};

    lowest.priority = INT64_MIN;
    return search.host.data == NULL ? NULL : find_cover(&search);
}

static const char *hint_for(struct review *review, const struct resource *hidden,
                            const struct resource *shadow)
{
    return review_text(review, "give Route/%.*s a priority above %lld, or delete it",
                       SLICE_ARG(hidden->name), (long long)shadow->route->priority);
}

/* A cheap test that rules out most pairs: whether `hosts` has one that includes a host of
 * `narrow`. */
static bool shares_host(struct arena *arena, const struct table *hosts,
                        const struct route_match *narrow)
{
    for (size_t i = 0; i < route_key_host_count(narrow); i++) {
        const struct slice host = route_key_host_suffix(arena, narrow, i);
        for (size_t at = 0; at <= host.size; at++)
            if (starts_pattern(host, at) && table_get(hosts, slice_from(host, at)) != NULL)
                return true;
    }
    return false;
}

/* The stored Routes that the reviewed one may hide. */
struct candidates {
    struct review *review;
    const struct resource **items; /* in the scratch arena; with repetitions */
    size_t count, capacity;
    size_t entries_left; /* of the index, to be examined */
    bool has_failed;
};

/* Routes in the change are reviewed themselves. */
static void add_candidate(struct candidates *candidates, const struct resource *other)
{
    struct review *review = candidates->review;
    const struct route_spec *route = review->resource->route;

    if (other->route->priority > route->priority ||
        !includes_rest(&route->match, &other->route->match) ||
        change_find(review->change, KIND_ROUTE, other->name) != NULL)
        return;
    const struct resource **item =
        arena_grow(review->scratch, (void **)&candidates->items, &candidates->count,
                   &candidates->capacity, sizeof(const struct resource *));
    if (item != NULL)
        *item = other;
    candidates->has_failed |= item == NULL;
}

/* Each host has one run of entries in `subtree->paths`. Long gaps are skipped by a seek. */
static void add_subtree(struct candidates *candidates,
                        const struct route_key_subtree *subtree, uint64_t tier)
{
    const struct cow_set *index = &candidates->review->catalog->subtrees;
    const uint64_t last = tier | subtree->hosts.last;
    struct cow_set_cursor cursor =
        cow_set_seek(index, tier | subtree->hosts.first | subtree->paths.first);
    unsigned steps = 0;
    uint64_t order;

    for (; candidates->entries_left > 0 && cow_set_peek(&cursor, &order) && order <= last;
         candidates->entries_left--) {
        const uint64_t path = order & ROUTE_KEY_PATH_MASK;
        if (path >= subtree->paths.first && path <= subtree->paths.last) {
            add_candidate(candidates, cow_set_next(&cursor));
        } else if (++steps % STEPS_PER_SEEK != 0) {
            cow_set_next(&cursor);
        } else if (path < subtree->paths.first) {
            cursor = cow_set_seek(index, order - path + subtree->paths.first);
        } else if ((order | ROUTE_KEY_PATH_MASK) < last) {
            cursor = cow_set_seek(index,
                                  (order | ROUTE_KEY_PATH_MASK) + 1 + subtree->paths.first);
        } else {
            break;
        }
    }
}

static int compare_names(const void *a, const void *b)
{
    return slice_compare((*(const struct resource *const *)a)->name,
                         (*(const struct resource *const *)b)->name);
}

static void review_stored_routes(struct review *review)
{
    const struct resource *route = review->resource;
    const struct route_match *match = &route->route->match;
    const struct route_path path = route_key_path(review->scratch, match);
    struct candidates candidates = {.review = review,
                                    .entries_left = COMPARISONS_MAX / review->change->count,
                                    .has_failed = path.text.data == NULL};
    struct table hosts;

    table_init(&hosts);
    for (size_t i = 0; i < route_key_host_count(match) && !candidates.has_failed; i++) {
        const struct slice host = route_key_host_suffix(review->scratch, match, i);
        const struct route_key_subtree subtree =
            route_key_subtree(review->scratch, host, path);
        candidates.has_failed = !table_put(&hosts, host, review);
        add_subtree(&candidates, &subtree, ROUTE_KEY_OUTRANKABLE);
        if (route->route->priority > 0)
            add_subtree(&candidates, &subtree, 0);
    }
    if (candidates.has_failed)
        review_error(review, "spec.match.hosts", "no_memory", NULL, "out of memory");
    if (candidates.count > 1)
        qsort((void *)candidates.items, candidates.count, sizeof(const struct resource *),
              compare_names);
    for (size_t i = 0; i < candidates.count; i++) {
        const struct resource *other = candidates.items[i];
        if ((i == 0 || other != candidates.items[i - 1]) &&
            shares_host(review->scratch, &hosts, &other->route->match) &&
            find_shadow(review, other, route) == route)
            review_warning(
                review, "spec.match", "shadowed_route", hint_for(review, other, route),
                "shadows Route/%.*s, which then gets no requests", SLICE_ARG(other->name));
    }
    table_deinit(&hosts);
}

void review_shadowed_routes(struct review *review)
{
    const struct resource *route = review->resource;

    if (route->kind != KIND_ROUTE)
        return;
    const struct resource *shadow = find_shadow(review, route, NULL);
    if (shadow != NULL)
        review_warning(
            review, "spec.match", "shadowed_route", hint_for(review, route, shadow),
            "gets no requests, because Route/%.*s shadows it%s", SLICE_ARG(shadow->name),
            shadow->route->priority == route->route->priority
                ? ": at equal priority, a prefix or no path outranks a regex"
                : " with a higher priority");
    if (review->change != NULL)
        review_stored_routes(review);
}
