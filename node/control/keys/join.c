/* Join requests. Any node accepts one and forwards it to the leader. There, one log
 * entry consumes the token and adds the node, and then the node's certificate is
 * signed.
 *
 * The request's digest is its session ID. A node that repeats the request after a lost
 * response therefore gets the same node ID, and not "token used". */
#include "base/log.h"
#include "base/time.h"
#include "base/unpack.h"
#include "model/formats/units.h"
#include "node/control/cluster/clocks.h"
#include "node/control/core/request.h"
#include "node/control/keys/cluster_ca.h"
#include "node/control/keys/keyring.h"
#include "pki/certificate.h"
#include "pki/token.h"
#include "raft/fsm/joining.h"
#include "raft/fsm/session.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>

#define JOIN_FIELD_MAX     512
#define JOIN_BEHIND_MAX_MS 290000 /* certificates are backdated by five minutes */
#define JOIN_CSR_MAX       8192

struct joining {
    struct control *control;
    struct member_forwarded *forwarded;
    /* Borrowed from its payload. */
    struct slice token, secret, csr, name, region, zone, peer, admin, version, role;
    struct slice format;  /* the newest format that it reads; empty: 1 */
    struct slice clock;   /* its wall time in milliseconds; empty: an older program */
    struct slice replace; /* "yes": replace the node with this name */
};

/* ---- responses ---- */

static void refuse(struct joining *joining, enum result code, const char *sentence)
{
    struct buffer out;

    joining->control->joins_refused++;
    log_event(LOG_WARN, "control", "join refused", LOG_SLICE("name", joining->name),
              LOG_STR("code", result_name(code)), LOG_STR("why", sentence),
              LOG_MESSAGE("rejected a node's join request"));
    buffer_init(&out, 4096);
    pack_map(&out, 3);
    pack_text(&out, SLICE("ok"));
    pack_bool(&out, false);
    pack_text(&out, SLICE("code"));
    pack_text(&out, slice_from_string(result_name(code)));
    pack_text(&out, SLICE("text"));
    pack_text(&out, slice_from_string(sentence));
    control_respond(joining->control, joining->forwarded, buffer_slice(&out));
    buffer_deinit(&out);
    free(joining);
}

static bool read_request(struct joining *joining)
{
    const struct {
        struct slice key;
        struct slice *out;
        size_t max;
    } fields[] = {{SLICE("token"), &joining->token, TOKEN_ID_SIZE},
                  {SLICE("secret"), &joining->secret, TOKEN_SECRET_SIZE},
                  {SLICE("csr"), &joining->csr, JOIN_CSR_MAX},
                  {SLICE("name"), &joining->name, 63},
                  {SLICE("region"), &joining->region, 63},
                  {SLICE("zone"), &joining->zone, 63},
                  {SLICE("peer"), &joining->peer, NODE_ADDRESS_LIMIT},
                  {SLICE("admin"), &joining->admin, NODE_ADDRESS_LIMIT},
                  {SLICE("version"), &joining->version, 63},
                  {SLICE("role"), &joining->role, 16},
                  {SLICE("replace"), &joining->replace, 8},
                  {SLICE("clock"), &joining->clock, 20},
                  {SLICE("format"), &joining->format, 8}};
    struct unpack_reader reader;
    size_t count;

    unpack_reader_init(&reader, slice_from(buffer_slice(&joining->forwarded->payload), 1));
    if (!unpack_read_map(&reader, &count))
        return false;
    for (size_t i = 0; i < count; i++) {
        struct slice key, value;
        bool taken = false;
        if (!unpack_read_string(&reader, &key))
            return false;
        for (size_t f = 0; f < sizeof fields / sizeof fields[0] && !taken; f++) {
            if (!slice_equal(key, fields[f].key))
                continue;
            if (!unpack_read_string(&reader, &value) || value.size > fields[f].max)
                return false;
            *fields[f].out = value;
            taken = true;
        }
        if (!taken && !unpack_skip(&reader, NULL))
            return false;
    }
    return joining->secret.size == TOKEN_SECRET_SIZE && name_is_valid(joining->name) &&
           joining->token.size != 0;
}

