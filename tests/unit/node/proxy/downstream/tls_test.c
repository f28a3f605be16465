/* Downstream TLS: what the upstream and the log learn about it, and which clients are
 * rejected. */
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "node/observe/access_log.h"
#include "node/proxy/client_info/client_cert.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "tests/unit/node/proxy/fixture.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

static struct error err;
static EVP_PKEY *key;
static X509 *ca, *client_certificate;
static struct chain chain;
static struct buffer ca_pem;
static struct tls_server *serve;
static struct origin origin;
static struct gateway gateway;
static SSL_CTX *anybody, *known;
static struct buffer own_pem;

/* Upstream tests: a gateway in front, that calls `gateway` by TLS. */
static struct gateway front;
static struct tls_upstream *dialled;

static void put_tls(struct runtime_config *runtime)
{
    for (uint32_t i = 0; i < runtime_config_listener_count(runtime); i++) {
        const struct runtime_config_listener *listener =
            runtime_config_listener_at(runtime, i);
        ((struct runtime_config_listener *)(uintptr_t)listener)->tls = serve;
    }
}

static int set_up_all(void **state)
{
    struct slice names[] = {SLICE("a.example"), SLICE("*.b.example")};
    struct identity admin = {.kind = IDENTITY_ADMIN, .name = "ann"};
    X509 *own;

    (void)state;
    identity_make_cluster_id(admin.cluster_id);
    assert_int_equal(key_generate(&key, &err), GW_OK);
    assert_int_equal(certificate_make_ca(key, admin.cluster_id, time_wall_ms(), &ca, &err),
                     GW_OK);
    assert_int_equal(certificate_sign(ca, key, key, &admin, NULL, 0, time_wall_ms(),
                                      &client_certificate, &err),
                     GW_OK);
    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){names, 2}, 10,
                                             time_wall_ms(), &own, &err),
                     GW_OK);
    buffer_init(&own_pem, 0);
    assert_int_equal(certificate_to_pem(own, &own_pem, &err), GW_OK);
    assert_int_equal(chain_from_pem(buffer_slice(&own_pem), &chain, &err), GW_OK);
    certificate_free(own);
    buffer_init(&ca_pem, 0);
    assert_int_equal(certificate_to_pem(ca, &ca_pem, &err), GW_OK);
    struct tls_server_certificate certificate = {.chain = &chain, .key = key};
    struct tls_server_config config = {.certificates = &certificate,
                                       .certificate_count = 1,
                                       .client = TLS_SERVER_CLIENT_OPTIONAL,
                                       .client_ca = buffer_slice(&ca_pem),
                                       .protocols = {"http/1.1", NULL}};
    memset(&config.tickets.secrets[0], 7, sizeof config.tickets.secrets[0]);
    config.tickets.count = 1;
    assert_int_equal(tls_server_new(&config, &serve, &err), GW_OK);
    anybody = SSL_CTX_new(TLS_client_method());
    known = SSL_CTX_new(TLS_client_method());
    SSL_CTX_use_certificate(known, client_certificate);
    SSL_CTX_use_PrivateKey(known, key);
    gateway_patch = put_tls;
    return 0;
}

static int tear_down_all(void **state)
{
    (void)state;
    SSL_CTX_free(anybody);
    SSL_CTX_free(known);
    tls_server_unref(serve);
    chain_deinit(&chain);
    buffer_deinit(&ca_pem);
    buffer_deinit(&own_pem);
    certificate_free(ca);
    certificate_free(client_certificate);
    key_free(key);
    return 0;
}

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    gateway_start(&gateway, plain_yaml(origin.port));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    origin_stop(&origin);
    return 0;
}

/* Connects; NULL: the handshake failed. *ret_fd is to be closed. */
static SSL *shake(SSL_CTX *context, const char *name, int *ret_fd)
{
    SSL *ssl = SSL_new(context);
    char copy[64];

    *ret_fd = dial(gateway.port);
    assert_true(*ret_fd >= 0);
    SSL_set_fd(ssl, *ret_fd);
    if (name != NULL) {
        snprintf(copy, sizeof copy, "%s", name);
        SSL_set_tlsext_host_name(ssl, copy);
    }
    if (SSL_connect(ssl) == 1)
        return ssl;
    ERR_clear_error();
    SSL_free(ssl);
    return NULL;
}

