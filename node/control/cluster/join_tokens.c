/* Join tokens: create, list and revoke. A token is shown once; the cluster stores only
 * the hash of its secret.
 *
 * The token carries up to TOKEN_PEERS_MAX peer addresses, so that a joining node finds
 * the cluster even if some members are down. */
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/cluster/clocks.h"
#include "node/control/cluster/members.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "pki/certificate.h"
#include "pki/keyfile.h"
#include "pki/token.h"

#include <stdio.h>
#include <stdlib.h>

#define TTL_MAX_MS (30ull * 24 * 3600 * 1000)
#define USES_MAX   1000

static const struct body_fields token_form = {
    .fields = {{"role", BODY_FIELD_TEXT, "The new member's role (default: auto).",
                .values = MEMBER_ROLE_NAMES},
               {"ttl", BODY_FIELD_TEXT, "How long the token is valid (default: 1h)."},
               {"uses", BODY_FIELD_TEXT | BODY_FIELD_NUMBER,
                "How many nodes may join (default: 1)."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

struct creating {
    struct request *request;
    struct token token;
    uint64_t expires_ms;
};

static void respond(struct request *request, const struct creating *creating)
{
    struct buffer text;
    struct json_writer writer;
    char expires[TIME_TEXT_SIZE];
    struct error err = ERROR_NONE;

    buffer_init(&text, 8192);
    if (token_format(&creating->token, &text, &err) != GW_OK) {
        request_fail_error(request, &err);
    } else {
        time_format(creating->expires_ms, expires);
        json_writer_init(&writer, &request->out, false);
        json_write_object(&writer);
        json_write_key(&writer, "id");
        json_write_cstring(&writer, creating->token.id);
        json_write_key(&writer, "token");
        json_write_string(&writer, buffer_slice(&text));
        json_write_key(&writer, "expires");
        json_write_cstring(&writer, expires);
        json_write_object_end(&writer);
        request_reply(request, 201, buffer_slice(&request->out));
    }
    buffer_deinit(&text);
}

static void created(struct control_call *call)
{
    struct creating *creating = call->owner;
    struct request *request = creating->request;

    if (call->member.result == GW_OK)
        respond(request, creating);
    else
        request_fail_call(request, call);
    token_wipe(&creating->token);
    free(creating);
    control_call_free(call);
}

static enum result ca_hash(const struct control *control, uint8_t *out, struct error *err)
{
    char path[4096];
    struct buffer pem;
    X509 *ca = NULL;

    snprintf(path, sizeof path, "%s/ca.pem", control->options.data_dir);
    buffer_init(&pem, 256u << 10);
    if (keyfile_read(path, 256u << 10, &pem, err) == GW_OK &&
        certificate_from_pem(buffer_slice(&pem), &ca, err) == GW_OK)
        certificate_sha256(ca, out);
    certificate_free(ca);
    buffer_deinit(&pem);
    return err->code;
}

/* Returns false after it has rejected the request. */
static bool read_request(struct request *request, struct slice *ret_role,
                         uint64_t *ret_ttl_ms, uint64_t *ret_uses)
{
    const struct value *body = request_form(request, &token_form);
    struct slice text;

    *ret_role = SLICE("auto");
    *ret_ttl_ms = 3600 * 1000;
    *ret_uses = 1;
    if (body == NULL)
        return false;
    text = value_text(body, "role");
    if (text.size != 0)
        *ret_role = text;
    if (!node_role_is_known(*ret_role)) {
        request_fail(request, GW_INVALID,
                     "invalid role '%.*s': expected auto, voter, standby or witness",
                     SLICE_ARG(*ret_role));
        return false;
    }
    text = value_text(body, "ttl");
    if (text.size != 0 && (!duration_parse(text, ret_ttl_ms) || *ret_ttl_ms == 0 ||
                           *ret_ttl_ms > TTL_MAX_MS)) {
        request_fail(request, GW_INVALID,
                     "invalid ttl '%.*s': expected a duration from 1ms to 30d",
                     SLICE_ARG(text));
        return false;
    }
    text = value_text(body, "uses");
    if (text.size != 0 &&
        (!slice_parse_u64(text, ret_uses) || *ret_uses == 0 || *ret_uses > USES_MAX)) {
        request_fail(request, GW_INVALID,
                     "invalid uses '%.*s': expected a number from 1 to %d", SLICE_ARG(text),
                     USES_MAX);
        return false;
    }
    return true;
}

/* After a restart with a new address, this node's own record lags by up to a second. */
static struct slice peer_of(const struct control *control, const struct node_entry *node)
{
    const struct slice advertised = slice_from_string(control->options.peer_advertise);

    return node->id == control->options.identity.node_id && advertised.size > 0
               ? advertised
               : slice_from_string(node->peer);
}

static void create(struct request *request)
{
    struct control *control = request->control;
    struct slice role;
    uint64_t ttl_ms, uses;
    uint8_t hash[TOKEN_HASH_SIZE], ca[CERTIFICATE_SHA256_SIZE];
    struct error err = ERROR_NONE;
    struct buffer command;

    if (!read_request(request, &role, &ttl_ms, &uses))
        return;
    if (ca_hash(control, ca, &err) != GW_OK) {
        request_fail_error(request, &err);
        return;
    }
    struct creating *creating = calloc(1, sizeof *creating);
    if (creating == NULL) {
        request_fail(request, GW_NO_MEMORY, "create a join token");
        return;
    }
    creating->request = request;
    token_make(&creating->token, ca);
    for (size_t i = 0; i < control->nodes.count; i++)
        token_add_peer(&creating->token, peer_of(control, &control->nodes.items[i]));
    token_hash(creating->token.secret, hash);
    const uint64_t now_ms = clocks_token_ms(control);
    creating->expires_ms = now_ms + ttl_ms;
    const struct token_record record = {.id = slice_from_string(creating->token.id),
                                        .hash = slice_of(hash, sizeof hash),
                                        .role = role,
                                        .created_ms = now_ms,
                                        .expires_ms = creating->expires_ms,
                                        .uses_left = uses};
    const struct command_header header = {
        .number = COMMAND_TOKEN_PUT, .wall_ms = now_ms, .actor = request_audit(request)};
    buffer_init(&command, 0);
    if (!token_put_encode(&command, &header, &record) ||
        !control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, created,
                      creating)) {
        free(creating);
        request_fail(request, GW_NO_MEMORY, "create a join token");
    }
    buffer_deinit(&command);
}

static void tokens_create(struct request *request)
{
    request_at_leader(request, create);
}

/* ---- list and revoke ---- */

static bool emit_token(void *owner, struct slice key, const struct record *record)
{
    struct json_writer *writer = owner;
    struct token_record token;
    char expires[TIME_TEXT_SIZE];

    (void)key;
    if (!token_record_unpack(record->value, &token))
        return true;
    time_format(token.expires_ms, expires);
    json_write_object(writer);
    json_write_key(writer, "id");
    json_write_string(writer, token.id);
    json_write_key(writer, "role");
    json_write_string(writer, token.role);
    json_write_key(writer, "expires");
    json_write_cstring(writer, expires);
    json_write_key(writer, "usesLeft");
    json_write_u64(writer, token.uses_left);
    json_write_key(writer, "revoked");
    json_write_bool(writer, token.revoked);
    json_write_object_end(writer);
    return true;
}

static void list(struct request *request)
{
    struct txn *txn;
    struct json_writer writer;

    enum result result = env_begin_read(request->control->env, &txn);
    if (result != GW_OK) {
        request_fail(request, result, "read the tokens: %s", result_text(result));
        return;
    }
    request_begin(request, &writer, request->control->visible->catalog.revision);
    json_write_key(&writer, "items");
    json_write_array(&writer);
    record_walk(txn, TOKEN_PREFIX, emit_token, &writer);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    txn_abort(txn);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void tokens_list(struct request *request)
{
    request_linearize(request, list);
}

static void revoke_token(struct request *request)
{
    const struct command_header header = {.number = COMMAND_TOKEN_DELETE,
                                          .wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    struct buffer command;

    buffer_init(&command, 0);
    if (!token_delete_encode(&command, &header, request->parts[3]) ||
        !control_call(request->control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                      request_removed, request))
        request_fail(request, GW_INVALID, "invalid join token ID '%.*s'",
                     SLICE_ARG(request->parts[3]));
    buffer_deinit(&command);
}

static void tokens_revoke(struct request *request)
{
    request_at_leader(request, revoke_token);
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_token_id, "id");

static FORM_TYPE(api_token_request, "JoinTokenRequest", token_form);

static TYPE(api_new_token, "NewJoinToken", "The new join token. It is shown only once.",
     STRING("id"),
     STRING("token"),
     TIME("expires"),
     INCLUDE(api_warnings));

static TYPE(api_token, "JoinToken", NULL,
     STRING("id"),
     STRING("role"),
     TIME("expires"),
     INTEGER("usesLeft"),
     BOOLEAN("revoked"));

static TYPE(api_token_list, "JoinTokenList", "The join tokens.", INCLUDE(api_stamp),
     OBJECTS(api_token, "items"));

static const struct admin_route admin_routes[] = {
    {"POST", "v1/cluster/tokens", LEAST_ADMIN, tokens_create,
     "createJoinToken", "Create a join token.",
     .body = &api_token_request, .responses = {{201, &api_new_token}}},
    {"GET", "v1/cluster/tokens", LEAST_VIEWER, tokens_list,
     "listJoinTokens", "List the join tokens.",
     QUERY(&param_consistency),
     .responses = {{200, &api_token_list}}},
    {"DELETE", "v1/cluster/tokens/*", LEAST_ADMIN, tokens_revoke,
     "revokeJoinToken", "Revoke a join token.",
     .path_parameter = &param_token_id,
     .responses = {{200, &api_empty}}},
    {0},
};
/* clang-format on */

static struct control_module join_tokens_module = {
    .name = "join_tokens",
    .routes = admin_routes,
};
CONTROL_MODULE(join_tokens_module);
