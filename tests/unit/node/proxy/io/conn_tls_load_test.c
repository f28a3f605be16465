/* Handshakes in memory that wait for their certificate, and the cache that they fill. */
#include "node/proxy/io/conn_tls_load.h"

#include "tests/unit/net/tls/credentials.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>

#define NAMES       20u
#define CACHE_LIMIT 5u

struct handshake {
    struct conn_tls_waiter waiter;
    SSL *client, *server;
    unsigned resumptions;
};

static struct conn_tls_loader loader;
static struct tls_server *server;
static SSL_CTX *client_context;
static uint64_t loads_before;
static uv_loop_t loop;

static void on_loaded(struct conn_tls_waiter *waiter)
{
    container_of(waiter, struct handshake, waiter)->resumptions++;
}

static int set_up(void **state)
{
    struct tls_credential *credentials[NAMES];
    EVP_PKEY *key = EVP_EC_gen("P-256");
    struct error err = ERROR_NONE;
    char host[32];

    (void)state;
    tls_credential_limit_cache(CACHE_LIMIT);
    for (unsigned i = 0; i < NAMES; i++) {
        snprintf(host, sizeof host, "h%u.example", i);
        credentials[i] = credential_of(key, host, NULL, 0);
    }
    assert_int_equal(tls_server_derive(NULL, &(struct tls_server_config){0}, credentials,
                                       NAMES, &server, &err),
                     GW_OK);
    for (unsigned i = 0; i < NAMES; i++)
        tls_credential_unref(credentials[i]);
    key_free(key);
    client_context = SSL_CTX_new(TLS_client_method());
    uv_loop_init(&loop);
    conn_tls_loader_init(&loader, &loop, on_loaded);
    loads_before = tls_credential_counts().loads;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    uv_run(&loop, UV_RUN_DEFAULT);
    conn_tls_loader_deinit(&loader);
    assert_int_equal(uv_loop_close(&loop), 0);
    tls_server_unref(server);
    SSL_CTX_free(client_context);
    assert_int_equal(tls_credential_counts().cached, 0);
    tls_credential_limit_cache(TLS_CREDENTIAL_CACHE_DEFAULT);
    return 0;
}

static uint64_t loads(void)
{
    return tls_credential_counts().loads - loads_before;
}

/* Sends the ClientHello. Returns whether the handshake then waits. */
static bool begin(struct handshake *handshake, unsigned name)
{
    BIO *near, *far;
    char host[32];

    snprintf(host, sizeof host, "h%u.example", name);
    *handshake = (struct handshake){.client = SSL_new(client_context),
                                    .server = tls_server_session(server)};
    BIO_new_bio_pair(&near, 0, &far, 0);
    SSL_set_bio(handshake->client, near, near);
    SSL_set_bio(handshake->server, far, far);
    SSL_set_tlsext_host_name(handshake->client, host);
    SSL_connect(handshake->client);
    if (SSL_get_error(handshake->server, SSL_accept(handshake->server)) !=
        SSL_ERROR_WANT_CLIENT_HELLO_CB)
        return false;
    assert_true(conn_tls_loader_wait(&loader, &handshake->waiter, handshake->server));
    return true;
}

static void disconnect(struct handshake *handshake)
{
    conn_tls_loader_cancel(&loader, &handshake->waiter);
    SSL_free(handshake->client);
    SSL_free(handshake->server);
}

/* Completes the handshake, which must present the certificate of the requested name. */
static void finish(struct handshake *handshake)
{
    for (unsigned flight = 0; flight < 3; flight++) {
        SSL_accept(handshake->server);
        SSL_connect(handshake->client);
    }
    assert_true(SSL_is_init_finished(handshake->server));
    assert_true(certificate_has_name(SSL_get0_peer_certificate(handshake->client),
                                     slice_from_string(SSL_get_servername(
                                         handshake->server, TLSEXT_NAMETYPE_host_name))));
    disconnect(handshake);
}

/* Returns whether the handshake had to wait. */
static bool visit(unsigned name)
{
    struct handshake handshake;
    const bool waits = begin(&handshake, name);

    uv_run(&loop, UV_RUN_DEFAULT);
    finish(&handshake);
    return waits;
}

