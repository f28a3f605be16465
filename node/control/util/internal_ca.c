#include "node/control/util/internal_ca.h"

#include "pki/certificate.h"
#include "pki/random.h"

#include <stdio.h>
#include <stdlib.h>

static bool is_internal(const struct resource *resource)
{
    return resource != NULL && resource->kind == KIND_CERTIFICATE &&
           resource->certificate->internal != NULL;
}

static const struct change_item *first_internal_item(const struct change *change)
{
    for (size_t i = 0; i < change->count; i++)
        if (is_internal(change->items[i].resource))
            return &change->items[i];
    return NULL;
}

/* The random suffix keeps the roots of two clusters apart in one trust store. */
static enum result make_root(uint64_t now_ms, struct buffer *chain_pem,
                             struct buffer *key_pem, struct error *err)
{
    uint32_t suffix;
    char name[64];
    EVP_PKEY *key = NULL;
    X509 *root = NULL;

    random_bytes(&suffix, sizeof suffix);
    snprintf(name, sizeof name, "Quorumgate Internal CA %08x", suffix);
    enum result result = key_generate(&key, err);
    if (result == GW_OK)
        result = certificate_make_root(key, slice_from_string(name), now_ms, &root, err);
    if (result == GW_OK)
        result = certificate_to_pem(root, chain_pem, err);
    if (result == GW_OK)
        result = key_to_pem(key, key_pem, err);
    certificate_free(root);
    key_free(key);
    return result;
}

static enum result put_root(struct change *change, struct slice chain_pem,
                            struct slice key_pem, struct error *err)
{
    static const char document[] =
        "{\"apiVersion\":\"" GW_API_VERSION "\",\"kind\":\"Certificate\","
        "\"metadata\":{\"name\":\"" INTERNAL_CA_NAME "\"},\"spec\":{\"warnBefore\":\"90d\","
        "\"chain\":{\"inline\":\"\"},\"key\":{\"inline\":\"\"}}}";
    struct value *root = json_read(&change->arena, slice_from_string(document), err);
    struct diagnostics diagnostics;

    if (root == NULL)
        return err->code;
    value_get(value_get(value_get(root, "spec"), "chain"), "inline")->text = chain_pem;
    value_get(value_get(value_get(root, "spec"), "key"), "inline")->text = key_pem;
    diagnostics_init(&diagnostics);
    struct resource *resource = resource_decode(root, SLICE(""), 0, &diagnostics);
    enum result result = GW_OK;
    if (resource == NULL)
        result =
            error_set(err, GW_FAILED, "%.*s", SLICE_ARG(diagnostics_first(&diagnostics)));
    else if (!change_put(change, resource, 0))
        result = error_set(err, GW_NO_MEMORY, "out of memory");
    diagnostics_deinit(&diagnostics);
    return result;
}

enum result internal_ca_provide(struct change *change, const struct catalog *before,
                                uint64_t now_ms, struct error *err)
{
    struct buffer chain_pem, key_pem;

    if (first_internal_item(change) == NULL ||
        catalog_get(before, KIND_CERTIFICATE, SLICE(INTERNAL_CA_NAME)) != NULL ||
        change_find(change, KIND_CERTIFICATE, SLICE(INTERNAL_CA_NAME)) != NULL)
        return GW_OK;
    buffer_init(&chain_pem, 0);
    buffer_init(&key_pem, SECRET_MAX);
    enum result result = make_root(now_ms, &chain_pem, &key_pem, err);
    if (result == GW_OK)
        result = put_root(change, buffer_slice(&chain_pem), buffer_slice(&key_pem), err);
    buffer_wipe(&key_pem);
    buffer_deinit(&chain_pem);
    return result == GW_OK ? GW_OK : error_wrap(err, "create the internal CA");
}

static bool can_sign(const struct resource *ca)
{
    struct chain chain = {{NULL}, 0};
    struct error err;
    bool is_ca = ca->certificate->chain.form == BLOB_INLINE &&
                 chain_from_pem(ca->certificate->chain.value, &chain, &err) == GW_OK &&
                 certificate_is_ca(chain.items[0]);

    chain_deinit(&chain);
    return is_ca;
}

void internal_ca_check(const struct catalog *after, const struct change *change,
                       struct diagnostics *diagnostics)
{
    const struct slice name = SLICE(INTERNAL_CA_NAME);
    const struct change_item *item = change_find(change, KIND_CERTIFICATE, name);
    const struct resource *leaf;

    if (item == NULL && (item = first_internal_item(change)) == NULL)
        return;
    catalog_each(after, KIND_CERTIFICATE, leaf)
    {
        if (is_internal(leaf))
            break;
    }
    if (leaf == NULL)
        return;
    const struct resource *ca = catalog_get(after, KIND_CERTIFICATE, name);
    if (ca == NULL)
        diagnostics_add(diagnostics, NULL, "in_use",
                        "Certificate/" INTERNAL_CA_NAME
                        " cannot be deleted: it signs Certificate/%.*s (spec.internal)",
                        SLICE_ARG(leaf->name));
    else if (!can_sign(ca))
        diagnostics_add(diagnostics,
                        &(struct problem){.item = item->place, .path = SLICE("spec")},
                        "bad_content",
                        "Certificate/" INTERNAL_CA_NAME " cannot sign Certificate/%.*s: "
                        "expected a stored chain that starts with a CA certificate",
                        SLICE_ARG(leaf->name));
}

enum result internal_ca_issue(const struct chain *ca_chain, EVP_PKEY *ca_key,
                              const struct certificate_spec *spec, uint64_t now_ms,
                              int64_t correction_ms, struct chain *ret_chain,
                              EVP_PKEY **ret_key, struct error *err)
{
    const struct certificate_names names = {spec->hosts.items, spec->hosts.count};
    const uint64_t skew_ms = (uint64_t)llabs(correction_ms);

    if (key_generate(ret_key, err) != GW_OK ||
        certificate_sign_server(ca_chain->items[0], ca_key, *ret_key, &names,
                                spec->internal->lifetime_ms + skew_ms,
                                correction_ms < 0 ? now_ms - skew_ms : now_ms,
                                &ret_chain->items[0], err) != GW_OK)
        return err->code;
    ret_chain->count = 1;
    /* Clients need the intermediates. They already have the root. */
    for (size_t i = 0; i < ca_chain->count && ret_chain->count < CHAIN_MAX; i++)
        if (!certificate_is_signed_by(ca_chain->items[i], ca_chain->items[i]))
            ret_chain->items[ret_chain->count++] = certificate_ref(ca_chain->items[i]);
    return GW_OK;
}
