/* Hedge budget: limits hedged requests to a share of a Service's requests. Credit is capped
 * at HEDGE_BUDGET_MOST, so that a quiet period cannot pay for a burst. There is one for
 * each worker and Service. Pure. */
#ifndef GW_NODE_BALANCE_HEDGE_BUDGET_H
#define GW_NODE_BALANCE_HEDGE_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

#define HEDGE_BUDGET_ONE  10000u /* a share is in 1/10,000 */
#define HEDGE_BUDGET_MOST (10u * HEDGE_BUDGET_ONE)

/* A request that may be hedged begins. */
static inline void hedge_budget_earn(uint32_t *budget, uint32_t share)
{
    *budget = *budget + share > HEDGE_BUDGET_MOST ? HEDGE_BUDGET_MOST : *budget + share;
}

/* False: over budget. */
static inline bool hedge_budget_take(uint32_t *budget)
{
    if (*budget < HEDGE_BUDGET_ONE)
        return false;
    *budget -= HEDGE_BUDGET_ONE;
    return true;
}

#endif
