/* In a renewal, the key is generated here and never leaves the node. The leader signs
 * it and keeps no state. The node reports a certificate only once it is on disk and in
 * use, so its record is never ahead of its real state. */
#include "node/control/keys/cert_renew.h"

#include "base/log.h"
#include "node/control/cluster/clocks.h"
#include "node/control/keys/admin_file.h"
#include "node/control/keys/cluster_ca.h"
#include "node/control/keys/keyring.h"
#include "node/control/keys/renewal.h"
#include "store/records.h"

#include <stdlib.h>

#define REQUEST_MAX 8192
#define PEM_MAX     65536
#define TEXT_MAX    1024
#define SETTLE_MS \
    3600000 /* the pause if a new certificate is already due: a clock is wrong */
#define NO_ANSWER_MS 10000

struct cert_renew {
    struct control *control;
    bool is_busy;
    uint64_t read_index; /* the index at which the records were read */
    bool is_retired, is_told;
    bool is_signed; /* by the current CA; only a step of this module changes either */
    bool has_names; /* it has gwd.yaml's names, or the leader is too old to add them */
    uint64_t reported_revision; /* modRevision of our record; 0: none */
    uint64_t again_ms;
    unsigned failures;
    enum renewal why;
    EVP_PKEY *key; /* owned; the key that awaits a certificate */
    enum keyring_request wish;
    bool is_lost;              /* the missing cluster key was logged */
    struct buffer authorities; /* the desired content of ca.pem */
    struct buffer followed;    /* the CAs for which admin.yaml was last checked */
    struct job job;            /* updates admin.yaml */
    struct cert_renew_counts counts;
};

static struct cert_renew *cert_renew_new(struct control *control)
{
    struct cert_renew *cert_renew = calloc(1, sizeof *cert_renew);

    if (cert_renew != NULL) {
        cert_renew->control = control;
        buffer_init(&cert_renew->authorities, 4 * PEM_MAX);
        buffer_init(&cert_renew->followed, 4 * PEM_MAX);
    }
    return cert_renew;
}

/* Call it when no call or job is in progress. Accepts NULL. */
static void cert_renew_free(struct cert_renew *cert_renew)
{
    if (cert_renew == NULL)
        return;
    key_free(cert_renew->key);
    buffer_deinit(&cert_renew->authorities);
    buffer_deinit(&cert_renew->followed);
    free(cert_renew);
}

const struct cert_renew_counts *cert_renew_counts(const struct cert_renew *cert_renew)
{
    return &cert_renew->counts;
}

/* ---- reading the records ---- */

static void pack_holding(const struct cert_renew *cert_renew, struct buffer *out)
{
    struct key_inventory_record holding;

    credentials_inventory(cert_renew->control->credentials, &holding);
    key_inventory_record_pack(out, &holding);
}

static void read_own_record(struct cert_renew *cert_renew, struct txn *txn)
{
    struct record record;
    struct buffer packed;
    char key[NODE_KEY_SIZE];

    buffer_init(&packed, 2 * PEM_MAX);
    pack_holding(cert_renew, &packed);
    cert_renew->is_told = false;
    cert_renew->reported_revision = 0;
    if (record_get(
            txn,
            key_inventory_record_key(cert_renew->control->options.identity.node_id, key),
            &record) == GW_OK) {
        cert_renew->reported_revision = record.mod_revision;
        cert_renew->is_told = slice_equal(record.value, buffer_slice(&packed));
    }
    buffer_deinit(&packed);
}

static void read_retired(struct cert_renew *cert_renew, struct txn *txn)
{
    struct record record;
    struct retired_record retired;
    char serial[CERTIFICATE_SERIAL_SIZE];

    certificate_serial(credentials_certificate(cert_renew->control->credentials), serial);
    cert_renew->is_retired = record_get(txn, RETIRED_KEY, &record) == GW_OK &&
                             retired_record_unpack(record.value, &retired) &&
                             retired_record_has(&retired, slice_from_string(serial));
}

static bool has_admin_names(const struct control *control)
{
    for (size_t i = 0; i < control->options.admin_name_count; i++)
        if (!certificate_has_name(credentials_certificate(control->credentials),
                                  control->options.admin_names[i]))
            return false;
    return true;
}

static bool read_records(struct cert_renew *cert_renew)
{
    const struct credentials *credentials = cert_renew->control->credentials;
    struct txn *txn;

    if (env_begin_read(cert_renew->control->env, &txn) != GW_OK)
        return false;
    if (cert_renew->read_index == 0)
        cert_renew->is_signed =
            certificate_is_signed_by(credentials_certificate(credentials),
                                     credentials_authorities(credentials)->items[0]);
    read_own_record(cert_renew, txn);
    read_retired(cert_renew, txn);
    cert_renew->has_names = cert_renew->has_names || has_admin_names(cert_renew->control);
    buffer_reset(&cert_renew->authorities);
    enum result result = cluster_ca_bundle(txn, &cert_renew->authorities);
    cert_renew->wish = keyring_request(cert_renew->control, txn);
    txn_abort(txn);
    return result == GW_OK;
}

