/* Admin: who may use the admin API, and for what. */
#ifndef GW_MODEL_KINDS_KIND_ADMIN_H
#define GW_MODEL_KINDS_KIND_ADMIN_H

#include "model/formats/types.h"

struct schema;

/* Each may do what those before it may. */
enum admin_role { ADMIN_VIEWER, ADMIN_OPERATOR, ADMIN_ADMIN };

struct admin_token {
    uint64_t set;
    struct slice id;
    struct slice sha256;  /* 64 hex digits, of the token */
    struct slice expires; /* RFC 3339; empty: never */
};

struct admin_spec {
    uint64_t set;
    int role; /* enum admin_role */
    ARRAY(struct admin_token) tokens;
    ARRAY(struct slice)
    certificates;               /* "CN=ann,O=Shop", or the name that the cluster gave */
    ARRAY(struct cidr) sources; /* empty: from anywhere */
    ARRAY(struct slice) kinds;  /* that he may write; empty: all */
};

extern const struct schema admin_schema;

/* "operator". */
const char *admin_role_word(enum admin_role role);
bool admin_token_is_good(const struct admin_token *token, uint64_t wall_ms);
/* Whether he has a token that is good at this time, or a certificate, and is an admin. */
bool admin_is_usable(const struct admin_spec *spec, uint64_t wall_ms);

#endif
