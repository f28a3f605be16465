/* Open TLS connections when the Listener's client CAs or `clientAuth` change. */
#include "tests/unit/node/proxy/fixture.h"

#include "net/tls/tls_server.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

enum { OLD_CA = 1, NEW_CA = 2, THIRD_CA = 4 }; /* bits of a bundle */

struct signer {
    EVP_PKEY *key;
    X509 *certificate;
};

static struct signer roots[3], intermediate, ann, bob; /* ann: OLD_CA; bob: NEW_CA */
static struct origin origin;
static struct gateway gateway;
static struct tls_server *serves[8]; /* the last is in use */
static SSL *clients[8];
static unsigned serve_count, client_count;

/* `issuer` NULL: self-signed. */
static void make(struct signer *made, const char *name, const struct signer *issuer,
                 bool is_ca)
{
    struct error err;
    X509 *x = made->certificate = X509_new();

    assert_int_equal(key_generate(&made->key, &err), GW_OK);
    issuer = issuer == NULL ? made : issuer;
    X509_set_version(x, X509_VERSION_3);
    X509_gmtime_adj(X509_getm_notBefore(x), -3600);
    X509_gmtime_adj(X509_getm_notAfter(x), 3600);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(x), "CN", MBSTRING_ASC,
                               (const unsigned char *)name, -1, -1, 0);
    X509_set_issuer_name(x, X509_get_subject_name(issuer->certificate));
    X509_set_pubkey(x, made->key);
    X509_EXTENSION *constraints = X509V3_EXT_conf_nid(
        NULL, NULL, NID_basic_constraints, is_ca ? "critical,CA:TRUE" : "CA:FALSE");
    X509_add_ext(x, constraints, -1);
    X509_EXTENSION_free(constraints);
    assert_true(X509_sign(x, issuer->key, EVP_sha256()) > 0);
}

static void put_tls(struct runtime_config *runtime)
{
    ((struct runtime_config_listener *)(uintptr_t)runtime_config_listener_at(runtime, 0))
        ->tls = serves[serve_count - 1];
}

static int set_up(void **state)
{
    (void)state;
    make(&roots[0], "old", NULL, true);
    make(&roots[1], "new", NULL, true);
    make(&roots[2], "third", NULL, true);
    make(&intermediate, "intermediate", &roots[0], true);
    make(&ann, "ann", &intermediate, false);
    make(&bob, "bob", &roots[1], false);
    origin_start(&origin, "one");
    gateway_patch = put_tls;
    return 0;
}

static int tear_down(void **state)
{
    struct signer *all[] = {&roots[0], &roots[1], &roots[2], &intermediate, &ann, &bob};
    (void)state;
    while (client_count > 0) {
        close(SSL_get_fd(clients[--client_count]));
        SSL_free(clients[client_count]);
    }
    gateway_stop(&gateway);
    origin_stop(&origin);
    while (serve_count > 0)
        tls_server_unref(serves[--serve_count]);
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        key_free(all[i]->key);
        certificate_free(all[i]->certificate);
    }
    return 0;
}

static void apply(enum tls_server_client mode, unsigned bundle, const char *more)
{
    const struct chain chain = {.items = {bob.certificate}, .count = 1};
    const struct tls_server_certificate own = {.chain = &chain, .key = bob.key};
    char yaml[4096];
    struct buffer pem;
    struct error err;

    buffer_init(&pem, 0);
    for (unsigned i = 0; i < 3; i++)
        if ((bundle >> i & 1) != 0)
            certificate_to_pem(roots[i].certificate, &pem, &err);
    const struct tls_server_config config = {.certificates = &own,
                                             .certificate_count = 1,
                                             .client = mode,
                                             .client_ca = buffer_slice(&pem),
                                             .tickets = {.count = 1}};
    assert_int_equal(tls_server_new(&config, &serves[serve_count++], &err), GW_OK);
    buffer_deinit(&pem);
    snprintf(yaml, sizeof yaml, "%s%s", plain_yaml(origin.port), more);
    if (serve_count == 1)
        gateway_start(&gateway, yaml);
    else
        gateway_publish(&gateway, yaml, serve_count);
}

