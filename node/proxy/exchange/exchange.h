/* One request and its response, from the parsed headers until the last byte is written.
 *
 * An exchange pins a configuration, owns an arena and has one timer. It is reused with its
 * arena, so a warm worker allocates nothing for it. The modules of this folder read and
 * write an exchange, but never advance or end it: forward/exchange_lifecycle.h does that.
 * The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_EXCHANGE_H
#define GW_NODE_PROXY_EXCHANGE_EXCHANGE_H

#include "http/chunked.h"
#include "http/grpc.h"
#include "node/health_state/extra_trial.h"
#include "node/policy/limits/in_flight_table.h"
#include "node/proxy/exchange/affinity.h"
#include "node/proxy/exchange/downstream.h"
#include "node/proxy/io/body_buffer.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/upstream/service_cache.h"

#define EXCHANGE_FAILURES  5u /* logged; as many as there may be retries */
#define EXCHANGE_SERVICES  3u /* the auth service, the chosen one and the fallback */
#define EXCHANGE_BULKHEADS 2u /* the route's bulkhead, then the service's */

enum exchange_phase {
    PHASE_FREE,
    PHASE_PAUSED,  /* by a filter, see filter.h */
    PHASE_QUEUE,   /* waiting for a bulkhead slot */
    PHASE_WAIT,    /* waiting for a retry's backoff */
    PHASE_RESOLVE, /* waiting for DNS */
    PHASE_CONNECT,
    PHASE_HOLE,   /* a drill's black hole: the endpoint never responds */
    PHASE_SENT,   /* the head is sent; waiting for the response head */
    PHASE_RELAY,  /* the response head has been relayed */
    PHASE_UPLOAD, /* the response is complete, the request is not; see upload.h */
    PHASE_TUNNEL, /* after 101: bytes both ways, see tunnel.h */
    PHASE_FLUSH   /* the response is complete; its write queue drains */
};

/* A response header to change. Its template was expanded while the request was parsed. */
struct exchange_change {
    struct slice name;
    struct slice value; /* data NULL: remove */
    bool add;
};

/* The span of an attempt (tracing.h). */
struct attempt_span {
    uint64_t id;     /* 0: not traced */
    unsigned number; /* among the exchange's attempts, from 0 */
};

/* A response that replaces the gateway's problem document, such as an auth service's login
 * page. The slices last as long as the exchange. */
struct exchange_denial {
    uint16_t status;
    struct slice headers; /* "name: value\r\n" lines */
    struct slice body;
};

/* See retry.c. */
struct retry_state {
    uint8_t failovers;      /* retries that do not count against `retry.max` */
    bool takes_last_resort; /* the next attempt may go to an endpoint that is down */
    bool awaits_crash; /* over budget: it is retried only if its endpoint has crashed */
    bool has_suspected_crash;
    bool has_retried_status;
    uint64_t throttle_class; /* of its route and request class; 0: it is never throttled */
};

/* See balancer/hang.h. */
struct hang_watch {
    uint64_t class;     /* 0: the request is not watched */
    uint64_t due_ms;    /* of the next check; 0: none */
    uint64_t resent_ms; /* of the last resend */
    uint8_t resends;
    uint8_t counted; /* a bit for each scope in which the attempt is evidence already */
    bool is_trial;   /* it tests an endpoint that is suspected */
};

/* See forward/fair_share.h. Starts as zeros. */
struct fair_share_claim {
    struct {
        struct fair_share *share;     /* NULL: no slot is counted */
        in_flight_table_place *place; /* NULL: the client is not known */
    } slots[2];                       /* the route's, the service's */
    struct list_link in_holders;
    struct fair_share *asks_at; /* NULL: it does not wait for a preemption */
    uint64_t client;            /* 0: not computed yet */
    uint64_t wait_due_ms;       /* when it stops waiting; 0: it has not waited */
    uint64_t grace_due_ms;      /* nothing is preempted for it before this */
};

/* Of moving a piece of a body: see forward/body_stream.h and filter.h. */
enum body_stream_result {
    BODY_STREAM_OK,      /* all input is taken, or the body is done */
    BODY_STREAM_BLOCKED, /* no more can be taken now */
    BODY_STREAM_BAD,     /* the framing is wrong */
    BODY_STREAM_TOO_LARGE,
    BODY_STREAM_NO_MEMORY, /* part of the request body could not be kept */
    BODY_STREAM_FAILED     /* the receiving side is broken */
};

