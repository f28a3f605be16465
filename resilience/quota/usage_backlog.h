/* Durable usage that this node admitted and the log does not hold yet.
 *
 * Usage is summed by key, then sealed into numbered batches. A batch is sent until it is
 * acknowledged, and the state machine applies each number once. One thread. */
#ifndef GW_RESILIENCE_QUOTA_USAGE_BACKLOG_H
#define GW_RESILIENCE_QUOTA_USAGE_BACKLOG_H

#include "base/list.h"
#include "base/table.h"
#include "resilience/quota/usage_item.h"

#define USAGE_BACKLOG_KEYS    65536u /* calendar quotas and reservations may double it */
#define USAGE_BACKLOG_BATCHES 128u

struct usage_batch {
    struct list_link link;
    uint64_t sequence;
    uint32_t count;
    struct usage_item items[];
};

struct usage_backlog {
    struct table open;         /* by key and domain; owned */
    struct list_link ranks[3]; /* the same, in the order in which they are sealed */
    struct list_link batches;  /* oldest first; owned */
    uint32_t batch_count;
    uint32_t reservations; /* in `open`: requests are waiting for them */
    uint64_t dropped;      /* items, for lack of capacity */
};

void usage_backlog_init(struct usage_backlog *backlog);
void usage_backlog_deinit(struct usage_backlog *backlog);
/* False: it was dropped. */
bool usage_backlog_add(struct usage_backlog *backlog, const struct usage_item *item,
                       struct usage_time time);
/* Moves up to USAGE_ITEMS into a batch: reservations and calendar quotas first, then keys
 * with several requests. False: there are none, or no memory. */
bool usage_backlog_seal(struct usage_backlog *backlog, uint64_t sequence);
/* The batch to send. NULL: none is sealed. */
struct usage_batch *usage_backlog_first(const struct usage_backlog *backlog);
void usage_backlog_remove_first(struct usage_backlog *backlog);

/* Writes the sealed batches, for the next process of this node. */
void usage_backlog_save(const struct usage_backlog *backlog, uint64_t node,
                        struct usage_time time, struct buffer *out);
/* Appends the saved batches of `node` that are numbered above `applied`. False: the bytes
 * are malformed. */
bool usage_backlog_load(struct usage_backlog *backlog, struct slice bytes, uint64_t node,
                        uint64_t applied, struct usage_time time);

#endif
