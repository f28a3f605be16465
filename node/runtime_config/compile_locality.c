/* `locality: strict` also binds the fallback and the mirror of a route.
 *
 * Such a Service gets a second description, `in_region`. It shares endpoints, limits and
 * breakers with the first, but is strict itself and picks only this region's endpoints. */
#include "node/runtime_config/runtime_config_internal.h"

bool compile_is_in_region(const struct compile *compile, struct slice region)
{
    const struct slice here = compile->options->node_region;

    return region.size == 0 || here.size == 0 || slice_equal(region, here);
}

/* Keeps the order of the tiers. */
static bool build_local_set(struct compile *compile, const struct target_service *service,
                            struct balance_set *ret_set)
{
    const struct balance_set *all = &service->balance_set;
    struct balance_input *inputs =
        arena_zalloc(&compile->scratch, (service->endpoint_count + 1) * sizeof *inputs);

    if (inputs == NULL)
        return false;
    for (uint32_t tier = 0; tier < all->tier_count; tier++) {
        for (uint32_t i = all->tiers[tier].begin; i < all->tiers[tier].end; i++) {
            const struct balance_member *member = &all->members[i];
            if (compile_is_in_region(compile, service->endpoints[member->index].region))
                inputs[member->index] = (struct balance_input){
                    member->health_state, member->weight, tier, member->id, member->region};
        }
    }
    return balance_set_build(&compile->runtime->arena, inputs, service->endpoint_count,
                             service->balance == BALANCE_HASH, ret_set);
}

/* Returns false when out of memory. */
static bool restrict_to_region(struct compile *compile,
                               const struct target_service *service)
{
    if (service == NULL || service->is_strictly_local || service->in_region != NULL)
        return true;
    struct target_service *local = arena_alloc(&compile->runtime->arena, sizeof *local);
    if (local == NULL)
        return false;
    *local = *service;
    local->is_strictly_local = true;
    compile->runtime->services[service->number].in_region = local;
    return build_local_set(compile, service, &local->balance_set);
}

static bool has_strict_service(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->split_count; i++)
        if (plan->splits[i].service->is_strictly_local)
            return true;
    return false;
}

enum result compile_locality(struct compile *compile, struct error *err)
{
    const struct runtime_config *runtime = compile->runtime;

    for (uint32_t i = 0; i < runtime->route_count; i++) {
        const struct plan *plan = runtime->routes[i].plans;
        if (!has_strict_service(plan))
            continue;
        if (!restrict_to_region(compile, plan->mirror) ||
            (plan->fallback != NULL &&
             !restrict_to_region(compile, plan->fallback->service)))
            return error_set(err, GW_NO_MEMORY, "compile locality");
        arena_reset(&compile->scratch);
    }
    return GW_OK;
}
