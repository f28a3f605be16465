/* One health check against servers that are healthy, slow, silent, down or behind TLS. */
#include "node/health/check.h"

#include "net/tls/tls_upstream.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "tests/lib/hosts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/net/fixture.h"

#include <openssl/ssl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/resource.h>

/* A server that sends the same response on every connection. */
struct server {
    int fd;
    uint16_t port;
    const char *answer; /* NULL: never any; "": closes at once */
    size_t size;
    SSL_CTX *tls;
    _Atomic char required_start; /* any other first byte gets 400; 0: none */
    _Atomic unsigned rejected;
    char heard[4096]; /* of the last connection */
    pthread_t thread;
};

static void talk(struct server *server, int fd)
{
    SSL *ssl = server->tls == NULL ? NULL : SSL_new(server->tls);
    char rest[256];

    if (ssl != NULL) {
        SSL_set_fd(ssl, fd);
        if (SSL_accept(ssl) != 1) {
            SSL_free(ssl);
            return;
        }
    }
    ssize_t got = ssl != NULL ? SSL_read(ssl, server->heard, sizeof server->heard - 1)
                              : read(fd, server->heard, sizeof server->heard - 1);
    server->heard[got > 0 ? got : 0] = '\0';
    if (server->required_start != 0 && server->heard[0] != server->required_start) {
        server->rejected++;
        dprintf(fd, "HTTP/1.1 400 Bad Request\r\n\r\n");
    } else if (server->answer != NULL && server->size > 0) {
        ssize_t sent = ssl != NULL ? SSL_write(ssl, server->answer, (int)server->size)
                                   : write(fd, server->answer, server->size);
        (void)sent;
    }
    if (server->answer == NULL || server->size > 0)
        while (read(fd, rest, sizeof rest) > 0)
            ;
    SSL_free(ssl);
}

static void *serve(void *argument)
{
    struct server *server = argument;

    for (;;) {
        int fd = accept(server->fd, NULL, NULL);
        if (fd < 0)
            return NULL;
        talk(server, fd);
        close(fd);
    }
}

static void server_open(struct server *server, SSL_CTX *tls, const char *answer,
                        size_t size)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;

    *server = (struct server){.answer = answer, .size = size, .tls = tls};
    server->fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(server->fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(server->fd, 16), 0);
    getsockname(server->fd, (struct sockaddr *)&address, &length);
    server->port = ntohs(address.sin_port);
    pthread_create(&server->thread, NULL, serve, server);
}

static void server_close(struct server *server)
{
    shutdown(server->fd, SHUT_RDWR);
    pthread_join(server->thread, NULL);
    close(server->fd);
}

/* ---- asking ---- */

static const uint16_t expect[] = {2, 3};
static struct target_health_settings watch;
static struct target_service service;
static struct target_endpoint endpoint;

struct verdict {
    bool is_told, is_well;
    enum check_result result;
    char why[128];
};

static void on_done(void *owner, enum check_result result, const char *why)
{
    struct verdict *verdict = owner;

    assert_false(verdict->is_told);
    verdict->is_told = true;
    verdict->is_well = result == CHECK_RESULT_PASSED;
    verdict->result = result;
    snprintf(verdict->why, sizeof verdict->why, "%s", why);
}

static unsigned pause_ms; /* of this thread, once the check has begun */

static struct verdict check(enum health_type type, uint16_t port)
{
    struct verdict verdict = {.is_told = false};
    struct error err;
    struct loop loop;
    uv_loop_t uv;

    watch.type = type;
    endpoint.port = port;
    uv_loop_init(&uv);
    assert_int_equal(loop_open(&loop, &uv, &err), GW_OK);
    assert_non_null(check_start(&loop, NULL, &service, &endpoint, on_done, &verdict));
    assert_false(verdict.is_told);
    uv_sleep(pause_ms);
    cast_until(&uv, verdict.is_told);
    loop_close(&loop, NULL, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&uv), 0);
    return verdict;
}

static int set_up(void **state)
{
    (void)state;
    signal(SIGPIPE, SIG_IGN);
    pause_ms = 0;
    watch = (struct target_health_settings){.method = SLICE("GET"),
                                            .path = SLICE("/healthz"),
                                            .expect = expect,
                                            .expect_count = 2,
                                            .timeout_ms = 5000};
    service = (struct target_service){.watch = &watch};
    endpoint = (struct target_endpoint){.host = SLICE("127.0.0.1")};
    return 0;
}

