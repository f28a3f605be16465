/* A client connection. It reads HTTP/1 requests one at a time, in order, and sends their
 * responses. An idle connection holds no buffer. Input that cannot be used yet (pipelined
 * requests, or a body for a slow upstream) waits in one block, and reading pauses at a
 * limit. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_CLIENT_H
#define GW_NODE_PROXY_DOWNSTREAM_CLIENT_H

#include "node/proxy/downstream/acceptor.h"
#include "node/proxy/downstream/min_body_rate.h"
#include "node/proxy/exchange/downstream.h"

struct h2_session;

/* Reading pauses at this many buffered bytes of pipelined requests. */
#define CLIENT_CARRY_BYTES ((size_t)16 << 10)
/* After a response that ends the connection, input is read and discarded for this long, so
 * that no reset overtakes the response. */
#define CLIENT_LINGER_MS 2000u
/* The same after each read of a body that is still arriving, within `limits.linger`. */
#define CLIENT_LINGER_BODY_MS 5000u

enum client_state {
    CLIENT_PROXY_HEADER,
    CLIENT_HELLO, /* of TLS that is passed through (tls_passthrough.h) */
    CLIENT_IDLE,
    CLIENT_HEAD,
    CLIENT_EXCHANGE,
    CLIENT_LINGER
};

/* A FIN does not show whether the client has closed or only stopped sending. */
enum client_half_close {
    HALF_CLOSE_NONE,
    HALF_CLOSE_TIMED,    /* the request is cancelled unless a response comes in time */
    HALF_CLOSE_RESPONDED /* bytes were sent after the FIN; a closed socket replies with RST
                          */
};

struct client {
    struct conn conn; /* first */
    struct downstream downstream;
    struct client_info peer;
    struct list_link link;
    struct client *next_free;
    struct deadline deadline;
    struct h2_session *session; /* HTTP/2; NULL: HTTP/1. Owned */
    struct head_reader head_reader;
    struct block *hello;      /* the parser of an incomplete ClientHello; owned */
    struct block *carry;      /* read ahead; owned */
    size_t carry_at;          /* offset of the first unprocessed byte */
    uint64_t linger_until_ms; /* the latest end of a lingering close; 0: not extended */
    uint64_t served;
    struct min_body_rate pace;     /* of the current request body */
    struct conn_limit_slot *place; /* NULL: not counted */
    uint8_t state;                 /* enum client_state */
    uint8_t half_close;            /* enum client_half_close */
    bool is_feeding;               /* feed() is on the stack */
    bool is_fresh;                 /* its first bytes may begin HTTP/2 */
    /* An HTTP/2 client that was sent GOAWAY. It sends WINDOW_UPDATE while it reads. A
     * closed socket would reply with a reset and drop unsent data, so the socket stays open
     * until all is sent. */
    bool awaits_delivery;
    bool is_close_unannounced; /* a response without `Connection: close` ended during a
                                  drain */
};

/* Takes the descriptor. */
void client_open(struct acceptor *acceptor, int fd);
/* Sends bytes without framing. After CONN_QUEUED, exchange_drained follows. */
enum conn_result client_send(struct client *client, uv_buf_t *bufs, unsigned count);
/* Closes with a reset, so that a truncated response does not look complete. */
void client_abort(struct client *client);
/* Closes normally: after a complete response, or while idle. */
void client_close(struct client *client);
/* Closes once the queue is sent. Further input is read and discarded. */
void client_end(struct client *client);
/* Frees the clients that are kept for reuse, after all handles are closed. */
void client_free_all(struct worker *worker);

#endif
