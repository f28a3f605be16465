/* The cost of a hash is limited, because any client can make the node compute it. */
#include "pki/password.h"

#include "pki/base64.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#define MEMORY_MAX ((uint64_t)64 << 20)
#define HASH_MAX   64u

#define BCRYPT_PREFIX_SIZE    7u /* "$2y$10$" */
#define BCRYPT_DIGEST_SIZE    31u
#define BCRYPT_SIZE           60u
#define BCRYPT_PASSWORD_BYTES 72u /* bcrypt ignores the rest */

struct parts {
    uint64_t ln, r, p;
    struct slice salt, hash; /* bytes, in the arena */
};

static bool take_number(struct slice *rest, struct slice name, char end,
                        uint64_t *ret_number)
{
    struct slice text;

    if (!slice_starts_with(*rest, name))
        return false;
    *rest = slice_from(*rest, name.size);
    return slice_next(rest, end, &text) && slice_parse_u64(text, ret_number);
}

static bool read_parts(struct slice text, struct arena *arena, struct parts *parts)
{
    struct slice salt, hash;

    if (!slice_starts_with(text, SLICE("$scrypt$")))
        return false;
    text = slice_from(text, 8);
    if (!take_number(&text, SLICE("ln="), ',', &parts->ln) ||
        !take_number(&text, SLICE("r="), ',', &parts->r) ||
        !take_number(&text, SLICE("p="), '$', &parts->p) || !slice_next(&text, '$', &salt))
        return false;
    hash = text;
    parts->salt = base64_decode_in(arena, salt);
    parts->hash = base64_decode_in(arena, hash);
    return parts->ln >= 10 && parts->ln <= 19 && parts->r >= 1 && parts->r <= 32 &&
           parts->p >= 1 && parts->p <= 4 && (parts->r * 128 << parts->ln) <= MEMORY_MAX &&
           parts->salt.size >= 8 && parts->hash.size >= 16 && parts->hash.size <= HASH_MAX;
}

bool password_hash_is_valid(struct slice hash)
{
    struct arena arena;
    struct parts parts;

    arena_init(&arena, 0, 0);
    bool is_valid = read_parts(hash, &arena, &parts);
    arena_deinit(&arena);
    return is_valid;
}

static bool scrypt_fits(struct slice hash, struct slice password)
{
    unsigned char made[HASH_MAX];
    struct arena arena;
    struct parts parts;

    arena_init(&arena, 0, 0);
    bool fits =
        read_parts(hash, &arena, &parts) &&
        EVP_PBE_scrypt(password.data, password.size, (const unsigned char *)parts.salt.data,
                       parts.salt.size, (uint64_t)1 << parts.ln, parts.r, parts.p,
                       2 * MEMORY_MAX, made, parts.hash.size) == 1 &&
        CRYPTO_memcmp(made, parts.hash.data, parts.hash.size) == 0;
    OPENSSL_cleanse(made, sizeof made);
    arena_deinit(&arena);
    ERR_clear_error();
    return fits;
}

unsigned password_bcrypt_cost(struct slice hash)
{
    static const char alphabet[] =
        "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    uint64_t cost;

    if (hash.size != BCRYPT_SIZE ||
        !(slice_starts_with(hash, SLICE("$2a$")) ||
          slice_starts_with(hash, SLICE("$2b$")) ||
          slice_starts_with(hash, SLICE("$2y$"))) ||
        !slice_parse_u64(slice_sub(hash, 4, 2), &cost) || hash.data[6] != '$')
        return 0;
    for (size_t i = BCRYPT_PREFIX_SIZE; i < hash.size; i++)
        if (memchr(alphabet, hash.data[i], sizeof alphabet - 1) == NULL)
            return 0;
    return cost < PASSWORD_BCRYPT_COST_MIN ? 0 : (unsigned)cost;
}

/* Only the digests are compared: libxcrypt clears the unused bits of the salt's last
 * character, which some generators leave set. */
static bool bcrypt_fits(struct slice hash, struct slice password)
{
    const size_t digest_at = BCRYPT_SIZE - BCRYPT_DIGEST_SIZE;
    char setting[BCRYPT_SIZE + 1] = "", phrase[BCRYPT_PASSWORD_BYTES + 1] = "";
    struct crypt_data scratch = {.initialized = 0};

    if (slice_find_byte(password, '\0') != SIZE_MAX)
        return false;
    memcpy(setting, hash.data, BCRYPT_SIZE);
    if (password.size > 0)
        memcpy(phrase, password.data,
               password.size < BCRYPT_PASSWORD_BYTES ? password.size
                                                     : BCRYPT_PASSWORD_BYTES);
    const char *made = crypt_rn(phrase, setting, &scratch, sizeof scratch);
    const bool fits = made != NULL && CRYPTO_memcmp(made + digest_at, setting + digest_at,
                                                    BCRYPT_DIGEST_SIZE) == 0;
    OPENSSL_cleanse(phrase, sizeof phrase);
    OPENSSL_cleanse(&scratch, sizeof scratch);
    return fits;
}

bool password_verify(struct slice hash, struct slice password)
{
    const unsigned cost = password_bcrypt_cost(hash);

    if (cost == 0)
        return scrypt_fits(hash, password);
    return cost <= PASSWORD_BCRYPT_COST_MAX && bcrypt_fits(hash, password);
}
