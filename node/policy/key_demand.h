/* State that workers and the control thread share about signing keys that a fetched JWKS
 * lacks. A token with an unknown key id may be forged, or signed with a key that was just
 * rotated in. It is always rejected, but counts towards a ban only after a later fetch has
 * shown that the issuer does not have that key either. Starts as zeros. */
#ifndef GW_NODE_POLICY_KEY_DEMAND_H
#define GW_NODE_POLICY_KEY_DEMAND_H

#include "base/slice.h"

#include <stdatomic.h>

#define KEY_DEMAND_IDS 64u

struct key_demand {
    atomic_bool is_wanted;  /* a token named an unknown key since the last fetch began */
    atomic_bool is_failing; /* the last fetch failed */
    /* Hashes of key ids. On a collision the later one replaces the earlier. */
    _Atomic uint64_t seen[KEY_DEMAND_IDS], absent[KEY_DEMAND_IDS];
    uint64_t asked[KEY_DEMAND_IDS]; /* `seen` when the current fetch began */
};

/* Any thread: asks for a fetch. Returns true if the issuer is known not to have the key. */
bool key_demand_add(struct key_demand *demand, struct slice key_id);
/* The fetching thread only. */
void key_demand_begin_fetch(struct key_demand *demand);
/* `is_unchanged`: it succeeded, with the keys that workers already have. */
void key_demand_end_fetch(struct key_demand *demand, bool has_failed, bool is_unchanged);

#endif
