/* Deriving keys costs a tenth of a full handshake. Each thread still caches its recent
 * keys, because a busy listener issues thousands of tickets a second. */
#include "net/tls/tls_ticket.h"

#include "base/time.h"
#include "pki/random.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <pthread.h>
#include <stdio.h>

#define KEPT 6 /* three periods, of two secrets */

struct kept {
    bool is_set;
    struct seal_key secret;
    uint64_t period;
    struct tls_ticket_keys keys;
};

static EVP_CIPHER *aes; /* fetched once, kept for the life of the process */
static pthread_once_t aes_once = PTHREAD_ONCE_INIT;

static void fetch_aes(void)
{
    aes = EVP_CIPHER_fetch(NULL, "AES-256-CBC", NULL);
}

void tls_ticket_secret(const struct seal_key *cluster_key, struct seal_key *ret_secret)
{
    seal_derive(cluster_key, "tls/tickets", ret_secret->bytes, sizeof ret_secret->bytes);
}

void tls_ticket_keys(const struct seal_key *secret, uint64_t period,
                     struct tls_ticket_keys *ret_keys)
{
    uint8_t bytes[sizeof *ret_keys];
    char label[48];

    snprintf(label, sizeof label, "ticket/%llu", (unsigned long long)period);
    seal_derive(secret, label, bytes, sizeof bytes);
    memcpy(ret_keys->name, bytes, sizeof ret_keys->name);
    memcpy(ret_keys->cipher, bytes + 16, sizeof ret_keys->cipher);
    memcpy(ret_keys->mac, bytes + 48, sizeof ret_keys->mac);
    random_wipe(bytes, sizeof bytes);
}

static const struct tls_ticket_keys *keys_of(const struct seal_key *secret, uint64_t period)
{
    static _Thread_local struct kept kept[KEPT];
    static _Thread_local unsigned next;

    for (unsigned i = 0; i < KEPT; i++)
        if (kept[i].is_set && kept[i].period == period &&
            memcmp(&kept[i].secret, secret, sizeof *secret) == 0)
            return &kept[i].keys;
    struct kept *place = &kept[next++ % KEPT];
    *place = (struct kept){.is_set = true, .secret = *secret, .period = period};
    tls_ticket_keys(secret, period, &place->keys);
    return &place->keys;
}

static bool begin(const struct tls_ticket_keys *keys, unsigned char *iv,
                  EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int seals)
{
    union {
        const void *in;
        void *out;
    } key = {keys->mac}; /* OpenSSL only reads it, but the field is not const */
    char digest[] = "SHA256";
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_octet_string(OSSL_MAC_PARAM_KEY, key.out, sizeof keys->mac),
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
        OSSL_PARAM_construct_end()};

    return EVP_MAC_CTX_set_params(mac, params) == 1 &&
           EVP_CipherInit_ex(cipher, aes, NULL, keys->cipher, iv, seals) == 1;
}

int tls_ticket_use(const struct tls_tickets *tickets, unsigned char *name,
                   unsigned char *iv, EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int seals)
{
    uint64_t now_ms = tickets->wall_ms != NULL ? tickets->wall_ms() : time_wall_ms();
    uint64_t period = now_ms / TLS_TICKET_PERIOD_MS;

    pthread_once(&aes_once, fetch_aes);
    if (seals) {
        const struct tls_ticket_keys *keys = keys_of(&tickets->secrets[0], period);
        if (RAND_bytes(iv, EVP_CIPHER_get_iv_length(aes)) != 1)
            return -1;
        memcpy(name, keys->name, sizeof keys->name);
        return begin(keys, iv, cipher, mac, seals) ? 1 : -1;
    }
    for (unsigned i = 0; i < tickets->count; i++) {
        /* Try the current period first: most tickets belong to it. */
        const uint64_t taken[] = {period, period - 1, period + 1};
        for (unsigned j = 0; j < 3; j++) {
            const struct tls_ticket_keys *keys = keys_of(&tickets->secrets[i], taken[j]);
            if (memcmp(name, keys->name, sizeof keys->name) != 0)
                continue;
            if (!begin(keys, iv, cipher, mac, seals))
                return -1;
            return i == 0 && j == 0 ? 1 : 2;
        }
    }
    return 0;
}
