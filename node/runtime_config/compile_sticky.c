/* Gives each Service a sticky cookie of its own. Services that are configured with the same
 * cookie name would overwrite each other's cookie in a browser, so each of them appends a
 * hash of its name. Both names are read, so that clients stay at their endpoints when a
 * second Service begins or ceases to use the name. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/hash.h"
#include "base/table.h"

static void swap_names(struct target_service *service)
{
    const struct slice configured = service->sticky_cookie;

    service->sticky_cookie = service->sticky_other_cookie;
    service->sticky_other_cookie = configured;
}

static bool name_cookie(struct runtime_config *runtime, struct table *first_users,
                        struct target_service *service)
{
    const struct slice configured = service->sticky_cookie;
    struct target_service *first = table_get(first_users, configured);

    service->sticky_other_cookie =
        arena_printf(&runtime->arena, "%.*s-%08x", SLICE_ARG(configured),
                     (unsigned)(hash_stable(service->name) >> 32));
    if (service->sticky_other_cookie.data == NULL)
        return false;
    if (first == NULL)
        return table_put(first_users, configured, service);
    if (slice_equal(first->sticky_cookie, configured))
        swap_names(first);
    swap_names(service);
    return true;
}

enum result compile_sticky_cookies(struct runtime_config *runtime, struct error *err)
{
    struct table first_users; /* of each configured name */
    bool has_memory = true;

    table_init(&first_users);
    for (uint32_t i = 0; i < runtime->service_count && has_memory; i++)
        if (runtime->services[i].sticky_cookie.size > 0)
            has_memory = name_cookie(runtime, &first_users, &runtime->services[i]);
    table_deinit(&first_users);
    return has_memory ? GW_OK : error_set(err, GW_NO_MEMORY, "compile sticky cookies");
}
