/* Admin: a user of the admin API, with its role and credentials. */
#ifndef GW_MODEL_KINDS_KIND_ADMIN_H
#define GW_MODEL_KINDS_KIND_ADMIN_H

#include "model/formats/types.h"

struct schema;

/* Each role includes the rights of the roles before it. */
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
    certificates;               /* "CN=ann,O=Shop", or a name that the cluster issued */
    ARRAY(struct cidr) sources; /* empty: from anywhere */
    ARRAY(struct slice) kinds;  /* kinds that it may write; empty: all */
};

extern const struct schema admin_schema;

/* Returns the role's name, such as "operator". */
const char *admin_role_name(enum admin_role role);
bool admin_token_is_good(const struct admin_token *token, uint64_t wall_ms);
/* Whether it has the admin role, and a certificate or a token that is valid at
 * `wall_ms`. */
bool admin_is_usable(const struct admin_spec *spec, uint64_t wall_ms);

#endif
