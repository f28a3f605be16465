/* A host may be a name, an IPv4 address, or an IPv6 address with or without brackets. */
#include "net/tls/tls_trust.h"

#include "net/socket/address.h"
#include "pki/pem.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

size_t tls_trust_add_bundle(SSL_CTX *context, struct slice pem)
{
    BIO *bio = pem_open(pem);
    size_t count = 0;
    X509 *x;

    while (bio != NULL && (x = PEM_read_bio_X509_AUX(bio, NULL, NULL, NULL)) != NULL) {
        count += X509_STORE_add_cert(SSL_CTX_get_cert_store(context), x) == 1;
        X509_free(x);
    }
    BIO_free(bio);
    ERR_clear_error();
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    return count;
}

/* An empty name is an error: OpenSSL would take it for "do not check". */
static bool normalise(struct slice host, char out[ADDRESS_HOST_SIZE])
{
    if (host.size > 2 && host.data[0] == '[')
        host = slice_sub(host, 1, host.size - 2);
    if (host.size > 0 && host.data[host.size - 1] == '.')
        host.size--;
    if (host.size == 0 || host.size >= ADDRESS_HOST_SIZE)
        return false;
    memcpy(out, host.data, host.size);
    out[host.size] = '\0';
    return true;
}

static bool is_ip(const char *host)
{
    uint8_t ip[16];

    return inet_pton(AF_INET, host, ip) == 1 || inet_pton(AF_INET6, host, ip) == 1;
}

bool tls_trust_send_name(SSL *ssl, struct slice host)
{
    char name[ADDRESS_HOST_SIZE];

    return normalise(host, name) &&
           (is_ip(name) || SSL_set_tlsext_host_name(ssl, name) == 1);
}

bool tls_trust_require_name(SSL *ssl, struct slice host)
{
    char name[ADDRESS_HOST_SIZE];

    if (!normalise(host, name))
        return false;
    if (is_ip(name))
        return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name) == 1;
    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return SSL_set1_host(ssl, name) == 1;
}
