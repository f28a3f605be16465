/* The stored form of a region's DNS results:
 *   "_dns/REGION/TYPE/NAME"  struct discover_set, TYPE "a" or "srv"
 *   "_dns"                   index of the last entry that changed any of them
 * Results are per region, because a name server may return nearby addresses to each. They
 * are written by the system command (raft/fsm/system.h), so a version that does not know
 * them still stores them. No I/O; any thread. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DISCOVER_RECORD_H
#define GW_NODE_CONTROL_DISCOVERY_DISCOVER_RECORD_H

#include "base/buffer.h"
#include "node/control/discovery/discover_set.h"

#define DISCOVER_PREFIX   SLICE("_dns/")
#define DISCOVER_KEY      SLICE("_dns")
#define DISCOVER_KEY_SIZE 400

struct discover_key {
    struct slice region, name;
    bool is_srv;
};

/* `out` has DISCOVER_KEY_SIZE bytes, and the result borrows it. Empty: the key is too
 * long. */
struct slice discover_key_format(const struct discover_key *key, char *out);
/* Slices borrow from `text`. */
bool discover_key_parse(struct slice text, struct discover_key *ret_key);

void discover_set_pack(struct buffer *out, const struct discover_set *set);
/* Returns false if the record is malformed. A set without addresses is valid. */
bool discover_set_unpack(struct slice bytes, struct discover_set *ret_set);

#endif
