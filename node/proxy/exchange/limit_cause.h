/* Finds the limit that made a request fail, for worker/limit_report.h. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_EXCHANGE_LIMIT_CAUSE_H
#define GW_NODE_PROXY_EXCHANGE_LIMIT_CAUSE_H

struct exchange;

/* Reports the limit behind the reason of a finished exchange. Bulkheads and connection
 * limits are reported where they are enforced. */
void limit_cause_report(struct exchange *exchange);

#endif
