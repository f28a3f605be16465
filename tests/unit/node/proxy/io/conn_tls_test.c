/* TLS connections: two on one loop, or one against a peer whose bytes the test moves
 * itself. */
#include "node/proxy/io/conn_tls.h"

#include "pki/certificate.h"
#include "pki/key.h"
#include "tests/unit/net/tls/credentials.h"
#include "tests/unit/node/proxy/backend.h"
#include "tests/unit/node/proxy/visitor.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <signal.h>

static uv_loop_t loop;
static uv_prepare_t prepare;
static struct buffer_pool blocks;
static struct conn_tls_state io;
static struct io_batch flows;
static SSL_CTX *server_context, *client_context;
static X509 *server_certificate;
static int listen_fd;

/* One side, and what has happened to it. */
struct end {
    struct conn conn;
    char *data;
    size_t size, capacity, largest;
    int error; /* of a read */
    int secured, connected, drained, closed, reads;
    int secured_error, connected_error;
    bool pauses; /* with its first data */
    bool closes; /* with its first data */
};

static struct end server, client;

static struct end *end_of(struct conn *conn)
{
    return container_of(conn, struct end, conn);
}

static void on_read(struct conn *conn, struct slice data, int error)
{
    struct end *end = end_of(conn);
    assert_true(conn->is_open);
    if (error != 0) {
        assert_int_equal(end->error, 0);
        end->error = error;
        return;
    }
    assert_true(data.size > 0);
    assert_true(conn->is_reading);
    end->reads++;
    if (data.size > end->largest)
        end->largest = data.size;
    if (end->size + data.size > end->capacity) {
        end->capacity = 2 * (end->size + data.size);
        end->data = realloc(end->data, end->capacity);
    }
    memcpy(end->data + end->size, data.data, data.size);
    end->size += data.size;
    if (end->pauses)
        conn_pause(conn);
    end->pauses = false;
    if (end->closes)
        conn_close(conn);
}

static void on_drained(struct conn *conn, int error)
{
    (void)error;
    end_of(conn)->drained++;
}

static void on_connected(struct conn *conn, int error)
{
    end_of(conn)->connected++;
    end_of(conn)->connected_error = error;
}

static void on_secured(struct conn *conn, int error)
{
    end_of(conn)->secured++;
    end_of(conn)->secured_error = error;
}

static void on_closed(struct conn *conn)
{
    end_of(conn)->closed++;
}

static const struct conn_events events = {.read = on_read,
                                          .drained = on_drained,
                                          .connected = on_connected,
                                          .secured = on_secured,
                                          .closed = on_closed};

static void on_prepare(uv_prepare_t *handle)
{
    (void)handle;
    conn_tls_state_run(&io);
}

static void turn(void)
{
    uv_run(&loop, UV_RUN_NOWAIT);
}

#define until(condition)                                           \
    do {                                                           \
        uint64_t until_ms_ = time_monotonic_ms() + 1000u * WAIT_S; \
        while (!(condition) && time_monotonic_ms() < until_ms_)    \
            turn();                                                \
        assert_true(condition);                                    \
    } while (0)

static void turns(unsigned count)
{
    while (count-- > 0) {
        turn();
        usleep(200);
    }
}

static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_size,
                           const unsigned char *in, unsigned in_size, void *owner)
{
    static const unsigned char ours[] = "\x08http/1.1\x02h2";
    union {
        const unsigned char **in;
        unsigned char **out;
    } chosen = {out};
    (void)ssl, (void)owner;
    return SSL_select_next_proto(chosen.out, out_size, ours, sizeof ours - 1, in,
                                 in_size) == OPENSSL_NPN_NEGOTIATED
               ? SSL_TLSEXT_ERR_OK
               : SSL_TLSEXT_ERR_NOACK;
}

