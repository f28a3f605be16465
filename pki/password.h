/* Password hashes. Two formats are supported:
 *
 *   $scrypt$ln=15,r=8,p=1$SALT$HASH   as passlib writes it (base64 without padding)
 *   $2y$10$SALTHASH                   bcrypt, as `htpasswd -B` writes it; also $2a$ and
 * $2b$
 *
 * Any thread. */
#ifndef GW_PKI_PASSWORD_H
#define GW_PKI_PASSWORD_H

#include "base/slice.h"

#define PASSWORD_BCRYPT_COST_MIN 4u
#define PASSWORD_BCRYPT_COST_MAX 14u /* about a second; each step doubles the time */

/* Whether the text is a scrypt hash that needs no more than 64 MiB. */
bool password_hash_is_valid(struct slice hash);
/* Returns the cost of a bcrypt hash, which may exceed the maximum; 0 for any other text. */
unsigned password_bcrypt_cost(struct slice hash);
/* Verifies a password. Slow by design: never call it on an event loop. */
bool password_verify(struct slice hash, struct slice password);

#endif
