#include "node/control/core/module.h"

#include "node/control/core/admin_routes.h"

#include <stdlib.h>

struct module_registry control_modules;

static bool runs_before(const struct control_module *a, const struct control_module *b)
{
    return a->order != b->order ? a->order < b->order : strcmp(a->name, b->name) < 0;
}

void module_registry_add(struct module_registry *registry, struct control_module *module)
{
    struct control_module *next = registry->first;

    while (next != NULL && !runs_before(module, next))
        next = next->next;
    module->index = registry->count++;
    module->next = next;
    module->previous = next != NULL ? next->previous : registry->last;
    *(module->previous != NULL ? &module->previous->next : &registry->first) = module;
    *(next != NULL ? &next->previous : &registry->last) = module;
}

const struct peer_handler *
module_registry_peer_handler(const struct module_registry *registry, uint8_t type)
{
    for (const struct control_module *module = registry->first; module != NULL;
         module = module->next)
        for (const struct peer_handler *handler = module->peer_handlers;
             handler != NULL && handler->handle != NULL; handler++)
            if (handler->type == type)
                return handler;
    return NULL;
}

/* Whether some request path matches both patterns. */
static bool paths_overlap(const char *a, const char *b)
{
    struct slice rest_a = slice_from_string(a), rest_b = slice_from_string(b);
    struct slice part_a, part_b;

    while (slice_next(&rest_a, '/', &part_a))
        if (!slice_next(&rest_b, '/', &part_b) ||
            !(slice_equal(part_a, part_b) || slice_equal(part_a, SLICE("*")) ||
              slice_equal(part_b, SLICE("*"))))
            return false;
    return !slice_next(&rest_b, '/', &part_b);
}

/* Compares `route` of `owner` with the routes that come before it. */
static enum result check_route(const struct module_registry *registry,
                               const struct control_module *owner,
                               const struct admin_route *route, struct error *err)
{
    for (const struct control_module *module = registry->first; module != NULL;
         module = module->next) {
        admin_route_each_of (module, other) {
            if (other == route && module == owner)
                return GW_OK;
            if (strcmp(other->method, route->method) == 0 &&
                paths_overlap(other->path, route->path))
                return error_set(
                    err, GW_CONFLICT,
                    "route '%s /%s' of module '%s' overlaps '/%s' of module '%s'",
                    route->method, route->path, owner->name, other->path, module->name);
            if (strcmp(other->id, route->id) == 0)
                return error_set(err, GW_CONFLICT,
                                 "modules '%s' and '%s' both use the operation ID '%s'",
                                 module->name, owner->name, route->id);
        }
    }
    return GW_OK;
}

enum result module_registry_check(const struct module_registry *registry, struct error *err)
{
    for (const struct control_module *module = registry->first; module != NULL;
         module = module->next) {
        for (const struct control_module *other = module->next; other != NULL;
             other = other->next)
            if (strcmp(module->name, other->name) == 0)
                return error_set(err, GW_CONFLICT, "two modules are named '%s'",
                                 module->name);
        admin_route_each_of (module, route) {
            if (check_route(registry, module, route, err) != GW_OK)
                return err->code;
        }
        for (const struct peer_handler *handler = module->peer_handlers;
             handler != NULL && handler->handle != NULL; handler++)
            if (module_registry_peer_handler(registry, handler->type) != handler)
                return error_set(err, GW_CONFLICT,
                                 "peer message '%c' of module '%s' already has a handler",
                                 handler->type, module->name);
    }
    return GW_OK;
}

bool control_module_states_init(struct control *control)
{
    control->module_states = calloc(control_modules.count + 1, sizeof(void *));
    if (control->module_states == NULL)
        return false;
    control_module_each (module) {
        if (module->state_size == 0)
            continue;
        control->module_states[module->index] = calloc(1, module->state_size);
        if (control->module_states[module->index] == NULL) {
            control_module_states_deinit(control);
            return false;
        }
    }
    return true;
}

void control_module_states_deinit(struct control *control)
{
    for (size_t i = 0; control->module_states != NULL && i < control_modules.count; i++)
        free(control->module_states[i]);
    free(control->module_states);
    control->module_states = NULL;
}

void *control_module_state(const struct control *control,
                           const struct control_module *module)
{
    return control->module_states[module->index];
}
