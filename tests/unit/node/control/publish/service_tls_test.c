/* A Service's `tls` settings, and the resulting handshake with a server in memory. */
#include "node/control/publish/tls_contexts.h"

#include "base/time.h"
#include "net/tls/tls_upstream.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "tests/unit/node/compiled.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#define SERVICE(fields) \
    OBJECT("Service", "shop", "endpoints: [{name: a, address: '10.0.0.1:443'}], " fields)
#define CA "ca: {nodeFile: '%s'}"

/* Signed by itself. */
struct party {
    EVP_PKEY *key;
    X509 *certificate;
    char certificate_file[32], key_file[32];
};

static struct party shop, stranger;
static struct tls_contexts maker;
static struct compile_options options = {.tls = &maker.hooks};
static SSL_CTX *server_rules;
static SSL *server; /* of the last handshake */

static void party_open(struct party *party, struct slice name)
{
    struct error err;

    *party = (struct party){.certificate_file = "/tmp/gw-pem.XXXXXX",
                            .key_file = "/tmp/gw-key.XXXXXX"};
    assert_int_equal(key_generate(&party->key, &err), GW_OK);
    assert_int_equal(certificate_self_signed(party->key,
                                             &(struct certificate_names){&name, 1}, 10,
                                             time_wall_ms(), &party->certificate, &err),
                     GW_OK);
    FILE *file = fdopen(mkstemp(party->certificate_file), "w");
    PEM_write_X509(file, party->certificate);
    fclose(file);
    file = fdopen(mkstemp(party->key_file), "w");
    PEM_write_PrivateKey(file, party->key, NULL, NULL, 0, NULL, NULL);
    fclose(file);
}

static void party_close(struct party *party)
{
    unlink(party->certificate_file);
    unlink(party->key_file);
    certificate_free(party->certificate);
    key_free(party->key);
}

static int set_up(void **state)
{
    (void)state;
    party_open(&shop, SLICE("shop.example"));
    party_open(&stranger, SLICE("stranger.example"));
    options.health_state = health_state_new();
    tls_contexts_init(&maker);
    server_rules = SSL_CTX_new(TLS_server_method());
    SSL_CTX_use_certificate(server_rules, shop.certificate);
    SSL_CTX_use_PrivateKey(server_rules, shop.key);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    SSL_free(server);
    server = NULL;
    SSL_CTX_free(server_rules);
    tls_contexts_deinit(&maker);
    health_state_free(options.health_state);
    party_close(&shop);
    party_close(&stranger);
    return 0;
}

/* Takes the snapshot. Whether both ends are content. */
static bool shakes_hands(struct runtime_config *runtime)
{
    const struct target_service *service = runtime_config_service(runtime, SLICE("shop"));
    SSL *client =
        tls_upstream_session(service->tls != NULL ? service->tls : service->check_tls,
                             service->endpoints[0].host);
    BIO *ours, *theirs;
    int content = 0;

    assert_non_null(client);
    SSL_free(server);
    server = SSL_new(server_rules);
    assert_int_equal(BIO_new_bio_pair(&ours, 0, &theirs, 0), 1);
    SSL_set_bio(client, ours, ours);
    SSL_set_bio(server, theirs, theirs);
    for (unsigned flight = 0; flight < 4; flight++) {
        content = SSL_connect(client) == 1;
        content += SSL_accept(server) == 1;
    }
    ERR_clear_error();
    SSL_free(client);
    runtime_config_unref(runtime);
    tls_contexts_deinit(
        &maker); /* it knows Services by their revisions, and here are none */
    tls_contexts_init(&maker);
    return content == 2;
}

static void the_name_that_is_asked_for_and_believed_is_sni(void **state)
{
    (void)state;
    assert_true(shakes_hands(compiled(&options, SERVICE("tls: {sni: shop.example, " CA "}"),
                                      shop.certificate_file)));
    assert_string_equal(SSL_get_servername(server, TLSEXT_NAMETYPE_host_name),
                        "shop.example");
    assert_false(shakes_hands(compiled(
        &options, SERVICE("tls: {sni: other.example, " CA "}"), shop.certificate_file)));
}

static void only_a_server_certificate_from_the_ca_is_accepted(void **state)
{
    (void)state;
    assert_true(shakes_hands(compiled(&options, SERVICE("tls: {sni: shop.example, " CA "}"),
                                      shop.certificate_file)));
    assert_false(shakes_hands(compiled(
        &options, SERVICE("tls: {sni: shop.example, " CA "}"), stranger.certificate_file)));
}

/* The certificate is not for the endpoint's address. */
static void name_and_chain_are_verified_or_the_chain_or_nothing(void **state)
{
    static const struct {
        const char *verify;
        const struct party *authority;
        bool is_believed;
    } cases[] = {{"full", &shop, false},
                 {"chain", &shop, true},
                 {"chain", &stranger, false},
                 {"none", &stranger, true}};
    (void)state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(
            shakes_hands(compiled(&options, SERVICE("tls: {verify: %s, " CA "}"),
                                  cases[i].verify, cases[i].authority->certificate_file)),
            cases[i].is_believed);
}

static void a_server_of_an_older_version_than_the_oldest_is_not_called(void **state)
{
    (void)state;
    assert_true(
        shakes_hands(compiled(&options, SERVICE("tls: {verify: none, minVersion: 1.3}"))));
    SSL_CTX_set_max_proto_version(server_rules, TLS1_2_VERSION);
    assert_true(shakes_hands(compiled(&options, SERVICE("tls: {verify: none}"))));
    assert_false(
        shakes_hands(compiled(&options, SERVICE("tls: {verify: none, minVersion: 1.3}"))));
}

static void the_client_certificate_is_sent_to_a_server_that_requires_one(void **state)
{
    (void)state;
    X509_STORE_add_cert(SSL_CTX_get_cert_store(server_rules), stranger.certificate);
    SSL_CTX_set_purpose(server_rules, X509_PURPOSE_ANY);
    SSL_CTX_set_verify(server_rules, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                       NULL);
    assert_true(shakes_hands(compiled(
        &options,
        SERVICE("tls: {verify: none, clientCertificate: ours}")
            OBJECT("Certificate", "ours", "chain: {nodeFile: '%s'}, key: {nodeFile: '%s'}"),
        stranger.certificate_file, stranger.key_file)));
    assert_int_equal(X509_cmp(SSL_get0_peer_certificate(server), stranger.certificate), 0);
}

static void https_checks_of_a_plain_service_accept_any_certificate(void **state)
{
    (void)state;
    assert_true(shakes_hands(
        compiled(&options, SERVICE("health: {type: https, host: well.example}"))));
    assert_string_equal(SSL_get_servername(server, TLSEXT_NAMETYPE_host_name),
                        "well.example");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_name_that_is_asked_for_and_believed_is_sni),
        TEST(only_a_server_certificate_from_the_ca_is_accepted),
        TEST(name_and_chain_are_verified_or_the_chain_or_nothing),
        TEST(a_server_of_an_older_version_than_the_oldest_is_not_called),
        TEST(the_client_certificate_is_sent_to_a_server_that_requires_one),
        TEST(https_checks_of_a_plain_service_accept_any_certificate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