struct exchange {
    struct worker *worker;
    struct downstream *downstream;
    struct worker_config *worker_config; /* pinned */
    const struct plan *plan;             /* NULL: none */
    struct route_counts *route;
    struct exchange *next_free;
    struct arena arena;
    struct deadline deadline;
    uint8_t phase; /* enum exchange_phase */
    bool is_raw;   /* a TCP connection, not an HTTP request */
    uint8_t pinned_service_count;
    struct worker_config_service *pinned_services[EXCHANGE_SERVICES];

    /* The request. */
    uint8_t method; /* enum http_method */
    uint8_t minor;
    bool client_keep_alive;
    uint8_t reason; /* enum reason of the failure */
    struct match_state match;
    struct slice request_id;
    struct slice consumer; /* the authenticated name, or the certificate's subject */
    const struct consumer_rate *own_rate; /* the Consumer's; borrowed; NULL: none */
    struct slice log_part; /* of the access log's line, see access_format.h; in the arena */
    bool is_sampled;       /* it is logged whatever its outcome */
    struct trace *trace;   /* in the arena; NULL: none (tracing.h) */
    uint64_t started_us;   /* time_monotonic_us */
    uint64_t total_due_ms, try_due_ms, active_ms;
    uint64_t connect_due_ms;             /* `try_due_ms` may be earlier, for a failover */
    uint32_t idle_ms, header_timeout_ms; /* 0: none */
    uint8_t framing;                     /* enum http_framing of the client's body */
    uint8_t upstream_framing;            /* if sent by HTTP/1: NONE, LENGTH or CHUNKED */
    bool body_ended;                     /* FRAMING_STREAM: the current piece is the last */
    bool body_done;                      /* the whole body has been read from the client */
    bool body_discard;
    /* Before it is proxied: the body is over the limit, or waits for 100 Continue. */
    bool is_body_unwanted;
    bool is_body_overdue; /* it timed out after the response, so the close does not wait */
    bool is_buffering;    /* it is dispatched at the end of its body (request_buffer.h) */
    uint64_t body_left, body_size, body_limit;
    struct chunked body_chunked;
    struct grpc_messages grpc_messages; /* see body_limit.h */
    struct body_buffer body_buffer;     /* of the body: not sent yet, or kept */
    bool held_is_all;                   /* it has the whole body so far, for a retry */
    bool keep_held;                     /* it is kept after it has been sent */
    bool is_repeatable;                 /* its method is one of `retry` */
    bool expects;             /* the client waits for 100 before it sends its body */
    bool is_grpc;             /* a gRPC call: errors are sent as grpc-status */
    bool accepts_events;      /* it asks for text/event-stream */
    uint64_t grpc_due_ms;     /* its own deadline; UINT64_MAX: none */
    bool has_client_deadline; /* the client, not the route, set `total_due_ms` */
    bool wants_trailers;      /* it sent "TE: trailers" */
    uint32_t forwards;        /* Max-Forwards of TRACE and OPTIONS, counted down */
    bool has_forwards;
    struct slice upgrade; /* protocols that go upstream; in the arena */
    struct block *body_trailers, *response_trailers; /* see trailers.h; owned */
    struct slice body_end; /* what of those goes upstream, once the body is done */

    /* See filter.h. */
    const struct filter_chain *filters;   /* NULL until the request is routed */
    char *filter_states;                  /* in the arena; NULL: no filter has any */
    const struct filter *body_encoder;    /* of the response; NULL: none */
    struct paused_request *paused;        /* in the arena; NULL: it was never paused */
    const struct exchange_denial *denial; /* NULL: none */
    uint16_t reject_status;               /* replaces the status of the reason; 0: none */
    uint8_t filter_hooks;                 /* of `filters` */
    bool has_timeouts;                    /* the route's timeouts have been started */

