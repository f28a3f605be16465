/* Who asks the admin API, and what he may do there.
 *
 * Whoever opens the UNIX socket is admin. So is who has the founder's certificate
 * (admin.yaml), until there is an Admin of its name.
 * All others are as their Admin says. Asked of each request anew, so that a revocation
 * holds from the next one on. Functions of the catalog alone; any thread. */
#ifndef GW_NODE_CONTROL_CORE_RIGHTS_H
#define GW_NODE_CONTROL_CORE_RIGHTS_H

#include "model/catalog/catalog.h"
#include "net/socket/address.h"
#include "pki/identity.h"

#define RIGHTS_ACTOR_SIZE (IDENTITY_NAME_SIZE + 8)

/* What a request shows of him; all borrowed. */
struct visitor {
    bool is_local; /* came by the UNIX socket */
    const struct identity
        *identity;                 /* of his certificate; NULL or kind NONE: it has none */
    struct slice subject;          /* of his certificate; empty: he has none */
    struct slice token;            /* data NULL: none */
    const struct address *address; /* NULL: of the socket */
};

struct rights {
    enum admin_role role;
    uint32_t kinds;                /* that he may write, a bit each */
    char actor[RIGHTS_ACTOR_SIZE]; /* "admin:ann", "socket" */
    uint64_t expires_ms;           /* of his token, by the wall clock; 0: never */
    char token_id[64]; /* for the log of the node that is asked; empty: he sent none */
};

#define RIGHTS_ALL_KINDS ((1u << KIND_COUNT) - 1)

/* `catalog` NULL: nothing is known yet. GW_UNAUTHORISED: nobody that we know; GW_FORBIDDEN:
 * known, but not from there. A token is looked at before a certificate: who sends one
 * wants to be its owner. */
enum result rights_find(const struct catalog *catalog, const struct visitor *visitor,
                        uint64_t wall_ms, struct rights *ret_rights, struct error *err);
/* Whether his `sources` have it. */
bool rights_may_come_from(const struct admin_spec *spec, const struct address *address);
/* "Bearer TOKEN" of an authorization header. False: something else. */
bool rights_read_bearer(struct slice header, struct slice *ret_token);

/* The name of the caller's Admin; empty if the role is admin or `rights` is NULL. */
struct slice rights_operator_name(const struct rights *rights);
/* Whether he may write such a resource; false: why is in `err`. */
bool rights_may_write(const struct rights *rights, enum kind kind, struct error *err);
/* Whether the caller may replace `old` with `resource` (either may be NULL). Only an admin
 * may name a file that nodes write or send, or a UNIX socket that they connect to. */
bool rights_may_name_files(const struct rights *rights, const struct resource *old,
                           const struct resource *resource, struct error *err);
/* Whether a change of Admins from `before` leaves somebody who is admin by more than the
 * socket, and the Admin that holds the founder's certificate back. GW_CONFLICT. */
enum result rights_check_last(const struct catalog *before, const struct catalog *after,
                              uint64_t wall_ms, struct error *err);

#endif
