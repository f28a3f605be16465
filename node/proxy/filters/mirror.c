/* A copy is a subrequest with its own bytes, so it can outlive the client's request. It
 * takes a place in the bulkhead of its Service. */
#include "node/proxy/filters/mirror.h"

#include "http/connection_auth.h"
#include "node/proxy/attempt/bulkhead_queue.h"
#include "node/proxy/attempt/subrequest.h"
#include "node/proxy/exchange/request_buffer.h"
#include "node/proxy/io/proxy_protocol.h"

#include <stdlib.h>

struct mirror {
    struct subrequest subrequest;
    struct worker_config *serving; /* pinned */
    struct bulkhead_queue *gate;   /* in which it holds a place; NULL: none */
    struct mirror *next_free;
    struct list_link link; /* of the worker's, once sent */
    struct peer peer;      /* the client's addresses, for the PROXY protocol */
    struct block *bytes;   /* head and body; owned, until the response begins */
    size_t head_size, body_size;
    bool is_chunked;
    uint64_t limit_ms;
};

static const struct subrequest_type mirror_type;

/* ---- memory ---- */

static struct mirror *mirror_take(struct worker *worker)
{
    struct mirror *mirror = worker->free_mirrors;

    if (mirror != NULL) {
        worker->free_mirrors = mirror->next_free;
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

    subrequest_cancel(&mirror->subrequest);
    block_give(&worker->blocks, mirror->bytes);
    list_remove(&mirror->link);
    if (mirror->gate != NULL)
        bulkhead_queue_give(worker, mirror->gate);
    worker_config_unpin(mirror->serving);
    mirror->next_free = worker->free_mirrors;
    worker->free_mirrors = mirror;
}

void mirror_free_all(struct worker *worker)
{
    struct mirror *mirror;

    while ((mirror = worker->free_mirrors) != NULL) {
        worker->free_mirrors = mirror->next_free;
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
    return fd_limit_publish(worker) < worker->sockets.full / 4 * 3 &&
           (worker->budget.limit_bytes == 0 ||
            memory_limit_used(worker) < worker->budget.limit_bytes / 2);
}

void mirror_begin(struct exchange *exchange, const struct template_vars *vars)
{
    const struct plan *plan = exchange->plan;
    struct worker *worker = exchange->worker;

    if (plan->mirror == NULL || exchange->upgrade.size > 0 ||
        (plan->mirror_share < ENDPOINT_SHARE_ALL &&
         rng_below(&worker->rng, ENDPOINT_SHARE_ALL) >= plan->mirror_share))
        return;
    struct worker_config_service *service =
        worker_config_other(exchange->serving, exchange->service->target, plan->mirror);
    struct mirror *mirror = has_spare_capacity(worker) ? mirror_take(worker) : NULL;
    if (mirror == NULL) {
        count_dropped(worker, service);
        return;
    }
    mirror->serving = worker_config_pin(exchange->serving);
    mirror->subrequest.service = service;
    mirror->subrequest.retry = &plan->retry;
    mirror->subrequest.method = exchange->method;
    mirror->subrequest.is_repeatable = exchange->is_repeatable;
    mirror->subrequest.call =
        (struct pool_call){.peer = &mirror->peer,
                           .is_copy = true,
                           .is_grpc = exchange->is_grpc,
                           .has_connection_auth = connection_auth_in_lines(exchange->head)};
    affinity_read_for(service->target, vars->query, vars->client_ip,
                      &mirror->subrequest.affinity);
    if (service->target->introduces != 0)
        proxy_protocol_copy_peer(exchange->downstream->peer, &mirror->peer);
    mirror->is_chunked = exchange->upstream_framing == HTTP_FRAMING_CHUNKED;
    mirror->limit_ms = plan->timeout_ms == 0 || plan->timeout_ms > MIRROR_MAX_MS
                           ? MIRROR_MAX_MS
                           : plan->timeout_ms;
    exchange->mirror = mirror;
    if (!block_append(&worker->blocks, &mirror->bytes, exchange->head)) {
        count_dropped(worker, service);
        mirror_drop(exchange);
        return;
    }
    mirror->head_size = exchange->head.size;
    if (exchange->body_done)
        mirror_send(exchange);
}

void mirror_body(struct exchange *exchange, struct slice piece)
{
    struct mirror *mirror = exchange->mirror;
    bool fits = mirror->body_size + piece.size <= MIRROR_BODY_BYTES;

    mirror->body_size += piece.size;
    fits = fits && block_append(&exchange->worker->blocks, &mirror->bytes, piece);
    if (fits)
        return;
    count_dropped(exchange->worker, mirror->subrequest.service);
    mirror_drop(exchange);
}

void mirror_drop(struct exchange *exchange)
{
    struct mirror *mirror = exchange->mirror;

    if (mirror == NULL)
        return;
    exchange->mirror = NULL;
    mirror_release(mirror);
}

void mirror_close_all(struct worker *worker)
{
    list_each (&worker->mirrors, link) {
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

void mirror_send(struct exchange *exchange)
{
    struct mirror *mirror = exchange->mirror;
    struct worker *worker = exchange->worker;

    if (mirror->is_chunked && mirror->subrequest.service->target->buffers_requests)
        unchunk(mirror);
    exchange->mirror = NULL;
    list_append(&worker->mirrors, &mirror->link);
    if (bulkhead_queue_try(worker, mirror->subrequest.service, &mirror->gate))
        subrequest_start(&mirror->subrequest, mirror->limit_ms);
    else
        on_end(&mirror->subrequest, SUBREQUEST_NOT_SENT);
}
