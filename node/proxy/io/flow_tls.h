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
#ifndef GW_NODE_PROXY_IO_FLOW_TLS_H
#define GW_NODE_PROXY_IO_FLOW_TLS_H

#include "node/proxy/io/flow.h"

#include "base/buffer.h"
#include "base/list.h"

#include <openssl/ssl.h>

/* What is read at once of a TLS flow: with a record half read before, the plaintext
 * is not larger than what a plain flow delivers. */
#define FLOW_TLS_READ_BYTES ((size_t)48 << 10)
/* What OpenSSL holds for a connection, as measured: during its handshake, half of which a
 * client has to fill, and at rest. */
#define FLOW_TLS_HANDSHAKE_BYTES ((size_t)96 << 10)
#define FLOW_TLS_REST_BYTES      ((size_t)9 << 10)

/* Of one worker, which its TLS flows share. Nothing in it outlasts an event. */
struct flow_tls_desk {
    char *plain;  /* decrypted of the read under way */
    char *gather; /* small pieces, to be one record */
    char *out;    /* records to be written */
    size_t out_size;
    BIO_METHOD *method;
    struct list_link ends;      /* flows whose UV_EOF waits until they read */
    struct flow_tls *free;      /* kept for the next connections */
    size_t used_bytes;          /* by all its flows */
    uint64_t handshakes_failed; /* for tests */
};

/* False: out of memory. */
bool flow_tls_desk_init(struct flow_tls_desk *desk);
/* After all its flows are gone. */
void flow_tls_desk_deinit(struct flow_tls_desk *desk);
/* Delivers ends that waited; to be called before the loop waits. */
void flow_tls_desk_run(struct flow_tls_desk *desk);

/* Between flow_init and the first byte. Takes the session, which has no BIOs yet.
 * False: out of memory; the flow can only be closed.
 *
 * Of a server, `secured` tells when the handshake is done or has failed; reading has to be
 * started for it (flow_read). Of a client, flow_connect's `connected` comes after the
 * handshake; before it nothing is to be sent or read. */
bool flow_secure_server(struct flow *flow, struct flow_tls_desk *desk, SSL *session);
bool flow_secure_client(struct flow *flow, struct flow_tls_desk *desk, SSL *session);

/* Known after the handshake, until `closed`; nothing of a plain flow. Borrowed. */
static inline bool flow_is_secure(const struct flow *flow)
{
    return flow->tls != NULL;
}
/* By ALPN; empty: none was agreed on. */
struct slice flow_tls_protocol(const struct flow *flow);
/* "TLSv1.3" */
struct slice flow_tls_version(const struct flow *flow);
struct slice flow_tls_cipher(const struct flow *flow);
/* The name that a client asked for, as it came; empty: none. */
struct slice flow_tls_server_name(const struct flow *flow);
bool flow_tls_is_resumed(const struct flow *flow);
const SSL *flow_tls_ssl(const struct flow *flow);
/* The other side's, or NULL. */
X509 *flow_tls_peer(const struct flow *flow);
/* Of a server: whether the certificate it showed is good for this host name. */
bool flow_tls_covers(const struct flow *flow, struct slice host);
/* Why TLS failed, as a static string; empty if the peer only closed the connection. */
struct slice flow_tls_failure(const struct flow *flow);
/* Of a client: whether the TCP connection stood, so that a failure is TLS's. */
bool flow_tls_has_begun(const struct flow *flow);
/* Of a client: the other side said no by an alert before anything else. By TLS 1.3 a server
 * that refuses our certificate, or the lack of one, does so when the handshake is over for
 * us (RFC 8446 §4.4.2.4), and reads nothing of what was sent. */
bool flow_tls_is_refused(const struct flow *flow);
/* Whether the other side closed TCP between two records without sending close_notify. The
 * read callback reports that as UV_ECONNRESET. */
bool flow_tls_lacks_close_notify(const struct flow *flow);
/* Of a client: to be resumed on another connection, shared (SSL_SESSION_free); NULL: none
 * that can be. */
SSL_SESSION *flow_tls_session(const struct flow *flow);

/* ---- for flow.c alone ---- */

struct flow_tls {
    SSL *ssl; /* owned */
    struct flow *flow;
    struct flow_tls_desk *desk;
    struct flow_tls *next_free;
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
    bool lacks_close_notify; /* see flow_tls_lacks_close_notify */
    bool has_corked;         /* the last words of the handshake, in this read */
    bool has_heard;          /* bytes of the other side have come */
    bool is_refused;         /* see flow_tls_is_refused */
};

void flow_tls_received(struct flow *flow, struct slice data, int error);
void flow_tls_connected(struct flow *flow);
enum flow_result flow_tls_send(struct flow *flow, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent);
/* The flow reads again: an end that has come is due. */
void flow_tls_read(struct flow *flow);
/* Says close_notify, as far as the kernel takes it or the flow's queue does. */
void flow_tls_shutdown(struct flow *flow);
void flow_tls_goodbye(struct flow *flow);
void flow_tls_free(struct flow *flow);

/* flow.c's: what waits in the kernel for more goes now. */
void flow_uncork(struct flow *flow);
/* flow.c's, for flow_tls.c: bytes as they are. */
enum flow_result flow_send_raw(struct flow *flow, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent);

#endif
