/* Scans all plans for each key set that has no keys. */
#include "node/runtime_config/missing_keys.h"

#include "node/runtime_config/runtime_config_internal.h"
#include "pki/jwks.h"

static bool is_used(const struct runtime_config *runtime, const struct key_set *set)
{
    for (uint32_t i = 0; i < runtime->plan_count; i++) {
        const struct plan_auth *auth = runtime->plans[i].policy->auth;
        if (auth != NULL && auth->auth != NULL && auth->auth->jwt != NULL &&
            slice_equal(auth->auth->jwt->jwks, set->name))
            return true;
    }
    return false;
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