static void many_handshakes_for_one_name_load_it_once(void **state)
{
    struct handshake handshakes[40];

    (void)state;
    unsigned waiting = 0;
    for (unsigned i = 0; i < 40; i++)
        waiting += begin(&handshakes[i], 1);
    assert_int_not_equal(waiting, 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    for (unsigned i = 0; i < 40; i++) {
        waiting -= handshakes[i].resumptions;
        finish(&handshakes[i]);
    }
    assert_int_equal(waiting, 0);
    assert_int_equal(loads(), 1);
    assert_false(visit(1));
}

static void a_client_may_disconnect_during_a_load(void **state)
{
    struct handshake running, queued, remaining;

    (void)state;
    assert_true(begin(&running, 1) && begin(&queued, 2) && begin(&remaining, 3));
    disconnect(&running);
    disconnect(&queued);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(running.resumptions + queued.resumptions, 0);
    finish(&remaining);
    assert_int_equal(loads(), 2);
}

static void a_scan_of_cold_names_neither_delays_nor_evicts_a_name_in_use(void **state)
{
    struct handshake scan[NAMES], warm;

    (void)state;
    assert_true(visit(1));
    assert_false(visit(1));
    for (unsigned i = 2; i < NAMES; i++)
        assert_true(begin(&scan[i], i));
    assert_false(begin(&warm, 1));
    finish(&warm);
    uv_run(&loop, UV_RUN_DEFAULT);
    for (unsigned i = 2; i < NAMES; i++)
        finish(&scan[i]); /* most of them were evicted meanwhile */
    assert_int_equal(tls_credential_counts().cached, CACHE_LIMIT);
    assert_false(visit(1));
    assert_false(visit(0)); /* the default certificate */
    assert_true(visit(2));
}

static void a_full_queue_rejects_a_handshake(void **state)
{
    struct conn_tls_waiter *waiters = calloc(CONN_TLS_LOAD_QUEUE_MAX, sizeof *waiters);
    struct handshake first;

    (void)state;
    assert_true(begin(&first, 1));
    for (unsigned i = 1; i < CONN_TLS_LOAD_QUEUE_MAX; i++)
        assert_true(conn_tls_loader_wait(&loader, &waiters[i], first.server));
    assert_false(conn_tls_loader_wait(&loader, &waiters[0], first.server));
    for (unsigned i = 0; i < CONN_TLS_LOAD_QUEUE_MAX; i++)
        conn_tls_loader_cancel(&loader, &waiters[i]);
    free(waiters);
    uv_run(&loop, UV_RUN_DEFAULT);
    finish(&first);
    assert_true(visit(2));
}

#define POOL_THREADS 4u

static uv_sem_t pool_release;

static void hold_thread(uv_work_t *work)
{
    (void)work;
    uv_sem_wait(&pool_release);
}

static void on_deadline(uv_timer_t *timer)
{
    (void)timer;
}

static void a_load_does_not_wait_for_the_thread_pool(void **state)
{
    static uv_work_t works[POOL_THREADS];
    struct handshake handshake;
    uv_timer_t deadline;

    (void)state;
    uv_sem_init(&pool_release, 0);
    for (unsigned i = 0; i < POOL_THREADS; i++)
        uv_queue_work(&loop, &works[i], hold_thread, NULL);
    uv_timer_init(&loop, &deadline);
    uv_timer_start(&deadline, on_deadline, 20000, 0);
    const bool waits = begin(&handshake, 1);
    while (handshake.resumptions == 0 && uv_is_active((uv_handle_t *)&deadline))
        uv_run(&loop, UV_RUN_ONCE);
    const unsigned resumptions = handshake.resumptions;
    uv_close((uv_handle_t *)&deadline, NULL);
    for (unsigned i = 0; i < POOL_THREADS; i++)
        uv_sem_post(&pool_release);
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_sem_destroy(&pool_release);
    finish(&handshake);
    assert_true(waits);
    assert_int_equal(resumptions, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_load_does_not_wait_for_the_thread_pool, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(many_handshakes_for_one_name_load_it_once, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_client_may_disconnect_during_a_load, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            a_scan_of_cold_names_neither_delays_nor_evicts_a_name_in_use, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(a_full_queue_rejects_a_handshake, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
