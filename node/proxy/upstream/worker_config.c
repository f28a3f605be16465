/* Linking a runtime config to the worker's live state costs one table lookup per endpoint
 * and service, once per publish. Requests then use array indexes. */
#include "node/proxy/upstream/worker_config.h"

#include "base/time.h"
#include "node/runtime_config/endpoint_name.h"

#include <stdlib.h>

static void leave_service(struct worker_config *worker_config,
                          struct worker_config_service *service)
{
    if (service->endpoints != NULL)
        for (uint32_t k = 0; k < service->target->endpoint_count; k++)
            connection_pool_endpoint_unref(service->endpoints[k]);
    connection_pool_service_unref(worker_config->worker, service->live);
    free(service->endpoints);
    free(service->lives);
    free(service->in_region);
}

static void worker_config_free(struct worker_config *worker_config)
{
    for (uint32_t i = 0; i < worker_config->service_count; i++)
        leave_service(worker_config, &worker_config->services[i]);
    leave_service(worker_config, &worker_config->relay);
    free(worker_config->services);
    route_bulkheads_free(worker_config->worker, worker_config->bulkheads);
    runtime_config_unref(worker_config->runtime);
    free(worker_config);
}

static bool join_service(struct worker_config *worker_config,
                         struct worker_config_service *service)
{
    const struct target_service *target = service->target;
    service->live = connection_pool_service_ref(worker_config->worker, target->name);
    service->endpoints = calloc(target->endpoint_count + 1, sizeof(struct endpoint *));
    service->lives = calloc(target->endpoint_count + 1, sizeof(struct endpoint_live *));
    if (service->live == NULL || service->endpoints == NULL || service->lives == NULL)
        return false;
    /* Slow start does not apply if all endpoints are new, as at startup. */
    bool was_served = service->live->refs > 1;
    for (uint32_t i = 0; i < target->endpoint_count; i++) {
        const struct target_endpoint *from = &target->endpoints[i];
        struct endpoint *endpoint = connection_pool_endpoint_ref(
            worker_config->worker, from->key, from->host, from->port);
        service->endpoints[i] = endpoint;
        if (endpoint == NULL)
            return false;
        if (endpoint->refs == 1)
            endpoint->live.since_us = was_served ? time_monotonic_us() : 0;
        if (from->weight == 0) /* regaining weight counts as recovering */
            endpoint->live.was_down = true;
        service->lives[i] = &endpoint->live;
        if (!connection_pool_endpoint_secure(endpoint, target->tls,
                                             endpoint_name_of_server(from)))
            return false;
        endpoint->connect_timeout_ms = target->connect_timeout_ms;
        connection_pool_set_protocol(endpoint, target->protocol,
                                     target->proxy_protocol_version);
        endpoint->reconnect.is_enabled = target->balance_set.member_count > 1;
        endpoint->idle_ms = target->idle_ms;
        endpoint->joined = worker_config->worker->pool.joined;
        endpoint->drain_ms = target->drain_ms;
        endpoint->retire_ms = 0;
        endpoint->h2_stream_window = target->h2_stream_window;
        endpoint->request_limit = target->pool_requests;
        endpoint_limit_configure(endpoint, target->endpoint_in_flight,
                                 target->pool_connections);
    }
    if (target->in_region == NULL)
        return true;
    service->in_region = malloc(sizeof *service->in_region);
    if (service->in_region == NULL)
        return false;
    *service->in_region = (struct worker_config_service){
        target->in_region, service->live, service->endpoints, service->lives, NULL};
    return true;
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
    worker->pool.joined++;
    worker_config->runtime = runtime;
    worker_config->revision = runtime_config_revision(runtime);
    worker_config->pins = 1;
    uint32_t count = runtime_config_service_count(runtime);
    worker_config->services = calloc(count + 1, sizeof *worker_config->services);
    if (worker_config->services == NULL)
        goto fail;
    for (uint32_t i = 0; i < count; i++) {
        worker_config->services[i].target = runtime_config_service_at(runtime, i);
        worker_config->service_count = i + 1;
        if (!join_service(worker_config, &worker_config->services[i]))
            goto fail;
    }
    const struct runtime_config_relay *relay = runtime_config_relay(runtime);
    if (relay != NULL) {
        worker_config->relay.target = &relay->service;
        if (!join_service(worker_config, &worker_config->relay))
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
