/* Cluster key rotation, on the leader. It takes two more entries after the first, each
 * written once every member has reported the previous step (raft/fsm/key_inventory.h):
 *
 *   _keys/next   nodes store the next key beside the current one
 *   _keys/old    records are sealed with the new key, and nodes switch to it
 *   neither      nodes delete the old key, which seals nothing any more (reseal.h)
 *
 * While "_keys/old" exists, the secrets in resources are resealed by ordinary
 * configuration changes, a few hundred objects at a time.
 *
 * The first entry carries the new key sealed with the old one, so the key is in clear
 * text only in the nodes' data directories. */
#include "base/log.h"
#include "base/time.h"
#include "node/control/config/proposer_env.h"
#include "node/control/config/write.h"
#include "node/control/keys/keyring.h"
#include "node/control/keys/reseal.h"
#include "node/control/util/secrets.h"
#include "raft/fsm/key_inventory.h"
#include "raft/fsm/system.h"
#include "store/records.h"

#include <stdlib.h>

#define TURN_OBJECTS 200

struct key_rotate_state {
    bool is_resealing; /* secrets are being sealed with the new key */
};

static struct key_rotate_state *key_rotate_state(const struct control *control);

struct rotation {
    struct record next, old, keys; /* mod_revision 0: absent; borrowed */
    struct turning_record turning;
    struct keys_record known;
};

static bool read_rotation(struct txn *txn, struct rotation *rotation)
{
    record_get(txn, KEYS_NEXT_KEY, &rotation->next);
    record_get(txn, KEYS_OLD_KEY, &rotation->old);
    if (rotation->next.mod_revision == 0 && rotation->old.mod_revision == 0)
        return false;
    if (record_get(txn, KEYS_KEY, &rotation->keys) == GW_OK)
        keys_record_unpack(rotation->keys.value, &rotation->known);
    return rotation->next.mod_revision == 0 ||
           turning_record_unpack(rotation->next.value, &rotation->turning);
}

static bool is_ready_for_step(struct txn *txn, const struct rotation *rotation, uint64_t id)
{
    struct key_inventory_record holding;
    struct record record;
    char key[NODE_KEY_SIZE];

    if (record_get(txn, key_inventory_record_key(id, key), &record) != GW_OK ||
        !key_inventory_record_unpack(record.value, &holding))
        return false;
    return rotation->next.mod_revision != 0
               ? slice_equal(holding.other_key, rotation->turning.name)
               : slice_equal(holding.key, rotation->known.current);
}

static void on_step_done(struct control_call *call)
{
    if (call->member.result == GW_OK)
        log_event(LOG_INFO, "keyring", "a step of the cluster key's rotation is done",
                  LOG_U64("index", call->member.index),
                  LOG_MESSAGE("completed a step of the cluster key rotation"));
    control_call_free(call);
}

/* Encodes the resealed records, followed by `more`. */
static bool encode(struct txn *txn, const struct seal_key *from, const struct seal_key *to,
                   const struct command_header *header, const struct system_item *more,
                   size_t more_count, struct buffer *command)
{
    struct system_item items[RESEAL_MAX + 3];
    struct reseal reseal;

    bool is_encoded = reseal_init(&reseal, txn, from, to);
    memcpy(items, reseal.items, reseal.count * sizeof *items);
    memcpy(items + reseal.count, more, more_count * sizeof *items);
    is_encoded =
        is_encoded && system_encode(command, header, items, reseal.count + more_count);
    reseal_deinit(&reseal);
    return is_encoded;
}

/* The entry that activates the key also reseals all sealed records. */
static bool encode_change(const struct control *control, struct txn *txn,
                          struct rotation *rotation, uint64_t wall_ms,
                          struct buffer *command)
{
    const struct command_header header = {.wall_ms = wall_ms};
    char old_name[SEAL_NAME_SIZE], name[SEAL_NAME_SIZE];
    struct buffer keys, old;

    if (!control->has_other_key)
        return false;
    seal_key_name(&control->key, old_name);
    seal_key_name(&control->other_key, name);
    if (!slice_equal(slice_from_string(name), rotation->turning.name))
        return false;
    buffer_init(&keys, 4096);
    buffer_init(&old, 4096);
    rotation->known.current = rotation->turning.name;
    rotation->known.rotated_ms = wall_ms;
    keys_record_pack(&keys, &rotation->known);
    turning_record_pack(&old, &(struct turning_record){.name = slice_from_string(old_name),
                                                       .sealed = SLICE("")});
    const struct system_item items[] = {
        {.key = KEYS_KEY,
         .expected_mod_revision = rotation->keys.mod_revision,
         .value = buffer_slice(&keys)},
        {.key = KEYS_NEXT_KEY,
         .expected_mod_revision = rotation->next.mod_revision,
         .is_delete = true},
        {.key = KEYS_OLD_KEY, .value = buffer_slice(&old)}};
    bool is_encoded =
        encode(txn, &control->key, &control->other_key, &header, items, 3, command);
    buffer_deinit(&keys);
    buffer_deinit(&old);
    return is_encoded;
}

