/* Checks only what would break clients: the order, which OpenSSL sends unchanged, and the
 * names. Whether the CA is trusted is up to the client. */
#include "pki/chain.h"

#include "base/time.h"
#include "pki/base64.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "pki/pem.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ocsp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>

#define PEM_LIMIT  (256 * 1024)
#define OCSP_LIMIT (64 * 1024)

static void name_of(X509 *certificate, char *out, size_t size)
{
    X509_NAME_oneline(X509_get_subject_name(certificate), out, (int)size);
}

static enum result check_order(const struct chain *chain, struct error *err)
{
    char first[128], second[128];

    for (size_t i = 0; i + 1 < chain->count; i++) {
        X509 *one = chain->items[i], *next = chain->items[i + 1];
        if (X509_check_issued(next, one) == X509_V_OK &&
            certificate_is_signed_by(one, next))
            continue;
        ERR_clear_error();
        name_of(one, first, sizeof first);
        name_of(next, second, sizeof second);
        return error_set(err, GW_INVALID,
                         "certificate %zu of the chain (%s) is not signed by the next one "
                         "(%s): the leaf comes first, then its issuer",
                         i + 1, first, second);
    }
    if (chain->count > 1 && X509_check_ca(chain->items[0]) == 1) {
        name_of(chain->items[0], first, sizeof first);
        return error_set(
            err, GW_INVALID,
            "the chain begins with a CA certificate (%s): the leaf comes first", first);
    }
    return GW_OK;
}

static enum result take(struct chain *chain, const char *label, const unsigned char *data,
                        long size, struct error *err)
{
    if (strcmp(label, PEM_STRING_X509) != 0 && strcmp(label, PEM_STRING_X509_OLD) != 0)
        return error_set(err, GW_INVALID,
                         "the chain contains a '%s' block: only certificates are allowed",
                         label);
    if (chain->count == CHAIN_MAX)
        return error_set(err, GW_INVALID, "the chain has more than %d certificates",
                         CHAIN_MAX);
    X509 *x = d2i_X509(NULL, &data, size);
    if (x == NULL)
        return error_set(err, GW_MALFORMED,
                         "certificate %zu of the chain cannot be read: %s",
                         chain->count + 1, key_openssl_error());
    chain->items[chain->count++] = x;
    return GW_OK;
}

enum result chain_from_pem(struct slice pem, struct chain *ret_chain, struct error *err)
{
    struct chain chain = {{NULL}, 0};
    enum result result = GW_OK;
    char *label = NULL, *header = NULL;
    unsigned char *data = NULL;
    long size = 0;

    if (pem.size > PEM_LIMIT)
        return error_set(err, GW_MALFORMED, "the chain is larger than 256 KiB");
    BIO *bio = pem_open(pem);
    while (bio != NULL && result == GW_OK &&
           PEM_read_bio(bio, &label, &header, &data, &size) == 1) {
        result = take(&chain, label, data, size, err);
        OPENSSL_free(label);
        OPENSSL_free(header);
        OPENSSL_clear_free(data, (size_t)size);
    }
    unsigned long code = ERR_peek_last_error();
    bool is_torn = code != 0 && ERR_GET_REASON(code) != PEM_R_NO_START_LINE;
    BIO_free(bio);
    ERR_clear_error();
    if (result == GW_OK && (chain.count == 0 || is_torn))
        result = error_set(
            err, GW_MALFORMED,
            chain.count == 0
                ? "no certificate found: expected PEM with '-----BEGIN CERTIFICATE-----'"
                : "the PEM after certificate %zu is damaged",
            chain.count);
    if (result == GW_OK)
        result = check_order(&chain, err);
    if (result != GW_OK) {
        chain_deinit(&chain);
        return result;
    }
    *ret_chain = chain;
    return GW_OK;
}

void chain_deinit(struct chain *chain)
{
    if (chain == NULL)
        return;
    for (size_t i = 0; i < chain->count; i++)
        X509_free(chain->items[i]);
    *chain = (struct chain){{NULL}, 0};
}

struct looking {
    struct slice host;
    bool is_found;
};

static void look(void *owner, struct slice name)
{
    struct looking *looking = owner;
    struct slice host = looking->host;
    size_t dot = slice_find_byte(host, '.');

    looking->is_found |=
        slice_equal_nocase(name, host) ||
        (slice_starts_with(name, SLICE("*.")) && dot != SIZE_MAX && host.data[0] != '*' &&
         dot > 0 && slice_equal_nocase(slice_from(name, 1), slice_from(host, dot)));
}

bool chain_covers(const struct chain *chain, struct slice host)
{
    struct looking looking = {.host = host};

    if (chain->count > 0 && host.size > 0)
        certificate_each_name(chain->items[0], look, &looking);
    return looking.is_found;
}

