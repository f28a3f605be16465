/* Cryptographically secure random bytes from OpenSSL. Any thread. There is no error to
 * handle: nothing is secure without entropy, so the process prints a message and stops. */
#ifndef GW_PKI_RANDOM_H
#define GW_PKI_RANDOM_H

#include <stddef.h>

void random_bytes(void *out, size_t size);
/* `count` random bytes as lower-case hex into `out`, which holds 2 * count + 1. */
void random_hex(char *out, size_t count);
/* Overwrites a secret; the compiler cannot optimise this away. Accepts NULL with size 0. */
void random_wipe(void *secret, size_t size);

#endif
