/* Endpoints share a fixed number of timestamps, which also bounds the lines of a node. */
#include "node/proxy/upstream/tls_report.h"

#include "base/hash.h"
#include "base/log.h"
#include "node/proxy/upstream/connection_pool.h"

#include <stdatomic.h>

#define SLOTS       64
#define INTERVAL_MS 10000

void tls_report_failure(const struct endpoint *endpoint, const char *cause)
{
    static _Atomic uint64_t quiet_until_ms[SLOTS];
    _Atomic uint64_t *slot = &quiet_until_ms[hash_stable(endpoint->key) % SLOTS];
    const uint64_t now_ms = worker_now_ms(endpoint->worker);
    uint64_t until_ms = atomic_load(slot);

    if (now_ms < until_ms ||
        !atomic_compare_exchange_strong(slot, &until_ms, now_ms + INTERVAL_MS))
        return;
    log_event(LOG_WARN, "proxy", "upstream TLS failed",
              LOG_SLICE("endpoint", endpoint->key),
              LOG_SLICE("server_name", endpoint->server_name), LOG_STR("why", cause),
              LOG_MESSAGE("TLS with an upstream endpoint failed"));
}
