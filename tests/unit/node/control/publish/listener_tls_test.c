/* The TLS of a Listener, from its YAML through tls_contexts.h to a handshake in memory. */
#include "node/control/publish/tls_contexts.h"

#include "base/time.h"
#include "net/tls/tls_server.h"
#include "pki/certificate.h"
#include "tests/unit/model/fixture.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <string.h>
#include <unistd.h>

/* The test runs in a directory of its own: so a path is whole, and the same each time. */
#define HERE "/proc/self/cwd/"

static char dir[] = "/tmp/gw-listener-tls-XXXXXX";
static EVP_PKEY *key;
static X509 *a, *b;         /* of a.example and b.example */
static X509 *ours, *theirs; /* authorities */

static struct tls_server *serve;
static SSL_CTX *context; /* of the client */
static SSL *client;      /* of the last handshake */

static X509 *written(X509 *certificate, const char *path)
{
    FILE *file = fopen(path, "we");

    assert_non_null(file);
    assert_true(PEM_write_X509(file, certificate));
    fclose(file);
    return certificate;
}

static X509 *make_authority(const char *path)
{
    struct identity identity;
    struct error err;
    X509 *made;

    identity_make_cluster_id(identity.cluster_id);
    assert_int_equal(
        certificate_make_ca(key, identity.cluster_id, time_wall_ms(), &made, &err), GW_OK);
    return written(made, path);
}

static X509 *make_certificate(const char *host, const char *path)
{
    const struct slice name = slice_from_string(host);
    struct error err;
    X509 *made;

    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){&name, 1}, 30,
                                             time_wall_ms(), &made, &err),
                     GW_OK);
    return written(made, path);
}

static int set_up_all(void **state)
{
    struct error err;

    (void)state;
    assert_non_null(mkdtemp(dir));
    assert_int_equal(chdir(dir), 0);
    assert_int_equal(key_generate(&key, &err), GW_OK);
    FILE *file = fopen("key.pem", "we");
    assert_non_null(file);
    assert_true(PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL));
    fclose(file);
    a = make_certificate("a.example", "a.pem");
    b = make_certificate("b.example", "b.pem");
    ours = make_authority("ours.pem");
    theirs = make_authority("theirs.pem");
    return 0;
}

static int tear_down_all(void **state)
{
    (void)state;
    certificate_free(a);
    certificate_free(b);
    certificate_free(ours);
    certificate_free(theirs);
    key_free(key);
    return unlink("a.pem") | unlink("b.pem") | unlink("ours.pem") | unlink("theirs.pem") |
           unlink("key.pem") | rmdir(dir);
}

static int set_up(void **state)
{
    (void)state;
    context = SSL_CTX_new(TLS_client_method());
    return context == NULL;
}

static int tear_down(void **state)
{
    (void)state;
    SSL_free(client);
    SSL_CTX_free(context);
    tls_server_unref(serve);
    client = NULL;
    serve = NULL;
    return 0;
}

/* Borrowed from the catalog. */
static const struct resource *put(struct catalog *catalog, const char *text)
{
    struct diagnostics diagnostics;

    diagnostics_init(&diagnostics);
    struct resource *resource = decode_text(text, &diagnostics);
    print_diagnostics(&diagnostics);
    diagnostics_deinit(&diagnostics);
    assert_non_null(resource);
    assert_true(catalog_put(catalog, resource));
    resource_unref(resource);
    return resource;
}

#define CERTIFICATE(name)                                                      \
    GW "kind: Certificate\nmetadata: {name: " name                             \
       "}\nspec: {chain: {nodeFile: " HERE name ".pem}, key: {nodeFile: " HERE \
       "key.pem}}\n"

static void listen_with(const char *fields)
{
    static const struct secret_keys keys;
    struct error err = ERROR_NONE;
    struct tls_contexts maker;
    struct catalog catalog;
    char text[512];

    catalog_init(&catalog);
    put(&catalog, CERTIFICATE("a"));
    put(&catalog, CERTIFICATE("b"));
    snprintf(text, sizeof text,
             GW "kind: Listener\nmetadata: {name: it}\nspec: {bind: ':8443', %s}\n",
             fields);
    const struct resource *listener = put(&catalog, text);
    tls_server_unref(serve);
    serve = NULL;
    tls_contexts_init(&maker);
    tls_contexts_begin(&maker, &keys);
    if (maker.hooks.serve(maker.hooks.owner, &catalog, listener, &serve, &err) != GW_OK)
        fail_msg("the configuration is refused: %s", err.text);
    tls_contexts_deinit(&maker);
    catalog_deinit(&catalog);
}

