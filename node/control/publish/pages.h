/* What a compile takes of the node's own files (`respond.body`, `denyList`, `keys` of a
 * Jwks), and what it has unsealed.
 *
 * Each is read once and again when it changes, and stands once in a snapshot, however many
 * Routes name it. A file that can no longer be read keeps its last content, unless it has
 * become forbidden (base/node_file.h).
 *
 * One compile at a time, on the pool; the rest on the loop, while there is none. */
#ifndef GW_NODE_CONTROL_PUBLISH_PAGES_H
#define GW_NODE_CONTROL_PUBLISH_PAGES_H

#include "node/snapshot/snapshot.h"
#include "pki/secret.h"

#define PAGES_FILE_MAX (1u << 20) /* of an answer */
#define PAGES_LIST_MAX (8u << 20) /* of the others */

struct page;

struct pages {
    struct compile_files hooks;
    struct secret_keys keys; /* of the next compile */
    struct buffer unsealed;  /* last */
    struct page *items;      /* owned */
    size_t count, capacity;
    uint64_t round; /* compiles */
};

void pages_init(struct pages *pages);
void pages_deinit(struct pages *pages);
/* Before a compile: lets go of what the last one did not use. */
void pages_begin(struct pages *pages, const struct secret_keys *keys);
/* Whether a file is another by now. Looks at each: pool. */
bool pages_are_stale(const struct pages *pages);
bool pages_are_there(const struct pages *pages);

#endif
