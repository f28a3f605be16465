/* The CA's record is read for every signature and is not cached. It is used a few
 * times a year, and a key that is not in memory cannot leak from there. */
#include "node/control/keys/cluster_ca.h"

#include "model/formats/units.h"
#include "node/control/cluster/clocks.h"
#include "node/control/keys/keyring.h"
#include "store/records.h"

#include <stdio.h>

enum result cluster_ca_read(const struct control *control, struct slice record_key,
                            struct buffer *ca_pem, EVP_PKEY **ret_key, struct error *err)
{
    struct txn *txn;
    struct record record;
    struct ca_record ca;
    struct buffer key_pem;

    buffer_init(&key_pem, 64u << 10);
    enum result result = env_begin_read(control->env, &txn);
    if (result != GW_OK)
        return error_set(err, result, "read the CA: %s", result_text(result));
    result = record_get(txn, record_key, &record);
    if (result == GW_NOT_FOUND)
        error_set(err, GW_NOT_FOUND, "the CA record does not exist");
    else if (result != GW_OK || !ca_record_unpack(record.value, &ca))
        error_set(err, GW_DAMAGED, "the record of the CA cannot be read");
    else if (keyring_open(control, SLICE("_ca/1"), ca.sealed_key, &key_pem, err) == GW_OK &&
             key_from_pem(buffer_slice(&key_pem), ret_key, err) == GW_OK)
        buffer_append_slice(ca_pem, ca.certificate);
    txn_abort(txn);
    buffer_wipe(&key_pem);
    return err->code;
}

enum result cluster_ca_check_key(const struct control *control, struct error *err)
{
    struct txn *txn;
    struct record record;
    struct ca_record ca;
    struct buffer key_pem;

    enum result result = env_begin_read(control->env, &txn);
    if (result != GW_OK)
        return error_set(err, result, "read the CA: %s", result_text(result));
    buffer_init(&key_pem, 64u << 10);
    result = record_get(txn, CA_KEY, &record);
    if (result == GW_NOT_FOUND)
        result = GW_OK; /* a joining node that has no state yet */
    else if (result != GW_OK || !ca_record_unpack(record.value, &ca))
        result = error_set(err, GW_DAMAGED, "the record of the CA cannot be read");
    else if (keyring_open(control, SLICE("_ca/1"), ca.sealed_key, &key_pem, err) != GW_OK)
        result =
            error_set(err, GW_FOREIGN,
                      "'%s/cluster.key' is not this cluster's key; next: restore it from "
                      "a backup, or copy it from another node of the cluster",
                      control->options.data_dir);
    txn_abort(txn);
    buffer_wipe(&key_pem);
    return result;
}

/* The names in the certificate besides the identity, for browsers and curl. */
static size_t names_of(const struct cluster_ca_subject *subject, struct slice *out)
{
    const struct slice addresses[] = {subject->peer, subject->admin};
    size_t count = 0;

    out[count++] = SLICE("localhost");
    out[count++] = SLICE("127.0.0.1");
    for (size_t i = 0; i < 2; i++) {
        struct slice host;
        uint16_t port;
        if (!host_port_parse(addresses[i], false, &host, &port))
            continue;
        bool known = false;
        for (size_t j = 0; j < count; j++)
            known |= slice_equal(out[j], host);
        if (!known)
            out[count++] = host;
    }
    struct slice rest = subject->names, name;
    while (count < CERTIFICATE_NAMES_MAX && rest.size > 0 &&
           slice_next(&rest, ' ', &name)) {
        bool known = name.size == 0;
        for (size_t j = 0; j < count; j++)
            known |= slice_equal(out[j], name);
        if (!known)
            out[count++] = name;
    }
    return count;
}

static enum result append_certificate(struct txn *txn, struct slice key, struct buffer *pem)
{
    struct record record;
    struct ca_record ca;
    enum result result = record_get(txn, key, &record);

    if (result != GW_OK)
        return result;
    if (!ca_record_unpack(record.value, &ca))
        return GW_DAMAGED;
    return buffer_append_slice(pem, ca.certificate) ? GW_OK : GW_NO_MEMORY;
}

enum result cluster_ca_bundle(struct txn *txn, struct buffer *pem)
{
    enum result result = append_certificate(txn, CA_KEY, pem);

    if (result == GW_OK)
        result = append_certificate(txn, CA_NEXT_KEY, pem);
    if (result == GW_NOT_FOUND && pem->size > 0)
        result = append_certificate(txn, CA_OLD_KEY, pem);
    return result == GW_NOT_FOUND && pem->size > 0 ? GW_OK : result;
}

