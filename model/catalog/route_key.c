/* Computes the keys under which the catalog indexes a Route. */
#include "model/catalog/route_key.h"

#include "base/hash.h"
#include "model/formats/match_form.h"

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

uint64_t route_key_bucket_order(const struct resource *route, size_t host)
{
    struct arena arena;

    arena_init(&arena, 0, 0);
    struct route_bucket bucket = route_key_bucket(&arena, route->route, host);
    uint64_t seed =
        (uint64_t)bucket.priority << 16 ^ bucket.matches << 8 ^ (uint8_t)bucket.kind;
    const uint64_t order =
        hash_stable_seeded(bucket.path, hash_stable_seeded(bucket.host, seed));
    arena_deinit(&arena);
    return order;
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

uint64_t route_key_path_order(struct slice host, struct route_path path)
{
    return hash_stable_seeded(path.text,
                              hash_stable_seeded(host, ROUTE_KEY_OUTRANKABLE + path.type));
}

bool route_key_path_orders(const struct resource *route, route_key_order_fn visit,
                           void *context)
{
    const struct route_match *match = &route->route->match;
    struct arena arena;

    arena_init(&arena, 0, 0);
    const struct route_path path = route_key_path(&arena, match);
    bool is_ok = path.text.data != NULL;
    for (size_t i = 0; is_ok && i < route_key_host_count(match); i++) {
        const struct slice host = route_key_host_suffix(&arena, match, i);
        is_ok = host.data != NULL;
        if (is_ok)
            visit(context, route_key_path_order(host, path));
    }
    if (path.type == ROUTE_PATH_REGEX || route->route->priority < 0)
        visit(context, ROUTE_KEY_OUTRANKABLE);
    arena_deinit(&arena);
    return is_ok;
}
