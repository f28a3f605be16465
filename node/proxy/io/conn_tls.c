/* OpenSSL runs between the socket and the connection's owner.
 *
 * OpenSSL gets a BIO without a buffer. The BIO reads from the bytes of the current read
 * callback, and OpenSSL consumes all of them (it keeps an incomplete record itself). The
 * BIO appends output to the worker's buffer, which never blocks. So no call has to be
 * repeated, and OpenSSL frees its buffers after each record. Compared with a socket BIO,
 * this costs one more copy of cached bytes in each direction, and saves a system call for
 * every record after the first. */
#include "node/proxy/io/conn_tls.h"

#include "net/tls/tls_alloc_cache.h"
#include "net/tls/tls_upstream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#define RECORD_BYTES ((size_t)16 << 10)
#define PLAIN_BYTES  (CONN_TLS_READ_BYTES + RECORD_BYTES + 4096)
/* Holds the records of a 64 KiB read, so that they need one write. */
#define OUT_BYTES ((size_t)80 << 10)
/* Renegotiations and post-handshake authentications between two sends to an upstream. */
#define LATE_HANDSHAKES_MAX 4
#define HELD_BYTES_MAX      ((size_t)1 << 20)

/* ---- the BIO ---- */

static struct conn_tls *tls_of(BIO *bio)
{
    return BIO_get_data(bio);
}

/* Passes the collected records to the kernel, or to the connection's queue. */
static enum conn_result flush(struct conn_tls *tls, size_t *ret_sent)
{
    struct conn_tls_state *io = tls->io;
    uv_buf_t buf = uv_buf_init(io->out, (unsigned)io->out_size);

    if (ret_sent != NULL)
        *ret_sent = 0;
    if (io->out_size == 0)
        return conn_is_writing(tls->conn) ? CONN_QUEUED : CONN_SENT;
    io->out_size = 0;
    return conn_send_raw(tls->conn, &buf, 1, ret_sent);
}

static int bio_read(BIO *bio, char *data, size_t size, size_t *ret_size)
{
    struct slice *input = &tls_of(bio)->input;

    BIO_clear_retry_flags(bio);
    if (input->size == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    if (size > input->size)
        size = input->size;
    memcpy(data, input->data, size);
    *input = slice_from(*input, size);
    *ret_size = size;
    return 1;
}

static int bio_write(BIO *bio, const char *data, size_t size, size_t *ret_size)
{
    struct conn_tls *tls = tls_of(bio);
    struct conn_tls_state *io = tls->io;

    BIO_clear_retry_flags(bio);
    for (size_t at = 0; at < size;) {
        /* A failure recurs with the last records. If OpenSSL saw it, it would stop reading,
         * and a response or EOF that is still to come would be lost. */
        if (io->out_size == OUT_BYTES)
            flush(tls, NULL);
        size_t room = OUT_BYTES - io->out_size;
        size_t part = size - at < room ? size - at : room;
        memcpy(io->out + io->out_size, data + at, part);
        io->out_size += part;
        at += part;
    }
    *ret_size = size;
    return 1;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio, (void)number, (void)pointer;
    return command == BIO_CTRL_FLUSH ? 1 : 0;
}

/* ---- per-worker state ---- */

static void on_loaded(struct conn_tls_waiter *waiter);

bool conn_tls_state_init(struct conn_tls_state *io, uv_loop_t *loop)
{
    *io = (struct conn_tls_state){0};
    conn_tls_loader_init(&io->loader, loop, on_loaded);
    list_init(&io->ends);
    io->plain = malloc(PLAIN_BYTES);
    io->send_vec = malloc(RECORD_BYTES);
    io->out = malloc(OUT_BYTES);
    io->method =
        BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "worker connection");
    if (io->plain == NULL || io->send_vec == NULL || io->out == NULL ||
        io->method == NULL || BIO_meth_set_read_ex(io->method, bio_read) != 1 ||
        BIO_meth_set_write_ex(io->method, bio_write) != 1 ||
        BIO_meth_set_ctrl(io->method, bio_control) != 1) {
        conn_tls_state_deinit(io);
        return false;
    }
    return true;
}

