/* DNS response rate limiting (RRL): limits the responses to one network, so that queries
 * with a forged source address send little traffic to it.
 *
 * A network (IPv4 /24 or IPv6 /56) has a slot in each of two tables, and is limited only if
 * both are over the limit. So a collision in one table is harmless. Memory use is fixed.
 * Slots are chosen by a keyed hash, so an attacker cannot target another network's slots.
 * Not thread-safe; time is an argument. */
#ifndef GW_NODE_STEER_RRL_H
#define GW_NODE_STEER_RRL_H

#include "model/formats/types.h"

#define RRL_PLACES 32768u /* of one table: 256 KiB */

struct rrl {
    uint64_t *tables[2]; /* theoretical arrival times, in µs */
    unsigned refused;
};

enum rrl_action {
    RRL_ANSWER,
    RRL_SHORT, /* a truncated response; a forged source cannot retry over TCP */
    RRL_SILENT
};

/* False: out of memory. */
bool rrl_init(struct rrl *rrl);
void rrl_deinit(struct rrl *rrl);
/* The burst of a network is one period of `rate`. */
enum rrl_action rrl_ask(struct rrl *rrl, const struct rate *rate, const uint8_t *address,
                        bool is_v6, uint64_t now_us);

#endif
