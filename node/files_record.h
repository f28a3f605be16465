/* DATA_DIR/files.applied: which content of the -f files this node last applied.
 *
 * A change is recorded as pending, with its idempotency key, before it is sent. After a
 * crash the same content is sent under the same key, so the cluster applies it once.
 * Blocking; one thread. */
#ifndef GW_NODE_FILES_RECORD_H
#define GW_NODE_FILES_RECORD_H

#include "base/error.h"

#define FILES_DIGEST_SIZE 65 /* SHA-256 as hex, NUL */

struct files_record {
    char applied[FILES_DIGEST_SIZE]; /* empty: nothing yet */
    char pending[FILES_DIGEST_SIZE]; /* empty: no change with an unknown outcome */
    char request_id[FILES_DIGEST_SIZE];
};

/* A missing file is an empty record. */
enum result files_record_read(const char *data_dir, struct files_record *ret_record,
                              struct error *err);
enum result files_record_write(const char *data_dir, const struct files_record *record,
                               struct error *err);

#endif
