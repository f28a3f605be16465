/* The compiled Services of a runtime config, and the indexes by which the next compile
 * finds those that a change concerns. All parts are copy-on-write, so consecutive runtime
 * configs share them. Private to this folder. */
#ifndef GW_NODE_RUNTIME_CONFIG_SERVICE_SET_H
#define GW_NODE_RUNTIME_CONFIG_SERVICE_SET_H

#include "base/cow/cow_array.h"
#include "base/cow/cow_map.h"
#include "base/list.h"
#include "node/runtime_config/runtime_config.h"

/* What other resources imply for a Service. */
struct service_context {
    uint8_t route_count; /* as in struct target_service */
    bool is_auth_service;
    bool is_secondary;  /* it is the fallback or the mirror of a route */
    bool shares_cookie; /* another Service has the same sticky cookie name */
};

/* Holds a reference of the handle, the health settings, and each health slot and TLS
 * context in `target`. */
struct compiled_service {
    struct target_service target;
    struct cow_item item;
    struct service_context context;
    struct health_state *health_state; /* borrowed */
    const struct compile_tls *tls;     /* borrowed; may be NULL */
    struct arena arena;                /* owns this struct too */
};

struct service_set {
    struct cow_map by_name;     /* struct compiled_service */
    struct cow_array by_number; /* the same */
    struct cow_map records;     /* handles and uses by name: see compile_services.c */
    struct cow_map groups;      /* see service_groups.h */
    struct cow_map discovered;  /* the DNS results that the Services were compiled with */
};

void service_set_share(const struct service_set *set, struct service_set *ret_copy);
void service_set_deinit(struct service_set *set);

/* Accepts NULL. */
static inline struct compiled_service *compiled_service_of(struct cow_item *item)
{
    return item == NULL ? NULL : container_of(item, struct compiled_service, item);
}
/* The `free` of its item. It also releases a Service whose compilation failed. */
void compiled_service_free(struct cow_item *item);

#endif
