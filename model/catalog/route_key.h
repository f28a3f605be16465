/* The keys under which the catalog's `matches` index lists a Route. The checks for
 * ambiguous and shadowed Routes use them to find candidates without a scan. An "order" is
 * the hash of a key. Hosts and paths are in normal form; they are allocated in `arena` or
 * borrowed from the Route. */
#ifndef GW_MODEL_CATALOG_ROUTE_KEY_H
#define GW_MODEL_CATALOG_ROUTE_KEY_H

#include "model/catalog/resource.h"

/* The order that lists the Routes that a new Route of priority 0 can hide: those with a
 * regex or a negative priority. The value is arbitrary. */
#define ROUTE_KEY_OUTRANKABLE 0x5ad0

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
uint64_t route_key_bucket_order(const struct resource *route, size_t host);

enum route_path_type { ROUTE_PATH_PREFIX, ROUTE_PATH_EXACT, ROUTE_PATH_REGEX };

struct route_path {
    enum route_path_type type;
    struct slice text;
};

struct route_path route_key_path(struct arena *arena, const struct route_match *match);
/* `host` is a result of route_key_host_suffix(). */
uint64_t route_key_path_order(struct slice host, struct route_path path);

typedef void (*route_key_order_fn)(void *context, uint64_t order);

/* Calls `visit` with each path order of `route`, and with ROUTE_KEY_OUTRANKABLE if that
 * applies. Returns false if out of memory. */
bool route_key_path_orders(const struct resource *route, route_key_order_fn visit,
                           void *context);

#endif
