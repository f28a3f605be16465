/* Usage that one node admitted for one key, as reports and checkpoints carry it. */
#ifndef GW_RESILIENCE_QUOTA_USAGE_ITEM_H
#define GW_RESILIENCE_QUOTA_USAGE_ITEM_H

#include "base/cluster/cluster_size.h"
#include "base/unpack.h"
#include "resilience/quota/bucket.h"

#define USAGE_ITEMS 2048u /* in one report or checkpoint */
#define USAGE_NODES ((unsigned)CLUSTER_MEMBERS_MAX)

/* Numbers are part of the stored format. When a checkpoint page is full, lower ones are
 * dropped first. */
enum usage_type {
    USAGE_RATE = 0,
    USAGE_RESERVATION = 1, /* of a strict limit: an upper bound, see token_owner.h */
    USAGE_CALENDAR = 2
};

struct usage_item {
    uint64_t key;
    uint64_t domain;             /* ID of the set of nodes that count it together; 0: all */
    uint64_t interval_ns, burst; /* as in struct bucket, also for a calendar period */
    uint64_t amount;             /* tokens; of a reservation: the bucket's level in ns */
    uint64_t at_ns;              /* no later than the first of its requests */
    enum usage_type type;
    bool is_durable; /* it is also written to a checkpoint */
};

/* One moment on two clocks. */
struct usage_time {
    uint64_t now_ns, wall_ms;
};

/* Times travel as ages, relative to `now_ns`. */
void usage_items_pack(struct buffer *out, const struct usage_item *items, uint32_t count,
                      uint64_t now_ns);
/* `items` holds USAGE_ITEMS. False: they are malformed. */
bool usage_items_read(struct unpack_reader *in, uint64_t now_ns, struct usage_item *items,
                      uint32_t *ret_count);
/* Whether a bucket can have this interval and burst. */
bool usage_rule_is_valid(uint64_t interval_ns, uint64_t burst);

#endif