static enum renewal due(const struct cert_renew *cert_renew, uint64_t wall_ms)
{
    X509 *certificate = credentials_certificate(cert_renew->control->credentials);
    struct renewal_facts facts = {.is_retired = cert_renew->is_retired,
                                  .is_signed = cert_renew->is_signed,
                                  .lacks_names = !cert_renew->has_names};

    certificate_validity(certificate, &facts.from_ms, &facts.until_ms);
    return renewal_due(&facts, wall_ms);
}

/* ---- the end of a step ---- */

static void step_done(struct cert_renew *cert_renew, uint64_t pause_ms)
{
    cert_renew->is_busy = false;
    cert_renew->read_index = 0; /* read the records again */
    cert_renew->failures = 0;
    cert_renew->again_ms = control_now_ms(cert_renew->control) + pause_ms;
}

static void step_failed(struct cert_renew *cert_renew, const char *what, const char *why)
{
    uint64_t pause_ms = renewal_pause_ms(++cert_renew->failures);

    cert_renew->is_busy = false;
    cert_renew->read_index = 0;
    cert_renew->counts.failed += cert_renew->why != RENEWAL_NONE;
    cert_renew->again_ms = control_now_ms(cert_renew->control) + pause_ms;
    /* The first failure may be due to an election or a node that is starting. */
    log_event(
        cert_renew->failures > 1 ? LOG_WARN : LOG_INFO, "upkeep", what, LOG_STR("why", why),
        LOG_U64("again_in_ms", pause_ms),
        LOG_MESSAGE("a step of certificate or key renewal failed and will be retried"));
}

/* ---- reporting ---- */

/* Reads the peer response [result, number]. */
static enum result read_result(struct slice reply)
{
    struct unpack in = unpack_init(reply);

    unpack_array(&in, 2);
    uint64_t result = unpack_u64_max(&in, GW_RESULT_COUNT - 1);
    unpack_u64(&in);
    return unpack_done(&in) ? (enum result)result : GW_MALFORMED;
}

static void on_reported(struct control_call *call)
{
    struct cert_renew *cert_renew = call->control->cert_renew;
    enum result result = call->member.result;

    if (result == GW_OK && call->member.type == MEMBER_FORWARD)
        result = read_result(buffer_slice(&call->member.reply));
    if (result == GW_OK)
        step_done(cert_renew, 0);
    else
        step_failed(cert_renew, "the record of what this node holds is not written",
                    result_text(result));
    control_call_free(call);
}

static void report_inventory(struct cert_renew *cert_renew)
{
    struct control *control = cert_renew->control;
    struct buffer holding, payload;
    bool is_sent;

    buffer_init(&holding, 2 * PEM_MAX);
    buffer_init(&payload, 4 * PEM_MAX);
    pack_holding(cert_renew, &holding);
    if (control_is_leader(control)) {
        is_sent = cert_renew_encode(control, control->options.identity.node_id,
                                    buffer_slice(&holding), cert_renew->reported_revision,
                                    &payload) &&
                  control_call(control, MEMBER_PROPOSE, buffer_slice(&payload), 0, 0,
                               on_reported, cert_renew);
    } else {
        buffer_append_byte(&payload, PEER_RPC_KEY_INVENTORY);
        buffer_append_slice(&payload, buffer_slice(&holding));
        is_sent =
            !payload.failed && control_call(control, MEMBER_FORWARD, buffer_slice(&payload),
                                            0, NO_ANSWER_MS, on_reported, cert_renew);
    }
    cert_renew->is_busy = is_sent;
    buffer_deinit(&holding);
    buffer_deinit(&payload);
}

/* ---- renewing ---- */