/* One call whose answer ends with the connection; owned. */
static char *ask_tls(SSL_CTX *context, const char *name, const char *request)
{
    static const size_t most = 1 << 20;
    char *answer = calloc(1, most);
    size_t size = 0, got;
    int fd;
    SSL *ssl = shake(context, name, &fd);

    assert_non_null(ssl);
    assert_true(SSL_write(ssl, request, (int)strlen(request)) > 0);
    while (size < most - 1 && SSL_read_ex(ssl, answer + size, most - 1 - size, &got) == 1)
        size += got;
    assert_int_equal(SSL_get_error(ssl, 0), SSL_ERROR_ZERO_RETURN); /* not cut */
    ERR_clear_error();
    SSL_free(ssl);
    close(fd);
    return answer;
}

#define ASK(host, path, more)                                 \
    "GET " path " HTTP/1.1\r\nHost: " host "\r\nConnection: " \
    "close\r\n" more "\r\n"

static bool says(const char *answer, const char *text)
{
    return strcasestr(answer, text) != NULL;
}

static void a_request_by_tls_is_answered(void **state)
{
    (void)state;
    char *answer = ask_tls(anybody, "a.example", ASK("a.example", "/head", ""));
    assert_true(says(answer, "HTTP/1.1 200"));
    assert_true(says(answer, "x-forwarded-proto: https\r\n"));
    assert_false(says(answer, "x-forwarded-client-cert"));
    free(answer);
    assert_true(
        gateway_metric(&gateway,
                       "gw_tls_handshakes_total{listener=\"http\",result=\"full\"}") == 1);
}

static void large_answers_come_whole(void **state)
{
    (void)state;
    char *answer = ask_tls(anybody, "a.example", ASK("a.example", "/size/800000", ""));
    assert_true(says(answer, "HTTP/1.1 200"));
    assert_true(strlen(answer) > 800000);
    free(answer);
    answer = ask_tls(anybody, "a.example", ASK("a.example", "/chunks/300000", ""));
    assert_true(strlen(answer) > 300000);
    free(answer);
}

static void many_requests_share_a_connection(void **state)
{
    char bytes[4096];
    int fd;

    (void)state;
    SSL *ssl = shake(anybody, "a.example", &fd);
    assert_non_null(ssl);
    for (unsigned i = 0; i < 20; i++) {
        assert_true(SSL_write(ssl, GET("/name"), sizeof GET("/name") - 1) > 0);
        size_t size = 0;
        do { /* head and body may be two records */
            int got = SSL_read(ssl, bytes + size, (int)(sizeof bytes - 1 - size));
            assert_true(got > 0);
            size += (size_t)got;
            bytes[size] = '\0';
        } while (!says(bytes, "\r\n\r\none"));
        assert_true(says(bytes, "HTTP/1.1 200"));
    }
    SSL_free(ssl);
    close(fd);
    assert_int_equal(origin.requests, 20);
    assert_true(
        gateway_metric(&gateway,
                       "gw_tls_handshakes_total{listener=\"http\",result=\"full\"}") == 1);
}

static void the_client_certificate_is_described_to_the_upstream(void **state)
{
    (void)state;
    char *answer = ask_tls(known, "a.example",
                           ASK("a.example", "/head",
                               "X-Forwarded-Client-Cert: Hash=00;Subject=\"CN=root\"\r\n"
                               "X_Forwarded_Client_Cert: Hash=forged\r\n"));
    assert_true(says(answer, "x-forwarded-client-cert: Hash="));
    assert_true(says(answer, ";Subject=\""));
    assert_true(says(answer, "CN=admin 'ann'"));
    assert_false(says(answer, "CN=root"));
    assert_false(says(answer, "Hash=forged"));
    free(answer);
}

static void what_a_client_says_of_its_certificate_is_dropped(void **state)
{
    (void)state;
    char *answer = ask_tls(anybody, "a.example",
                           ASK("a.example", "/head",
                               "X-Forwarded-Client-Cert: Hash=00;Subject=\"CN=root\"\r\n"));
    assert_false(says(answer, "forwarded-client-cert"));
    free(answer);
}

