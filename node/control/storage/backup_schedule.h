/* Backups by the clock: gwd.yaml's `backup`. Each is a file as `gwctl snapshot save`
 * writes it, NODE-TIME-rREVISION.gwsnap in the directory given; the newest `keep` of
 * this node stay, nobody else's are touched. Control thread; the work is the pool's. */
#ifndef GW_NODE_CONTROL_STORAGE_BACKUP_SCHEDULE_H
#define GW_NODE_CONTROL_STORAGE_BACKUP_SCHEDULE_H

#include "node/control/storage/backup.h"

#define BACKUP_SCHEDULE_RETRY_MS \
    60000 /* after a failure, or sooner if backups are due sooner */

struct backup_schedule_counts {
    uint64_t done, failed;
    uint64_t last_ms; /* wall time of the newest that stands; 0: none since the start */
    uint64_t last_bytes;
};

const struct backup_schedule_counts *
backup_schedule_counts(const struct backup_schedule *schedule);

/* "eu-1-20260102T030405Z-r4183.gwsnap" of this node? Gives its wall time. */
bool backup_schedule_is_ours(struct slice name, const char *node, uint64_t *ret_made_ms);

#endif
