/* The algorithm is fetched once and its context is reused. Otherwise OpenSSL 3 would look
 * it up by name each time, which costs more than the hash. */
#include "pki/sha256.h"

#include <openssl/err.h>
#include <openssl/evp.h>

bool sha256_init(struct sha256 *sha256)
{
    *sha256 = (struct sha256){EVP_MD_fetch(NULL, "SHA256", NULL), EVP_MD_CTX_new()};
    return sha256->type != NULL && sha256->context != NULL;
}

void sha256_deinit(struct sha256 *sha256)
{
    EVP_MD_CTX_free(sha256->context);
    EVP_MD_free(sha256->type);
    *sha256 = (struct sha256){NULL, NULL};
}

bool sha256_of(struct sha256 *sha256, struct slice bytes, uint8_t ret_hash[SHA256_SIZE])
{
    unsigned size = 0;

    if (EVP_DigestInit_ex2(sha256->context, sha256->type, NULL) == 1 &&
        EVP_DigestUpdate(sha256->context, bytes.data, bytes.size) == 1 &&
        EVP_DigestFinal_ex(sha256->context, ret_hash, &size) == 1 && size == SHA256_SIZE)
        return true;
    ERR_clear_error();
    return false;
}
