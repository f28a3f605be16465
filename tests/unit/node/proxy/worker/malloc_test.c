/* A warmed-up worker does not allocate. This test replaces the allocator and counts the
 * allocations of the worker's thread, including libuv's. */
#include "tests/unit/node/proxy/fixture.h"

#include "net/tls/tls_alloc_cache.h"
#include "net/tls/tls_server.h"
#include "node/proxy/worker/worker_internal.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <openssl/ssl.h>

#if !IS_SANITIZED
void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *memory, size_t size);

static _Atomic bool is_counting;
static pthread_t watched;
static _Atomic unsigned asked;

static void count(void)
{
    if (is_counting && pthread_equal(pthread_self(), watched))
        asked++;
}

void *malloc(size_t size)
{
    count();
    return __libc_malloc(size);
}

void *calloc(size_t number, size_t size)
{
    count();
    return __libc_calloc(number, size);
}

void *realloc(void *memory, size_t size)
{
    count();
    return __libc_realloc(memory, size);
}
#endif

static struct origin origin;
static struct gateway gateway;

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

static UNUSED void repeat(struct visitor *visitor, const char *request, size_t size,
                          unsigned times)
{
    struct answer answer;
    for (unsigned i = 0; i < times; i++) {
        write_all(visitor->fd, request, size);
        visitor_read(visitor, false, &answer);
        assert_int_equal(answer.status, 200);
        answer_free(&answer);
    }
}

/* What 1,000 of them on one connection ask for, after 100. */
static unsigned asks(const char *request, size_t size)
{
#if IS_SANITIZED
    (void)request, (void)size;
    skip(); /* the allocator is the sanitizer's */
    return 0;
#else
    struct visitor visitor;
    visitor_open(&visitor, gateway.port);
    repeat(&visitor, request, size, 100);
    watched = gateway.worker->thread;
    asked = 0;
    is_counting = true;
    repeat(&visitor, request, size, 1000);
    is_counting = false;
    visitor_close(&visitor);
    return asked;
#endif
}

static void a_get_asks_for_no_memory(void **state)
{
    (void)state;
    assert_int_equal(asks(GET("/size/1024"), strlen(GET("/size/1024"))), 0);
}

static void a_body_of_known_length_asks_for_none(void **state)
{
    static char request[11000];
    (void)state;
    int size = snprintf(request, sizeof request,
                        "POST /count HTTP/1.1\r\nHost: a\r\nContent-Length: 10000\r\n\r\n");
    memset(request + size, 'x', 10000);
    assert_int_equal(asks(request, (size_t)size + 10000), 0);
}

static void a_body_in_chunks_asks_for_none(void **state)
{
    static const char request[] =
        "POST /count HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
        "5\r\nhello\r\n6\r\n world\r\n0\r\n\r\n";
    (void)state;
    assert_int_equal(asks(request, sizeof request - 1), 0);
}

static void a_response_in_chunks_asks_for_none(void **state)
{
    (void)state;
    assert_int_equal(asks(GET("/chunks/5000"), strlen(GET("/chunks/5000"))), 0);
}

static void a_response_above_a_read_asks_for_none(void **state)
{
    (void)state;
    assert_int_equal(asks(GET("/size/100000"), strlen(GET("/size/100000"))), 0);
}

/* The count would be nothing as well if it did not count. */
static void a_connection_that_is_new_does_ask(void **state)
{
    (void)state;
#if IS_SANITIZED
    skip();
#else
    struct visitor visitor[8];
    watched = gateway.worker->thread;
    asked = 0;
    is_counting = true;
    for (int i = 0; i < 8; i++) {
        visitor_open(&visitor[i], gateway.port);
        repeat(&visitor[i], GET("/head"), strlen(GET("/head")), 1);
    }
    is_counting = false;
    for (int i = 0; i < 8; i++)
        visitor_close(&visitor[i]);
    assert_true(asked > 0);
#endif
}

#if !IS_SANITIZED
static struct tls_server *serve;

