#include "resilience/breaker/message.h"

#include "base/hash.h"

void message_pack(struct buffer *out, const struct message_item *items, size_t count)
{
    buffer_append_byte(out, MESSAGE_FIRST_BYTE);
    pack_array(out, count);
    for (size_t i = 0; i < count; i++) {
        const struct message_item *item = &items[i];
        bool has_vote = item->type == MESSAGE_VOTE || item->type == MESSAGE_STEP;

        pack_array(out, 8);
        pack_u64(out, item->type);
        pack_text(out, item->key);
        if (has_vote)
            vote_pack(out, &item->vote);
        else
            pack_nil(out);
        pack_u64(out, item->epoch);
        pack_u64(out, item->number);
        pack_u64(out, item->timeout_ms);
        pack_u64(out, item->step);
        pack_bool(out, item->is_good);
    }
}

static bool read_item(struct unpack_reader *in, struct message_item *ret_item)
{
    struct message_item item = {.key = {"", 0}};
    struct verdict_key parts;
    uint32_t type;

    if (!unpack_open_array(in, 8) || !unpack_read_u32(in, &type) || type < MESSAGE_VOTE ||
        type > MESSAGE_ASK || !unpack_read_string(in, &item.key) ||
        !verdict_key_parse(item.key, &parts) ||
        (!unpack_take_nil(in) && !vote_unpack(in, &item.vote)) ||
        !unpack_read_u64(in, &item.epoch) || !unpack_read_u64(in, &item.number) ||
        !unpack_read_u64(in, &item.timeout_ms) || !unpack_read_u32(in, &item.step) ||
        !unpack_read_bool(in, &item.is_good))
        return false;
    item.type = (enum message_type)type;
    *ret_item = item;
    return true;
}

bool message_unpack(struct slice bytes, uint64_t from,
                    struct message_item items[MESSAGE_ITEMS], size_t *ret_count)
{
    struct unpack_reader in;
    size_t count;

    if (bytes.size == 0 || bytes.data[0] != MESSAGE_FIRST_BYTE)
        return false;
    unpack_reader_init(&in, slice_from(bytes, 1));
    if (!unpack_read_array(&in, &count) || count > MESSAGE_ITEMS)
        return false;
    for (size_t i = 0; i < count; i++) {
        if (!read_item(&in, &items[i]))
            return false;
        items[i].vote.node = from;
    }
    if (in.rest.size > 0)
        return false;
    *ret_count = count;
    return true;
}

uint64_t message_order(struct slice key)
{
    return hash_stable(key);
}