static void renewed(struct control *control, const struct error *err)
{
    struct cert_renew *cert_renew = control->cert_renew;
    char serial[CERTIFICATE_SERIAL_SIZE];
    uint64_t from_ms, until_ms;

    if (err->code != GW_OK) {
        step_failed(cert_renew, "certificate not renewed", err->text);
        return;
    }
    certificate_serial(credentials_certificate(control->credentials), serial);
    certificate_validity(credentials_certificate(control->credentials), &from_ms,
                         &until_ms);
    cert_renew->counts.renewed++;
    log_event(LOG_INFO, "upkeep", "certificate renewed",
              LOG_STR("because", renewal_text(cert_renew->why)), LOG_STR("serial", serial),
              LOG_U64("days", (until_ms - from_ms) / 86400000),
              LOG_MESSAGE("renewed this node's certificate"));
    cert_renew->has_names = true;
    if (!has_admin_names(control))
        log_event(LOG_WARN, "upkeep", "the new certificate lacks admin.names",
                  LOG_STR("next", "upgrade the leader, then gwctl cluster certs rotate"),
                  LOG_MESSAGE("the renewed certificate lacks some of admin.names"));
    step_done(cert_renew, 0);
    if (cert_renew->why == RENEWAL_AGE &&
        due(cert_renew, clocks_cluster_ms(control)) == RENEWAL_AGE) {
        log_event(LOG_ERROR, "upkeep", "the new certificate looks old already",
                  LOG_STR("next", "set the clock of this node, or of the leader"),
                  LOG_MESSAGE("the renewed certificate is already due for renewal; a clock "
                              "is probably wrong"));
        cert_renew->again_ms = control_now_ms(control) + SETTLE_MS;
    }
}

static void install(struct cert_renew *cert_renew, struct slice certificate_pem)
{
    EVP_PKEY *key = cert_renew->key;

    cert_renew->key = NULL;
    credentials_install(cert_renew->control->credentials, key, certificate_pem, renewed);
}

/* The response is [result, error text, certificate]. */
static void on_signed(struct control_call *call)
{
    struct cert_renew *cert_renew = call->control->cert_renew;
    struct unpack in = unpack_init(buffer_slice(&call->member.reply));
    char sentence[TEXT_MAX];

    unpack_array(&in, 3);
    uint64_t result = unpack_u64_max(&in, GW_RESULT_COUNT - 1);
    struct slice text = unpack_text(&in, TEXT_MAX - 1);
    struct slice certificate = unpack_bytes(&in, PEM_MAX);
    snprintf(sentence, sizeof sentence, "%.*s", SLICE_ARG(text));
    if (call->control->is_ending)
        cert_renew->is_busy = false;
    else if (call->member.result != GW_OK)
        step_failed(cert_renew, "certificate not renewed",
                    result_text(call->member.result));
    else if (!unpack_done(&in))
        step_failed(cert_renew, "certificate not renewed",
                    "the leader did not sign the request: it runs another version, or is "
                    "no longer the leader");
    else if (result != GW_OK)
        step_failed(cert_renew, "certificate not renewed", sentence);
    else
        install(cert_renew, certificate);
    control_call_free(call);
}

static enum result sign_own(struct cert_renew *cert_renew, struct slice request,
                            struct buffer *certificate, struct error *err)
{
    const struct control *control = cert_renew->control;
    const struct node_entry *self = control_self(control);
    const struct cluster_ca_subject subject = {self->id, slice_from_string(self->peer),
                                               slice_from_string(self->admin),
                                               cluster_ca_names_asked(request)};
    struct buffer authority;

    buffer_init(&authority, PEM_MAX);
    cluster_ca_sign(control, &subject, request, certificate, &authority, err);
    buffer_deinit(&authority);
    return err->code;
}

static enum result make_request(struct cert_renew *cert_renew, struct buffer *request,
                                struct error *err)
{
    const struct control_options *options = &cert_renew->control->options;

    if (key_generate(&cert_renew->key, err) != GW_OK ||
        certificate_request_make(cert_renew->key, slice_from_string(options->identity.name),
                                 request, err) != GW_OK)
        return err->code;
    buffer_append_slice(request, CLUSTER_CA_NAMES);
    for (size_t i = 0; i < options->admin_name_count; i++)
        buffer_printf(request, " %.*s", SLICE_ARG(options->admin_names[i]));
    return request->failed ? error_set(err, GW_NO_MEMORY, "request a certificate") : GW_OK;
}

static void renew(struct cert_renew *cert_renew)
{
    struct control *control = cert_renew->control;
    struct buffer request, certificate;
    struct error err = ERROR_NONE;

    buffer_init(&request, REQUEST_MAX);
    buffer_init(&certificate, PEM_MAX);
    key_free(cert_renew->key);
    cert_renew->key = NULL;
    cert_renew->is_busy = true;
    buffer_append_byte(&request, PEER_RPC_SIGN_CERTIFICATE);
    if (make_request(cert_renew, &request, &err) != GW_OK) {
        step_failed(cert_renew, "certificate not renewed", err.text);
    } else if (!control_is_leader(control)) {
        if (!control_call(control, MEMBER_FORWARD, buffer_slice(&request), 0, NO_ANSWER_MS,
                          on_signed, cert_renew))
            step_failed(cert_renew, "certificate not renewed", "out of memory");
    } else if (sign_own(cert_renew, slice_from(buffer_slice(&request), 1), &certificate,
                        &err) != GW_OK) {
        step_failed(cert_renew, "certificate not renewed", err.text);
    } else {
        install(cert_renew, buffer_slice(&certificate));
    }
    buffer_deinit(&request);
    buffer_deinit(&certificate);
}

