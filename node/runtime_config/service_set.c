/* Lookups of Services in a runtime config, and their reference counts. */
#include "node/runtime_config/service_set.h"

#include "node/runtime_config/health_settings.h"
#include "node/runtime_config/runtime_config_internal.h"

void service_set_share(const struct service_set *set, struct service_set *ret_copy)
{
    cow_map_share(&set->by_name, &ret_copy->by_name);
    cow_array_share(&set->by_number, &ret_copy->by_number);
    cow_map_share(&set->records, &ret_copy->records);
    cow_map_share(&set->groups, &ret_copy->groups);
    cow_map_share(&set->discovered, &ret_copy->discovered);
}

void service_set_deinit(struct service_set *set)
{
    cow_map_deinit(&set->by_name);
    cow_array_deinit(&set->by_number);
    cow_map_deinit(&set->records);
    cow_map_deinit(&set->groups);
    cow_map_deinit(&set->discovered);
}

void compiled_service_free(struct cow_item *item)
{
    const struct compiled_service *service = compiled_service_of(item);
    const struct target_service *target = &service->target;
    struct arena arena = service->arena;

    for (uint32_t i = 0; i < target->endpoint_count; i++)
        if (target->endpoints[i].health_state != NULL)
            health_slot_unref(service->health_state, target->endpoints[i].health_state);
    if (target->health_state != NULL)
        health_slot_unref(service->health_state, target->health_state);
    if (service->tls != NULL) {
        service->tls->undial(target->tls);
        service->tls->undial(target->check_tls);
    }
    health_settings_unref(target->watch);
    service_handle_unref(target->handle);
    arena_deinit(&arena);
}

static struct cow_item *item_of(const struct target_service *target)
{
    return target == NULL ? NULL : &((struct compiled_service *)(uintptr_t)target)->item;
}

static const struct target_service *target_of(struct cow_item *item)
{
    return item == NULL ? NULL : &compiled_service_of(item)->target;
}

const struct target_service *target_service_ref(const struct target_service *service)
{
    cow_item_ref(item_of(service));
    return service;
}

void target_service_unref(const struct target_service *service)
{
    cow_item_unref(item_of(service));
}

const struct target_service *runtime_config_service(const struct runtime_config *runtime,
                                                    struct slice name)
{
    return target_of(cow_map_get(&runtime->services.by_name, name));
}

const struct target_service *runtime_config_service_of(const struct runtime_config *runtime,
                                                       const struct service_handle *handle)
{
    return handle == NULL
               ? NULL
               : target_of(cow_array_get(&runtime->services.by_number, handle->number));
}

uint32_t runtime_config_service_count(const struct runtime_config *runtime)
{
    return (uint32_t)runtime->services.by_name.count;
}

const struct target_service *runtime_config_service_at(const struct runtime_config *runtime,
                                                       uint32_t index)
{
    return target_of(cow_array_nth(&runtime->services.by_number, index));
}

struct service_cursor runtime_config_services(const struct runtime_config *runtime)
{
    return (struct service_cursor){runtime,
                                   cow_set_first(&runtime->catalog.by_kind[KIND_SERVICE])};
}

const struct target_service *service_cursor_next(struct service_cursor *cursor)
{
    const struct resource *resource = cow_set_next(&cursor->at);

    return resource == NULL ? NULL
                            : runtime_config_service(cursor->runtime, resource->name);
}

struct diff {
    service_diff_fn report;
    void *context;
};

static bool report_change(void *context, struct cow_item *before, struct cow_item *after)
{
    const struct diff *diff = context;

    diff->report(diff->context, target_of(before), target_of(after));
    return true;
}

void runtime_config_diff_services(const struct runtime_config *before,
                                  const struct runtime_config *after,
                                  service_diff_fn report, void *context)
{
    const struct cow_map none = {0};
    struct diff diff = {report, context};

    cow_map_diff(before == NULL ? &none : &before->services.by_name,
                 &after->services.by_name, report_change, &diff);
}
