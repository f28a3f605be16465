/* The list of resource kinds, and their names. Any thread may call these functions.
 *
 * Everything else about a kind is in its descriptor (model/kinds/kind_type.h). */
#ifndef GW_MODEL_SCHEMA_KIND_H
#define GW_MODEL_SCHEMA_KIND_H

#include "base/slice.h"

/* X(constant, word, name, plural). `word` appears in stored keys and URLs. It also names
 * the kind's `struct WORD_spec`, its descriptor `WORD_kind` and its member of struct
 * resource. */
#define GW_KINDS(X)                                                 \
    X(KIND_CLUSTER, cluster, "Cluster", "clusters")                 \
    X(KIND_REGION, region, "Region", "regions")                     \
    X(KIND_LISTENER, listener, "Listener", "listeners")             \
    X(KIND_CERTIFICATE, certificate, "Certificate", "certificates") \
    X(KIND_SERVICE, service, "Service", "services")                 \
    X(KIND_ROUTE, route, "Route", "routes")                         \
    X(KIND_POLICY, policy, "Policy", "policies")                    \
    X(KIND_CONSUMER, consumer, "Consumer", "consumers")             \
    X(KIND_JWKS, jwks, "Jwks", "jwkss")                             \
    X(KIND_WEBHOOK, webhook, "Webhook", "webhooks")                 \
    X(KIND_ADMIN, admin, "Admin", "admins")

enum kind {
#define X(constant, word, name, plural) constant,
    GW_KINDS(X)
#undef X
        KIND_COUNT,
    KIND_NONE = KIND_COUNT
};

const char *kind_name(enum kind kind); /* "Route" */
const char *kind_key(enum kind kind);  /* "route", as in stored keys and URLs */
/* Accepts the singular or the plural, in any case. Returns KIND_NONE for an unknown name.
 */
enum kind kind_by_name(struct slice name);
/* Returns the most similar kind name, for "did you mean", or NULL. */
const char *kind_suggest(struct slice name);

#endif
