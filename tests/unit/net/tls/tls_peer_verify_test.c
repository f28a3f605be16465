/* Between gateways, only nodes of the cluster are trusted. Handshakes run in memory. */
#include "net/tls/tls_peer_verify.h"

#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/net/fixture.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

static struct cast cast;
static struct buffer ca;

static int setup(void **state)
{
    struct error err;

    (void)state;
    cast_init(&cast);
    buffer_init(&ca, 0);
    return certificate_to_pem(cast.ca, &ca, &err) == GW_OK ? 0 : 1;
}

static int teardown(void **state)
{
    (void)state;
    buffer_deinit(&ca);
    cast_deinit(&cast);
    return 0;
}

struct party {
    X509 *certificate;
    EVP_PKEY *key;
    const char *cluster_id;
};

/* Whether both come to speak, each by its own certificate and for its own cluster. */
static bool meet(const struct party *server, const struct party *client)
{
    struct error err = ERROR_NONE;
    const struct chain here = {{server->certificate}, 1},
                       there = {{client->certificate}, 1};
    const struct tls_server_certificate own = {
        .name = SLICE("node"), .chain = &here, .key = server->key};
    const struct tls_server_config serving = {.certificates = &own,
                                              .certificate_count = 1,
                                              .needs_1_3 = true,
                                              .client = TLS_SERVER_CLIENT_REQUIRED,
                                              .client_ca = buffer_slice(&ca),
                                              .peer_cluster_id = server->cluster_id,
                                              .protocols = {TLS_RELAY}};
    const struct tls_upstream_config dialling = {.verify = TLS_UPSTREAM_CHAIN,
                                                 .ca = buffer_slice(&ca),
                                                 .needs_1_3 = true,
                                                 .chain = &there,
                                                 .key = client->key,
                                                 .peer_cluster_id = client->cluster_id,
                                                 .protocols = {TLS_RELAY}};
    struct tls_server *serve = NULL;
    struct tls_upstream *dial = NULL;
    BIO *one, *two;
    int a = 0, b = 0;

    assert_int_equal(tls_server_new(&serving, &serve, &err), GW_OK);
    assert_int_equal(tls_upstream_new(&dialling, &dial, &err), GW_OK);
    SSL *from = tls_upstream_session(dial, SLICE("127.0.0.1")),
        *to = tls_server_session(serve);
    assert_non_null(from);
    assert_non_null(to);
    BIO_new_bio_pair(&one, 0, &two, 0);
    SSL_set_bio(from, one, one);
    SSL_set_bio(to, two, two);
    for (int i = 0; i < 20 && !(a == 1 && b == 1); i++) {
        a = SSL_do_handshake(from);
        b = SSL_do_handshake(to);
    }
    ERR_clear_error();
    SSL_free(from);
    SSL_free(to);
    tls_upstream_unref(dial);
    tls_server_unref(serve);
    return a == 1 && b == 1;
}

static void nodes_of_a_cluster_meet(void **state)
{
    const struct party node = {cast.node, cast.node_key, cast.cluster_id};

    (void)state;
    assert_true(meet(&node, &node));
}

static void an_admin_is_no_gateway(void **state)
{
    const struct party node = {cast.node, cast.node_key, cast.cluster_id};
    const struct party admin = {cast.admin, cast.admin_key, cast.cluster_id};

    (void)state;
    assert_false(meet(&node, &admin));
    assert_false(meet(&admin, &node));
}

static void a_node_of_another_cluster_is_refused_by_either(void **state)
{
    const struct party node = {cast.node, cast.node_key, cast.cluster_id};
    const struct party other = {cast.node, cast.node_key,
                                "00112233445566778899aabbccddeeff"};

    (void)state;
    assert_false(meet(&other, &node));
    assert_false(meet(&node, &other));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_of_a_cluster_meet),
        cmocka_unit_test(an_admin_is_no_gateway),
        cmocka_unit_test(a_node_of_another_cluster_is_refused_by_either),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
