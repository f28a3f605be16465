/* Requests that a route with secret request headers does not forward. */
#ifndef GW_NODE_PROXY_FILTERS_SECRET_HEADERS_H
#define GW_NODE_PROXY_FILTERS_SECRET_HEADERS_H

#include "node/proxy/worker/reason.h"
#include "node/runtime_config/runtime_config.h"

/* The methods for the Allow header of a 405. */
#define SECRET_HEADERS_METHODS (~(1u << HTTP_METHOD_CONNECT | 1u << HTTP_METHOD_TRACE))

/* An upstream answers TRACE, and IIS also TRACK, with a copy of the request's headers
 * (RFC 9110 §9.3.8). */
static inline enum reason secret_headers_refusal(const struct plan *plan,
                                                 struct slice method)
{
    if (plan->secret_headers == SECRET_HEADERS_NONE)
        return REASON_NONE;
    if (slice_equal_nocase(method, SLICE("TRACE")) ||
        slice_equal_nocase(method, SLICE("TRACK")))
        return REASON_METHOD_NOT_ALLOWED;
    return plan->secret_headers == SECRET_HEADERS_READY ? REASON_NONE
                                                        : REASON_SECRET_UNAVAILABLE;
}

#endif
