/* Access to the cluster key in a data directory, without a running node. Blocking; one
 * thread. */
#ifndef GW_CLI_OFFLINE_KEYS_H
#define GW_CLI_OFFLINE_KEYS_H

#include "pki/seal.h"

/* Reads the key and the cluster id (33 bytes). The directory's gwd may be running. */
enum result offline_key_read(const char *data_dir, struct seal_key *ret_key,
                             char *ret_cluster_id, struct error *err);
/* Writes cluster.key. Fails with GW_FOREIGN if the key does not decrypt the directory's
 * data, and with GW_LOCKED while its gwd runs. */
enum result offline_key_write(const char *data_dir, const struct seal_key *key,
                              struct error *err);

#endif
