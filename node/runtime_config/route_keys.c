/* Health state slots for per-route circuit breakers, under the key "SERVICE:ROUTE". A
 * Service that only one Route uses has none, because its own breaker is as narrow. The
 * configuration therefore bounds the number of slots. A slot is freed with the last runtime
 * config that has its Route. */
#include "node/runtime_config/runtime_config_internal.h"

#include <stdio.h>

static bool is_in_splits(const struct plan *plan, uint32_t count,
                         const struct service_handle *service)
{
    for (uint32_t i = 0; i < count; i++)
        if (plan->splits[i].service == service)
            return true;
    return false;
}

static const struct service_handle *fallback_of(const struct plan *plan)
{
    return plan->fallback == NULL ? NULL : plan->fallback->service;
}

static bool add_use(struct compile *compile, const struct service_handle *service,
                    enum service_use use)
{
    return service == NULL || compile_service_use(compile, service->name, use, 1);
}

static bool count_route(struct compile *compile, const struct plan *plan)
{
    const struct service_handle *fallback = fallback_of(plan);

    for (uint32_t i = 0; i < plan->split_count; i++)
        if (!is_in_splits(plan, i, plan->splits[i].service) &&
            !add_use(compile, plan->splits[i].service, SERVICE_USE_ROUTE))
            return false;
    return (is_in_splits(plan, plan->split_count, fallback) ||
            add_use(compile, fallback, SERVICE_USE_ROUTE)) &&
           add_use(compile, fallback, SERVICE_USE_SECONDARY) &&
           add_use(compile, plan->mirror, SERVICE_USE_SECONDARY);
}

static bool count_auth_service(struct compile *compile, const struct plan *plan)
{
    const struct auth_plan *auth =
        plan->policy->auth == NULL ? NULL : plan->policy->auth->auth;

    return auth == NULL || auth->forward == NULL ||
           compile_service_use(compile, auth->forward->service, SERVICE_USE_AUTH, 1);
}

static enum result take_slot(struct compile *compile, const struct plan *plan,
                             const struct service_handle *service,
                             struct health_slot **ret_slot, struct error *err)
{
    char key[VERDICT_KEY_MAX];

    if (service == NULL || compile_service_route_count(compile, service->name) < 2)
        return GW_OK;
    int size = snprintf(key, sizeof key, "%.*s:%.*s", SLICE_ARG(service->name),
                        SLICE_ARG(plan->route));
    return compile_slot(compile, slice_of(key, (size_t)size), ret_slot, err);
}

/* `plans` has one plan for each class of listeners. They share their splits and fallback.
 */
static enum result take_slots(struct compile *compile, struct plan *plans,
                              struct error *err)
{
    struct plan_split *splits = (struct plan_split *)(uintptr_t)plans->splits;
    struct plan_fallback *fallback = (struct plan_fallback *)(uintptr_t)plans->fallback;

    for (uint32_t i = 0; i < plans->split_count; i++)
        if (take_slot(compile, plans, splits[i].service, &splits[i].health_state, err) !=
            GW_OK)
            return err->code;
    for (uint32_t i = 0; plans->only != NULL && i < compile->runtime->class_count; i++)
        plans[i].only_health_state = splits[0].health_state;
    return fallback == NULL
               ? GW_OK
               : take_slot(compile, plans, fallback->service, &fallback->health_state, err);
}

enum result compile_route_keys(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    bool has_memory = true;

    compile_service_uses_reset(compile);
    for (uint32_t i = 0; i < runtime->route_count; i++)
        has_memory &= count_route(compile, runtime->routes[i].plans);
    for (uint32_t i = 0; i < runtime->plan_count; i++)
        has_memory &= count_auth_service(compile, &runtime->plans[i]);
    for (uint32_t i = 0; i < runtime->listener_count; i++)
        if (runtime->listeners[i].tcp != NULL)
            has_memory &= count_route(compile, runtime->listeners[i].tcp);
    if (!has_memory)
        return error_set(err, GW_NO_MEMORY, "count the uses of services");
    for (uint32_t i = 0; i < runtime->route_count; i++)
        if (take_slots(compile, &runtime->plans[i * runtime->class_count], err) != GW_OK)
            return err->code;
    return GW_OK;
}

struct health_slot *plan_find_route_health_state(const struct plan *plan,
                                                 const struct target_service *service)
{
    for (uint32_t i = 0; i < plan->split_count; i++)
        if (plan->splits[i].service == service->handle)
            return plan->splits[i].health_state;
    const struct service_handle *fallback = fallback_of(plan);
    return fallback != NULL && fallback == service->handle ? plan->fallback->health_state
                                                           : NULL;
}

struct health_slot *runtime_config_route_health_state(const struct runtime_config *runtime,
                                                      const struct target_service *service,
                                                      struct slice route)
{
    uint32_t low = 0, high = service == NULL ? 0 : runtime->route_count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        const int order = slice_compare(runtime->routes[middle].name, route);

        if (order == 0)
            return plan_route_health_state(runtime->routes[middle].plans, service);
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}