static void look_exactly(void *owner, struct slice name)
{
    struct looking *looking = owner;

    looking->is_found |= slice_equal_nocase(name, looking->host);
}

bool chain_has(const struct chain *chain, struct slice host)
{
    struct looking looking = {.host = host};

    if (chain->count > 0)
        certificate_each_name(chain->items[0], look_exactly, &looking);
    return looking.is_found;
}

void chain_fingerprint(const struct chain *chain, char *out)
{
    uint8_t digest[CERTIFICATE_SHA256_SIZE];

    out[0] = '\0';
    if (chain->count == 0)
        return;
    certificate_sha256(chain->items[0], digest);
    slice_to_hex(slice_of(digest, sizeof digest), out);
}

/* --- staples -------------------------------------------------------------- */

static uint64_t time_ms(const ASN1_GENERALIZEDTIME *time)
{
    struct tm tm;

    if (time == NULL || ASN1_TIME_to_tm(time, &tm) != 1)
        return UINT64_MAX;
    time_t seconds = timegm(&tm);
    return seconds < 0 ? 0 : (uint64_t)seconds * 1000;
}

/* Matches by the serial number and the issuer's hashes, or by the serial number alone if
 * the chain has no issuer. */
static bool is_about(const struct chain *chain, const OCSP_CERTID *id)
{
    ASN1_INTEGER *serial = NULL;
    ASN1_OBJECT *digest = NULL;
    union {
        const OCSP_CERTID *in;
        OCSP_CERTID *out;
    } bare = {id}; /* OCSP_id_get0_info only reads */

    if (OCSP_id_get0_info(NULL, &digest, NULL, &serial, bare.out) != 1 ||
        ASN1_INTEGER_cmp(serial, X509_get0_serialNumber(chain->items[0])) != 0)
        return false;
    if (chain->count < 2)
        return true;
    OCSP_CERTID *own =
        OCSP_cert_to_id(EVP_get_digestbyobj(digest), chain->items[0], chain->items[1]);
    bool fits = own != NULL && OCSP_id_cmp(bare.out, own) == 0;
    OCSP_CERTID_free(own);
    return fits;
}

static enum result check_response(const struct chain *chain, OCSP_RESPONSE *response,
                                  uint64_t *ret_until_ms, struct error *err)
{
    ASN1_GENERALIZEDTIME *next = NULL;
    OCSP_BASICRESP *basic;
    enum result result = GW_INVALID;

    if (OCSP_response_status(response) != OCSP_RESPONSE_STATUS_SUCCESSFUL)
        return error_set(err, GW_INVALID, "the OCSP responder returned an error: %s",
                         OCSP_response_status_str(OCSP_response_status(response)));
    basic = OCSP_response_get1_basic(response);
    error_set(err, GW_INVALID, "the OCSP response is for another certificate");
    for (int i = 0; basic != NULL && i < OCSP_resp_count(basic); i++) {
        OCSP_SINGLERESP *single = OCSP_resp_get0(basic, i);
        if (!is_about(chain, OCSP_SINGLERESP_get0_id(single)))
            continue;
        int status = OCSP_single_get0_status(single, NULL, NULL, NULL, &next);
        if (status != V_OCSP_CERTSTATUS_GOOD) {
            error_set(err, GW_INVALID, "the OCSP response reports the certificate as %s",
                      OCSP_cert_status_str(status));
        } else {
            result = GW_OK;
            *ret_until_ms = time_ms(next);
        }
        break;
    }
    OCSP_BASICRESP_free(basic);
    if (result == GW_OK)
        *err = ERROR_NONE;
    return result;
}

enum result chain_read_ocsp(const struct chain *chain, struct slice text,
                            struct buffer *out, uint64_t *ret_until_ms, struct error *err)
{
    struct buffer der;
    enum result result = GW_MALFORMED;

    buffer_init(&der, OCSP_LIMIT);
    /* A DER sequence begins with 0x30, which base64 of one never does: that is 'M'. */
    bool is_read = text.size > 0 && text.data[0] == 0x30
                       ? buffer_append_slice(&der, text)
                       : base64_decode(&der, slice_trim(text));
    const unsigned char *at = (const unsigned char *)der.data;
    OCSP_RESPONSE *response =
        is_read && der.size > 0 ? d2i_OCSP_RESPONSE(NULL, &at, (long)der.size) : NULL;
    if (response == NULL)
        error_set(err, GW_MALFORMED,
                  "invalid OCSP response: expected DER, raw in a file or as base64");
    else
        result = check_response(chain, response, ret_until_ms, err);
    OCSP_RESPONSE_free(response);
    ERR_clear_error();
    if (result == GW_OK && !buffer_append_slice(out, buffer_slice(&der)))
        result = error_set(err, GW_NO_MEMORY, "store the OCSP response");
    buffer_deinit(&der);
    return result;
}
