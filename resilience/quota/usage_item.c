/* An item is an array of numbers, whose order is part of the stored format. */
#include "resilience/quota/usage_item.h"

#define ITEM_FIELDS 8u

void usage_items_pack(struct buffer *out, const struct usage_item *items, uint32_t count,
                      uint64_t now_ns)
{
    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct usage_item *item = &items[i];
        pack_array(out, ITEM_FIELDS);
        pack_u64(out, item->key);
        pack_u64(out, item->domain);
        pack_u64(out, item->interval_ns);
        pack_u64(out, item->burst);
        pack_u64(out, item->amount);
        pack_u64(out, now_ns > item->at_ns ? now_ns - item->at_ns : 0);
        pack_u64(out, item->type);
        pack_bool(out, item->is_durable);
    }
}

bool usage_rule_is_valid(uint64_t interval_ns, uint64_t burst)
{
    return interval_ns > 0 && burst > 0 && burst <= BUCKET_BURST_MAX &&
           interval_ns <= BUCKET_ROOM_MAX / burst;
}

static bool read_item(struct unpack_reader *in, uint64_t now_ns, struct usage_item *item)
{
    uint64_t age_ns, type;

    if (!unpack_open_array(in, ITEM_FIELDS) || !unpack_read_u64(in, &item->key) ||
        !unpack_read_u64(in, &item->domain) || !unpack_read_u64(in, &item->interval_ns) ||
        !unpack_read_u64(in, &item->burst) || !unpack_read_u64(in, &item->amount) ||
        !unpack_read_u64(in, &age_ns) || !unpack_read_u64(in, &type) ||
        !unpack_read_bool(in, &item->is_durable) || type > USAGE_CALENDAR)
        return false;
    item->type = (enum usage_type)type;
    item->at_ns = now_ns > age_ns ? now_ns - age_ns : 0;
    return usage_rule_is_valid(item->interval_ns, item->burst) &&
           item->amount <= BUCKET_ROOM_MAX * 2;
}

bool usage_items_read(struct unpack_reader *in, uint64_t now_ns, struct usage_item *items,
                      uint32_t *ret_count)
{
    size_t count;

    if (!unpack_read_array(in, &count) || count > USAGE_ITEMS)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (!read_item(in, now_ns, &items[i]))
            return false;
    }
    *ret_count = (uint32_t)count;
    return true;
}
