/* Each route is in one bucket per (priority, host, path, number of conditions), and only
 * routes in the same bucket are compared. Without a catalog index, one pass sorts all
 * routes into buckets. With it, only the buckets of changed routes are examined, and
 * ties are reported in the same order. The index also leaves out the routes of a bucket
 * that differ in the exact value of a header or query parameter. */
#include "model/review/route_clash.h"

#include "base/buffer.h"
#include "model/catalog/route_key.h"
#include "model/formats/match_form.h"
#include "model/formats/name_list.h"
#include "model/review/review.h"

#include <stdio.h>
#include <stdlib.h>

#define OVERLAP_SIZE_MAX 600 /* of the description of a request in a message */

#define HINT_OVERLAP                                                                       \
    "give the Route that should get such a request a higher priority, or add a condition " \
    "that excludes it, such as {name: NAME, present: false}"

struct entry {
    const struct resource *route;
    const struct entry *next;
    bool is_changed;
};

/* Whether no request can meet both of two conditions on the same name. */
static bool excludes(uint64_t a_set, struct slice a_exact, bool a_present, uint64_t b_set,
                     struct slice b_exact, bool b_present)
{
    if (a_present != b_present)
        return true;
    uint64_t exact = (uint64_t)1 << MATCH_EXACT;
    return (a_set & exact) && (b_set & exact) && !slice_equal(a_exact, b_exact);
}

static bool is_apart(const struct route_match *a, const struct route_match *b)
{
    for (size_t i = 0; i < a->headers.count; i++)
        for (size_t j = 0; j < b->headers.count; j++) {
            const struct header_match *x = &a->headers.items[i], *y = &b->headers.items[j];
            if (slice_equal(x->name, y->name) &&
                excludes(x->set, x->exact, x->present, y->set, y->exact, y->present))
                return true;
        }
    for (size_t i = 0; i < a->query.count; i++)
        for (size_t j = 0; j < b->query.count; j++) {
            const struct query_match *x = &a->query.items[i], *y = &b->query.items[j];
            if (slice_equal(x->name, y->name) &&
                excludes(x->set, x->exact, x->present, y->set, y->exact, y->present))
                return true;
        }
    return false;
}

static bool ties(const struct route_match *a, const struct route_match *b)
{
    /* A Route with methods takes precedence over one without, so they cannot tie. */
    if ((a->methods.count == 0) != (b->methods.count == 0))
        return false;
    if (a->methods.count > 0 && !NAME_LIST_HAS_ANY(a->methods, b->methods))
        return false;
    if (a->listeners.count > 0 && b->listeners.count > 0 &&
        !NAME_LIST_HAS_ANY(a->listeners, b->listeners))
        return false;
    return !is_apart(a, b);
}

/* Whether the change leaves what the route matches as it was stored. */
static bool keeps_match(const struct change *change, const struct resource *route)
{
    const struct change_item *item = change_given(change, KIND_ROUTE, route->name);
    const struct schema *match = schema_field(&route_schema, SLICE("match"), NULL)->schema;

    return item == NULL || change->is_restore ||
           (item->stored != NULL &&
            item->stored->route->priority == route->route->priority &&
            schema_equal(match, &item->stored->route->match, &route->route->match));
}

/* Of two matches that tie. Stored format 6 can hold both if their spellings differ. */
static bool differ_in_spelling(const struct route_match *a, const struct route_match *b)
{
    static const struct path_match any = {.set = 0};
    const struct path_match *x = a->path != NULL ? a->path : &any;
    const struct path_match *y = b->path != NULL ? b->path : &any;

    return !slice_equal(x->exact, y->exact) || !slice_equal(x->regex, y->regex) ||
           !slice_equal(x->prefix, y->prefix) ||
           (a->hosts.count > 0 && !NAME_LIST_HAS_ANY(a->hosts, b->hosts));
}

/* A header or query condition. */
struct condition {
    const char *kind, *relation; /* `relation` is empty if any value matches */
    struct slice name, value;
    bool is_present;
};

/* Header conditions are numbered first, then query conditions. */
static struct condition condition_at(const struct route_match *match, size_t index)
{
    const char *kind = "header";
    struct header_match item;

