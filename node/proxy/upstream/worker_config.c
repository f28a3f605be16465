/* Creating a worker config does not visit the Services or the Routes. Their state is looked
 * up on first use. */
#include "node/proxy/upstream/worker_config.h"

#include "node/proxy/upstream/service_cache.h"

#include <stdlib.h>

static void worker_config_free(struct worker_config *worker_config)
{
    service_cache_unpin(worker_config->worker, worker_config->relay);
    route_bulkheads_free(worker_config->worker, worker_config->bulkheads);
    runtime_config_unref(worker_config->runtime);
    free(worker_config);
}

struct worker_config *worker_config_new(struct worker *worker,
                                        struct runtime_config *runtime)
{
    struct worker_config *worker_config = calloc(1, sizeof *worker_config);
    if (worker_config == NULL) {
        runtime_config_unref(runtime);
        return NULL;
    }
    worker_config->worker = worker;
    worker_config->generation = ++worker->pool.generation;
    worker_config->runtime = runtime;
    worker_config->revision = runtime_config_revision(runtime);
    worker_config->pins = 1;
    const struct runtime_config_relay *relay = runtime_config_relay(runtime);
    if (relay != NULL) {
        worker_config->relay = service_cache_pin_relay(worker_config, &relay->service);
        if (worker_config->relay == NULL)
            goto fail;
    }
    return worker_config;

fail:
    worker_config_free(worker_config);
    return NULL;
}

void worker_config_unpin(struct worker_config *worker_config)
{
    if (worker_config == NULL || --worker_config->pins > 0)
        return;
    worker_config_free(worker_config);
}
