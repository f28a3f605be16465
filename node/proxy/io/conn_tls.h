/* TLS inside a flow: who uses the flow sees plaintext and the same events.
 *
 * A connection has no buffer of its own. What a read brought is decrypted into
 * the worker's one buffer of plaintext and delivered as one read event; records
 * going out are gathered in another and given to the kernel in one write. A
 * flow at rest costs what OpenSSL keeps of a connection. The worker's thread
 * only.
 *
 * The end of a side is close_notify: it reads as UV_EOF. A connection that ends
 * without one was cut, by whoever it was, and reads as UV_ECONNRESET; what cannot
 * be decrypted as UV_EPROTO. */
#ifndef GW_NODE_PROXY_IO_CONN_TLS_H
#define GW_NODE_PROXY_IO_CONN_TLS_H

#include "node/proxy/io/conn.h"

#include "base/buffer.h"
#include "base/list.h"

#include <openssl/ssl.h>

/* What is read at once of a TLS flow: with a record half read before, the plaintext
 * is not larger than what a plain flow delivers. */
#define CONN_TLS_READ_BYTES ((size_t)48 << 10)
/* What OpenSSL holds for a connection, as measured: during its handshake, half of which a
 * client has to fill, and at rest. */
#define CONN_TLS_HANDSHAKE_BYTES ((size_t)96 << 10)
#define CONN_TLS_REST_BYTES      ((size_t)9 << 10)

/* Of one worker, which its TLS flows share. Nothing in it outlasts an event. */
struct conn_tls_state {
    char *plain;    /* decrypted of the read under way */
    char *send_vec; /* small pieces, to be one record */
    char *out;      /* records to be written */
    size_t out_size;
    BIO_METHOD *method;
    struct list_link ends;      /* flows whose UV_EOF waits until they read */
    struct conn_tls *free;      /* kept for the next connections */
    size_t used_bytes;          /* by all its flows */
    uint64_t handshakes_failed; /* for tests */
};

/* False: out of memory. */
bool conn_tls_state_init(struct conn_tls_state *io);
/* After all its flows are gone. */
void conn_tls_state_deinit(struct conn_tls_state *io);
/* Delivers ends that waited; to be called before the loop waits. */
void conn_tls_state_run(struct conn_tls_state *io);

/* Between conn_init and the first byte. Takes the session, which has no BIOs yet.
 * False: out of memory; the flow can only be closed.
 *
 * Of a server, `secured` tells when the handshake is done or has failed; reading has to be
 * started for it (conn_read). Of a client, conn_connect's `connected` comes after the
 * handshake; before it nothing is to be sent or read. */
bool conn_secure_server(struct conn *conn, struct conn_tls_state *io, SSL *session);
bool conn_secure_client(struct conn *conn, struct conn_tls_state *io, SSL *session);

/* Known after the handshake, until `closed`; nothing of a plain flow. Borrowed. */
static inline bool conn_is_secure(const struct conn *conn)
{
    return conn->tls != NULL;
}
/* By ALPN; empty: none was agreed on. */
struct slice conn_tls_protocol(const struct conn *conn);
/* "TLSv1.3" */
struct slice conn_tls_version(const struct conn *conn);
struct slice conn_tls_cipher(const struct conn *conn);
/* The name that a client asked for, as it came; empty: none. */
struct slice conn_tls_server_name(const struct conn *conn);
bool conn_tls_is_resumed(const struct conn *conn);
const SSL *conn_tls_ssl(const struct conn *conn);
/* The other side's, or NULL. */
X509 *conn_tls_peer(const struct conn *conn);
/* Of a server: whether the certificate it showed is good for this host name. */
bool conn_tls_covers(const struct conn *conn, struct slice host);
/* Why TLS failed, as a static string; empty if the peer only closed the connection. */
struct slice conn_tls_failure(const struct conn *conn);
/* Of a client: whether the TCP connection stood, so that a failure is TLS's. */
bool conn_tls_has_begun(const struct conn *conn);
/* Of a client: the other side said no by an alert before anything else. By TLS 1.3 a server
 * that refuses our certificate, or the lack of one, does so when the handshake is over for
 * us (RFC 8446 §4.4.2.4), and reads nothing of what was sent. */
bool conn_tls_is_refused(const struct conn *conn);
/* Whether the other side closed TCP between two records without sending close_notify. The
 * read callback reports that as UV_ECONNRESET. */
bool conn_tls_lacks_close_notify(const struct conn *conn);
/* Of a client: to be resumed on another connection, shared (SSL_SESSION_free); NULL: none
 * that can be. */
SSL_SESSION *conn_tls_session(const struct conn *conn);

/* ---- for conn.c alone ---- */

struct conn_tls {
    SSL *ssl; /* owned */
    struct conn *conn;
    struct conn_tls_state *io;
    struct conn_tls *next_free;
    struct list_link waits;   /* in desk->ends */
    struct slice input;       /* read, not yet taken by OpenSSL */
    const char *failure;      /* static */
    struct buffer held;       /* plaintext that waits for a renegotiation to end */
    unsigned late_handshakes; /* started by the upstream since the last send */
    bool has_late_handshake;
    bool is_client;
    bool has_begun;          /* TCP stands */
    bool is_secured;         /* the handshake is done and told */
    bool is_broken;          /* OpenSSL wants no more calls */
    bool is_ended;           /* close_notify has come */
    bool lacks_close_notify; /* see conn_tls_lacks_close_notify */
    bool has_corked;         /* the last words of the handshake, in this read */
    bool has_heard;          /* bytes of the other side have come */
    bool is_refused;         /* see conn_tls_is_refused */
};

void conn_tls_received(struct conn *conn, struct slice data, int error);
void conn_tls_connected(struct conn *conn);
enum conn_result conn_tls_send(struct conn *conn, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent);
/* The flow reads again: an end that has come is due. */
void conn_tls_read(struct conn *conn);
/* Says close_notify, as far as the kernel takes it or the flow's queue does. */
void conn_tls_shutdown(struct conn *conn);
void conn_tls_goodbye(struct conn *conn);
void conn_tls_free(struct conn *conn);

/* conn.c's: what waits in the kernel for more goes now. */
void conn_uncork(struct conn *conn);
/* conn.c's, for conn_tls.c: bytes as they are. */
enum conn_result conn_send_raw(struct conn *conn, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent);

#endif
