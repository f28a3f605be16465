/* Bulkheads on the way: a request passes that of its route, then that of its
 * service, and holds its places to its end. Who finds no place waits in line, for
 * a while, and never so long that the answer would come after its deadline.
 *
 * A service may have a limit of concurrency besides, which finds itself by how long calls
 * take: whichever is lower counts. Up to its most, that one holds nobody back for the sake
 * of who matters less: the next of those to be done makes up for it.
 *
 * Limits are the node's. Small ones are counted by all workers together, and hold exactly;
 * of large ones each worker has its part, and none asks another. The worker's thread only.
 */
#ifndef GW_NODE_PROXY_GATE_H
#define GW_NODE_PROXY_GATE_H

#include "base/list.h"
#include "base/slice.h"
#include "node/balance/bulkhead.h"
#include "node/policy/policy.h"

struct exchange;
struct serving_service;
struct worker;

struct gate {
    struct bulkhead bulkhead;
    struct list_link
        waiting; /* struct exchange, by `in_queue`: who matters most, then who came first */
    struct list_link in_lined;   /* while the bulkhead is lined */
    uint32_t held[POLICY_TIERS]; /* places of exchanges, by their tier */
    struct slice name;           /* borrowed */
    char kind;
};

/* What has the same kind and name is the same for all workers. The name is borrowed. */
void gate_init(struct gate *gate, char kind, struct slice name);
void gate_deinit(struct worker *worker, struct gate *gate);
/* Starts the first attempt, now or once there is a place. The exchange may end. */
void gate_enter(struct exchange *exchange);
/* It has waited long enough. The exchange ends. */
void gate_due(struct exchange *exchange);
/* It is refused: no place may be its any more, though its answer may wait for its client.
 */
void gate_stand_down(struct exchange *exchange);
/* The exchange is over: gives its places back, or leaves the line. Those who may go on
 * then do so with gate_run, not in here. */
void gate_leave(struct exchange *exchange);
/* Gives back the service's alone: another one takes its place. */
void gate_leave_service(struct exchange *exchange);
/* A place of the service's for what is no exchange and does not wait: false when there
 * is none; *ret_gate is to be given back, NULL where there is no limit. */
bool gate_try(struct worker *worker, const struct serving_service *service,
              struct gate **ret_gate);
void gate_give(struct worker *worker, struct gate *gate);
/* How many calls to the service may be under way on this worker; 0: any number. */
uint32_t gate_limit(const struct worker *worker, const struct serving_service *service);
/* A call to the service took so long, or was given up after that. */
void gate_took(struct exchange *exchange, uint64_t took_us, uint64_t now_us);
/* Once per turn of the loop. */
void gate_run(struct worker *worker);

#endif
