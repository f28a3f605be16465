/* Whether a client connection is kept alive after an exchange. */
#include "node/proxy/exchange/exchange.h"

/* Whether the next request cannot be reached by reading this one's body to its end. Without
 * 100 Continue, a client may or may not send the body (RFC 9110 §10.1.1). */
static bool abandons_body(const struct exchange *exchange)
{
    return !exchange->body_done && (exchange->expects || exchange->is_body_unwanted ||
                                    exchange->reason == REASON_BODY_TOO_LARGE ||
                                    exchange->reason == REASON_BODY_TOO_SLOW ||
                                    exchange->reason == REASON_REQUEST_TIMEOUT);
}

bool exchange_decide_close(const struct exchange *exchange)
{
    struct downstream *downstream = exchange->downstream;
    downstream->wants_close |=
        !exchange->client_keep_alive || exchange->worker->drain.phase != DRAIN_NONE ||
        exchange->worker->is_on_leave || downstream->peer->listener->is_closing ||
        exchange->worker->overload.keeps_no_connection || abandons_body(exchange);
    return downstream->wants_close;
}
