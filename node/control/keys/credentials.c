/* A certificate and its key are two files, and the node may crash between the two
 * writes. The key is written first under a temporary name, then the certificate, and
 * then the key is renamed. The certificate's key is thus always in one of two files,
 * and the next start completes the replacement (node/keys.c). */
#include "node/control/keys/credentials.h"

#include "base/log.h"
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "node/control/cluster/clocks.h"
#include "node/control/publish/relay_peers.h"
#include "pki/ca_history.h"
#include "pki/keyfile.h"

#include <openssl/sha.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>

#define PEM_MAX   (256u << 10)
#define PATH_SIZE 4200

static void credentials_free(struct credentials *credentials);

static void renew_relay_tls(struct control *control)
{
    struct tls_server *serve;
    struct tls_upstream *dial;
    struct error err = ERROR_NONE;

    if (credentials_relay_tls(control->credentials, &serve, &dial, &err) != GW_OK) {
        log_event(
            LOG_ERROR, "control", "no calls are relayed with the new certificate",
            LOG_STR("why", err.text),
            LOG_MESSAGE("could not set up relay connections with the new certificate"));
        return;
    }
    relay_peers_set_tls(control, serve, dial);
}

/* A certificate, its key and the trusted CAs, both as PEM and parsed. */
struct credential_set {
    X509 *certificate;
    EVP_PKEY *key;
    struct certificate_bundle authorities;
    struct buffer certificate_pem, key_pem, authorities_pem;
};

struct credentials {
    struct control *control;
    struct credential_set used;
    struct credential_set fresh; /* while it is being written */
    struct job job;
    credentials_fn done;
    struct error err;
    uint8_t trust[KEY_INVENTORY_TRUST_SIZE];
    char key_name[SEAL_NAME_SIZE], other_key_name[SEAL_NAME_SIZE];
};

/* ---- credential sets ---- */

static void credential_set_init(struct credential_set *credential_set)
{
    memset(credential_set, 0, sizeof *credential_set);
    buffer_init(&credential_set->certificate_pem, PEM_MAX);
    buffer_init(&credential_set->key_pem, PEM_MAX);
    buffer_init(&credential_set->authorities_pem, PEM_MAX);
}

static void credential_set_deinit(struct credential_set *credential_set)
{
    certificate_free(credential_set->certificate);
    key_free(credential_set->key);
    certificate_bundle_deinit(&credential_set->authorities);
    buffer_wipe(&credential_set->key_pem);
    buffer_deinit(&credential_set->certificate_pem);
    buffer_deinit(&credential_set->authorities_pem);
    credential_set->certificate = NULL;
    credential_set->key = NULL;
}

/* Parses the PEM texts. */
static enum result credential_set_read(struct credential_set *credential_set,
                                       struct error *err)
{
    if (certificate_from_pem(buffer_slice(&credential_set->certificate_pem),
                             &credential_set->certificate, err) == GW_OK &&
        key_from_pem(buffer_slice(&credential_set->key_pem), &credential_set->key, err) ==
            GW_OK)
        certificate_bundle_from_pem(buffer_slice(&credential_set->authorities_pem),
                                    &credential_set->authorities, err);
    return err->code;
}

static enum result credential_set_check(const struct credentials *credentials,
                                        const struct credential_set *credential_set,
                                        struct error *err)
{
    const struct identity_file *own = &credentials->control->options.identity;
    struct identity shown;
    bool is_signed = false;

    for (size_t i = 0; i < credential_set->authorities.count; i++)
        is_signed |= certificate_is_signed_by(credential_set->certificate,
                                              credential_set->authorities.items[i]);
    if (!is_signed)
        return error_set(err, GW_INVALID, "the certificate is not signed by a trusted CA");
    if (!certificate_key_matches(credential_set->certificate, credential_set->key))
        return error_set(err, GW_INVALID, "the certificate is for another key");
    if (identity_from_certificate(credential_set->certificate, &shown, err) != GW_OK)
        return err->code;
    if (shown.kind != IDENTITY_NODE || shown.node_id != own->node_id ||
        strcmp(shown.cluster_id, own->cluster_id) != 0)
        return error_set(err, GW_INVALID, "the certificate belongs to %s",
                         identity_describe(&shown));
    return GW_OK;
}

