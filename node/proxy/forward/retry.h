/* Decides whether to retry a request, by the plan, the retry budget and what has already
 * been sent. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_RETRY_H
#define GW_NODE_PROXY_FORWARD_RETRY_H

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/worker/worker_metrics.h"

/* The reason that the client gets for a failed attempt. */
enum reason retry_reason(enum outcome outcome);
/* Whether the plan retries this kind of failure, whatever the number of tries so far.
 * `is_repeatable`: it covers the method. `is_unprocessed`: HTTP/2 refused the stream. */
bool retry_plan_covers(const struct retry_plan *retry, enum outcome outcome,
                       bool is_repeatable, bool is_unprocessed);
/* Whether a request may be sent again after its kept connection closed (RFC 9112 §9.3.1).
 */
bool retry_is_safe_resend(const struct upstream *upstream);
/* Classifies the request for retry throttling (node/balance/retry_throttle.h). */
void retry_read_request(struct exchange *exchange, const struct http_message *message);
/* Records the response for retry throttling, once `status` and `is_unavailable` are set. */
void retry_read_response(struct exchange *exchange);
/* Whether the plan retries the status of the response, whatever the method. */
bool retry_covers_response(const struct exchange *exchange);
/* Whether the plan allows another attempt after this outcome. */
bool retry_is_planned(const struct exchange *exchange, enum outcome outcome);
/* Schedules a retry after at least `least_ms`. Returns false if none is allowed. */
bool retry_later(struct exchange *exchange, enum outcome outcome, uint64_t least_ms);
/* The wait that retry_later began is over. Returns false if the request gets no retry after
 * all; the exchange has then failed. */
bool retry_resume(struct exchange *exchange);
/* Whether a connect that takes long could be given up in favour of another endpoint. */
bool retry_has_alternative(const struct exchange *exchange);
/* Whether the endpoint has crashed while a request sent at `sent_ms` was in flight. */
bool retry_was_crash(const struct worker_config_service *service, uint32_t index,
                     uint64_t sent_ms, uint64_t now_ms);
/* Whether a reused connection was already dead, or the request was not processed. It is
 * then sent once more, regardless of plan and budget. */
bool retry_is_stale(const struct exchange *exchange, enum outcome outcome);
/* Retry-After in milliseconds; 0 if it is absent or the plan ignores it. An HTTP date
 * counts as too long to wait, because the upstream's clock may be wrong. */
uint64_t retry_after_ms(const struct exchange *exchange,
                        const struct http_message *message);

#endif
