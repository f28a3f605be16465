/* Opens a stream: accepting or connecting, and starting its TLS session. Also the stream's
 * timer (see stream.c). */
#include "net/stream/stream_internal.h"

#include "base/path_denylist.h"
#include "net/tls/tls_upstream.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OPEN_TIMEOUT_MS 10000
#define WRITE_LIMIT     (8u * 1024 * 1024)

void stream_on_timer(uv_timer_t *timer)
{
    struct stream *stream = timer->data;
    struct error err;

    if (stream->closing)
        return;
    if (stream->failure.code != GW_OK) {
        err = stream->failure;
        stream->failure = ERROR_NONE;
        stream_fail(stream, &err);
    } else if (stream->lingering) {
        size_t queued = stream_queued_bytes(stream);
        if (queued > 0 && queued < stream->linger_queued) {
            /* The peer is still reading, so do not cut off its response. */
            stream->linger_queued = queued;
            uv_timer_start(timer, stream_on_timer, stream->linger_ms, 0);
            return;
        }
        stream_close(stream, stream->closed);
    } else if (stream->state == STATE_PLAIN_OPENS) {
        stream_open_now(stream);
        if (!stream->closing)
            stream_start_reading(stream);
    } else if (stream->state == STATE_OPEN) {
        if (stream->ssl != NULL)
            stream_pump(stream);
    } else {
        error_set(&err, GW_TIMEOUT, "not open after %llu ms: no %s",
                  (unsigned long long)stream->open_timeout_ms,
                  stream->state == STATE_HANDSHAKE ? "TLS handshake"
                  : stream->state == STATE_LOOKUP  ? "address"
                                                   : "connection");
        stream_fail(stream, &err);
    }
}

/* The socket is connected. */
static void begin_session(struct stream *stream)
{
    struct error err;

    if (stream->io.handle.type == UV_TCP)
        uv_tcp_nodelay(&stream->io.tcp, 1);
    if (stream->preamble.size > 0)
        stream_send_raw(stream, buffer_slice(&stream->preamble));
    if (stream->ssl == NULL) {
        stream->state = STATE_PLAIN_OPENS;
        stream_soon(stream);
        return;
    }
    stream->in = BIO_new(BIO_s_mem());
    stream->out = BIO_new(BIO_s_mem());
    if (stream->in == NULL || stream->out == NULL) {
        BIO_free(stream->in);
        BIO_free(stream->out);
        error_set(&err, GW_NO_MEMORY, "create a TLS session");
        stream_fail_soon(stream, err.code, err.text, 0);
        return;
    }
    BIO_set_mem_eof_return(stream->in, -1);
    SSL_set_bio(stream->ssl, stream->in, stream->out);
    stream->state = STATE_HANDSHAKE;
    uv_timer_start(&stream->timer, stream_on_timer, stream->open_timeout_ms, 0);
    bool was_paused = stream->paused;
    stream->paused = false; /* the handshake must read even while paused */
    stream_start_reading(stream);
    stream->paused = was_paused;
    if (!SSL_is_server(stream->ssl))
        stream_pump(stream); /* sends the ClientHello; cannot call the owner */
}

static enum result stream_new(uv_loop_t *loop, const struct stream_options *options,
                              const struct stream_events *events, void *owner,
                              struct stream **ret_stream, struct error *err)
{
    struct stream *stream = calloc(1, sizeof *stream);
    if (stream == NULL)
        return error_set(err, GW_NO_MEMORY, "open a stream");
    stream->loop = loop;
    stream->events = *events;
    stream->owner = owner;
    stream->open_timeout_ms =
        options->open_timeout_ms != 0 ? options->open_timeout_ms : OPEN_TIMEOUT_MS;
    stream->write_limit = options->write_limit != 0 ? options->write_limit : WRITE_LIMIT;
    buffer_init(&stream->waiting, 0);
    if (options->tls != NULL) {
        if (tls_session_new(options->tls, options->expect, &stream->ssl, err) != GW_OK) {
            free(stream);
            return err->code;
        }
        stream->tls = tls_context_ref(options->tls);
        stream->transport = STREAM_TLS;
    } else if (options->dial != NULL) {
        const char *failure = tls_upstream_failure(options->dial);
        stream->ssl = tls_upstream_session(options->dial, options->upstream_tls_host);
        if (stream->ssl == NULL ||
            (options->upstream_needs_h2 &&
             SSL_set_alpn_protos(stream->ssl, (const uint8_t *)"\2h2", 3) != 0)) {
            SSL_free(stream->ssl);
            free(stream);
            return error_set(err, GW_INVALID, "%s",
                             failure != NULL ? failure : "cannot create a TLS session");
        }
        stream->dial = tls_upstream_ref(options->dial);
        stream->transport = STREAM_TLS;
    }
    stream->reads_after_write_error = options->reads_after_write_error;
    buffer_init(&stream->preamble, 0);
    if (options->preamble.size > 0 &&
        !buffer_append_slice(&stream->preamble, options->preamble))
        error_set(&stream->failure, GW_NO_MEMORY, "open a stream: out of memory");
    int rc = uv_timer_init(loop, &stream->timer);
    assert(rc == 0); /* it only fills the handle */
    (void)rc;
    stream->timer.data = stream;
    stream->pending = 1;
    *ret_stream = stream;
    return GW_OK;
}

/* Makes the libuv handle for a connected descriptor. Takes it. */
static enum result adopt(struct stream *stream, int fd, struct error *err)
{
    int domain = 0;
    socklen_t size = sizeof domain;
    int rc;