    if (index < match->headers.count) {
        item = match->headers.items[index];
    } else {
        const struct query_match *query = &match->query.items[index - match->headers.count];
        item = (struct header_match){.set = query->set,
                                     .name = query->name,
                                     .exact = query->exact,
                                     .regex = query->regex,
                                     .present = query->present};
        kind = "query parameter";
    }
    if (field_is_set(&item, MATCH_EXACT))
        return (struct condition){kind, "equal to", item.name, item.exact, true};
    if (item.prefix.size > 0)
        return (struct condition){kind, "starting with", item.name, item.prefix, true};
    if (item.regex.size > 0)
        return (struct condition){kind, "matching", item.name, item.regex, true};
    return (struct condition){kind, "", item.name, SLICE(""), item.present};
}

static bool has_condition(const struct route_match *match, const struct condition *wanted)
{
    for (size_t i = 0; i < match->headers.count + match->query.count; i++) {
        const struct condition own = condition_at(match, i);
        if (strcmp(own.kind, wanted->kind) == 0 &&
            strcmp(own.relation, wanted->relation) == 0 &&
            own.is_present == wanted->is_present && slice_equal(own.name, wanted->name) &&
            slice_equal(own.value, wanted->value))
            return true;
    }
    return false;
}

static const char *conjunction(const struct buffer *out)
{
    return out->size > 0 ? " and " : "";
}

/* Prints the conditions of `match`, without those that `other` has too. */
static void print_conditions(struct buffer *out, const struct route_match *match,
                             const struct route_match *other)
{
    for (size_t i = 0; i < match->headers.count + match->query.count; i++) {
        const struct condition own = condition_at(match, i);
        if (has_condition(other, &own))
            continue;
        buffer_printf(out, "%s%s%s '%.*s'", conjunction(out), own.is_present ? "" : "no ",
                      own.kind, SLICE_ARG(slice_sub(own.name, 0, 80)));
        if (own.relation[0] != '\0')
            buffer_printf(out, " %s '%.*s'", own.relation,
                          SLICE_ARG(slice_sub(own.value, 0, 80)));
    }
}

/* If two lists differ, prints a name that both admit. An empty list admits every name. */
static void print_shared(struct buffer *out, const char *kind, const struct slice *a,
                         size_t a_count, const struct slice *b, size_t b_count)
{
    if (name_list_has_all(a, a_count, b, b_count) &&
        name_list_has_all(b, b_count, a, a_count))
        return;
    const struct slice *names = a_count > 0 ? a : b;
    for (size_t i = 0; i < (a_count > 0 ? a_count : b_count); i++)
        if (b_count == 0 || name_list_has(b, b_count, names[i])) {
            buffer_printf(out, "%s%s %.*s", conjunction(out), kind, SLICE_ARG(names[i]));
            return;
        }
}

/* Describes a request that matches both of two Routes that tie on a host, as far as the
 * Routes differ. `out` stays empty if they match the same requests there. The caller
 * deinitialises it. */
static void describe_overlap(struct buffer *out, const struct route_match *a,
                             const struct route_match *b)
{
    buffer_init(out, OVERLAP_SIZE_MAX);
    print_shared(out, "method", a->methods.items, a->methods.count, b->methods.items,
                 b->methods.count);
    print_shared(out, "Listener", a->listeners.items, a->listeners.count,
                 b->listeners.items, b->listeners.count);
    print_conditions(out, a, b);
    print_conditions(out, b, a);
}

static void report(const struct resource *a, const struct resource *b, struct slice host,
                   const struct change *change, struct diagnostics *diagnostics)
{
    const struct change_item *item =
        change == NULL ? NULL : change_given(change, KIND_ROUTE, b->name);
    char object[96];
    snprintf(object, sizeof object, "Route/%.*s", SLICE_ARG(b->name));
    struct problem place = {
        .object = slice_from_string(object),
        .path = SLICE("spec.match"),
        .item = item == NULL ? 0 : item->place,
        .hint = SLICE("give one of them a higher priority, or another match"),
        .is_warning = change != NULL && keeps_match(change, a) && keeps_match(change, b) &&
                      differ_in_spelling(&a->route->match, &b->route->match),
    };
    const char *of_host = host.size > 0 ? " of host " : "";
    struct buffer overlap;

    describe_overlap(&overlap, &b->route->match, &a->route->match);
    if (overlap.size == 0) {
        diagnostics_add(
            diagnostics, &place, "ambiguous_route",
            "%s and Route/%.*s match the same requests%s%.*s with the same precedence",
            object, SLICE_ARG(a->name), of_host, SLICE_ARG(host));
    } else {
        place.hint = SLICE(HINT_OVERLAP);
        diagnostics_add(diagnostics, &place, "ambiguous_route",
                        "%s and Route/%.*s overlap: a request%s%.*s with %.*s can match "
                        "both, and they have the same precedence",
                        object, SLICE_ARG(a->name), of_host, SLICE_ARG(host),
                        SLICE_ARG(buffer_slice(&overlap)));
    }
    buffer_deinit(&overlap);
}

