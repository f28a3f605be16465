/* Settings for counting usage across nodes: Cluster.quotas and Region.quotaShare. */
#include "node/runtime_config/runtime_config_internal.h"

bool compile_quotas(struct compile *compile)
{
    const struct cluster_quotas *quotas = &catalog_settings(compile->catalog)->quotas;
    struct runtime_config_settings *settings = &compile->runtime->settings;
    struct arena *arena = &compile->runtime->arena;
    const struct resource *resource;
    struct runtime_config_share *shares = arena_alloc(
        arena, (catalog_count(compile->catalog, KIND_REGION) + 1) * sizeof *shares);

    if (shares == NULL)
        return false;
    settings->quota_leases =
        (struct quota_leases){policy_ms(quotas->ownership_ms), policy_ms(quotas->grant_ms)};
    settings->quota_shares = shares;
    catalog_each(compile->catalog, KIND_REGION, resource)
    {
        if (resource->region->quota_share == GW_ABSENT_SHARE)
            continue;
        struct runtime_config_share *share = &shares[settings->quota_share_count++];
        share->parts = resource->region->quota_share * (QUOTA_WHOLE / 10000);
        share->region = arena_copy(arena, resource->name);
        if (share->region.data == NULL)
            return false;
    }
    return true;
}
