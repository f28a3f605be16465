/* Runs the hooks of a filter chain. */
#include "node/proxy/exchange/filter.h"

#include <stdlib.h>

#define filter_chain_each(filter, chain)                   \
    for (const struct filter *(filter) = (chain)->filters; \
         (filter) < (chain)->filters + (chain)->starts[FILTER_STAGE_COUNT]; (filter)++)

static struct filter_ctx ctx_of(struct exchange *exchange)
{
    return (struct filter_ctx){
        .exchange = exchange, .plan = exchange->plan, .is_tcp = exchange->is_raw};
}

static void *state_of(const struct exchange *exchange, const struct filter *filter)
{
    return filter->type->state_size == 0 ? NULL
                                         : exchange->filter_states + filter->state_offset;
}

static struct filter_ctx *enter(struct filter_ctx *ctx, const struct filter *filter)
{
    ctx->config = filter->config;
    ctx->state = state_of(ctx->exchange, filter);
    return ctx;
}

void *filter_state(const struct exchange *exchange, const struct filter_type *type)
{
    filter_chain_each (filter, exchange->filters) {
        if (filter->type == type)
            return state_of(exchange, filter);
    }
    return NULL;
}

void *filter_worker_state(const struct worker *worker, const struct filter_type *type)
{
    for (unsigned i = 0; i < worker->filter_count; i++)
        if (worker->filters[i].type == type)
            return worker->filters[i].state;
    abort(); /* the filter is missing from the list, or has no `worker_state_size` */
}

void filter_wake_all(struct worker *worker)
{
    for (unsigned i = 0; i < worker->filter_count; i++)
        if (worker->filters[i].type->worker_wake != NULL)
            worker->filters[i].type->worker_wake(worker, worker->filters[i].state);
}

bool filter_chain_attach(struct exchange *exchange, const struct filter_chain *chain)
{
    if (chain->state_size > 0) {
        exchange->filter_states = arena_zalloc(&exchange->arena, chain->state_size);
        if (exchange->filter_states == NULL)
            return false;
    }
    exchange->filters = chain;
    exchange->filter_hooks = chain->hooks;
    return true;
}

/* The one loop for HTTP, TCP and explain. */
static inline enum filter_result run(struct filter_ctx *ctx,
                                     const struct filter_chain *chain, uint32_t from,
                                     enum filter_stage last, bool explains)
{
    const uint32_t end = chain->starts[last + 1];

    for (uint32_t i = from; i < end; i++) {
        const struct filter *filter = &chain->filters[i];
        const struct filter_type *type = filter->type;
        enum filter_result result = FILTER_CONTINUE;

        if (ctx->is_tcp && type->tcp != FILTER_TCP_RUN) {
            if (type->tcp == FILTER_TCP_DENY)
                result = filter_reject(ctx, REASON_FORBIDDEN);
        } else if (explains && type->explain != NULL) {
            ctx->config = filter->config;
            result = type->explain(ctx);
        } else if (!explains && type->on_request != NULL) {
            result = type->on_request(enter(ctx, filter));
        }
        if (result != FILTER_CONTINUE) {
            ctx->position = i;
            return result;
        }
    }
    return FILTER_CONTINUE;
}

enum filter_result filter_chain_request(struct filter_ctx *ctx, uint32_t from,
                                        enum filter_stage last)
{
    return run(ctx, ctx->exchange->filters, from, last, false);
}

enum filter_result filter_chain_explain(struct filter_ctx *ctx,
                                        const struct filter_chain *chain,
                                        enum filter_stage first, enum filter_stage last)
{
    return run(ctx, chain, chain->starts[first], last, true);
}

uint32_t filter_chain_count_headers(struct filter_ctx *ctx)
{
    uint32_t count = 0;

    filter_chain_each (filter, ctx->exchange->filters) {
        if (filter->type->count_headers != NULL)
            count += filter->type->count_headers(enter(ctx, filter));
    }
    return count;
}

bool filter_chain_add_headers(struct filter_ctx *ctx)
{
    filter_chain_each (filter, ctx->exchange->filters) {
        if (filter->type->add_headers != NULL &&
            !filter->type->add_headers(enter(ctx, filter)))
            return false;
    }
    return true;
}

void filter_chain_forward(struct filter_ctx *ctx)
{
    filter_chain_each (filter, ctx->exchange->filters) {
        if (filter->type->on_forward != NULL)
            filter->type->on_forward(enter(ctx, filter));
    }
}

void filter_chain_request_body(struct exchange *exchange, struct slice piece)
{
    struct filter_ctx ctx = ctx_of(exchange);

    filter_chain_each (filter, exchange->filters) {
        if (filter->type->on_request_body != NULL)
            filter->type->on_request_body(enter(&ctx, filter), piece);
    }
}

void filter_chain_request_end(struct exchange *exchange)
{
    struct filter_ctx ctx = ctx_of(exchange);

    filter_chain_each (filter, exchange->filters) {
        if (filter->type->on_request_end != NULL)
            filter->type->on_request_end(enter(&ctx, filter));
    }
}

void filter_chain_response(struct exchange *exchange, const struct http_message *response)
{
    struct filter_ctx ctx = ctx_of(exchange);

    filter_chain_each (filter, exchange->filters) {
        if (filter->type->on_response != NULL &&
            filter->type->on_response(enter(&ctx, filter), response))
            exchange->body_encoder = filter;
    }
}

void filter_chain_write_headers(struct exchange *exchange, struct h1_write *out,
                                const struct http_message *response)
{
    struct filter_ctx ctx = ctx_of(exchange);

    filter_chain_each (filter, exchange->filters) {
        if (filter->type->write_headers != NULL)
            filter->type->write_headers(enter(&ctx, filter), out, response);
    }
}

void filter_chain_done(struct exchange *exchange)
{
    struct filter_ctx ctx = ctx_of(exchange);

    filter_chain_each (filter, exchange->filters) {
        if (filter->type->on_done != NULL)
            filter->type->on_done(enter(&ctx, filter));
    }
}

void filter_chain_release(struct exchange *exchange)
{
    struct filter_ctx ctx = ctx_of(exchange);

    filter_chain_each (filter, exchange->filters) {
        if (filter->type->on_release != NULL)
            filter->type->on_release(enter(&ctx, filter));
    }
    exchange->body_encoder = NULL;
}

enum body_stream_result filter_encode_body(struct exchange *exchange, struct slice head,
                                           struct slice *data)
{
    struct filter_ctx ctx = ctx_of(exchange);
    const struct filter *filter = exchange->body_encoder;

    return filter->type->on_response_body(enter(&ctx, filter), head, data);
}

enum body_stream_result filter_encode_end(struct exchange *exchange)
{
    struct filter_ctx ctx = ctx_of(exchange);
    const struct filter *filter = exchange->body_encoder;

    return filter->type->on_response_end(enter(&ctx, filter));
}