static bool same_bucket(const struct route_bucket *a, const struct route_bucket *b)
{
    return a->priority == b->priority && a->matches == b->matches && a->kind == b->kind &&
           slice_equal(a->path, b->path) && slice_equal(a->host, b->host);
}

static struct slice bucket_key(struct arena *arena, const struct route_bucket *bucket)
{
    return arena_printf(arena, "%lld %zu %.*s %c%.*s", (long long)bucket->priority,
                        bucket->matches, SLICE_ARG(bucket->host), bucket->kind,
                        SLICE_ARG(bucket->path));
}

/* --- by the index --------------------------------------------------------------------- */

struct tie {
    const struct resource *earlier, *later; /* by name */
    size_t earlier_host, later_host;
};

struct ties {
    struct arena *arena;
    struct tie *items;
    size_t count, capacity;
    bool no_memory;
};

/* Orders ties as the full pass finds them: by the later Route and its hosts, then by the
 * earlier Route in descending order. */
static int compare_ties(const void *a, const void *b)
{
    const struct tie *x = a, *y = b;
    int order = slice_compare(x->later->name, y->later->name);

    if (order == 0 && x->later_host != y->later_host)
        order = x->later_host < y->later_host ? -1 : 1;
    if (order == 0)
        order = slice_compare(y->earlier->name, x->earlier->name);
    if (order == 0 && x->earlier_host != y->earlier_host)
        order = x->earlier_host > y->earlier_host ? -1 : 1;
    return order;
}

/* Notes where `other` ties with host number `host` of `route`. */
static void note_ties(struct ties *found, const struct resource *route, size_t host,
                      const struct resource *other)
{
    const struct route_match *match = &other->route->match;

    if (!ties(&route->route->match, match))
        return;
    const struct route_bucket own = route_key_bucket(found->arena, route->route, host);
    struct route_bucket theirs = route_key_bucket(found->arena, other->route, 0);
    for (size_t i = 0; i < route_key_host_count(match); i++) {
        theirs.host = route_key_host(found->arena, match, i);
        if (!same_bucket(&own, &theirs))
            continue;
        struct tie *tie = arena_grow(found->arena, (void **)&found->items, &found->count,
                                     &found->capacity, sizeof *tie);
        if (tie == NULL)
            found->no_memory = true;
        else if (slice_compare(route->name, other->name) < 0)
            *tie = (struct tie){route, other, host, i};
        else
            *tie = (struct tie){other, route, i, host};
    }
}

/* Notes the ties of host number `host` of `route` with all other Routes. */
static void find_ties(struct ties *found, const struct catalog *catalog,
                      const struct resource *route, size_t host)
{
    const struct route_bucket bucket = route_key_bucket(found->arena, route->route, host);
    struct route_key_range ranges[ROUTE_KEY_TIE_RANGES];
    const struct resource *other;

    route_key_tie_ranges(&bucket, &route->route->match, ranges);
    for (size_t i = 0; i < ROUTE_KEY_TIE_RANGES; i++) {
        if (ranges[i].first > ranges[i].last)
            continue;
        struct cow_set_cursor cursor = cow_set_seek(&catalog->matches, ranges[i].first);
        while ((other = cow_set_next_until(&cursor, ranges[i].last)) != NULL)
            if (other != route)
                note_ties(found, route, host, other);
    }
}

static bool is_changed(const struct change *change, const struct resource *route)
{
    return change == NULL || change_given(change, KIND_ROUTE, route->name) != NULL;
}

/* False: out of memory. */
static bool check_by_index(const struct catalog *after, const struct change *change,
                           struct diagnostics *diagnostics)
{
    struct arena arena;
    struct ties found = {.arena = &arena};