static int set_up_all(void **state)
{
    struct error err = ERROR_NONE;
    EVP_PKEY *key;
    struct slice name = SLICE("a.example");
    (void)state;
    signal(SIGPIPE, SIG_IGN);
    assert_int_equal(key_generate(&key, &err), GW_OK);
    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){&name, 1}, 10,
                                             time_wall_ms(), &server_certificate, &err),
                     GW_OK);
    server_context = SSL_CTX_new(TLS_server_method());
    SSL_CTX_use_certificate(server_context, server_certificate);
    SSL_CTX_use_PrivateKey(server_context, key);
    SSL_CTX_set_alpn_select_cb(server_context, choose_protocol, NULL);
    SSL_CTX_set_session_id_context(server_context, (const unsigned char *)"t", 1);
    client_context = SSL_CTX_new(TLS_client_method());
    X509_STORE_add_cert(SSL_CTX_get_cert_store(client_context), server_certificate);
    SSL_CTX_set_verify(client_context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_alpn_protos(client_context, (const unsigned char *)"\x08http/1.1", 9);
    key_free(key);
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &listen_fd, &err), GW_OK);
    fcntl(listen_fd, F_SETFL, 0);
    return 0;
}

static int tear_down_all(void **state)
{
    (void)state;
    close(listen_fd);
    SSL_CTX_free(server_context);
    SSL_CTX_free(client_context);
    certificate_free(server_certificate);
    return 0;
}

