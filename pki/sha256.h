/* A reusable SHA-256 context for frequent hashing. Each context belongs to one thread. */
#ifndef GW_PKI_SHA256_H
#define GW_PKI_SHA256_H

#include "base/slice.h"

#include <openssl/types.h>

#define SHA256_SIZE 32u

struct sha256 {
    EVP_MD *type;        /* owned */
    EVP_MD_CTX *context; /* owned */
};

/* Returns false when out of memory. Call sha256_deinit() in either case. */
bool sha256_init(struct sha256 *sha256);
void sha256_deinit(struct sha256 *sha256);
/* Returns false if hashing failed. A caller that compares hashes must then reject. */
bool sha256_of(struct sha256 *sha256, struct slice bytes, uint8_t ret_hash[SHA256_SIZE]);

#endif
