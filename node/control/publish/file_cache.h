/* What a compile takes of the node's own files (`respond.body`, `denyList`, `keys` of a
 * Jwks), and what it has unsealed.
 *
 * Each is read once and again when it changes, and stands once in a snapshot, however many
 * Routes name it. A file that can no longer be read keeps its last content, unless it has
 * become forbidden (base/node_file.h).
 *
 * One compile at a time, on the pool; the rest on the loop, while there is none. */
#ifndef GW_NODE_CONTROL_PUBLISH_FILE_CACHE_H
#define GW_NODE_CONTROL_PUBLISH_FILE_CACHE_H

#include "node/runtime_config/runtime_config.h"
#include "pki/secret.h"

#define FILE_CACHE_FILE_MAX (1u << 20) /* of an answer */
#define FILE_CACHE_LIST_MAX (8u << 20) /* of the others */

struct page;

struct file_cache {
    struct compile_files hooks;
    struct secret_keys keys; /* of the next compile */
    struct buffer unsealed;  /* last */
    struct page *items;      /* owned */
    size_t count, capacity;
    uint64_t round; /* compiles */
};

void file_cache_init(struct file_cache *pages);
void file_cache_deinit(struct file_cache *pages);
/* Before a compile: lets go of what the last one did not use. */
void file_cache_begin(struct file_cache *pages, const struct secret_keys *keys);
/* Whether a file is another by now. Looks at each: pool. */
bool file_cache_are_stale(const struct file_cache *pages);
bool file_cache_are_there(const struct file_cache *pages);

#endif
