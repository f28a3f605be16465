/* /v1/cluster/certs: lists the cluster's own certificates, as their nodes recorded
 * them, and starts rotations.
 *
 * A rotation is a list of serial numbers to retire. Every node checks whether its own
 * is listed (cert_renew.h). A node that is down therefore renews when it returns, and
 * a repeated request renews nothing twice. A CA rotation starts with the record of the
 * next CA; cluster_ca.h describes the other steps. */
#include "base/time.h"
#include "node/control/cluster/clocks.h"
#include "node/control/cluster/members.h"
#include "node/control/cluster/upgrade.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/keys/cluster_ca.h"
#include "node/control/keys/renewal.h"
#include "pki/certificate.h"
#include "raft/fsm/key_inventory.h"
#include "raft/fsm/system.h"
#include "store/records.h"

#include <openssl/sha.h>

#define DAY_MS 86400000

static const struct body_fields certs_rotate_form = {
    .fields = {{"ca", BODY_FIELD_FLAG, "Replace the cluster's CA too."},
               {"csr", BODY_FIELD_TEXT,
                "With ca: a PEM request for a new admin certificate."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

/* The state that certificates are checked against. Slices borrow from the transaction. */
struct cert_state {
    struct txn *txn;
    struct retired_record retired;
    X509 *ca;    /* the signing CA; owned */
    X509 *other; /* the other trusted CA; owned; NULL: none */
    bool is_next;
    uint8_t trust[KEY_INVENTORY_TRUST_SIZE]; /* the value that every node should report */
    uint64_t now_ms;
};

static void cert_state_deinit(struct cert_state *cert_state)
{
    certificate_free(cert_state->ca);
    certificate_free(cert_state->other);
    txn_abort(cert_state->txn);
}

static void read_authorities(struct cert_state *cert_state, struct error *err)
{
    struct certificate_bundle bundle = {0};
    struct record record;
    struct buffer pem;

    buffer_init(&pem, 256u << 10);
    if (cluster_ca_bundle(cert_state->txn, &pem) != GW_OK ||
        certificate_bundle_from_pem(buffer_slice(&pem), &bundle, err) != GW_OK) {
        error_set(err, GW_DAMAGED, "the record of the CA cannot be read");
    } else {
        SHA256((const unsigned char *)pem.data, pem.size, cert_state->trust);
        cert_state->ca = certificate_ref(bundle.items[0]);
        cert_state->other = certificate_ref(bundle.items[1]);
        cert_state->is_next = record_get(cert_state->txn, CA_NEXT_KEY, &record) == GW_OK;
    }
    certificate_bundle_deinit(&bundle);
    buffer_deinit(&pem);
}

static enum result cert_state_init(struct cert_state *cert_state,
                                   const struct control *control, struct error *err)
{
    struct record record;

    memset(cert_state, 0, sizeof *cert_state);
    cert_state->now_ms = clocks_cluster_ms(control);
    enum result result = env_begin_read(control->env, &cert_state->txn);
    if (result != GW_OK)
        return error_set(err, result, "read the certificates: %s", result_text(result));
    read_authorities(cert_state, err);
    if (record_get(cert_state->txn, RETIRED_KEY, &record) == GW_OK)
        retired_record_unpack(record.value, &cert_state->retired);
    if (err->code != GW_OK)
        cert_state_deinit(cert_state);
    return err->code;
}

/* *ret_is_trust_current is true if the node trusts the expected CAs. */
static bool read_held(const struct cert_state *cert_state, uint64_t id,
                      X509 **ret_certificate, bool *ret_is_trust_current)
{
    struct key_inventory_record holding;
    struct record record;
    struct error ignored;
    char key[NODE_KEY_SIZE];

    if (record_get(cert_state->txn, key_inventory_record_key(id, key), &record) != GW_OK ||
        !key_inventory_record_unpack(record.value, &holding))
        return false;
    *ret_is_trust_current =
        memcmp(holding.trust.data, cert_state->trust, sizeof cert_state->trust) == 0;
    return certificate_from_pem(holding.certificate, ret_certificate, &ignored) == GW_OK;
}

static enum renewal judge(const struct cert_state *cert_state, X509 *certificate)
{
    char serial[CERTIFICATE_SERIAL_SIZE];
    struct renewal_facts facts = {
        .is_signed = certificate_is_signed_by(certificate, cert_state->ca)};

    certificate_serial(certificate, serial);
    certificate_validity(certificate, &facts.from_ms, &facts.until_ms);
    facts.is_retired = retired_record_has(&cert_state->retired, slice_from_string(serial));
    return renewal_due(&facts, cert_state->now_ms);
}

/* ---- the list ---- */

static void emit_name(void *owner, struct slice name)
{
    json_write_string(owner, name);
}

static void emit_hash(struct json_writer *writer, X509 *certificate)
{
    uint8_t hash[CERTIFICATE_SHA256_SIZE];
    char text[2 * CERTIFICATE_SHA256_SIZE + 1];

    if (certificate == NULL) {
        json_write_null(writer);
        return;
    }
    certificate_sha256(certificate, hash);
    slice_to_hex(slice_of(hash, sizeof hash), text);
    json_write_cstring(writer, text);
}

static void emit_instant(struct json_writer *writer, const char *key, uint64_t wall_ms)
{
    char text[TIME_TEXT_SIZE];

    time_format(wall_ms, text);
    json_write_key(writer, key);
    json_write_cstring(writer, text);
}

/* The keys that all items share; without a certificate, nulls. */
static void emit_certificate(struct json_writer *writer,
                             const struct cert_state *cert_state, X509 *certificate,
                             X509 *issuer)
{
    static const char *const keys[] = {"subject",  "names",    "serial", "notBefore",
                                       "notAfter", "daysLeft", "issuer", "fingerprint"};
    char serial[CERTIFICATE_SERIAL_SIZE], uri[IDENTITY_URI_SIZE];
    uint64_t from_ms, until_ms;
    struct identity identity;
    struct error ignored;

    if (certificate == NULL) {
        for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
            json_write_key(writer, keys[i]);
            json_write_null(writer);
        }
        return;
    }
    certificate_serial(certificate, serial);
    certificate_validity(certificate, &from_ms, &until_ms);
    json_write_key(writer, "subject");
    if (identity_from_certificate(certificate, &identity, &ignored) == GW_OK) {
        identity_format(&identity, uri);
        json_write_cstring(writer, uri);
    } else {
        char text[128];
        certificate_common_name(certificate, text, sizeof text);
        json_write_cstring(writer, text);
    }
    json_write_key(writer, "names");
    json_write_array(writer);
    certificate_each_name(certificate, emit_name, writer);
    json_write_array_end(writer);
    json_write_key(writer, "serial");
    json_write_cstring(writer, serial);
    emit_instant(writer, "notBefore", from_ms);
    emit_instant(writer, "notAfter", until_ms);
    json_write_key(writer, "daysLeft");
    json_write_i64(writer, ((int64_t)until_ms - (int64_t)cert_state->now_ms) / DAY_MS);
    json_write_key(writer, "issuer");
    emit_hash(writer, issuer);
    json_write_key(writer, "fingerprint");
    emit_hash(writer, certificate);
}

static void emit_ca(struct json_writer *writer, const struct cert_state *cert_state,
                    X509 *ca, const char *status)
{
    json_write_object(writer);
    json_write_key(writer, "kind");
    json_write_cstring(writer, "ca");
    json_write_key(writer, "node");
    json_write_null(writer);
    json_write_key(writer, "nodeId");
    json_write_null(writer);
    json_write_key(writer, "state");
    json_write_null(writer);
    json_write_key(writer, "status");
    json_write_cstring(writer, status);
    emit_certificate(writer, cert_state, ca, certificate_is_signed_by(ca, ca) ? ca : NULL);
    json_write_object_end(writer);
}

static const char *status_of(const struct cert_state *cert_state, X509 *certificate,
                             bool believes)
{
    uint64_t from_ms, until_ms;

    if (certificate == NULL)
        return "unknown";
    certificate_validity(certificate, &from_ms, &until_ms);
    if (cert_state->now_ms > until_ms)
        return "expired";
    return believes && judge(cert_state, certificate) == RENEWAL_NONE ? "current" : "due";
}

static void emit_node(struct json_writer *writer, const struct cert_state *cert_state,
                      const struct member_line *line)
{
    X509 *certificate = NULL, *issuer = NULL;
    bool believes = false;

    read_held(cert_state, line->id, &certificate, &believes);
    if (certificate != NULL && certificate_is_signed_by(certificate, cert_state->ca))
        issuer = cert_state->ca;
    else if (certificate != NULL && cert_state->other != NULL &&
             certificate_is_signed_by(certificate, cert_state->other))
        issuer = cert_state->other;
    json_write_object(writer);
    json_write_key(writer, "kind");
    json_write_cstring(writer, "node");
    json_write_key(writer, "node");
    json_write_cstring(writer, line->node->name);
    json_write_key(writer, "nodeId");
    json_write_u64_string(writer, line->id);
    json_write_key(writer, "state");
    json_write_cstring(writer, line->state);
    json_write_key(writer, "status");
    json_write_cstring(writer, status_of(cert_state, certificate, believes));
    emit_certificate(writer, cert_state, certificate, issuer);
    json_write_object_end(writer);
    certificate_free(certificate);
}

static void list(struct request *request)
{
    const struct control *control = request->control;
    struct member_list members;
    struct cert_state cert_state;
    struct json_writer writer;

    if (cert_state_init(&cert_state, control, &request->err) != GW_OK) {
        request_fail_error(request, &request->err);
        return;
    }
    members_gather(control, &members);
    request_begin(request, &writer, control->visible->catalog.revision);
    json_write_key(&writer, "items");
    json_write_array(&writer);
    emit_ca(&writer, &cert_state, cert_state.ca, "signing");
    if (cert_state.other != NULL)
        emit_ca(&writer, &cert_state, cert_state.other,
                cert_state.is_next ? "coming" : "leaving");
    for (size_t i = 0; i < members.count; i++) {
        if (members.lines[i].node != NULL)
            emit_node(&writer, &cert_state, &members.lines[i]);
    }
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    cert_state_deinit(&cert_state);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void certs_list(struct request *request)
{
    request_linearize(request, list);
}

/* ---- rotation ---- */

/* The serial numbers of all nodes, in the arena. */
struct gathered {
    struct retired_record retired;
    bool is_under_way; /* a node that is up is still renewing */
    bool is_early;     /* a node that is up has not reported its certificate */
};

static void gather(struct request *request, const struct cert_state *cert_state,
                   struct gathered *ret_gathered)
{
    struct member_list members;
    struct gathered gathered = {.retired = {.at_ms = cert_state->now_ms}};

    members_gather(request->control, &members);
    for (size_t i = 0; i < members.count; i++) {
        const struct member_line *line = &members.lines[i];
        X509 *certificate = NULL;
        char serial[CERTIFICATE_SERIAL_SIZE];
        bool believes;
        if (line->node == NULL ||
            !read_held(cert_state, line->id, &certificate, &believes)) {
            gathered.is_early |= line->is_reachable;
            continue;
        }
        certificate_serial(certificate, serial);
        gathered.is_under_way |=
            line->is_reachable && judge(cert_state, certificate) != RENEWAL_NONE;
        gathered.retired.serials[gathered.retired.count++] =
            arena_copy(&request->arena, slice_from_string(serial));
        certificate_free(certificate);
    }
    *ret_gathered = gathered;
}

static void rotate(struct request *request)
{
    struct control *control = request->control;
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    struct system_item item = {.key = RETIRED_KEY};
    struct cert_state cert_state;
    struct gathered gathered;
    struct record record;
    struct buffer value, command;

    if (cert_state_init(&cert_state, control, &request->err) != GW_OK) {
        request_fail_error(request, &request->err);
        return;
    }
    if (!upgrade_allows(request, 2, "certificate rotation")) {
        cert_state_deinit(&cert_state);
        return;
    }
    gather(request, &cert_state, &gathered);
    if (record_get(cert_state.txn, RETIRED_KEY, &record) == GW_OK)
        item.expected_mod_revision = record.mod_revision;
    cert_state_deinit(&cert_state);
    if (gathered.is_early) {
        request_try_again(request, rotate);
        return;
    }
    if (gathered.is_under_way) {
        request_reply_changed(request, false);
        return;
    }
    buffer_init(&value, 64u << 10);
    buffer_init(&command, 0);
    retired_record_pack(&value, &gathered.retired);
    item.value = buffer_slice(&value);
    if (value.failed || !system_encode(&command, &header, &item, 1) ||
        !control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                      request_changed, request))
        request_fail(request, GW_NO_MEMORY, "rotate the certificates");
    buffer_deinit(&value);
    buffer_deinit(&command);
}

/* ---- CA rotation ---- */

/* Whether the client has the founder's certificate, which no Admin resource governs.
 * Any other client must not get a certificate here, because it would outlive the
 * client's token. */
static bool is_founder(const struct request *request, struct slice name)
{
    const struct catalog_version *visible = request->control->visible;

    return visible == NULL || catalog_get(&visible->catalog, KIND_ADMIN, name) == NULL;
}

/* Writes what the client needs to remain an admin: the next CA, and a client
 * certificate signed by it. A client of the UNIX socket or with a token gets no
 * certificate. */
static enum result write_rotation_response(struct request *request, bool changed,
                                           struct slice ca_pem, EVP_PKEY *ca_key)
{
    const struct slice prefix = SLICE("admin:");
    struct buffer certificate;
    EVP_PKEY *public_key = NULL;
    struct json_writer writer;

    buffer_init(&certificate, 64u << 10);
    if (request->selector.size != 0 && slice_starts_with(request->actor, prefix) &&
        is_founder(request, slice_from(request->actor, prefix.size)) &&
        certificate_request_read(request->selector, &public_key, &request->err) == GW_OK)
        cluster_ca_sign_admin(request->control, ca_pem, ca_key,
                              slice_from(request->actor, prefix.size), public_key,
                              &certificate, &request->err);
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "changed");
    json_write_bool(&writer, changed);
    json_write_key(&writer, "ca");
    json_write_string(&writer, ca_pem);
    json_write_key(&writer, "certificate");
    if (certificate.size == 0)
        json_write_null(&writer);
    else
        json_write_string(&writer, buffer_slice(&certificate));
    json_write_object_end(&writer);
    buffer_deinit(&certificate);
    key_free(public_key);
    return request->err.code;
}

static void begun(struct control_call *call)
{
    struct request *request = call->owner;

    if (call->member.result == GW_OK)
        request_reply(request, 200, buffer_slice(&request->out));
    else
        request_fail_call(request, call);
    control_call_free(call);
}

static void propose_next(struct request *request, struct slice record)
{
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    const struct system_item item = {.key = CA_NEXT_KEY, .value = record};
    struct buffer command;

    buffer_init(&command, 0);
    if (!system_encode(&command, &header, &item, 1) ||
        !control_call(request->control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, begun,
                      request))
        request_fail(request, GW_NO_MEMORY, "rotate the CA");
    buffer_deinit(&command);
}

/* A request during a rotation gets the same response again, in case the first was
 * lost. */
static void rotate_authority(struct request *request)
{
    struct control *control = request->control;
    struct cert_state cert_state;
    struct buffer record, ca_pem;
    EVP_PKEY *ca_key = NULL;

    buffer_reset(&request->out);
    if (!upgrade_allows(request, 2, "CA rotation"))
        return;
    if (cert_state_init(&cert_state, control, &request->err) != GW_OK) {
        request_fail_error(request, &request->err);
        return;
    }
    const bool is_under_way = cert_state.other != NULL, is_next = cert_state.is_next;
    struct record turning;
    if (!is_under_way && (record_get(cert_state.txn, KEYS_NEXT_KEY, &turning) == GW_OK ||
                          record_get(cert_state.txn, KEYS_OLD_KEY, &turning) == GW_OK)) {
        cert_state_deinit(&cert_state);
        request_fail(
            request, GW_CONFLICT,
            "the cluster key is being rotated; next: repeat the command when that is done");
        return;
    }
    cert_state_deinit(&cert_state);
    buffer_init(&record, 128u << 10);
    buffer_init(&ca_pem, 64u << 10);
    if (is_under_way)
        cluster_ca_read(control, is_next ? CA_NEXT_KEY : CA_KEY, &ca_pem, &ca_key,
                        &request->err);
    else
        cluster_ca_make(control, &record, &ca_pem, &ca_key, &request->err);
    if (request->err.code == GW_OK)
        write_rotation_response(request, !is_under_way, buffer_slice(&ca_pem), ca_key);
    if (request->err.code != GW_OK)
        request_fail_error(request, &request->err);
    else if (is_under_way)
        request_reply(request, 200, buffer_slice(&request->out));
    else
        propose_next(request, buffer_slice(&record));
    key_free(ca_key);
    buffer_deinit(&record);
    buffer_deinit(&ca_pem);
}

/* Body: nothing, or {"ca": true, "csr": PEM}. */
static void certs_rotate(struct request *request)
{
    const struct value *body = request_form(request, &certs_rotate_form);

    if (body == NULL)
        return;
    if (!slice_equal(value_text(body, "ca"), SLICE("true"))) {
        request_at_leader(request, rotate);
        return;
    }
    request->selector = value_text(body, "csr");
    request_at_leader(request, rotate_authority);
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_cert, "MemberCertificate", "A certificate of the cluster's CA or of a node.",
     STRING("kind", HELP("ca or node.")),
     STRING("node", NULLABLE),
     STRING("nodeId", NULLABLE),
     STRING("state", NULLABLE),
     STRING("status"),
     STRING("subject", NULLABLE),
     STRING("names", LIST, NULLABLE),
     STRING("serial", NULLABLE),
     TIME("notBefore", NULLABLE),
     TIME("notAfter", NULLABLE),
     INTEGER("daysLeft", NULLABLE),
     STRING("issuer", NULLABLE),
     STRING("fingerprint", NULLABLE));

static TYPE(api_cert_list, "MemberCertificateList", "The certificates.", INCLUDE(api_stamp),
     OBJECTS(api_cert, "items"));

static FORM_TYPE(api_certs_rotate_request, "CertificateRotationRequest", certs_rotate_form);

static TYPE(api_certs_rotation, "CertificateRotation", "Whether a rotation was started.",
     BOOLEAN("changed"),
     STRING("ca", OPTIONAL, HELP("With ca: the new CA, in PEM.")),
     STRING("certificate", OPTIONAL, NULLABLE,
            HELP("With csr: the admin certificate, in PEM.")),
     INCLUDE(api_warnings));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/cluster/certs", LEAST_VIEWER, certs_list,
     "listMemberCertificates", "List the certificates of the CA and the nodes.",
     QUERY(&param_consistency),
     .responses = {{200, &api_cert_list}}},
    {"POST", "v1/cluster/certs/rotate", LEAST_ADMIN, certs_rotate,
     "rotateMemberCertificates", "Renew the nodes' certificates.",
     .body = &api_certs_rotate_request, .responses = {{200, &api_certs_rotation}}},
    {0},
};
/* clang-format on */

static struct control_module certs_module = {
    .name = "certs",
    .routes = admin_routes,
};
CONTROL_MODULE(certs_module);
