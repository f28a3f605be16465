/* Monitors the free space of the data directory's disk. Control thread only.
 *
 * Below `store.minFree`, this node does not lead: its member transfers leadership to a
 * voter that has enough space (raft/rules/step_down.h). If no other node can lead, it
 * rejects proposals (503 disk_low). It still follows the log and serves traffic.
 *
 * A full disk halts the member, like any failed write. Once there is space again and a
 * test write succeeds, a new member replaces the old one. To its peers, that looks
 * like a restart. */
#ifndef GW_NODE_CONTROL_STORAGE_DISK_H
#define GW_NODE_CONTROL_STORAGE_DISK_H

#include "base/error.h"
#include "node/control/util/job.h"

struct control;
struct member;

struct disk {
    uint64_t free_bytes;
    bool is_recovering; /* the old member is closed or closing */
    bool is_broken;     /* the disk is broken, not just full */
    struct job job;
    enum result probe_result;
    struct member *old;
    uint64_t successor;        /* as last passed to the member; 0: none */
    uint64_t tried_ms;         /* the last attempt to restart the member; 0: never */
    uint64_t returns, refused; /* counters */
};

/* Whether this much free space counts as low. A low disk must exceed `min_free` by a
 * margin to recover, so that the state does not flap. Never true if `min_free` is 0.
 * Pure. */
bool disk_is_low(uint64_t free_bytes, uint64_t min_free, bool was_low);

/* Returns the module's state. */
struct disk *disk_state(const struct control *control);

#endif
