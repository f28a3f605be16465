/* A listener's side of the TLS handshake, in memory. */
#include "base/time.h"
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <openssl/ssl.h>
#include <string.h>

#define NOW_MS (time_wall_ms())

static struct error err;
static EVP_PKEY *ec, *rsa;

/* A certificate of its own for these names, with its chain and its PEM. */
struct made {
    struct chain chain;
    struct buffer pem;
    struct tls_server_certificate certificate;
};

static int setup(void **state)
{
    (void)state;
    assert_int_equal(key_generate(&ec, &err), GW_OK);
    rsa = EVP_RSA_gen(2048);
    assert_non_null(rsa);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    key_free(ec);
    key_free(rsa);
    return 0;
}

static void make(struct made *made, EVP_PKEY *key, const char *one, const char *two)
{
    struct slice names[] = {slice_from_string(one), slice_from_string(two)};
    struct certificate_names list = {names, two == NULL ? 1 : 2};
    X509 *x;

    memset(made, 0, sizeof *made);
    buffer_init(&made->pem, 0);
    assert_int_equal(certificate_self_signed(key, &list, 30, NOW_MS, &x, &err), GW_OK);
    assert_int_equal(certificate_to_pem(x, &made->pem, &err), GW_OK);
    certificate_free(x);
    assert_int_equal(chain_from_pem(buffer_slice(&made->pem), &made->chain, &err), GW_OK);
    made->certificate = (struct tls_server_certificate){.chain = &made->chain, .key = key};
}

static void unmake(struct made *made)
{
    chain_deinit(&made->chain);
    buffer_deinit(&made->pem);
}

static struct tls_server *serve_of(const struct tls_server_certificate *certificates,
                                   size_t count, struct tls_server_config config)
{
    struct tls_server *serve = NULL;

    config.certificates = certificates;
    config.certificate_count = count;
    if (tls_server_new(&config, &serve, &err) != GW_OK)
        fail_msg("%s", err.text);
    return serve;
}

static SSL *client_of(SSL_CTX *context, const char *name)
{
    SSL *client = SSL_new(context);

    SSL_set_connect_state(client);
    if (name != NULL) {
        char copy[128];
        snprintf(copy, sizeof copy, "%s", name);
        SSL_set_tlsext_host_name(client, copy);
    }
    return client;
}

/* Runs both ends until they are done or one fails; true: both are. */
static bool shake(SSL *client, SSL *server)
{
    BIO *one, *two;
    int a = 0, b = 0;

    BIO_new_bio_pair(&one, 0, &two, 0);
    SSL_set_bio(client, one, one);
    SSL_set_bio(server, two, two);
    for (int i = 0; i < 20 && !(a == 1 && b == 1); i++) {
        a = SSL_do_handshake(client);
        b = SSL_do_handshake(server);
    }
    char byte;
    if (a == 1 && b == 1) /* tickets, alerts */
        a = SSL_read(client, &byte, 1) <= 0 && SSL_get_error(client, -1) != SSL_ERROR_SSL;
    ERR_clear_error();
    return a == 1 && b == 1;
}

struct talk {
    bool is_open, is_resumed;
    X509 *leaf; /* borrowed of the session */
    char alpn[16];
    SSL_SESSION *session; /* owned */
    struct buffer pem;    /* of the leaf */
};

static int keep_session(SSL *ssl, SSL_SESSION *session)
{
    struct talk *talk = SSL_get_app_data(ssl);

    SSL_SESSION_free(talk->session);
    talk->session = session;
    return 1;
}

