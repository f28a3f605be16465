/* A ticket's application data is the client's intermediate certificates, as consecutive
 * DER. OpenSSL copies it to the tickets that a resumed session gets. */
#include "net/tls/tls_recheck.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

/* A ticket travels in the ClientHello. A client with a longer chain still resumes, but must
 * reconnect when the CAs change. */
#define CHAIN_BYTES_MAX 8192

static int on_new_ticket(SSL *ssl, void *argument)
{
    const STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl);
    unsigned char der[CHAIN_BYTES_MAX], *end = der;

    (void)argument;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        const X509 *certificate = sk_X509_value(chain, i);
        const int size = i2d_X509(certificate, NULL);
        if (size > 0 && size <= der + sizeof der - end)
            i2d_X509(certificate, &end);
    }
    return end == der ||
           SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), der, (size_t)(end - der));
}

bool tls_recheck_prepare(SSL_CTX *context)
{
    return SSL_CTX_set_session_ticket_cb(context, on_new_ticket, NULL, NULL) == 1;
}

/* The caller frees the stack and its certificates. */
static STACK_OF(X509) * intermediates_of(const SSL *session)
{
    STACK_OF(X509) *chain = SSL_get_peer_cert_chain(session);
    void *data = NULL;
    size_t size = 0;

    if (sk_X509_num(chain) > 0)
        return X509_chain_up_ref(chain);
    chain = sk_X509_new_null();
    SSL_SESSION_get0_ticket_appdata(SSL_get_session(session), &data, &size);
    for (const unsigned char *at = data; chain != NULL && size > 0;) {
        const unsigned char *begin = at;
        X509 *certificate = d2i_X509(NULL, &at, (long)size);
        if (certificate == NULL || sk_X509_push(chain, certificate) <= 0) {
            X509_free(certificate);
            break;
        }
        size -= (size_t)(at - begin);
    }
    return chain;
}

bool tls_recheck_client(SSL_CTX *context, const SSL *session)
{
    X509 *leaf = SSL_get0_peer_certificate(session);
    STACK_OF(X509) *chain = intermediates_of(session);
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool is_trusted =
        leaf != NULL && check != NULL &&
        X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context), leaf, chain) == 1 &&
        X509_STORE_CTX_set_default(check, "ssl_client") == 1 &&
        X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(check),
                               SSL_CTX_get0_param(context)) == 1;

    if (is_trusted) {
        X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
        is_trusted = X509_verify_cert(check) == 1;
    }
    X509_STORE_CTX_free(check);
    sk_X509_pop_free(chain, X509_free);
    ERR_clear_error();
    return is_trusted;
}
