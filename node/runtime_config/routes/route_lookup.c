/* Reads the Routes of a complete runtime config. */
#include "node/runtime_config/runtime_config_internal.h"

const struct compiled_route *routes_find(const struct runtime_config *runtime,
                                         struct slice name)
{
    return compiled_route_of(cow_map_get(&runtime->routes.by_name, name));
}

uint32_t runtime_config_route_count(const struct runtime_config *runtime)
{
    return (uint32_t)runtime->routes.by_name.count;
}

const struct plan *runtime_config_route_plan(const struct runtime_config *runtime,
                                             struct slice name)
{
    const struct compiled_route *route = routes_find(runtime, name);

    return route == NULL ? NULL : route->plans;
}

struct plan_visitor {
    plan_visit_fn visit;
    void *context;
    uint32_t count; /* of each array of plans */
};

static bool visit_plans(const struct plan_visitor *visitor, const struct plan *plans)
{
    for (uint32_t i = 0; i < visitor->count; i++)
        if (!visitor->visit(visitor->context, &plans[i]))
            return false;
    return true;
}

void runtime_config_each_plan(const struct runtime_config *runtime, plan_visit_fn visit,
                              void *context)
{
    struct plan_visitor visitor = {visit, context, runtime->class_count};
    const struct resource *resource;

    catalog_each(&runtime->catalog, KIND_ROUTE, resource)
    {
        if (!visit_plans(&visitor, routes_find(runtime, resource->name)->plans))
            return;
    }
    visitor.count = runtime->routes.listener_plan_count;
    visit_plans(&visitor, runtime->routes.listener_plans);
}

static bool visit_watched(void *context, struct cow_item *item)
{
    const struct plan_visitor *visitor = context;
    const struct plan *plans = compiled_route_of(item)->plans;

    for (uint32_t i = 0; i < visitor->count; i++)
        if (plans[i].route_stat != 0 && !visitor->visit(visitor->context, &plans[i]))
            return false;
    return true;
}

void runtime_config_each_watched_plan(const struct runtime_config *runtime,
                                      plan_visit_fn visit, void *context)
{
    cow_map_each(route_index_users(&runtime->routes.index, INDEX_WATCHED, SLICE("")),
                 visit_watched,
                 &(struct plan_visitor){visit, context, runtime->class_count});
}

struct address_query {
    const uint8_t *ip;
    bool is_ip6;
};

static bool lacks_address(void *context, struct cow_item *section)
{
    const struct address_query *query = context;
    const struct addresses_plan *plan = compiled_value(compiled_of(section));

    return !cidr_set_has(plan->allow, query->ip, query->is_ip6);
}

bool runtime_config_has_allowed(const struct runtime_config *runtime, const uint8_t *ip,
                                bool is_ip6)
{
    return !cow_map_each(
        route_index_users(&runtime->routes.index, INDEX_NOTES + NOTE_ALLOW_LIST, SLICE("")),
        lacks_address, &(struct address_query){ip, is_ip6});
}
