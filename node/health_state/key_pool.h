/* Storage for the keys of slots, packed into blocks.
 *
 * A key outlives the version of the Service that created it. With malloc, keys would lie
 * between compiled Services, and would keep all their pages resident after those are
 * replaced. Freed keys are reused for keys of a similar size, and the blocks stay until
 * key_pool_deinit(). Not thread-safe. */
#ifndef GW_NODE_HEALTH_STATE_KEY_POOL_H
#define GW_NODE_HEALTH_STATE_KEY_POOL_H

#include "base/slice.h"

#define KEY_POOL_STEP    8u  /* bytes between two size classes */
#define KEY_POOL_CLASSES 64u /* longer keys come from malloc */

struct key_pool_link;

struct key_pool {                 /* all zero: empty */
    struct key_pool_link *blocks; /* owned; the newest first */
    size_t left_bytes;            /* of the newest block */
    struct key_pool_link *freed[KEY_POOL_CLASSES];
};

/* Free all keys first. */
void key_pool_deinit(struct key_pool *pool);
/* Returns a copy that ends with a NUL, or NULL if out of memory. */
char *key_pool_copy(struct key_pool *pool, struct slice key);
/* `size` is that of the key that was copied. Accepts NULL. */
void key_pool_free(struct key_pool *pool, char *copy, size_t size);

#endif
