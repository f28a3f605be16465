/* A client's connection: reads requests, one at a time and in order, and takes
 * the bytes of answers.
 *
 * Idle it holds no buffer. What is read and cannot be used yet (requests sent
 * ahead, a body the upstream is too slow for) waits in one block, and at a
 * limit reading stops. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_CLIENT_H
#define GW_NODE_PROXY_DOWNSTREAM_CLIENT_H

#include "node/proxy/downstream/acceptor.h"
#include "node/proxy/downstream/min_body_rate.h"
#include "node/proxy/exchange/downstream.h"

struct h2_session;

/* Requests sent ahead: above this nothing more is read. */
#define CLIENT_CARRY_BYTES ((size_t)16 << 10)
/* After a response that ends the connection, input is read and discarded for this long, so
 * that no reset overtakes the response. */
#define CLIENT_LINGER_MS 2000u
/* The same after each read of a body that is still arriving, within `limits.linger`. */
#define CLIENT_LINGER_BODY_MS 5000u

enum client_state {
    CLIENT_PREFACE,
    CLIENT_HELLO, /* of TLS that is passed through (tls_passthrough.h) */
    CLIENT_IDLE,
    CLIENT_HEAD,
    CLIENT_EXCHANGE,
    CLIENT_LINGER
};

/* A FIN does not tell whether the client has closed or only stopped sending. */
enum client_half_close {
    HALF_CLOSE_NONE,
    HALF_CLOSE_TIMED,   /* the request is cancelled unless a response comes in time */
    HALF_CLOSE_ANSWERED /* bytes were sent after the FIN; a closed socket replies with RST
                         */
};

struct client {
    struct conn conn; /* first */
    struct downstream downstream;
    struct peer peer;
    struct list_link link;
    struct client *next_free;
    struct deadline deadline;
    struct h2_session *session; /* HTTP/2; NULL: HTTP/1. Owned */
    struct head_reader head_reader;
    struct block *hello;      /* its parser, of a hello in pieces; owned */
    struct block *carry;      /* read ahead; owned */
    size_t carry_at;          /* from here on it is unused */
    uint64_t linger_until_ms; /* the latest end of a lingering close; 0: not extended */
    uint64_t served;
    struct min_body_rate pace;      /* of the body under way */
    struct conn_limit_place *place; /* NULL: not counted */
    uint8_t state;                  /* enum client_state */
    uint8_t half_close;             /* enum client_half_close */
    bool is_feeding;                /* client_feed is on the stack */
    bool is_fresh;                  /* its first bytes may begin HTTP/2 */
    /* HTTP/2 that is told to go. It opens windows while it reads, to which a closed socket
     * answers by a reset, and drops what it has not sent: so it stays until that has gone.
     */
    bool is_seen_out;
    bool is_untold; /* an answer that did not say close has ended since a drain began */
};

/* Takes the descriptor. */
void client_open(struct acceptor *acceptor, int fd);
/* Bytes as they are. CONN_QUEUED: exchange_drained follows. */
enum conn_result client_send(struct client *client, uv_buf_t *bufs, unsigned count);
/* Ends with a reset, so that no answer cut short is taken for whole. */
void client_abort(struct client *client);
/* Ends quietly: after a whole answer, or while idle. */
void client_close(struct client *client);
/* Ends once what is queued has gone; what still comes is read and dropped. */
void client_end(struct client *client);
/* Frees the kept ones; after all handles are gone. */
void client_free_all(struct worker *worker);

#endif
