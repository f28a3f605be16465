/* Request mirroring: sends a copy of a request to a second Service and discards the
 * response.
 *
 * The copy is a subrequest with its own bytes. It is sent once the whole request has
 * arrived and can outlive it, so a slow mirror never delays the client. It takes a slot in
 * the bulkhead of its Service. A copy that exceeds a limit is dropped and counted. Upgrade
 * requests are not mirrored. */
#include "http/connection_auth.h"
#include "node/proxy/client_info/proxy_protocol.h"
#include "node/proxy/exchange/filter.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/request_buffer.h"
#include "node/proxy/forward/subrequest.h"

#include <stdlib.h>

/* A request with a larger body is not copied. */
#define MIRROR_BODY_BYTES ((size_t)64 << 10)
/* The longest life of a copy whose route has no timeout. */
#define MIRROR_MAX_MS 60000u

struct mirror {
    struct subrequest subrequest;
    struct worker_config_service *pinned_service;
    struct worker_config *worker_config; /* pinned */
    struct bulkhead_state *bulkhead;     /* in which it holds a slot; NULL: none */
    struct mirror *next_free;
    struct list_link link;   /* of the worker's, once sent */
    struct client_info peer; /* the client's addresses, for the PROXY protocol */
    struct block *bytes;     /* head and body; owned, until the response begins */
    size_t head_size, body_size;
    bool is_chunked;
    uint64_t limit_ms;
};

struct mirror_state {
    struct mirror *unsent; /* owned; NULL: none */
};

struct mirror_worker {
    struct mirror *free_mirrors;
    struct list_link sent;
};

extern const struct filter_type mirror_filter;
static const struct subrequest_type mirror_type;

static void send_copy(struct filter_ctx *ctx);

static struct mirror_worker *pool_of(const struct worker *worker)
{
    return filter_worker_state(worker, &mirror_filter);
}

/* ---- memory ---- */

static struct mirror *mirror_take(struct worker *worker)
{
    struct mirror_worker *pool = pool_of(worker);
    struct mirror *mirror = pool->free_mirrors;

    if (mirror != NULL) {
        pool->free_mirrors = mirror->next_free;
    } else {
        mirror = malloc(sizeof *mirror);
        if (mirror == NULL)
            return NULL;
        worker->allocated++;
    }
    *mirror = (struct mirror){.subrequest = {.type = &mirror_type, .worker = worker}};
    return mirror;
}

static void mirror_release(struct mirror *mirror)
{
    struct worker *worker = mirror->subrequest.worker;
    struct mirror_worker *pool = pool_of(worker);

    subrequest_cancel(&mirror->subrequest);
    block_give(&worker->blocks, mirror->bytes);
    if (list_is_linked(&mirror->link))
        worker->background_count--;
    list_remove(&mirror->link);
    if (mirror->bulkhead != NULL)
        bulkhead_queue_release(worker, mirror->bulkhead);
    service_cache_unpin(worker, mirror->pinned_service);
    worker_config_unpin(mirror->worker_config);
    mirror->next_free = pool->free_mirrors;
    pool->free_mirrors = mirror;
}

static void worker_deinit(struct worker *worker, void *state)
{
    struct mirror_worker *pool = state;
    struct mirror *mirror;

    (void)worker;
    while ((mirror = pool->free_mirrors) != NULL) {
        pool->free_mirrors = mirror->next_free;
        free(mirror);
    }
}

/* ---- the request ---- */

static void count_dropped(struct worker *worker,
                          const struct worker_config_service *service)
{
    worker_metrics_mirror_dropped(&worker->counts, &service->live->counts,
                                  service->live->name);
}

/* Copies for a slow mirror pile up, so they stop well before a limit that clients share. */
static bool has_spare_capacity(struct worker *worker)
{
    return fd_limit_publish(worker) < worker->fd_limit.full / 4 * 3 &&
           (worker->memory_limit.limit_bytes == 0 ||
            memory_limit_used(worker) < worker->memory_limit.limit_bytes / 2);
}

static void drop_unsent(struct filter_ctx *ctx)
{
    struct mirror_state *state = ctx->state;
    struct mirror *mirror = state->unsent;

    state->unsent = NULL;
    if (mirror != NULL)
        mirror_release(mirror);
}

