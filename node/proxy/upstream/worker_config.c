/* Linking a runtime config to the worker's live state costs one table lookup per endpoint
 * and service, once per publish. Requests then use array indexes. */
#include "node/proxy/upstream/worker_config.h"

#include "base/time.h"
#include "node/runtime_config/endpoint_name.h"

#include <stdlib.h>

/* A route's bulkhead. It lives as long as a worker config that has used it. */
struct route_gate {
    struct bulkhead_state gate; /* first */
    struct slice route;         /* owned */
    unsigned refs;
};

static struct route_gate *route_gate_ref(struct worker *worker, struct slice route)
{
    struct route_gate *gate = table_get(&worker->queues.route_bulkheads, route);
    if (gate != NULL) {
        gate->refs++;
        return gate;
    }
    gate = calloc(1, sizeof *gate);
    char *copy = slice_to_string(route);
    if (gate != NULL && copy != NULL &&
        bulkhead_state_init(worker, &gate->gate, 'r', route)) {
        gate->route = slice_of(copy, route.size);
        gate->refs = 1;
        if (table_put(&worker->queues.route_bulkheads, gate->route, gate))
            return gate;
        bulkhead_state_deinit(worker, &gate->gate);
    }
    free(copy);
    free(gate);
    return NULL;
}

static void route_gate_unref(struct worker *worker, struct route_gate *gate)
{
    if (gate == NULL || --gate->refs > 0)
        return;
    table_remove(&worker->queues.route_bulkheads, gate->route);
    bulkhead_state_deinit(worker, &gate->gate);
    free((void *)(uintptr_t)gate->route.data);
    free(gate);
}

static void leave_service(struct worker_config *serving,
                          struct worker_config_service *service)
{
    if (service->endpoints != NULL)
        for (uint32_t k = 0; k < service->target->endpoint_count; k++)
            pool_endpoint_unref(service->endpoints[k]);
    pool_service_unref(serving->worker, service->live);
    free(service->endpoints);
    free(service->lives);
    free(service->in_region);
}

static void worker_config_free(struct worker_config *serving)
{
    for (uint32_t i = 0; i < serving->service_count; i++)
        leave_service(serving, &serving->services[i]);
    leave_service(serving, &serving->relay);
    free(serving->services);
    for (uint32_t i = 0; serving->gates != NULL && i < serving->plan_count; i++)
        route_gate_unref(serving->worker, serving->gates[i]);
    free(serving->gates);
    free(serving->routes);
    runtime_config_unref(serving->runtime);
    free(serving);
}

static bool join_service(struct worker_config *serving,
                         struct worker_config_service *service)
{
    const struct target_service *target = service->target;
    service->live = pool_service_ref(serving->worker, target->name);
    service->endpoints = calloc(target->endpoint_count + 1, sizeof(struct endpoint *));
    service->lives = calloc(target->endpoint_count + 1, sizeof(struct endpoint_live *));
    if (service->live == NULL || service->endpoints == NULL || service->lives == NULL)
        return false;
    /* Slow start does not apply if all endpoints are new, as at startup. */
    bool was_served = service->live->refs > 1;
    for (uint32_t i = 0; i < target->endpoint_count; i++) {
        const struct target_endpoint *from = &target->endpoints[i];
        struct endpoint *endpoint =
            pool_endpoint_ref(serving->worker, from->key, from->host, from->port);
        service->endpoints[i] = endpoint;
        if (endpoint == NULL)
            return false;
        if (endpoint->refs == 1)
            endpoint->live.since_us = was_served ? time_monotonic_us() : 0;
        if (from->weight == 0) /* regaining weight counts as recovering */
            endpoint->live.was_down = true;
        service->lives[i] = &endpoint->live;
        if (!pool_endpoint_secure(endpoint, target->tls, endpoint_name_of_server(from)))
            return false;
        endpoint->connect_timeout_ms = target->connect_timeout_ms;
        pool_endpoint_speak(endpoint, target->protocol, target->introduces);
        endpoint->reconnect.is_enabled = target->balance_set.member_count > 1;
        endpoint->idle_ms = target->idle_ms;
        endpoint->joined = serving->worker->pool.joined;
        endpoint->drain_ms = target->drain_ms;
        endpoint->retire_ms = 0;
        endpoint->h2_stream_window = target->h2_stream_window;
        endpoint->request_limit = target->pool_requests;
        endpoint_limit_limit(endpoint, target->endpoint_in_flight,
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
    struct worker_config *serving = calloc(1, sizeof *serving);
    if (serving == NULL) {
        runtime_config_unref(runtime);
        return NULL;
    }
    serving->worker = worker;
    worker->pool.joined++;
    serving->runtime = runtime;
    serving->revision = runtime_config_revision(runtime);
    serving->pins = 1;
    serving->plan_count = runtime_config_plan_count(runtime);
    serving->routes = calloc(serving->plan_count + 1, sizeof(struct route_counts *));
    uint32_t count = runtime_config_service_count(runtime);
    serving->services = calloc(count + 1, sizeof *serving->services);
    if (serving->routes == NULL || serving->services == NULL)
        goto fail;
    for (uint32_t i = 0; i < count; i++) {
        serving->services[i].target = runtime_config_service_at(runtime, i);
        serving->service_count = i + 1;
        if (!join_service(serving, &serving->services[i]))
            goto fail;
    }
    const struct runtime_config_relay *relay = runtime_config_relay(runtime);
    if (relay != NULL) {
        serving->relay.target = &relay->service;
        if (!join_service(serving, &serving->relay))
            goto fail;
    }
    return serving;

fail:
    worker_config_free(serving);
    return NULL;
}

void worker_config_unpin(struct worker_config *serving)
{
    if (serving == NULL || --serving->pins > 0)
        return;
    worker_config_free(serving);
}

struct bulkhead_state *worker_config_gate(struct worker_config *serving,
                                          const struct plan *plan)
{
    if (serving->gates == NULL)
        serving->gates = calloc(serving->plan_count + 1, sizeof(struct route_gate *));
    if (serving->gates == NULL)
        return NULL;
    struct route_gate **gate = &serving->gates[plan->number];
    if (*gate == NULL)
        *gate = route_gate_ref(serving->worker, plan->route);
    return *gate == NULL ? NULL : &(*gate)->gate;
}

struct route_counts *worker_config_route(struct worker_config *serving,
                                         const struct plan *plan)
{
    if (plan == NULL)
        return serving->worker->counts.unmatched;
    struct route_counts **route = &serving->routes[plan->number];
    if (*route == NULL)
        *route = worker_metrics_route(&serving->worker->counts, plan->route);
    return *route;
}
