/* The key sets that this node last fetched, kept in the data directory so that a reload or
 * a restart does not depend on the identity provider. The control loop's thread only. */
#ifndef GW_NODE_CONTROL_DISCOVERY_JWKS_CACHE_H
#define GW_NODE_CONTROL_DISCOVERY_JWKS_CACHE_H

#include "model/catalog/catalog.h"

#include <uv.h>

#define JWKS_CACHE_FILE "jwks.cache"

struct jwks_cache;

struct jwks_cache_entry {
    uint64_t source_hash; /* of the issuer, URL and CA that it was fetched with */
    uint64_t fetched_wall_ms;
    struct slice document;
};

/* Reads the file, blocking. A missing or damaged file counts as empty. Returns NULL when
 * out of memory. All other functions accept NULL as an empty cache that stores nothing. */
struct jwks_cache *jwks_cache_open(uv_loop_t *loop, const char *data_dir);
/* The document is borrowed until the cache changes. */
bool jwks_cache_get(const struct jwks_cache *cache, const char *name,
                    struct jwks_cache_entry *ret_entry);
/* Copies the entry. Changes are written in the background. */
void jwks_cache_put(struct jwks_cache *cache, const char *name,
                    const struct jwks_cache_entry *entry);
void jwks_cache_remove(struct jwks_cache *cache, const char *name);
/* Removes the entries for which the catalog has no Jwks that fetches its keys. */
void jwks_cache_prune(struct jwks_cache *cache, const struct catalog *catalog);
/* Blocks until all changes are written. The loop must run afterwards. */
void jwks_cache_close(struct jwks_cache *cache);

#endif
