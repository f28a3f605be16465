/* Compiled policies. Each compiler listed in policies.c turns the sections that apply to a
 * route on a listener (model/catalog/effective.h) into its part of a policy_set. The plan
 * carries the result, and the proxy (mostly node/proxy/filters) enforces it.
 *
 * Compilers run on the thread pool, and their errors name the section. The results are
 * immutable; any thread may read them. */
#ifndef GW_NODE_POLICY_POLICY_H
#define GW_NODE_POLICY_POLICY_H

#include "base/table.h"
#include "http/message.h"
#include "model/catalog/effective.h"
#include "model/formats/units.h"
#include "node/policy/cidr_set.h"
#include "node/policy/limits/failure_table.h"
#include "node/policy/limits/quota_table.h"
#include "node/policy/limits/rate_table.h"
#include "node/policy/limits/usage_table.h"
#include "node/policy/principal.h"
#include "node/policy/template.h"

/* One header change: remove (value NULL), add or set. Changes apply in order. */
struct header_change {
    struct slice name; /* lower case */
    const struct template *value;
    bool add;
    bool is_secret; /* then `value` is NULL only if the secret could not be opened */
};

/* Whether a route sets request headers from secrets. */
enum secret_headers {
    SECRET_HEADERS_NONE,
    SECRET_HEADERS_READY,
    SECRET_HEADERS_UNAVAILABLE /* one could not be opened: no request is forwarded */
};

struct retry_plan {
    uint8_t max;         /* tries after the first */
    uint32_t per_try_ms; /* 0: the rest of timeout */
    bool connect_failure, reset, timeout;
    bool tries_all_endpoints; /* `max` is not set, and does not limit failed connects */
    bool resends_hung;        /* see node/proxy/balancer/hang.h */
    bool is_backoff_set;
    bool grpc_unavailable;    /* ignores `methods`: every gRPC request is a POST */
    uint64_t status_bits[10]; /* every status to retry, by bit: retry_plan_has_status */
    uint16_t statuses[16];    /* the first 16 as a list, except those of status_5xx */
    uint8_t status_count;
    bool status_5xx;
    uint32_t methods; /* bits of enum http_method; connect failures ignore them */
    const struct slice *other_methods; /* by name, as WebDAV's */
    uint32_t other_method_count;
    uint32_t backoff_ms, backoff_max_ms;
    bool retry_after;
    uint64_t buffer_bytes; /* bodies above this are not sent twice */
};

static inline bool retry_plan_has_status(const struct retry_plan *retry, unsigned status)
{
    return status < 640 && (retry->status_bits[status / 64] >> status % 64 & 1) != 0;
}

bool retry_plan_has_method(const struct retry_plan *retry, enum http_method method,
                           struct slice name);

struct hedge_plan {
    uint32_t after_ms;
    uint32_t max;    /* further attempts, `after_ms` one after another */
    uint32_t budget; /* of the service's requests, in 1/10,000 */
};

struct cors_plan {
    const struct slice *origins;
    uint32_t origin_count;
    bool any_origin; /* then without credentials */
    bool credentials;
    bool any_method, any_header, exposes_all; /* the list has "*" */
    struct slice methods, headers, expose;    /* header values; empty: none */
    struct slice max_age;                     /* in seconds */
};

struct compress_plan {
    const struct slice *types; /* as configured: whole, or ending in a star */
    uint32_t type_count;
    uint64_t min_bytes;
    int level;
};

bool compress_has_type(const struct compress_plan *compress, struct slice content_type);
/* The value of Access-Control-Allow-Origin: "*", or `origin` itself. data NULL: the origin
 * is not allowed. */
struct slice cors_allowed(const struct cors_plan *cors, struct slice origin);

/* One rateLimit section, counted in a struct usage_table under `id` and the client's
 * key. */
struct rate_limit_plan {
    struct slice name;      /* "Policy/fair" or "Route/hello" */
    uint64_t id;            /* of the name */
    struct rate_rule rule;  /* per node */
    uint64_t count, per_ms; /* of the rate, as configured: RateLimit-Limit */
    uint64_t cost;
    uint64_t revision;    /* of the last change to its resource */
    bool is_shared;       /* by the nodes of the cluster, or of a region */
    bool has_stable_keys; /* the same on every node and after a restart */
    struct quota_rule shared;
    uint8_t key; /* enum limit_key */
    uint8_t ipv6_prefix;
    bool is_dry_run;
    struct slice header; /* with KEY_HEADER */
};

