/* TLS on a connection (conn.h). The owner sees plaintext and the same events.
 *
 * A connection has no buffer of its own. Each read is decrypted into the worker's plaintext
 * buffer and delivered as one event. Outgoing records are collected in another buffer and
 * sent in one write. An idle connection costs only what OpenSSL keeps for it. The worker's
 * thread only.
 *
 * close_notify is reported as UV_EOF. A connection that ends without it was truncated, and
 * is reported as UV_ECONNRESET. Data that cannot be decrypted gives UV_EPROTO. */
#ifndef GW_NODE_PROXY_IO_CONN_TLS_H
#define GW_NODE_PROXY_IO_CONN_TLS_H

#include "node/proxy/io/conn.h"
#include "node/proxy/io/conn_tls_load.h"

#include "base/buffer.h"
#include "base/list.h"

#include <openssl/ssl.h>

/* The size of one read with TLS. Even with a partial record from the previous read, the
 * plaintext is no larger than a read on a plain connection. */
#define CONN_TLS_READ_BYTES ((size_t)48 << 10)
/* OpenSSL's measured memory per connection: during the handshake (half of it is used only
 * if the client sends that much), and afterwards. */
#define CONN_TLS_HANDSHAKE_BYTES ((size_t)96 << 10)
#define CONN_TLS_REST_BYTES      ((size_t)9 << 10)

/* Shared by the TLS connections of one worker. No buffer content outlasts an event. */
struct conn_tls_state {
    char *plain;    /* the plaintext of the current read */
    char *send_vec; /* joins small pieces into one record */
    char *out;      /* records to be written */
    size_t out_size;
    BIO_METHOD *method;
    struct list_link ends; /* connections with a UV_EOF to deliver */
    struct conn_tls_loader loader;
    struct conn_tls *free;      /* kept for the next connections */
    size_t used_bytes;          /* by all its connections */
    uint64_t handshakes_failed; /* for tests */
};

/* `loop` need not be initialised yet. False: out of memory. */
bool conn_tls_state_init(struct conn_tls_state *io, uv_loop_t *loop);
/* Call it after all its connections are closed. */
void conn_tls_state_deinit(struct conn_tls_state *io);
/* Delivers pending EOFs. Call it before the loop sleeps. */
void conn_tls_state_run(struct conn_tls_state *io);

/* Enables TLS, between conn_init and the first byte. Takes the session, which has no BIOs
 * yet. Returns false if out of memory; the connection must then be closed.
 *
 * As a server: start reading (conn_read), and `secured` reports the handshake's result. As
 * a client: `connected` follows the handshake. Do not send or read before it. */
bool conn_secure_server(struct conn *conn, struct conn_tls_state *io, SSL *session);
bool conn_secure_client(struct conn *conn, struct conn_tls_state *io, SSL *session);

/* The properties below are valid from the handshake until `closed`, and are borrowed. They
 * are empty for a plain connection. */
static inline bool conn_is_secure(const struct conn *conn)
{
    return conn->tls != NULL;
}
/* The ALPN protocol; empty if none was negotiated. */
struct slice conn_tls_protocol(const struct conn *conn);
/* "TLSv1.3" */
struct slice conn_tls_version(const struct conn *conn);
struct slice conn_tls_cipher(const struct conn *conn);
/* The client's SNI name, unmodified; empty if it sent none. */
struct slice conn_tls_server_name(const struct conn *conn);
bool conn_tls_is_resumed(const struct conn *conn);
const SSL *conn_tls_ssl(const struct conn *conn);
/* The peer's certificate, or NULL. */
X509 *conn_tls_peer(const struct conn *conn);
/* Server side: whether the certificate that was presented is valid for this host. */
bool conn_tls_covers(const struct conn *conn, struct slice host);
/* Why TLS failed, as a static string; empty if the peer only closed the connection. */
struct slice conn_tls_failure(const struct conn *conn);
/* Client side: whether TCP was connected, so that a failure is a TLS failure. */
bool conn_tls_has_begun(const struct conn *conn);
/* Client side: whether the server sent an alert before any data. A TLS 1.3 server rejects a
 * bad or missing client certificate after the client has finished its handshake (RFC 8446
 * §4.4.2.4), and reads none of the data that was sent. */
bool conn_tls_is_refused(const struct conn *conn);
/* Whether the other side closed TCP between two records without sending close_notify. The
 * read callback reports that as UV_ECONNRESET. */
bool conn_tls_lacks_close_notify(const struct conn *conn);
/* Client side: returns a reference (SSL_SESSION_free) to a session that another connection
 * can resume, or NULL. */
SSL_SESSION *conn_tls_session(const struct conn *conn);

/* ---- for conn.c alone ---- */

struct conn_tls {
    SSL *ssl; /* owned */
    struct conn *conn;
    struct conn_tls_state *io;
    struct conn_tls *next_free;
    struct list_link waits;        /* in io->ends */
    struct conn_tls_waiter waiter; /* for its certificate */
    struct slice input;            /* read, not yet taken by OpenSSL */
    const char *failure;           /* static */
    struct buffer held;       /* output during a renegotiation, or input during a load */
    unsigned late_handshakes; /* started by the upstream since the last send */
    bool has_late_handshake;
    bool is_client;
    bool has_begun;          /* TCP is connected */
    bool is_secured;         /* the handshake is complete and reported */
    bool is_broken;          /* OpenSSL must not be called again */
    bool is_ended;           /* close_notify has come */
    bool lacks_close_notify; /* see conn_tls_lacks_close_notify */
    bool has_corked;         /* this read corked the handshake's last message */
    bool has_heard;          /* application data has arrived */
    bool is_refused;         /* see conn_tls_is_refused */
};

void conn_tls_received(struct conn *conn, struct slice data, int error);
void conn_tls_connected(struct conn *conn);
enum conn_result conn_tls_send(struct conn *conn, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent);
/* Reading resumes: schedules a pending EOF. */
void conn_tls_read(struct conn *conn);
/* Sends or queues close_notify. */
void conn_tls_shutdown(struct conn *conn);
void conn_tls_close(struct conn *conn);
void conn_tls_free(struct conn *conn);

/* In conn.c: sends the data that the kernel holds back. */
void conn_uncork(struct conn *conn);
/* In conn.c, for conn_tls.c: sends bytes without encrypting them. */
enum conn_result conn_send_raw(struct conn *conn, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent);

#endif
