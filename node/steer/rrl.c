/* A slot holds one timestamp, as in the generic cell rate algorithm. Each response advances
 * it by its cost, and it may be up to one period ahead of the clock. */
#include "node/steer/rrl.h"

#include "base/hash.h"

#include <stdlib.h>

bool rrl_init(struct rrl *rrl)
{
    rrl->refused = 0;
    rrl->tables[0] = calloc(2 * RRL_PLACES, sizeof *rrl->tables[0]);
    rrl->tables[1] = rrl->tables[0] == NULL ? NULL : rrl->tables[0] + RRL_PLACES;
    return rrl->tables[0] != NULL;
}

void rrl_deinit(struct rrl *rrl)
{
    free(rrl->tables[0]);
    rrl->tables[0] = rrl->tables[1] = NULL;
}

enum rrl_action rrl_ask(struct rrl *rrl, const struct rate *rate, const uint8_t *address,
                        bool is_v6, uint64_t now_us)
{
    uint64_t period_us = rate->per_ms * 1000, *places[2];
    uint64_t cost_us = rate->count == 0 ? period_us : period_us / rate->count;
    bool is_over = true;

    /* The key length distinguishes the address families. */
    uint64_t hash = hash_keyed(slice_of(address, is_v6 ? 7 : 3));
    for (int i = 0; i < 2; i++) {
        places[i] = &rrl->tables[i][(hash >> 32 * i) % RRL_PLACES];
        if (*places[i] < now_us)
            *places[i] = now_us;
        is_over = is_over && *places[i] + cost_us > now_us + period_us;
    }
    if (is_over)
        return rrl->refused++ % 2 == 0 ? RRL_SHORT : RRL_SILENT;
    /* Never further ahead than one network alone could push it. */
    for (int i = 0; i < 2; i++)
        if (*places[i] + cost_us <= now_us + period_us)
            *places[i] += cost_us;
    return RRL_ANSWER;
}
