/* The ways to say who one is, each asked of one call: for guard.c, which weighs what comes
 * of them. The thread that owns the desk. */
#ifndef GW_NODE_PROXY_FILTERS_PROOF_H
#define GW_NODE_PROXY_FILTERS_PROOF_H

#include "node/proxy/filters/grant.h"
#include "node/proxy/filters/guard.h"
#include "pki/sha256.h"

#define GONE_MAX 4u /* headers that end here */

/* A token whose signature was good, by this set of keys. */
struct seen_token {
    uint64_t keys;            /* 0: none */
    const struct jwk *signer; /* of that set */
    uint8_t hash[SHA256_SIZE];
};
#define SEEN_TOKENS 2048u /* power of two */

/* A cached decision of an auth service. */
struct told {
    uint8_t hash[SHA256_SIZE];
    uint64_t until_ms; /* 0: none */
    uint8_t state;
    uint16_t status, header_size, body_size;
    char text[462]; /* the headers, then the body */
};
#define TOLD 512u /* power of two */

struct guard_desk {
    struct sha256 sha256;
    struct told told[TOLD];              /* by hash; the later one stays */
    struct seen_token seen[SEEN_TOKENS]; /* by hash; the later one stays */
};

enum proof { PROOF_NONE, PROOF_GOOD, PROOF_BAD, PROOF_ASKED /* not known yet */, PROOFS };

/* One call being asked. */
struct hearing {
    struct exchange *exchange; /* NULL: one that is only thought of; nobody else is asked */
    struct arena *arena;
    struct guard_desk *desk;   /* NULL: out of memory */
    const struct badge *badge; /* NULL: he shows no certificate */
    struct slice *detail;      /* for why he is refused */
    const struct auth_plan *auth;
    struct route_query *query;
    const struct template_vars *vars;
    struct principal principal;
    struct grant_credentials valid;
    struct slice taken;   /* from the auth service: "name: value\r\n" lines */
    struct slice cookies; /* likewise, for the client */
    const struct inquiry_answer *denial; /* of the auth service, for the client; or NULL */
    struct slice gone[GONE_MAX];         /* names of headers */
    unsigned gone_count;
    uint64_t wall_ms;
    bool is_asked; /* it is not known yet */
    bool has_conflict;
    bool is_disabled; /* a credential is that of a disabled Consumer */
    bool lacks_scope;
    bool is_overloaded;
    bool is_unchecked; /* an auth service or key source could not decide */
    bool is_forbidden; /* by who was asked */
};

/* Of the worker; NULL: out of memory. */
struct guard_desk *guard_desk_of(struct worker *worker);

enum proof proof_by_key(struct hearing *hearing);
enum proof proof_by_token(struct hearing *hearing);
enum proof proof_by_certificate(struct hearing *hearing);
/* PROOF_ASKED: the exchange resumes once it is known; the same of a Service. */
enum proof proof_by_password(struct hearing *hearing);
/* It is not looked at, but goes no further. */
void proof_drop_password(struct hearing *hearing);
enum proof proof_by_service(struct hearing *hearing);

#endif
