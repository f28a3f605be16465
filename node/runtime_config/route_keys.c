/* Health state slots for per-route circuit breakers, under the key "SERVICE:ROUTE". A
 * Service that only one Route uses has none, because its own breaker is as narrow. The
 * configuration therefore bounds the number of slots. A slot is freed with the last runtime
 * config that has its Route. */
#include "node/runtime_config/runtime_config_internal.h"

#include <stdio.h>

/* Compiling is the only time that a runtime config is written to. */
static struct target_service *writable(struct runtime_config *runtime,
                                       const struct target_service *service)
{
    return &runtime->services[service->number];
}

static bool is_in_splits(const struct plan *plan, uint32_t count,
                         const struct target_service *service)
{
    for (uint32_t i = 0; i < count; i++)
        if (plan->splits[i].service == service)
            return true;
    return false;
}

static const struct target_service *fallback_of(const struct plan *plan)
{
    return plan->fallback == NULL ? NULL : plan->fallback->service;
}

static void count_route(struct runtime_config *runtime, const struct plan *plan)
{
    const struct target_service *fallback = fallback_of(plan);

    for (uint32_t i = 0; i < plan->split_count; i++)
        if (!is_in_splits(plan, i, plan->splits[i].service))
            writable(runtime, plan->splits[i].service)->route_count++;
    if (fallback != NULL && !is_in_splits(plan, plan->split_count, fallback))
        writable(runtime, fallback)->route_count++;
}

static void mark_auth_service(struct runtime_config *runtime, const struct plan *plan)
{
    const struct auth_plan *auth = plan->auth == NULL ? NULL : plan->auth->auth;
    const struct target_service *service =
        auth == NULL || auth->forward == NULL
            ? NULL
            : runtime_config_service(runtime, auth->forward->service);

    if (service != NULL)
        writable(runtime, service)->is_auth_service = true;
}

static enum result take_slot(struct compile *compile, const struct plan *plan,
                             const struct target_service *service,
                             struct health_slot **ret_slot, struct error *err)
{
    char key[VERDICT_KEY_MAX];

    if (service == NULL || service->route_count < 2)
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

    for (uint32_t i = 0; i < runtime->route_count; i++)
        count_route(runtime, runtime->routes[i].plans);
    for (uint32_t i = 0; i < runtime->plan_count; i++)
        mark_auth_service(runtime, &runtime->plans[i]);
    for (uint32_t i = 0; i < runtime->listener_count; i++)
        if (runtime->listeners[i].tcp != NULL)
            count_route(runtime, runtime->listeners[i].tcp);
    for (uint32_t i = 0; i < runtime->route_count; i++)
        if (take_slots(compile, &runtime->plans[i * runtime->class_count], err) != GW_OK)
            return err->code;
    return GW_OK;
}

struct health_slot *plan_find_route_health_state(const struct plan *plan,
                                                 const struct target_service *service)
{
    for (uint32_t i = 0; i < plan->split_count; i++)
        if (plan->splits[i].service == service)
            return plan->splits[i].health_state;
    const struct target_service *fallback = fallback_of(plan);
    return fallback != NULL && (fallback == service || fallback->in_region == service)
               ? plan->fallback->health_state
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