/* plain_yaml with another Route, and a Service besides. */
static const char *route_yaml(const char *route)
{
    static char yaml[4096];
    const char *plain = plain_yaml(origin.port);
    const char *at = strstr(plain, ", service: one}");

    snprintf(yaml, sizeof yaml,
             "%.*s%s}\n---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: two}\n"
             "spec: {endpoints: [{name: two-1, address: \"127.0.0.1:%u\"}]}\n",
             (int)(at - plain), plain, route, (unsigned)origin.port);
    return yaml;
}

static void policies_go_by_the_certificate(void **state)
{
    static const struct {
        SSL_CTX **who;
        const char *status, *consumer;
    } calls[] = {
        {&known, "HTTP/1.1 200", "x-consumer: CN=admin 'ann'"},
        {&known, "HTTP/1.1 429", "x-consumer: CN=admin 'ann'"},
        {&anybody, "HTTP/1.1 200", "x-consumer: 127.0.0.1\r\n"}, /* not counted with ann */
        {&anybody, "HTTP/1.1 429", "x-consumer: 127.0.0.1\r\n"},
    };

    (void)state;
    gateway_publish(&gateway,
                    route_yaml(", service: one, rateLimit: {rate: 1/1h, scope: node, key: "
                               "consumer}, headers: {response: {set: {x-consumer: "
                               "\"${consumer}\"}}}"),
                    2);
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        char *answer = ask_tls(*calls[i].who, "a.example", ASK("a.example", "/", ""));
        assert_true(says(answer, calls[i].status));
        assert_true(says(answer, calls[i].consumer));
        free(answer);
    }
}

/* A client context that presents its own certificate with this name. */
static SSL_CTX *client_named(const char *name)
{
    struct identity identity = {.kind = IDENTITY_ADMIN};
    SSL_CTX *client = SSL_CTX_new(TLS_client_method());
    X509 *x;

    identity_make_cluster_id(identity.cluster_id);
    snprintf(identity.name, sizeof identity.name, "%s", name);
    assert_int_equal(
        certificate_sign(ca, key, key, &identity, NULL, 0, time_wall_ms(), &x, &err),
        GW_OK);
    SSL_CTX_use_certificate(client, x);
    SSL_CTX_use_PrivateKey(client, key);
    certificate_free(x);
    return client;
}

static void a_split_goes_by_the_certificate(void **state)
{
    unsigned on_first = 0;

    (void)state;
    gateway_publish(
        &gateway,
        route_yaml(", split: [{service: one, weight: 1}, {service: two, weight: "
                   "1}], splitBy: consumer, headers: {response: {set: {x-side: "
                   "\"${service}\"}}}"),
        2);
    for (unsigned i = 0; i < 24; i++) {
        char name[16];
        snprintf(name, sizeof name, "client-%u", i);
        SSL_CTX *client = client_named(name);
        char *first = ask_tls(client, "a.example", ASK("a.example", "/", ""));
        char *second = ask_tls(client, "a.example", ASK("a.example", "/", ""));
        assert_true(says(first, "x-side: one") || says(first, "x-side: two"));
        assert_true(says(first, "x-side: one") == says(second, "x-side: one"));
        on_first += says(first, "x-side: one");
        free(first);
        free(second);
        SSL_CTX_free(client);
    }
    assert_in_range(on_first, 1, 23); /* all of one address */
}

