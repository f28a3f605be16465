/* The texts that a secret is written as. Any thread.
 *
 * Given: base64 of what seal_to_public made, by gwctl, for git or on its way to the
 * leader. Stored: FINGERPRINT.BASE64, sealed by the cluster key for one field of one
 * object (the associated data), so that it cannot be moved elsewhere. The fingerprint is a
 * keyed hash of the content.
 *
 * A given text may end in :OWNER, the name of the operator that it was sealed for. From
 * stored format 7, all but private keys are stored as ORIGIN.BASE64:OWNER, where OWNER may
 * be empty. ORIGIN is a hash of the given text, so it cannot confirm a guess of the
 * content. Both are part of the associated data. */
#ifndef GW_PKI_SECRET_H
#define GW_PKI_SECRET_H

#include "pki/seal.h"

#define SECRET_FINGERPRINT_SIZE 17 /* with its NUL */
#define SECRET_MAX              (64u << 10)

/* A cluster key, and beside it, while it is rotated, the next or the last one. */
struct secret_keys {
    struct seal_key key, other;
    bool has_other;
};
void secret_keys_wipe(struct secret_keys *keys);

/* Seals to the public key that the cluster's status shows, and appends the text. */
enum result secret_give(const uint8_t *public_key, struct slice plain, struct buffer *out,
                        struct error *err);
/* The same for an operator; `owner` may be empty. */
enum result secret_give_to(const uint8_t *public_key, struct slice owner,
                           struct slice plain, struct buffer *out, struct error *err);
bool secret_is_stored(struct slice text);
/* `place`: "certificate/shop/spec.key". Appends text. */
enum result secret_store(const struct seal_key *key, struct slice place, struct slice plain,
                         struct buffer *out, struct error *err);
/* The same in the form with an owner. `origin` is from secret_origin(). */
enum result secret_store_owned(const struct seal_key *key, struct slice place,
                               const char *origin, struct slice owner, struct slice plain,
                               struct buffer *out, struct error *err);
/* Whether a stored text has the form with an owner, even an empty one. */
bool secret_has_origin(struct slice text);
/* Identifies the given text that `text` is or was made from. Random for an empty `text`. */
void secret_origin(struct slice text, char out[SECRET_FINGERPRINT_SIZE]);
/* Borrows from `text`; empty: none. It is authentic only if secret_open() accepts the text.
 */
struct slice secret_owner(struct slice text);
/* Appends the plain bytes of either text; GW_DAMAGED with what to do about it.
 * *ret_is_old: only the other key opened it. */
enum result secret_open(const struct secret_keys *keys, struct slice place,
                        struct slice text, struct buffer *out, bool *ret_is_old,
                        struct error *err);

#endif