    arena_init(&arena, 0, 0);
    for (size_t i = 0; i < change->count; i++) {
        const struct resource *route = change->items[i].resource;
        if (route == NULL || route->kind != KIND_ROUTE || route->has_holes)
            continue;
        for (size_t host = 0; host < route_key_host_count(&route->route->match); host++)
            find_ties(&found, after, route, host);
    }
    if (found.count > 1)
        qsort(found.items, found.count, sizeof found.items[0], compare_ties);
    for (size_t i = 0; i < found.count; i++) {
        const struct tie *tie = &found.items[i];
        if (i > 0 && compare_ties(tie, tie - 1) == 0)
            continue; /* found from both sides */
        struct slice host =
            route_key_bucket(&arena, tie->later->route, tie->later_host).host;
        if (is_changed(change, tie->later))
            report(tie->earlier, tie->later, host, change, diagnostics);
        else
            report(tie->later, tie->earlier, host, change, diagnostics);
    }
    arena_deinit(&arena);
    return !found.no_memory;
}

/* A change is checked by route_clash_check(). A stored pair is reported on its second
 * Route by name, and each Route reports one pair at most. */
void review_tied_routes(struct review *review)
{
    const struct resource *route = review->resource, *other = NULL;
    struct ties found = {.arena = review->scratch};

    if (route->kind != KIND_ROUTE || review->change != NULL)
        return;
    for (size_t host = 0;
         other == NULL && host < route_key_host_count(&route->route->match); host++) {
        found.count = 0;
        find_ties(&found, review->catalog, route, host);
        for (size_t i = 0; i < found.count; i++) {
            const struct resource *earlier = found.items[i].earlier;
            if (earlier != route &&
                (other == NULL || slice_compare(earlier->name, other->name) < 0))
                other = earlier;
        }
    }
    if (other == NULL)
        return;
    struct buffer overlap;
    describe_overlap(&overlap, &route->route->match, &other->route->match);
    if (overlap.size > 0)
        review_warning(review, "spec.match", "ambiguous_route", HINT_OVERLAP,
                       "overlaps with Route/%.*s: a request with %.*s can match both, "
                       "and they have the same precedence",
                       SLICE_ARG(other->name), SLICE_ARG(buffer_slice(&overlap)));
    else
        review_warning(review, "spec.match", "ambiguous_route",
                       "delete the Route that 'gwctl explain' does not select",
                       "matches the same requests as Route/%.*s with the same precedence, "
                       "so only one of them is used",
                       SLICE_ARG(other->name));
    buffer_deinit(&overlap);
}

/* --- by one pass ---------------------------------------------------------------------- */

static bool check_all(const struct catalog *after, const struct change *change,
                      struct diagnostics *diagnostics)
{
    struct arena arena;
    struct table buckets;
    const struct resource *route;
    bool no_memory = false;
    arena_init(&arena, 64 << 10, 0);
    table_init(&buckets);
    catalog_each(after, KIND_ROUTE, route)
    {
        if (route->has_holes)
            continue; /* broken: what it matches is not known */
        const struct route_match *match = &route->route->match;
        bool is_new = is_changed(change, route);
        for (size_t i = 0; i < route_key_host_count(match) && !no_memory; i++) {
            struct route_bucket bucket = route_key_bucket(&arena, route->route, i);
            struct slice key = bucket_key(&arena, &bucket);
            struct entry *entry = arena_zalloc(&arena, sizeof *entry);
            if (key.data == NULL || entry == NULL) {
                no_memory = true;
                break;
            }
            const struct entry *first = table_get(&buckets, key);
            for (const struct entry *e = first; e != NULL; e = e->next) {
                if (e->route == route || (!is_new && !e->is_changed) ||
                    !ties(&e->route->route->match, match))
                    continue;
                if (is_new)
                    report(e->route, route, bucket.host, change, diagnostics);
                else
                    report(route, e->route, bucket.host, change, diagnostics);
            }
            *entry = (struct entry){.route = route, .next = first, .is_changed = is_new};
            no_memory = !table_put(&buckets, key, entry);
        }
    }
    table_deinit(&buckets);
    arena_deinit(&arena);
    return !no_memory;
}

void route_clash_check(const struct catalog *after, const struct change *change,
                       struct diagnostics *diagnostics)
{
    bool ok = after->is_indexed && change != NULL
                  ? check_by_index(after, change, diagnostics)
                  : check_all(after, change, diagnostics);

    if (!ok)
        diagnostics_add(diagnostics, NULL, "no_memory", "out of memory");
}
