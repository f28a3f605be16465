/* Snapshot files without a running node: inspects one, or restores it as a new cluster.
 * Blocking; one thread. */
#ifndef GW_CLI_OFFLINE_SNAPSHOT_H
#define GW_CLI_OFFLINE_SNAPSHOT_H

#include "base/cluster/cluster_size.h"
#include "node/setup/offline.h"
#include "pki/seal.h"

#define SNAPSHOT_KINDS   24
#define SNAPSHOT_MEMBERS CLUSTER_MEMBERS_MAX

struct snapshot_kind {
    char name[32]; /* "route"; internal records are not counted */
    uint64_t count;
};

struct snapshot_facts {
    uint64_t made_ms; /* wall clock */
    char cluster_id[64], cluster_name[64];
    char node[64], region[64], zone[64], peer[272], admin[272], version[64];
    uint64_t size_bytes, checksum, format;
    uint64_t revision, index, term;
    struct snapshot_kind kinds[SNAPSHOT_KINDS];
    size_t kind_count;
    char members[SNAPSHOT_MEMBERS][64];
    size_t member_count;
};

/* Verifies the whole file. Fails with GW_NOT_FOUND, GW_IO, GW_MALFORMED (not a snapshot),
 * GW_DAMAGED or GW_NEWER. */
enum result offline_snapshot_inspect(const char *path, struct snapshot_facts *ret_facts,
                                     struct error *err);

struct restored {
    struct offline_made made;
    uint64_t revision;      /* the new cluster's first revision */
    uint64_t from_revision; /* of the snapshot */
    char from_cluster[64];
};

/* Creates the first node of a new cluster with the snapshot's configuration, in an empty
 * directory. Options that are not given default to those of the node that wrote the
 * snapshot. `key` is the old cluster's key, which keeps sealed secrets readable, or NULL
 * for a new key. Appends warnings about the resources to `warnings`. Fails with GW_CONFLICT
 * if the directory is not empty, and with GW_FOREIGN if the key is not the snapshot's. */
enum result offline_snapshot_restore(const struct offline_options *options,
                                     const char *path, const struct seal_key *key,
                                     struct buffer *warnings, struct restored *ret_restored,
                                     struct error *err);

#endif
