/* Admin routes for the cluster key: status, export and rotation. An export is
 * encrypted to the public key in the request, so only this node and the client see the
 * key in clear text. The export is recorded in the replicated state, because until
 * then the secrets in a backup cannot be restored from the backup alone. */
#include "base/log.h"
#include "base/time.h"
#include "node/control/cluster/members.h"
#include "node/control/cluster/upgrade.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/keys/keyring.h"
#include "pki/base64.h"
#include "raft/fsm/key_inventory.h"
#include "raft/fsm/system.h"
#include "store/records.h"

#include <stdio.h>
#include <stdlib.h>

static const struct body_fields keys_export_form = {
    .fields = {{"publicKey", BODY_FIELD_TEXT, "The X25519 key to encrypt to, in base64.",
                .is_required = true}},
    .refusal = GW_INVALID};

static void respond(struct request *request)
{
    const struct control *control = request->control;
    struct buffer public_key, sealed, text;
    char name[SEAL_NAME_SIZE];
    struct json_writer writer;

    buffer_init(&public_key, 256);
    buffer_init(&sealed, 1024);
    buffer_init(&text, 2048);
    base64_decode(&public_key, request->selector); /* already validated */
    if (seal_to_public((const uint8_t *)public_key.data, SLICE("keys/export"),
                       slice_of(keyring_current(control)->bytes, SEAL_KEY_SIZE), &sealed,
                       &request->err) != GW_OK) {
        request_fail_error(request, &request->err);
        goto done;
    }
    base64_encode(&text, buffer_slice(&sealed));
    seal_key_name(keyring_current(control), name);
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "clusterId");
    json_write_cstring(&writer, control->options.identity.cluster_id);
    json_write_key(&writer, "keyName");
    json_write_cstring(&writer, name);
    json_write_key(&writer, "sealed");
    json_write_string(&writer, buffer_slice(&text));
    json_write_object_end(&writer);
    log_event(LOG_WARN, "control", "cluster key exported",
              LOG_SLICE("actor", request->actor), LOG_STR("key", name),
              LOG_MESSAGE("an admin exported the cluster key"));
    request_reply(request, 200, buffer_slice(&request->out));
done:
    buffer_deinit(&public_key);
    buffer_deinit(&sealed);
    buffer_deinit(&text);
}

static void recorded(struct control_call *call)
{
    struct request *request = call->owner;

    if (call->member.result == GW_OK)
        respond(request);
    else
        request_fail_call(request, call);
    control_call_free(call);
}

/* Reads the key's record and its modRevision. */
static enum result read_record(struct control *control, struct buffer *bytes,
                               struct keys_record *ret_record, uint64_t *ret_revision)
{
    struct record record;
    struct txn *txn;
    enum result result = env_begin_read(control->env, &txn);

    memset(ret_record, 0, sizeof *ret_record);
    *ret_revision = 0;
    if (result != GW_OK)
        return result;
    result = record_get(txn, KEYS_KEY, &record);
    if (result == GW_OK) {
        *ret_revision = record.mod_revision;
        buffer_append_slice(bytes, record.value);
    }
    txn_abort(txn);
    if (result == GW_NOT_FOUND)
        return GW_OK;
    if (result == GW_OK && !keys_record_unpack(buffer_slice(bytes), ret_record))
        return GW_DAMAGED;
    return result;
}

static void export(struct request *request)
{
    struct control *control = request->control;
    struct keys_record record;
    struct system_item item = {.key = KEYS_KEY};
    struct buffer old, value, command;
    char name[SEAL_NAME_SIZE];
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};

    buffer_init(&old, 4096);
    buffer_init(&value, 4096);
    buffer_init(&command, 0);
    enum result result = read_record(control, &old, &record, &item.expected_mod_revision);
    seal_key_name(keyring_current(control), name);
    record.exported = slice_from_string(name);
    record.exported_ms = header.wall_ms;
    keys_record_pack(&value, &record);
    item.value = buffer_slice(&value);
    if (control->nodes.format < 2)
        respond(request); /* the export cannot be recorded yet */
    else if (result != GW_OK)
        request_fail(request, result, "read the cluster key's record: %s",
                     result_text(result));
    else if (!system_encode(&command, &header, &item, 1) ||
             !control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, recorded,
                           request))
        request_fail(request, GW_NO_MEMORY, "export the key");
    buffer_deinit(&old);
    buffer_deinit(&value);
    buffer_deinit(&command);
}

static void keys_export(struct request *request)
{
    const struct value *body = request_form(request, &keys_export_form);
    struct buffer public_key;

    if (body == NULL)
        return;
    request->selector = value_text(body, "publicKey");
    buffer_init(&public_key, 256);
    bool is_key = base64_decode(&public_key, request->selector) &&
                  public_key.size == SEAL_PUBLIC_SIZE;
    buffer_deinit(&public_key);
    if (!is_key)
        request_fail(request, GW_INVALID,
                     "invalid publicKey: expected an X25519 key of %d bytes in base64",
                     SEAL_PUBLIC_SIZE);
    else
        request_at_leader(request, export);
}

/* ---- rotation ---- */

/* Emits a member's progress: the names of the keys that it has reported. */
static void emit_member(struct json_writer *writer, struct txn *txn,
                        const struct member_line *line)
{
    struct key_inventory_record holding = {0};
    struct record record;
    char key[NODE_KEY_SIZE];
    bool is_known =
        record_get(txn, key_inventory_record_key(line->id, key), &record) == GW_OK &&
        key_inventory_record_unpack(record.value, &holding);

    json_write_object(writer);
    json_write_key(writer, "node");
    json_write_cstring(writer, line->node->name);
    json_write_key(writer, "state");
    json_write_cstring(writer, line->state);
    json_write_key(writer, "key");
    if (is_known)
        json_write_string(writer, holding.key);
    else
        json_write_null(writer);
    json_write_key(writer, "otherKey");
    if (is_known && holding.other_key.size != 0)
        json_write_string(writer, holding.other_key);
    else
        json_write_null(writer);
    json_write_object_end(writer);
}

