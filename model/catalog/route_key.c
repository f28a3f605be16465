/* Computes the keys under which the catalog indexes a Route. */
#include "model/catalog/route_key.h"

#include "base/hash.h"
#include "model/formats/match_form.h"
#include "model/formats/regex_token.h"

/* The order of a bucket: 20 bits for the bucket, 32 for the names of the Route's exact
 * conditions, and 12 for their values. */
#define TIE_NAMES_MASK  ((((uint64_t)1 << 32) - 1) << 12)
#define TIE_VALUES_MASK (((uint64_t)1 << 12) - 1)
#define TIE_BUCKET_MASK (~(TIE_NAMES_MASK | TIE_VALUES_MASK))

/* The order of a host and path: a hash, and 8 bits for the priority. */
#define PRIORITY_MASK   ((uint64_t)0xff)
#define PRIORITY_LOWEST (-8)
#define PATH_SEED       0x5ad0

#define SUBTREE_HOST_MASK (~(ROUTE_KEY_OUTRANKABLE | ROUTE_KEY_PATH_MASK))
#define SEGMENT_COUNT     3
#define SEGMENT_BITS      9
#define WHOLE_PATH_BITS   12

size_t route_key_host_count(const struct route_match *match)
{
    return match->hosts.count == 0 ? 1 : match->hosts.count;
}

struct slice route_key_host(struct arena *arena, const struct route_match *match, size_t i)
{
    return match->hosts.count == 0 ? SLICE("")
                                   : match_form_host(arena, match->hosts.items[i]);
}

struct route_bucket route_key_bucket(struct arena *arena, const struct route_spec *spec,
                                     size_t host)
{
    const struct route_match *match = &spec->match;
    struct route_bucket bucket = {.priority = spec->priority,
                                  .matches = match->headers.count + match->query.count,
                                  .kind = 'p',
                                  .path = SLICE("/"),
                                  .host = route_key_host(arena, match, host)};

    if (match->path != NULL && match->path->exact.size > 0) {
        bucket.path = match->path->exact;
        bucket.kind = 'e';
    } else if (match->path != NULL && match->path->regex.size > 0) {
        bucket.path = match->path->regex;
        bucket.kind = 'r';
    } else if (match->path != NULL && match->path->prefix.size > 0) {
        bucket.path = match->path->prefix;
    }
    bucket.path = bucket.kind == 'r' ? match_form_regex(arena, bucket.path)
                                     : match_form_path(arena, bucket.path);
    return bucket;
}

static uint64_t bucket_order(const struct route_bucket *bucket,
                             const struct route_match *match)
{
    const uint64_t seed =
        (uint64_t)bucket->priority << 16 ^ bucket->matches << 8 ^ (uint8_t)bucket->kind;
    uint64_t names = 0, values = 0;

    for (size_t i = 0; i < match->headers.count; i++) {
        const struct header_match *header = &match->headers.items[i];
        if (!field_is_set(header, MATCH_EXACT))
            continue;
        names = hash_stable_seeded(header->name, names + 1);
        values = hash_stable_seeded(header->exact, values);
    }
    for (size_t i = 0; i < match->query.count; i++) {
        const struct query_match *query = &match->query.items[i];
        if (!field_is_set(query, MATCH_EXACT))
            continue;
        names = hash_stable_seeded(query->name, names + 2);
        values = hash_stable_seeded(query->exact, values);
    }
    return (hash_stable_seeded(bucket->path, hash_stable_seeded(bucket->host, seed)) &
            TIE_BUCKET_MASK) |
           (names & TIE_NAMES_MASK) | (values & TIE_VALUES_MASK);
}

void route_key_tie_ranges(const struct route_bucket *bucket,
                          const struct route_match *match,
                          struct route_key_range ret_ranges[ROUTE_KEY_TIE_RANGES])
{
    const struct route_key_range empty = {1, 0};
    const uint64_t order = bucket_order(bucket, match);
    const struct route_key_range all = {order & TIE_BUCKET_MASK, order | ~TIE_BUCKET_MASK};
    const struct route_key_range same_names = {order & ~TIE_VALUES_MASK,
                                               order | TIE_VALUES_MASK};

    ret_ranges[0] = same_names.first == all.first
                        ? empty
                        : (struct route_key_range){all.first, same_names.first - 1};
    ret_ranges[1] = (struct route_key_range){order, order};
    ret_ranges[2] = same_names.last == all.last
                        ? empty
                        : (struct route_key_range){same_names.last + 1, all.last};
}

struct route_path route_key_path(struct arena *arena, const struct route_match *match)
{
    const struct path_match *path = match->path;

    if (path != NULL && path->exact.size > 0)
        return (struct route_path){ROUTE_PATH_EXACT, match_form_path(arena, path->exact)};
    if (path != NULL && path->regex.size > 0)
        return (struct route_path){ROUTE_PATH_REGEX, match_form_regex(arena, path->regex)};
    if (path != NULL && path->prefix.size > 0)
        return (struct route_path){ROUTE_PATH_PREFIX, match_form_path(arena, path->prefix)};
    return (struct route_path){ROUTE_PATH_PREFIX, SLICE("/")};
}

