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
static bool build_local_set(struct compile *compile, struct arena *arena,
                            const struct target_service *service,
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
    return balance_set_build(arena, inputs, service->endpoint_count,
                             service->balance == BALANCE_HASH, ret_set);
}

bool compile_in_region(struct compile *compile, struct arena *arena,
                       struct target_service *service)
{
    if (service->is_strictly_local)
        return true;
    struct target_service *local = arena_alloc(arena, sizeof *local);
    if (local == NULL)
        return false;
    *local = *service;
    local->is_strictly_local = true;
    service->in_region = local;
    return build_local_set(compile, arena, service, &local->balance_set);
}