void conn_tls_state_deinit(struct conn_tls_state *io)
{
    struct conn_tls *tls;

    while ((tls = io->free) != NULL) {
        io->free = tls->next_free;
        free(tls);
    }
    conn_tls_loader_deinit(&io->loader);
    BIO_meth_free(io->method);
    free(io->plain);
    free(io->send_vec);
    free(io->out);
    io->method = NULL;
    io->plain = io->send_vec = io->out = NULL;
}

void conn_tls_state_run(struct conn_tls_state *io)
{
    while (!list_is_empty(&io->ends)) {
        struct conn_tls *tls = container_of(io->ends.next, struct conn_tls, waits);
        struct conn *conn = tls->conn;
        list_remove(&tls->waits);
        if (!conn->is_open || !conn->is_reading)
            continue;
        conn_pause(conn);
        conn->events->read(conn, (struct slice){NULL, 0}, UV_EOF);
    }
}

/* ---- renegotiation and post-handshake authentication, with upstreams only ---- */

/* Returns whether it is within the limit. */
static bool count_late_handshake(struct conn_tls *tls)
{
    tls->has_late_handshake = true;
    return ++tls->late_handshakes <= LATE_HANDSHAKES_MAX;
}

static void count_renegotiation(const SSL *ssl, int where, int value)
{
    (void)value;
    if (where == SSL_CB_HANDSHAKE_START)
        count_late_handshake(tls_of(SSL_get_rbio(ssl)));
}

/* `owner` is NULL if the protocol forbids a certificate request. */
static int on_certificate_request(SSL *ssl, void *owner)
{
    struct conn_tls *tls = owner;

    return tls != NULL && (SSL_version(ssl) != TLS1_3_VERSION || count_late_handshake(tls));
}

static void allow_late_handshakes(struct conn_tls *tls)
{
    const bool is_allowed = tls_upstream_allow_renegotiation(tls->ssl);

    SSL_set_cert_cb(tls->ssl, on_certificate_request, is_allowed ? tls : NULL);
    SSL_set_info_callback(tls->ssl, count_renegotiation);
    buffer_init(&tls->held, HELD_BYTES_MAX);
}

/* OpenSSL cannot encrypt during a renegotiation. */
static bool hold(struct conn_tls *tls, const char *data, size_t size)
{
    if (buffer_append(&tls->held, data, size)) {
        tls->io->used_bytes += size;
        return true;
    }
    tls->is_broken = true;
    tls->failure = "too much request data during a renegotiation";
    return false;
}

static bool encrypt(struct conn_tls *tls, const char *data, size_t size);

static void continue_late_handshake(struct conn_tls *tls)
{
    if (tls->late_handshakes > LATE_HANDSHAKES_MAX) {
        tls->is_broken = true;
        tls->failure = "too many renegotiations or certificate requests";
    }
    if (tls->held.size == 0 || tls->is_broken || SSL_in_init(tls->ssl))
        return;
    struct buffer held = tls->held;
    buffer_init(&tls->held, HELD_BYTES_MAX);
    tls->io->used_bytes -= held.size;
    encrypt(tls, held.data, held.size);
    buffer_deinit(&held);
}

/* ---- the handshake ---- */