struct slice route_key_host_suffix(struct arena *arena, const struct route_match *match,
                                   size_t i)
{
    const struct slice host =
        match->hosts.count == 0 ? SLICE("") : match_form_host(arena, match->hosts.items[i]);

    return slice_starts_with(host, SLICE("*.")) ? slice_from(host, 1) : host;
}

struct slice route_key_segments(struct arena *arena, struct route_path path)
{
    if (path.type != ROUTE_PATH_REGEX)
        return path.text;
    char *text = arena_alloc(arena, path.text.size + 1);
    size_t size = 0, whole = 0;
    if (text == NULL || !slice_starts_with(path.text, SLICE("^")) ||
        regex_token_has_alternatives(path.text))
        return SLICE("/");
    struct regex_scanner scanner = {.rest = slice_from(path.text, 1)};
    struct regex_token token;
    while ((token = regex_token_next(&scanner)).type == REGEX_LITERAL &&
           token.byte_count == 1 && !regex_token_is_optional(scanner)) {
        if (token.bytes[0] == '/')
            whole = size + 1;
        text[size++] = token.bytes[0];
    }
    if (whole == 0)
        return SLICE("/");
    return slice_of(text, slice_equal(token.text, SLICE("$")) ? size : whole);
}

struct route_key_range route_key_path_range(struct slice host, struct route_path path,
                                            int64_t priority)
{
    const uint64_t hash =
        hash_stable_seeded(path.text, hash_stable_seeded(host, PATH_SEED + path.type));
    uint64_t rank = 0;

    if (priority > PRIORITY_LOWEST)
        rank = (uint64_t)priority - (uint64_t)PRIORITY_LOWEST;
    if (rank > PRIORITY_MASK)
        rank = PRIORITY_MASK;
    return (struct route_key_range){(hash & ~PRIORITY_MASK) | rank, hash | PRIORITY_MASK};
}

/* The path bits of a Route's order in `subtrees`. *ret_free_mask gets the bits after its
 * last segment. */
static uint64_t path_bits(struct arena *arena, struct route_path path,
                          uint64_t *ret_free_mask)
{
    struct slice rest = route_key_segments(arena, path);
    unsigned shift = SEGMENT_COUNT * SEGMENT_BITS + WHOLE_PATH_BITS;
    uint64_t bits = hash_stable_seeded(path.text, path.type) >> (64 - WHOLE_PATH_BITS);

    while (shift > WHOLE_PATH_BITS && rest.size > 1) {
        rest = slice_from(rest, 1);
        const struct slice segment = slice_sub(rest, 0, slice_find_byte(rest, '/'));
        shift -= SEGMENT_BITS;
        bits |= hash_stable_seeded(segment, PATH_SEED) >> (64 - SEGMENT_BITS) << shift;
        rest = slice_from(rest, segment.size);
    }
    *ret_free_mask = ((uint64_t)1 << shift) - 1;
    return bits;
}

static uint64_t host_bits(struct slice host)
{
    return hash_stable_seeded(host, PATH_SEED) & SUBTREE_HOST_MASK;
}

struct route_key_subtree route_key_subtree(struct arena *arena, struct slice host,
                                           struct route_path path)
{
    uint64_t free_mask;
    const uint64_t bits = path_bits(arena, path, &free_mask);
    struct route_key_subtree subtree = {{0, ~ROUTE_KEY_OUTRANKABLE}, {bits, bits}};

    if (host.size > 0 && host.data[0] != '.')
        subtree.hosts = (struct route_key_range){host_bits(host),
                                                 host_bits(host) | ROUTE_KEY_PATH_MASK};
    if (path.type == ROUTE_PATH_PREFIX)
        subtree.paths = (struct route_key_range){bits & ~free_mask, bits | free_mask};
    return subtree;
}

bool route_key_orders(const struct resource *route, route_key_order_fn visit, void *matches,
                      void *subtrees)
{
    const struct route_spec *spec = route->route;
    struct arena arena;
    uint64_t free_mask;

    arena_init(&arena, 0, 0);
    const struct route_path path = route_key_path(&arena, &spec->match);
    bool is_ok = path.text.data != NULL;
    uint64_t bits = is_ok ? path_bits(&arena, path, &free_mask) : 0;
    if (path.type == ROUTE_PATH_REGEX || spec->priority < 0)
        bits |= ROUTE_KEY_OUTRANKABLE;
    for (size_t i = 0; is_ok && i < route_key_host_count(&spec->match); i++) {
        const struct route_bucket bucket = route_key_bucket(&arena, spec, i);
        const struct slice host = route_key_host_suffix(&arena, &spec->match, i);
        is_ok = host.data != NULL;
        if (!is_ok)
            break;
        visit(matches, bucket_order(&bucket, &spec->match));
        visit(matches, route_key_path_range(host, path, spec->priority).first);
        visit(subtrees, bits | host_bits(host));
    }
    arena_deinit(&arena);
    return is_ok;
}
