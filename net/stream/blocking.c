/* Blocking connections. The socket itself is non-blocking, and each wait is a poll(2) until
 * the deadline. TLS uses memory BIOs, as in net/stream/stream.c. All writes therefore use
 * send() with MSG_NOSIGNAL, so a closed connection causes an error and not a signal. */
#include "net/stream/blocking.h"

#include "base/time.h"
#include "net/dns/address_lookup.h"
#include "net/socket/listener.h"
#include "net/stream/connector.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct blocking {
    int fd;
    SSL *ssl; /* owned; NULL: plain */
    BIO *in;  /* owned by ssl */
    BIO *out;
    size_t out_sent; /* bytes of `out` that the socket has taken */
    bool raw_eof;
    bool write_failed;
    struct identity identity;
    char target[128];
};

static enum result wait_for(struct blocking *connection, short events, uint64_t deadline_ms,
                            struct error *err)
{
    for (;;) {
        uint64_t now_ms = time_monotonic_ms();
        if (now_ms >= deadline_ms)
            return error_set(err, GW_TIMEOUT, "'%s': timed out", connection->target);
        uint64_t left_ms = deadline_ms - now_ms;
        struct pollfd item = {.fd = connection->fd, .events = events};
        int n = poll(&item, 1, left_ms > 60000 ? 60000 : (int)left_ms);
        if (n > 0)
            return GW_OK;
        if (n < 0 && errno != EINTR)
            return error_set(err, GW_IO, "'%s': poll: %s", connection->target,
                             strerror(errno));
    }
}

static enum result send_all(struct blocking *connection, struct slice data,
                            uint64_t deadline_ms, struct error *err)
{
    while (data.size > 0) {
        ssize_t n = send(connection->fd, data.data, data.size, MSG_NOSIGNAL);
        if (n >= 0) {
            data = slice_from(data, (size_t)n);
            continue;
        }
        if (errno == EINTR)
            continue;
        if (errno != EAGAIN && errno != EWOULDBLOCK)
            return error_set(err, GW_CLOSED, "write to '%s': %s", connection->target,
                             strerror(errno));
        if (wait_for(connection, POLLOUT, deadline_ms, err) != GW_OK)
            return err->code;
    }
    return GW_OK;
}

/* At least one byte, or 0 at the end. */
static enum result receive(struct blocking *connection, void *out, size_t size,
                           uint64_t deadline_ms, size_t *ret_size, struct error *err)
{
    for (;;) {
        ssize_t n = recv(connection->fd, out, size, 0);
        if (n >= 0) {
            *ret_size = (size_t)n;
            return GW_OK;
        }
        if (errno == EINTR)
            continue;
        if (errno != EAGAIN && errno != EWOULDBLOCK)
            return error_set(err, GW_CLOSED, "read from '%s': %s", connection->target,
                             strerror(errno));
        if (wait_for(connection, POLLIN, deadline_ms, err) != GW_OK)
            return err->code;
    }
}

static struct slice unsent_tls(const struct blocking *connection)
{
    char *data = NULL;
    long size = BIO_get_mem_data(connection->out, &data);

    return slice_from(slice_of(data, size > 0 ? (size_t)size : 0), connection->out_sent);
}

static void clear_tls_output(struct blocking *connection)
{
    (void)BIO_reset(connection->out);
    connection->out_sent = 0;
}

static enum result flush_tls(struct blocking *connection, uint64_t deadline_ms,
                             struct error *err)
{
    enum result result = send_all(connection, unsent_tls(connection), deadline_ms, err);

    clear_tls_output(connection);
    return result;
}

/* Brings more bytes to the TLS engine. */
static enum result feed_tls(struct blocking *connection, uint64_t deadline_ms,
                            struct error *err)
{
    char bytes[16384];
    size_t size = 0;

    if (receive(connection, bytes, sizeof bytes, deadline_ms, &size, err) != GW_OK)
        return err->code;
    if (size == 0)
        connection->raw_eof = true;
    else if (BIO_write(connection->in, bytes, (int)size) != (int)size)
        return error_set(err, GW_NO_MEMORY, "read from '%s'", connection->target);
    return GW_OK;
}

