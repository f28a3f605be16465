/* One request to the admin API and its response, on a new blocking connection. One
 * thread. */
#ifndef GW_NET_HTTP_ADMIN_REQUEST_H
#define GW_NET_HTTP_ADMIN_REQUEST_H

#include "base/arena.h"
#include "base/buffer.h"
#include "net/http/http_request.h"
#include "net/stream/blocking.h"

struct value;

#define ADMIN_REPLY_MAX (256u << 20)

/* Streams the body of a 200 response instead of buffering it. */
struct body_taker {
    void (*begin)(void *owner); /* the body starts, or starts again */
    bool (*take)(void *owner, struct slice piece, struct error *err);
    void *owner;
};

struct admin_reply {
    int status;
    const struct body_taker *taker; /* borrowed; NULL: none */
    bool is_refused;                /* by the taker */
    char etag[32], revision[24], lag[32];
    char reason[32], request_id[160]; /* from a gateway listener */
    char quarantined[1024];           /* nodes whose state has diverged */
    char laggards[1024];              /* nodes that do not serve the change yet */
    uint64_t elapsed_ms;              /* from request to response; set by the caller */
    struct buffer body;
    struct arena arena;
    struct value *root; /* the parsed body; NULL if it is not JSON */
};

struct admin_request {
    const char *method;
    struct slice target;
    struct slice body; /* JSON */
    const char *if_match;
    struct slice token;       /* an Admin's token; empty: none */
    const char *content_type; /* NULL: application/json */
    const char *request_id;   /* NULL: a random one for writes */
    const struct body_taker *taker;
    uint64_t hold_ms;  /* extra time for which the server may delay its response */
    uint64_t idle_ms;  /* idle timeout of a streamed response; 0: not streamed */
    const char *after; /* for events: the ID of the last one received, or "" */
};

/* Deadlines on time_monotonic_ms(), in non-decreasing order. */
struct admin_request_deadlines {
    uint64_t connected_ms; /* including the handshake */
    uint64_t begun_ms;     /* the response head has arrived */
    uint64_t whole_ms;
};

/* Call it before each admin_request_run(). */
void admin_reply_init(struct admin_reply *response);
void admin_reply_free(struct admin_reply *response);
/* Sends any request on an open connection and reads the response's status and headers. */
enum result admin_reply_request_head(struct admin_reply *response,
                                     struct blocking *connection,
                                     const struct http_request *request,
                                     uint64_t deadline_ms, struct error *err);

/* Fills `response`, except for `root`. `tls` may be NULL for a UNIX socket, and
 * `request_id` may be NULL. If *ret_was_sent is true, the request may have taken effect,
 * whatever the result. Otherwise the error is GW_UNREACHABLE, GW_UNAUTHORISED or
 * GW_FORBIDDEN. */
enum result admin_request_run(const struct admin_request *request, struct slice endpoint,
                              struct tls_context *tls, const char *request_id,
                              const struct admin_request_deadlines *by,
                              struct admin_reply *response, bool *ret_was_sent,
                              struct error *err);

#endif
