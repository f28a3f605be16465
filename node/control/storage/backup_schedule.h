/* Scheduled backups: gwd.yaml's `backup`. Each is a file in the format of `gwctl
 * snapshot save`, named NODE-TIME-rREVISION.gwsnap, in the configured directory. The
 * newest `keep` files of this node are kept, and other files are not touched. Control
 * thread; the work runs on the thread pool. */
#ifndef GW_NODE_CONTROL_STORAGE_BACKUP_SCHEDULE_H
#define GW_NODE_CONTROL_STORAGE_BACKUP_SCHEDULE_H

#include "node/control/storage/backup.h"

#define BACKUP_SCHEDULE_RETRY_MS \
    60000 /* after a failure, or sooner if backups are due sooner */

struct backup_schedule_counts {
    uint64_t done, failed;
    uint64_t last_ms; /* wall time of the newest backup; 0: none since the start */
    uint64_t last_bytes;
};

const struct backup_schedule_counts *
backup_schedule_counts(const struct backup_schedule *schedule);

/* Whether a name such as "eu-1-20260102T030405Z-r4183.gwsnap" is a backup of this
 * node. Also returns its wall time. */
bool backup_schedule_is_ours(struct slice name, const char *node, uint64_t *ret_made_ms);

#endif
