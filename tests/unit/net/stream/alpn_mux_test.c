/* Connections are dispatched by their first bytes, and lose none of them. */
#include "net/stream/alpn_mux.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/net/fixture.h"

#include <openssl/ssl.h>
#include <sys/socket.h>

struct told {
    int fd, count;
    bool is_wanted;
};

static uv_loop_t uv;
static struct loop loop;
static struct alpn_mux alpn_mux;
static struct told told;

static void known(void *owner, int fd, bool is_wanted)
{
    struct told *out = owner;

    *out = (struct told){.fd = fd, .count = out->count + 1, .is_wanted = is_wanted};
}

static int setup(void **state)
{
    struct error err;

    (void)state;
    told = (struct told){.fd = -1};
    uv_loop_init(&uv);
    assert_int_equal(loop_open(&loop, &uv, &err), GW_OK);
    alpn_mux_init(&alpn_mux, &loop, TLS_RELAY, known, &told);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    alpn_mux_close(&alpn_mux);
    loop_close(&loop, NULL, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    return uv_loop_close(&uv);
}

/* What a client that offers this protocol says first. */
static size_t hello_of(const char *protocol, char *out, size_t room)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    unsigned char list[64] = {(unsigned char)strlen(protocol)};

    memcpy(list + 1, protocol, strlen(protocol));
    SSL_set_alpn_protos(ssl, list, (unsigned)strlen(protocol) + 1);
    SSL_set_connect_state(ssl);
    SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_do_handshake(ssl);
    int size = BIO_read(SSL_get_wbio(ssl), out, (int)room);
    SSL_free(ssl);
    SSL_CTX_free(context);
    assert_true(size > 100);
    return (size_t)size;
}

static void pair(int *ret_client, int *ret_server)
{
    int both[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, both), 0);
    *ret_client = both[0];
    *ret_server = both[1];
}

static void a_relay_hello_is_recognised_without_consuming_bytes(void **state)
{
    char hello[4096], back[4096];
    size_t size = hello_of(TLS_RELAY, hello, sizeof hello);
    int client, server;

    (void)state;
    pair(&client, &server);
    alpn_mux_take(&alpn_mux, server);
    assert_int_equal(told.count, 0);
    assert_int_equal(write(client, hello, 7), 7); /* in pieces */
    for (int i = 0; i < 5; i++)
        uv_run(&uv, UV_RUN_NOWAIT);
    assert_int_equal(told.count, 0);
    assert_int_equal(write(client, hello + 7, size - 7), size - 7);
    cast_until(&uv, told.count == 1);
    assert_true(told.is_wanted);
    assert_int_equal(read(told.fd, back, sizeof back), size);
    assert_memory_equal(back, hello, size);
    close(client);
    close(told.fd);
}

static void others_go_on_at_once(void **state)
{
    static const char *const protocols[] = {TLS_PEER, TLS_JOIN, "gw-relays"};
    char hello[4096];

    (void)state;
    for (int i = 0; i < 3; i++) {
        size_t size = hello_of(protocols[i], hello, sizeof hello);
        int client, server;
        pair(&client, &server);
        assert_int_equal(write(client, hello, size), size);
        alpn_mux_take(&alpn_mux, server);
        assert_int_equal(told.count, i + 1);
        assert_false(told.is_wanted);
        close(client);
        close(told.fd);
    }
}

/* Its socket stays readable for good, and the loop would turn as fast as it can. */
static void a_client_that_closes_mid_hello_is_passed_on_at_once(void **state)
{
    char hello[4096];
    int client, server;

    (void)state;
    hello_of(TLS_RELAY, hello, sizeof hello);
    pair(&client, &server);
    alpn_mux_take(&alpn_mux, server);
    assert_int_equal(write(client, hello, 7), 7);
    uv_run(&uv, UV_RUN_NOWAIT);
    assert_int_equal(told.count, 0);
    shutdown(client, SHUT_WR);
    for (int i = 0; i < 5; i++)
        uv_run(&uv, UV_RUN_NOWAIT);
    assert_int_equal(told.count, 1);
    assert_false(told.is_wanted);
    close(client);
    close(told.fd);
}

static void excess_and_non_tls_connections_are_passed_on_as_unmatched(void **state)
{
    int clients[ALPN_MUX_MAX + 2], server;

    (void)state;
    for (unsigned i = 0; i < ALPN_MUX_MAX + 1; i++) {
        pair(&clients[i], &server);
        alpn_mux_take(&alpn_mux, server);
    }
    cast_until(&uv, told.count == 1); /* there is no room for one more */
    assert_false(told.is_wanted);
    close(told.fd);
    assert_int_equal(write(clients[5], "GET / HTTP/1.1\r\n", 16), 16);
    cast_until(&uv, told.count == 2);
    assert_false(told.is_wanted);
    close(told.fd);
    for (unsigned i = 0; i < ALPN_MUX_MAX + 1; i++)
        close(clients[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_relay_hello_is_recognised_without_consuming_bytes,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(others_go_on_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_client_that_closes_mid_hello_is_passed_on_at_once,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            excess_and_non_tls_connections_are_passed_on_as_unmatched, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
