/* A certificate chain: the leaf, followed by its issuers. Immutable once parsed; any
 * thread. */
#ifndef GW_PKI_CHAIN_H
#define GW_PKI_CHAIN_H

#include "base/buffer.h"
#include "base/error.h"

#include <openssl/types.h>

#define CHAIN_MAX 10

struct chain {
    X509 *items[CHAIN_MAX]; /* owned; the leaf first */
    size_t count;
};

/* GW_MALFORMED: no PEM certificates. GW_INVALID: the leaf is not first, or a certificate
 * did not sign the previous one. Other blocks, such as keys, are rejected, because a chain
 * is not secret and may be printed. */
enum result chain_from_pem(struct slice pem, struct chain *ret_chain, struct error *err);
/* Accepts NULL. */
void chain_deinit(struct chain *chain);
/* Whether the leaf covers this host. A "*.suffix" host needs that same wildcard in the
 * leaf. */
bool chain_covers(const struct chain *chain, struct slice host);
/* Whether the leaf has exactly this name, which may be "*.suffix". */
bool chain_has(const struct chain *chain, struct slice host);
/* Lower-case hex of the leaf's SHA-256; `out` holds CHAIN_FINGERPRINT_SIZE. */
#define CHAIN_FINGERPRINT_SIZE 65
void chain_fingerprint(const struct chain *chain, char *out);
/* Parses an OCSP staple in DER or base64, and appends the DER. Fails with GW_MALFORMED, or
 * with GW_INVALID if it is for another certificate or reports a revocation. *ret_until_ms
 * is its expiry in wall time, or UINT64_MAX if it has none. */
enum result chain_read_ocsp(const struct chain *chain, struct slice text,
                            struct buffer *out, uint64_t *ret_until_ms, struct error *err);

#endif
