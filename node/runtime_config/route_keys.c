/* Health state slots for per-route circuit breakers, under the key "SERVICE:ROUTE". A
 * Service that only one Route uses has none, because its own breaker is as narrow. The
 * configuration therefore bounds the number of slots. A compiled route holds its slots. */
#include "node/runtime_config/runtime_config_internal.h"

#include <stdio.h>

static bool is_in_split(const struct route_spec *spec, size_t count, struct slice service)
{
    for (size_t i = 0; i < count; i++)
        if (slice_equal(spec->split.items[i].service, service))
            return true;
    return spec->split.count == 0 && slice_equal(spec->service, service);
}

bool route_keys_each_use(const struct route_spec *spec, route_use_fn visit, void *context)
{
    if (spec->redirect != NULL || spec->respond != NULL)
        return true;
    if (spec->split.count == 0 && !visit(context, spec->service, false))
        return false;
    for (size_t i = 0; i < spec->split.count; i++)
        if (!is_in_split(spec, i, spec->split.items[i].service) &&
            !visit(context, spec->split.items[i].service, false))
            return false;
    if (spec->mirror != NULL && !visit(context, spec->mirror->service, true))
        return false;
    if (spec->fallback == NULL || spec->fallback->respond != NULL)
        return true;
    return visit(context, spec->fallback->service, true) &&
           (is_in_split(spec, spec->split.count, spec->fallback->service) ||
            visit(context, spec->fallback->service, false));
}

static const struct service_handle *fallback_of(const struct plan *plan)
{
    return plan->options->fallback == NULL ? NULL : plan->options->fallback->service;
}

static bool take_slot(struct compile *compile, const struct plan *plan,
                      const struct service_handle *service, struct health_slot **ret_slot)
{
    char key[VERDICT_KEY_MAX];

    if (service == NULL || compile_service_route_count(compile, service->name) < 2)
        return true;
    int size = snprintf(key, sizeof key, "%.*s:%.*s", SLICE_ARG(service->name),
                        SLICE_ARG(plan->route));
    *ret_slot =
        health_slot_ref(compile->runtime->health_state, slice_of(key, (size_t)size));
    return *ret_slot != NULL;
}

/* All plans of a route are copies of the first, which holds the references. */
enum result route_keys_take_slots(struct compile *compile, struct compiled_route *route,
                                  struct error *err)
{
    struct plan *plan = route->plans;
    const struct plan_options *options = plan->options;
    struct plan_split *splits = (struct plan_split *)(uintptr_t)options->splits;
    struct plan_fallback *fallback = (struct plan_fallback *)(uintptr_t)options->fallback;
    bool has_memory = take_slot(compile, plan, plan->only, &plan->only_health_state);

    if (fallback != NULL)
        has_memory &= take_slot(compile, plan, fallback->service, &fallback->health_state);
    for (uint32_t i = 0; i < options->split_count; i++)
        has_memory &= take_slot(compile, plan, splits[i].service, &splits[i].health_state);
    return has_memory ? GW_OK
                      : error_set(err, GW_NO_MEMORY, "allocate a health state slot");
}

static void release_use(const struct compiled_route *route,
                        const struct service_handle *service, struct health_slot *slot)
{
    service_handle_unref(service);
    if (slot != NULL)
        health_slot_unref(route->health_state, slot);
}

void route_keys_release(struct compiled_route *route)
{
    const struct plan *plan = route->plans;
    const struct plan_options *options = plan->options;

    release_use(route, plan->only, plan->only_health_state);
    for (uint32_t i = 0; i < options->split_count; i++)
        release_use(route, options->splits[i].service, options->splits[i].health_state);
    if (options->fallback != NULL)
        release_use(route, options->fallback->service, options->fallback->health_state);
    service_handle_unref(options->mirror);
}

struct health_slot *plan_find_route_health_state(const struct plan *plan,
                                                 const struct target_service *service)
{
    for (uint32_t i = 0; i < plan->options->split_count; i++)
        if (plan->options->splits[i].service == service->handle)
            return plan->options->splits[i].health_state;
    const struct service_handle *fallback = fallback_of(plan);
    return fallback != NULL && fallback == service->handle
               ? plan->options->fallback->health_state
               : NULL;
}

struct health_slot *runtime_config_route_health_state(const struct runtime_config *runtime,
                                                      const struct target_service *service,
                                                      struct slice route)
{
    const struct plan *plan =
        service == NULL ? NULL : runtime_config_route_plan(runtime, route);

    return plan == NULL ? NULL : plan_route_health_state(plan, service);
}
