/* By Little's law: if n requests in flight cause utilisation b, the node can handle n / b,
 * and each request takes b / n. */
#include "node/balance/relay_capacity.h"

bool relay_capacity_admits_busy(const struct relay_capacity *spare, uint32_t busy)
{
    const uint64_t own = spare->in_flight - spare->relayed_in_count;
    const uint64_t all = (uint64_t)RELAY_CAPACITY_ALL * spare->in_flight;

    if (own * busy >= all)
        return false;
    return (uint64_t)busy * spare->relayed_in_count * RELAY_CAPACITY_ALL <=
           spare->share * (all - own * busy);
}

bool relay_capacity_admits_limit(const struct relay_capacity *spare, uint32_t limit)
{
    const uint64_t own = spare->in_flight - spare->relayed_in_count;

    if (own >= limit || spare->share == 0)
        return false;
    return spare->relayed_in_count <= 1 ||
           (uint64_t)spare->relayed_in_count * RELAY_CAPACITY_ALL <=
               spare->share * (limit - own);
}
