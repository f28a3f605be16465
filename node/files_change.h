/* One change made of the -f files: read as gwctl apply reads them, and sent to this node's
 * admin socket, so that it passes the same checks and appears in the history.
 * Blocking; the thread of files_applier.h. */
#ifndef GW_NODE_FILES_CHANGE_H
#define GW_NODE_FILES_CHANGE_H

#include "model/source/source.h"
#include "node/files_record.h"

/* Strings are borrowed. */
struct files_options {
    const char *const *paths;
    size_t path_count;
    bool is_recursive;
    const char *data_dir, *admin_socket, *cluster_id, *node_name;
};

struct files_change {
    const struct files_options *options; /* borrowed */
    struct source source;
    struct diagnostics diagnostics;
    struct buffer body; /* of POST /v1/apply */
    char digest[FILES_DIGEST_SIZE];
};

void files_change_init(struct files_change *change, const struct files_options *options);
void files_change_deinit(struct files_change *change);

/* Both return GW_INVALID when the files need correcting, with the first error in `err`.
 * Any other failure may pass by itself. */

/* Reads the files. Call once per init. */
enum result files_change_load(struct files_change *change, struct error *err);
/* Applies the change unless this node already has, and logs which. May be repeated. */
enum result files_change_apply(struct files_change *change, struct error *err);

#endif
