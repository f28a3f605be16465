/* Splits a change that is too large for one transaction into parts.
 *
 * After every part the configuration is valid, and no request gets through that is rejected
 * both before the change and after it. Objects for which no order achieves that stay in one
 * part. rollout_order.c has the rules. One thread. */
#ifndef GW_MODEL_SOURCE_ROLLOUT_H
#define GW_MODEL_SOURCE_ROLLOUT_H

#include "model/catalog/change.h"

struct rollout_size {
    size_t objects;
    size_t stored_bytes;  /* in the log entry */
    size_t request_bytes; /* in the request body */
};

struct rollout_input {
    const struct catalog *before;
    const struct change *change;      /* valid, and compared with `before` */
    const struct rollout_size *sizes; /* of each item of the change */
    struct rollout_size usual;        /* of a part, where there is a choice */
    struct rollout_size most;         /* of a transaction */
};

struct rollout {
    uint32_t *items; /* indexes of the items that change something, in order */
    size_t item_count;
    size_t *ends; /* of each part, in `items` */
    size_t part_count;
    struct arena arena;
};

/* A change that fits `most` gets one part, even if it is empty. GW_TOO_LARGE: it cannot be
 * split safely. The caller deinitialises the rollout in every case. */
enum result rollout_plan(const struct rollout_input *input, struct rollout *ret_rollout,
                         struct error *err);
void rollout_deinit(struct rollout *rollout);

static inline size_t rollout_part_start(const struct rollout *rollout, size_t part)
{
    return part == 0 ? 0 : rollout->ends[part - 1];
}
/* Adds the items of a part to `out`. False: out of memory. */
bool rollout_part_change(const struct rollout *rollout, const struct change *change,
                         size_t part, struct change *out);

#endif
