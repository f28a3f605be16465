/* Upstreams that choose their protocol by ALPN: `protocol: auto`, seen through a gateway
 * in front of another one. The link between them can be paused, so that a handshake is
 * in progress while the configuration changes. */
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "tests/unit/node/proxy/fixture.h"

#include <poll.h>
#include <stdatomic.h>

static struct error err;
static EVP_PKEY *key;
static struct chain chain;
static struct buffer own_pem, other_pem;
static struct tls_server *serve;
static struct tls_upstream *dialled;
static struct origin origin;
static struct gateway far, front;

/* ---- the line ---- */

static struct {
    int listen_fd;
    uint16_t port;
    pthread_t thread;
    atomic_bool is_held;
    atomic_uint begun;
} line;

static bool carry(int from, int to)
{
    char bytes[16384];
    ssize_t size = TEMP_FAILURE_RETRY(recv(from, bytes, sizeof bytes, 0));
    if (size > 0)
        write_all(to, bytes, (size_t)size);
    return size > 0;
}

/* One connection after the other. */
static void *line_run(void *unused)
{
    int near_fd;
    while ((near_fd = TEMP_FAILURE_RETRY(accept(line.listen_fd, NULL, NULL))) >= 0) {
        line.begun++;
        while (line.is_held)
            usleep(500);
        int far_fd = dial(far.port);
        struct pollfd ends[] = {{near_fd, POLLIN, 0}, {far_fd, POLLIN, 0}};
        bool is_open = far_fd >= 0;
        while (is_open && (poll(ends, 2, -1) >= 0 || errno == EINTR)) {
            if (ends[0].revents != 0)
                is_open = carry(near_fd, far_fd);
            if (is_open && ends[1].revents != 0)
                is_open = carry(far_fd, near_fd);
        }
        close(near_fd);
        close(far_fd);
    }
    return unused;
}

/* ---- fixture ---- */

static void put_serve(struct runtime_config *runtime)
{
    const struct runtime_config_listener *listener = runtime_config_listener_at(runtime, 0);
    ((struct runtime_config_listener *)(uintptr_t)listener)->tls = serve;
}

static void put_dial(struct runtime_config *runtime)
{
    const struct target_service *service = runtime_config_service_at(runtime, 0);
    ((struct target_service *)(uintptr_t)service)->tls = dialled;
}

static const char *yaml_of(const char *listener, const char *service, uint16_t port)
{
    static char yaml[2048];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: %s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}], protocol: %s, "
             "connectTimeout: 10s}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one}\n",
             listener, (unsigned)port, service);
    return yaml;
}

static void make_own(struct slice name, struct buffer *pem)
{
    X509 *x;
    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){&name, 1}, 10,
                                             time_wall_ms(), &x, &err),
                     GW_OK);
    buffer_init(pem, 0);
    assert_int_equal(certificate_to_pem(x, pem, &err), GW_OK);
    certificate_free(x);
}

/* Believes what this certificate has signed. */
static void dial_by(const struct buffer *pem)
{
    const struct tls_upstream_config config = {.ca = buffer_slice(pem),
                                               .sni = SLICE("a.example"),
                                               .protocols = {"h2", "http/1.1", NULL}};
    tls_upstream_unref(dialled);
    assert_int_equal(tls_upstream_new(&config, &dialled, &err), GW_OK);
}

static int set_up(void **state)
{
    (void)state;
    assert_int_equal(key_generate(&key, &err), GW_OK);
    make_own(SLICE("a.example"), &own_pem);
    make_own(SLICE("b.example"), &other_pem);
    assert_int_equal(chain_from_pem(buffer_slice(&own_pem), &chain, &err), GW_OK);
    const struct tls_server_certificate certificate = {.chain = &chain, .key = key};
    const struct tls_server_config config = {.certificates = &certificate,
                                             .certificate_count = 1,
                                             .protocols = {"h2", "http/1.1", NULL}};
    assert_int_equal(tls_server_new(&config, &serve, &err), GW_OK);
    origin_start(&origin, "one");
    gateway_patch = put_serve;
    gateway_start(&far, yaml_of("[h2, http/1.1]", "http/1.1", origin.port));
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &line.listen_fd, &err), GW_OK);
    fcntl(line.listen_fd, F_SETFL, 0);
    line.port = port_of(line.listen_fd);
    line.is_held = false;
    line.begun = 0;
    pthread_create(&line.thread, NULL, line_run, NULL);
    dial_by(&own_pem);
    gateway_patch = put_dial;
    gateway_start(&front, yaml_of("[http/1.1]", "auto", line.port));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&front);
    gateway_stop(&far);
    shutdown(line.listen_fd, SHUT_RDWR);
    pthread_join(line.thread, NULL);
    close(line.listen_fd);
    origin_stop(&origin);
    tls_server_unref(serve);
    tls_upstream_unref(dialled);
    dialled = NULL;
    chain_deinit(&chain);
    buffer_deinit(&own_pem);
    buffer_deinit(&other_pem);
    key_free(key);
    return 0;
}

static void an_upstream_that_chooses_http2_is_called_by_it(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 5; i++)
        assert_int_equal(ask_status(front.port, GET("/head")), 200);
    assert_int_equal(line.begun, 1);
    assert_int_equal(gateway_metric(&far, "gw_connections_active{listener=\"http\","
                                          "protocol=\"h2\"}"),
                     1);
}

/* HTTP/2 has no Upgrade: a WebSocket must get a connection of HTTP/1.1. */
static void an_upgrade_request_does_not_offer_http2_to_the_upstream(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    visitor_open(&visitor, front.port);
    write_text(visitor.fd,
               "GET /tunnel/echo HTTP/1.1\r\nHost: a.example\r\nConnection: upgrade\r\n"
               "Upgrade: websocket\r\n\r\n");
    visitor_read(&visitor, true, &answer);
    assert_int_equal(answer.status, 101);
    answer_free(&answer);
    visitor_close(&visitor);
}

static void *call_first(void *ret_status)
{
    *(int *)ret_status = ask_status(front.port, GET("/head"));
    return NULL;
}

/* The call that waits for it may go on; it must not be lent to others. */
static void a_connection_begun_by_old_rules_serves_no_more_requests(void **state)
{
    struct answer answer;
    pthread_t thread;
    int status = 0;

    (void)state;
    line.is_held = true;
    pthread_create(&thread, NULL, call_first, &status);
    eventually(line.begun == 1);
    dial_by(&other_pem);
    gateway_publish(&front, yaml_of("[http/1.1]", "auto", line.port), 2);
    line.is_held = false;
    pthread_join(thread, NULL);
    assert_int_equal(status, 200);
    ask(front.port, GET("/head"), &answer);
    assert_int_equal(answer.status, 502);
    assert_string_equal(header_of(&answer, "gw-reason"), "upstream_tls");
    answer_free(&answer);
    assert_int_equal(origin.requests, 1);
}

int main(void)
{
#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        STORY(an_upstream_that_chooses_http2_is_called_by_it),
        STORY(an_upgrade_request_does_not_offer_http2_to_the_upstream),
        STORY(a_connection_begun_by_old_rules_serves_no_more_requests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