static bool secure(struct conn *conn, struct conn_tls_state *io, SSL *session,
                   bool is_client)
{
    struct conn_tls *tls = io->free;
    BIO *bio = session == NULL ? NULL : BIO_new(io->method);

    if (bio == NULL)
        goto fail;
    if (tls != NULL)
        io->free = tls->next_free;
    else
        tls = malloc(sizeof *tls);
    if (tls == NULL)
        goto fail;
    *tls =
        (struct conn_tls){.ssl = session, .conn = conn, .io = io, .is_client = is_client};
    BIO_set_data(bio, tls);
    BIO_set_init(bio, 1);
    SSL_set_bio(session, bio, bio);
    SSL_set_mode(session, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY);
    SSL_clear_mode(session, SSL_MODE_ENABLE_PARTIAL_WRITE); /* the BIO takes it all */
    SSL_set_options(session, SSL_OP_NO_RENEGOTIATION);
    SSL_set_read_ahead(session, 1);
    if (is_client)
        SSL_set_connect_state(session);
    else
        SSL_set_accept_state(session);
    tls->has_begun = !is_client;
    conn->tls = tls;
    io->used_bytes += CONN_TLS_HANDSHAKE_BYTES;
    return true;

fail:
    BIO_free(bio);
    SSL_free(session);
    ERR_clear_error();
    return false;
}

bool conn_secure_server(struct conn *conn, struct conn_tls_state *io, SSL *session)
{
    return secure(conn, io, session, false);
}

bool conn_secure_client(struct conn *conn, struct conn_tls_state *io, SSL *session)
{
    return secure(conn, io, session, true);
}

