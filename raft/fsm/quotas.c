/* The leader computes the record. The state machine only checks that it has not changed in
 * the meantime. */
#include "raft/fsm/quotas.h"

#include "raft/fsm/refusal.h"

/* Refusal and event texts in this file are replicated state: see raft/fsm/refusal.h. */

bool quotas_encode(struct buffer *out, const struct command_header *header,
                   const struct quota_record *record)
{
    struct command_header numbered = *header;

    numbered.number = COMMAND_QUOTA;
    command_begin(out, &numbered);
    quota_record_pack(out, record);
    return !out->failed;
}

enum result quotas_get(struct txn *txn, struct quota_record *ret_record)
{
    struct record record;
    enum result result = record_get(txn, QUOTAS_KEY, &record);

    *ret_record = (struct quota_record){0};
    if (result != GW_OK)
        return result == GW_NOT_FOUND ? GW_OK : result;
    return quota_record_unpack(record.value, ret_record) ? GW_OK : GW_DAMAGED;
}

enum result quotas_apply(struct command_context *call)
{
    struct quota_record next, before;

    if (!quota_record_unpack(call->body, &next))
        return command_malformed(call);
    enum result result = quotas_get(call->txn, &before);
    if (result != GW_OK)
        return result;
    if (next.version != before.version + 1)
        return command_refuse(call, GW_CONFLICT, "%s", "shared rates were dealt out anew");
    return record_put(call->txn, QUOTAS_KEY, call->body, call->index);
}
