/* CORS: answers preflight requests, and adds the headers that let scripts of allowed
 * origins read other responses. It rejects no request; the browser enforces the result.
 *
 * The policy's access-control headers replace the upstream's, because a browser rejects
 * duplicates. Vary names every request header that the response depends on. */
#include "node/proxy/exchange/filter.h"

#define MAX_HEADERS 6u /* that add_headers() changes */

#define ALLOW_ORIGIN    SLICE("access-control-allow-origin")
#define REQUEST_METHOD  SLICE("access-control-request-method")
#define REQUEST_HEADERS SLICE("access-control-request-headers")

/* An empty value removes the header. */
static void change(struct exchange *exchange, struct slice name, struct slice value)
{
    if (value.size == 0)
        value.data = NULL;
    exchange_add_change(exchange, name, value, false);
}

/* A request header's value, copied because the response outlives the read buffer. */
static struct slice echo(struct exchange *exchange, const struct http_message *message,
                         struct slice name)
{
    const struct http_header *header = message_find(message, name, NULL);

    return header == NULL ? SLICE("") : arena_copy(&exchange->arena, header->value);
}

/* To a browser "*" is no wildcard in a request with credentials, and it never covers
 * Authorization (Fetch §3.2.4, §4.8). So the response names what the request asks for. */
static void allow_preflight(struct exchange *exchange, const struct http_message *message)
{
    const struct cors_plan *cors = exchange->plan->policy->cors;

    change(exchange, SLICE("access-control-allow-methods"),
           cors->any_method ? echo(exchange, message, REQUEST_METHOD) : cors->methods);
    change(exchange, SLICE("access-control-allow-headers"),
           cors->any_header ? echo(exchange, message, REQUEST_HEADERS) : cors->headers);
    change(exchange, SLICE("access-control-max-age"), cors->max_age);
}

static bool add_headers(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    const struct http_message *message = ctx->query->message;
    const struct cors_plan *cors = ctx->plan->policy->cors;
    const bool is_preflight = ctx->is_preflight;
    const struct slice none = {NULL, 0};
    struct slice origin = cors_allowed(cors, message_value(message, HTTP_HEADER_ORIGIN));
    if (origin.data != NULL)
        origin = arena_copy(&exchange->arena, origin);
    const bool is_allowed = origin.data != NULL;
    change(exchange, ALLOW_ORIGIN, origin);
    change(exchange, SLICE("access-control-allow-credentials"),
           is_allowed && cors->credentials ? SLICE("true") : none);
    if (!is_preflight)
        change(exchange, SLICE("access-control-expose-headers"),
               is_allowed ? cors->expose : none);
    else if (is_allowed)
        allow_preflight(exchange, message);
    if (is_preflight && (cors->any_method || cors->any_header))
        exchange_add_change(
            exchange, SLICE("vary"),
            SLICE("origin, access-control-request-method, access-control-request-headers"),
            true);
    else if (!cors->any_origin)
        exchange_add_change(exchange, SLICE("vary"), SLICE("origin"), true);
    return true;
}

static bool is_origin_allowed(const struct exchange *exchange)
{
    for (uint32_t i = 0; i < exchange->change_count; i++)
        if (exchange->changes[i].value.data != NULL &&
            slice_equal(exchange->changes[i].name, ALLOW_ORIGIN))
            return true;
    return false;
}

/* Names the response's headers for `expose: ["*"]` with credentials, where a browser takes
 * "*" literally. */
static void write_exposed(struct filter_ctx *ctx, struct h1_write *out,
                          const struct http_message *response)
{
    const struct exchange *exchange = ctx->exchange;
    const struct cors_plan *cors = exchange->plan->policy->cors;

    if (!cors->exposes_all || !cors->credentials || !is_origin_allowed(exchange))
        return;
    h1_write_literal(out, "access-control-expose-headers: x-request-id");
    for (size_t i = 0; i < response->header_count; i++) {
        h1_write_literal(out, ", ");
        h1_write_bytes(out, response->headers[i].name.data, response->headers[i].name.size);
    }
    for (uint32_t i = 0; i < exchange->change_count; i++) {
        h1_write_literal(out, ", ");
        h1_write_bytes(out, exchange->changes[i].name.data, exchange->changes[i].name.size);
    }
    h1_write_literal(out, "\r\n");
}

static uint32_t count_headers(struct filter_ctx *ctx)
{
    (void)ctx;
    return MAX_HEADERS;
}

static enum filter_result respond_to_preflight(struct filter_ctx *ctx)
{
    static const struct plan_response reply = {.status = 204};

    return ctx->is_preflight ? filter_reply(ctx, &reply) : FILTER_CONTINUE;
}

static bool is_used(const struct plan *plan)
{
    return plan->policy->cors != NULL;
}

/* Before authentication, because a browser sends a preflight without credentials. */
const struct filter_type cors_preflight_filter = {
    .name = "cors preflight",
    .stage = FILTER_STAGE_ROUTE,
    .tcp = FILTER_TCP_SKIP,
    .is_used = is_used,
    .on_request = respond_to_preflight,
    .explain = respond_to_preflight,
};

const struct filter_type cors_filter = {
    .name = "cors",
    .stage = FILTER_STAGE_LIMITS,
    .tcp = FILTER_TCP_SKIP,
    .is_used = is_used,
    .count_headers = count_headers,
    .add_headers = add_headers,
    .write_headers = write_exposed,
};