static void a_client_certificate_identifies_the_consumer(void **state)
{
    static const struct {
        const char *consumer, *names, *is, *disabled;
    } cases[] = {
        {"subject", "\"CN=admin 'ann'\"", "x-consumer: ann\r\nx-consumer-groups: staff",
         "false"},
        {"subject", "\"CN=admin 'ann'\"", NULL, "true"},
        {"subject", "\"CN=admin 'bob'\"", "x-consumer: CN=admin 'ann'", "false"},
        {"san-uri", "\"URI\"", "x-consumer: ann", "false"},
        {"san-dns", "\"URI\"", "x-consumer: CN=admin 'ann'", "false"},
    };
    char route[512], yaml[8192], uri[200];

    (void)state;
    struct client_cert *client_cert = client_cert_new(client_certificate);
    assert_int_equal(client_cert->name_count, 1);
    snprintf(uri, sizeof uri, "\"%.*s\"", SLICE_ARG(client_cert->names[0].text));
    client_cert_free(client_cert);
    for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++) {
        snprintf(route, sizeof route, ", service: one, auth: {clientCert: {consumer: %s}}",
                 cases[i].consumer);
        snprintf(yaml, sizeof yaml,
                 "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: ann}\n"
                 "spec: {groups: [staff], disabled: %s, certificates: [%s]}\n---\n%s",
                 cases[i].disabled,
                 strcmp(cases[i].names, "\"URI\"") == 0 ? uri : cases[i].names,
                 route_yaml(route));
        gateway_publish(&gateway, yaml, 2 + i);
        char *answer = ask_tls(known, "a.example", ASK("a.example", "/head", ""));
        assert_true(says(answer, cases[i].is == NULL ? "HTTP/1.1 401" : "HTTP/1.1 200"));
        assert_true(cases[i].is == NULL || says(answer, cases[i].is));
        free(answer);
        answer = ask_tls(anybody, "a.example", ASK("a.example", "/head", ""));
        assert_true(says(answer, "auth_missing"));
        free(answer);
    }
}

static void a_name_that_the_certificate_is_not_for_is_misdirected(void **state)
{
    (void)state;
    char *answer = ask_tls(anybody, "a.example", ASK("c.example", "/head", ""));
    assert_true(says(answer, "HTTP/1.1 421"));
    assert_true(says(answer, "misdirected"));
    free(answer);
    answer = ask_tls(anybody, "a.example", ASK("x.b.example:8443", "/head", ""));
    assert_true(says(answer, "HTTP/1.1 200"));
    free(answer);
    /* A client that got the first certificate for its name, as the Listener specifies. */
    answer = ask_tls(anybody, "c.example", ASK("c.example", "/head", ""));
    assert_true(says(answer, "HTTP/1.1 200"));
    free(answer);
    answer = ask_tls(anybody, NULL, ASK("c.example", "/head", ""));
    assert_true(says(answer, "HTTP/1.1 200"));
    free(answer);
}

static void plain_text_is_not_answered(void **state)
{
    struct visitor visitor;

    (void)state;
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, GET("/"), strlen(GET("/")));
    while (visitor_fill(&visitor))
        ;
    assert_true(visitor.size < 100); /* an alert */
    visitor_close(&visitor);
    assert_true(
        gateway_metric(
            &gateway, "gw_tls_handshakes_total{listener=\"http\",result=\"failed\"}") == 1);
    assert_int_equal(origin.requests, 0);
}

static void limit_handshakes(const char *listener, uint64_t revision)
{
    static const char protocols[] = "protocols: [http/1.1]";
    static char yaml[4096];
    const char *plain = plain_yaml(origin.port);
    const char *at = strstr(plain, protocols) + sizeof protocols - 1;

    snprintf(yaml, sizeof yaml, "%.*s, %s%s", (int)(at - plain), plain, listener, at);
    gateway_publish(&gateway, yaml, revision);
}

static bool can_shake(void)
{
    int fd;
    SSL *ssl = shake(anybody, NULL, &fd);
    SSL_free(ssl);
    close(fd);
    return ssl != NULL;
}

static void an_address_begins_no_more_handshakes_than_it_may(void **state)
{
    static const char limit[] =
        "gw_connections_limited_total{listener=\"http\",limit=\"address_handshakes\"}";
    static const char failed[] =
        "gw_tls_handshakes_total{listener=\"http\",result=\"failed\"}";
    unsigned begun = 0;

    (void)state;
    limit_handshakes("limits: {addressHandshakes: 3/1s}", 2);
    while (begun < 200 && can_shake())
        begun++;
    assert_in_range(begun, 3, 199);
    assert_int_equal(gateway_metric(&gateway, limit), 1);
    assert_int_equal(gateway_metric(&gateway, failed), 0); /* it was not let begin one */
    bool is_let_in = false;
    for (unsigned i = 0; i < 1000 && !is_let_in; i++) {
        usleep(5000);
        is_let_in = can_shake();
    }
    assert_true(is_let_in);
    double refused = gateway_metric(&gateway, limit);

    /* A trusted proxy is many clients. */
    limit_handshakes("limits: {addressHandshakes: 1/1h}, trustedProxies: [127.0.0.0/8]", 3);
    for (unsigned i = 0; i < 20; i++)
        assert_true(can_shake());
    assert_int_equal(gateway_metric(&gateway, limit), refused);
}

