/* Backups of this node's state, for GET /v1/snapshot and for gwd.yaml's `backup`.
 * Control thread; the state is read and written on the thread pool. */
#ifndef GW_NODE_CONTROL_STORAGE_BACKUP_H
#define GW_NODE_CONTROL_STORAGE_BACKUP_H

#include "node/control/core/control_internal.h"

#define BACKUP_STREAMS_MAX 4 /* concurrent downloads; more are rejected */
#define BACKUP_STALL_MS \
    60000 /* a download ends if its client reads nothing for this long */
#define BACKUP_SIZE_MAX (512u << 20)

/* A job that writes the state to a file. */
struct backup_write {
    struct job job;
    struct env *env; /* borrowed */
    char cluster_id[40], cluster_name[64];
    char node[64], region[64], zone[64];
    char peer[NODE_ADDRESS_LIMIT + 1], admin[NODE_ADDRESS_LIMIT + 1];
    uint64_t made_ms;
    int fd; /* the open output file */
    /* The results. */
    uint64_t size, revision;
    enum result result;
    struct error err;
};

/* Fills in the information about this node. The caller sets `fd`. */
void backup_write_init(struct backup_write *write, const struct control *control);
/* Writes and syncs the file. Runs on the thread pool. */
void backup_write_run(struct backup_write *write);

/* The number of backups that clients are downloading now. */
unsigned backup_stream_count(const struct control *control);

#endif