#define WELL "HTTP/1.1 204 No Content\r\n\r\n"

static void an_answer_decides(void **state)
{
    struct server server;
    (void)state;

    server_open(&server, NULL, WELL, sizeof WELL - 1);
    assert_true(check(HEALTH_HTTP, server.port).is_well);
    assert_true(check(HEALTH_TCP, server.port).is_well);
    server_close(&server);
    server_open(&server, NULL, "HTTP/1.1 503 No\r\n\r\n", 19);
    assert_string_equal(check(HEALTH_HTTP, server.port).why, "unexpected HTTP status 503");
    assert_non_null(strstr(server.heard, "GET /healthz HTTP/1.1\r\nhost: 127.0.0.1:"));
    assert_true(check(HEALTH_TCP, server.port).is_well);
    server_close(&server);
}

static bool passes(const char *response)
{
    struct server server;

    server_open(&server, NULL, response, strlen(response));
    const bool is_well = check(HEALTH_HTTP, server.port).is_well;
    server_close(&server);
    return is_well;
}

static void the_final_status_line_is_enough(void **state)
{
    (void)state;
    assert_true(passes("HTTP/1.1 200 OK\r\n"));
    assert_true(passes("HTTP/1.1 200 OK\r\ncontent-length: 9999999999\r\n\r\nendless"));
    assert_true(passes("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 \r\n"));
    assert_true(passes("HTTP/1.0 302\r\nlocation: /not-followed\r\n\r\n"));
    assert_false(passes("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 503 No\r\n"));
    assert_true(passes("HTTP/1.1 200 OK\n\n"));
    assert_true(passes("HTTP/1.1 200 OK\r\nnot a header\r\n"));
    assert_false(passes("SSH-2.0-OpenSSH\r\n"));
    assert_false(passes("HTTP/1.1 2000 OK\r\n"));
}

static void the_health_port_of_an_http2_service_may_speak_http1(void **state)
{
    struct server server;
    (void)state;

    service.protocol = SERVICE_H2;
    server_open(&server, NULL, WELL, sizeof WELL - 1);
    assert_false(check(HEALTH_HTTP, server.port).is_well); /* requests would fail too */
    watch.port = server.port;
    assert_true(check(HEALTH_HTTP, 1).is_well);
    server_close(&server);
}

static void a_refused_or_closed_connection_fails_the_check_at_once(void **state)
{
    struct server server;
    (void)state;

    server_open(&server, NULL, WELL, sizeof WELL - 1);
    server_close(&server);
    assert_non_null(strstr(check(HEALTH_TCP, server.port).why, "connection refused"));
    server_open(&server, NULL, "", 0);
    assert_string_equal(check(HEALTH_HTTP, server.port).why,
                        "the connection closed before a response");
    server_close(&server);
}

static void a_name_is_well_while_one_of_its_addresses_is(void **state)
{
    struct server server;
    (void)state;

    hosts_use("127.0.0.3 three.test\n127.0.0.2 three.test\n127.0.0.1 three.test\n");
    endpoint.host = SLICE("three.test");
    server_open(&server, NULL, WELL, sizeof WELL - 1);
    assert_true(check(HEALTH_HTTP, server.port).is_well);
    server_close(&server);
    assert_non_null(strstr(check(HEALTH_TCP, server.port).why, "connection refused"));
}

static void silence_has_an_end(void **state)
{
    struct server server;
    (void)state;

    watch.timeout_ms = 500;
    server_open(&server, NULL, NULL, 0);
    assert_string_equal(check(HEALTH_HTTP, server.port).why,
                        "timed out waiting for the response");
    server_close(&server);
}

static void a_timeout_during_a_pause_is_no_evidence(void **state)
{
    struct server server;
    (void)state;

    watch.timeout_ms = 100;
    pause_ms = 300;
    server_open(&server, NULL, NULL, 0);
    assert_int_equal(check(HEALTH_HTTP, server.port).result, CHECK_RESULT_VOID);
    server_close(&server);
}

