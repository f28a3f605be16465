/* Private keys: EC P-256, as OpenSSL's EVP_PKEY. Keys are immutable, so any thread may use
 * them. */
#ifndef GW_PKI_KEY_H
#define GW_PKI_KEY_H

#include "base/buffer.h"
#include "base/error.h"

#include <openssl/types.h>

/* The caller owns the key: key_free. */
enum result key_generate(EVP_PKEY **ret_key, struct error *err);
/* Parses unencrypted PEM of any key type that OpenSSL reads; a listener's may be RSA. */
enum result key_from_pem(struct slice pem, EVP_PKEY **ret_key, struct error *err);
/* Appends PKCS #8 PEM. The text is a secret: buffer_wipe when done. */
enum result key_to_pem(EVP_PKEY *key, struct buffer *out, struct error *err);
/* GW_INVALID unless the key is EC P-256, which cluster certificates require. */
enum result key_check_p256(EVP_PKEY *key, struct error *err);
bool key_is_p256(EVP_PKEY *key);
/* Accepts NULL. */
void key_free(EVP_PKEY *key);

/* Returns the last error in OpenSSL's queue as text, and clears the queue. Valid until the
 * thread's next call. */
const char *key_openssl_error(void);

#endif
