#include "pki/secret.h"

#include "pki/base64.h"
#include "pki/key.h"
#include "pki/random.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>

#define AAD_SIZE  512
#define OWNER_MAX 128
#define TEXT_MAX  (2 * SECRET_MAX)

void secret_keys_wipe(struct secret_keys *keys)
{
    seal_key_wipe(&keys->key);
    seal_key_wipe(&keys->other);
    keys->has_other = false;
}

static enum result check_size(struct slice plain, struct error *err)
{
    if (plain.size == 0)
        return error_set(err, GW_INVALID, "the secret is empty");
    if (plain.size > SECRET_MAX)
        return error_set(err, GW_INVALID, "the secret is larger than 64 KiB");
    return GW_OK;
}

/* The parts of a text around its base64. */
struct label {
    struct slice prefix; /* fingerprint or origin; empty in a given text */
    bool has_owner;
    struct slice owner;
};

static struct slice split(struct slice text, struct label *ret_label)
{
    *ret_label = (struct label){.prefix = SLICE(""), .owner = SLICE("")};
    if (secret_is_stored(text)) {
        ret_label->prefix = slice_sub(text, 0, SECRET_FINGERPRINT_SIZE - 1);
        text = slice_from(text, SECRET_FINGERPRINT_SIZE);
    } else {
        text = slice_trim(text);
    }
    const size_t colon = slice_find_byte(text, ':');
    if (colon == SIZE_MAX || text.size - colon > OWNER_MAX)
        return text;
    ret_label->has_owner = true;
    ret_label->owner = slice_from(text, colon + 1);
    return slice_sub(text, 0, colon);
}

/* The released form is cut at 255 bytes. A given text has no place. */
static struct slice associated(const struct label *label, struct slice place,
                               char out[AAD_SIZE])
{
    const bool is_stored = label->prefix.size > 0;

    if (!label->has_owner && !is_stored)
        return SLICE("secret/1");
    if (label->has_owner)
        snprintf(out, AAD_SIZE, "owned/%zu/%.*s/%.*s/%.*s", label->owner.size,
                 SLICE_ARG(label->owner), SLICE_ARG(label->prefix),
                 is_stored ? (int)place.size : 0, place.data);
    else
        snprintf(out, 256, "secret/%.*s/1", SLICE_ARG(place));
    return slice_from_string(out);
}

static enum result print(const struct label *label, struct slice blob, struct buffer *out,
                         struct error *err)
{
    if (label->prefix.size > 0)
        buffer_printf(out, "%.*s.", SLICE_ARG(label->prefix));
    const bool is_encoded = base64_encode(out, blob);
    if (label->has_owner)
        buffer_printf(out, ":%.*s", SLICE_ARG(label->owner));
    return is_encoded && !out->failed ? GW_OK
                                      : error_set(err, GW_NO_MEMORY, "seal a secret");
}

enum result secret_seal_for_cluster(const uint8_t *public_key, struct slice plain,
                                    struct buffer *out, struct error *err)
{
    return secret_give_to(public_key, SLICE(""), plain, out, err);
}

enum result secret_give_to(const uint8_t *public_key, struct slice owner,
                           struct slice plain, struct buffer *out, struct error *err)
{
    const struct label label = {SLICE(""), owner.size > 0, owner};
    char aad[AAD_SIZE];
    struct buffer blob;

    if (check_size(plain, err) != GW_OK)
        return err->code;
    buffer_init(&blob, TEXT_MAX);
    enum result result =
        seal_to_public(public_key, associated(&label, SLICE(""), aad), plain, &blob, err);
    if (result == GW_OK)
        result = print(&label, buffer_slice(&blob), out, err);
    buffer_deinit(&blob);
    return result;
}

bool secret_is_stored(struct slice text)
{
    return slice_find_byte(text, '.') == SECRET_FINGERPRINT_SIZE - 1;
}

static void fingerprint(const struct seal_key *key, struct slice plain, char *out)
{
    unsigned char digest[EVP_MAX_MD_SIZE];
    uint8_t hash_key[32];
    unsigned size = 0;

    seal_derive(key, "secret/fingerprint", hash_key, sizeof hash_key);
    HMAC(EVP_sha256(), hash_key, sizeof hash_key, (const unsigned char *)plain.data,
         plain.size, digest, &size);
    slice_to_hex(slice_of(digest, (SECRET_FINGERPRINT_SIZE - 1) / 2), out);
    random_wipe(hash_key, sizeof hash_key);
}

