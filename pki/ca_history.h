/* DATA_DIR/ca.history: the SHA-256 of every cluster CA that a node has trusted, one per
 * line. A join token names its cluster only by the CA's hash, so the history is what
 * identifies the cluster's own tokens after a CA rotation. It grants no trust.
 * Blocking; any thread, one at a time. */
#ifndef GW_PKI_CA_HISTORY_H
#define GW_PKI_CA_HISTORY_H

#include "base/error.h"

#define CA_HISTORY_FILE "ca.history"

/* Starts the history of a new data directory with the certificates in `ca_pem`. */
enum result ca_history_create(const char *data_dir, struct slice ca_pem, struct error *err);
/* Adds the certificates in `ca_pem`. Does nothing in a directory without a history, so a
 * history that exists is complete. */
enum result ca_history_add(const char *data_dir, struct slice ca_pem, struct error *err);
/* Looks for a CA's SHA-256 in the history and in DATA_DIR/ca.pem. */
enum result ca_history_find(const char *data_dir, const uint8_t *sha256, bool *ret_is_found,
                            struct error *err);

#endif
