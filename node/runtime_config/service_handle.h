/* The identity of a Service, which stays the same while its settings and endpoints change.
 * Plans hold handles, so a change of a Service rebuilds no Route. A request finds the
 * Service's version in its runtime config with runtime_config_service_of().
 *
 * A handle is immutable and reference counted. Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_SERVICE_HANDLE_H
#define GW_NODE_RUNTIME_CONFIG_SERVICE_HANDLE_H

#include "base/slice.h"

#include <stdatomic.h>
#include <stdint.h>

struct service_handle {
    uint32_t number; /* small but sparse; may be reused after the Service is deleted */
    atomic_uint references;
    struct slice name; /* owned */
};

/* Returns one reference, or NULL if out of memory. */
const struct service_handle *service_handle_new(struct slice name, uint32_t number);
/* Both accept NULL. */
const struct service_handle *service_handle_ref(const struct service_handle *handle);
void service_handle_unref(const struct service_handle *handle);

#endif
