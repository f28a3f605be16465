#include "pki/validity.h"

#include "pki/certificate.h"
#include "pki/pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>

struct validity validity_of_certificate(X509 *certificate)
{
    struct validity validity = {0};

    certificate_validity(certificate, &validity.from_ms, &validity.until_ms);
    return validity;
}

struct validity validity_of_chain(const struct chain *chain)
{
    struct validity validity = validity_of_certificate(chain->items[0]);

    /* A client uses its own copy of a root, which may have been renewed. */
    if (chain->count < 2 || X509_NAME_cmp(X509_get_subject_name(chain->items[1]),
                                          X509_get_issuer_name(chain->items[1])) == 0)
        return validity;
    const struct validity issuer = validity_of_certificate(chain->items[1]);
    if (issuer.from_ms > validity.from_ms)
        validity.from_ms = issuer.from_ms;
    if (issuer.until_ms < validity.until_ms)
        validity.until_ms = issuer.until_ms;
    return validity;
}

struct validity validity_of_authorities(struct slice pem)
{
    BIO *bio = pem_open(pem);
    struct validity all = {0};
    X509 *ca;

    while (bio != NULL && (ca = PEM_read_bio_X509_AUX(bio, NULL, NULL, NULL)) != NULL) {
        const struct validity one = validity_of_certificate(ca);
        if (all.until_ms == 0 || one.from_ms < all.from_ms)
            all.from_ms = one.from_ms;
        if (one.until_ms > all.until_ms)
            all.until_ms = one.until_ms;
        X509_free(ca);
    }
    BIO_free(bio);
    ERR_clear_error();
    return all;
}

enum validity_state validity_at(struct validity validity, uint64_t wall_ms)
{
    if (validity.until_ms == 0)
        return VALIDITY_VALID;
    if (validity.until_ms <= wall_ms)
        return VALIDITY_EXPIRED;
    return validity.from_ms > wall_ms ? VALIDITY_NOT_YET : VALIDITY_VALID;
}

const char *validity_state_name(enum validity_state state)
{
    static const char *const names[] = {[VALIDITY_VALID] = "valid",
                                        [VALIDITY_EXPIRED] = "expired",
                                        [VALIDITY_NOT_YET] = "not-yet-valid"};

    return names[state];
}
