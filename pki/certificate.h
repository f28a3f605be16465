/* The cluster's certificate authority and the certificates that it signs, using OpenSSL's
 * library. Certificates are immutable; any thread.
 *
 * Validity starts five minutes before `now_ms` (wall time), to allow for clock skew. A
 * joining node proves possession of its key by signing the certificate request. */
#ifndef GW_PKI_CERTIFICATE_H
#define GW_PKI_CERTIFICATE_H

#include "pki/identity.h"
#include "pki/key.h"

#define CERTIFICATE_SHA256_SIZE    32
#define CERTIFICATE_CA_DAYS        3650
#define CERTIFICATE_NODE_DAYS      365
#define CERTIFICATE_ADMIN_DAYS     365
#define CERTIFICATE_NAMES_MAX      32
#define CERTIFICATE_MORE_NAMES_MAX 24 /* extra names that a node may request */
#define CERTIFICATE_SERIAL_SIZE    41 /* 20 bytes as hex, NUL */
#define CERTIFICATE_BUNDLE_MAX     2

/* Host names and IP addresses for a subject alternative name: borrowed. */
struct certificate_names {
    const struct slice *items;
    size_t count; /* at most CERTIFICATE_NAMES_MAX */
};

/* Whether the name is valid as a subject alternative name. */
bool certificate_name_is_valid(struct slice name);

/* Creates a self-signed CA that is valid for ten years. The caller owns the result. */
enum result certificate_make_ca(EVP_PKEY *key, const char *cluster_id, uint64_t now_ms,
                                X509 **ret_ca, struct error *err);
/* Like certificate_make_ca(), with any common name. It is backdated by a year, so that
 * clients accept it even if it was made with a clock that is ahead. */
enum result certificate_make_root(EVP_PKEY *key, struct slice common_name, uint64_t now_ms,
                                  X509 **ret_ca, struct error *err);
/* Returns whether the certificate may sign other certificates. */
bool certificate_is_ca(X509 *certificate);
/* GW_INVALID unless `ca` may sign certificates and `key` is its key: for
 * `init --ca-cert --ca-key`. */
enum result certificate_check_ca(X509 *ca, EVP_PKEY *key, struct error *err);

/* A signing request, appended as PEM: the public key, the name, the signature. */
enum result certificate_request_make(EVP_PKEY *key, struct slice common_name,
                                     struct buffer *out, struct error *err);
/* Parses an untrusted request and returns its public key. Fails with GW_MALFORMED, or with
 * GW_INVALID if the signature is wrong or the key is not P-256. Requested names and
 * extensions are ignored: the signer chooses them. */
enum result certificate_request_read(struct slice pem, EVP_PKEY **ret_public_key,
                                     struct error *err);

/* Signs for `subject` (a node or an admin) and its public key. Nodes get the
 * extra names and serverAuth + clientAuth, admins clientAuth alone. `days` 0:
 * the default of its kind. Never lasts longer than the CA. */
enum result certificate_sign(X509 *ca, EVP_PKEY *ca_key, EVP_PKEY *public_key,
                             const struct identity *subject,
                             const struct certificate_names *names, unsigned days,
                             uint64_t now_ms, X509 **ret_certificate, struct error *err);
/* Signs a TLS certificate for `names` (at least one), without a cluster identity. It never
 * outlives the CA. The caller owns the result. */
enum result certificate_sign_server(X509 *ca, EVP_PKEY *ca_key, EVP_PKEY *public_key,
                                    const struct certificate_names *names,
                                    uint64_t lifetime_ms, uint64_t now_ms,
                                    X509 **ret_certificate, struct error *err);
/* A certificate that no CA signed, for the sample upstream and tests. */
enum result certificate_self_signed(EVP_PKEY *key, const struct certificate_names *names,
                                    unsigned days, uint64_t now_ms, X509 **ret_certificate,
                                    struct error *err);

/* The first certificate in the text. GW_MALFORMED. */
enum result certificate_from_pem(struct slice pem, X509 **ret_certificate,
                                 struct error *err);
enum result certificate_to_pem(X509 *certificate, struct buffer *out, struct error *err);
/* The CAs that are trusted together: a file of one or two certificates. */
struct certificate_bundle {
    X509 *items[CERTIFICATE_BUNDLE_MAX]; /* owned; NULL after the last */
    size_t count;
};
/* GW_MALFORMED when there is none, or more than CERTIFICATE_BUNDLE_MAX. */
enum result certificate_bundle_from_pem(struct slice pem,
                                        struct certificate_bundle *ret_bundle,
                                        struct error *err);
void certificate_bundle_deinit(struct certificate_bundle *bundle);
/* The SHA-256 of the DER form. `out` holds CERTIFICATE_SHA256_SIZE bytes. */
void certificate_sha256(X509 *certificate, uint8_t *out);
/* The validity period, in wall time. */
void certificate_validity(X509 *certificate, uint64_t *ret_from_ms, uint64_t *ret_until_ms);
/* GW_INVALID, with the dates, unless the certificate is valid at `now_ms`. */
enum result certificate_check_dates(X509 *certificate, uint64_t now_ms, struct error *err);
bool certificate_key_matches(X509 *certificate, EVP_PKEY *key);
/* Whether the text has one or more PEM certificates, all well-formed. Any order is
 * accepted, and so is other text between them. */
bool certificate_is_pem(struct slice text);
/* Whether the CA's key signed the certificate. Does not check the validity period. */
bool certificate_is_signed_by(X509 *certificate, X509 *ca);
/* Lower-case hex; `out` holds CERTIFICATE_SERIAL_SIZE. */
void certificate_serial(X509 *certificate, char *out);
/* The subject's common name, truncated to `size`; empty if there is none. */
void certificate_common_name(X509 *certificate, char *out, size_t size);
/* Appends the whole subject in RFC 2253 form ("CN=ann,O=Shop"). */
bool certificate_subject(X509 *certificate, struct buffer *out);
/* The issuer's common name, or else its whole name, truncated to `size`. */
void certificate_issuer_name(X509 *certificate, char *out, size_t size);
/* Receives each host name and IP address of the subject alternative name, as text. */
typedef void (*certificate_name_fn)(void *owner, struct slice name);
void certificate_each_name(X509 *certificate, certificate_name_fn fn, void *owner);
/* Whether the certificate has this name or address, in any spelling. */
bool certificate_has_name(X509 *certificate, struct slice name);
/* Both accept NULL. */
X509 *certificate_ref(X509 *certificate);
void certificate_free(X509 *certificate);

#endif
