/* The filter chain: how policies act on a request.
 *
 * A filter is a table of hooks. Each route compiles to an array of the filters that it uses
 * (filters/filter_list.c has their order). HTTP requests, TCP connections and
 * `gwctl explain` run that same array. The exchange calls no filter by name.
 *
 * Every hook may be NULL. `is_used` and `compile` run on the thread that compiles the
 * configuration, `explain` on any thread, and all others on the worker's thread.
 * docs/internals/extending.md has an example. */
#ifndef GW_NODE_PROXY_EXCHANGE_FILTER_H
#define GW_NODE_PROXY_EXCHANGE_FILTER_H

#include "node/proxy/exchange/exchange.h"
#include "node/runtime_config/dry_run_result.h"

/* When `on_request` runs. A chain is sorted by stage. */
enum filter_stage {
    /* Also for a request without a route: then `plan` is NULL. Cannot pause. */
    FILTER_STAGE_CLIENT,
    /* Checks that also apply to a CORS preflight. Cannot pause. */
    FILTER_STAGE_ROUTE,
    /* Authentication and authorization. After a pause in this stage or the next, both run
     * again from the start on the unchanged request, so no partial decision is kept. */
    FILTER_STAGE_AUTH,
    /* Limits. They come last so that a request that is rejected earlier uses none. */
    FILTER_STAGE_LIMITS,
    /* The request is admitted. After a pause, the filter that paused runs again. */
    FILTER_STAGE_TRAFFIC,
    /* Only for a request that goes to an upstream. Cannot pause. A rejection gets none of
     * the route's response headers. */
    FILTER_STAGE_UPSTREAM,
    FILTER_STAGE_COUNT
};

enum filter_result {
    FILTER_CONTINUE,
    FILTER_REJECT, /* see filter_reject() */
    FILTER_REPLY,  /* see filter_reply() */
    /* Waits until the filter calls exchange_resume(), which it must not do from inside a
     * hook of the same request. The body stays with the client meanwhile. */
    FILTER_PAUSE
};

/* What a filter does with a connection of a Listener in mode tcp or tls-passthrough. */
enum filter_tcp {
    FILTER_TCP_DENY, /* the default, so that a check that needs HTTP fails closed */
    FILTER_TCP_RUN,  /* `on_request`, `explain` and `on_release` run */
    FILTER_TCP_SKIP  /* the filter has no meaning for TCP */
};

/* The argument of the hooks. All pointers are borrowed for the call. */
struct filter_ctx {
    struct exchange *exchange;      /* NULL in `explain` */
    struct dry_run_result *dry_run; /* only in `explain` */
    const struct plan *plan;
    const void *config; /* what the filter's `compile` returned */
    void *state; /* the filter's `state_size` bytes for this request, zero at first */
    bool is_tcp;
    bool is_preflight; /* a CORS preflight: `plan` is that of the announced request */

    /* Only in `on_request`, `add_headers` and `on_forward`. For TCP, the query has only the
     * server name in `host`, and `vars` has only `client_ip`. */
    struct route_query *query;
    struct template_vars *vars;
    bool is_body_too_large; /* by the length that the request announces */

    /* Results, set by the functions below. */
    enum reason reason;
    uint16_t status;          /* 0: that of the reason */
    uint32_t allowed_methods; /* for the Allow header of a 405 */
    uint32_t pause_ms;        /* 0: until exchange_resume() */
    uint32_t position;        /* in the chain, of the filter that did not continue */
};

struct filter_type {
    const char *name;
    enum filter_stage stage;
    enum filter_tcp tcp;
    size_t state_size; /* per request, in the exchange's arena */

    /* A filter with neither of these two hooks is in every chain. */
    bool (*is_used)(const struct plan *plan);
    /* Compiles the filter's Policy section into `compile->arena`. If it leaves
     * *ret_config NULL, the route does not use the filter. */
    enum result (*compile)(const struct filter_compile *compile, const void **ret_config,
                           struct error *err);

    enum filter_result (*on_request)(struct filter_ctx *ctx);
    /* Predicts `on_request`. It counts nothing, sends nothing and does not pause. */
    enum filter_result (*explain)(struct filter_ctx *ctx);
    /* The most calls of exchange_add_change() that the filter will make for this request,
     * in `add_headers` and `on_response`. */
    uint32_t (*count_headers)(struct filter_ctx *ctx);
    /* Adds headers to whichever response follows, also to a rejection by an earlier
     * filter. False: out of memory. */
    bool (*add_headers)(struct filter_ctx *ctx);
    /* The request's head for the upstream has been written. */
    void (*on_forward)(struct filter_ctx *ctx);
    /* Observes a piece of the request body, without its framing. */
    void (*on_request_body)(struct filter_ctx *ctx, struct slice piece);
    /* The request body is complete. May be called more than once. */
    void (*on_request_end)(struct filter_ctx *ctx);

    /* The head of the upstream's final response has arrived. True: this filter encodes the
     * body, and gets the next two hooks. Only one filter of a chain may do so. */
    bool (*on_response)(struct filter_ctx *ctx, const struct http_message *response);
    /* These replace body_stream_response() and body_stream_response_end(). */
    enum body_stream_result (*on_response_body)(struct filter_ctx *ctx, struct slice head,
                                                struct slice *data);
    enum body_stream_result (*on_response_end)(struct filter_ctx *ctx);
    /* Writes header lines that depend on the other headers of the upstream's response. */
    void (*write_headers)(struct filter_ctx *ctx, struct h1_write *out,
                          const struct http_message *response);

