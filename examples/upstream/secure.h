/* TLS for the sample upstream, over memory BIOs: OpenSSL never uses a socket. */
#ifndef EXAMPLES_UPSTREAM_SECURE_H
#define EXAMPLES_UPSTREAM_SECURE_H

#include "examples/upstream/text.h"

#include <stdbool.h>

struct secure; /* of one connection */

/* Loads the PEM files for all connections. On failure, prints an error and returns false.
 */
bool secure_open(const char *certificate, const char *key);
struct secure *secure_new(void);
/* Decrypts bytes from the client into `plain`, and appends TLS records for the client to
 * `reply`. Returns false on a TLS error or if the client closed the session. */
bool secure_take(struct secure *secure, const char *data, size_t size, struct text *plain,
                 struct text *reply);
/* Encrypts the bytes and appends them to `out`. */
bool secure_seal(struct secure *secure, const char *data, size_t size, struct text *out);
/* Accepts NULL. */
void secure_free(struct secure *secure);

#endif