static enum result store(const struct seal_key *key, const struct label *label,
                         struct slice place, struct slice plain, struct buffer *out,
                         struct error *err)
{
    char aad[AAD_SIZE];
    struct buffer blob;

    if (check_size(plain, err) != GW_OK)
        return err->code;
    buffer_init(&blob, TEXT_MAX);
    enum result result = seal_bytes(key, associated(label, place, aad), plain, &blob, err);
    if (result == GW_OK)
        result = print(label, buffer_slice(&blob), out, err);
    buffer_deinit(&blob);
    return result;
}

enum result secret_store(const struct seal_key *key, struct slice place, struct slice plain,
                         struct buffer *out, struct error *err)
{
    char text[SECRET_FINGERPRINT_SIZE];

    fingerprint(key, plain, text);
    return store(key, &(struct label){.prefix = slice_from_string(text)}, place, plain, out,
                 err);
}

enum result secret_store_owned(const struct seal_key *key, struct slice place,
                               const char *origin, struct slice owner, struct slice plain,
                               struct buffer *out, struct error *err)
{
    return store(key, &(struct label){slice_from_string(origin), true, owner}, place, plain,
                 out, err);
}

bool secret_has_origin(struct slice text)
{
    struct label label;

    split(text, &label);
    return label.prefix.size > 0 && label.has_owner;
}

void secret_origin(struct slice text, char out[SECRET_FINGERPRINT_SIZE])
{
    const size_t size = (SECRET_FINGERPRINT_SIZE - 1) / 2;
    unsigned char digest[SHA256_DIGEST_LENGTH];

    if (secret_has_origin(text)) {
        snprintf(out, SECRET_FINGERPRINT_SIZE, "%.*s", SECRET_FINGERPRINT_SIZE - 1,
                 text.data);
    } else if (text.size == 0) {
        random_hex(out, size);
    } else {
        text = slice_trim(text);
        SHA256((const unsigned char *)text.data, text.size, digest);
        slice_to_hex(slice_of(digest, size), out);
    }
}

struct slice secret_owner(struct slice text)
{
    struct label label;

    split(text, &label);
    return label.owner;
}

static enum result open_by(const struct seal_key *key, const struct label *label,
                           struct slice place, struct slice blob, struct buffer *out,
                           struct error *err)
{
    char text[AAD_SIZE];
    const struct slice aad = associated(label, place, text);

    return label->prefix.size > 0 ? seal_open(key, aad, blob, out, err)
                                  : unseal_from_public(key, aad, blob, out, err);
}

enum result secret_open(const struct secret_keys *keys, struct slice place,
                        struct slice text, struct buffer *out, bool *ret_is_old,
                        struct error *err)
{
    bool is_stored = secret_is_stored(text), is_old = false;
    struct label label;
    const struct slice encoded = split(text, &label);
    struct buffer blob;

    *err = ERROR_NONE;
    buffer_init(&blob, TEXT_MAX);
    if (text.size == 0 || slice_find_byte(text, '\0') != SIZE_MAX ||
        !base64_decode(&blob, encoded)) {
        error_set(err, GW_MALFORMED,
                  "invalid sealed value: expected the output of gwctl seal");
    } else if (open_by(&keys->key, &label, place, buffer_slice(&blob), out, err) != GW_OK) {
        is_old = keys->has_other;
        if (is_old)
            *err = ERROR_NONE;
        if (!is_old ||
            open_by(&keys->other, &label, place, buffer_slice(&blob), out, err) != GW_OK)
            error_set(err, GW_DAMAGED, "%s",
                      is_stored
                          ? "the secret is sealed with another cluster key or for another "
                            "object: "
                            "to apply another cluster's export, save its key (gwctl "
                            "cluster keys export F) and create this cluster with it (gwctl "
                            "cluster init --keys F); or give the value as {file}"
                          : "the secret is sealed to a key that is not this cluster's; the "
                            "key may have been rotated since: seal it again (gwctl seal)");
    }
    buffer_deinit(&blob);
    if (err->code == GW_OK)
        *ret_is_old = is_old;
    return err->code;
}