/* Only what is new is checked: what is in use must not block its own replacement. */
static enum result check_dates(const struct credentials *credentials,
                               const struct credential_set *credential_set,
                               struct error *err)
{
    const struct credential_set *used = &credentials->used;

    if (X509_cmp(credential_set->certificate, used->certificate) != 0 &&
        clocks_check_certificate(credentials->control, credential_set->certificate, err) !=
            GW_OK)
        return err->code;
    for (size_t i = 0; i < credential_set->authorities.count; i++) {
        bool is_new = true;
        for (size_t k = 0; k < used->authorities.count; k++)
            is_new &= X509_cmp(credential_set->authorities.items[i],
                               used->authorities.items[k]) != 0;
        if (is_new &&
            clocks_check_certificate(credentials->control,
                                     credential_set->authorities.items[i], err) != GW_OK)
            return error_wrap(err, "the new CA");
    }
    return GW_OK;
}

static void path_of(const struct credentials *credentials, const char *name, char *out)
{
    snprintf(out, PATH_SIZE, "%.4000s/%s", credentials->control->options.data_dir, name);
}

static enum result read_pem(const struct credentials *credentials, const char *name,
                            struct buffer *out, struct error *err)
{
    char path[PATH_SIZE];

    path_of(credentials, name, path);
    return keyfile_read(path, PEM_MAX, out, err);
}

/* ---- current credentials ---- */

static struct tls_self self_of(const struct credentials *credentials)
{
    const struct credential_set *used = &credentials->used;

    return (struct tls_self){.certificate = used->certificate,
                             .key = used->key,
                             .ca = used->authorities.items[0],
                             .other_ca = used->authorities.items[1],
                             .cluster_id =
                                 credentials->control->options.identity.cluster_id};
}

/* The caller owns a reference of each. */
static enum result credentials_peer_tls(const struct credentials *credentials,
                                        struct tls_context **ret_server,
                                        struct tls_context **ret_client, struct error *err)
{
    const struct tls_self self = self_of(credentials);
    struct tls_context *server = NULL;

    if (tls_context_peer_server(&self, &server, err) != GW_OK ||
        tls_context_peer_client(&self, ret_client, err) != GW_OK) {
        tls_context_unref(server);
        return err->code;
    }
    *ret_server = server;
    return GW_OK;
}

enum result credentials_admin_tls(const struct credentials *credentials,
                                  struct tls_context **ret_tls, struct error *err)
{
    const struct tls_self self = self_of(credentials);

    return tls_context_admin_server(&self, ret_tls, err);
}

enum result credentials_relay_tls(const struct credentials *credentials,
                                  struct tls_server **ret_serve,
                                  struct tls_upstream **ret_dial, struct error *err)
{
    const struct credential_set *used = &credentials->used;
    const char *cluster_id = credentials->control->options.identity.cluster_id;
    const struct chain chain = {.items = {used->certificate}, .count = 1};
    const struct tls_server_certificate own = {
        .name = SLICE("node"), .chain = &chain, .key = used->key};
    const struct tls_server_config serve = {.certificates = &own,
                                            .certificate_count = 1,
                                            .needs_1_3 = true,
                                            .client = TLS_SERVER_CLIENT_REQUIRED,
                                            .client_ca =
                                                buffer_slice(&used->authorities_pem),
                                            .peer_cluster_id = cluster_id,
                                            .protocols = {TLS_RELAY}};
    const struct tls_upstream_config dial = {.verify = TLS_UPSTREAM_CHAIN,
                                             .ca = buffer_slice(&used->authorities_pem),
                                             .needs_1_3 = true,
                                             .chain = &chain,
                                             .key = used->key,
                                             .peer_cluster_id = cluster_id,
                                             .protocols = {TLS_RELAY}};
    struct tls_server *made;

