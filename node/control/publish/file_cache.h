/* Cache of the node files that a compile reads (`respond.body`, `denyList`, `keys` of
 * a Jwks), and of the secrets that it has decrypted.
 *
 * A file is read once, and again when it changes. A runtime config holds one copy of
 * it, however many Routes name it. A file that can no longer be read keeps its last
 * content, unless it has become forbidden (base/node_file.h).
 *
 * One compile at a time uses it, on the thread pool. Between compiles, the loop may
 * use it. */
#ifndef GW_NODE_CONTROL_PUBLISH_FILE_CACHE_H
#define GW_NODE_CONTROL_PUBLISH_FILE_CACHE_H

#include "base/table.h"
#include "node/runtime_config/runtime_config.h"
#include "pki/secret.h"

#define FILE_CACHE_FILE_MAX (1u << 20) /* for a response body */
#define FILE_CACHE_LIST_MAX (8u << 20) /* for other files */
/* With more files than this, a compile checks them only after file_cache_is_stale() has
 * found a change. Otherwise every change would cost several system calls per file. */
#define FILE_CACHE_CHECKED_MAX 32u
#define FILE_CACHE_USES        2u /* the values of enum node_file_use */

struct file_cache {
    struct compile_files hooks;
    struct secret_keys keys;             /* for the next compile */
    struct buffer unsealed;              /* the last decrypted secret */
    struct table files[FILE_CACHE_USES]; /* by path; owns its values */
    uint64_t round;                      /* counts compiles */
    bool checks_files;                   /* in this compile */
    bool has_stale;                      /* the next compile must check them */
};

void file_cache_init(struct file_cache *cache);
void file_cache_deinit(struct file_cache *cache);
/* Call it before a compile. Frees the files that the last compile did not use. */
void file_cache_begin(struct file_cache *cache, const struct secret_keys *keys);
/* Whether a file has changed. It calls stat() on each, so it runs on the thread pool. */
bool file_cache_is_stale(struct file_cache *cache);
bool file_cache_has_files(const struct file_cache *cache);

#endif