/* Returns the key that a client is counted under. `by` selects what `client` is: an
 * address, Consumer name, header value or route. With `quotas`, which has the node's
 * region, this is the key that owners use; with NULL, that of the usage table. Any
 * thread. */
uint64_t rate_limit_key(const struct rate_limit_plan *limit, enum limit_key by,
                        struct slice client, const struct quota_table *quotas);

/* The limit for a client; `own` is its Consumer's, or NULL. */
struct usage_rule rate_limit_usage_rule(const struct rate_limit_plan *limit,
                                        const struct consumer_rate *own);

/* One inFlight section; counted in a struct in_flight_table. */
struct in_flight_plan {
    struct rate_limit_plan who; /* only name, id, key, header and ipv6_prefix are set */
    uint32_t most;              /* per node */
};

struct api_key_plan {
    struct slice header, query; /* query empty: only in the header */
    bool forward;
};

struct texts {
    const struct slice *items;
    uint32_t count;
};

struct jwks_unknown_keys;

/* The trusted issuer and keys of a Jwks, shared by all Policies that name it. */
struct key_set {
    struct slice name;
    struct jwks *jwks; /* a reference; NULL: no keys, so all tokens are rejected */
    struct slice issuer;
    uint32_t algorithms; /* bits of enum jwt_algorithm */
    uint64_t leeway_ms;
    struct jwks_unknown_keys *wanted; /* borrowed; NULL: the keys are not fetched */
};

struct jwt_source {
    bool is_query;
    struct slice name;
};
struct jwt_plan {
    struct slice jwks;     /* its name; the request's runtime config has the key set */
    struct texts audience; /* one must match; empty: not checked */
    const struct jwt_source *places;
    uint32_t place_count;
    struct texts scopes;              /* all needed */
    const struct pair *claim_headers; /* name: the claim; value: the header */
    uint32_t claim_header_count;
    bool forward;
};

struct forward_plan {
    struct slice service, path;
    uint32_t timeout_ms, cache_ms; /* cache_ms 0: no caching */
    bool allows_failure;           /* the request is allowed if the auth service fails */
    bool relays;                   /* denials and cookies go to the client */
    bool takes_authorization;      /* `take` names that header */
    int host;                      /* enum forward_host; -1: depends on the Service */
    struct texts send, take;       /* headers, in lower case */
};

struct cert_plan {
    uint8_t names; /* enum cert_consumer: the field that identifies the Consumer */
};

/* The compiled `auth` section, enforced by node/proxy/filters/auth.c. */
struct auth_plan {
    struct slice name; /* "Policy/partners" */
    bool needs_all;    /* all methods below must succeed, not just one */
    bool is_optional;  /* a request without credentials is allowed */

    uint8_t count;                      /* of enabled methods */
    const struct api_key_plan *api_key; /* NULL: not enabled */
    const struct jwt_plan *jwt;         /* the same */
    const struct cert_plan *cert;       /* the same */
    bool asks_password;                 /* basic authentication is enabled */
    const struct forward_plan *forward; /* NULL: not enabled */
    struct slice challenge;             /* WWW-Authenticate */
};

/* A rule matches if all of its non-empty fields do. */
struct authorize_rule_plan {
    bool allows;
    struct texts methods, consumers, groups, scopes, certificates;
    struct texts paths;        /* in normal form */
    const struct pair *claims; /* all must match */
    uint32_t claim_count;
    const struct cidr *sources;
    uint32_t source_count;
};
/* One compiled `authorize` section. */
struct authorize_plan {
    struct slice name; /* "Policy/partners" */
    bool allows;       /* the default, if no rule matches */
    bool is_dry_run;
    bool has_paths;
    unsigned path_steps; /* that can change a path of its rules (http/path_reading.h) */
    size_t longest_path; /* of its rules */
    const struct authorize_rule_plan *rules;
    uint32_t rule_count;
};
struct authorize_request {
    struct slice method, path; /* path normalised */
    struct slice client_ip;
    struct slice subject; /* of the client certificate; empty: none */
    const struct principal *principal;
    struct arena *arena; /* for temporary strings */
};
/* True if the section allows the request in every reading of its path. */
bool authorize_allows(const struct authorize_plan *plan,
                      const struct authorize_request *request);
