/* Key rotation and CA rotation exclude each other, but each checks only before it
 * proposes. Every step of a key rotation therefore searches for sealed records: a
 * missed record could never be decrypted once the old key is deleted. */
#include "node/control/keys/reseal.h"

#include "pki/key.h"
#include "raft/fsm/node_record.h"
#include "store/records.h"

static bool reseal_record(const struct seal_key *from, const struct seal_key *to,
                          struct slice value, struct buffer *out)
{
    struct error err = ERROR_NONE;
    struct buffer plain, sealed;
    struct ca_record ca;
    bool is_open = false;

    buffer_init(&plain, 64u << 10);
    buffer_init(&sealed, 64u << 10);
    if (!ca_record_unpack(value, &ca)) {
        err.code = GW_DAMAGED;
    } else if (ca.sealed_key.size == 0 ||
               seal_open(to, SLICE("_ca/1"), ca.sealed_key, &plain, &err) == GW_OK) {
        is_open = true;
    } else {
        err = (struct error)ERROR_NONE;
        is_open =
            seal_open(from, SLICE("_ca/1"), ca.sealed_key, &plain, &err) == GW_OK &&
            seal_bytes(to, SLICE("_ca/1"), buffer_slice(&plain), &sealed, &err) == GW_OK;
        if (is_open)
            ca_record_pack(out, &(struct ca_record){.certificate = ca.certificate,
                                                    .sealed_key = buffer_slice(&sealed)});
    }
    buffer_wipe(&plain);
    buffer_deinit(&sealed);
    return is_open && !out->failed;
}

bool reseal_init(struct reseal *reseal, struct txn *txn, const struct seal_key *from,
                 const struct seal_key *to)
{
    const struct slice keys[RESEAL_MAX] = {CA_KEY, CA_NEXT_KEY};
    bool is_whole = true;

    memset(reseal, 0, sizeof *reseal);
    for (size_t i = 0; i < RESEAL_MAX; i++) {
        struct buffer *value = &reseal->values[i];
        struct record record;
        buffer_init(value, 128u << 10);
        enum result result = record_get(txn, keys[i], &record);
        if (result == GW_NOT_FOUND)
            continue;
        is_whole &= result == GW_OK && reseal_record(from, to, record.value, value);
        if (value->size > 0)
            reseal->items[reseal->count++] =
                (struct system_item){.key = keys[i],
                                     .expected_mod_revision = record.mod_revision,
                                     .value = buffer_slice(value)};
    }
    return is_whole;
}

void reseal_deinit(struct reseal *reseal)
{
    for (size_t i = 0; i < RESEAL_MAX; i++)
        buffer_deinit(&reseal->values[i]);
}
