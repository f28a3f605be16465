/* Certificate: a chain and key that a Listener or Service presents in TLS handshakes. */
#ifndef GW_MODEL_KINDS_KIND_CERTIFICATE_H
#define GW_MODEL_KINDS_KIND_CERTIFICATE_H

#include "model/formats/types.h"

struct schema;

/* The Certificate whose key signs those that have `internal`. */
#define INTERNAL_CA_NAME "internal-ca"

struct certificate_internal {
    uint64_t set;
    uint64_t lifetime_ms;
};

struct certificate_spec {
    uint64_t set;
    ARRAY(struct slice) hosts; /* empty: the names in the certificate */
    struct blob chain;         /* PEM, leaf first */
    struct blob key;           /* PEM; sealed, or a file on the node */
    struct blob ocsp;          /* DER as base64 */
    uint64_t warn_before_ms;
    const struct certificate_internal *internal; /* NULL: `chain` and `key` are given */
};

extern const struct schema certificate_schema;

#endif