static void status(struct request *request)
{
    const struct control *control = request->control;
    struct member_list members;
    struct record record;
    struct txn *txn;
    struct json_writer writer;
    char name[SEAL_NAME_SIZE];

    seal_key_name(keyring_current(control), name);
    if (env_begin_read(control->env, &txn) != GW_OK) {
        request_fail(request, GW_IO, "read the cluster key's record");
        return;
    }
    bool is_taking = record_get(txn, KEYS_NEXT_KEY, &record) == GW_OK;
    bool is_changing = record_get(txn, KEYS_OLD_KEY, &record) == GW_OK;
    members_gather(control, &members);
    request_begin(request, &writer, control->visible->catalog.revision);
    json_write_key(&writer, "key");
    json_write_cstring(&writer, name);
    json_write_key(&writer, "rotation");
    json_write_cstring(&writer, is_taking ? "taking" : is_changing ? "changing" : NULL);
    json_write_key(&writer, "items");
    json_write_array(&writer);
    for (size_t i = 0; i < members.count; i++) {
        if (members.lines[i].node != NULL)
            emit_member(&writer, txn, &members.lines[i]);
    }
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    txn_abort(txn);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void keys_status(struct request *request)
{
    request_linearize(request, status);
}

static void propose_next(struct request *request)
{
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    struct system_item item = {.key = KEYS_NEXT_KEY};
    struct buffer sealed, value, command;
    struct seal_key next;
    char name[SEAL_NAME_SIZE];

    buffer_init(&sealed, 1024);
    buffer_init(&value, 4096);
    buffer_init(&command, 0);
    seal_key_generate(&next);
    seal_key_name(&next, name);
    if (seal_bytes(&request->control->key, KEYS_NEXT_AAD,
                   slice_of(next.bytes, sizeof next.bytes), &sealed,
                   &request->err) != GW_OK) {
        request_fail_error(request, &request->err);
    } else {
        turning_record_pack(&value,
                            &(struct turning_record){.name = slice_from_string(name),
                                                     .sealed = buffer_slice(&sealed)});
        item.value = buffer_slice(&value);
        if (value.failed || !system_encode(&command, &header, &item, 1) ||
            !control_call(request->control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                          request_changed, request))
            request_fail(request, GW_NO_MEMORY, "rotate the cluster key");
    }
    seal_key_wipe(&next);
    buffer_deinit(&sealed);
    buffer_deinit(&value);
    buffer_deinit(&command);
}

static void rotate(struct request *request)
{
    struct control *control = request->control;
    struct record record;
    struct txn *txn;

    if (!upgrade_allows(request, 2, "cluster key rotation"))
        return;
    if (env_begin_read(control->env, &txn) != GW_OK) {
        request_fail(request, GW_IO, "read the cluster key's record");
        return;
    }
    bool is_under_way = record_get(txn, KEYS_NEXT_KEY, &record) == GW_OK ||
                        record_get(txn, KEYS_OLD_KEY, &record) == GW_OK;
    bool has_authority_step = record_get(txn, CA_NEXT_KEY, &record) == GW_OK ||
                              record_get(txn, CA_OLD_KEY, &record) == GW_OK;
    txn_abort(txn);
    if (is_under_way)
        request_reply_changed(request, false);
    else if (has_authority_step)
        request_fail(request, GW_CONFLICT,
                     "the CA is being rotated; next: gwctl cluster certs list, and repeat "
                     "the command when the rotation is done");
    else if (control->has_other_key)
        request_try_again(request, rotate); /* the previous rotation is still finishing */
    else
        propose_next(request);
}

static void keys_rotate(struct request *request)
{
    request_at_leader(request, rotate);
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_member_keys, "MemberKeys", NULL,
     STRING("node"),
     STRING("state"),
     STRING("key", NULLABLE),
     STRING("otherKey", NULLABLE));

static TYPE(api_key_status, "KeyStatus",
     "The name of the cluster key, and the keys that each member has.",
     INCLUDE(api_stamp),
     STRING("key"),
     STRING("rotation", NULLABLE, HELP("The phase of a rotation: taking or changing.")),
     OBJECTS(api_member_keys, "items"));

static FORM_TYPE(api_keys_export_request, "KeyExportRequest", keys_export_form);

static TYPE(api_key_export, "KeyExport", "The cluster's keys, encrypted to the given public key.",
     STRING("clusterId"),
     STRING("keyName"),
     STRING("sealed"),
     INCLUDE(api_warnings));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/cluster/keys", LEAST_VIEWER, keys_status,
     "getKeys", "Get the state of the cluster key.",
     QUERY(&param_consistency),
     .responses = {{200, &api_key_status}}},
    {"POST", "v1/cluster/keys/rotate", LEAST_ADMIN, keys_rotate,
     "rotateKeys", "Replace the cluster key.",
     .responses = {{200, &api_changed}}},
    {"POST", "v1/cluster/keys/export", LEAST_ADMIN, keys_export,
     "exportKeys", "Export the cluster's keys.",
     .is_safe = true,
     .body = &api_keys_export_request, .responses = {{200, &api_key_export}}},
    {0},
};
/* clang-format on */

static struct control_module keys_module = {
    .name = "keys",
    .routes = admin_routes,
};
CONTROL_MODULE(keys_module);
