/* The upstream's protocol is looked up for each piece: ALPN, a retry or a fallback can
 * change it while the body arrives. */
#include "node/proxy/exchange/body_limit.h"

#include "model/kinds/kind_service.h"
#include "node/proxy/upstream/upstream.h"

static bool may_reach_http2(const struct exchange *exchange)
{
    const struct upstream *upstream = exchange->upstream;

    if (exchange_is_relayed_out(exchange))
        return exchange->relay_out_for->target->protocol != SERVICE_HTTP_1_1;
    if (upstream != NULL && upstream->is_connected)
        return upstream->type->is_http2;
    return exchange->service != NULL &&
           exchange->service->target->protocol != SERVICE_HTTP_1_1;
}

bool body_limit_admits(struct exchange *exchange, struct slice piece)
{
    if (exchange->body_limit == 0)
        return true;
    if (exchange->is_grpc) {
        if (!grpc_messages_fit(&exchange->grpc_messages, piece, exchange->body_limit))
            return false;
        if (may_reach_http2(exchange))
            return true;
    }
    /* Announced sizes are below 2^63, so the sum cannot wrap. */
    const uint64_t announced = exchange->framing == HTTP_FRAMING_CHUNKED
                                   ? chunked_announced(&exchange->body_chunked)
                               : exchange->framing == HTTP_FRAMING_LENGTH
                                   ? exchange->body_left
                                   : 0;
    return exchange->body_size + announced <= exchange->body_limit;
}