/* ---- trusted CAs ---- */

static void on_authorities_installed(struct control *control, const struct error *err)
{
    if (err->code != GW_OK) {
        step_failed(control->cert_renew, "authorities not taken", err->text);
        return;
    }
    log_event(LOG_INFO, "upkeep", "authorities taken",
              LOG_U64("count", credentials_authorities(control->credentials)->count),
              LOG_MESSAGE("installed the cluster's current CA certificates"));
    step_done(control->cert_renew, 0);
}

static void install_authorities(struct cert_renew *cert_renew)
{
    cert_renew->is_busy = true;
    credentials_install_authorities(cert_renew->control->credentials,
                                    buffer_slice(&cert_renew->authorities),
                                    on_authorities_installed);
}

/* Runs on the thread pool. */
static void run_admin_file_update(struct job *job)
{
    struct cert_renew *cert_renew = job->owner;

    admin_file_update(cert_renew->control, buffer_slice(&cert_renew->followed));
}

static void followed(struct job *job)
{
    step_done(job->owner, 0);
}

/* Runs before the node reports its state, so that admin.yaml is updated before the old
 * CA is removed. */
static void update_admin_file(struct cert_renew *cert_renew)
{
    buffer_reset(&cert_renew->followed);
    buffer_append_slice(&cert_renew->followed, buffer_slice(&cert_renew->authorities));
    cert_renew->is_busy = true;
    job_start(&cert_renew->job, cert_renew->control->loop, run_admin_file_update, followed,
              cert_renew);
}

/* ---- the cluster key ---- */

static void on_key_step_done(struct control *control, const struct error *err)
{
    if (err->code != GW_OK) {
        step_failed(control->cert_renew, "the cluster key is not changed", err->text);
        return;
    }
    credentials_note_keys(control->credentials);
    step_done(control->cert_renew, 0);
}

/* The data directory predates a key rotation. Serving and voting need no key. */
static void log_missing_key(struct cert_renew *cert_renew)
{
    if (!cert_renew->is_lost)
        log_event(LOG_ERROR, "upkeep", "the cluster key in force is not on this node",
                  LOG_STR("effect", "it cannot sign or unseal"),
                  LOG_STR("next", "stop it, gwctl cluster keys import F --data-dir D"),
                  LOG_MESSAGE("this node does not have the current cluster key"));
    cert_renew->is_lost = true;
}

/* ---- scheduling ---- */

/* Takes the next step, if there is one. Called about every 200 ms. */
static void cert_renew_tick(struct cert_renew *cert_renew, uint64_t now_ms)
{
    struct control *control = cert_renew->control;

    if (cert_renew->is_busy || control->is_ending || control->is_halted ||
        control->member == NULL || control_leader(control) == 0 ||
        control_self(control) == NULL || now_ms < cert_renew->again_ms ||
        !clocks_are_measured(control))
        return;
    if (cert_renew->read_index != control->visible_index || cert_renew->read_index == 0) {
        if (control_is_leader(control) &&
            (cert_renew_delete_stale(control) || cluster_ca_step(control) ||
             keyring_step(control)))
            return;
        if (!read_records(cert_renew))
            return;
        cert_renew->read_index = control->visible_index;
    }
    cert_renew->why = due(cert_renew, clocks_cluster_ms(control));
    struct slice authorities = buffer_slice(&cert_renew->authorities);
    if (cert_renew->wish == KEYRING_LOST)
        log_missing_key(cert_renew);
    if (cert_renew->wish != KEYRING_FINE && cert_renew->wish != KEYRING_LOST) {
        cert_renew->is_busy = true;
        keyring_run_step(control, cert_renew->wish, on_key_step_done);
    } else if (!slice_equal(credentials_authorities_pem(control->credentials), authorities))
        install_authorities(cert_renew);
    else if (cert_renew->why != RENEWAL_NONE)
        renew(cert_renew);
    else if (!slice_equal(buffer_slice(&cert_renew->followed), authorities))
        update_admin_file(cert_renew);
    else if (!cert_renew->is_told && control->nodes.format >= 2)
        report_inventory(cert_renew);
}

static enum result on_start(struct control *control, struct error *err)
{
    control->cert_renew = cert_renew_new(control);
    return control->cert_renew != NULL ? GW_OK : error_set(err, GW_NO_MEMORY, "start");
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    cert_renew_tick(control->cert_renew, now_ms);
}

static void on_close(struct control *control)
{
    cert_renew_free(control->cert_renew);
    control->cert_renew = NULL;
}

static struct control_module cert_renew_module = {
    .name = "cert_renew",
    .order = ORDER_CERT_RENEW,
    .start = on_start,
    .tick = on_tick,
    .close = on_close,
};
CONTROL_MODULE(cert_renew_module);
