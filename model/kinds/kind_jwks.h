/* Jwks: a JWT issuer and its signing keys. */
#ifndef GW_MODEL_KINDS_KIND_JWKS_H
#define GW_MODEL_KINDS_KIND_JWKS_H

#include "model/formats/types.h"

struct schema;

struct jwks_spec {
    uint64_t set;
    struct slice issuer;
    struct slice url; /* empty: use `keys`, or discovery at the issuer */
    struct blob keys;
    struct blob ca;
    ARRAY(struct slice) algorithms;
    uint64_t leeway_ms, refresh_ms, refetch_every_ms, stale_for_ms, timeout_ms;
};

extern const struct schema jwks_schema;

#endif
