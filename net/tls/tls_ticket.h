/* TLS session tickets with derived keys. Each 12-hour period has its own keys, derived from
 * a secret that all nodes share. A ticket is therefore valid on every node, and keys rotate
 * without being stored or sent. The keys of the previous period are accepted too, and so
 * are those of the next one, to allow for clock skew. Any thread. */
#ifndef GW_NET_TLS_TLS_TICKET_H
#define GW_NET_TLS_TLS_TICKET_H

#include "pki/seal.h"

#include <openssl/types.h>

#define TLS_TICKET_PERIOD_MS   (12ull * 3600 * 1000)
#define TLS_TICKET_SECRETS_MAX 2

struct tls_tickets {
    /* The first secret encrypts. During a cluster key rotation the second one also
     * decrypts. */
    struct seal_key secrets[TLS_TICKET_SECRETS_MAX];
    unsigned count;            /* 0: there are no tickets */
    uint64_t (*wall_ms)(void); /* NULL: the machine's clock */
};

#define TLS_TICKET_NAME_SIZE 16
struct tls_ticket_keys {
    uint8_t name[TLS_TICKET_NAME_SIZE]; /* identifies a ticket's keys; not secret */
    uint8_t cipher[32];
    uint8_t mac[32];
};

/* Derives the ticket secret from the cluster key. */
void tls_ticket_secret(const struct seal_key *cluster_key, struct seal_key *ret_secret);
void tls_ticket_keys(const struct seal_key *secret, uint64_t period,
                     struct tls_ticket_keys *ret_keys);
/* Returns what OpenSSL's ticket callback expects: 1 valid, 2 valid with an older key, 0
 * unknown key, -1 error. */
int tls_ticket_use(const struct tls_tickets *tickets, unsigned char *name,
                   unsigned char *iv, EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int seals);

#endif
