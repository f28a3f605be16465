#include "raft/fsm/history_trim.h"

#include "raft/fsm/refusal.h"

bool history_trim_encode(struct buffer *out, const struct command_header *header,
                         uint64_t keep_bytes)
{
    struct command_header own = *header;

    own.number = COMMAND_HISTORY_TRIM;
    command_begin(out, &own);
    pack_array(out, 1);
    pack_u64(out, keep_bytes);
    return !out->failed;
}

enum result history_trim_apply(struct command_context *call)
{
    struct unpack in = unpack_init(call->body);

    unpack_array(&in, 1);
    const uint64_t keep_bytes = unpack_u64(&in);
    if (!unpack_done(&in))
        return command_malformed(call);
    return history_trim(call->txn, keep_bytes);
}

bool history_trim_is_useful(struct env *env, uint64_t bytes)
{
    uint64_t count, held_bytes;
    struct txn *txn;

    if (env_begin_read(env, &txn) != GW_OK)
        return false;
    const enum result result = history_size(txn, &count, &held_bytes);
    txn_abort(txn);
    return result == GW_OK && count > 1 && held_bytes > bytes;
}
