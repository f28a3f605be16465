/* Finds the key sets that have no keys, and that some policy uses. */
#include "node/runtime_config/missing_keys.h"

#include "node/runtime_config/runtime_config_internal.h"
#include "pki/jwks.h"

static bool is_used(const struct runtime_config *runtime, const struct key_set *set)
{
    return route_index_users(&runtime->routes.index, INDEX_NOTES + NOTE_KEY_SET, set->name)
               ->count > 0;
}

void missing_keys_each(const struct runtime_config *runtime, missing_keys_fn visit,
                       void *owner)
{
    for (uint32_t i = 0; i < runtime->key_set_count; i++) {
        const struct key_set *set = &runtime->key_sets[i];
        if ((set->jwks == NULL || set->jwks->count == 0) && is_used(runtime, set))
            visit(owner, set->name);
    }
}