static void send_credentials(struct joining *joining, uint64_t id)
{
    struct control *control = joining->control;
    struct buffer certificate, ca, out;
    struct error err = ERROR_NONE;

    buffer_init(&certificate, 0);
    buffer_init(&ca, 0);
    buffer_init(&out, 0);
    const struct cluster_ca_subject subject = {
        .id = id, .peer = joining->peer, .admin = joining->admin};
    if (cluster_ca_sign(control, &subject, joining->csr, &certificate, &ca, &err) !=
        GW_OK) {
        refuse(joining, err.code, err.text);
    } else {
        pack_map(&out, 10);
        pack_text(&out, SLICE("ok"));
        pack_bool(&out, true);
        pack_text(&out, SLICE("epoch"));
        pack_u64(&out, control->epoch.number);
        pack_text(&out, SLICE("lineage"));
        pack_text(&out, slice_from_string(control->epoch.lineage));
        pack_text(&out, SLICE("id"));
        pack_u64(&out, id);
        pack_text(&out, SLICE("certificate"));
        pack_text(&out, buffer_slice(&certificate));
        pack_text(&out, SLICE("ca"));
        pack_text(&out, buffer_slice(&ca));
        pack_text(&out, SLICE("clusterKey"));
        pack_bytes(&out, slice_of(keyring_current(control)->bytes, SEAL_KEY_SIZE));
        pack_text(&out, SLICE("clusterId"));
        pack_text(&out, slice_from_string(control->options.identity.cluster_id));
        pack_text(&out, SLICE("clusterName"));
        pack_text(&out, slice_from_string(control->nodes.cluster_name));
        pack_text(&out, SLICE("peers"));
        pack_array(&out, control->nodes.count);
        for (size_t i = 0; i < control->nodes.count; i++)
            pack_text(&out, slice_from_string(control->nodes.items[i].peer));
        log_event(LOG_INFO, "control", "node joined", LOG_SLICE("name", joining->name),
                  LOG_U64("id", id), LOG_SLICE("region", joining->region),
                  LOG_MESSAGE("a node has joined the cluster"));
        control_respond(control, joining->forwarded, buffer_slice(&out));
        free(joining);
    }
    buffer_wipe(&out);
    buffer_deinit(&certificate);
    buffer_deinit(&ca);
}

static void joined(struct control_call *call)
{
    struct joining *joining = call->owner;
    struct command_detail detail;
    enum result result = call->member.result;

    bool has_detail = command_detail_unpack(buffer_slice(&call->member.reply), &detail);
    if (result == GW_OK && has_detail && detail.number != 0) {
        send_credentials(joining, detail.number);
    } else {
        char sentence[512];
        if (has_detail && detail.text.size != 0)
            snprintf(sentence, sizeof sentence, "%.*s", SLICE_ARG(detail.text));
        else
            snprintf(sentence, sizeof sentence, "%s: try again", result_text(result));
        refuse(joining, result == GW_OK ? GW_FAILED : result, sentence);
    }
    control_call_free(call);
}

/* Finds the node to replace. A node that is up cannot be replaced: a token allows
 * adding nodes, not removing them. Returns false after it has rejected the request. */
static bool find_replaced(struct joining *joining, uint64_t *ret_id)
{
    const struct control *control = joining->control;
    const struct node_entry *old = nodes_by_name(&control->nodes, joining->name);
    char sentence[256];
    bool is_up = false;

    *ret_id = 0;
    if (joining->replace.size == 0 || old == NULL)
        return true;
    if (old->id == control->options.identity.node_id)
        is_up = true;
    for (unsigned i = 0; control->view != NULL && i < control->view->peer_count; i++)
        is_up |= control->view->peers[i].id == old->id && control->view->peers[i].connected;
    if (is_up) {
        snprintf(
            sentence, sizeof sentence,
            "node '%s' (id %llu) is up: stop its gwd first, or join under another name",
            old->name, (unsigned long long)old->id);
        refuse(joining, GW_CONFLICT, sentence);
        return false;
    }
    *ret_id = old->id;
    return true;
}

/* Returns false after it has rejected the request. Otherwise the token would be spent
 * on a node whose links are refused. */
static bool reads_format(struct joining *joining)
{
    uint64_t format = 1, stored = joining->control->nodes.format;
    char sentence[256];

    if (joining->format.size != 0 && !slice_parse_u64(joining->format, &format))
        format = 1;
    if (format >= stored)
        return true;
    snprintf(sentence, sizeof sentence,
             "the joining node reads formats up to %llu, but the cluster stores format "
             "%llu: use a newer gwctl and gwd",
             (unsigned long long)format, (unsigned long long)stored);
    refuse(joining, GW_CONFLICT, sentence);
    return false;
}

/* Returns false after it has rejected the request, so that the token is not spent on a
 * certificate that the node cannot use. */
static bool has_usable_clock(struct joining *joining)
{
    const uint64_t signing_ms = clocks_signing_ms(joining->control);
    char sentence[256];
    uint64_t clock_ms;

    if (!slice_parse_u64(joining->clock, &clock_ms))
        return true;
    const bool is_behind = clock_ms < signing_ms;
    const uint64_t skew_ms = is_behind ? signing_ms - clock_ms : clock_ms - signing_ms;
    if (skew_ms <
        (is_behind ? JOIN_BEHIND_MAX_MS : CERTIFICATE_NODE_DAYS * UINT64_C(86400000)))
        return true;
    snprintf(sentence, sizeof sentence,
             "the clock of the joining node is %llu s %s the cluster's, so its certificate "
             "would not be valid there: synchronize the clocks",
             (unsigned long long)skew_ms / 1000, is_behind ? "behind" : "ahead of");
    refuse(joining, GW_INVALID, sentence);
    return false;
}

