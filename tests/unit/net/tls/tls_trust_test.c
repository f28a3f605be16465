/* What TLS clients trust and offer, with handshakes in memory. */
#include "net/tls/tls_upstream.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/net/fixture.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#define CASTS      4
#define X25519_ID  29
#define ML_KEM_IDS 0x11eb /* and above: the hybrid groups of OpenSSL 3.5 */

static struct cast casts[CASTS];
static struct buffer bundle; /* the CAs of all but the last cast */

static int set_up(void **state)
{
    struct error err;
    (void)state;

    buffer_init(&bundle, 0);
    for (size_t i = 0; i < CASTS; i++)
        cast_init(&casts[i]);
    for (size_t i = 0; i < CASTS - 1; i++) {
        buffer_append_slice(&bundle, SLICE("# a comment\n"));
        assert_int_equal(certificate_to_pem(casts[i].ca, &bundle, &err), GW_OK);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < CASTS; i++)
        cast_deinit(&casts[i]);
    buffer_deinit(&bundle);
    return 0;
}

/* Stores the first group with a key share that is not a post-quantum hybrid. */
static int on_hello(SSL *ssl, int *alert, void *owner)
{
    const unsigned char *data = NULL;
    unsigned *group = owner;
    size_t size = 0;
    (void)alert;

    SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_key_share, &data, &size);
    for (size_t at = 2; at + 4 <= size && (*group == 0 || *group >= ML_KEM_IDS);
         at += 4 + (size_t)(data[at + 2] << 8 | data[at + 3]))
        *group = (unsigned)(data[at] << 8 | data[at + 1]);
    return SSL_CLIENT_HELLO_SUCCESS;
}

/* Returns whether the client accepts a server with the node certificate of `cast`. */
static bool shake_hands(SSL *client, const struct cast *cast, unsigned *ret_group)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    BIO *one, *two;
    int done = 0;

    *ret_group = 0;
    SSL_CTX_set_client_hello_cb(context, on_hello, ret_group);
    assert_int_equal(SSL_CTX_use_certificate(context, cast->node), 1);
    assert_int_equal(SSL_CTX_use_PrivateKey(context, cast->node_key), 1);
    SSL *server = SSL_new(context);
    SSL_set_accept_state(server);
    BIO_new_bio_pair(&one, 0, &two, 0);
    SSL_set_bio(client, one, one);
    SSL_set_bio(server, two, two);
    for (int i = 0; i < 10 && done != 1; i++) {
        done = SSL_do_handshake(client);
        SSL_do_handshake(server);
    }
    ERR_clear_error();
    SSL_free(server);
    SSL_CTX_free(context);
    return done == 1;
}

/* Takes `tls`. */
static void assert_trusts_the_bundle(struct tls_context *tls,
                                     const struct tls_expect *expect)
{
    struct error err;
    unsigned group;
    SSL *ssl;

    for (size_t i = 0; i < CASTS; i++) {
        assert_int_equal(tls_session_new(tls, expect, &ssl, &err), GW_OK);
        assert_int_equal(shake_hands(ssl, &casts[i], &group), i < CASTS - 1);
        tls_session_free(ssl);
    }
    tls_context_unref(tls);
}

static void a_jwks_client_trusts_each_ca_of_a_bundle_and_no_other(void **state)
{
    const struct tls_config config = {.ca_bundle = buffer_slice(&bundle)};
    struct tls_context *tls;
    struct error err;
    (void)state;

    assert_int_equal(tls_context_client(&config, &tls, &err), GW_OK);
    assert_trusts_the_bundle(tls, &(struct tls_expect){.hostname = "localhost"});
}

static void an_admin_client_trusts_each_ca_of_a_bundle_and_no_other(void **state)
{
    const struct tls_self self = {.ca_bundle = buffer_slice(&bundle)};
    struct tls_context *tls;
    struct error err;
    (void)state;

    assert_int_equal(tls_context_admin_client(&self, &tls, &err), GW_OK);
    assert_trusts_the_bundle(tls, &(struct tls_expect){.kind = IDENTITY_NODE});
}

/* Another first share would cost most upstreams a second round trip. */
static void an_upstream_gets_an_x25519_key_share_first(void **state)
{
    const struct tls_upstream_config config = {.verify = TLS_UPSTREAM_CHAIN,
                                               .ca = buffer_slice(&bundle)};
    struct tls_upstream *dial;
    struct error err;
    unsigned group;
    (void)state;

    assert_int_equal(tls_upstream_new(&config, &dial, &err), GW_OK);
    SSL *ssl = tls_upstream_session(dial, SLICE("localhost"));
    assert_true(shake_hands(ssl, &casts[1], &group));
    assert_int_equal(group, X25519_ID);
    SSL_free(ssl);
    tls_upstream_unref(dial);
}

static void the_trust_settings_of_a_trusted_certificate_apply(void **state)
{
    (void)state;
    for (int is_trusted = 0; is_trusted < 2; is_trusted++) {
        X509 *ca = X509_dup(casts[0].ca);
        BIO *bio = BIO_new(BIO_s_mem());
        struct tls_upstream *dial;
        struct error err;
        unsigned group;
        char *pem;

        (is_trusted ? X509_add1_trust_object
                    : X509_add1_reject_object)(ca, OBJ_nid2obj(NID_server_auth));
        PEM_write_bio_X509_AUX(bio, ca);
        const size_t size = (size_t)BIO_get_mem_data(bio, &pem);
        const struct tls_upstream_config config = {.verify = TLS_UPSTREAM_CHAIN,
                                                   .ca = slice_of(pem, size)};
        assert_true(certificate_is_pem(config.ca));
        assert_int_equal(tls_upstream_new(&config, &dial, &err), GW_OK);
        SSL *ssl = tls_upstream_session(dial, SLICE("localhost"));
        assert_int_equal(shake_hands(ssl, &casts[0], &group), is_trusted);
        SSL_free(ssl);
        tls_upstream_unref(dial);
        BIO_free(bio);
        X509_free(ca);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_jwks_client_trusts_each_ca_of_a_bundle_and_no_other),
        cmocka_unit_test(an_admin_client_trusts_each_ca_of_a_bundle_and_no_other),
        cmocka_unit_test(an_upstream_gets_an_x25519_key_share_first),
        cmocka_unit_test(the_trust_settings_of_a_trusted_certificate_apply),
    };
    setenv("OPENSSL_CONF", "/dev/null", 1); /* the machine's file may choose other groups */
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
