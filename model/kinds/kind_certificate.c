/* The fields of Certificate. Both gwctl and the leader validate inline content here. The
 * key is matched against the chain where it is available in clear
 * (model/source/source.c, node/control/util/secrets.c). Each node checks its own files
 * when it reads them. */
#include "model/kinds/kind_certificate.h"

#include "base/time.h"
#include "model/kinds/kind_type.h"
#include "model/schema/schema_macros.h"
#include "model/schema/schema_url.h"
#include "pki/certificate.h"
#include "pki/chain.h"

static const struct field internal_fields[] = {
    DURATION(1, struct certificate_internal, lifetime_ms, "lifetime", .initial = "90d",
             .min = 60000, .max = 825 * INT64_C(86400000),
             .help = "Validity of each certificate. It is renewed after two thirds."),
    END,
};
SCHEMA(internal_schema, struct certificate_internal, "internal", .fields = internal_fields);

static const struct field fields[] = {
    LIST(PATTERN, 1, struct certificate_spec, hosts, "hosts",
         .convert = schema_url_drop_dot,
         .help = "Host names that the certificate is served for (default: all names in the "
                 "certificate)."),
    BLOB(2, struct certificate_spec, chain, "chain", .required_unless = "internal",
         .help = "The certificate chain in PEM: the leaf first, then its issuers. Required "
                 "unless internal is set."),
    SECRET(3, struct certificate_spec, key, "key", .required_unless = "internal",
           .help = "The private key, in PEM without a passphrase. Required with chain."),
    BLOB(4, struct certificate_spec, ocsp, "ocsp", .is_binary = true,
         .help = "OCSP response to staple, in DER or base64."),
    DURATION(5, struct certificate_spec, warn_before_ms, "warnBefore", .initial = "14d",
             .help = "How long before expiry the certificate is reported as expiring."),
    SECTION(6, struct certificate_spec, internal, "internal", internal_schema, .format = 7,
            .help = "Issue and renew a certificate for hosts from the internal CA."),
    END,
};

static void check_hosts(struct decode *decode, const struct certificate_spec *certificate,
                        const struct chain *chain, const struct value *value)
{
    for (size_t i = 0; i < certificate->hosts.count; i++)
        if (!chain_covers(chain, certificate->hosts.items[i]))
            decode_error(decode, value, "hosts", "bad_content",
                         "the certificate is not valid for '%.*s'",
                         SLICE_ARG(certificate->hosts.items[i]));
}

/* A certificate is either given (chain and key) or issued (hosts and an issuer). */
static void check_issued(struct decode *decode, const struct certificate_spec *certificate,
                         const struct value *value)
{
    if (certificate->chain.form != BLOB_NONE || certificate->key.form != BLOB_NONE ||
        certificate->ocsp.form != BLOB_NONE)
        decode_error(decode, value, "internal", "not_allowed",
                     "cannot be combined with chain, key or ocsp");
    if (certificate->hosts.count == 0 || certificate->hosts.count > CERTIFICATE_NAMES_MAX)
        decode_error(decode, value, "internal", "required", "needs 1 to %d hosts, not %zu",
                     CERTIFICATE_NAMES_MAX, certificate->hosts.count);
}

static void check(struct decode *decode, const void *object, const struct value *value)
{
    const struct certificate_spec *certificate = object;
    struct chain chain = {{NULL}, 0};
    struct error err;

    if (certificate->internal != NULL)
        check_issued(decode, certificate, value);
    if (certificate->chain.form != BLOB_INLINE)
        return;
    if (chain_from_pem(certificate->chain.value, &chain, &err) != GW_OK) {
        decode_error(decode, value, "chain", "bad_content", "%s", err.text);
        return;
    }
    check_hosts(decode, certificate, &chain, value);
    if (certificate->ocsp.form == BLOB_INLINE) {
        struct buffer der;
        uint64_t until_ms;
        buffer_init(&der, 0);
        if (chain_read_ocsp(&chain, certificate->ocsp.value, &der, &until_ms, &err) !=
            GW_OK)
            decode_error(decode, value, "ocsp", "bad_content", "%s", err.text);
        buffer_deinit(&der);
    }
    chain_deinit(&chain);
}

PUBLIC_SCHEMA(certificate_schema, struct certificate_spec, "Certificate", .fields = fields,
              .check = check,
              .help = "A certificate with its key, for Listeners and Services.");

static void summarize(const struct value *spec, struct buffer *out)
{
    kind_summarize_list(value_get(spec, "hosts"), ",", out);
    if (out->size == 0)
        buffer_append_slice(out, SLICE("(its own names)"));
}

KIND_TYPE(certificate, 1, KIND_WITH_SECRETS, .summarize = summarize);