/* Whether both sides come to an end. `session`: to be resumed; NULL: none. */
static bool shakes_again(const char *name, SSL_SESSION *session)
{
    SSL *server = tls_server_session(serve);
    BIO *near = NULL, *far = NULL;
    char text[64];

    SSL_free(client);
    client = SSL_new(context);
    assert_true(server != NULL && client != NULL && BIO_new_bio_pair(&near, 0, &far, 0));
    SSL_set_bio(client, near, near);
    SSL_set_bio(server, far, far);
    SSL_set_connect_state(client);
    SSL_set_accept_state(server);
    snprintf(text, sizeof text, "%s", name);
    SSL_set_tlsext_host_name(client, text);
    SSL_set_session(client, session);
    for (int flight = 0; flight < 4; flight++) {
        SSL_do_handshake(client);
        SSL_do_handshake(server);
    }
    const bool is_done = SSL_is_init_finished(client) && SSL_is_init_finished(server);
    SSL_read(client, text, 1); /* tickets come behind it */
    SSL_set_shutdown(client, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
    SSL_set_shutdown(server, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
    SSL_free(server);
    ERR_clear_error();
    return is_done;
}

static bool shakes(const char *name)
{
    return shakes_again(name, NULL);
}

static bool is_shown(const char *name, const X509 *certificate)
{
    return shakes(name) && X509_cmp(SSL_get0_peer_certificate(client), certificate) == 0;
}

static void a_name_gets_its_certificate_and_an_unknown_one_the_first(void **state)
{
    (void)state;
    listen_with("tls: {certificates: [b, a]}");
    assert_true(is_shown("a.example", a));
    assert_true(is_shown("b.example", b));
    assert_true(is_shown("c.example", b));
}

static void an_unknown_name_may_be_rejected(void **state)
{
    (void)state;
    listen_with("tls: {certificates: [a], unknownName: reject}");
    assert_true(shakes("a.example"));
    assert_false(shakes("c.example"));
}

static void a_version_below_the_least_is_refused(void **state)
{
    (void)state;
    listen_with("tls: {certificates: [a], minVersion: 1.3}");
    assert_true(shakes("a.example"));
    SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
    assert_false(shakes("a.example"));
    listen_with("tls: {certificates: [a]}");
    assert_true(shakes("a.example"));
}

static void only_compatible_ciphers_let_a_client_without_aead_in(void **state)
{
    (void)state;
    SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
    assert_true(SSL_CTX_set_cipher_list(context, "ECDHE-ECDSA-AES128-SHA256"));
    listen_with("tls: {certificates: [a]}");
    assert_false(shakes("a.example"));
    listen_with("tls: {certificates: [a], ciphers: compatible}");
    assert_true(shakes("a.example"));
}

#define OURS        "clientCa: {nodeFile: " HERE "ours.pem}"
#define ASKING(how) "tls: {certificates: [a], clientAuth: " how ", " OURS "}"

static void a_client_may_have_to_show_a_certificate(void **state)
{
    (void)state;
    listen_with(ASKING("optional"));
    assert_true(shakes("a.example"));
    listen_with(ASKING("required"));
    assert_false(shakes("a.example"));
}

/* One that `issuer` has signed. */
static void show_certificate_of(X509 *issuer)
{
    struct identity identity = {.kind = IDENTITY_ADMIN, .name = "ann"};
    struct error err;
    X509 *own;

    identity_make_cluster_id(identity.cluster_id);
    assert_int_equal(
        certificate_sign(issuer, key, key, &identity, NULL, 0, time_wall_ms(), &own, &err),
        GW_OK);
    assert_true(SSL_CTX_use_certificate(context, own));
    assert_true(SSL_CTX_use_PrivateKey(context, key));
    certificate_free(own);
}

static void a_client_s_certificate_must_be_of_the_named_authority(void **state)
{
    (void)state;
    listen_with(ASKING("optional"));
    show_certificate_of(ours);
    assert_true(shakes("a.example"));
    show_certificate_of(theirs);
    assert_false(shakes("a.example"));
}

static bool resumes(void)
{
    assert_true(shakes("a.example"));
    SSL_SESSION *session = SSL_get1_session(client);
    assert_true(shakes_again("a.example", session));
    SSL_SESSION_free(session);
    return SSL_session_reused(client);
}

static void without_tickets_no_session_is_resumed(void **state)
{
    (void)state;
    listen_with("tls: {certificates: [a]}");
    assert_true(resumes());
    listen_with("tls: {certificates: [a], tickets: false}");
    assert_false(resumes());
}

static bool is_chosen(const char *protocol)
{
    const unsigned char *name;
    unsigned size;

    assert_true(shakes("a.example"));
    SSL_get0_alpn_selected(client, &name, &size);
    return slice_equal(slice_of((const char *)name, size), slice_from_string(protocol));
}

static void the_first_protocol_of_the_listener_s_is_chosen(void **state)
{
    static const unsigned char offered[] = "\2h2\10http/1.1";

    (void)state;
    assert_int_equal(SSL_CTX_set_alpn_protos(context, offered, sizeof offered - 1), 0);
    listen_with("protocols: [http/1.1, h2], tls: {certificates: [a]}");
    assert_true(is_chosen("http/1.1"));
    listen_with("tls: {certificates: [a]}");
    assert_true(is_chosen("h2"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_name_gets_its_certificate_and_an_unknown_one_the_first),
        TEST(an_unknown_name_may_be_rejected),
        TEST(a_version_below_the_least_is_refused),
        TEST(only_compatible_ciphers_let_a_client_without_aead_in),
        TEST(a_client_may_have_to_show_a_certificate),
        TEST(a_client_s_certificate_must_be_of_the_named_authority),
        TEST(without_tickets_no_session_is_resumed),
        TEST(the_first_protocol_of_the_listener_s_is_chosen),
    };

    return cmocka_run_group_tests(tests, set_up_all, tear_down_all);
}