static struct talk talk_to(struct tls_server *serve, SSL_CTX *context, const char *name,
                           SSL_SESSION *session)
{
    struct talk talk = {0};
    SSL *client = client_of(context, name), *server = tls_server_session(serve);
    const unsigned char *alpn;
    unsigned size;

    SSL_CTX_set_session_cache_mode(context,
                                   SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(context, keep_session);
    SSL_set_app_data(client, &talk);
    if (session != NULL)
        SSL_set_session(client, session);
    talk.is_open = shake(client, server);
    talk.is_resumed = SSL_session_reused(client) == 1;
    buffer_init(&talk.pem, 0);
    if (talk.is_open && SSL_get0_peer_certificate(client) != NULL)
        certificate_to_pem(SSL_get0_peer_certificate(client), &talk.pem, &err);
    SSL_get0_alpn_selected(client, &alpn, &size);
    snprintf(talk.alpn, sizeof talk.alpn, "%.*s", (int)size, (const char *)alpn);
    /* Else OpenSSL takes the session for a broken one, which is not resumed. */
    SSL_set_shutdown(client, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
    SSL_free(client);
    SSL_free(server);
    return talk;
}

static void end(struct talk *talk)
{
    SSL_SESSION_free(talk->session);
    buffer_deinit(&talk->pem);
}

static void assert_shows(struct tls_server *serve, SSL_CTX *context, const char *name,
                         const struct made *made)
{
    struct talk talk = talk_to(serve, context, name, NULL);

    assert_true(talk.is_open);
    assert_true(slice_equal(buffer_slice(&talk.pem), buffer_slice(&made->pem)));
    end(&talk);
}

static void the_name_chooses_exact_before_wildcard_before_the_first(void **state)
{
    struct made a, b, c;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    (void)state;
    make(&a, ec, "a.example.com", "first.example.com");
    make(&b, ec, "*.example.com", NULL);
    make(&c, ec, "www.example.com", NULL);
    struct tls_server_certificate all[] = {a.certificate, b.certificate, c.certificate};
    struct tls_server *serve = serve_of(all, 3, (struct tls_server_config){0});

    assert_shows(serve, context, "a.example.com", &a);
    assert_shows(serve, context, "FIRST.example.com", &a);
    assert_shows(serve, context, "other.example.com", &b);
    assert_shows(serve, context, "www.example.com", &c);
    assert_shows(serve, context, "deep.www.example.com", &a);
    assert_shows(serve, context, "elsewhere.org", &a);
    assert_shows(serve, context, NULL, &a);
    tls_server_unref(serve);
    SSL_CTX_free(context);
    unmake(&a), unmake(&b), unmake(&c);
}

static void hosts_narrow_what_a_certificate_answers(void **state)
{
    struct made a, b;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    (void)state;
    make(&a, ec, "a.example.com", "b.example.com");
    make(&b, ec, "b.example.com", NULL);
    struct slice only[] = {SLICE("a.example.com")};
    a.certificate.hosts = only;
    a.certificate.host_count = 1;
    struct tls_server_certificate all[] = {a.certificate, b.certificate};
    struct tls_server *serve = serve_of(all, 2, (struct tls_server_config){0});

    assert_shows(serve, context, "a.example.com", &a);
    assert_shows(serve, context, "b.example.com", &b);
    tls_server_unref(serve);
    SSL_CTX_free(context);
    unmake(&a), unmake(&b);
}

static void unknown_names_are_refused_where_that_is_wished(void **state)
{
    struct made a;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    struct tls_server *serve =
        serve_of(&a.certificate, 1, (struct tls_server_config){.rejects_unknown = true});

    assert_shows(serve, context, "a.example.com", &a);
    struct talk talk = talk_to(serve, context, "b.example.com", NULL);
    assert_false(talk.is_open);
    end(&talk);
    tls_server_unref(serve);
    SSL_CTX_free(context);
    unmake(&a);
}

static void the_client_gets_the_key_type_that_it_can_verify(void **state)
{
    struct made a, b;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    make(&b, rsa, "a.example.com", NULL);
    struct tls_server_certificate all[] = {a.certificate, b.certificate};
    struct tls_server *serve = serve_of(all, 2, (struct tls_server_config){0});

    SSL_CTX_set1_sigalgs_list(context, "rsa_pss_rsae_sha256");
    assert_shows(serve, context, "a.example.com", &b);
    SSL_CTX_set1_sigalgs_list(context, "ecdsa_secp256r1_sha256");
    assert_shows(serve, context, "a.example.com", &a);
    tls_server_unref(serve);
    SSL_CTX_free(context);
    unmake(&a), unmake(&b);
}

/* Whether a client that offers nothing but this gets in. */
static bool gets_in(struct tls_server *serve, int version, const char *ciphers)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    SSL_CTX_set_max_proto_version(context, version);
    assert_int_equal(SSL_CTX_set_cipher_list(context, ciphers), 1);
    struct talk talk = talk_to(serve, context, "a.example.com", NULL);
    bool is_open = talk.is_open;
    end(&talk);
    SSL_CTX_free(context);
    return is_open;
}

static void old_clients_get_in_where_that_is_wished_and_no_weaker_ones(void **state)
{
    static const char *const old[] = {"ECDHE-ECDSA-AES128-SHA256",
                                      "ECDHE-ECDSA-AES256-SHA384"};
    static const char *const weak[] = {"ECDHE-ECDSA-AES128-SHA:@SECLEVEL=0",
                                       "ECDHE-ECDSA-AES256-SHA:@SECLEVEL=0"};
    struct made a;

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    struct tls_server *modern = serve_of(&a.certificate, 1, (struct tls_server_config){0});
    struct tls_server *compatible =
        serve_of(&a.certificate, 1, (struct tls_server_config){.is_compatible = true});

    for (size_t i = 0; i < 2; i++) {
        assert_false(gets_in(modern, TLS1_2_VERSION, old[i]));
        assert_true(gets_in(compatible, TLS1_2_VERSION, old[i]));
        assert_false(gets_in(compatible, TLS1_2_VERSION, weak[i]));
    }
    assert_true(gets_in(modern, TLS1_2_VERSION, "ECDHE-ECDSA-CHACHA20-POLY1305"));
    assert_true(gets_in(compatible, TLS1_2_VERSION, "ECDHE-ECDSA-AES128-GCM-SHA256"));
    tls_server_unref(modern), tls_server_unref(compatible);
    unmake(&a);
}

static void a_listener_says_which_versions_it_speaks(void **state)
{
    struct made a;

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    struct tls_server *both = serve_of(&a.certificate, 1, (struct tls_server_config){0});
    struct tls_server *newest =
        serve_of(&a.certificate, 1, (struct tls_server_config){.needs_1_3 = true});

    assert_false(gets_in(both, TLS1_1_VERSION, "ALL:@SECLEVEL=0"));
    assert_true(gets_in(both, TLS1_2_VERSION, "DEFAULT"));
    assert_true(gets_in(both, TLS1_3_VERSION, "DEFAULT"));
    assert_false(gets_in(newest, TLS1_2_VERSION, "DEFAULT"));
    assert_true(gets_in(newest, TLS1_3_VERSION, "DEFAULT"));
    tls_server_unref(both), tls_server_unref(newest);
    unmake(&a);
}

static void protocols_go_by_the_listeners_order(void **state)
{
    struct made a;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct talk talk;

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    struct tls_server *serve = serve_of(
        &a.certificate, 1, (struct tls_server_config){.protocols = {"h2", "http/1.1"}});

    SSL_CTX_set_alpn_protos(context, (const unsigned char *)"\x08http/1.1\x02h2", 12);
    talk = talk_to(serve, context, "a.example.com", NULL);
    assert_string_equal(talk.alpn, "h2");
    end(&talk);
    SSL_CTX_set_alpn_protos(context, (const unsigned char *)"\x08http/1.1", 9);
    talk = talk_to(serve, context, "a.example.com", NULL);
    assert_string_equal(talk.alpn, "http/1.1");
    end(&talk);
    SSL_CTX_set_alpn_protos(context,
                            (const unsigned char *)"\x03"
                                                   "foo",
                            4);
    talk = talk_to(serve, context, "a.example.com", NULL);
    assert_false(talk.is_open);
    end(&talk);
    tls_server_unref(serve);
    SSL_CTX_free(context);
    unmake(&a);
}

static uint64_t clock_ms;

static uint64_t simulated(void)
{
    return clock_ms;
}

static void a_resumed_session_can_be_resumed_again(void **state)
{
    struct made a;

    (void)state;
    clock_ms = 5 * TLS_TICKET_PERIOD_MS + 1;
    make(&a, ec, "a.example.com", NULL);
    struct tls_server_config config = {
        .tickets = {.secrets = {{{7}}}, .count = 1, .wall_ms = simulated}};
    struct tls_server *serve = serve_of(&a.certificate, 1, config);
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct talk talk = talk_to(serve, context, "a.example.com", NULL);

    for (int i = 0; i < 3; i++) {
        struct talk next = talk_to(serve, context, "a.example.com", talk.session);
        assert_true(next.is_open);
        assert_true(next.is_resumed);
        assert_non_null(next.session); /* a new one: that of before is used up */
        end(&talk);
        talk = next;
    }
    end(&talk);
    SSL_CTX_free(context);
    tls_server_unref(serve);
    unmake(&a);
}

static void a_ticket_of_one_node_is_good_at_another_for_a_period_more(void **state)
{
    struct made a, b;

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    make(&b, ec, "b.example.com", NULL);
    struct tls_server_certificate all[] = {b.certificate, a.certificate};
    struct tls_server_config config = {
        .tickets = {.secrets = {{{7}}}, .count = 1, .wall_ms = simulated}};
    struct tls_server *one = serve_of(all, 2, config), *two = serve_of(all, 2, config);
    config.tickets.secrets[0].bytes[0] = 8;
    struct tls_server *stranger = serve_of(all, 2, config);
    config.tickets.secrets[1].bytes[0] = 7;
    config.tickets.count = 2;
    struct tls_server *rotating = serve_of(all, 2, config);

    for (int version = TLS1_2_VERSION; version <= TLS1_3_VERSION; version++) {
        SSL_CTX *context = SSL_CTX_new(TLS_client_method());
        SSL_CTX_set_max_proto_version(context, version);
        clock_ms = 5 * TLS_TICKET_PERIOD_MS + 1;
        struct talk first = talk_to(one, context, "a.example.com", NULL);
        assert_true(first.is_open);
        assert_false(first.is_resumed);
        assert_non_null(first.session);
        const struct {
            struct tls_server *serve;
            uint64_t later_ms;
            bool is_resumed;
        } tries[] = {{two, 0, true},
                     {stranger, 0, false},
                     {rotating, 0, true},
                     {two, TLS_TICKET_PERIOD_MS, true},
                     {two, 2 * TLS_TICKET_PERIOD_MS, false}};
        for (size_t i = 0; i < sizeof tries / sizeof *tries; i++) {
            clock_ms = 5 * TLS_TICKET_PERIOD_MS + 1 + tries[i].later_ms;
            /* A copy: one whose ticket is renewed is not used again. */
            SSL_SESSION *copy = SSL_SESSION_dup(first.session);
            struct talk again = talk_to(tries[i].serve, context, "a.example.com", copy);
            assert_true(again.is_open);
            assert_int_equal(again.is_resumed, tries[i].is_resumed);
            SSL_SESSION_free(copy);
            end(&again);
        }
        end(&first);
        SSL_CTX_free(context);
    }
    tls_server_unref(one), tls_server_unref(two), tls_server_unref(stranger);
    tls_server_unref(rotating);
    unmake(&a), unmake(&b);
}

static void tickets_of_a_listener_without_client_certificates_are_no_way_in(void **state)
{
    struct made a, ca;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    make(&ca, rsa, "authority", NULL);
    struct tls_server_config config = {.tickets = {.secrets = {{{7}}}, .count = 1}};
    struct tls_server *open = serve_of(&a.certificate, 1, config);
    config.client = TLS_SERVER_CLIENT_REQUIRED;
    config.client_ca = buffer_slice(&ca.pem);
    struct tls_server *closed = serve_of(&a.certificate, 1, config);

    struct talk first = talk_to(open, context, "a.example.com", NULL);
    assert_true(first.is_open);
    struct talk again = talk_to(closed, context, "a.example.com", first.session);
    assert_false(again.is_open);
    end(&first), end(&again);

    SSL_CTX_use_cert_and_key(context, ca.chain.items[0], rsa, NULL, 1);
    again = talk_to(closed, context, "a.example.com", NULL);
    assert_true(again.is_open);
    end(&again);
    tls_server_unref(open), tls_server_unref(closed);
    SSL_CTX_free(context);
    unmake(&a), unmake(&ca);
}

static void a_session_outlives_what_it_came_from(void **state)
{
    struct made a;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    struct tls_server *serve =
        serve_of(&a.certificate, 1,
                 (struct tls_server_config){.tickets = {.secrets = {{{7}}}, .count = 1}});
    SSL *client = client_of(context, "a.example.com"), *server = tls_server_session(serve);

    tls_server_unref(serve);
    assert_true(shake(client, server));
    SSL_free(client);
    SSL_free(server);
    SSL_CTX_free(context);
    unmake(&a);
}

static void what_cannot_be_used_is_told(void **state)
{
    struct made a;
    struct tls_server *serve = NULL;

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    a.certificate.key = rsa;
    struct tls_server_config config = {.certificates = &a.certificate,
                                       .certificate_count = 1};
    assert_int_equal(tls_server_new(&config, &serve, &err), GW_INVALID);
    a.certificate.key = ec;
    config.client = TLS_SERVER_CLIENT_OPTIONAL;
    config.client_ca = SLICE("nothing");
    assert_int_equal(tls_server_new(&config, &serve, &err), GW_INVALID);
    assert_non_null(strstr(err.text, "clientCa"));
    unmake(&a);
}

/* --- dialling -------------------------------------------------------------- */

static bool dials(struct tls_server *serve, const struct tls_upstream_config *config,
                  const char *host)
{
    struct tls_upstream *dial = NULL;

    if (tls_upstream_new(config, &dial, &err) != GW_OK)
        fail_msg("%s", err.text);
    SSL *client = tls_upstream_session(dial, slice_from_string(host));
    SSL *server = tls_server_session(serve);
    assert_non_null(client);
    bool is_open = shake(client, server);
    SSL_free(client);
    SSL_free(server);
    tls_upstream_unref(dial);
    return is_open;
}

static void an_endpoint_is_believed_by_chain_and_name(void **state)
{
    struct made a;

    (void)state;
    make(&a, ec, "a.example.com", "127.0.0.1");
    struct tls_server *serve = serve_of(&a.certificate, 1, (struct tls_server_config){0});
    struct tls_upstream_config config = {.ca = buffer_slice(&a.pem)};

    assert_true(dials(serve, &config, "a.example.com"));
    assert_true(dials(serve, &config, "127.0.0.1"));
    assert_false(dials(serve, &config, "b.example.com"));
    config.sni = SLICE("a.example.com");
    assert_true(dials(serve, &config, "b.example.com"));
    config.sni = (struct slice){0};
    config.verify = TLS_UPSTREAM_CHAIN;
    assert_true(dials(serve, &config, "b.example.com"));
    config.ca = (struct slice){0}; /* the system's do not know it */
    assert_false(dials(serve, &config, "a.example.com"));
    config.verify = TLS_UPSTREAM_NONE;
    assert_true(dials(serve, &config, "a.example.com"));
    tls_server_unref(serve);
    unmake(&a);
}

static void what_cannot_be_dialled_has_no_session(void **state)
{
    struct tls_upstream *dial = tls_upstream_new_failed("ca: no such file");

    (void)state;
    assert_string_equal(tls_upstream_failure(dial), "ca: no such file");
    assert_null(tls_upstream_session(dial, SLICE("a.example.com")));
    tls_upstream_unref(dial);
}

static uint64_t key_of(const struct tls_upstream_config *config)
{
    struct tls_upstream *dial = NULL;

    assert_int_equal(tls_upstream_new(config, &dial, &err), GW_OK);
    uint64_t key = tls_upstream_key(dial);
    tls_upstream_unref(dial);
    return key;
}

static void what_is_dialled_alike_has_one_key(void **state)
{
    struct made a, b;

    (void)state;
    make(&a, ec, "a.example.com", NULL);
    make(&b, ec, "b.example.com", NULL);
    struct tls_upstream_config config = {.ca = buffer_slice(&a.pem)};
    uint64_t key = key_of(&config);
    assert_int_not_equal(key, 0);
    assert_true(key_of(&config) == key);
    config.sni = SLICE("a.example.com");
    assert_true(key_of(&config) != key);
    config.sni = (struct slice){0};
    config.ca = buffer_slice(&b.pem);
    assert_true(key_of(&config) != key);
    config.ca = buffer_slice(&a.pem);
    config.verify = TLS_UPSTREAM_CHAIN;
    assert_true(key_of(&config) != key);
    unmake(&a);
    unmake(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_name_chooses_exact_before_wildcard_before_the_first),
        cmocka_unit_test(hosts_narrow_what_a_certificate_answers),
        cmocka_unit_test(unknown_names_are_refused_where_that_is_wished),
        cmocka_unit_test(the_client_gets_the_key_type_that_it_can_verify),
        cmocka_unit_test(old_clients_get_in_where_that_is_wished_and_no_weaker_ones),
        cmocka_unit_test(a_listener_says_which_versions_it_speaks),
        cmocka_unit_test(protocols_go_by_the_listeners_order),
        cmocka_unit_test(a_resumed_session_can_be_resumed_again),
        cmocka_unit_test(a_ticket_of_one_node_is_good_at_another_for_a_period_more),
        cmocka_unit_test(tickets_of_a_listener_without_client_certificates_are_no_way_in),
        cmocka_unit_test(a_session_outlives_what_it_came_from),
        cmocka_unit_test(what_cannot_be_used_is_told),
        cmocka_unit_test(an_endpoint_is_believed_by_chain_and_name),
        cmocka_unit_test(what_cannot_be_dialled_has_no_session),
        cmocka_unit_test(what_is_dialled_alike_has_one_key),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
