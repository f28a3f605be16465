/* Key ids move from `seen` through `asked` to `absent`. */
#include "node/policy/jwks_unknown_keys.h"

#include "base/hash.h"

bool jwks_unknown_keys_add(struct jwks_unknown_keys *demand, struct slice key_id)
{
    const uint64_t hash = hash_keyed(key_id) | UINT64_C(1) << 63;

    atomic_store(&demand->seen[hash % JWKS_UNKNOWN_KEYS_IDS], hash);
    atomic_store(&demand->is_wanted, true);
    return atomic_load(&demand->absent[hash % JWKS_UNKNOWN_KEYS_IDS]) == hash;
}

void jwks_unknown_keys_begin_fetch(struct jwks_unknown_keys *demand)
{
    atomic_store(&demand->is_wanted, false);
    for (unsigned i = 0; i < JWKS_UNKNOWN_KEYS_IDS; i++)
        demand->asked[i] = atomic_load(&demand->seen[i]);
}

void jwks_unknown_keys_end_fetch(struct jwks_unknown_keys *demand, bool has_failed,
                                 bool is_unchanged)
{
    atomic_store(&demand->is_failing, has_failed);
    for (unsigned i = 0; i < JWKS_UNKNOWN_KEYS_IDS; i++)
        atomic_store(&demand->absent[i], is_unchanged ? demand->asked[i] : 0);
}