/* For a request that is not allowed: whether another reading of its path would be. */
bool authorize_is_ambiguous(const struct authorize_plan *plan,
                            const struct authorize_request *request);
/* Whether two paths match the same rules in every reading. False when out of memory. */
bool authorize_paths_agree(const struct authorize_plan *plan, struct slice a,
                           struct slice b, struct arena *arena);

/* One compiled `addresses` section. `allow` overrides `deny`. If `allow` is not empty, all
 * other addresses are denied. */
struct addresses_plan {
    struct slice name; /* "Policy/partners" */
    const struct cidr_set *allow, *deny;
    bool denies_all; /* its denyList cannot be read, so it fails closed */
};
/* Whether the `allow` list of any section has the address. */
bool addresses_allow(const struct addresses_plan *const *plans, uint32_t count,
                     struct slice client_ip);
/* Returns the first section that denies the address, or NULL. An invalid address is in no
 * list. */
const struct addresses_plan *
addresses_find_denying(const struct addresses_plan *const *plans, uint32_t count,
                       struct slice client_ip);

struct anomaly_plan {
    uint32_t warm_up; /* steps */
    uint64_t least;   /* fewest requests per client and step that can be an anomaly */
    enum anomaly_action action;
    uint64_t for_ms;
};

#define POLICY_TIERS 6u

/* Limits on a lack of progress, besides `idle`. 0: none. */
struct progress_plan {
    uint32_t header_timeout_ms;
    uint32_t tunnel_idle_ms;
    uint32_t tcp_keep_alive_ms;
    /* A gRPC client's deadline replaces the limits that are not configured. */
    bool is_header_timeout_default, is_idle_default;
};

struct policy_set {
    uint32_t timeout_ms; /* 0: none */
    uint32_t idle_ms;
    struct progress_plan progress;
    uint64_t body_bytes; /* 0: unlimited */
    uint8_t tier;        /* of importance: 0 is shed first, POLICY_TIERS - 1 last */
    struct retry_plan retry;
    const struct header_change *request_headers, *response_headers;
    uint32_t request_header_count, response_header_count;
    uint8_t secret_headers;               /* enum secret_headers */
    const struct hedge_plan *hedge;       /* NULL: none */
    const struct cors_plan *cors;         /* NULL: none */
    const struct compress_plan *compress; /* NULL: none */
    const struct rate_limit_plan *rate_limits;
    uint32_t rate_limit_count;
    const struct in_flight_plan *in_flight;
    uint32_t in_flight_count;
    const struct auth_plan *auth; /* NULL: no authentication */
    const struct authorize_plan *authorize;
    uint32_t authorize_count;
    const struct addresses_plan *const *addresses;
    uint32_t addresses_count;
    const struct anomaly_plan *anomaly; /* NULL: no anomaly detection */
    const struct ban_plan *bans;
    uint32_t ban_count;
    uint32_t log_sample;   /* in 1/10,000; GW_ABSENT_SHARE: the Cluster's setting */
    uint32_t trace_sample; /* the same */
};

/* Names that a policy reports because they also affect other routes. */
enum policy_note {
    NOTE_IDENTITY_HEADER, /* only the gateway may set it */
    NOTE_SECRET_HEADER,   /* redacted in the access log */
    NOTE_SECRET_QUERY,
    NOTE_SHARED_RATE,  /* a rate limit counted across nodes */
    NOTE_ALLOW_LIST,   /* an `addresses` section with `allow`, which can exempt from bans */
    NOTE_KEY_SET,      /* the Jwks of `auth.jwt` */
    NOTE_AUTH_SERVICE, /* the Service of `auth.forward` */
    NOTE_COUNT
};

struct policy_compile;

