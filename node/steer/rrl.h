/* Limits answers to one network, so that questions sent in others' names (their source
 * forged) bring these little (response rate limiting).
 *
 * A network, /24 of IPv4 or /56 of IPv6, has a place in each of two tables and is over its
 * limit only where both say so: a stranger who shares one place costs it nothing. The
 * memory is fixed whatever is sent, and places are drawn by a key of this process, so
 * nobody can aim at another's. Not shared between threads; time is an argument. */
#ifndef GW_NODE_STEER_RRL_H
#define GW_NODE_STEER_RRL_H

#include "model/formats/types.h"

#define RRL_PLACES 32768u /* of one table: 256 KiB */

struct rrl {
    uint64_t *tables[2]; /* when the network has used up what it was given, in µs */
    unsigned refused;
};

enum rrl_says {
    RRL_ANSWER,
    RRL_SHORT, /* only that there is more by TCP, which a forger cannot use */
    RRL_SILENT
};

/* False: out of memory. */
bool rrl_init(struct rrl *rrl);
void rrl_deinit(struct rrl *rrl);
/* A network may use what a period of `rate` brings at once. */
enum rrl_says rrl_ask(struct rrl *rrl, const struct rate *rate, const uint8_t *address,
                      bool is_v6, uint64_t now_us);

#endif