    if (tls_server_new(&serve, &made, err) != GW_OK)
        return err->code;
    if (tls_upstream_new(&dial, ret_dial, err) != GW_OK) {
        tls_server_unref(made);
        return err->code;
    }
    *ret_serve = made;
    return GW_OK;
}

X509 *credentials_certificate(const struct credentials *credentials)
{
    return credentials->used.certificate;
}

const struct certificate_bundle *
credentials_authorities(const struct credentials *credentials)
{
    return &credentials->used.authorities;
}

struct slice credentials_authorities_pem(const struct credentials *credentials)
{
    return buffer_slice(&credentials->used.authorities_pem);
}

void credentials_inventory(const struct credentials *credentials,
                           struct key_inventory_record *ret_record)
{
    *ret_record = (struct key_inventory_record){
        .id = credentials->control->options.identity.node_id,
        .certificate = buffer_slice(&credentials->used.certificate_pem),
        .trust = slice_of(credentials->trust, sizeof credentials->trust),
        .key = slice_from_string(credentials->key_name),
        .other_key = slice_from_string(credentials->other_key_name)};
}

void credentials_note_keys(struct credentials *credentials)
{
    const struct control *control = credentials->control;

    seal_key_name(&control->key, credentials->key_name);
    credentials->other_key_name[0] = '\0';
    if (control->has_other_key)
        seal_key_name(&control->other_key, credentials->other_key_name);
}

static void note_trust(struct credentials *credentials)
{
    struct slice pem = buffer_slice(&credentials->used.authorities_pem);

    SHA256((const unsigned char *)pem.data, pem.size, credentials->trust);
}

/* ---- replacing ---- */

/* Runs on the thread pool. */
static void run_certificate(struct job *job)
{
    struct credentials *credentials = job->owner;
    struct credential_set *fresh = &credentials->fresh;
    struct error *err = &credentials->err;
    char next[PATH_SIZE], key[PATH_SIZE], certificate[PATH_SIZE];

    path_of(credentials, "node.key.next", next);
    path_of(credentials, "node.key", key);
    path_of(credentials, "node.pem", certificate);
    if (keyfile_write(next, buffer_slice(&fresh->key_pem), 0600, err) == GW_OK &&
        keyfile_write(certificate, buffer_slice(&fresh->certificate_pem), 0644, err) ==
            GW_OK)
        keyfile_rename(next, key, err);
}

/* Runs on the thread pool. */
static void run_authorities(struct job *job)
{
    struct credentials *credentials = job->owner;
    char path[PATH_SIZE];
    const struct slice pem = buffer_slice(&credentials->fresh.authorities_pem);

    path_of(credentials, "ca.pem", path);
    if (ca_history_add(credentials->control->options.data_dir, pem, &credentials->err) ==
        GW_OK)
        keyfile_write(path, pem, 0644, &credentials->err);
}

/* New connections use these credentials from now on. */
static enum result use(struct credentials *credentials, struct error *err)
{
    struct control *control = credentials->control;
    struct tls_context *server = NULL, *client = NULL, *admin = NULL;

    if (credentials_peer_tls(credentials, &server, &client, err) == GW_OK &&
        credentials_admin_tls(credentials, &admin, err) == GW_OK) {
        if (control->member != NULL)
            member_credentials_set(control->member, server, client);
        if (control->admin != NULL)
            http_server_set_tls(control->admin, admin);
        renew_relay_tls(control);
    }
    tls_context_unref(server);
    tls_context_unref(client);
    tls_context_unref(admin);
    return err->code;
}

static void installed(struct job *job)
{
    struct credentials *credentials = job->owner;
    struct error *err = &credentials->err;

    if (err->code == GW_OK) {
        struct credential_set old = credentials->used;
        credentials->used = credentials->fresh;
        credential_set_init(&credentials->fresh);
        credential_set_deinit(&old);
        note_trust(credentials);
        if (!credentials->control->is_ending)
            use(credentials, err);
    }
    credential_set_deinit(&credentials->fresh);
    credential_set_init(&credentials->fresh);
    credentials->done(credentials->control, err);
}

