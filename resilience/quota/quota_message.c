/* Arrays of numbers, whose order is part of the format. */
#include "resilience/quota/quota_message.h"

#include "base/unpack.h"

#define TIME_MAX   (UINT64_MAX / 4) /* sums of two never overflow */
#define SPAN_MAX   (1ull << 42)     /* us: fifty days, so that parts x span fit 64 bits */
#define BURST_MAX  1000000000u
#define ASK_SIZE   10u
#define GRANT_SIZE 5u

static void begin(struct buffer *out, enum quota_message type)
{
    buffer_append_byte(out, QUOTA_FIRST_BYTE);
    pack_array(out, 2);
    pack_u64(out, type);
}

void quota_standing_pack(struct buffer *out, uint64_t version)
{
    begin(out, QUOTA_STANDING);
    pack_u64(out, version);
}

void quota_asks_pack(struct buffer *out, enum quota_message type,
                     const struct quota_ask *asks, uint32_t count)
{
    begin(out, type);
    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct quota_ask *ask = &asks[i];
        pack_array(out, ASK_SIZE);
        pack_u64(out, ask->key);
        pack_u64(out, ask->region);
        pack_u64(out, ask->burst);
        pack_u64(out, ask->span_us);
        pack_u64(out, ask->demand);
        pack_u64(out, ask->nonce);
        pack_u64(out, ask->acked_ms);
        pack_bool(out, ask->is_strict);
        pack_bool(out, ask->is_over);
        pack_u64(out, ask->back);
    }
}

static uint64_t read_u64(struct unpack_reader *in, uint64_t most)
{
    uint64_t value = 0;

    if (unpack_read_u64(in, &value) && value > most)
        in->failed = true;
    return in->failed ? 0 : value;
}

static bool read_ask(struct unpack_reader *in, uint64_t from, struct quota_ask *ask)
{
    *ask = (struct quota_ask){.node = from};
    if (!unpack_open_array(in, ASK_SIZE))
        return false;
    ask->key = read_u64(in, UINT64_MAX);
    ask->region = read_u64(in, UINT64_MAX);
    ask->burst = read_u64(in, BURST_MAX);
    ask->span_us = read_u64(in, SPAN_MAX);
    ask->demand = read_u64(in, 1000ull * QUOTA_WHOLE);
    ask->nonce = read_u64(in, UINT64_MAX);
    ask->acked_ms = read_u64(in, TIME_MAX);
    unpack_read_bool(in, &ask->is_strict);
    unpack_read_bool(in, &ask->is_over);
    ask->back = read_u64(in, SPAN_MAX * QUOTA_WHOLE);
    return !in->failed;
}

bool quota_message_unpack(struct slice bytes, uint64_t from, enum quota_message *ret_type,
                          uint64_t *ret_version, struct quota_ask asks[QUOTA_ITEMS],
                          uint32_t *ret_count)
{
    struct unpack_reader in;
    size_t count;

    *ret_count = 0;
    if (bytes.size == 0 || bytes.data[0] != QUOTA_FIRST_BYTE)
        return false;
    unpack_reader_init(&in, slice_from(bytes, 1));
    if (!unpack_open_array(&in, 2))
        return false;
    *ret_type = (enum quota_message)read_u64(&in, QUOTA_FLOOR_REQUESTS);
    if (*ret_type == QUOTA_STANDING)
        return unpack_read_u64(&in, ret_version) && in.rest.size == 0;
    if ((*ret_type != QUOTA_ASKS && *ret_type != QUOTA_FLOOR_REQUESTS) ||
        !unpack_read_array(&in, &count) || count > QUOTA_ITEMS)
        return false;
    for (; *ret_count < count; ++*ret_count) {
        if (!read_ask(&in, from, &asks[*ret_count]))
            return false;
    }
    return in.rest.size == 0;
}

void quota_confirmed_pack(struct buffer *out, uint64_t version, uint64_t ranges,
                          uint64_t checkpoint)
{
    pack_array(out, checkpoint == 0 ? 2 : 3);
    pack_u64(out, version);
    pack_u64(out, ranges);
    if (checkpoint != 0)
        pack_u64(out, checkpoint);
}

bool quota_confirmed_unpack(struct slice bytes, uint64_t *ret_version, uint64_t *ret_ranges,
                            uint64_t *ret_checkpoint)
{
    struct unpack_reader in;
    size_t count;

    *ret_checkpoint = 0;
    unpack_reader_init(&in, bytes);
    return unpack_read_array(&in, &count) && (count == 2 || count == 3) &&
           unpack_read_u64(&in, ret_version) && unpack_read_u64(&in, ret_ranges) &&
           (count == 2 || unpack_read_u64(&in, ret_checkpoint)) && in.rest.size == 0;
}

void quota_grants_pack(struct buffer *out, const struct quota_grant *grants, uint32_t count)
{
    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        pack_array(out, GRANT_SIZE);
        pack_u64(out, grants[i].key);
        pack_u64(out, grants[i].nonce);
        pack_u64(out, grants[i].at_ms);
        pack_u64(out, grants[i].parts);
        pack_u64(out, grants[i].tokens);
    }
}

bool quota_grants_unpack(struct slice bytes, struct quota_grant grants[QUOTA_ITEMS],
                         uint32_t *ret_count)
{
    struct unpack_reader in;
    size_t count;

    *ret_count = 0;
    unpack_reader_init(&in, bytes);
    if (!unpack_read_array(&in, &count) || count > QUOTA_ITEMS)
        return false;
    for (; *ret_count < count; ++*ret_count) {
        struct quota_grant *grant = &grants[*ret_count];
        if (!unpack_open_array(&in, GRANT_SIZE))
            return false;
        grant->key = read_u64(&in, UINT64_MAX);
        grant->nonce = read_u64(&in, UINT64_MAX);
        grant->at_ms = read_u64(&in, TIME_MAX);
        grant->parts = (uint32_t)read_u64(&in, QUOTA_WHOLE);
        grant->tokens = read_u64(&in, SPAN_MAX * QUOTA_WHOLE);
        if (in.failed)
            return false;
    }
    return in.rest.size == 0;
}
