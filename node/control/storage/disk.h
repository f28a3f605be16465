/* The disk under the data directory: how much room it has, and what follows from that.
 *
 * Below `store.minFree` this node does not lead: its member is told so, and of a voter
 * whose disk has room, to hand leadership to (raft/rules/step_down.h); where nobody else
 * can lead it takes no proposals (503 disk_low). It follows and serves as before. A log
 * that finds no room at all halts the member, as any failed write does; but once there is
 * room again, and the disk has taken a write whole, a new member is started in the old
 * one's place: to the others it looks like a node that was restarted. Loop's thread. */
#ifndef GW_NODE_CONTROL_STORAGE_DISK_H
#define GW_NODE_CONTROL_STORAGE_DISK_H

#include "base/error.h"
#include "node/control/util/job.h"

struct control;
struct member;

struct disk {
    uint64_t free_bytes;
    bool is_back_under_way; /* the old member is gone, or about to be */
    bool is_hopeless;       /* the disk is not full but broken */
    struct job job;
    enum result proved;
    struct member *old;
    uint64_t successor;        /* as the member was told; 0: none */
    uint64_t tried_ms;         /* the last attempt to come back; 0: never */
    uint64_t returns, refused; /* only rise */
};

/* Pure: whether a disk with so much room is low. Once it is, some more than the least is
 * asked for, so that it is not on and off. `min_free` 0: never. */
bool disk_is_low(uint64_t free_bytes, uint64_t min_free, bool was_low);

/* Returns the module's state. */
struct disk *disk_state(const struct control *control);

#endif