/* Checks the PEM texts in `fresh`, and writes them. */
static void install(struct credentials *credentials, job_fn run, credentials_fn done)
{
    struct credential_set *fresh = &credentials->fresh;
    struct error *err = &credentials->err;

    *err = ERROR_NONE;
    credentials->done = done;
    if (fresh->certificate_pem.failed || fresh->key_pem.failed ||
        fresh->authorities_pem.failed)
        error_set(err, GW_NO_MEMORY, "install new credentials");
    else if (credential_set_read(fresh, err) == GW_OK &&
             credential_set_check(credentials, fresh, err) == GW_OK)
        check_dates(credentials, fresh, err);
    if (err->code == GW_OK) {
        job_start(&credentials->job, credentials->control->loop, run, installed,
                  credentials);
        return;
    }
    credential_set_deinit(fresh);
    credential_set_init(fresh);
    done(credentials->control, err);
}

void credentials_install(struct credentials *credentials, EVP_PKEY *key,
                         struct slice certificate_pem, credentials_fn done)
{
    struct credential_set *fresh = &credentials->fresh;
    struct error ignored;

    buffer_append_slice(&fresh->certificate_pem, certificate_pem);
    buffer_append_slice(&fresh->authorities_pem, credentials_authorities_pem(credentials));
    key_to_pem(key, &fresh->key_pem, &ignored); /* an empty key fails to parse */
    key_free(key);
    install(credentials, run_certificate, done);
}

void credentials_install_authorities(struct credentials *credentials, struct slice pem,
                                     credentials_fn done)
{
    struct credential_set *fresh = &credentials->fresh;

    buffer_append_slice(&fresh->certificate_pem,
                        buffer_slice(&credentials->used.certificate_pem));
    buffer_append_slice(&fresh->key_pem, buffer_slice(&credentials->used.key_pem));
    buffer_append_slice(&fresh->authorities_pem, pem);
    install(credentials, run_authorities, done);
}

/* ---- life cycle ---- */

/* Reads node.pem, node.key and ca.pem. */
static enum result credentials_open(struct control *control,
                                    struct credentials **ret_credentials, struct error *err)
{
    struct credentials *credentials = calloc(1, sizeof *credentials);

    if (credentials == NULL)
        return error_set(err, GW_NO_MEMORY, "open the credentials");
    credentials->control = control;
    credential_set_init(&credentials->used);
    credential_set_init(&credentials->fresh);
    credentials_note_keys(credentials);
    if (read_pem(credentials, "node.pem", &credentials->used.certificate_pem, err) !=
            GW_OK ||
        read_pem(credentials, "node.key", &credentials->used.key_pem, err) != GW_OK ||
        read_pem(credentials, "ca.pem", &credentials->used.authorities_pem, err) != GW_OK ||
        credential_set_read(&credentials->used, err) != GW_OK) {
        credentials_free(credentials);
        return error_wrap(err, "open the credentials");
    }
    note_trust(credentials);
    *ret_credentials = credentials;
    return GW_OK;
}

/* Call it when no call or job is in progress. Accepts NULL. */
static void credentials_free(struct credentials *credentials)
{
    if (credentials == NULL)
        return;
    credential_set_deinit(&credentials->used);
    credential_set_deinit(&credentials->fresh);
    free(credentials);
}

static enum result on_prepare(struct control *control, struct error *err)
{
    if (credentials_open(control, &control->credentials, err) != GW_OK)
        return err->code;
    renew_relay_tls(control);
    return GW_OK;
}

static enum result configure_member(struct control *control, struct member_options *options,
                                    struct error *err)
{
    return credentials_peer_tls(control->credentials, &options->server, &options->client,
                                err);
}

static void on_close(struct control *control)
{
    credentials_free(control->credentials);
    control->credentials = NULL;
}

static struct control_module credentials_module = {
    .name = "credentials",
    .order = ORDER_CREDENTIALS,
    .prepare = on_prepare,
    .configure_member = configure_member,
    .close = on_close,
};
CONTROL_MODULE(credentials_module);
