/* State that workers and the control thread share about signing keys that a fetched JWKS
 * lacks. A token with an unknown key id may be forged, or signed with a key that was just
 * rotated in. It is always rejected, but counts towards a ban only after a later fetch has
 * shown that the issuer does not have that key either. Starts as zeros. */
#ifndef GW_NODE_POLICY_JWKS_UNKNOWN_KEYS_H
#define GW_NODE_POLICY_JWKS_UNKNOWN_KEYS_H

#include "base/slice.h"

#include <stdatomic.h>

#define JWKS_UNKNOWN_KEYS_IDS 64u

struct jwks_unknown_keys {
    atomic_bool is_wanted;  /* a token named an unknown key since the last fetch began */
    atomic_bool is_failing; /* the last fetch failed */
    /* Hashes of key ids. On a collision the later one replaces the earlier. */
    _Atomic uint64_t seen[JWKS_UNKNOWN_KEYS_IDS], absent[JWKS_UNKNOWN_KEYS_IDS];
    uint64_t asked[JWKS_UNKNOWN_KEYS_IDS]; /* `seen` when the current fetch began */
};

/* Any thread: asks for a fetch. Returns true if the issuer is known not to have the key. */
bool jwks_unknown_keys_add(struct jwks_unknown_keys *demand, struct slice key_id);
/* The fetching thread only. */
void jwks_unknown_keys_begin_fetch(struct jwks_unknown_keys *demand);
/* `is_unchanged`: it succeeded, with the keys that workers already have. */
void jwks_unknown_keys_end_fetch(struct jwks_unknown_keys *demand, bool has_failed,
                                 bool is_unchanged);

#endif