/* Compiles one section into compile->arena. The result must not depend on the route. */
typedef enum result (*policy_section_fn)(struct policy_compile *compile,
                                         const struct effective_section *section,
                                         const void **ret_value, struct error *err);

struct policy_compile {
    struct arena *arena; /* owns what the set points at */
    /* Reports a setting that cannot take effect. May be NULL. */
    void (*warn)(void *context, const char *text);
    void *context;
    /* May be NULL. `name` must live as long as the arena. False: out of memory. */
    bool (*note)(void *context, enum policy_note note, struct slice name);
    /* Returns the cached result of `compile_section`, or calls it. May be NULL. */
    enum result (*share)(void *context, const struct effective_section *section,
                         policy_section_fn compile_section, const void **ret_value,
                         struct error *err);
    /* Content that is sealed or a file, valid until the next call. May be NULL. */
    enum result (*open)(void *context, const struct resource *resource, const char *path,
                        const struct blob *blob, struct slice *ret_content,
                        struct error *err);
    /* The value of a secret request header; *ret_value is NULL if the secret cannot be
     * used. False: out of memory. May be NULL. */
    bool (*secret_header)(void *context, const struct resource *resource, bool is_added,
                          const struct pair *pair, const struct template **ret_value);
};

/* Compiles a section that can be large, once for all routes that have it. */
static inline enum result policy_share(struct policy_compile *compile,
                                       const struct effective_section *section,
                                       policy_section_fn compile_section,
                                       const void **ret_value, struct error *err)
{
    return compile->share == NULL
               ? compile_section(compile, section, ret_value, err)
               : compile->share(compile->context, section, compile_section, ret_value, err);
}

static inline bool policy_note(struct policy_compile *compile, enum policy_note note,
                               struct slice name)
{
    return compile->note == NULL || compile->note(compile->context, note, name);
}

struct policy_type {
    const char *name; /* of the section */
    enum result (*compile)(struct policy_compile *compile,
                           const struct effective *effective, struct policy_set *ret_set,
                           struct error *err);
};

extern const struct policy_type *const policy_list[]; /* ends with NULL */

/* Runs all policy compilers. Overwrites *ret_set. */
enum result policies_compile(struct policy_compile *compile,
                             const struct effective *effective, struct policy_set *ret_set,
                             struct error *err);
/* False: out of memory. */
bool texts_copy(struct arena *arena, const struct slice *items, size_t count,
                struct texts *ret_texts);
/* Whether the section at `at` also occurs earlier in the stack. A Policy that reaches a
 * route twice counts once. */
bool policy_is_repeated(const struct effective_stack *stack, size_t at);
/* Returns the name that a section's counts are kept under, such as "Policy/fair". Editing
 * its limits therefore keeps the counts. */
struct slice policy_section_name(struct arena *arena,
                                 const struct effective_section *section);
/* `burst` GW_ABSENT_NUMBER: the rate's count. */
struct rate_rule rate_rule_of(const struct rate *rate, int64_t burst);
/* Returns a slightly slower rule for a limit that nodes share, to allow for clock drift. */
struct rate_rule rate_rule_shared(const struct rate_rule *rule);
/* Framing and hop-by-hop headers, and Host in requests, which the gateway writes
 * itself: no change may touch them. */
bool headers_is_reserved(struct slice name, bool is_request);
/* Compiles one change and adds it to a list in the arena. */
enum result headers_compile_pair(struct policy_compile *compile, const struct pair *pair,
                                 bool is_request, struct header_change *ret_change,
                                 struct error *err);
/* Clamps milliseconds to 32 bits, about 49 days. */
static inline uint32_t policy_ms(uint64_t ms)
{
    return ms > UINT32_MAX ? UINT32_MAX : (uint32_t)ms;
}

extern const struct policy_type policy_addresses, policy_auth, policy_authorize, policy_ban,
    policy_compress, policy_cors, policy_headers, policy_hedge, policy_in_flight,
    policy_limits, policy_rate_limit, policy_retry, policy_sample, policy_anomaly;

/* Maps an importance to its tier. Tier 0 is shed first. */
uint8_t policy_tier(int importance);

#endif
