/* Who asked: a connection of HTTP/1, or a stream of HTTP/2. An exchange knows no
 * more of it than this, so that one code serves both.
 *
 * An answer goes to it piece by piece (gather.h), and a body comes from it by
 * exchange_body; what is around them on the wire is its own matter. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_CALLER_H
#define GW_NODE_PROXY_EXCHANGE_CALLER_H

#include "base/list.h"
#include "node/proxy/exchange/badge.h"
#include "node/proxy/filters/revocation.h"
#include "node/proxy/io/flow_tls.h"
#include "node/proxy/io/gather.h"

#define PEER_IP_SIZE 48

struct acceptor;
struct caller;
struct exchange;
struct worker;

/* The other end of a connection; that of all streams on it. */
struct peer {
    struct acceptor *acceptor; /* moves with the configuration */
    const struct flow *flow;   /* for what TLS knows of it */
    struct badge *badge;       /* of its certificate; NULL: has shown none */
    uint8_t ip[16];            /* network order */
    bool is_ip6;
    uint8_t end_reason; /* enum reason, if the gateway ends the connection */
    uint16_t port;
    uint8_t ip_text_size;
    char ip_text[PEER_IP_SIZE];
    /* What it connected to, as a proxy in front told; else its socket knows. */
    bool has_target, target_is_ip6;
    uint16_t target_port;
    uint8_t target[16];
    struct list_link kept; /* struct outlet, that are for nobody else (outlet.h) */
    struct revocation_mark revocation;
    uint64_t trust_id; /* of the client CAs that it was last checked against; 0: none */
    struct badge *unused_badge; /* instead of `badge`, while the Listener asks for none */
};

static inline struct slice peer_ip(const struct peer *peer)
{
    return slice_of(peer->ip_text, peer->ip_text_size);
}

static inline bool peer_is_secure(const struct peer *peer)
{
    return flow_is_secure(peer->flow);
}
/* ${cert.subject}; empty without certificate. */
static inline struct slice peer_subject(const struct peer *peer)
{
    return peer->badge == NULL ? (struct slice){NULL, 0} : peer->badge->subject;
}

struct caller_type {
    struct slice protocol; /* "HTTP/2"; empty: HTTP/1 and the request's minor */
    /* Hands part of an answer on. FLOW_QUEUED: exchange_drained follows. */
    enum flow_result (*send)(struct caller *caller, struct gather *gather);
    /* Part of an answer still waits to go. */
    bool (*is_writing)(const struct caller *caller);
    /* The exchange takes bytes of its body again. */
    void (*unblock)(struct caller *caller);
    /* The exchange is over and its answer has gone. */
    void (*done)(struct caller *caller);
    /* The answer cannot be finished: it ends so that nobody takes it for whole. */
    void (*abort)(struct caller *caller);
    /* It is gone, and with it whatever was under way. */
    void (*close)(struct caller *caller);
};

struct caller {
    const struct caller_type *type;
    struct worker *worker;
    struct peer *peer;         /* of its connection */
    struct exchange *exchange; /* under way, or NULL */
    bool is_blocked;           /* the exchange takes no more of its body now */
    bool has_unread_body;      /* the last response ended before its request did */
    bool wants_close;          /* after the answer under way; no matter to a stream */
    uint8_t end_reason;        /* enum reason, if the gateway resets the stream */
};

static inline enum flow_result caller_send(struct caller *caller, struct gather *gather)
{
    return caller->type->send(caller, gather);
}
static inline bool caller_is_writing(const struct caller *caller)
{
    return caller->type->is_writing(caller);
}
static inline void caller_unblock(struct caller *caller)
{
    caller->type->unblock(caller);
}
static inline void caller_done(struct caller *caller)
{
    caller->type->done(caller);
}
static inline void caller_abort(struct caller *caller)
{
    caller->type->abort(caller);
}
static inline void caller_close(struct caller *caller)
{
    caller->type->close(caller);
}

#endif
