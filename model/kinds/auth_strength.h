/* Compares two `auth` sections: whether one accepts a request that the other rejects.
 * The comparison is conservative: a setting that cannot be ordered, such as another Jwks,
 * counts as weaker in both directions. Any thread. */
#ifndef GW_MODEL_KINDS_AUTH_STRENGTH_H
#define GW_MODEL_KINDS_AUTH_STRENGTH_H

#include "model/kinds/kind_policy.h"

/* Whether the section rejects a request without credentials. `auth` may be NULL. */
bool auth_strength_is_required(const struct auth_policy *auth);
/* Returns how `other` weakens `base`, as a static clause such as "it is optional", or NULL
 * if it is at least as strict. */
const char *auth_strength_weakening(const struct auth_policy *base,
                                    const struct auth_policy *other);
/* Whether each requires something that the other does not, so that neither can stand for
 * both. */
bool auth_strength_conflicts(const struct auth_policy *mandatory,
                             const struct auth_policy *own);

#endif