    if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain == AF_UNIX) {
        if (stream->ssl == NULL)
            stream->transport = STREAM_UNIX;
        rc = uv_pipe_init(stream->loop, &stream->io.pipe, 0);
    } else {
        rc = uv_tcp_init(stream->loop, &stream->io.tcp);
    }
    if (rc != 0) {
        close(fd);
        return error_set(err, GW_IO, "open a stream: %s", uv_strerror(rc));
    }
    stream->io.handle.data = stream;
    stream->io_open = true;
    stream->pending++;
    rc = domain == AF_UNIX ? uv_pipe_open(&stream->io.pipe, fd)
                           : uv_tcp_open(&stream->io.tcp, fd);
    if (rc != 0) {
        close(fd);
        return error_set(err, GW_IO, "open a stream: %s", uv_strerror(rc));
    }
    return GW_OK;
}

enum result stream_accept(uv_loop_t *loop, int fd, const struct stream_options *options,
                          const struct stream_events *events, void *owner,
                          struct stream **ret_stream, struct error *err)
{
    struct stream *stream;

    if (stream_new(loop, options, events, owner, &stream, err) != GW_OK) {
        close(fd);
        return err->code;
    }
    if (address_of_peer(fd, &stream->peer)) {
        stream->has_peer = true;
        address_format(&stream->peer, stream->peer_text);
    } else {
        snprintf(stream->peer_text, sizeof stream->peer_text, "unix");
    }
    if (adopt(stream, fd, err) != GW_OK) {
        stream_close(stream, NULL);
        return err->code;
    }
    begin_session(stream);
    *ret_stream = stream;
    return GW_OK;
}

static void set_peer(struct stream *stream, const struct sockaddr_in6 *address)
{
    stream->peer.ip6 = *address;
    stream->peer.size = address->sin6_family == AF_INET6 ? sizeof stream->peer.ip6
                                                         : sizeof stream->peer.ip4;
    stream->has_peer = true;
    address_format(&stream->peer, stream->peer_text);
}

/* Takes `fd`. */
static void use_socket(struct stream *stream, int fd)
{
    struct error err;

    if (adopt(stream, fd, &err) == GW_OK)
        begin_session(stream);
    else
        stream_fail_soon(stream, err.code, err.text, 0);
}

static void on_connected(struct connector *connector, int fd, int error)
{
    struct stream *stream = connector->owner;

    if (fd >= 0)
        set_peer(stream, &connector->attempts[connector->winner].address.ip6);
    free(connector);
    stream->connector = NULL;
    if (fd < 0)
        stream_fail_soon(stream, GW_UNREACHABLE, "connect", -error);
    else if (stream->failed)
        close(fd);
    else
        use_socket(stream, fd);
    stream_part_done(stream);
}

/* Configuration can name the path, so the node's own sockets are refused. */
static void connect_unix(struct stream *stream, struct slice path)
{
    char *string = slice_to_string(path);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const int error = fd < 0           ? errno
                      : string == NULL ? ENOMEM
                                       : path_denylist_connect(fd, string);

    free(string);
    if (error == 0) {
        use_socket(stream, fd);
        return;
    }
    if (fd >= 0)
        close(fd);
    if (error == EPERM)
        stream_fail_soon(stream, GW_FORBIDDEN, "connect: the socket belongs to this node",
                         0);
    else
        stream_fail_soon(stream, GW_UNREACHABLE, "connect", -error);
}

static void on_lookup(struct address_lookup *lookup, const struct address *addresses,
                      size_t count, const struct error *err)
{
    struct stream *stream = lookup->owner;

    stream->looking_up = false;
    if (stream->closing) {
        stream_part_done(stream);
        return;
    }
    stream->pending--;
    if (stream->failed)
        return;
    if (count == 0) {
        stream_fail(stream, err);
        return;
    }
    stream->state = STATE_CONNECT;
    if (count == 1)
        set_peer(stream, &addresses[0].ip6);
    stream->connector = malloc(sizeof *stream->connector);
    if (stream->connector == NULL) {
        stream_fail_soon(stream, GW_NO_MEMORY, "connect", UV_ENOMEM);
        return;
    }
    stream->pending++;
    connector_start(stream->connector, stream->loop, addresses, count,
                    uv_timer_get_due_in(&stream->timer), on_connected, stream);
}

enum result stream_connect(uv_loop_t *loop, struct slice target,
                           const struct stream_options *options,
                           const struct stream_events *events, void *owner,
                           struct stream **ret_stream, struct error *err)
{
    struct stream *stream;

    if (stream_new(loop, options, events, owner, &stream, err) != GW_OK)
        return err->code;
    snprintf(stream->peer_text, sizeof stream->peer_text, "%.*s",
             (int)(target.size < 100 ? target.size : 100), target.data);

    if (slice_starts_with(target, SLICE("unix:"))) {
        connect_unix(stream, slice_from(target, 5));
        *ret_stream = stream;
        return GW_OK;
    }

    uv_timer_start(&stream->timer, stream_on_timer, stream->open_timeout_ms, 0);
    stream->state = STATE_LOOKUP;
    stream->looking_up = true;
    stream->pending++;
    if (address_resolve(loop, &stream->lookup, target, on_lookup, stream, err) != GW_OK) {
        stream->looking_up = false;
        stream->pending--;
        stream_close(stream, NULL);
        return err->code;
    }
    *ret_stream = stream;
    return GW_OK;
}