    /* The status is final. Called once for an HTTP request. */
    void (*on_done)(struct filter_ctx *ctx);
    /* Frees what the filter holds for the request and cancels what it waits for. Called
     * even if `on_request` was not, and possibly twice. */
    void (*on_release)(struct filter_ctx *ctx);

    /* State per worker: this many zeroed bytes, see filter_worker_state(). */
    size_t worker_state_size;
    void (*worker_init)(struct worker *worker, void *state);   /* before its loop runs */
    void (*worker_wake)(struct worker *worker, void *state);   /* by shared_zone.h */
    void (*worker_stop)(struct worker *worker, void *state);   /* cancels pending work */
    void (*worker_deinit)(struct worker *worker, void *state); /* after its loop ended */
};

/* Groups of hooks, so that a request does not walk the chain for a hook that none has. */
enum filter_hooks {
    FILTER_HOOKS_HEADERS = 1 << 0,
    FILTER_HOOKS_FORWARD = 1 << 1,
    FILTER_HOOKS_REQUEST_BODY = 1 << 2,
    FILTER_HOOKS_RESPONSE = 1 << 3,
    FILTER_HOOKS_DONE = 1 << 4,
    FILTER_HOOKS_RELEASE = 1 << 5
};

struct filter {
    const struct filter_type *type;
    const void *config;
    uint32_t state_offset;
};

/* Immutable. Routes with equal chains share one. */
struct filter_chain {
    const struct filter_chain *next_shared;
    uint32_t state_size;
    uint8_t hooks;                          /* enum filter_hooks */
    uint8_t starts[FILTER_STAGE_COUNT + 1]; /* of each stage; the last is the length */
    struct filter filters[];
};

/* A filter's state on one worker. */
struct filter_worker {
    const struct filter_type *type;
    void *state; /* owned */
};

/* ---- for filters ---- */

static inline enum filter_result filter_reject(struct filter_ctx *ctx, enum reason reason)
{
    ctx->reason = reason;
    return FILTER_REJECT;
}

/* The same with a status other than the reason's. */
static inline enum filter_result filter_reject_with(struct filter_ctx *ctx, uint16_t status,
                                                    enum reason reason)
{
    ctx->status = status;
    return filter_reject(ctx, reason);
}

/* Continues if the reason is REASON_NONE, and rejects otherwise. */
static inline enum filter_result filter_result_of(struct filter_ctx *ctx,
                                                  enum reason reason)
{
    return reason == REASON_NONE ? FILTER_CONTINUE : filter_reject(ctx, reason);
}

/* Responds with the status, headers and body of `reply`, which must outlive the request.
 * Only for HTTP, and from FILTER_STAGE_ROUTE to FILTER_STAGE_TRAFFIC. */
static inline enum filter_result filter_reply(struct filter_ctx *ctx,
                                              const struct plan_response *reply)
{
    if (ctx->exchange != NULL)
        ctx->exchange->reply = reply;
    return FILTER_REPLY;
}

/* Pauses for `ms`, which is above 0. The time counts against the request's deadline; if
 * that passes first, the request ends with `request_timeout`. */
static inline enum filter_result filter_pause_for(struct filter_ctx *ctx, uint32_t ms)
{
    ctx->pause_ms = ms;
    return FILTER_PAUSE;
}

/* For code that has no `ctx`. NULL if the request's chain does not have the filter. */
void *filter_state(const struct exchange *exchange, const struct filter_type *type);
/* The filter must have a `worker_state_size`. */
void *filter_worker_state(const struct worker *worker, const struct filter_type *type);

/* ---- for the exchange ---- */

/* Gives the request its chain and the filters their state. False: out of memory. */
bool filter_chain_attach(struct exchange *exchange, const struct filter_chain *chain);
/* Runs `on_request` from position `from` to the end of stage `last`, until a filter does
 * not continue. */
enum filter_result filter_chain_request(struct filter_ctx *ctx, uint32_t from,
                                        enum filter_stage last);
/* Runs `explain` for the stages from `first` to `last`. */
enum filter_result filter_chain_explain(struct filter_ctx *ctx,
                                        const struct filter_chain *chain,
                                        enum filter_stage first, enum filter_stage last);

static inline bool filter_chain_has(const struct exchange *exchange,
                                    enum filter_hooks hooks)
{
    return (exchange->filter_hooks & hooks) != 0;
}

/* Each runs one hook of all filters. Call it only if filter_chain_has() that hook. */
uint32_t filter_chain_count_headers(struct filter_ctx *ctx);
bool filter_chain_add_headers(struct filter_ctx *ctx);
void filter_chain_forward(struct filter_ctx *ctx);
void filter_chain_request_body(struct exchange *exchange, struct slice piece);
void filter_chain_request_end(struct exchange *exchange);
void filter_chain_response(struct exchange *exchange, const struct http_message *response);
void filter_chain_write_headers(struct exchange *exchange, struct h1_write *out,
                                const struct http_message *response);
void filter_chain_done(struct exchange *exchange);
void filter_chain_release(struct exchange *exchange);

/* These call `exchange->body_encoder`. */
enum body_stream_result filter_encode_body(struct exchange *exchange, struct slice head,
                                           struct slice *data);
enum body_stream_result filter_encode_end(struct exchange *exchange);

/* Runs `worker_wake` of all filters. */
void filter_wake_all(struct worker *worker);

#endif
