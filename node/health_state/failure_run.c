#include "node/health_state/failure_run.h"

#include "node/health_state/health_state_internal.h"

#define RUN_MIN    3u
#define RUN_MIN_MS 250u /* at a high request rate, short runs happen by chance */
#define SERVING_MS 2000u

#define LOAD(field)         atomic_load_explicit(&(field), memory_order_relaxed)
#define STORE(field, value) atomic_store_explicit(&(field), (value), memory_order_relaxed)

void failure_run_record(struct health_slot *endpoint, bool is_success, uint64_t client,
                        uint64_t now_ms)
{
    const uint32_t run = LOAD(endpoint->run);

    if (is_success) { /* writes nothing for a healthy endpoint */
        if (run != 0)
            STORE(endpoint->run, 0);
        if (health_slot_share(endpoint) < HEALTH_STATE_ALL)
            DETAIL_STORE(endpoint, served_ms, now_ms);
        return;
    }
    if (run == 0) {
        DETAIL_STORE(endpoint, run_ms, now_ms);
        DETAIL_STORE(endpoint, run_client, client);
    } else if (DETAIL_LOAD(endpoint, run_client) != client) {
        DETAIL_STORE(endpoint, run_client, 0);
    }
    if (run < RUN_MIN)
        STORE(endpoint->run, run + 1);
    DETAIL_STORE(endpoint, tried_ms, now_ms);
}

bool failure_run_is_failing(const struct health_slot *endpoint, uint64_t client,
                            uint64_t now_ms)
{
    if (LOAD(endpoint->run) < RUN_MIN ||
        now_ms < DETAIL_LOAD(endpoint, run_ms) + RUN_MIN_MS)
        return false;
    const uint64_t only = DETAIL_LOAD(endpoint, run_client);
    return only == 0 || only == client;
}

bool failure_run_is_serving(const struct health_slot *endpoint, uint64_t now_ms)
{
    const uint64_t served_ms = DETAIL_LOAD(endpoint, served_ms);

    return LOAD(endpoint->run) < RUN_MIN && served_ms != 0 &&
           now_ms < served_ms + SERVING_MS;
}

bool failure_run_take_trial(struct health_slot *endpoint, uint32_t interval_ms,
                            uint64_t now_ms)
{
    uint64_t tried_ms = DETAIL_LOAD(endpoint, tried_ms);

    return now_ms >= tried_ms + interval_ms &&
           atomic_compare_exchange_strong(&slot_detail_for_write(endpoint)->tried_ms,
                                          &tried_ms, now_ms);
}
