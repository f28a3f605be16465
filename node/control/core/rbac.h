/* Who asks the admin API, and what he may do there.
 *
 * Whoever opens the UNIX socket is admin. So is who has the founder's certificate
 * (admin.yaml), until there is an Admin of its name.
 * All others are as their Admin says. Asked of each request anew, so that a revocation
 * holds from the next one on. Functions of the catalog alone; any thread. */
#ifndef GW_NODE_CONTROL_CORE_RBAC_H
#define GW_NODE_CONTROL_CORE_RBAC_H

#include "model/catalog/catalog.h"
#include "net/socket/address.h"
#include "pki/identity.h"

#define RBAC_ACTOR_SIZE (IDENTITY_NAME_SIZE + 8)

/* What a request shows of him; all borrowed. */
struct admin_client {
    bool is_local; /* came by the UNIX socket */
    const struct identity
        *identity;                 /* of his certificate; NULL or kind NONE: it has none */
    struct slice subject;          /* of his certificate; empty: he has none */
    struct slice token;            /* data NULL: none */
    const struct address *address; /* NULL: of the socket */
};

struct rbac {
    enum admin_role role;
    uint32_t kinds;              /* that he may write, a bit each */
    char actor[RBAC_ACTOR_SIZE]; /* "admin:ann", "socket" */
    uint64_t expires_ms;         /* of his token, by the wall clock; 0: never */
    char token_id[64]; /* for the log of the node that is asked; empty: he sent none */
};

#define RBAC_ALL_KINDS ((1u << KIND_COUNT) - 1)

/* `catalog` NULL: nothing is known yet. GW_UNAUTHORISED: nobody that we know; GW_FORBIDDEN:
 * known, but not from there. A token is looked at before a certificate: who sends one
 * wants to be its owner. */
enum result rbac_find(const struct catalog *catalog,
                      const struct admin_client *admin_client, uint64_t wall_ms,
                      struct rbac *ret_rights, struct error *err);
/* Whether his `sources` have it. */
bool rbac_may_come_from(const struct admin_spec *spec, const struct address *address);
/* "Bearer TOKEN" of an authorization header. False: something else. */
bool rbac_read_bearer(struct slice header, struct slice *ret_token);

/* The name of the caller's Admin; empty if the role is admin or `rights` is NULL. */
struct slice rbac_operator_name(const struct rbac *rights);
/* Whether he may write such a resource; false: why is in `err`. */
bool rbac_may_write(const struct rbac *rights, enum kind kind, struct error *err);
/* Whether the caller may replace `old` with `resource` (either may be NULL). Only an admin
 * may name a file that nodes write or send, or a UNIX socket that they connect to. */
bool rbac_may_name_files(const struct rbac *rights, const struct resource *old,
                         const struct resource *resource, struct error *err);
/* Whether a change of Admins from `before` leaves somebody who is admin by more than the
 * socket, and the Admin that holds the founder's certificate back. GW_CONFLICT. */
enum result rbac_check_last(const struct catalog *before, const struct catalog *after,
                            uint64_t wall_ms, struct error *err);

#endif