/* The handshake runs with the first request. `as` and `resumes` may be NULL. */
static SSL *connect_as(const struct signer *as, const SSL *resumes, int version)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = clients[client_count++] = SSL_new(context);

    SSL_CTX_free(context);
    SSL_set_max_proto_version(ssl, version);
    if (as != NULL) {
        SSL_use_certificate(ssl, as->certificate);
        SSL_use_PrivateKey(ssl, as->key);
    }
    if (as == &ann)
        SSL_add1_chain_cert(ssl, intermediate.certificate);
    if (resumes != NULL)
        SSL_set_session(ssl, SSL_get_session(resumes));
    SSL_set_fd(ssl, dial(gateway.port));
    SSL_set_connect_state(ssl);
    return ssl;
}

/* Sends `text` and reads until `expected` has come. */
static bool receives(SSL *ssl, const char *text, const char *expected)
{
    char bytes[4096] = "";
    size_t size = 0, got;

    if (SSL_write(ssl, text, (int)strlen(text)) <= 0)
        return false;
    while (strstr(bytes, expected) == NULL) {
        if (SSL_read_ex(ssl, bytes + size, sizeof bytes - 1 - size, &got) != 1)
            return false;
        size += got;
    }
    return true;
}

static bool is_served(SSL *ssl)
{
    return receives(ssl, GET("/name"), "\r\n\r\none");
}

static SSL *served(SSL *ssl)
{
    assert_true(is_served(ssl));
    return ssl;
}

static SSL *tunnel(SSL *ssl)
{
    assert_true(receives(ssl,
                         "GET /tunnel/echo HTTP/1.1\r\nHost: a\r\nConnection: "
                         "Upgrade\r\nUpgrade: websocket\r\n\r\n",
                         "hello"));
    return ssl;
}

static void assert_ends(SSL *ssl, const char *labels)
{
    char series[128], byte;

    errno = 0;
    assert_true(SSL_read(ssl, &byte, 1) <= 0);
    assert_int_not_equal(errno, EAGAIN);
    snprintf(series, sizeof series, "gw_revocations_total{%s}", labels);
    assert_true(gateway_metric(&gateway, series) >= 1);
}

static void a_removed_ca_ends_the_connections_of_its_clients(void **state)
{
    (void)state;
    apply(TLS_SERVER_CLIENT_OPTIONAL, OLD_CA | NEW_CA, "");
    SSL *other = tunnel(connect_as(&bob, NULL, 0)),
        *anonymous = served(connect_as(NULL, NULL, 0));
    SSL *idle = served(connect_as(&ann, NULL, 0)),
        *open = tunnel(connect_as(&ann, NULL, 0));
    SSL_SESSION *ticket = SSL_SESSION_dup(SSL_get_session(idle));
    apply(TLS_SERVER_CLIENT_OPTIONAL, NEW_CA, "");
    assert_ends(idle, "kind=\"connection\",cause=\"client_ca_removed\"");
    assert_ends(open, "kind=\"tunnel\",cause=\"client_ca_removed\"");
    assert_true(receives(other, "ping", "ping"));
    assert_true(is_served(anonymous));
    SSL *resumed = connect_as(&ann, NULL, 0);
    SSL_set_session(resumed, ticket);
    SSL_SESSION_free(ticket);
    assert_false(is_served(resumed));
}