static enum result handshake(struct blocking *connection, struct tls_context *tls,
                             const struct tls_expect *expect, uint64_t deadline_ms,
                             struct error *err)
{
    if (tls_session_new(tls, expect, &connection->ssl, err) != GW_OK)
        return err->code;
    connection->in = BIO_new(BIO_s_mem());
    connection->out = BIO_new(BIO_s_mem());
    if (connection->in == NULL || connection->out == NULL) {
        BIO_free(connection->in);
        BIO_free(connection->out);
        return error_set(err, GW_NO_MEMORY, "create a TLS session");
    }
    SSL_set_bio(connection->ssl, connection->in, connection->out);
    for (;;) {
        ERR_clear_error();
        int rc = SSL_do_handshake(connection->ssl);
        if (rc == 1)
            break;
        if (SSL_get_error(connection->ssl, rc) != SSL_ERROR_WANT_READ) {
            struct error ignored;
            tls_session_failure(connection->ssl, err);
            flush_tls(connection, deadline_ms, &ignored);
            return error_wrap(err, "TLS with '%s'", connection->target);
        }
        if (flush_tls(connection, deadline_ms, err) != GW_OK ||
            feed_tls(connection, deadline_ms, err) != GW_OK)
            return err->code;
        if (connection->raw_eof)
            return error_set(err, GW_UNREACHABLE,
                             "TLS with '%s': the connection ended during the handshake; "
                             "next: check that the port uses TLS",
                             connection->target);
    }
    if (flush_tls(connection, deadline_ms, err) != GW_OK)
        return err->code;
    if (tls_session_check(connection->ssl, &connection->identity, err) != GW_OK)
        return error_wrap(err, "TLS with '%s'", connection->target);
    return GW_OK;
}

struct dialing {
    struct connector connector;
    uv_timer_t deadline;
    int fd, error;
};

static void on_deadline(uv_timer_t *timer)
{
    connector_cancel(timer->data);
}

static void on_connected(struct connector *connector, int fd, int error)
{
    struct dialing *dialing = connector->owner;

    dialing->fd = fd;
    dialing->error = error;
    uv_close((uv_handle_t *)&dialing->deadline, NULL);
}

/* Runs the connector on a loop of its own. */
static enum result dial_name(struct blocking *connection, struct slice target,
                             uint64_t deadline_ms, struct error *err)
{
    struct address addresses[ADDRESS_LOOKUP_MAX];
    struct dialing dialing = {.fd = -1};
    const int on = 1;
    uv_loop_t loop;
    size_t count;

    if (address_resolve_blocking(target, addresses, &count, err) != GW_OK)
        return err->code;
    if (addresses[0].is_wildcard && /* ":PORT" is this machine */
        address_resolve_blocking(slice_from_string(address_join(
                                     SLICE("localhost"), address_port(addresses),
                                     (char[ADDRESS_TEXT_SIZE]){0}, ADDRESS_TEXT_SIZE)),
                                 addresses, &count, err) != GW_OK)
        return err->code;
    const uint64_t now_ms = time_monotonic_ms();
    const uint64_t left_ms = deadline_ms > now_ms ? deadline_ms - now_ms : 1;
    dialing.error = -uv_loop_init(&loop);
    if (dialing.error == 0) {
        uv_timer_init(&loop, &dialing.deadline);
        dialing.deadline.data = &dialing.connector;
        uv_timer_start(&dialing.deadline, on_deadline, left_ms, 0);
        connector_start(&dialing.connector, &loop, addresses, count, left_ms, on_connected,
                        &dialing);
        uv_run(&loop, UV_RUN_DEFAULT);
        uv_loop_close(&loop);
    }
    if (dialing.error == ECANCELED)
        return error_set(err, GW_TIMEOUT, "'%s': timed out", connection->target);
    if (dialing.fd < 0)
        return error_set(err, GW_UNREACHABLE, "connect to '%s': %s", connection->target,
                         strerror(dialing.error));
    connection->fd = dialing.fd;
    setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return GW_OK;
}

enum result blocking_connect(struct slice target, struct tls_context *tls,
                             const struct tls_expect *expect, uint64_t timeout_ms,
                             struct blocking **ret_connection, struct error *err)
{
    uint64_t deadline_ms = time_monotonic_ms() + timeout_ms;
    struct blocking *connection = calloc(1, sizeof *connection);
    enum result result;

    if (connection == NULL)
        return error_set(err, GW_NO_MEMORY, "connect");
    connection->fd = -1;
    snprintf(connection->target, sizeof connection->target, "%.*s",
             (int)(target.size < 120 ? target.size : 120), target.data);
    if (slice_starts_with(target, SLICE("unix:"))) {
        char *path = slice_to_string(slice_from(target, 5));
        result = path == NULL ? error_set(err, GW_NO_MEMORY, "connect")
                              : listener_connect_unix(path, &connection->fd, err);
        free(path);
    } else {
        result = dial_name(connection, target, deadline_ms, err);
    }
    if (result == GW_OK && tls != NULL)
        result = handshake(connection, tls, expect, deadline_ms, err);
    if (result != GW_OK) {
        blocking_close(connection);
        return result;
    }
    *err = ERROR_NONE; /* from an earlier address that failed */
    *ret_connection = connection;
    return GW_OK;
}

/* Moves the next part of *data into the TLS engine's output. */
static enum result encrypt_part(struct blocking *connection, struct slice *data,
                                struct error *err)
{
    const struct slice part = slice_sub(*data, 0, 65536);
    size_t done = 0;

    ERR_clear_error();
    if (SSL_write_ex(connection->ssl, part.data, part.size, &done) != 1) {
        tls_session_failure(connection->ssl, err);
        return error_wrap(err, "write to '%s'", connection->target);
    }
    *data = slice_from(*data, done);
    return GW_OK;
}

