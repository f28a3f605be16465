/* One request to the admin API. It comes from this node's UNIX socket or TLS port, or
 * from another node that forwarded it; handlers do not see the difference. Sending the
 * response ends and frees it. Control thread only. */
#ifndef GW_NODE_CONTROL_CORE_REQUEST_H
#define GW_NODE_CONTROL_CORE_REQUEST_H

#include "model/value/body_fields.h"
#include "model/value/problem_document.h"
#include "node/control/core/control_internal.h"
#include "node/control/core/rbac.h"

#define REQUEST_PATH_PARTS 5
#define REQUEST_TRIES      5

struct request;
struct admin_route;
struct write;
typedef void (*request_fn)(struct request *request);

struct request {
    struct list_link link;
    struct list_link lag_link; /* while it waits for an index or for propagation */
    struct control *control;
    struct http_server_request *call;   /* NULL if `forwarded` is set */
    struct member_forwarded *forwarded; /* from another node; never forwarded again */
    struct arena arena;

    /* Borrowed from `call` or from the forwarded payload. */
    struct slice method, path, query, body;
    struct slice if_match, if_none_match, idempotency_key, content_type;
    struct slice actor;  /* "admin:ann", "socket" */
    struct slice source; /* the client's address; empty: the UNIX socket */
    struct rbac rights;  /* of the client */
    struct slice parts[REQUEST_PATH_PARTS]; /* the decoded path after /v1 */
    size_t part_count;
    bool is_from_format_6_gwctl;
    bool is_stale; /* ?consistency=stale */
    const struct admin_route *route;

    uint64_t began_ms, deadline_ms;
    unsigned tries;
    request_fn next; /* runs when the wait ends */
    uint64_t wait_index;
    uv_timer_t *timer; /* a pause before the next try */

    /* For the response. */
    char etag[24];
    char allow[64];                  /* the Allow header of a 405 */
    uint64_t revision;               /* header gw-revision; 0: this node's */
    struct diagnostics *diagnostics; /* borrowed */
    const struct slice *changed;
    size_t changed_count;
    struct slice query_warnings; /* a JSON array for the response body; empty: none */

    struct write *write;                       /* owned */
    void (*deinit_write)(struct write *write); /* set together with `write` */
    struct job job;
    struct buffer out;      /* the response body, if a job writes it */
    struct buffer prepared; /* a write's body that this node built: rollback.c */
    uint64_t rollback_to;   /* the revision that `prepared` returns to */
    request_fn again;       /* builds `prepared` again for a retry */
    struct error err;
    struct slice selector;
    enum kind kind;

    /* propagation_wait.c */
    uint64_t wait_ms, wait_revision;
    struct slice wait_region; /* empty: all */
    uint64_t *awaited;        /* node ids, in the arena */
    size_t awaited_count;
    struct slice laggards;    /* names, for the response header; empty: none */
    struct slice quarantined; /* likewise */
};

/* Creates a request from the HTTP server's `call`. */
struct request *request_from_http(struct control *control, struct http_server_request *call,
                                  const struct rbac *rights);
/* Creates a request that another node forwarded, and takes `forwarded`. If it cannot
 * be decoded, responds with an error and returns NULL. */
struct request *request_from_forwarded(struct control *control,
                                       struct member_forwarded *forwarded);
/* A query parameter, decoded into the arena; false when absent. A bare name is "". The
 * route must declare it in its `query`. */
bool request_query(struct request *request, const char *name, struct slice *ret_value);
/* Reads `selector`, if it is given. Returns false after it has rejected an invalid
 * one. */
bool request_selector(struct request *request);
bool request_flag(struct request *request, const char *name);
/* Parses the body and checks it against `form`. Returns NULL after it has rejected
 * the request. */
const struct value *request_form(struct request *request, const struct body_fields *form);
/* Returns the client's name, its address and the operation, as the actor of a command
 * (command_actor). */
struct slice request_audit(struct request *request);
/* Milliseconds left until the deadline. */
uint64_t request_left_ms(const struct request *request);

/* Begins the response of a read in `out`, with the keys "revision" and "stale". The
 * caller adds the other keys. */
void request_begin(struct request *request, struct json_writer *writer, uint64_t revision);
/* The same for node-local data, which needs no quorum. */
void request_begin_own(struct request *request, struct json_writer *writer);

/* Each ends the request and frees it. */
void request_reply(struct request *request, unsigned status, struct slice body);
void request_fail(struct request *request, enum result code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void request_fail_error(struct request *request, const struct error *err);
/* Responds to a write with only {"changed": …}. */
void request_reply_changed(struct request *request, bool changed);
/* A callback for control_call(): responds that the proposal changed something, or
 * calls request_fail_call(). `owner` is the request. */
void request_changed(struct control_call *call);
/* Like request_changed(), for a removal: the response is {}. */
void request_removed(struct control_call *call);
/* Handles a failed proposal: responds with its error, or retries if the leader has
 * changed. The caller still owns the call. */
void request_fail_call(struct request *request, const struct control_call *call);
/* Responds with 503 no_quorum, listing the reachable voters and when the others were
 * last seen. */
void request_fail_no_quorum(struct request *request);

/* Ends the request without a response, so that the caller can stream one. Not for
 * forwarded requests. */
struct http_server_request *request_detach(struct request *request);

/* Runs `next` once this node can serve a linearizable read: it gets a read index from
 * the leader and waits until that index is visible here. Stale reads continue at once. */
void request_linearize(struct request *request, request_fn next);
/* Runs `next` if this node is the leader. Otherwise it forwards the request to the
 * leader and relays the response. */
void request_at_leader(struct request *request, request_fn next);
/* The same with the node that `?node=` names (default: this node). Needs no quorum. */
void request_at_node(struct request *request, request_fn next);
/* Retries after a short pause, because the leader has changed. */
void request_try_again(struct request *request, request_fn next);

/* For writes and linearizable reads. Returns false after it has ended the request because
 * this node is quarantined. */
bool request_passes_quarantine(struct request *request);

/* Called by catalog_source.c when more entries are visible. */
void request_visible(struct control *control);

#endif