void conn_tls_free(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;
    struct conn_tls_state *io = tls->io;

    conn->tls = NULL;
    io->used_bytes -= tls->is_secured ? CONN_TLS_REST_BYTES : CONN_TLS_HANDSHAKE_BYTES;
    io->used_bytes -= tls->held.size;
    buffer_deinit(&tls->held);
    list_remove(&tls->waits);
    conn_tls_loader_cancel(&io->loader, &tls->waiter);
    /* Otherwise OpenSSL invalidates the session, which others may share. */
    SSL_set_shutdown(tls->ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
    SSL_free(tls->ssl);
    tls->next_free = io->free;
    io->free = tls;
}

static void report_handshake(struct conn *conn, int error)
{
    if (conn->tls->is_client)
        conn->events->connected(conn, error);
    else if (conn->events->secured != NULL)
        conn->events->secured(conn, error);
    else if (error != 0)
        conn->events->read(conn, (struct slice){NULL, 0}, error);
}

/* OpenSSL's error queue is per thread. An error left in it would be attributed to the next
 * connection. */
static const char *take_failure(SSL *ssl)
{
    unsigned long code = ERR_peek_last_error();
    long verified = SSL_get_verify_result(ssl);
    const char *text =
        ERR_GET_REASON(code) == SSL_R_CERTIFICATE_VERIFY_FAILED && verified != X509_V_OK
            ? X509_verify_cert_error_string(verified)
            : ERR_reason_error_string(code);

    ERR_clear_error();
    return text;
}

static void handshake_failed(struct conn *conn, int error)
{
    struct conn_tls *tls = conn->tls;

    tls->is_broken = true;
    tls->io->handshakes_failed++;
    report_handshake(conn, error);
}

/* Keeps the input that arrives while the handshake waits for a certificate. Reading goes
 * on, so that a client that disconnects leaves the queue. */
static void hold_input(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;
    const struct slice input = tls->input;

    tls->input = (struct slice){NULL, 0};
    if (input.size == 0)
        return;
    if (buffer_append_slice(&tls->held, input)) {
        tls->io->used_bytes += input.size;
        return;
    }
    tls->failure = "too much data before the server's hello";
    handshake_failed(conn, UV_EPROTO);
}

static void wait_for_certificate(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;

    buffer_init(&tls->held, CONN_TLS_READ_BYTES);
    if (conn_tls_loader_wait(&tls->io->loader, &tls->waiter, tls->ssl)) {
        hold_input(conn);
        return;
    }
    tls->failure = "too many handshakes wait for a certificate";
    handshake_failed(conn, UV_ENOBUFS);
}

static void on_loaded(struct conn_tls_waiter *waiter)
{
    struct conn_tls *tls = container_of(waiter, struct conn_tls, waiter);
    struct buffer held = tls->held;

    buffer_init(&tls->held, 0);
    tls->io->used_bytes -= held.size;
    if (tls->conn->is_open)
        conn_tls_received(tls->conn, buffer_slice(&held), 0);
    buffer_deinit(&held);
}

/* Continues the handshake. Returns true if it is complete and the connection is open. */
static bool handshake(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;
    const bool was_caching =
        tls_alloc_cache_use(false); /* few of its many sizes would fit */
    int rc = SSL_do_handshake(tls->ssl);
    tls_alloc_cache_use(was_caching);
    int why = rc == 1 ? SSL_ERROR_NONE : SSL_get_error(tls->ssl, rc);

    if (why == SSL_ERROR_WANT_CLIENT_HELLO_CB) {
        flush(tls, NULL); /* the output buffer is shared with other connections */
        wait_for_certificate(conn);
        return false;
    }
    if (why != SSL_ERROR_NONE && why != SSL_ERROR_WANT_READ) {
        tls->failure = take_failure(tls->ssl);
        flush(tls, NULL); /* the alert */
        handshake_failed(conn, UV_EPROTO);
        return false;
    }
    /* A TLS 1.3 server's last message is a session ticket, which is not urgent. If the
     * request has already arrived, the ticket shares a packet with the response. */
    conn->is_corked = why == SSL_ERROR_NONE && !tls->is_client &&
                      SSL_version(tls->ssl) == TLS1_3_VERSION &&
                      SSL_has_pending(tls->ssl) != 0;
    const enum conn_result sent = flush(tls, NULL);
    tls->has_corked = conn->is_corked;
    conn->is_corked = false;
    if (sent == CONN_FAILED) {
        handshake_failed(conn, UV_ECONNRESET);
        return false;
    }
    if (why == SSL_ERROR_WANT_READ)
        return false;
    tls->is_secured = true;
    if (tls->is_client)
        allow_late_handshakes(tls);
    else
        tls_server_end_handshake(tls->ssl);
    tls->io->used_bytes -= CONN_TLS_HANDSHAKE_BYTES - CONN_TLS_REST_BYTES;
    report_handshake(conn, 0);
    return conn->is_open;
}

void conn_tls_connected(struct conn *conn)
{
    conn->tls->has_begun = true;
    if (!conn_read(conn)) {
        handshake_failed(conn, UV_ENOMEM);
        return;
    }
    handshake(conn);
}

/* ---- reading ---- */

/* Schedules an EOF that arrived while reading was paused. */
void conn_tls_read(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;

    if (tls->is_ended && !list_is_linked(&tls->waits))
        list_append(&tls->io->ends, &tls->waits);
}

static void ended(struct conn *conn, int error)
{
    struct conn_tls *tls = conn->tls;

    if (tls->is_broken || tls->is_ended) {
        conn->is_reading = tls->is_ended; /* io->ends delivers a pending EOF */
        return;
    }
    if (error == UV_EOF) {
        tls->lacks_close_notify = SSL_has_pending(tls->ssl) == 0;
        error = UV_ECONNRESET;
    }
    tls->is_broken = true;
    if (tls->is_secured)
        conn->events->read(conn, (struct slice){NULL, 0}, error);
    else
        handshake_failed(conn, error);
}

static void decrypt(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;
    char *plain = tls->io->plain;
    size_t filled = 0, got;

    /* The whole read is decrypted before any of it is delivered, so that no callback
     * intervenes and the owner gets one piece. */
    for (;;) {
        if (SSL_read_ex(tls->ssl, plain + filled, PLAIN_BYTES - filled, &got) == 1) {
            filled += got;
            if (tls->input.size == 0 && SSL_has_pending(tls->ssl) == 0)
                break;
            continue;
        }
        int why = SSL_get_error(tls->ssl, 0);
        if (why == SSL_ERROR_ZERO_RETURN)
            tls->is_ended = true;
        else if (why != SSL_ERROR_WANT_READ)
            tls->is_broken = true;
        if (tls->is_broken) {
            /* After a late handshake the upstream may have read the request. */
            tls->is_refused = tls->is_client && !tls->has_heard && filled == 0 &&
                              !tls->has_late_handshake &&
                              ERR_GET_REASON(ERR_peek_last_error()) > SSL_AD_REASON_OFFSET;
            tls->failure = take_failure(tls->ssl);
        }
        break;
    }
    tls->has_heard |= filled > 0;
    tls->input = (struct slice){NULL, 0};
    if (tls->has_late_handshake)
        continue_late_handshake(tls);
    flush(tls, NULL); /* a key update, an alert */
    if (filled > 0)
        conn->events->read(conn, slice_of(plain, filled), 0);
    if (!conn->is_open)
        return;
    if (tls->is_broken) {
        conn_pause(conn);
        conn->events->read(conn, (struct slice){NULL, 0}, UV_EPROTO);
    } else if (tls->is_ended && conn->is_reading) {
        conn_pause(conn);
        conn->events->read(conn, (struct slice){NULL, 0}, UV_EOF);
    }
}

void conn_tls_received(struct conn *conn, struct slice data, int error)
{
    struct conn_tls *tls = conn->tls;

    if (error != 0) {
        ended(conn, error);
        return;
    }
    if (tls->is_broken || tls->is_ended)
        return;
    tls->input = data;
    if (tls->waiter.session != NULL) {
        hold_input(conn);
        return;
    }
    if (tls->is_secured || handshake(conn)) {
        if (tls->input.size > 0 || SSL_has_pending(tls->ssl) != 0)
            decrypt(conn);
    }
    /* A client may hold back the rest of its request until it gets an ACK (Nagle). */
    if (tls->has_corked && conn->is_open && !conn->will_respond)
        conn_uncork(conn);
    tls->has_corked = false;
}

/* ---- writing ---- */

static bool encrypt(struct conn_tls *tls, const char *data, size_t size)
{
    size_t done;

    if (tls->held.size > 0)
        return hold(tls, data, size);
    if (size == 0 || SSL_write_ex(tls->ssl, data, size, &done) == 1)
        return true;
    if (tls->has_late_handshake && SSL_get_error(tls->ssl, 0) == SSL_ERROR_WANT_READ)
        return hold(tls, data, size);
    tls->is_broken = true;
    tls->failure = take_failure(tls->ssl);
    return false;
}

/* Small pieces become one record; the middle of a large one is not copied. */
static bool encrypt_all(struct conn_tls *tls, const uv_buf_t *bufs, unsigned count)
{
    char *send_vec = tls->io->send_vec;
    size_t filled = 0;

    for (unsigned i = 0; i < count; i++) {
        const char *data = bufs[i].base;
        size_t size = bufs[i].len;
        while (size > 0) {
            bool is_last = i + 1 == count;
            if (filled == 0 && (is_last || size >= RECORD_BYTES)) {
                size_t part = is_last ? size : size - size % RECORD_BYTES;
                if (!encrypt(tls, data, part))
                    return false;
                data += part;
                size -= part;
                continue;
            }
            size_t room = RECORD_BYTES - filled;
            size_t part = size < room ? size : room;
            memcpy(send_vec + filled, data, part);
            filled += part;
            data += part;
            size -= part;
            if (filled == RECORD_BYTES) {
                if (!encrypt(tls, send_vec, filled))
                    return false;
                filled = 0;
            }
        }
    }
    return encrypt(tls, send_vec, filled);
}

enum conn_result conn_tls_send(struct conn *conn, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent)
{
    struct conn_tls *tls = conn->tls;
    size_t size = 0, sent;

    for (unsigned i = 0; i < count; i++)
        size += bufs[i].len;
    if (!tls->is_secured || tls->is_broken)
        return CONN_FAILED;
    tls->late_handshakes = 0;
    bool done = encrypt_all(tls, bufs, count);
    enum conn_result result = flush(tls, &sent);
    if (!done)
        return CONN_FAILED;
    if (ret_sent != NULL) /* approximate: callers only check for zero */
        *ret_sent = sent < size ? sent : size;
    return result;
}

void conn_tls_shutdown(struct conn *conn)
{
    struct conn_tls *tls = conn->tls;

    if (!tls->is_secured || tls->is_broken)
        return;
    if (SSL_shutdown(tls->ssl) < 0)
        ERR_clear_error();
    flush(tls, NULL);
}

/* Best effort: closing does not wait. Nothing is sent to a peer that has already closed. */
void conn_tls_close(struct conn *conn)
{
    if (!conn->is_shut && !conn->tls->is_ended && !conn_is_writing(conn))
        conn_tls_shutdown(conn);
}

/* ---- properties ---- */

static struct slice text_of(const char *text)
{
    return text == NULL ? (struct slice){NULL, 0} : slice_from_string(text);
}

struct slice conn_tls_protocol(const struct conn *conn)
{
    const unsigned char *name = NULL;
    unsigned size = 0;

    if (conn->tls != NULL)
        SSL_get0_alpn_selected(conn->tls->ssl, &name, &size);
    return slice_of(name, size);
}

struct slice conn_tls_version(const struct conn *conn)
{
    return text_of(conn->tls == NULL ? NULL : SSL_get_version(conn->tls->ssl));
}

struct slice conn_tls_cipher(const struct conn *conn)
{
    return text_of(conn->tls == NULL ? NULL : SSL_get_cipher_name(conn->tls->ssl));
}

struct slice conn_tls_server_name(const struct conn *conn)
{
    return text_of(conn->tls == NULL
                       ? NULL
                       : SSL_get_servername(conn->tls->ssl, TLSEXT_NAMETYPE_host_name));
}

bool conn_tls_is_resumed(const struct conn *conn)
{
    return conn->tls != NULL && SSL_session_reused(conn->tls->ssl) == 1;
}

const SSL *conn_tls_ssl(const struct conn *conn)
{
    return conn->tls == NULL ? NULL : conn->tls->ssl;
}

X509 *conn_tls_peer(const struct conn *conn)
{
    return conn->tls == NULL ? NULL : SSL_get0_peer_certificate(conn->tls->ssl);
}

bool conn_tls_covers(const struct conn *conn, struct slice host)
{
    X509 *own = conn->tls == NULL ? NULL : SSL_get_certificate(conn->tls->ssl);
    char text[64];

    if (own == NULL || host.size == 0)
        return false;
    bool is_good = X509_check_host(own, host.data, host.size,
                                   X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL) == 1;
    if (!is_good && host.size < sizeof text) {
        bool has_brackets = host.data[0] == '[' && host.data[host.size - 1] == ']';
        struct slice ip = has_brackets ? slice_sub(host, 1, host.size - 2) : host;
        memcpy(text, ip.data, ip.size);
        text[ip.size] = '\0';
        is_good = X509_check_ip_asc(own, text, 0) == 1;
    }
    ERR_clear_error();
    return is_good;
}

struct slice conn_tls_failure(const struct conn *conn)
{
    return text_of(conn->tls == NULL ? NULL : conn->tls->failure);
}

bool conn_tls_has_begun(const struct conn *conn)
{
    return conn->tls != NULL && conn->tls->has_begun;
}

bool conn_tls_is_refused(const struct conn *conn)
{
    return conn->tls != NULL && conn->tls->is_refused;
}

bool conn_tls_lacks_close_notify(const struct conn *conn)
{
    return conn->tls != NULL && conn->tls->lacks_close_notify;
}

SSL_SESSION *conn_tls_session(const struct conn *conn)
{
    SSL_SESSION *session;

    if (conn->tls == NULL || !conn->tls->is_secured ||
        (session = SSL_get0_session(conn->tls->ssl)) == NULL ||
        SSL_SESSION_is_resumable(session) != 1)
        return NULL;
    return SSL_get1_session(conn->tls->ssl);
}
