/* What a region has agreed on that a name stands for, as it is recorded:
 *
 *   "_dns/REGION/TYPE/NAME"  struct discover_set, TYPE "a" or "srv"
 *   "_dns"                   index of the last entry that changed any of them
 *
 * By region, since a name server may answer each with what is near. Written by the command
 * for the cluster's own records (raft/fsm/system.h), which a version that knows nothing of
 * them takes and keeps. Pure. */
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

/* Into `out` of DISCOVER_KEY_SIZE, which the slice borrows; empty: too long. */
struct slice discover_key_format(const struct discover_key *key, char *out);
/* Slices borrow from `text`. */
bool discover_key_parse(struct slice text, struct discover_key *ret_key);

void discover_set_pack(struct buffer *out, const struct discover_set *set);
/* False: malformed, or no address. */
bool discover_set_unpack(struct slice bytes, struct discover_set *ret_set);

#endif