static void on_forward(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    struct mirror_state *state = ctx->state;
    const struct template_vars *vars = ctx->vars;
    const struct plan *plan = exchange->plan;
    struct worker *worker = exchange->worker;

    if (exchange->upgrade.size > 0 ||
        (plan->options->mirror_share < ENDPOINT_SHARE_ALL &&
         rng_below(&worker->rng, ENDPOINT_SHARE_ALL) >= plan->options->mirror_share))
        return;
    struct worker_config_service *pinned =
        service_cache_pin(exchange->worker_config, plan->options->mirror);
    if (pinned == NULL)
        return;
    struct worker_config_service *service =
        service_cache_secondary(exchange->service->target, pinned);
    struct mirror *mirror = has_spare_capacity(worker) ? mirror_take(worker) : NULL;
    if (mirror == NULL) {
        count_dropped(worker, service);
        service_cache_unpin(worker, pinned);
        return;
    }
    mirror->pinned_service = pinned;
    mirror->worker_config = worker_config_pin(exchange->worker_config);
    mirror->subrequest.service = service;
    mirror->subrequest.retry = &plan->policy->retry;
    mirror->subrequest.method = exchange->method;
    mirror->subrequest.is_repeatable = exchange->is_repeatable;
    mirror->subrequest.connection_request = (struct connection_request){
        .peer = &mirror->peer,
        .is_copy = true,
        .is_grpc = exchange->is_grpc,
        .has_connection_auth = connection_auth_in_lines(exchange->head)};
    affinity_read_for(service->target, vars->query, vars->client_ip,
                      &mirror->subrequest.affinity);
    if (service->target->proxy_protocol_version != 0)
        proxy_protocol_copy_peer(exchange->downstream->peer, &mirror->peer);
    mirror->is_chunked = exchange->upstream_framing == HTTP_FRAMING_CHUNKED;
    mirror->limit_ms =
        plan->policy->timeout_ms == 0 || plan->policy->timeout_ms > MIRROR_MAX_MS
            ? MIRROR_MAX_MS
            : plan->policy->timeout_ms;
    state->unsent = mirror;
    if (!block_append(&worker->blocks, &mirror->bytes, exchange->head)) {
        count_dropped(worker, service);
        drop_unsent(ctx);
        return;
    }
    mirror->head_size = exchange->head.size;
    if (exchange->body_done)
        send_copy(ctx);
}

static void on_request_body(struct filter_ctx *ctx, struct slice piece)
{
    struct exchange *exchange = ctx->exchange;
    const struct mirror_state *state = ctx->state;
    struct mirror *mirror = state->unsent;

    if (mirror == NULL)
        return;
    bool fits = mirror->body_size + piece.size <= MIRROR_BODY_BYTES;
    mirror->body_size += piece.size;
    fits = fits && block_append(&exchange->worker->blocks, &mirror->bytes, piece);
    if (fits)
        return;
    count_dropped(exchange->worker, mirror->subrequest.service);
    drop_unsent(ctx);
}

static void worker_init(struct worker *worker, void *state)
{
    struct mirror_worker *pool = state;

    (void)worker;
    list_init(&pool->sent);
}

static void cancel_sent(struct worker *worker, void *state)
{
    struct mirror_worker *pool = state;

    (void)worker;
    list_each (&pool->sent, link) {
        mirror_release(container_of(link, struct mirror, link));
    }
}

/* ---- the subrequest ---- */

static struct mirror *mirror_of(struct subrequest *subrequest)
{
    return container_of(subrequest, struct mirror, subrequest);
}

static bool write_request(struct subrequest *subrequest,
                          const struct target_endpoint *endpoint,
                          struct send_vec *ret_gather)
{
    const struct mirror *mirror = mirror_of(subrequest);
    const struct slice bytes = block_slice(mirror->bytes);

    (void)endpoint;
    send_vec_init(ret_gather, slice_sub(bytes, 0, mirror->head_size), mirror->is_chunked);
    if (bytes.size > mirror->head_size)
        send_vec_piece(ret_gather, slice_from(bytes, mirror->head_size));
    if (mirror->is_chunked)
        ret_gather->end = CHUNKED_LAST;
    return true;
}

static bool on_head(struct subrequest *subrequest, const struct http_message *message)
{
    struct mirror *mirror = mirror_of(subrequest);

    (void)message;
    block_give(&subrequest->worker->blocks, mirror->bytes);
    mirror->bytes = NULL;
    return true;
}

static void on_end(struct subrequest *subrequest, enum subrequest_result result)
{
    if (result == SUBREQUEST_NOT_SENT)
        count_dropped(subrequest->worker, subrequest->service);
    mirror_release(mirror_of(subrequest));
}

static const struct subrequest_type mirror_type = {
    .write = write_request, .on_end = on_end, .on_head = on_head};

/* The copy is complete, so its length is known. */
static void unchunk(struct mirror *mirror)
{
    const size_t removed = request_buffer_unchunk(mirror->bytes->data, mirror->bytes->size,
                                                  (uint32_t)mirror->body_size);

    mirror->bytes->size -= removed;
    mirror->head_size -= removed;
    mirror->is_chunked = false;
}

static void send_copy(struct filter_ctx *ctx)
{
    struct mirror_state *state = ctx->state;
    struct mirror *mirror = state->unsent;
    struct worker *worker = ctx->exchange->worker;

    if (mirror == NULL)
        return;
    if (mirror->is_chunked && mirror->subrequest.service->target->buffers_requests)
        unchunk(mirror);
    state->unsent = NULL;
    list_append(&pool_of(worker)->sent, &mirror->link);
    worker->background_count++;
    if (bulkhead_queue_try(worker, mirror->subrequest.service, &mirror->bulkhead))
        subrequest_start(&mirror->subrequest, mirror->limit_ms);
    else
        on_end(&mirror->subrequest, SUBREQUEST_NOT_SENT);
}

static bool is_used(const struct plan *plan)
{
    return plan->options->mirror != NULL;
}

const struct filter_type mirror_filter = {
    .name = "mirror",
    .stage = FILTER_STAGE_UPSTREAM,
    .tcp = FILTER_TCP_SKIP,
    .state_size = sizeof(struct mirror_state),
    .is_used = is_used,
    .on_forward = on_forward,
    .on_request_body = on_request_body,
    .on_request_end = send_copy,
    .on_release = drop_unsent,
    .worker_state_size = sizeof(struct mirror_worker),
    .worker_init = worker_init,
    .worker_stop = cancel_sent,
    .worker_deinit = worker_deinit,
};