static void put_tls(struct runtime_config *runtime)
{
    ((struct runtime_config_listener *)(uintptr_t)runtime_config_listener_at(runtime, 0))
        ->tls = serve;
}

static void start_with_tls(struct gateway *secure)
{
    struct error err = ERROR_NONE;
    struct slice name = SLICE("a");
    struct chain chain;
    struct tls_server_certificate certificate = {.chain = &chain};
    struct tls_server_config config = {.certificates = &certificate,
                                       .certificate_count = 1};
    struct buffer pem;
    EVP_PKEY *key;
    X509 *own;

    buffer_init(&pem, 0);
    assert_int_equal(key_generate(&key, &err), GW_OK);
    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){&name, 1}, 10,
                                             time_wall_ms(), &own, &err),
                     GW_OK);
    assert_int_equal(certificate_to_pem(own, &pem, &err), GW_OK);
    assert_int_equal(chain_from_pem(buffer_slice(&pem), &chain, &err), GW_OK);
    certificate.key = key;
    assert_int_equal(tls_server_new(&config, &serve, &err), GW_OK);
    gateway_patch = put_tls;
    gateway_start(secure, plain_yaml(origin.port));
    gateway_patch = NULL;
    chain_deinit(&chain);
    buffer_deinit(&pem);
    certificate_free(own);
    key_free(key);
}
#endif

static void a_request_in_tls_asks_for_none(void **state)
{
    (void)state;
#if IS_SANITIZED
    skip();
#else
    static struct gateway secure;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    char answer[4096];

    start_with_tls(&secure);
    SSL_set_fd(ssl, dial(secure.port));
    assert_int_equal(SSL_connect(ssl), 1);
    watched = secure.worker->thread;
    asked = 0;
    for (int i = 0; i < 1100; i++) {
        is_counting = i >= 100;
        assert_true(SSL_write(ssl, GET("/size/1024"), strlen(GET("/size/1024"))) > 0);
        for (int size = 0, got; size < 1024; size += got) /* its head may come alone */
            assert_true((got = SSL_read(ssl, answer + size, 2048)) > 0);
        assert_memory_equal(answer, "HTTP/1.1 200", 12);
    }
    is_counting = false;
    close(SSL_get_fd(ssl));
    SSL_free(ssl);
    SSL_CTX_free(context);
    gateway_stop(&secure);
    tls_server_unref(serve);
    assert_int_equal(asked, 0);
#endif
}

/* Runs last, because the gateway requires authentication from here on. */
static void a_request_with_a_key_asks_for_none(void **state)
{
    static const char request[] =
        "GET /head HTTP/1.1\r\nHost: a\r\nX-Api-Key: first-key\r\n\r\n";
    char yaml[4096];
    (void)state;
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: ann}\n"
             "spec: {apiKeys: [{id: a, sha256: " /* of first-key */
             "9e24b55356ef2a121ab5fd1a3ee8a3c9191e837f3853e399a369e9044ff183f7}]}\n---\n"
             "apiVersion: gw/v1\nkind: Policy\nmetadata: {name: known}\n"
             "spec: {auth: {apiKey: {}}, authorize: {rules: [{consumers: [ann]}]}}\n---\n"
             "apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: one}\n"
             "spec: {defaults: {policies: [known]}}\n---\n%s",
             plain_yaml(origin.port));
    gateway_publish(&gateway, yaml, 2);
    assert_int_equal(asks(request, sizeof request - 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_get_asks_for_no_memory),
        cmocka_unit_test(a_body_of_known_length_asks_for_none),
        cmocka_unit_test(a_body_in_chunks_asks_for_none),
        cmocka_unit_test(a_response_in_chunks_asks_for_none),
        cmocka_unit_test(a_response_above_a_read_asks_for_none),
        cmocka_unit_test(a_connection_that_is_new_does_ask),
        cmocka_unit_test(a_request_in_tls_asks_for_none),
        cmocka_unit_test(a_request_with_a_key_asks_for_none),
    };
    tls_alloc_cache_install();
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
