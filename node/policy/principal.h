/* Who calls, as his credentials say: what policies, the log and the upstream go by. */
#ifndef GW_NODE_POLICY_PRINCIPAL_H
#define GW_NODE_POLICY_PRINCIPAL_H

#include "node/policy/consumers.h"
#include "pki/jwt.h"

struct principal {
    /* The Consumer's name, else jwt:SUB, else the certificate's subject; empty: nobody. */
    struct slice consumer;
    const struct consumer *known; /* NULL: no Consumer */
    const struct jwt *jwt;        /* his token, verified; NULL: none */
};

/* Of his token: `scope`, words in a text (RFC 8693), or `scp`, a text or a list. */
bool principal_has_scope(const struct principal *principal, struct slice scope,
                         struct arena *arena);

#endif