static void only_the_port_of_requests_makes_an_endpoint_unreachable(void **state)
{
    (void)state;

    assert_int_equal(check(HEALTH_HTTP, 1).result, CHECK_RESULT_UNREACHABLE);
    watch.port = 1;
    assert_int_equal(check(HEALTH_HTTP, 2).result, CHECK_RESULT_FAILED);
}

static void a_cancelled_check_says_nothing(void **state)
{
    struct verdict verdict = {.is_told = false};
    struct server server;
    struct error err;
    struct loop loop;
    uv_loop_t uv;
    (void)state;

    server_open(&server, NULL, WELL, sizeof WELL - 1);
    watch.type = HEALTH_HTTP;
    endpoint.port = server.port;
    uv_loop_init(&uv);
    assert_int_equal(loop_open(&loop, &uv, &err), GW_OK);
    check_cancel(check_start(&loop, NULL, &service, &endpoint, on_done, &verdict));
    check_cancel(NULL);
    loop_close(&loop, NULL, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&uv), 0);
    assert_false(verdict.is_told);
    server_close(&server);
}

/* Returns what the server reads from the connection of a finished check: 0 or an errno
 * value. */
static int end_of_check(const char *host, bool resets)
{
    struct verdict verdict = {.is_told = false};
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    const int listening = socket(AF_INET, SOCK_STREAM, 0);
    struct error err;
    struct loop loop;
    uv_loop_t uv;
    char byte;

    assert_int_equal(bind(listening, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listening, 1), 0);
    getsockname(listening, (struct sockaddr *)&address, &length);
    watch.type = HEALTH_TCP;
    endpoint.host = slice_from_string(host);
    endpoint.port = ntohs(address.sin_port);
    uv_loop_init(&uv);
    assert_int_equal(loop_open(&loop, &uv, &err), GW_OK);
    struct check *begun = check_start(&loop, NULL, &service, &endpoint, on_done, &verdict);
    if (resets)
        check_close_with_reset(begun);
    cast_until(&uv, verdict.is_told);
    assert_true(verdict.is_well);
    loop_close(&loop, NULL, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&uv), 0);
    const int fd = accept(listening, NULL, NULL);
    const int error = read(fd, &byte, 1) == 0 ? 0 : errno;
    close(fd);
    close(listening);
    return error;
}

static void a_check_resets_its_connection_only_on_request(void **state)
{
    (void)state;
    assert_int_equal(end_of_check("127.0.0.1", false), 0);
    assert_int_equal(end_of_check("127.0.0.1", true), ECONNRESET);
    assert_int_equal(end_of_check("localhost", false), 0);
    assert_int_equal(end_of_check("localhost", true), ECONNRESET);
}

static void a_tcp_check_times_out_if_the_syn_is_dropped(void **state)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof address;
    const int listening = socket(AF_INET, SOCK_STREAM, 0),
              queued = socket(AF_INET, SOCK_STREAM, 0);
    (void)state;

    assert_int_equal(bind(listening, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(listening, 0), 0); /* one connection fills its queue */
    getsockname(listening, (struct sockaddr *)&address, &length);
    assert_int_equal(connect(queued, (struct sockaddr *)&address, sizeof address), 0);
    watch.timeout_ms = 50;
    assert_string_equal(check(HEALTH_TCP, ntohs(address.sin_port)).why,
                        "timed out while connecting");
    close(queued);
    close(listening);
}

static void without_a_descriptor_nothing_is_said(void **state)
{
    struct verdict verdict = {.is_told = false};
    struct rlimit old;
    struct error err;
    struct loop loop;
    uv_loop_t uv;
    (void)state;

    uv_loop_init(&uv);
    assert_int_equal(loop_open(&loop, &uv, &err), GW_OK);
    getrlimit(RLIMIT_NOFILE, &old);
    setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, old.rlim_max});
    struct check *begun = check_start(&loop, NULL, &service, &endpoint, on_done, &verdict);
    setrlimit(RLIMIT_NOFILE, &old);
    assert_null(begun);
    loop_close(&loop, NULL, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&uv), 0);
    assert_false(verdict.is_told);
}

static void a_check_sends_a_proxy_protocol_header_if_configured(void **state)
{
    struct server server;
    (void)state;

    service.proxy_protocol_version = 1;
    server_open(&server, NULL, WELL, sizeof WELL - 1);
    assert_true(check(HEALTH_HTTP, server.port).is_well);
    assert_memory_equal(server.heard, "PROXY UNKNOWN\r\n", 15);
    server_close(&server);
}

