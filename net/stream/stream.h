/* A byte stream over TCP or a UNIX socket, plain or TLS, for the control plane and the peer
 * links. The proxy's request path does not use it.
 *
 * TLS uses OpenSSL's memory BIOs, so libuv does all I/O. This costs two extra copies of
 * each byte and a 17 KiB buffer per open TLS stream. The process must ignore SIGPIPE,
 * because libuv writes without MSG_NOSIGNAL.
 *
 * A stream belongs to one loop, and all functions and callbacks run on that loop's thread.
 * Accepting or connecting allocates it, and it frees itself after the callback of
 * stream_close(). No other callback runs after stream_close(), which may be called from
 * inside a callback. on_end and on_error do not close the stream: the owner must. */
#ifndef GW_NET_STREAM_STREAM_H
#define GW_NET_STREAM_STREAM_H

#include "net/socket/address.h"
#include "net/tls/tls.h"

#define STREAM_TEXT_SIZE 128

struct stream;
struct tls_upstream;

enum stream_transport { STREAM_PLAIN, STREAM_UNIX, STREAM_TLS };

/* Any of them may be NULL. `owner` is what accept or connect was given. */
struct stream_events {
    /* Connected, and the handshake done where there is one. An accepted plain
     * stream opens in the next turn of the loop, never inside stream_accept. */
    void (*on_open)(struct stream *stream, void *owner);
    /* `data` is valid during the call. */
    void (*on_data)(struct stream *stream, struct slice data, void *owner);
    /* The peer has finished sending. Writing may still work. */
    void (*on_end)(struct stream *stream, void *owner);
    /* Runs once, as the last event. The owner must close the stream. */
    void (*on_error)(struct stream *stream, const struct error *err, void *owner);
    /* The write queue was in use and is now empty. */
    void (*on_drain)(struct stream *stream, void *owner);
};

struct stream_options {
    struct tls_context *tls;         /* NULL: plain; shared */
    const struct tls_expect *expect; /* clients; copied; may be NULL */
    uint64_t open_timeout_ms;        /* lookup, connect and handshake; 0: 10 s */
    size_t write_limit;              /* bytes queued at most; 0: 8 MiB */
    /* Instead of `tls`: a Service's upstream TLS settings, and the endpoint's host as
     * tls_upstream_session takes it. Shared. The stream has no identity. */
    struct tls_upstream *dial;
    struct slice upstream_tls_host;
    bool upstream_needs_h2; /* offers only h2 by ALPN, whatever the Service offers */
    /* Sent first, before any TLS handshake: a PROXY protocol header. Copied. */
    struct slice preamble;
    /* A failed write drops the queue but is not an error, so that what the peer sent before
     * it closed is still read. on_end or on_error follows from the read side. */
    bool reads_after_write_error;
};

/* Takes `fd` (also on failure): a connected TCP or UNIX socket. */
enum result stream_accept(uv_loop_t *loop, int fd, const struct stream_options *options,
                          const struct stream_events *events, void *owner,
                          struct stream **ret_stream, struct error *err);
/* `target` is "host:port" or "unix:PATH". Resolves the name and tries each address in turn.
 * Fails immediately only for a malformed target or when out of memory; on_error reports all
 * other failures. */
enum result stream_connect(uv_loop_t *loop, struct slice target,
                           const struct stream_options *options,
                           const struct stream_events *events, void *owner,
                           struct stream **ret_stream, struct error *err);

/* Writes to the socket and queues the rest. GW_AGAIN: not open yet. GW_LIMIT: the queue
 * would exceed its limit, and nothing was written. GW_CLOSED: ended, failed or closing.
 * Socket errors are reported later, by on_error. */
enum result stream_write(struct stream *stream, struct slice data); /* copies */
/* Takes `data`, which comes from malloc, even on failure. */
enum result stream_write_take(struct stream *stream, char *data, size_t size);
/* The number of queued bytes, after encryption. */
size_t stream_queued_bytes(const struct stream *stream);
/* No more writes; what is queued goes out, then close_notify and FIN. */
void stream_end(struct stream *stream);

/* While paused, on_data does not run. Data that was already read is kept, and on_end
 * follows it. Both functions may be called inside callbacks. */
void stream_pause(struct stream *stream);
void stream_resume(struct stream *stream);

typedef void (*stream_close_cb)(void *owner);
/* Drops the queued data. `closed` (may be NULL) is the last callback and runs in a later
 * loop iteration. A second call is ignored, and so is its callback. Accepts NULL. */
void stream_close(struct stream *stream, stream_close_cb closed);
/* Like stream_close(), but resets a TCP connection, which leaves no socket in TIME_WAIT. */
void stream_close_with_reset(struct stream *stream);
/* Like stream_end(), then discards input until the peer ends, and closes. It waits
 * `linger_ms`, and repeats the wait as long as the queue shrinks. No other callback
 * runs. */
void stream_close_gently(struct stream *stream, uint64_t linger_ms, stream_close_cb closed);

/* Replaces the callbacks and the owner, for example once ALPN has selected a protocol. */
void stream_set_events(struct stream *stream, const struct stream_events *events,
                       void *owner);

enum stream_transport stream_transport(const struct stream *stream);
bool stream_is_open(const struct stream *stream);
/* Whether it has no TCP connection yet, or failed before it had one. */
bool stream_is_connecting(const struct stream *stream);
/* Whether it failed because this process or machine ran out of descriptors, ports or
 * memory. */
bool stream_lacked_resources(const struct stream *stream);
/* The peer's certificate identity; kind NONE without a certificate. Never NULL once
 * open. */
const struct identity *stream_identity(const struct stream *stream);
/* Appends that certificate's subject (certificate_subject). False without a certificate. */
bool stream_subject(const struct stream *stream, struct buffer *out);
/* The ALPN protocol, empty without. */
struct slice stream_protocol(const struct stream *stream);
/* "10.0.0.1:7000" or "unix", for logs and error messages. Never NULL. */
const char *stream_peer_text(const struct stream *stream);
/* The recent minimum RTT, from the kernel; 0: unknown, or not TCP. */
uint64_t stream_round_trip_us(const struct stream *stream);
/* False for a UNIX socket. */
bool stream_peer_address(const struct stream *stream, struct address *ret_address);
uint64_t
stream_received_bytes(const struct stream *stream);      /* plain bytes given to on_data */
uint64_t stream_sent_bytes(const struct stream *stream); /* plain bytes taken by write */

#endif