enum result blocking_write(struct blocking *connection, struct slice data,
                           uint64_t deadline_ms, struct error *err)
{
    if (connection->ssl == NULL)
        return send_all(connection, data, deadline_ms, err);
    while (data.size > 0)
        if (encrypt_part(connection, &data, err) != GW_OK ||
            flush_tls(connection, deadline_ms, err) != GW_OK)
            return err->code;
    return GW_OK;
}

/* Sends what the socket takes without waiting. GW_AGAIN: it is full and more is left. */
static enum result send_available(struct blocking *connection, struct slice *data,
                                  struct error *err)
{
    const bool is_tls = connection->ssl != NULL;

    while (!connection->write_failed) {
        if (is_tls && unsent_tls(connection).size == 0) {
            clear_tls_output(connection);
            if (data->size > 0 && encrypt_part(connection, data, err) != GW_OK)
                return err->code;
        }
        const struct slice wire = is_tls ? unsent_tls(connection) : *data;
        if (wire.size == 0)
            break;
        const ssize_t n = send(connection->fd, wire.data, wire.size, MSG_NOSIGNAL);
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return GW_AGAIN;
        if (n < 0)
            connection->write_failed = true;
        else if (is_tls)
            connection->out_sent += (size_t)n;
        else
            *data = slice_from(*data, (size_t)n);
    }
    return GW_OK;
}

/* Returns when the socket is readable or there is nothing more to write. */
static enum result write_until_readable(struct blocking *connection, struct slice *unsent,
                                        size_t count, uint64_t deadline_ms,
                                        struct error *err)
{
    for (size_t i = 0; i < count; i++) {
        enum result result;
        while ((result = send_available(connection, &unsent[i], err)) == GW_AGAIN) {
            if (wait_for(connection, POLLIN | POLLOUT, deadline_ms, err) != GW_OK)
                return err->code;
            if (poll(&(struct pollfd){.fd = connection->fd, .events = POLLIN}, 1, 0) > 0)
                return GW_OK;
        }
        if (result != GW_OK)
            return result;
    }
    return GW_OK;
}

enum result blocking_read(struct blocking *connection, void *out, size_t size,
                          uint64_t deadline_ms, size_t *ret_size, struct error *err)
{
    return blocking_write_and_read(connection, &(struct slice){0}, 1, out, size,
                                   deadline_ms, ret_size, err);
}

enum result blocking_write_and_read(struct blocking *connection, struct slice *unsent,
                                    size_t count, void *out, size_t size,
                                    uint64_t deadline_ms, size_t *ret_size,
                                    struct error *err)
{
    if (connection->ssl == NULL) {
        if (write_until_readable(connection, unsent, count, deadline_ms, err) != GW_OK)
            return err->code;
        return receive(connection, out, size, deadline_ms, ret_size, err);
    }
    for (;;) {
        size_t done = 0;
        ERR_clear_error();
        int rc = SSL_read_ex(connection->ssl, out, size, &done);
        if (rc == 1) {
            *ret_size = done;
            return GW_OK;
        }
        int reason = SSL_get_error(connection->ssl, rc);
        if (reason == SSL_ERROR_ZERO_RETURN ||
            (reason == SSL_ERROR_WANT_READ && connection->raw_eof)) {
            *ret_size = 0;
            return GW_OK;
        }
        if (reason != SSL_ERROR_WANT_READ) {
            tls_session_failure(connection->ssl, err);
            return error_wrap(err, "read from '%s'", connection->target);
        }
        if (write_until_readable(connection, unsent, count, deadline_ms, err) != GW_OK ||
            feed_tls(connection, deadline_ms, err) != GW_OK)
            return err->code;
    }
}

const struct identity *blocking_identity(const struct blocking *connection)
{
    return &connection->identity;
}

struct slice blocking_protocol(const struct blocking *connection)
{
    return connection->ssl == NULL ? (struct slice){0} : tls_session_alpn(connection->ssl);
}

X509 *blocking_peer_ca(const struct blocking *connection)
{
    STACK_OF(X509) *sent =
        connection->ssl == NULL ? NULL : SSL_get_peer_cert_chain(connection->ssl);
    int count = sent == NULL ? 0 : sk_X509_num(sent);
    return count < 2 ? NULL : certificate_ref(sk_X509_value(sent, count - 1));
}

void blocking_close(struct blocking *connection)
{
    struct error ignored;

    if (connection == NULL)
        return;
    if (connection->ssl != NULL && connection->out != NULL &&
        SSL_is_init_finished(connection->ssl)) {
        ERR_clear_error();
        SSL_shutdown(connection->ssl);
        flush_tls(connection, 0, &ignored); /* only if it does not block */
    }
    tls_session_free(connection->ssl);
    if (connection->fd >= 0)
        close(connection->fd);
    free(connection);
}
