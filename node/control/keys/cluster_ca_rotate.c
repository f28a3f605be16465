/* CA rotation, on the leader. All progress is in the records, so a new leader
 * continues where the previous one stopped. A member that is down blocks the rotation,
 * because it would otherwise be locked out permanently. */
#include "base/log.h"
#include "base/time.h"
#include "node/control/keys/cluster_ca.h"
#include "raft/fsm/key_inventory.h"
#include "raft/fsm/system.h"
#include "store/records.h"

#include <openssl/sha.h>

struct rotation {
    struct record ca, next, old; /* mod_revision 0: absent; borrow from the transaction */
    struct buffer bundle;
    uint8_t trust[KEY_INVENTORY_TRUST_SIZE];
    X509 *signs; /* the signing CA; owned */
};

static bool read_rotation(struct txn *txn, struct rotation *rotation)
{
    struct ca_record ca;
    struct error ignored;

    record_get(txn, CA_NEXT_KEY, &rotation->next);
    record_get(txn, CA_OLD_KEY, &rotation->old);
    if (rotation->next.mod_revision == 0 && rotation->old.mod_revision == 0)
        return false;
    if (record_get(txn, CA_KEY, &rotation->ca) != GW_OK ||
        !ca_record_unpack(rotation->ca.value, &ca) ||
        certificate_from_pem(ca.certificate, &rotation->signs, &ignored) != GW_OK ||
        cluster_ca_bundle(txn, &rotation->bundle) != GW_OK)
        return false;
    SHA256((const unsigned char *)rotation->bundle.data, rotation->bundle.size,
           rotation->trust);
    return true;
}

static bool is_ready_for_step(struct txn *txn, const struct rotation *rotation, uint64_t id)
{
    struct key_inventory_record holding;
    struct record record;
    struct error ignored;
    X509 *certificate = NULL;
    char key[NODE_KEY_SIZE];

    if (record_get(txn, key_inventory_record_key(id, key), &record) != GW_OK ||
        !key_inventory_record_unpack(record.value, &holding) ||
        memcmp(holding.trust.data, rotation->trust, sizeof rotation->trust) != 0)
        return false;
    if (rotation->next.mod_revision != 0)
        return true;
    bool is_renewed =
        certificate_from_pem(holding.certificate, &certificate, &ignored) == GW_OK &&
        certificate_is_signed_by(certificate, rotation->signs);
    certificate_free(certificate);
    return is_renewed;
}

/* This entry deletes the old CA's key. */
static size_t build_switch_items(const struct rotation *rotation, struct buffer *old,
                                 struct system_item *items)
{
    struct ca_record ca;
    size_t count = 0;

    if (rotation->next.mod_revision == 0) {
        items[count++] =
            (struct system_item){.key = CA_OLD_KEY,
                                 .expected_mod_revision = rotation->old.mod_revision,
                                 .is_delete = true};
        return count;
    }
    ca_record_unpack(rotation->ca.value, &ca);
    ca_record_pack(
        old, &(struct ca_record){.certificate = ca.certificate, .sealed_key = SLICE("")});
    items[count++] =
        (struct system_item){.key = CA_KEY,
                             .expected_mod_revision = rotation->ca.mod_revision,
                             .value = rotation->next.value};
    items[count++] =
        (struct system_item){.key = CA_NEXT_KEY,
                             .expected_mod_revision = rotation->next.mod_revision,
                             .is_delete = true};
    items[count++] = (struct system_item){.key = CA_OLD_KEY, .value = buffer_slice(old)};
    return count;
}

/* The entry is rejected after a concurrent change. The next check then decides again. */
static void on_step_done(struct control_call *call)
{
    if (call->member.result == GW_OK)
        log_event(LOG_INFO, "authority", "a step of its rotation is done",
                  LOG_U64("index", call->member.index),
                  LOG_MESSAGE("completed a step of the CA rotation"));
    control_call_free(call);
}

bool cluster_ca_step(struct control *control)
{
    const struct command_header header = {.wall_ms = time_wall_ms()};
    struct rotation rotation = {0};
    struct system_item items[3];
    struct buffer old, command;
    struct txn *txn;
    bool is_due, is_sent = false;

    if (env_begin_read(control->env, &txn) != GW_OK)
        return false;
    buffer_init(&rotation.bundle, 256u << 10);
    buffer_init(&old, 128u << 10);
    buffer_init(&command, 0);
    is_due = read_rotation(txn, &rotation);
    for (size_t i = 0; is_due && i < control->nodes.count; i++)
        is_due = is_ready_for_step(txn, &rotation, control->nodes.items[i].id);
    if (is_due) {
        size_t count = build_switch_items(&rotation, &old, items);
        is_sent = !old.failed && system_encode(&command, &header, items, count) &&
                  control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                               on_step_done, NULL);
    }
    txn_abort(txn);
    certificate_free(rotation.signs);
    buffer_deinit(&rotation.bundle);
    buffer_deinit(&old);
    buffer_deinit(&command);
    return is_sent;
}
