/* Rejects a request that announces a body over `bodyBytes`. exchange/body_limit.h enforces
 * the limit while the body arrives. */
#include "node/proxy/exchange/filter.h"

#include "http/grpc.h"

static enum filter_result on_request(struct filter_ctx *ctx)
{
    return ctx->is_body_too_large ? filter_reject(ctx, REASON_BODY_TOO_LARGE)
                                  : FILTER_CONTINUE;
}

static enum filter_result explain(struct filter_ctx *ctx)
{
    const struct route_query *query = ctx->dry_run->query;
    const uint64_t limit = ctx->plan->policy->body_bytes != GW_ABSENT
                               ? ctx->plan->policy->body_bytes
                               : query->listener->body_bytes;
    uint64_t length;

    /* For proxied gRPC, the limit may apply to each message instead. */
    if (ctx->plan->action == PLAN_PROXY &&
        grpc_is_call(message_value(query->message, HTTP_HEADER_CONTENT_TYPE)))
        return FILTER_CONTINUE;
    if (limit > 0 &&
        slice_parse_u64(message_value(query->message, HTTP_HEADER_CONTENT_LENGTH),
                        &length) &&
        length > limit)
        return filter_reject(ctx, REASON_BODY_TOO_LARGE);
    return FILTER_CONTINUE;
}

const struct filter_type body_size_filter = {
    .name = "bodyBytes",
    .stage = FILTER_STAGE_AUTH,
    .tcp = FILTER_TCP_SKIP,
    .on_request = on_request,
    .explain = explain,
};
