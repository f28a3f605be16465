#include "raft/replica/wire_acked.h"

#include "base/unpack.h"
#include "raft/replica/wire.h"

#define FORMAT 1
#define FIELDS 6

bool wire_is_acked(struct slice bytes)
{
    struct unpack in = unpack_init(bytes);

    unpack_array_max(&in, 16);
    uint64_t format = unpack_u64(&in), type = unpack_u64(&in);
    return !in.failed && format == FORMAT &&
           (type == WIRE_ACKED_CHECK || type == WIRE_ACKED_LOST);
}

bool wire_acked_encode(struct buffer *out, const struct wire_acked *message)
{
    pack_array(out, FIELDS);
    pack_u64(out, FORMAT);
    pack_u64(out, (uint64_t)message->type);
    pack_u64(out, message->term);
    pack_u64(out, message->index);
    pack_u64(out, message->index_term);
    pack_bool(out, message->wants_reply);
    return !out->failed;
}

bool wire_acked_decode(struct slice bytes, struct wire_acked *ret_message)
{
    struct unpack in = unpack_init(bytes);
    struct wire_acked message = {0};

    if (!wire_is_acked(bytes))
        return false;
    unpack_array(&in, FIELDS);
    unpack_u64(&in);
    message.type = (enum wire_acked_type)unpack_u64_max(&in, WIRE_ACKED_LOST);
    message.term = unpack_u64_max(&in, WIRE_INDEX_LIMIT);
    message.index = unpack_u64_max(&in, WIRE_INDEX_LIMIT);
    message.index_term = unpack_u64_max(&in, message.term);
    message.wants_reply = unpack_bool(&in);
    if (!unpack_done(&in) || message.index == 0 || message.index_term == 0)
        return false;
    *ret_message = message;
    return true;
}