static void a_client_that_cuts_its_request_is_not_served(void **state)
{
    int fd;

    (void)state;
    SSL *ssl = shake(anybody, "a.example", &fd);
    static const char half[] =
        "POST /count HTTP/1.1\r\nHost: a.example\r\nContent-Length: 10\r\n\r\nhalf";
    assert_true(SSL_write(ssl, half, sizeof half - 1) > 0);
    shutdown(fd, SHUT_WR);
    char byte;
    while (recv(fd, &byte, 1, 0) > 0)
        ;
    SSL_free(ssl);
    close(fd);
    eventually(origin.open == 0);
}

/* ---- towards upstreams ---- */

static void put_dial(struct runtime_config *runtime)
{
    for (uint32_t i = 0; i < runtime_config_service_count(runtime); i++) {
        const struct target_service *service = runtime_config_service_at(runtime, i);
        ((struct target_service *)(uintptr_t)service)->tls = dialled;
    }
}

/* One request per connection, so that each connects. */
static const char *front_yaml(void)
{
    static char yaml[2048];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: far}\n"
             "spec: {endpoints: [{name: far-1, address: \"127.0.0.1:%u\"}], pool: "
             "{requests: 1}}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: far}\n",
             (unsigned)gateway.port);
    return yaml;
}

static void dial_by(struct tls_upstream_config config)
{
    tls_upstream_unref(dialled);
    dialled = NULL;
    assert_int_equal(tls_upstream_new(&config, &dialled, &err), GW_OK);
}

static struct tls_upstream_config good(void)
{
    return (struct tls_upstream_config){.ca = buffer_slice(&own_pem),
                                        .sni = SLICE("a.example")};
}

static int set_up_front(void **state)
{
    set_up(state);
    dial_by(good());
    gateway_patch = put_dial;
    gateway_start(&front, plain_yaml(gateway.port));
    return 0;
}

static int tear_down_front(void **state)
{
    gateway_stop(&front);
    tls_upstream_unref(dialled);
    dialled = NULL;
    gateway_patch = put_tls;
    return tear_down(state);
}

static double handshakes(const char *result)
{
    char series[128];
    snprintf(series, sizeof series,
             "gw_tls_handshakes_total{listener=\"http\",result=\"%s\"}", result);
    return gateway_metric(&gateway, series);
}

static void an_upstream_is_called_by_tls_on_kept_connections(void **state)
{
    struct answer answer;

    (void)state;
    for (unsigned i = 0; i < 5; i++) {
        ask(front.port, GET("/head"), &answer);
        assert_int_equal(answer.status, 200);
        assert_non_null(strstr(answer.body, "x-forwarded-proto: https"));
        answer_free(&answer);
    }
    assert_true(handshakes("full") == 1);
    assert_true(handshakes("resumed") == 0);
    /* A publish that changes nothing of it costs no connection. */
    dial_by(good());
    gateway_publish(&front, plain_yaml(gateway.port), 2);
    assert_int_equal(ask_status(front.port, GET("/head")), 200);
    assert_true(handshakes("full") == 1);
}

static void bodies_go_through_whole(void **state)
{
    struct visitor visitor;
    struct answer answer;

    (void)state;
    visitor_open(&visitor, front.port);
    write_text(visitor.fd, "POST /count HTTP/1.1\r\nHost: a.example\r\n"
                           "Content-Length: 3000000\r\n\r\n");
    write_filler(visitor.fd, 3000000);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "3000000");
    answer_free(&answer);
    write_text(visitor.fd, GET("/size/3000000"));
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_int_equal(answer.body_size, 3000000);
    answer_free(&answer);
    visitor_close(&visitor);
}

static void the_next_connection_resumes_the_session(void **state)
{
    (void)state;
    gateway_publish(&front, front_yaml(), 2);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(ask_status(front.port, GET("/head")), 200);
    assert_true(handshakes("full") == 1);
    assert_true(handshakes("resumed") == 3);
}

static void fails_by_tls(void)
{
    struct answer answer;
    unsigned before = origin.requests;

    ask(front.port, GET("/head"), &answer);
    assert_int_equal(answer.status, 502);
    assert_string_equal(header_of(&answer, "gw-reason"), "upstream_tls");
    answer_free(&answer);
    assert_int_equal(origin.requests, before);
}

