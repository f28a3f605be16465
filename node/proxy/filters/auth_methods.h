/* The authentication methods: API key, JWT, client certificate, password and forward
 * authentication. Each checks one request, and auth.c combines the results. Only the thread
 * that owns the auth_state may call them. */
#ifndef GW_NODE_PROXY_FILTERS_AUTH_METHODS_H
#define GW_NODE_PROXY_FILTERS_AUTH_METHODS_H

#include "node/proxy/exchange/grant.h"
#include "node/proxy/filters/auth.h"
#include "pki/sha256.h"

#define AUTH_REMOVED_HEADERS_MAX 4u /* credential headers to remove */

/* A cached token whose signature was verified with this key set. */
struct seen_token {
    uint64_t keys;            /* 0: none */
    const struct jwk *signer; /* of that set */
    uint8_t hash[SHA256_SIZE];
};
#define SEEN_TOKENS 2048u /* power of two */

/* A cached decision of an auth service. */
struct cached_decision {
    uint8_t hash[SHA256_SIZE];
    uint64_t until_ms; /* 0: none */
    uint8_t state;
    uint16_t status, header_size, body_size;
    char text[462]; /* the headers, then the body */
};
#define CACHED_DECISIONS 512u /* power of two */

struct auth_state {
    struct sha256 sha256;
    struct cached_decision
        decisions[CACHED_DECISIONS];     /* by hash; a collision replaces the entry */
    struct seen_token seen[SEEN_TOKENS]; /* by hash; a collision replaces the entry */
};

enum auth_method {
    AUTH_METHOD_NONE,
    AUTH_METHOD_GOOD,
    AUTH_METHOD_BAD,
    AUTH_METHOD_PENDING /* the result is pending */,
    AUTH_METHOD_RESULT_COUNT
};

/* The state of authenticating one request. */
struct auth_ctx {
    struct exchange *exchange; /* NULL: a dry run, without password checks or subrequests */
    struct arena *arena;
    struct auth_state *state;              /* NULL: out of memory */
    const struct client_cert *client_cert; /* NULL: no client certificate */
    struct slice *detail;                  /* receives the cause of a rejection */
    const struct runtime_config *runtime;  /* has the Consumers and the key sets */
    const struct auth_plan *auth;
    struct route_query *query;
    const struct template_vars *vars;
    struct principal principal;
    struct grant_credentials valid;
    struct slice taken;   /* from the auth service: "name: value\r\n" lines */
    struct slice cookies; /* likewise, for the client */
    const struct forward_auth_decision
        *denial; /* of the auth service, for the client; or NULL */
    struct slice removed_headers[AUTH_REMOVED_HEADERS_MAX]; /* names of headers to remove */
    unsigned removed_header_count;
    uint64_t wall_ms;
    bool is_pending; /* the result is pending */
    bool has_conflict;
    bool is_disabled; /* a credential is that of a disabled Consumer */
    bool lacks_scope;
    bool is_overloaded;
    bool is_unchecked; /* an auth service or key source could not decide */
    bool is_forbidden; /* by the auth service */
};

/* Returns the worker's caches. NULL: out of memory. */
struct auth_state *auth_state_of(struct worker *worker);

enum auth_method auth_method_by_key(struct auth_ctx *auth_ctx);
enum auth_method auth_method_by_token(struct auth_ctx *auth_ctx);
enum auth_method auth_method_by_certificate(struct auth_ctx *auth_ctx);
/* AUTH_METHOD_PENDING: the exchange resumes once the result is known. The same holds for
 * auth_method_by_service(). */
enum auth_method auth_method_by_password(struct auth_ctx *auth_ctx);
/* Removes basic credentials from the request without checking them. */
void auth_method_drop_password(struct auth_ctx *auth_ctx);
enum auth_method auth_method_by_service(struct auth_ctx *auth_ctx);

#endif
