/* A handle and its name are one allocation. */
#include "node/runtime_config/service_handle.h"

#include <stdlib.h>
#include <string.h>

const struct service_handle *service_handle_new(struct slice name, uint32_t number)
{
    struct service_handle *handle = calloc(1, sizeof *handle + name.size + 1);

    if (handle == NULL)
        return NULL;
    handle->number = number;
    atomic_init(&handle->references, 1);
    handle->name = slice_of(memcpy(handle + 1, name.data, name.size), name.size);
    return handle;
}

const struct service_handle *service_handle_ref(const struct service_handle *handle)
{
    struct service_handle *counted = (struct service_handle *)(uintptr_t)handle;

    if (counted != NULL)
        atomic_fetch_add_explicit(&counted->references, 1, memory_order_relaxed);
    return handle;
}

void service_handle_unref(const struct service_handle *handle)
{
    struct service_handle *counted = (struct service_handle *)(uintptr_t)handle;

    if (counted != NULL &&
        atomic_fetch_sub_explicit(&counted->references, 1, memory_order_acq_rel) == 1)
        free(counted);
}
