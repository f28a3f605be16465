/* Who asked: a connection of HTTP/1, or a stream of HTTP/2. An exchange knows no
 * more of it than this, so that one code serves both.
 *
 * An answer goes to it piece by piece (send_vec.h), and a body comes from it by
 * exchange_body; what is around them on the wire is its own matter. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_DOWNSTREAM_H
#define GW_NODE_PROXY_EXCHANGE_DOWNSTREAM_H

#include "base/list.h"
#include "node/proxy/client_info/client_cert.h"
#include "node/proxy/io/conn_tls.h"
#include "node/proxy/io/send_vec.h"
#include "node/proxy/worker/revocation.h"

#define PEER_IP_SIZE 48

struct acceptor;
struct downstream;
struct exchange;
struct worker;

/* The other end of a connection; that of all streams on it. */
struct peer {
    struct acceptor *acceptor;       /* moves with the configuration */
    const struct conn *conn;         /* for what TLS knows of it */
    struct client_cert *client_cert; /* of its certificate; NULL: has shown none */
    uint8_t ip[16];                  /* network order */
    bool is_ip6;
    uint8_t end_reason; /* enum reason, if the gateway ends the connection */
    uint16_t port;
    uint8_t ip_text_size;
    char ip_text[PEER_IP_SIZE];
    /* What it connected to, as a proxy in front told; else its socket knows. */
    bool has_target, target_is_ip6;
    uint16_t target_port;
    uint8_t target[16];
    struct list_link
        kept; /* struct upstream_conn, that are for nobody else (upstream_conn.h) */
    struct revocation_mark revocation;
    uint64_t trust_id; /* of the client CAs that it was last checked against; 0: none */
    struct client_cert
        *unused_client_cert; /* instead of `badge`, while the Listener asks for none */
};

static inline struct slice peer_ip(const struct peer *peer)
{
    return slice_of(peer->ip_text, peer->ip_text_size);
}

static inline bool peer_is_secure(const struct peer *peer)
{
    return conn_is_secure(peer->conn);
}
/* ${cert.subject}; empty without certificate. */
static inline struct slice peer_subject(const struct peer *peer)
{
    return peer->client_cert == NULL ? (struct slice){NULL, 0} : peer->client_cert->subject;
}

struct downstream_type {
    struct slice protocol; /* "HTTP/2"; empty: HTTP/1 and the request's minor */
    /* Hands part of an answer on. CONN_QUEUED: exchange_drained follows. */
    enum conn_result (*send)(struct downstream *downstream, struct send_vec *send_vec);
    /* Part of an answer still waits to go. */
    bool (*is_writing)(const struct downstream *downstream);
    /* The exchange takes bytes of its body again. */
    void (*unblock)(struct downstream *downstream);
    /* The exchange is over and its answer has gone. */
    void (*done)(struct downstream *downstream);
    /* The answer cannot be finished: it ends so that nobody takes it for whole. */
    void (*abort)(struct downstream *downstream);
    /* It is gone, and with it whatever was under way. */
    void (*close)(struct downstream *downstream);
};

struct downstream {
    const struct downstream_type *type;
    struct worker *worker;
    struct peer *peer;         /* of its connection */
    struct exchange *exchange; /* under way, or NULL */
    bool is_blocked;           /* the exchange takes no more of its body now */
    bool has_unread_body;      /* the last response ended before its request did */
    bool wants_close;          /* after the answer under way; no matter to a stream */
    uint8_t end_reason;        /* enum reason, if the gateway resets the stream */
};

static inline enum conn_result downstream_send(struct downstream *downstream,
                                               struct send_vec *send_vec)
{
    return downstream->type->send(downstream, send_vec);
}
static inline bool downstream_is_writing(const struct downstream *downstream)
{
    return downstream->type->is_writing(downstream);
}
static inline void downstream_unblock(struct downstream *downstream)
{
    downstream->type->unblock(downstream);
}
static inline void downstream_done(struct downstream *downstream)
{
    downstream->type->done(downstream);
}
static inline void downstream_abort(struct downstream *downstream)
{
    downstream->type->abort(downstream);
}
static inline void downstream_close(struct downstream *downstream)
{
    downstream->type->close(downstream);
}

#endif
