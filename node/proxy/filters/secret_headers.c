/* Rejects the requests that a route with secret request headers must not forward. */
#include "node/proxy/exchange/filter.h"

static bool is_used(const struct plan *plan)
{
    return plan->policy->secret_headers != SECRET_HEADERS_NONE;
}

/* An upstream answers TRACE, and IIS also TRACK, with a copy of the request's headers
 * (RFC 9110 §9.3.8). */
static enum filter_result check(struct filter_ctx *ctx, struct slice method)
{
    if (slice_equal_nocase(method, SLICE("TRACE")) ||
        slice_equal_nocase(method, SLICE("TRACK"))) {
        ctx->allowed_methods = ~(1u << HTTP_METHOD_CONNECT | 1u << HTTP_METHOD_TRACE);
        return filter_reject(ctx, REASON_METHOD_NOT_ALLOWED);
    }
    return ctx->plan->policy->secret_headers == SECRET_HEADERS_READY
               ? FILTER_CONTINUE
               : filter_reject(ctx, REASON_SECRET_UNAVAILABLE);
}

static enum filter_result on_request(struct filter_ctx *ctx)
{
    return check(ctx, ctx->query->message->method_name);
}

static enum filter_result explain(struct filter_ctx *ctx)
{
    return check(ctx, ctx->dry_run->query->message->method_name);
}

const struct filter_type secret_headers_filter = {
    .name = "secret headers",
    .stage = FILTER_STAGE_UPSTREAM,
    .tcp = FILTER_TCP_SKIP,
    .is_used = is_used,
    .on_request = on_request,
    .explain = explain,
};
