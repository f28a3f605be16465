/* Rejects a request that announces a body over `bodyBytes`. exchange/body_limit.h enforces
 * the limit while the body arrives. */
#include "node/proxy/exchange/filter.h"

static enum filter_result on_request(struct filter_ctx *ctx)
{
    return ctx->is_body_too_large ? filter_reject(ctx, REASON_BODY_TOO_LARGE)
                                  : FILTER_CONTINUE;
}

const struct filter_type body_size_filter = {
    .name = "bodyBytes",
    .stage = FILTER_STAGE_AUTH,
    .tcp = FILTER_TCP_SKIP,
    .on_request = on_request,
};
