/* All tables have a fixed size, and only touched pages use memory. */
#include "node/policy/limits/shared_counters.h"

#include <stdlib.h>

struct shared_counters *shared_counters_new(void)
{
    struct shared_counters *shared_counters = calloc(1, sizeof *shared_counters);

    if (shared_counters == NULL)
        return NULL;
    shared_zone_init(&shared_counters->shared_zone);
    limit_hits_init(&shared_counters->limit_hits);
    if (rate_table_init(&shared_counters->rates) &&
        quota_table_init(&shared_counters->quotas) &&
        usage_table_init(&shared_counters->usage, USAGE_TABLE_SET_BITS) &&
        token_stock_init(&shared_counters->tokens, TOKEN_STOCK_SET_BITS,
                         shared_counters->usage.wakeup) &&
        in_flight_table_init(&shared_counters->in_flight) &&
        in_flight_table_init(&shared_counters->addresses) &&
        failure_table_init(&shared_counters->failures))
        return shared_counters;
    shared_counters_free(shared_counters);
    return NULL;
}

void shared_counters_free(struct shared_counters *shared_counters)
{
    if (shared_counters == NULL)
        return;
    rate_table_deinit(&shared_counters->rates);
    token_stock_deinit(&shared_counters->tokens);
    usage_table_deinit(&shared_counters->usage);
    quota_table_deinit(&shared_counters->quotas);
    in_flight_table_deinit(&shared_counters->in_flight);
    in_flight_table_deinit(&shared_counters->addresses);
    limit_hits_deinit(&shared_counters->limit_hits);
    failure_table_deinit(&shared_counters->failures);
    shared_zone_deinit(&shared_counters->shared_zone);
    free(shared_counters);
}
