/* A stream's private state, shared by stream.c (reading, errors, closing), stream_write.c
 * and stream_open.c. */
#ifndef GW_NET_STREAM_STREAM_INTERNAL_H
#define GW_NET_STREAM_STREAM_INTERNAL_H

#include "net/stream/connector.h"
#include "net/stream/stream.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#define RECORD_SIZE 16384 /* of TLS */

enum stream_state {
    STATE_LOOKUP,
    STATE_CONNECT,
    STATE_HANDSHAKE,
    STATE_PLAIN_OPENS,
    STATE_OPEN
};

struct stream {
    uv_loop_t *loop;
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } io;
    uv_timer_t timer;
    unsigned pending; /* handles and lookups that will call back; freed at 0 when closing */
    enum stream_state state;
    enum stream_transport transport;

    struct stream_events events;
    void *owner;
    stream_close_cb closed;
    void *closed_owner;

    struct tls_context *tls;   /* shared; NULL: plain */
    struct tls_upstream *dial; /* shared; set instead of `tls` */
    SSL *ssl;                  /* owned */
    BIO *in;                   /* owned by ssl */
    BIO *out;
    struct identity identity;

    struct address_lookup lookup;
    struct connector *connector; /* owned; only while connecting */
    uint64_t open_timeout_ms;

    uv_write_t write;
    char *flight;          /* owned; the data of the current uv_write, or NULL */
    struct buffer waiting; /* queued after `flight` */
    size_t write_limit;
    struct buffer preamble;
    bool reads_after_write_error;
    uv_shutdown_t shutdown;

    uint64_t linger_ms;
    size_t linger_queued; /* when lingering began or was last prolonged */

    struct error failure; /* reported by the timer */
    int failure_status;   /* libuv's code for it; or 0 */
    struct address peer;
    bool has_peer;
    char peer_text[STREAM_TEXT_SIZE];
    uint64_t received_bytes;
    uint64_t sent_bytes;

    bool io_open; /* uv_close is due on io */
    bool looking_up;
    bool closing;
    bool lingering; /* closes once the peer has ended */
    bool failed;    /* on_error was called or is due */
    bool ended;     /* no more writes */
    bool shut_down; /* uv_shutdown is under way or done */
    bool shutdown_done;
    bool raw_eof; /* the socket returned EOF */
    bool end_reported;
    bool paused;
    bool reading; /* uv_read_start is active */
    bool pumping;
    bool had_to_wait; /* on_drain is due when the queue is empty */
};

/* A handle or lookup has called back for the last time; frees the stream after the last. */
void stream_part_done(struct stream *stream);
void stream_on_io_closed(uv_handle_t *handle);
void stream_stop_reading(struct stream *stream);
void stream_fail(struct stream *stream, const struct error *failure);
/* Reports a failure in the next loop iteration. For errors inside the owner's own calls. */
void stream_fail_soon(struct stream *stream, enum result code, const char *what,
                      int status);
/* Runs the stream's timer in the next loop iteration. */
void stream_soon(struct stream *stream);
void stream_on_timer(uv_timer_t *timer);
void stream_report_end(struct stream *stream);

/* Sends or queues bytes without encrypting them. */
enum result stream_send_raw(struct stream *stream, struct slice data);
/* Sends what the TLS session has produced. */
enum result stream_flush_tls(struct stream *stream);

/* Advances the handshake and decrypts as much input as possible. */
void stream_pump(struct stream *stream);
void stream_start_reading(struct stream *stream);
void stream_open_now(struct stream *stream); /* calls on_open */

#endif