/* --- secrets in resources ------------------------------------------------- */

struct reseal_batch {
    struct write write;
    struct buffer body;
    struct control *control;
};

static void on_resealed(struct write *write)
{
    struct reseal_batch *reseal_batch = write->owner;

    key_rotate_state(reseal_batch->control)->is_resealing = false;
    if (write->result == GW_OK)
        log_event(LOG_INFO, "keyring", "secrets are sealed by the new key",
                  LOG_U64("revision", write->revision),
                  LOG_U64("objects", write->changed_count),
                  LOG_MESSAGE("re-encrypted secrets with the new cluster key"));
    else
        log_event(
            LOG_WARN, "keyring", "secrets could not be sealed anew: again soon",
            LOG_STR("why", write->err.text),
            LOG_MESSAGE(
                "could not re-encrypt secrets with the new cluster key; retrying soon"));
    write_deinit(write);
    buffer_deinit(&reseal_batch->body);
    free(reseal_batch);
}

/* Applies the stored object again, so that the write path reseals it. */
static void emit_sealed(struct json_writer *writer, const struct secret_keys *keys,
                        const struct catalog *catalog)
{
    const struct resource *resource;
    unsigned count = 0;

    json_write_object(writer);
    json_write_key(writer, "objects");
    json_write_array(writer);
    for (int kind = 0; kind < KIND_COUNT; kind++) {
        if (!kind_has_secrets((enum kind)kind))
            continue;
        catalog_each(catalog, kind, resource)
        {
            if (count < TURN_OBJECTS && secrets_of_are_old(keys, resource)) {
                resource_emit(writer, resource, RESOURCE_EXPORT);
                count++;
            }
        }
    }
    json_write_array_end(writer);
    json_write_object_end(writer);
}

/* Returns true while a change is in flight or is not visible here yet. */
static bool reseal_secrets(struct control *control, struct txn *txn)
{
    const struct secret_keys keys = {control->key, control->other_key,
                                     control->has_other_key};
    struct record_state state;
    struct json_writer writer;

    if (key_rotate_state(control)->is_resealing || control->visible == NULL ||
        record_state_get(txn, &state) != GW_OK ||
        control->visible->catalog.revision != state.revision)
        return true;
    if (!keys.has_other || !secrets_are_old(&keys, &control->visible->catalog))
        return false;
    struct reseal_batch *reseal_batch = calloc(1, sizeof *reseal_batch);
    if (reseal_batch == NULL)
        return true;
    reseal_batch->control = control;
    buffer_init(&reseal_batch->body, 0);
    json_writer_init(&writer, &reseal_batch->body, false);
    emit_sealed(&writer, &keys, &control->visible->catalog);
    write_init(&reseal_batch->write);
    reseal_batch->write.type = WRITE_APPLY;
    reseal_batch->write.body = buffer_slice(&reseal_batch->body);
    reseal_batch->write.is_rotation = true;
    reseal_batch->write.actor = SLICE("quorumgate");
    reseal_batch->write.message = SLICE("cluster key rotated");
    reseal_batch->write.owner = reseal_batch;
    reseal_batch->write.done = on_resealed;
    key_rotate_state(control)->is_resealing = true;
    proposer_submit(proposer_of(control), &reseal_batch->write);
    return true;
}

bool keyring_step(struct control *control)
{
    const struct command_header header = {.wall_ms = time_wall_ms()};
    struct rotation rotation = {0};
    struct buffer command;
    struct txn *txn;
    bool is_due, is_sent = false;

    if (env_begin_read(control->env, &txn) != GW_OK)
        return false;
    buffer_init(&command, 0);
    is_due = read_rotation(txn, &rotation);
    for (size_t i = 0; is_due && i < control->nodes.count; i++)
        is_due = is_ready_for_step(txn, &rotation, control->nodes.items[i].id);
    if (is_due && rotation.next.mod_revision != 0) {
        is_sent = encode_change(control, txn, &rotation, header.wall_ms, &command);
    } else if (is_due && reseal_secrets(control, txn)) {
        is_sent = false;
    } else if (is_due) {
        const struct system_item item = {.key = KEYS_OLD_KEY,
                                         .expected_mod_revision = rotation.old.mod_revision,
                                         .is_delete = true};
        const struct seal_key *from =
            control->has_other_key ? &control->other_key : &control->key;
        is_sent = encode(txn, from, &control->key, &header, &item, 1, &command);
    }
    txn_abort(txn);
    is_sent = is_sent && control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                                      on_step_done, NULL);
    buffer_deinit(&command);
    return is_sent;
}

static struct control_module key_rotate_module = {
    .name = "key_rotate",
    .state_size = sizeof(struct key_rotate_state),
};
CONTROL_MODULE(key_rotate_module);

static struct key_rotate_state *key_rotate_state(const struct control *control)
{
    return control_module_state(control, &key_rotate_module);
}
