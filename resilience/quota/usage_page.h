/* Checkpointed usage: the sum of what all nodes wrote to the log, in pages of bounded size.
 *
 * A key's top bits choose its page. Times in a page are wall time in nanoseconds, so
 * buckets refill while the whole cluster is down. Pure functions, used by the state
 * machine. */
#ifndef GW_RESILIENCE_QUOTA_USAGE_PAGE_H
#define GW_RESILIENCE_QUOTA_USAGE_PAGE_H

#include "resilience/quota/usage_item.h"

#define USAGE_PAGES     4096u
#define USAGE_PAGE_ROWS 64u

struct usage_row {
    uint64_t key, domain;
    enum usage_type type;
    struct bucket bucket;
};
struct usage_page {
    uint32_t count;
    struct usage_row rows[USAGE_PAGE_ROWS];
};

static inline uint32_t usage_page_of(uint64_t key)
{
    return (uint32_t)(key >> 52);
}

void usage_page_pack(struct buffer *out, const struct usage_page *page);
bool usage_page_unpack(struct slice bytes, struct usage_page *ret_page);
/* Removes full buckets and past periods. Returns whether it removed any. */
bool usage_page_expire(struct usage_page *page, uint64_t wall_ms);
/* `item->at_ns` is wall time. False: the page was full, and either its least important row
 * or the item was dropped. */
bool usage_page_add(struct usage_page *page, const struct usage_item *item, uint32_t nodes,
                    uint64_t wall_ms);
/* The row's bucket on the reader's clock. A wall clock that is behind the writer's adds no
 * usage. */
struct bucket usage_row_bucket(const struct usage_row *row, struct usage_time time);

#endif
