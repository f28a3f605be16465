/* Deep copy of a request head into the exchange's arena. */
#include "node/proxy/exchange/paused_request.h"

static bool copy_texts(struct arena *arena, struct slice **texts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (texts[i]->data == NULL)
            continue;
        *texts[i] = arena_copy(arena, *texts[i]);
        if (texts[i]->data == NULL)
            return false;
    }
    return true;
}

bool paused_request_copy_head(struct arena *arena, const struct http_message *message,
                              struct http_message *ret_copy)
{
    struct http_header *headers =
        arena_alloc(arena, (message->header_count + 1) * sizeof *headers);

    if (headers == NULL)
        return false;
    *ret_copy = *message;
    ret_copy->headers = headers;
    ret_copy->header_capacity = message->header_count;
    for (size_t i = 0; i < message->header_count; i++) {
        struct slice *texts[] = {&headers[i].name, &headers[i].value};
        headers[i] = message->headers[i];
        if (!copy_texts(arena, texts, 2))
            return false;
    }
    struct slice *texts[] = {&ret_copy->method_name, &ret_copy->target,
                             &ret_copy->path,        &ret_copy->query,
                             &ret_copy->host,        &ret_copy->host_name};
    return copy_texts(arena, texts, sizeof texts / sizeof(struct slice *));
}

struct paused_request *paused_request_keep(const struct filter_ctx *ctx, uint32_t position)
{
    struct arena *arena = &ctx->exchange->arena;
    const struct route_query *query = ctx->query;
    struct paused_request *paused = arena_alloc(arena, sizeof *paused);

    if (paused == NULL)
        return NULL;
    *paused = (struct paused_request){.query = *query,
                                      .vars = *ctx->vars,
                                      .is_body_too_large = ctx->is_body_too_large,
                                      .position = position};
    if (query->message != NULL) {
        if (!paused_request_copy_head(arena, query->message, &paused->message))
            return NULL;
        paused->query.message = &paused->message;
    }
    if (query->original_message != NULL) {
        if (!paused_request_copy_head(arena, query->original_message, &paused->shown))
            return NULL;
        paused->query.original_message = &paused->shown;
    }
    paused->vars.query = &paused->query;
    struct slice *texts[] = {&paused->query.host, &paused->query.path,
                             &paused->query.sent_path, &paused->query.query,
                             &paused->vars.client_ip};
    return copy_texts(arena, texts, sizeof texts / sizeof(struct slice *)) ? paused : NULL;
}
