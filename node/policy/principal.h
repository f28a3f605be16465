/* The authenticated identity of a client, as used by policies, the access log and the
 * upstream. It belongs to one request and borrows its contents. */
#ifndef GW_NODE_POLICY_PRINCIPAL_H
#define GW_NODE_POLICY_PRINCIPAL_H

#include "node/policy/consumers.h"
#include "pki/jwt.h"

struct principal {
    /* The Consumer's name, else jwt:SUB, else the certificate's subject; empty:
     * anonymous. */
    struct slice consumer;
    const struct consumer *known; /* NULL: no Consumer */
    const struct jwt *jwt;        /* the verified token; NULL: none */
};

/* Whether the token has the scope in `scope`, a space-separated string (RFC 8693), or in
 * `scp`, a string or a list. */
bool principal_has_scope(const struct principal *principal, struct slice scope,
                         struct arena *arena);

#endif