static void an_upstream_with_an_untrusted_certificate_gets_no_request(void **state)
{
    struct tls_upstream_config config = good();

    (void)state;
    /* The kept connection was verified by other rules: it is not used either. */
    assert_int_equal(ask_status(front.port, GET("/head")), 200);
    config.ca = buffer_slice(&ca_pem);
    dial_by(config);
    gateway_publish(&front, plain_yaml(gateway.port), 2);
    fails_by_tls();
    assert_true(gateway_metric(&front,
                               "gw_upstream_requests_total{service=\"one\",endpoint=\"one-"
                               "1\",region=\"\",outcome=\"tls_failure\"}") >= 1);
}

static void an_upstream_of_another_name_is_not_called(void **state)
{
    struct tls_upstream_config config = good();

    (void)state;
    config.sni = (struct slice){NULL, 0}; /* 127.0.0.1 is not in it */
    dial_by(config);
    gateway_publish(&front, plain_yaml(gateway.port), 2);
    fails_by_tls();
    config.verify = TLS_UPSTREAM_CHAIN;
    dial_by(config);
    gateway_publish(&front, plain_yaml(gateway.port), 3);
    assert_int_equal(ask_status(front.port, GET("/head")), 200);
}

/* The upstream serves by this, from now on. */
static void serve_by(struct tls_server *by)
{
    struct tls_server *usual = serve;

    serve = by;
    gateway_patch = put_tls;
    gateway_publish(&gateway, plain_yaml(origin.port), 2);
    gateway_patch = put_dial;
    serve = usual;
}

static void an_upstream_whose_certificate_has_expired_is_not_called(void **state)
{
    struct slice name = SLICE("a.example");
    const uint64_t long_ago_ms = time_wall_ms() - UINT64_C(20) * 24 * 3600 * 1000;
    struct tls_upstream_config config = good();
    struct chain old_chain = {{NULL}, 0};
    struct tls_server *old;
    struct buffer pem;
    X509 *x;

    (void)state;
    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){&name, 1}, 10,
                                             long_ago_ms, &x, &err),
                     GW_OK);
    buffer_init(&pem, 0);
    assert_int_equal(certificate_to_pem(x, &pem, &err), GW_OK);
    assert_int_equal(chain_from_pem(buffer_slice(&pem), &old_chain, &err), GW_OK);
    certificate_free(x);
    struct tls_server_certificate certificate = {.chain = &old_chain, .key = key};
    struct tls_server_config serves = {.certificates = &certificate,
                                       .certificate_count = 1,
                                       .protocols = {"http/1.1", NULL}};
    assert_int_equal(tls_server_new(&serves, &old, &err), GW_OK);
    serve_by(old);
    config.ca = buffer_slice(&pem);
    dial_by(config);
    gateway_publish(&front, plain_yaml(gateway.port), 2);
    fails_by_tls();
    config.verify = TLS_UPSTREAM_NONE;
    dial_by(config);
    gateway_publish(&front, plain_yaml(gateway.port), 3);
    assert_int_equal(ask_status(front.port, GET("/head")), 200);
    tls_server_unref(old);
    chain_deinit(&old_chain);
    buffer_deinit(&pem);
}

static struct chain shown_chain(X509 *x)
{
    struct chain shown = {{NULL}, 0};
    struct buffer pem;

    buffer_init(&pem, 0);
    assert_int_equal(certificate_to_pem(x, &pem, &err), GW_OK);
    assert_int_equal(chain_from_pem(buffer_slice(&pem), &shown, &err), GW_OK);
    buffer_deinit(&pem);
    return shown;
}

