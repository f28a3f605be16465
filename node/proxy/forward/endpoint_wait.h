/* A request that waits for an upstream connection, because other workers hold all that the
 * endpoints' limits allow (upstream/endpoint_limit.h). The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_ENDPOINT_WAIT_H
#define GW_NODE_PROXY_FORWARD_ENDPOINT_WAIT_H

#include <stdbool.h>
#include <stdint.h>

struct exchange;
struct worker;

/* Waits until another worker closes an idle connection, or briefly for one to become idle.
 * Then the request is tried again, with the first `tried_count` entries of `tried`. Returns
 * false if there is nothing to wait for. */
bool endpoint_wait_begin(struct exchange *exchange, uint32_t tried_count);
/* Does nothing if the request does not wait. */
void endpoint_wait_end(struct exchange *exchange);
/* Another worker woke this one: closes the connections that others wait for, and resumes
 * the requests that can now get one. */
void endpoint_wait_run(struct worker *worker);

#endif