    /* Attempts. */
    struct slice head; /* for the upstream; in the arena */
    char *head_end;    /* rewritten by each attempt (deadline_header.h); or NULL */
    struct worker_config_service *service;
    struct affinity affinity;
    uint64_t forwarded_client; /* see connection_request.client */
    bool has_connection_auth;  /* NTLM or Negotiate credentials go upstream (pin.h) */
    struct bulkhead_state
        *bulkheads[EXCHANGE_BULKHEADS]; /* bulkheads in which it has a slot */
    uint8_t bulkhead_count;             /* passed, including those without a limit */
    struct bulkhead_state *waits_at;
    struct fair_share_claim claim;
    bool goes_first;    /* in that queue, before the client that holds most slots */
    bool is_over_queue; /* the queue was full: it waits only for a preemption */
    uint64_t
        ramp_due_ms; /* the end of its wait for a ramp (ramp.h); 0: it has not waited */
    uint64_t waits_since_us, waited_us;  /* waited_us: in earlier queues */
    struct list_link in_queue;           /* in `waits_at`, or in worker->queues */
    const struct location_map *location; /* in the arena; NULL: none (location.h) */
    struct exchange_change *changes;
    uint32_t change_count;
    uint32_t plain_changes;            /* without those of `body_encoder` */
    const struct plan_response *reply; /* for local_reply_plan(); NULL: that of `plan` */
    const struct slice *reply_values;  /* of its headers, then its body; expanded early */
    uint64_t retry_after_s;            /* for the Retry-After of an error; 0: none */
    const char *tls_failure;    /* static: why TLS failed in the last attempt, or NULL */
    struct slice reason_detail; /* of `reason`, for the log; not owned */
    struct slice bad_request_cause; /* for the client; static, safe in JSON; or empty */
    uint64_t verdict;               /* index of the health verdict; 0: none */
    bool is_rate_undecided;         /* it got 429 without being known to be over a limit */
    uint8_t client_ip[16];          /* network order; set only where bans are checked */
    bool is_client_ip6;
    bool is_watched;          /* it counts towards a ban, or its client's anomalies */
    bool is_auth_unavailable; /* rejected because credentials could not be checked */
    bool is_fallback;         /* the route's fallback has been used */
    /* See revocation.h. */
    struct grant *grant;       /* in the arena; may be NULL */
    struct slice forwarded_ip; /* in the arena; empty unless a trusted proxy sent it */
    struct revocation_mark revocation;
    /* See peer_relay_out.h. */
    struct worker_config_service
        *relay_out_for;       /* reached through another gateway; NULL: not relayed */
    struct slice direct_head; /* the head for a direct attempt */
    char *direct_end;
    uint8_t relay_reason; /* enum reason of the other gateway's local reply */
    bool is_surplus;      /* this node is overloaded, so another one serves it */
    bool is_counted_surplus;
    /* See peer_relay_in.h. */
    bool is_relayed_in; /* another gateway relays it to this one */
    uint8_t tier;       /* its importance; if relayed here, the sender's */
    struct service_live *relayed_service; /* the Service that counts it as relayed */
    struct health_slot *relayed_route; /* of the route that it matched there; may be NULL */
    /* See balancer/breaker_track.h. */
    uint64_t client;
    uint64_t request_class; /* 0: not classified */
    struct extra_trial extra_trial;
    uint64_t trial, endpoint_trial, route_trial; /* numbers; 0: none */
    bool was_extra_trial;                        /* at its current Service */
    bool is_admitted;                            /* the next attempt skips the breaker */
    bool is_recorded;                            /* the current attempt is recorded */
    uint32_t tried[BALANCE_TRIED_MAX];
    uint32_t tried_count;
    uint8_t connection_waits; /* how often it waited for a connection to be free */
    bool awaits_connection;   /* it waits for one now */
    uint32_t endpoint_index;
    struct endpoint *endpoint; /* of the current attempt */
    struct upstream *upstream;
    struct resolver_waiter resolver_waiter;
    struct list_link at_endpoint; /* while `endpoint` is set */
    uint8_t retries;
    struct retry_state retry;
    struct hang_watch hang;
    /* The cause of each retry, for the log: a status, or an enum reason. */
    uint16_t failures[EXCHANGE_FAILURES];
    bool is_retrying; /* holds a retry of the budget */
    bool is_in_budget;
    uint8_t hedge_count; /* further attempts that were made, or over budget */
    uint64_t hedge_due_ms;
    struct hedge *hedges; /* further attempts in flight; owned (hedge.c) */
    bool stale_used;      /* the one retry after a dead keep-alive connection */
    bool was_reused;
    bool is_unprocessed;  /* the upstream did not process the last attempt */
    bool is_unavailable;  /* gRPC UNAVAILABLE, which the plan retries */
    uint8_t grpc_status;  /* in the response headers; 0: OK or absent */
    bool upstream_broken; /* it accepts no more of the body, but may still respond */
    struct attempt_span span;
    uint64_t attempt_ms; /* when it began, by the loop's clock */
    uint64_t attempt_us; /* the same in microseconds */
    uint64_t took_us;    /* until the response head; 0: not received yet */
    /* See evidence.h. */
    uint64_t body_ms;     /* when bytes of the request body last arrived */
    bool has_local_error; /* the gateway lacked a resource for this attempt */
    bool was_read_slowly; /* the response had to wait for the client */
    bool is_response_evidence, is_latency_sample;