/* By TLS 1.3 the upstream says no after our side of the handshake is over. */
static void an_upstream_that_requires_a_client_certificate_gets_it(void **state)
{
    struct tls_server_certificate certificate = {.chain = &chain, .key = key};
    struct tls_server_config serves = {.certificates = &certificate,
                                       .certificate_count = 1,
                                       .client = TLS_SERVER_CLIENT_REQUIRED,
                                       .client_ca = buffer_slice(&ca_pem),
                                       .protocols = {"http/1.1", NULL}};
    struct tls_upstream_config config = good();
    struct chain right = shown_chain(client_certificate), wrong = chain;
    struct tls_server *strict;
    uint64_t revision = 2;

    (void)state;
    assert_int_equal(tls_server_new(&serves, &strict, &err), GW_OK);
    serve_by(strict);
    dial_by(config); /* shows none */
    gateway_publish(&front, plain_yaml(gateway.port), revision++);
    fails_by_tls();
    config.key = key;
    config.chain = &wrong; /* no trusted CA signed it */
    dial_by(config);
    gateway_publish(&front, plain_yaml(gateway.port), revision++);
    fails_by_tls();
    config.chain = &right;
    dial_by(config);
    gateway_publish(&front, plain_yaml(gateway.port), revision++);
    struct answer answer;
    ask(front.port, GET("/head"), &answer);
    assert_int_equal(answer.status, 200);
    assert_non_null(strcasestr(answer.body, "ann"));
    answer_free(&answer);
    chain_deinit(&right);
    tls_server_unref(strict);
}

static void an_upstream_that_speaks_no_tls_is_not_called(void **state)
{
    const char *plain = plain_yaml(origin.port), *at = strstr(plain, "endpoints:");
    char yaml[2048];
    (void)state;
    /* The upstream waits for the end of a request, so the handshake times out. */
    snprintf(yaml, sizeof yaml, "%.*sconnectTimeout: 300ms, %s", (int)(at - plain), plain,
             at);
    gateway_publish(&front, yaml, 2);
    struct answer answer;
    ask(front.port, GET("/head"), &answer);
    assert_true(answer.status == 502 || answer.status == 504);
    answer_free(&answer);
}

static void what_cannot_be_dialled_is_told(void **state)
{
    (void)state;
    tls_upstream_unref(dialled);
    dialled = tls_upstream_new_failed("ca: no such file");
    gateway_publish(&front, plain_yaml(gateway.port), 2);
    fails_by_tls();
}

static void a_rule_may_name_a_certificate_that_is_no_consumer_s(void **state)
{
    SSL_CTX *clients[] = {known, client_named("bob"), anybody};

    (void)state;
    gateway_publish(&gateway,
                    route_yaml(", service: one, authorize: {rules: "
                               "[{certificates: [\"CN=admin 'ann'\"]}]}"),
                    2);
    for (size_t i = 0; i < 3; i++) {
        char *answer = ask_tls(clients[i], "a.example", ASK("a.example", "/head", ""));
        assert_true(says(answer, i == 0 ? "HTTP/1.1 200" : "HTTP/1.1 403"));
        free(answer);
    }
    SSL_CTX_free(clients[1]);
}

int main(void)
{
#define FRONT(name) cmocka_unit_test_setup_teardown(name, set_up_front, tear_down_front)
#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        STORY(a_request_by_tls_is_answered),
        STORY(large_answers_come_whole),
        STORY(many_requests_share_a_connection),
        STORY(the_client_certificate_is_described_to_the_upstream),
        STORY(what_a_client_says_of_its_certificate_is_dropped),
        STORY(policies_go_by_the_certificate),
        STORY(a_split_goes_by_the_certificate),
        STORY(a_client_certificate_identifies_the_consumer),
        STORY(a_name_that_the_certificate_is_not_for_is_misdirected),
        STORY(plain_text_is_not_answered),
        STORY(an_address_begins_no_more_handshakes_than_it_may),
        STORY(a_client_that_cuts_its_request_is_not_served),
        STORY(a_rule_may_name_a_certificate_that_is_no_consumer_s),
        FRONT(an_upstream_is_called_by_tls_on_kept_connections),
        FRONT(bodies_go_through_whole),
        FRONT(the_next_connection_resumes_the_session),
        FRONT(an_upstream_with_an_untrusted_certificate_gets_no_request),
        FRONT(an_upstream_of_another_name_is_not_called),
        FRONT(an_upstream_whose_certificate_has_expired_is_not_called),
        FRONT(an_upstream_that_requires_a_client_certificate_gets_it),
        FRONT(an_upstream_that_speaks_no_tls_is_not_called),
        FRONT(what_cannot_be_dialled_is_told),
    };
    return cmocka_run_group_tests(tests, set_up_all, tear_down_all);
}