static int set_up(void **state)
{
    (void)state;
    uv_loop_init(&loop);
    uv_prepare_init(&loop, &prepare);
    uv_prepare_start(&prepare, on_prepare);
    buffer_pool_init(&blocks);
    assert_true(io_batch_init(&flows, &blocks, NULL, backend_ring()));
    assert_int_equal(io_batch_open(&flows, &loop), 0);
    assert_true(conn_tls_state_init(&io, &loop));
    server = client = (struct end){0};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    struct end *ends[] = {&server, &client};
    for (unsigned i = 0; i < 2; i++) {
        if (ends[i]->conn.events != NULL) {
            conn_close(&ends[i]->conn);
            until(ends[i]->closed == 1);
        }
        free(ends[i]->data);
    }
    io_batch_close(&flows);
    uv_close((uv_handle_t *)&prepare, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    conn_tls_state_deinit(&io);
    assert_int_equal(blocks.used_bytes, 0);
    io_batch_deinit(&flows);
    buffer_pool_deinit(&blocks);
    assert_int_equal(ERR_peek_error(), 0); /* no error is left for the next connection */
    return 0;
}

static void open_end(struct end *end)
{
    conn_init(&end->conn, &flows, &events);
}

/* A flow of the server for the connection that waits. */
static void accept_server(void)
{
    int fd = accept4(listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    assert_true(fd >= 0);
    open_end(&server);
    assert_true(conn_secure_server(&server.conn, &io, SSL_new(server_context)));
    conn_adopt(&server.conn, fd);
    assert_true(conn_read(&server.conn));
}

static void connect_client(SSL_SESSION *session)
{
    struct address address;
    struct error err;
    char text[32];
    snprintf(text, sizeof text, "127.0.0.1:%u", port_of(listen_fd));
    assert_int_equal(address_parse(slice_from_string(text), &address, &err), GW_OK);
    SSL *ssl = SSL_new(client_context);
    SSL_set_tlsext_host_name(ssl, "a.example");
    assert_int_equal(SSL_set1_host(ssl, "a.example"), 1);
    if (session != NULL)
        assert_int_equal(SSL_set_session(ssl, session), 1);
    open_end(&client);
    assert_true(conn_secure_client(&client.conn, &io, ssl));
    assert_true(conn_connect(&client.conn, &address));
}

static void open_both(void)
{
    connect_client(NULL);
    accept_server();
    until(server.secured == 1 && client.connected == 1);
    assert_int_equal(server.secured_error, 0);
    assert_int_equal(client.connected_error, 0);
    conn_read(&client.conn);
}

static enum conn_result send_text(struct end *end, const char *text)
{
    uv_buf_t buf = conn_buf(slice_from_string(text));
    return conn_send(&end->conn, &buf, 1, NULL);
}

static bool has_text(const struct end *end, const char *text)
{
    return slice_equal(slice_of(end->data, end->size), slice_from_string(text));
}

/* ---- a peer by hand ---- */

struct peer {
    int fd;
    SSL *ssl;
    BIO *in, *out;
};

static void peer_open(struct peer *peer, int version)
{
    peer->fd = dial(port_of(listen_fd));
    assert_true(peer->fd >= 0);
    peer->ssl = SSL_new(client_context);
    SSL_set_max_proto_version(peer->ssl, version);
    peer->in = BIO_new(BIO_s_mem());
    peer->out = BIO_new(BIO_s_mem());
    SSL_set_bio(peer->ssl, peer->in, peer->out);
    SSL_set_connect_state(peer->ssl);
    SSL_set_verify(peer->ssl, SSL_VERIFY_NONE, NULL);
}

static void peer_close(struct peer *peer)
{
    close(peer->fd);
    SSL_free(peer->ssl);
    ERR_clear_error();
}

/* Sends what waits, in pieces of so many bytes. */
static void peer_flush(struct peer *peer, size_t piece)
{
    char bytes[70000];
    int size;
    while ((size = BIO_read(peer->out, bytes,
                            (int)(piece < sizeof bytes ? piece : sizeof bytes))) > 0) {
        write_all(peer->fd, bytes, (size_t)size);
        if (piece < 1000)
            turn();
    }
}

static void peer_fill(struct peer *peer)
{
    char bytes[70000];
    ssize_t size;
    while ((size = recv(peer->fd, bytes, sizeof bytes, MSG_DONTWAIT)) > 0)
        BIO_write(peer->in, bytes, (int)size);
}

static void peer_shake(struct peer *peer, size_t piece)
{
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while ((SSL_do_handshake(peer->ssl) != 1 || server.secured == 0) &&
           time_monotonic_ms() < until_ms) {
        peer_flush(peer, piece);
        turn();
        peer_fill(peer);
    }
    peer_flush(peer, piece);
    assert_int_equal(server.secured, 1);
    assert_int_equal(server.secured_error, 0);
}

/* ---- the tests ---- */

static void both_sides_see_plaintext_only(void **state)
{
    (void)state;
    open_both();
    assert_int_equal(send_text(&client, "ask"), CONN_SENT);
    until(server.size == 3);
    assert_true(has_text(&server, "ask"));
    assert_int_equal(send_text(&server, "answer"), CONN_SENT);
    until(client.size == 6);
    assert_true(has_text(&client, "answer"));
    assert_int_equal(server.reads, 1);
    assert_int_equal(blocks.allocated, 0);
}

/* Leaves the server's handshake waiting for a certificate. The loop has not run since. */
static void pause_for_certificate(struct peer *peer)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    struct tls_credential *credentials[] = {credential_of(key, "default.example", NULL, 0),
                                            credential_of(key, "cold.example", NULL, 0)};
    struct tls_server *listener = NULL;
    struct error err = ERROR_NONE;
    char hello[4096];

    assert_int_equal(tls_server_derive(NULL, &(struct tls_server_config){0}, credentials, 2,
                                       &listener, &err),
                     GW_OK);
    peer_open(peer, TLS1_3_VERSION);
    open_end(&server);
    assert_true(conn_secure_server(&server.conn, &io, tls_server_session(listener)));
    conn_adopt(&server.conn, accept4(listen_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC));
    assert_true(conn_read(&server.conn));
    tls_server_unref(listener);
    tls_credential_unref(credentials[0]);
    tls_credential_unref(credentials[1]);
    key_free(key);
    SSL_set_tlsext_host_name(peer->ssl, "cold.example");
    SSL_do_handshake(peer->ssl);
    const int size = BIO_read(peer->out, hello, sizeof hello);
    conn_tls_received(&server.conn, slice_of(hello, (size_t)size), 0);
    assert_int_equal(io.loader.queue_count, 1);
}

static void input_during_the_load_of_a_certificate_is_kept(void **state)
{
    const char change_cipher_spec[] = {20, 3, 3, 0, 1, 1};
    struct peer peer;

    (void)state;
    pause_for_certificate(&peer);
    conn_tls_received(&server.conn, slice_of(change_cipher_spec, 3), 0);
    write_all(peer.fd, change_cipher_spec + 3, 3);
    peer_shake(&peer, 4096);
    assert_true(conn_tls_covers(&server.conn, SLICE("cold.example")));
    peer_close(&peer);
}

static void a_connection_may_close_during_the_load_of_a_certificate(void **state)
{
    struct peer peer;

    (void)state;
    pause_for_certificate(&peer);
    conn_tls_received(&server.conn, SLICE("held"), 0);
    conn_close(&server.conn);
    until(server.closed == 1 && !io.loader.is_running);
    assert_int_equal(server.secured, 0);
    assert_int_equal(io.loader.queue_count, 0);
    assert_int_equal(io.used_bytes, 0);
    peer_close(&peer);
}

static void what_was_agreed_on_is_known(void **state)
{
    (void)state;
    open_both();
    assert_true(conn_is_secure(&server.conn));
    assert_true(slice_equal(conn_tls_version(&server.conn), SLICE("TLSv1.3")));
    assert_true(slice_equal(conn_tls_protocol(&server.conn), SLICE("http/1.1")));
    assert_true(slice_equal(conn_tls_protocol(&client.conn), SLICE("http/1.1")));
    assert_true(slice_equal(conn_tls_server_name(&server.conn), SLICE("a.example")));
    assert_true(conn_tls_cipher(&server.conn).size > 0);
    assert_false(conn_tls_is_resumed(&server.conn));
    assert_null(conn_tls_peer(&server.conn));
    assert_non_null(conn_tls_peer(&client.conn));
    assert_true(conn_tls_covers(&server.conn, SLICE("A.example")));
    assert_false(conn_tls_covers(&server.conn, SLICE("b.example")));
    assert_false(conn_tls_covers(&server.conn, SLICE("[::1]")));
}

static void many_pieces_become_one_record(void **state)
{
    (void)state;
    struct slice parts[3] = {SLICE("head "), SLICE("chunk "), SLICE("tail")};
    uv_buf_t bufs[3];
    size_t sent = 0;
    open_both();
    for (unsigned i = 0; i < 3; i++)
        bufs[i] = conn_buf(parts[i]);
    assert_int_equal(conn_send(&server.conn, bufs, 3, &sent), CONN_SENT);
    assert_int_equal(sent, 15);
    until(client.size == 15);
    assert_true(has_text(&client, "head chunk tail"));
    assert_int_equal(client.reads, 1);
}

/* Sends and takes `size` bytes, mixed pieces, minding back-pressure. */
static void send_much(struct end *from, struct end *to, size_t size)
{
    static char bytes[200000];
    size_t sent = 0;
    unsigned queued = 0;
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (char)(i * 7 + i / 251);
    while (sent < size) {
        size_t small = 100 + sent % 77, large = 60000;
        if (size - sent < small + large) {
            small = size - sent;
            large = 0;
        }
        if (small > sizeof bytes)
            small = sizeof bytes;
        uv_buf_t bufs[2] = {uv_buf_init(bytes, (unsigned)small),
                            uv_buf_init(bytes + small, (unsigned)large)};
        enum conn_result result = conn_send(&from->conn, bufs, large == 0 ? 1 : 2, NULL);
        assert_int_not_equal(result, CONN_FAILED);
        sent += small + large;
        if (result == CONN_QUEUED) {
            int before = from->drained;
            queued++;
            assert_true(conn_queued_bytes(&from->conn) > 0);
            until(from->drained > before);
            assert_false(conn_is_writing(&from->conn));
        }
    }
    until(to->size == size);
    assert_true(size < 4000000 || queued > 0);
    size_t at = 0;
    while (at < size) {
        size_t small = 100 + at % 77, large = 60000;
        if (size - at < small + large) {
            small = size - at;
            large = 0;
        }
        assert_memory_equal(to->data + at, bytes, small + large);
        at += small + large;
    }
}

static void large_bodies_go_both_ways_under_back_pressure(void **state)
{
    (void)state;
    open_both();
    send_much(&server, &client, 8000000);
    send_much(&client, &server, 8000000);
    assert_true(server.largest <= CONN_TLS_READ_BYTES + ((size_t)16 << 10));
}

static void records_may_come_byte_by_byte(void **state)
{
    (void)state;
    struct peer peer;
    peer_open(&peer, TLS1_3_VERSION);
    accept_server();
    peer_shake(&peer, 1);
    SSL_write(peer.ssl, "slow", 4);
    peer_flush(&peer, 1);
    until(server.size == 4);
    assert_int_equal(server.reads, 1);
    peer_close(&peer);
}

static void a_read_of_many_records_is_one_event(void **state)
{
    (void)state;
    struct peer peer;
    peer_open(&peer, TLS1_2_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    for (unsigned i = 0; i < 50; i++)
        SSL_write(peer.ssl, "piece", 5);
    peer_flush(&peer, 100000);
    until(server.size == 250);
    assert_int_equal(server.reads, 1);
    peer_close(&peer);
}

static void close_notify_reads_as_the_end(void **state)
{
    (void)state;
    open_both();
    send_text(&client, "last");
    conn_shutdown(&client.conn);
    assert_int_equal(send_text(&client, "more"), CONN_FAILED);
    until(server.error != 0);
    assert_int_equal(server.error, UV_EOF);
    assert_true(has_text(&server, "last"));
    /* Half a close: the other side may go on. */
    assert_int_equal(send_text(&server, "still"), CONN_SENT);
    until(client.size == 5);
    conn_shutdown(&server.conn);
    until(client.error == UV_EOF);
}

static void eof_is_not_delivered_while_reading_is_paused(void **state)
{
    (void)state;
    struct peer peer;
    peer_open(&peer, TLS1_3_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    server.pauses = true;
    SSL_write(peer.ssl, "data", 4);
    SSL_shutdown(peer.ssl);
    peer_flush(&peer, 100000); /* TCP stays open */
    until(server.size == 4);
    turns(5);
    assert_int_equal(server.error, 0);
    conn_read(&server.conn);
    assert_int_equal(server.error, 0); /* not inside of the call */
    until(server.error == UV_EOF);
    peer_close(&peer);
}

static void a_cut_connection_is_an_error(void **state)
{
    (void)state;
    struct peer peer;
    peer_open(&peer, TLS1_3_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    SSL_write(peer.ssl, "half an ans", 11);
    peer_flush(&peer, 100000);
    shutdown(peer.fd, SHUT_WR);
    until(server.error != 0);
    assert_int_equal(server.error, UV_ECONNRESET);
    assert_int_equal(server.size, 11);
    peer_close(&peer);
}

static void a_large_write_that_fails_leaves_the_rest_to_be_read(void **state)
{
    (void)state;
    static char bytes[128 << 10]; /* as HTTP/2 to an upstream writes at once */
    uv_buf_t buf = uv_buf_init(bytes, sizeof bytes);
    open_both();
    send_text(&server, "no");
    conn_reset(&server.conn);
    while (conn_send(&client.conn, &buf, 1, NULL) == CONN_SENT)
        continue;
    until(client.error != 0);
    assert_true(has_text(&client, "no"));
}

static void damaged_records_are_an_error(void **state)
{
    (void)state;
    struct peer peer;
    peer_open(&peer, TLS1_3_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    write_all(peer.fd, "\x17\x03\x03\x00\x20................................", 37);
    until(server.error != 0);
    assert_int_equal(server.error, UV_EPROTO);
    assert_int_equal(send_text(&server, "no"), CONN_FAILED);
    peer_close(&peer);
}

static void closing_says_goodbye(void **state)
{
    (void)state;
    struct peer peer;
    char byte;
    peer_open(&peer, TLS1_3_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    conn_close(&server.conn);
    until(server.closed == 1);
    peer_fill(&peer);
    assert_true(SSL_read(peer.ssl, &byte, 1) <= 0);
    assert_int_equal(SSL_get_shutdown(peer.ssl) & SSL_RECEIVED_SHUTDOWN,
                     SSL_RECEIVED_SHUTDOWN);
    peer_close(&peer);
}

static void a_reset_says_nothing(void **state)
{
    (void)state;
    struct peer peer;
    char byte;
    peer_open(&peer, TLS1_3_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    peer_fill(&peer);
    conn_reset(&server.conn);
    until(server.closed == 1);
    assert_int_equal(recv(peer.fd, &byte, 1, 0), -1);
    assert_int_equal(errno, ECONNRESET);
    peer_close(&peer);
}

static void it_may_be_closed_while_it_reads(void **state)
{
    (void)state;
    open_both();
    server.closes = true;
    send_text(&client, "go");
    conn_shutdown(&client.conn);
    until(server.closed == 1);
    assert_int_equal(server.error, 0);
    until(client.error != 0);
}

static void renegotiation_is_refused(void **state)
{
    (void)state;
    struct peer peer;
    char byte;
    peer_open(&peer, TLS1_2_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    assert_int_equal(SSL_renegotiate(peer.ssl), 1);
    SSL_do_handshake(peer.ssl);
    peer_flush(&peer, 100000);
    for (unsigned i = 0; i < 20; i++) {
        turns(1);
        peer_fill(&peer);
        SSL_read(peer.ssl, &byte, 1);
    }
    ERR_clear_error();
    /* No second handshake began; the connection is as good as before, or gone. */
    assert_int_equal(server.secured, 1);
    assert_int_equal(server.size, 0);
    assert_true(server.error == 0 || server.error == UV_EPROTO);
    peer_close(&peer);
}

/* Connects `client` to an upstream that the test drives. */
static void upstream_open(struct peer *peer, int version, bool is_h2)
{
    connect_client(NULL);
    SSL_set_post_handshake_auth(client.conn.tls->ssl, 1);
    if (is_h2)
        SSL_set_alpn_protos(client.conn.tls->ssl, (const unsigned char *)"\x02h2", 3);
    peer->fd = accept(listen_fd, NULL, NULL);
    peer->ssl = SSL_new(server_context);
    peer->in = BIO_new(BIO_s_mem());
    peer->out = BIO_new(BIO_s_mem());
    SSL_set_bio(peer->ssl, peer->in, peer->out);
    SSL_set_max_proto_version(peer->ssl, version);
    SSL_set_accept_state(peer->ssl);
    until((peer_fill(peer), SSL_do_handshake(peer->ssl), peer_flush(peer, 100000),
           client.connected == 1 && SSL_is_init_finished(peer->ssl)));
    assert_int_equal(client.connected_error, 0);
}

static void upstream_ask_certificate(struct peer *peer)
{
    SSL_set_verify(peer->ssl, SSL_VERIFY_PEER, NULL);
    assert_int_equal(SSL_version(peer->ssl) == TLS1_3_VERSION
                         ? SSL_verify_client_post_handshake(peer->ssl)
                         : SSL_renegotiate(peer->ssl),
                     1);
    SSL_do_handshake(peer->ssl);
    peer_flush(peer, 100000);
}

/* Returns the result of SSL_read(). */
static int upstream_step(struct peer *peer)
{
    char bytes[16];

    peer_fill(peer);
    const int size = SSL_read(peer->ssl, bytes, sizeof bytes);
    peer_flush(peer, 100000);
    return size;
}

static void data_sent_during_an_upstream_renegotiation_arrives(void **state)
{
    struct peer peer;
    (void)state;

    upstream_open(&peer, TLS1_2_VERSION, false);
    for (unsigned i = 0; i < 6; i++) {
        upstream_ask_certificate(&peer);
        until(SSL_in_init(client.conn.tls->ssl));
        assert_int_equal(send_text(&client, "one"), CONN_SENT);
        assert_int_equal(send_text(&client, "two"), CONN_SENT);
        int size = 0;
        until(size > 0 || (size = upstream_step(&peer)) > 0);
        assert_int_equal(size, 6);
    }
    assert_int_equal(client.error, 0);
    peer_close(&peer);
}

static void endless_upstream_renegotiation_ends_the_connection(void **state)
{
    struct peer peer;
    unsigned count = 0;
    (void)state;

    upstream_open(&peer, TLS1_2_VERSION, false);
    for (; client.error == 0 && count < 10; count++) {
        upstream_ask_certificate(&peer);
        until(client.error != 0 || SSL_in_init(client.conn.tls->ssl));
        until((upstream_step(&peer),
               client.error != 0 || !SSL_in_init(client.conn.tls->ssl)));
    }
    assert_int_equal(count, 5);
    assert_false(conn_tls_is_refused(&client.conn));
    peer_close(&peer);
}

static void an_http1_upstream_may_ask_for_a_certificate_later(void **state)
{
    struct peer peer;
    (void)state;

    upstream_open(&peer, TLS1_3_VERSION, false);
    upstream_ask_certificate(&peer);
    SSL_write(peer.ssl, "ok", 2);
    peer_flush(&peer, 100000);
    until(has_text(&client, "ok"));
    assert_int_equal(client.error, 0);
    peer_close(&peer);
}

static void an_http2_upstream_may_not_ask_for_a_certificate_later(void **state)
{
    struct peer peer;
    (void)state;

    upstream_open(&peer, TLS1_3_VERSION, true);
    upstream_ask_certificate(&peer);
    until(client.error == UV_EPROTO);
    peer_close(&peer);
}

static void keys_may_be_updated(void **state)
{
    (void)state;
    struct peer peer;
    char bytes[8];
    peer_open(&peer, TLS1_3_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(SSL_key_update(peer.ssl, SSL_KEY_UPDATE_REQUESTED), 1);
        SSL_write(peer.ssl, "key", 3);
        peer_flush(&peer, 100000);
        until(server.size == 3 * (i + 1));
        assert_int_equal(send_text(&server, "new"), CONN_SENT);
        turn();
        int got = 0;
        for (unsigned tries = 0; got <= 0 && tries < 1000; tries++) {
            peer_fill(&peer);
            got = SSL_read(peer.ssl, bytes, sizeof bytes);
            usleep(100);
        }
        assert_int_equal(got, 3);
    }
    ERR_clear_error();
    peer_close(&peer);
}

static void sessions_are_resumed(void **state)
{
    (void)state;
    open_both();
    send_text(&server, "x"); /* the tickets come before it */
    until(client.size == 1);
    SSL_SESSION *session = conn_tls_session(&client.conn);
    assert_non_null(session);
    conn_close(&client.conn);
    conn_close(&server.conn);
    until(client.closed == 1 && server.closed == 1);
    free(client.data);
    free(server.data);
    client = server = (struct end){0};
    connect_client(session);
    SSL_SESSION_free(session);
    accept_server();
    until(server.secured == 1 && client.connected == 1);
    assert_true(conn_tls_is_resumed(&server.conn));
    assert_true(conn_tls_is_resumed(&client.conn));
    assert_true(conn_tls_covers(&server.conn, SLICE("a.example")));
}

static void a_wrong_name_fails_the_handshake(void **state)
{
    (void)state;
    connect_client(NULL);
    SSL_set1_host(client.conn.tls->ssl, "b.example");
    accept_server();
    until(client.connected == 1);
    assert_int_equal(client.connected_error, UV_EPROTO);
    assert_true(conn_tls_has_begun(&client.conn));
    assert_true(slice_equal(conn_tls_failure(&client.conn), SLICE("hostname mismatch")));
    until(server.error != 0 || server.secured_error != 0); /* the alert came */
}

static void plain_text_fails_the_handshake(void **state)
{
    (void)state;
    int fd = dial(port_of(listen_fd));
    accept_server();
    write_text(fd, "GET / HTTP/1.1\r\nHost: a.example\r\n\r\n");
    until(server.secured == 1);
    assert_int_equal(server.secured_error, UV_EPROTO);
    assert_int_equal(server.size, 0);
    assert_true(slice_equal(conn_tls_failure(&server.conn), SLICE("http request")));
    close(fd);
}

static void a_peer_that_leaves_fails_the_handshake(void **state)
{
    (void)state;
    int fd = dial(port_of(listen_fd));
    accept_server();
    close(fd);
    until(server.secured == 1);
    assert_int_equal(server.secured_error, UV_ECONNRESET);
    assert_int_equal(send_text(&server, "no"), CONN_FAILED);
}

static void the_end_is_said_behind_what_is_queued(void **state)
{
    (void)state;
    static char bytes[60000];
    open_both();
    conn_pause(&client.conn);
    uv_buf_t buf = uv_buf_init(bytes, sizeof bytes);
    size_t sent = 0;
    while (conn_send(&server.conn, &buf, 1, NULL) == CONN_SENT)
        sent += sizeof bytes;
    sent += sizeof bytes;
    conn_read(&client.conn);
    until(server.drained == 1);
    conn_shutdown(&server.conn);
    until(client.error != 0);
    assert_int_equal(client.error, UV_EOF);
    assert_int_equal(client.size, sent);
}

static void an_end_that_had_to_wait_is_told_as_drained(void **state)
{
    (void)state;
    static char bytes[60000];
    struct peer peer;
    peer_open(&peer, TLS1_3_VERSION);
    accept_server();
    peer_shake(&peer, 100000);
    while (send(server.conn.fd, bytes, sizeof bytes, 0) > 0) /* past TLS, to the brim */
        continue;
    conn_shutdown(&server.conn);
    const bool waits = conn_is_writing(&server.conn); /* unless room was made just then */
    while (recv(peer.fd, bytes, sizeof bytes, MSG_DONTWAIT) != 0)
        turn();
    assert_int_equal(server.drained, waits);
    peer_close(&peer);
}

static void an_idle_connection_holds_no_block(void **state)
{
    (void)state;
    open_both();
    for (unsigned i = 0; i < 20; i++) {
        size_t before = server.size;
        send_text(&client, "again");
        until(server.size == before + 5);
        before = client.size;
        send_text(&server, "and again");
        until(client.size == before + 9);
    }
    assert_int_equal(blocks.allocated, 0);
    assert_int_equal(io.out_size, 0);
}

int main(void)
{
#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        STORY(both_sides_see_plaintext_only),
        STORY(input_during_the_load_of_a_certificate_is_kept),
        STORY(a_connection_may_close_during_the_load_of_a_certificate),
        STORY(what_was_agreed_on_is_known),
        STORY(many_pieces_become_one_record),
        STORY(large_bodies_go_both_ways_under_back_pressure),
        STORY(records_may_come_byte_by_byte),
        STORY(a_read_of_many_records_is_one_event),
        STORY(close_notify_reads_as_the_end),
        STORY(eof_is_not_delivered_while_reading_is_paused),
        STORY(a_cut_connection_is_an_error),
        STORY(a_large_write_that_fails_leaves_the_rest_to_be_read),
        STORY(damaged_records_are_an_error),
        STORY(closing_says_goodbye),
        STORY(a_reset_says_nothing),
        STORY(it_may_be_closed_while_it_reads),
        STORY(renegotiation_is_refused),
        STORY(an_http2_upstream_may_not_ask_for_a_certificate_later),
        STORY(an_http1_upstream_may_ask_for_a_certificate_later),
        STORY(endless_upstream_renegotiation_ends_the_connection),
        STORY(data_sent_during_an_upstream_renegotiation_arrives),
        STORY(keys_may_be_updated),
        STORY(sessions_are_resumed),
        STORY(a_wrong_name_fails_the_handshake),
        STORY(plain_text_fails_the_handshake),
        STORY(a_peer_that_leaves_fails_the_handshake),
        STORY(the_end_is_said_behind_what_is_queued),
        STORY(an_end_that_had_to_wait_is_told_as_drained),
        STORY(an_idle_connection_holds_no_block),
    };
    return cmocka_run_group_tests(tests, set_up_all, tear_down_all);
}