static void resumed_sessions_with_an_intermediate_survive_another_bundle(void **state)
{
    SSL *resumed[2];
    (void)state;
    apply(TLS_SERVER_CLIENT_REQUIRED, OLD_CA | NEW_CA, "");
    for (int i = 0; i < 2; i++) {
        const int version = i == 0 ? TLS1_2_VERSION : TLS1_3_VERSION;
        resumed[i] = served(connect_as(&ann, NULL, version));
        for (int again = 0; again < 2; again++) {
            resumed[i] = served(connect_as(&ann, resumed[i], version));
            assert_true(SSL_session_reused(resumed[i]));
        }
    }
    SSL *newest = served(connect_as(&bob, NULL, 0));
    apply(TLS_SERVER_CLIENT_REQUIRED, OLD_CA | THIRD_CA, "");
    assert_ends(newest, "kind=\"connection\",cause=\"client_ca_removed\"");
    for (unsigned i = 0; i < client_count - 1; i++)
        assert_true(is_served(clients[i]));
}

static void a_handshake_that_began_before_the_change_fails(void **state)
{
    (void)state;
    apply(TLS_SERVER_CLIENT_REQUIRED, OLD_CA, "");
    SSL *slow = connect_as(&ann, NULL, 0), *newest = served(connect_as(&ann, NULL, 0));
    apply(TLS_SERVER_CLIENT_REQUIRED, NEW_CA, "");
    assert_ends(newest, "kind=\"connection\",cause=\"client_ca_removed\"");
    assert_false(is_served(slow));
}

static void requiring_certificates_ends_connections_without_one(void **state)
{
    (void)state;
    apply(TLS_SERVER_CLIENT_OPTIONAL, OLD_CA, "");
    SSL *known = served(connect_as(&ann, NULL, 0)),
        *anonymous = served(connect_as(NULL, NULL, 0));
    apply(TLS_SERVER_CLIENT_REQUIRED, OLD_CA, "");
    assert_ends(anonymous, "kind=\"connection\",cause=\"certificate_required\"");
    assert_true(is_served(known));
}

#define BY_CERTIFICATE(ann)                                                            \
    "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: tunnels}\n"                 \
    "spec: {match: {path: {prefix: /tunnel}}, service: one, auth: {clientCert: {}}}\n" \
    "---\napiVersion: gw/v1\nkind: Consumer\nmetadata: {name: ann}\n"                  \
    "spec: {certificates: ['CN=ann'], " ann "}\n"

static void a_disabled_consumer_loses_the_tunnel_of_its_certificate(void **state)
{
    (void)state;
    apply(TLS_SERVER_CLIENT_REQUIRED, OLD_CA | NEW_CA, BY_CERTIFICATE(""));
    SSL *other = tunnel(connect_as(&bob, NULL, 0)),
        *open = tunnel(connect_as(&ann, NULL, 0));
    apply(TLS_SERVER_CLIENT_REQUIRED, OLD_CA | NEW_CA, BY_CERTIFICATE("disabled: true"));
    assert_ends(open, "kind=\"tunnel\",cause=\"consumer_disabled\"");
    assert_true(receives(other, "ping", "ping"));
}

static void without_client_auth_a_certificate_identifies_no_client(void **state)
{
    (void)state;
    apply(TLS_SERVER_CLIENT_REQUIRED, OLD_CA, BY_CERTIFICATE(""));
    SSL *idle = served(connect_as(&ann, NULL, 0)),
        *open = tunnel(connect_as(&ann, NULL, 0));
    apply(TLS_SERVER_CLIENT_NONE, 0, BY_CERTIFICATE(""));
    assert_ends(open, "kind=\"tunnel\",cause=\"client_ca_removed\"");
    assert_true(is_served(idle));
    assert_true(receives(idle, GET("/tunnel/echo"), "auth_missing"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_removed_ca_ends_the_connections_of_its_clients),
        TEST(resumed_sessions_with_an_intermediate_survive_another_bundle),
        TEST(a_handshake_that_began_before_the_change_fails),
        TEST(requiring_certificates_ends_connections_without_one),
        TEST(a_disabled_consumer_loses_the_tunnel_of_its_certificate),
        TEST(without_client_auth_a_certificate_identifies_no_client),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