/* Rejects what the state machine would reject, without a log entry, because join
 * requests are unauthenticated. A repeated request passes, because only the log has
 * its earlier response. Returns false after it has rejected the request. */
static bool may_join(struct joining *joining, const struct joining_request *wish,
                     struct slice client)
{
    struct token_record token;
    enum result code = GW_OK;
    const char *why = "";
    bool is_known = false;
    struct txn *txn;

    enum result result = env_begin_read(joining->control->env, &txn);
    if (result == GW_OK) {
        result = session_is_known(txn, client, &is_known);
        if (result == GW_OK && !is_known)
            result = joining_check(txn, wish, &token, &code, &why);
        txn_abort(txn);
    }
    if (result == GW_OK && code == GW_OK)
        return true;
    const struct member_view *view = joining->control->view;
    if (result != GW_OK)
        refuse(joining, result, "the token cannot be looked up: try again");
    else if (view == NULL || !view->replica.is_ready ||
             view->replica.visible < view->replica.commit)
        /* The token may be in an entry that this leader has not applied yet, such as
         * the founder's first. */
        refuse(joining, GW_NOT_LEADER, "the leader was only just elected: try again");
    else if (strcmp(why, JOINING_SMALL_CLUSTER_FULL) == 0)
        refuse(joining, code,
               "the cluster has 32 nodes, and more need stored format 7: upgrade every "
               "node, then run gwctl cluster upgrade finalize");
    else
        refuse(joining, code, why);
    return false;
}

static void propose(struct joining *joining)
{
    uint64_t replaced;
    struct control *control = joining->control;
    uint8_t hash[TOKEN_HASH_SIZE], digest[SHA256_DIGEST_LENGTH];
    EVP_PKEY *public_key = NULL;
    struct error err = ERROR_NONE;
    struct buffer command;

    /* Check the signing request before the token is spent. */
    if (certificate_request_read(joining->csr, &public_key, &err) != GW_OK) {
        refuse(joining, err.code, err.text);
        return;
    }
    key_free(public_key);
    if (!reads_format(joining) || !has_usable_clock(joining) ||
        !find_replaced(joining, &replaced))
        return;
    SHA256((const unsigned char *)joining->csr.data, joining->csr.size, digest);
    token_hash((const uint8_t *)joining->secret.data, hash);
    const struct joining_request wish = {joining->token, slice_of(hash, sizeof hash),
                                         clocks_token_ms(control), replaced != 0};
    if (!may_join(joining, &wish, slice_of(digest, 16)))
        return;
    const struct command_header header = {.number = COMMAND_NODE_JOIN,
                                          .wall_ms = wish.wall_ms,
                                          .client = slice_of(digest, 16),
                                          .sequence = 1,
                                          .actor = joining->name};
    const struct node_record record = {.id = replaced,
                                       .name = joining->name,
                                       .region = joining->region,
                                       .zone = joining->zone,
                                       .peer = joining->peer,
                                       .admin = joining->admin,
                                       .role = joining->replace.size > 0 ? joining->role
                                                                         : SLICE(""),
                                       .version = joining->version};
    buffer_init(&command, 0);
    if (!node_join_encode(&command, &header, joining->token, slice_of(hash, sizeof hash),
                          &record))
        refuse(joining, GW_MALFORMED, "name, region or an address is too long");
    else if (!control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, joined,
                           joining))
        refuse(joining, GW_NO_MEMORY, "out of memory");
    buffer_deinit(&command);
}

static void on_leader_response(struct control_call *call)
{
    struct joining *joining = call->owner;

    if (call->member.result == GW_OK) {
        control_respond(joining->control, joining->forwarded,
                        buffer_slice(&call->member.reply));
        free(joining);
    } else if (call->member.result == GW_AGAIN) {
        propose(joining);
    } else {
        refuse(joining, GW_NO_QUORUM, "the cluster has no leader now: try again");
    }
    control_call_free(call);
}

static void join_arrived(struct control *control, struct member_forwarded *forwarded)
{
    struct joining *joining = calloc(1, sizeof *joining);

    if (joining == NULL) {
        control_respond(control, forwarded, (struct slice){0});
        return;
    }
    joining->control = control;
    joining->forwarded = forwarded;
    if (!read_request(joining)) {
        refuse(joining, GW_MALFORMED, "could not decode the join request");
    } else if (control_is_leader(control)) {
        propose(joining);
    } else if (forwarded->from != 0) {
        refuse(joining, GW_NOT_LEADER, "leadership is moving: try again");
    } else if (!control_call(control, MEMBER_FORWARD, buffer_slice(&forwarded->payload), 0,
                             0, on_leader_response, joining)) {
        refuse(joining, GW_NO_MEMORY, "out of memory");
    }
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_JOIN, join_arrived, .accepts_non_members = true},
    {0},
};

static struct control_module join_module = {
    .name = "join",
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(join_module);
