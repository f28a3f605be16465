/* Arrays of numbers, whose order is part of the peer protocol. */
#include "resilience/quota/token_message.h"

#include <stddef.h>

#define GRANT_FIELDS 6u
#define ASK_FIELDS   (sizeof ask_fields / sizeof *ask_fields)
#define FIELD(name, most)                      \
    {                                          \
        offsetof(struct token_ask, name), most \
    }

static const struct {
    size_t offset;
    uint64_t most;
} ask_fields[] = {
    FIELD(key, UINT64_MAX),
    FIELD(region, UINT64_MAX),
    FIELD(interval_ns, BUCKET_ROOM_MAX),
    FIELD(burst, BUCKET_BURST_MAX),
    FIELD(share, UINT64_MAX),
    FIELD(share_interval_ns, BUCKET_ROOM_MAX),
    FIELD(share_burst, BUCKET_BURST_MAX),
    FIELD(level_ns, UINT64_MAX),
    FIELD(cost, BUCKET_BURST_MAX),
    FIELD(needed, TOKEN_COUNT_MAX),
    FIELD(spare, TOKEN_COUNT_MAX),
    FIELD(serial, UINT64_MAX),
    FIELD(kept, TOKEN_COUNT_MAX),
    FIELD(returned, TOKEN_COUNT_MAX),
    FIELD(used_age_ns, UINT64_MAX),
};

void token_asks_pack(struct buffer *out, const struct token_ask *asks, uint32_t count)
{
    buffer_append_slice(out, TOKEN_MESSAGE_PREFIX);
    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        pack_array(out, ASK_FIELDS);
        for (size_t k = 0; k < ASK_FIELDS; k++)
            pack_u64(out, *(const uint64_t *)(const void *)((const char *)&asks[i] +
                                                            ask_fields[k].offset));
    }
}

static bool read_ask(struct unpack_reader *in, struct token_ask *ask)
{
    if (!unpack_open_array(in, ASK_FIELDS))
        return false;
    for (size_t k = 0; k < ASK_FIELDS; k++) {
        uint64_t *value = (void *)((char *)ask + ask_fields[k].offset);
        if (!unpack_read_u64(in, value) || *value > ask_fields[k].most)
            return false;
    }
    return true;
}

bool token_asks_unpack(struct slice bytes, struct token_ask asks[TOKEN_ITEMS],
                       uint32_t *ret_count)
{
    struct unpack_reader in;
    size_t count;

    if (!slice_starts_with(bytes, TOKEN_MESSAGE_PREFIX))
        return false;
    unpack_reader_init(&in, slice_from(bytes, TOKEN_MESSAGE_PREFIX.size));
    if (!unpack_read_array(&in, &count) || count > TOKEN_ITEMS)
        return false;
    for (*ret_count = 0; *ret_count < count; ++*ret_count) {
        if (!read_ask(&in, &asks[*ret_count]))
            return false;
    }
    return in.rest.size == 0;
}

void token_grants_pack(struct buffer *out, const struct token_grant *grants, uint32_t count)
{
    pack_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        pack_array(out, GRANT_FIELDS);
        pack_u64(out, grants[i].status);
        pack_u64(out, grants[i].serial);
        pack_bool(out, grants[i].is_renewal);
        pack_u64(out, grants[i].tokens);
        pack_u64(out, grants[i].remaining);
        pack_u64(out, grants[i].retry_ns);
    }
}

bool token_grants_unpack(struct slice bytes, struct token_grant *grants, uint32_t count)
{
    struct unpack_reader in;
    uint64_t status;

    unpack_reader_init(&in, bytes);
    if (!unpack_open_array(&in, count))
        return false;
    for (struct token_grant *grant = grants; grant < grants + count; grant++) {
        if (!unpack_open_array(&in, GRANT_FIELDS) || !unpack_read_u64(&in, &status) ||
            !unpack_read_u64(&in, &grant->serial) ||
            !unpack_read_bool(&in, &grant->is_renewal) ||
            !unpack_read_u64(&in, &grant->tokens) ||
            !unpack_read_u64(&in, &grant->remaining) ||
            !unpack_read_u64(&in, &grant->retry_ns) || status > TOKEN_EXHAUSTED ||
            grant->tokens > BUCKET_BURST_MAX || grant->retry_ns > 2 * BUCKET_ROOM_MAX)
            return false;
        grant->status = (enum token_status)status;
    }
    return in.rest.size == 0;
}
