/* A request that the gateway sends on its own behalf, for forward-auth and mirroring.
 *
 * It is balanced, retried and counted like an ordinary request to its Service, over HTTP/1
 * or HTTP/2. It is not reported to the Service's breaker. The owner embeds the struct and
 * keeps the worker config pinned until `on_end` or subrequest_cancel(). The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_FORWARD_SUBREQUEST_H
#define GW_NODE_PROXY_FORWARD_SUBREQUEST_H

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/upstream/connection_pool.h"

struct subrequest;

enum subrequest_result {
    SUBREQUEST_COMPLETE, /* the whole response was read, whatever its status */
    SUBREQUEST_FAILED,   /* no connection, a reset or the timeout */
    SUBREQUEST_INVALID,  /* the response could not be read */
    SUBREQUEST_NOT_SENT, /* no endpoint was available, or all were at their limits */
    SUBREQUEST_NO_SOCKET /* this node is out of descriptors */
};

/* Only `on_end` may free the subrequest. `on_body` may be NULL. */
struct subrequest_type {
    /* Fills in the whole request, once per attempt. False: it cannot be written. */
    bool (*write)(struct subrequest *subrequest, const struct target_endpoint *endpoint,
                  struct send_vec *ret_gather);
    void (*on_end)(struct subrequest *subrequest, enum subrequest_result result);
    /* The head of the final response, borrowed. `write` is not called after this. False
     * ends with SUBREQUEST_INVALID. */
    bool (*on_head)(struct subrequest *subrequest, const struct http_message *message);
    void (*on_body)(struct subrequest *subrequest, struct slice piece);
};

struct subrequest {
    /* Set by the owner; the rest starts as zero. */
    const struct subrequest_type *type;
    struct worker *worker;
    struct worker_config_service *service;
    const struct retry_plan *retry;               /* the route's */
    struct connection_request connection_request; /* its peer must outlive the subrequest */
    struct affinity affinity;
    uint8_t method;     /* enum http_method */
    bool is_repeatable; /* `retry` covers the method */

    unsigned status; /* of the final response; 0: none yet */
    struct deadline deadline;
    uint64_t timeout_ms, until_ms, resolve_due_ms, began_us;
    struct upstream *upstream;
    uint32_t endpoint_index;
    uint32_t tried[BALANCE_TRIED_MAX], tried_count;
    uint8_t retries, interim_count;
    bool is_active;          /* between start and end */
    bool is_at_endpoint;     /* an attempt is under way */
    bool is_sent, is_broken; /* of the current connection */
    bool is_retrying, was_reused, was_resent, lacks_socket;
    bool is_unprocessed, has_local_error; /* of the current attempt, see evidence.h */
};

/* `on_end` may be called before this returns. */
void subrequest_start(struct subrequest *subrequest, uint64_t timeout_ms);
/* The same from the next turn of the loop, so no callback runs within the caller. */
void subrequest_start_later(struct subrequest *subrequest, uint64_t timeout_ms);
/* Ends it without `on_end`. Does nothing if it has not started or has ended. */
void subrequest_cancel(struct subrequest *subrequest);

#endif
