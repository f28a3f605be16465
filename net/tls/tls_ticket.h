/* Session tickets whose keys nobody stores: each period of twelve hours has its own,
 * derived from a secret that all nodes have. A ticket of one node is good at every other,
 * and keys change without a message. Those of the period before are still taken, and
 * those of the next one, as clocks differ. Any thread. */
#ifndef GW_NET_TLS_TLS_TICKET_H
#define GW_NET_TLS_TLS_TICKET_H

#include "pki/seal.h"

#include <openssl/types.h>

#define TLS_TICKET_PERIOD_MS   (12ull * 3600 * 1000)
#define TLS_TICKET_SECRETS_MAX 2

struct tls_tickets {
    /* The first one seals; the other one, while the cluster key is rotated, opens too. */
    struct seal_key secrets[TLS_TICKET_SECRETS_MAX];
    unsigned count;            /* 0: there are no tickets */
    uint64_t (*wall_ms)(void); /* NULL: the machine's clock */
};

#define TLS_TICKET_NAME_SIZE 16
struct tls_ticket_keys {
    uint8_t name[TLS_TICKET_NAME_SIZE]; /* tells which keys a ticket is of; no secret */
    uint8_t cipher[32];
    uint8_t mac[32];
};

/* What tickets are derived from, by the cluster key. */
void tls_ticket_secret(const struct seal_key *cluster_key, struct seal_key *ret_secret);
void tls_ticket_keys(const struct seal_key *secret, uint64_t period,
                     struct tls_ticket_keys *ret_keys);
/* As OpenSSL's callback wants it: 1 fine, 2 fine but of an older key, 0 not ours, -1. */
int tls_ticket_use(const struct tls_tickets *tickets, unsigned char *name,
                   unsigned char *iv, EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int seals);

#endif
