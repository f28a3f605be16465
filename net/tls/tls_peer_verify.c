/* The context stores the cluster ID. OpenSSL calls back for each certificate of a verified
 * chain, and the last one is the peer's own. */
#include "net/tls/tls_peer_verify.h"

#include "pki/certificate.h"
#include "pki/identity.h"

#include <openssl/ssl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

static int cluster_index = -1;
static pthread_once_t cluster_once = PTHREAD_ONCE_INIT;

static void on_free(void *parent, void *value, CRYPTO_EX_DATA *data, int index,
                    long argument, void *context)
{
    (void)parent, (void)data, (void)index, (void)argument, (void)context;
    free(value);
}

static void make_index(void)
{
    cluster_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, on_free);
}

static int on_verify(int is_fine, X509_STORE_CTX *store)
{
    const SSL *ssl =
        X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    const char *cluster_id = SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), cluster_index);
    struct identity identity;
    struct error ignored;

    if (is_fine == 0 || X509_STORE_CTX_get_error_depth(store) > 0)
        return is_fine;
    if (cluster_id != NULL &&
        identity_from_certificate(X509_STORE_CTX_get_current_cert(store), &identity,
                                  &ignored) == GW_OK &&
        identity.kind == IDENTITY_NODE && strcmp(identity.cluster_id, cluster_id) == 0)
        return 1;
    X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
    return 0;
}

bool tls_peer_verify_require(SSL_CTX *ssl, const char *cluster_id)
{
    char *copy = strdup(cluster_id);

    pthread_once(&cluster_once, make_index);
    if (copy == NULL || SSL_CTX_set_ex_data(ssl, cluster_index, copy) != 1) {
        free(copy);
        return false;
    }
    SSL_CTX_set_verify(ssl, SSL_CTX_get_verify_mode(ssl), on_verify);
    return true;
}
