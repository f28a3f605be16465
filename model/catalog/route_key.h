/* The keys under which the catalog's `matches` and `subtrees` indexes list a Route. The
 * checks for ambiguous and shadowed Routes use them to find candidates without a scan. An
 * "order" is made of hashes of a key's parts, so that a range of orders holds the keys with
 * the same leading parts. Hosts and paths are in normal form; they are allocated in `arena`
 * or borrowed from the Route. */
#ifndef GW_MODEL_CATALOG_ROUTE_KEY_H
#define GW_MODEL_CATALOG_ROUTE_KEY_H

#include "model/catalog/resource.h"

/* The number of host keys of a Route. A Route without hosts has one, which is empty. */
size_t route_key_host_count(const struct route_match *match);
struct slice route_key_host(struct arena *arena, const struct route_match *match, size_t i);
/* Like route_key_host(), but returns ".example" for the wildcard "*.example". */
struct slice route_key_host_suffix(struct arena *arena, const struct route_match *match,
                                   size_t i);

/* Two Routes can be ambiguous only if they have an equal bucket. */
struct route_bucket {
    int64_t priority;
    size_t matches; /* number of header and query conditions */
    char kind;      /* of the path: 'p' prefix, 'e' exact, 'r' regex */
    struct slice path, host;
};

struct route_bucket route_key_bucket(struct arena *arena, const struct route_spec *spec,
                                     size_t host);

struct route_key_range {
    uint64_t first, last; /* inclusive; empty if first > last */
};

/* The ranges of `matches` with the Routes of `bucket` that may tie with `match`. They leave
 * out the Routes that require other exact values of the same headers and parameters. */
#define ROUTE_KEY_TIE_RANGES 3
void route_key_tie_ranges(const struct route_bucket *bucket,
                          const struct route_match *match,
                          struct route_key_range ret_ranges[ROUTE_KEY_TIE_RANGES]);

enum route_path_type { ROUTE_PATH_PREFIX, ROUTE_PATH_EXACT, ROUTE_PATH_REGEX };

struct route_path {
    enum route_path_type type;
    struct slice text;
};

struct route_path route_key_path(struct arena *arena, const struct route_match *match);
/* The whole segments that every matching path starts with: "/api/" for "^/api/v[12]". */
struct slice route_key_segments(struct arena *arena, struct route_path path);
/* The range of `matches` with the Routes of this host and path that have at least
 * `priority`. It may hold some with less. `host` is a result of route_key_host_suffix(). */
struct route_key_range route_key_path_range(struct slice host, struct route_path path,
                                            int64_t priority);

/* An order in `subtrees` has these parts, from the highest bit:
 *
 *     1 bit    whether a Route of priority 0 can hide this one: it has a regex or a
 *              negative priority
 *     24 bits  the host
 *     27 bits  the first three segments of the path
 *     12 bits  the whole path */
#define ROUTE_KEY_OUTRANKABLE ((uint64_t)1 << 63)
#define ROUTE_KEY_PATH_MASK   (((uint64_t)1 << 39) - 1)

/* Selects the Routes that a Route with this host and path may cover. */
struct route_key_subtree {
    struct route_key_range hosts; /* of whole orders, without ROUTE_KEY_OUTRANKABLE */
    struct route_key_range paths; /* of the bits in ROUTE_KEY_PATH_MASK */
};
struct route_key_subtree route_key_subtree(struct arena *arena, struct slice host,
                                           struct route_path path);

typedef void (*route_key_order_fn)(void *context, uint64_t order);

/* Calls `visit` with each order of `route`, and with the context of the index that the
 * order belongs in. Returns false if out of memory. */
bool route_key_orders(const struct resource *route, route_key_order_fn visit, void *matches,
                      void *subtrees);

#endif
