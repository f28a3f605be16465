/* The register of Consumers: who is known by which credential.
 *
 * Compiled from the catalog, in the snapshot's arena; read-only, any thread. A credential
 * that two Consumers name is nobody's: whoever comes with it is refused. */
#ifndef GW_NODE_POLICY_CONSUMERS_H
#define GW_NODE_POLICY_CONSUMERS_H

#include "model/catalog/catalog.h"
#include "node/policy/limits/rate_table.h"

#define CONSUMERS_SHA256 32u

struct calendar_quota;

/* A Consumer's own limits. Its rate replaces that of any rateLimit that counts consumers.
 */
struct consumer_rate {
    struct rate_rule rule;
    uint64_t count, per_ms;             /* as configured; 0: it has no rate of its own */
    const struct calendar_quota *quota; /* NULL: none */
};

struct consumer {
    struct slice name;
    const struct consumer_rate *rate; /* NULL: as anybody */
    const struct slice *groups;
    uint32_t group_count;
    struct slice group_list; /* "a,b" */
    bool is_disabled;        /* whoever comes with a credential of his is refused */
    uint8_t own_tier;        /* 1 + his importance instead of the Route's; 0: none */
};

enum credential_kind {
    CREDENTIAL_API_KEY,
    CREDENTIAL_USER,
    CREDENTIAL_SUBJECT,
    /* Of certificates, apart: a name that looks like a subject is none. */
    CREDENTIAL_CERT_SUBJECT,
    CREDENTIAL_CERT_DNS,
    CREDENTIAL_CERT_URI
};

struct credential {
    struct slice text; /* of an API key its SHA-256, of a token "issuer|sub"; data NULL: a
                          free place */
    uint8_t kind;      /* enum credential_kind */
    bool is_ambiguous; /* another Consumer has it too */
    const struct consumer *consumer;
    struct slice password_hash; /* of a user */
    uint64_t from_ms, until_ms; /* wall time; from_ms is in it, until_ms is not */
};

struct consumers {
    struct credential *places;     /* by hash, the next ones where that is taken */
    uint32_t capacity;             /* power of two */
    bool has_tiers;                /* some Consumer sets its own importance */
    struct slice *password_hashes; /* of all users */
    size_t password_count, password_capacity;
    uint64_t decoy_seed; /* derived from the hashes, so clients cannot know it */
};

/* `alone_ms`: how long there has been no quorum; whose `failClosedAfter` that passes is as
 * if disabled. `warn` may be NULL. NULL: out of memory. */
struct consumers *consumers_build(struct arena *arena, const struct catalog *catalog,
                                  uint64_t alone_ms,
                                  void (*warn)(void *context, const char *text),
                                  void *context);
/* The credential that is good at this time. NULL: there is none. */
const struct credential *consumers_find(const struct consumers *consumers,
                                        enum credential_kind kind, struct slice text,
                                        uint64_t wall_ms);
/* Returns the hash to verify for a user name that does not exist, so that the response
 * takes as long as for one that does. It is the hash of some real user, always the same for
 * one name: the caller must ignore the result. Empty if there are no users. */
struct slice consumers_decoy_hash(const struct consumers *consumers, struct slice user);

#endif