    /* The response. */
    unsigned status;
    bool response_started; /* bytes went to the client */
    bool response_done;    /* all of it was received */
    bool client_chunked;
    bool upstream_ended;   /* in a tunnel: it has closed its side */
    bool hides_length;     /* the body is encoded, so its length changes */
    uint8_t interim_count; /* 1xx of this attempt */
    bool upstream_unclean; /* it sent bytes after the response */
    uint64_t response_size;
    bool is_accounted;
    bool is_done_reported;

    /* Stands in for a client that left while its body is still forwarded (upload.h). */
    struct downstream detached;
    struct list_link in_detached;
};

/* Called before a stream passes the last part of its body, which may be empty. */
static inline void exchange_body_ends(struct exchange *exchange)
{
    exchange->body_ended = exchange->framing == HTTP_FRAMING_STREAM;
}
/* `bodyRate` does not apply while the client waits for 100 Continue or gets a response. */
static inline bool exchange_excuses_slow_body(const struct exchange *exchange)
{
    return exchange->phase != PHASE_UPLOAD &&
           (exchange->expects || exchange->response_started);
}
/* Changes a header of the response. A filter reserves the entry in `count_headers`. */
static inline void exchange_add_change(struct exchange *exchange, struct slice name,
                                       struct slice value, bool add)
{
    for (uint32_t i = 0; i < exchange->change_count && !add; i++)
        if (slice_equal_nocase(exchange->changes[i].name, name))
            exchange->changes[i].value.data = NULL; /* the last change wins */
    exchange->changes[exchange->change_count++] =
        (struct exchange_change){.name = name, .value = value, .add = add};
}

/* Counts a request that is shed, and sets its Retry-After. */
static inline void exchange_count_shed(struct exchange *exchange)
{
    metric_add(exchange->worker->overload.shed[exchange->tier], 1);
    exchange->retry_after_s = 1;
}

/* Records progress, which restarts the idle timeout. */
static inline void exchange_touch(struct exchange *exchange)
{
    exchange->active_ms = worker_now_ms(exchange->worker);
}

/* Returns the worker's state of a Service, which is pinned until the exchange ends. NULL:
 * out of memory. */
static inline struct worker_config_service *
exchange_pin_service(struct exchange *exchange, const struct service_handle *handle)
{
    for (unsigned i = 0; i < exchange->pinned_service_count; i++)
        if (exchange->pinned_services[i]->target->handle == handle)
            return exchange->pinned_services[i];
    struct worker_config_service *service =
        exchange->pinned_service_count == EXCHANGE_SERVICES
            ? NULL
            : service_cache_pin(exchange->worker_config, handle);
    if (service != NULL)
        exchange->pinned_services[exchange->pinned_service_count++] = service;
    return service;
}

/* Whether the request is sent through another gateway (forward/peer_relay_out.h). */
static inline bool exchange_is_relayed_out(const struct exchange *exchange)
{
    return exchange->relay_out_for != NULL;
}

/* Decides whether the connection closes after the response whose headers are being written.
 * A drain that begins later changes nothing: the client will send its next request. */
bool exchange_decide_close(const struct exchange *exchange);

#endif
