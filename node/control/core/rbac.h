/* Authentication and authorization for the admin API.
 *
 * A client of the UNIX socket has the role admin. So does the founder's certificate
 * (admin.yaml), until an Admin resource has its name. Every other client gets the
 * rights of its Admin resource. Each request is checked, so a revocation applies from
 * the next request. The functions depend only on the catalog; any thread. */
#ifndef GW_NODE_CONTROL_CORE_RBAC_H
#define GW_NODE_CONTROL_CORE_RBAC_H

#include "model/catalog/catalog.h"
#include "net/socket/address.h"
#include "pki/identity.h"

#define RBAC_ACTOR_SIZE (IDENTITY_NAME_SIZE + 8)

/* The credentials of a request. All fields are borrowed. */
struct admin_client {
    bool is_local; /* connected to the UNIX socket */
    const struct identity
        *identity;        /* from the client certificate; NULL or kind NONE: none */
    struct slice subject; /* of the client certificate; empty: none */
    struct slice token;   /* data NULL: none */
    const struct address *address; /* NULL for the UNIX socket */
};

struct rbac {
    enum admin_role role;
    uint32_t kinds;              /* one bit for each kind that it may write */
    char actor[RBAC_ACTOR_SIZE]; /* "admin:ann", "socket" */
    uint64_t expires_ms;         /* the token's expiry, in wall time; 0: never */
    char token_id[64];           /* for the receiving node's log; empty: no token */
};

#define RBAC_ALL_KINDS ((1u << KIND_COUNT) - 1)

/* Finds the rights of a client. `catalog` is NULL before the first read. Returns
 * GW_UNAUTHORISED for unknown credentials, and GW_FORBIDDEN if the Admin may not
 * connect from that address. A token takes precedence over a certificate. */
enum result rbac_find(const struct catalog *catalog,
                      const struct admin_client *admin_client, uint64_t wall_ms,
                      struct rbac *ret_rights, struct error *err);
/* Whether the Admin's `sources` allow the address. */
bool rbac_may_come_from(const struct admin_spec *spec, const struct address *address);
/* Reads "Bearer TOKEN" from an Authorization header. Returns false for anything else. */
bool rbac_read_bearer(struct slice header, struct slice *ret_token);

/* The name of the client's Admin; empty if the role is admin or `rights` is NULL. */
struct slice rbac_operator_name(const struct rbac *rights);
/* Whether the client may write resources of this kind. If not, `err` has the reason. */
bool rbac_may_write(const struct rbac *rights, enum kind kind, struct error *err);
/* Whether the client may replace `old` with `resource` (either may be NULL). Only an admin
 * may name a file that nodes write or send, or a UNIX socket that they connect to. */
bool rbac_may_name_files(const struct rbac *rights, const struct resource *old,
                         const struct resource *resource, struct error *err);
/* Checks a change of the Admins in `before`. Returns GW_CONFLICT if it leaves no
 * usable Admin with the role admin, or deletes the Admin that overrides the founder's
 * certificate. */
enum result rbac_check_last(const struct catalog *before, const struct catalog *after,
                            uint64_t wall_ms, struct error *err);

#endif