static void a_separate_port_may_reject_or_require_the_proxy_header(void **state)
{
    struct server server;
    (void)state;

    service.proxy_protocol_version = 1;
    server_open(&server, NULL, WELL, sizeof WELL - 1);
    watch.port = server.port;
    for (unsigned i = 0; i < 2; i++) {
        server.required_start = i == 0 ? 'G' : 'P'; /* GET or PROXY */
        assert_true(check(HEALTH_HTTP, 1).is_well);
        assert_true(check(HEALTH_HTTP, 1).is_well);
        assert_int_equal(server.rejected, i + 1);
    }
    server.required_start = 'G';
    assert_false(check(HEALTH_HTTP, server.port).is_well); /* the traffic port needs it */
    server.required_start = 'X';
    assert_false(check(HEALTH_HTTP, 1).is_well);
    server_close(&server);
}

static int note_alpn(SSL *ssl, const uint8_t **out, uint8_t *out_size, const uint8_t *offer,
                     unsigned size, void *text)
{
    (void)ssl, (void)out, (void)out_size;
    snprintf(text, 32, "%.*s", (int)size, (const char *)offer);
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

static void tls_is_spoken_and_believed_as_configured(void **state)
{
    const struct tls_upstream_config any = {.verify = TLS_UPSTREAM_NONE};
    const struct tls_upstream_config strict = {.verify = TLS_UPSTREAM_FULL};
    struct slice name = SLICE("localhost");
    struct server server;
    struct tls_upstream *dial;
    struct error err;
    EVP_PKEY *key;
    X509 *own;
    (void)state;

    assert_int_equal(key_generate(&key, &err), GW_OK);
    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){&name, 1}, 10,
                                             time_wall_ms(), &own, &err),
                     GW_OK);
    SSL_CTX *tls = SSL_CTX_new(TLS_server_method());
    SSL_CTX_use_certificate(tls, own);
    SSL_CTX_use_PrivateKey(tls, key);
    server_open(&server, tls, WELL, sizeof WELL - 1);
    assert_int_equal(tls_upstream_new(&any, &dial, &err), GW_OK);
    service.tls = dial;
    assert_true(check(HEALTH_HTTPS, server.port).is_well);
    /* A gRPC check offers h2, although the Service offers no protocol. */
    char offer[32] = "";
    server_close(&server);
    SSL_CTX_set_alpn_select_cb(tls, note_alpn, offer);
    server_open(&server, tls, WELL, sizeof WELL - 1);
    check(HEALTH_GRPC, server.port);
    server_close(&server);
    assert_string_equal(offer, "\2h2");
    server_open(&server, tls, WELL, sizeof WELL - 1);
    tls_upstream_unref(dial);
    assert_int_equal(tls_upstream_new(&strict, &dial, &err), GW_OK);
    service.tls = dial;
    assert_non_null(
        strstr(check(HEALTH_HTTPS, server.port).why, "certificate verify failed"));
    tls_upstream_unref(dial);
    server_close(&server);
    SSL_CTX_free(tls);
    certificate_free(own);
    key_free(key);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, set_up)
    const struct CMUnitTest tests[] = {
        TEST(an_answer_decides),
        TEST(the_final_status_line_is_enough),
        TEST(the_health_port_of_an_http2_service_may_speak_http1),
        TEST(a_refused_or_closed_connection_fails_the_check_at_once),
        TEST(a_name_is_well_while_one_of_its_addresses_is),
        TEST(silence_has_an_end),
        TEST(a_timeout_during_a_pause_is_no_evidence),
        TEST(only_the_port_of_requests_makes_an_endpoint_unreachable),
        TEST(a_cancelled_check_says_nothing),
        TEST(a_check_resets_its_connection_only_on_request),
        TEST(a_tcp_check_times_out_if_the_syn_is_dropped),
        TEST(without_a_descriptor_nothing_is_said),
        TEST(a_check_sends_a_proxy_protocol_header_if_configured),
        TEST(a_separate_port_may_reject_or_require_the_proxy_header),
        TEST(tls_is_spoken_and_believed_as_configured),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
