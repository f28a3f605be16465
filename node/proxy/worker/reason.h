/* Reason codes: why the gateway itself rejected or ended a request. Each has an HTTP status
 * and a description. The gw-reason header, the body, the metrics and the access log use the
 * same code. tests/reference/reason_codes.py generates the reference from this table. */
#ifndef GW_NODE_PROXY_WORKER_REASON_H
#define GW_NODE_PROXY_WORKER_REASON_H

#include "base/slice.h"

/* X(name, HTTP status, word, detail) */
#define REASONS(X)                                                                         \
    X(NONE, 200, "", "")                                                                   \
    X(BAD_REQUEST, 400, "bad_request", "the request is not valid HTTP")                    \
    X(REGEX_LIMIT, 400, "regex_limit", "a route's regex could not be evaluated")           \
    X(BODY_TOO_SLOW, 408, "request_timeout", "the request body arrived too slowly")        \
    X(AUTH_MISSING, 401, "auth_missing", "this route requires authentication")             \
    X(AUTH_INVALID, 401, "auth_invalid", "the credentials are invalid")                    \
    X(FORBIDDEN, 403, "forbidden", "the client is not authorized to make this request")    \
    X(ADDRESS_DENIED, 403, "address_denied", "requests from this address are not allowed") \
    X(BANNED, 403, "banned", "this address is temporarily banned")                         \
    X(REVOKED, 403, "revoked", "access was revoked while the request was open")            \
    X(NO_ROUTE, 404, "no_route", "no route matches this host and path")                    \
    X(METHOD_NOT_ALLOWED, 405, "method_not_allowed",                                       \
      "the route does not allow this method")                                              \
    X(BODY_TOO_LARGE, 413, "body_too_large", "the request body is over the limit")         \
    X(TARGET_TOO_LONG, 414, "target_too_long", "the request target is over the limit")     \
    X(RATE_LIMITED, 429, "rate_limited", "the rate limit was exceeded")                    \
    X(QUOTA_EXCEEDED, 429, "quota_exceeded", "the quota for this period is used up")       \
    X(IN_FLIGHT_LIMIT, 429, "in_flight_limit", "too many concurrent requests")             \
    X(MISDIRECTED, 421, "misdirected",                                                     \
      "the connection's certificate does not cover this host")                             \
    X(HEADER_TOO_LARGE, 431, "header_too_large", "the headers are over the limit")         \
    X(CLIENT_CLOSED, 499, "client_closed", "the client closed the connection")             \
    X(WRITE_STALL, 499, "write_stall", "the client stopped reading the response")          \
    X(HEADER_TIMEOUT, 499, "header_timeout", "request headers did not arrive in time")     \
    X(HTTP2_RESETS, 499, "http2_resets", "the client reset too many streams")              \
    X(HTTP2_CONTROL, 499, "http2_control_frames", "too many control frames arrived")       \
    X(HTTP2_HEAD, 499, "http2_head", "a header block was far over the limit")              \
    X(HTTP2_STREAMS, 499, "http2_streams", "the client opened too many streams")           \
    X(DRAINED, 503, "drained", "the drain time of the listener or node ran out")           \
    X(ENDPOINT_DRAINED, 504, "endpoint_drained", "the endpoint's drain time ran out")      \
    X(TUNNEL_IDLE, 504, "idle_timeout", "the tunnel was idle for too long")                \
    X(UPSTREAM_CONNECT, 502, "upstream_connect", "could not connect to the upstream")      \
    X(UPSTREAM_TLS, 502, "upstream_tls", "the TLS handshake with the upstream failed")     \
    X(UPSTREAM_RESET, 502, "upstream_reset", "the upstream closed the connection")         \
    X(UPSTREAM_INVALID, 502, "upstream_invalid", "the upstream sent an invalid response")  \
    X(NO_ENDPOINT, 503, "no_endpoint", "the service has no available endpoint")            \
    X(BREAKER_OPEN, 503, "breaker_open", "the service's circuit breaker is open")          \
    X(REGION_PATH, 503, "region_path",                                                     \
      "the service is unreachable from this region, and no other region can relay")        \
    X(PANIC_NONE, 503, "panic_none", "the service has too few healthy endpoints")          \
    X(OVERLOADED, 503, "overloaded", "the gateway has reached a resource limit")           \
    X(SHED, 503, "shed", "the gateway is overloaded and is shedding requests")             \
    X(CONCURRENCY_LIMIT, 503, "concurrency_limit",                                         \
      "the service's concurrency limit was reached")                                       \
    X(BULKHEAD_FULL, 503, "bulkhead_full", "too many requests are active or queued")       \
    X(UPSTREAM_TIMEOUT, 504, "upstream_timeout", "the upstream did not respond in time")   \
    X(MAINTENANCE, 503, "maintenance", "the route is down for maintenance")                \
    X(FAULT_INJECTED, 503, "fault_injected", "a fault policy aborted the request")         \
    X(SECRET_UNAVAILABLE, 503, "secret_unavailable",                                       \
      "a secret of the route cannot be read")                                              \
    X(REQUEST_TIMEOUT, 504, "request_timeout", "the request took too long")                \
    X(QUEUE_TIMEOUT, 504, "queue_timeout", "the request waited too long in the queue")

enum reason {
#define X(name, status, word, detail) REASON_##name,
    REASONS(X)
#undef X
        REASON_COUNT
};

struct reason_text {
    unsigned status;
    struct slice word;
    struct slice detail;
};

/* Returns the status, code and description of a reason. */
const struct reason_text *reason_text(enum reason reason);
/* Looks up a code that a parser returned. An unknown code gives BAD_REQUEST. */
enum reason reason_from_name(const char *word);
/* Whether the client itself is rejected, whatever it requests. */
static inline bool reason_shuts_out(enum reason reason)
{
    return reason == REASON_RATE_LIMITED || reason == REASON_BANNED ||
           reason == REASON_ADDRESS_DENIED;
}

#endif