static enum result read_bundle(const struct control *control, struct buffer *pem,
                               struct error *err)
{
    struct txn *txn;
    enum result result = env_begin_read(control->env, &txn);

    if (result == GW_OK) {
        result = cluster_ca_bundle(txn, pem);
        txn_abort(txn);
    }
    return result == GW_OK ? GW_OK
                           : error_set(err, result, "read the CA certificates: %s",
                                       result_text(result));
}

static enum result sign(const struct control *control, struct slice ca_pem,
                        EVP_PKEY *ca_key, EVP_PKEY *public_key,
                        const struct identity *subject,
                        const struct certificate_names *names,
                        struct buffer *certificate_pem, struct error *err)
{
    X509 *ca = NULL, *certificate = NULL;

    if (certificate_from_pem(ca_pem, &ca, err) == GW_OK &&
        certificate_sign(ca, ca_key, public_key, subject, names, 0,
                         clocks_signing_ms(control), &certificate, err) == GW_OK)
        certificate_to_pem(certificate, certificate_pem, err);
    certificate_free(certificate);
    certificate_free(ca);
    return err->code;
}

struct slice cluster_ca_names_asked(struct slice request)
{
    const size_t at = slice_find(request, CLUSTER_CA_NAMES);

    return at == SIZE_MAX ? SLICE("") : slice_from(request, at + CLUSTER_CA_NAMES.size);
}

enum result cluster_ca_sign(const struct control *control,
                            const struct cluster_ca_subject *subject, struct slice request,
                            struct buffer *certificate_pem, struct buffer *ca_pem,
                            struct error *err)
{
    struct identity node = {.kind = IDENTITY_NODE, .node_id = subject->id};
    struct slice items[CERTIFICATE_NAMES_MAX];
    const struct certificate_names names = {items, names_of(subject, items)};
    EVP_PKEY *public_key = NULL, *ca_key = NULL;
    struct buffer signs;

    memcpy(node.cluster_id, control->options.identity.cluster_id, sizeof node.cluster_id);
    buffer_init(&signs, 64u << 10);
    if (certificate_request_read(request, &public_key, err) == GW_OK &&
        cluster_ca_read(control, CA_KEY, &signs, &ca_key, err) == GW_OK &&
        sign(control, buffer_slice(&signs), ca_key, public_key, &node, &names,
             certificate_pem, err) == GW_OK)
        read_bundle(control, ca_pem, err);
    buffer_deinit(&signs);
    key_free(public_key);
    key_free(ca_key);
    return err->code;
}

enum result cluster_ca_sign_admin(const struct control *control, struct slice ca_pem,
                                  EVP_PKEY *ca_key, struct slice name, EVP_PKEY *public_key,
                                  struct buffer *certificate_pem, struct error *err)
{
    struct identity admin = {.kind = IDENTITY_ADMIN};

    memcpy(admin.cluster_id, control->options.identity.cluster_id, sizeof admin.cluster_id);
    snprintf(admin.name, sizeof admin.name, "%.*s", SLICE_ARG(name));
    return sign(control, ca_pem, ca_key, public_key, &admin, NULL, certificate_pem, err);
}

enum result cluster_ca_make(const struct control *control, struct buffer *record,
                            struct buffer *ca_pem, EVP_PKEY **ret_key, struct error *err)
{
    struct buffer key_pem, sealed;
    EVP_PKEY *key = NULL;
    X509 *ca = NULL;

    buffer_init(&key_pem, 64u << 10);
    buffer_init(&sealed, 64u << 10);
    if (key_generate(&key, err) == GW_OK &&
        certificate_make_ca(key, control->options.identity.cluster_id,
                            clocks_signing_ms(control), &ca, err) == GW_OK &&
        certificate_to_pem(ca, ca_pem, err) == GW_OK &&
        key_to_pem(key, &key_pem, err) == GW_OK &&
        seal_bytes(keyring_current(control), SLICE("_ca/1"), buffer_slice(&key_pem),
                   &sealed, err) == GW_OK)
        ca_record_pack(record, &(struct ca_record){.certificate = buffer_slice(ca_pem),
                                                   .sealed_key = buffer_slice(&sealed)});
    buffer_wipe(&key_pem);
    buffer_deinit(&sealed);
    certificate_free(ca);
    if (err->code == GW_OK)
        *ret_key = key;
    else
        key_free(key);
    return err->code;
}
