/* The text encodings of a secret. Any thread.
 *
 * The given form is base64 of the output of seal_to_public(). gwctl creates it, for version
 * control or to send it to the leader. It may end in :OWNER, the name of the operator that
 * it was sealed for.
 *
 * The stored form is FINGERPRINT.BASE64, sealed with the cluster key. Its associated data
 * names one field of one object, so it cannot be moved elsewhere. The fingerprint is a
 * keyed hash of the content.
 *
 * From stored format 7, all but private keys are stored as ORIGIN.BASE64:OWNER, where OWNER
 * may be empty. ORIGIN is a hash of the given text, so it cannot confirm a guess of the
 * content. Both are part of the associated data. */
#ifndef GW_PKI_SECRET_H
#define GW_PKI_SECRET_H

#include "pki/seal.h"

#define SECRET_FINGERPRINT_SIZE 17 /* with its NUL */
#define SECRET_MAX              (64u << 10)

/* The cluster key and, during a rotation, the next or the previous one. */
struct secret_keys {
    struct seal_key key, other;
    bool has_other;
};
void secret_keys_wipe(struct secret_keys *keys);

/* Seals to the public key that the cluster's status shows, and appends the text. */
enum result secret_seal_for_cluster(const uint8_t *public_key, struct slice plain,
                                    struct buffer *out, struct error *err);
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
/* Appends the plaintext of either form. Fails with GW_DAMAGED and advice. *ret_is_old: only
 * the other key could decrypt it. */
enum result secret_open(const struct secret_keys *keys, struct slice place,
                        struct slice text, struct buffer *out, bool *ret_is_old,
                        struct error *err);

#endif
