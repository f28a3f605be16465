/* The index from credentials to Consumers. It is immutable, so any thread may read it, and
 * it shares what is unchanged with the index of the previous revision.
 *
 * A credential that two Consumers share is rejected. */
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
    const struct consumer_rate *rate; /* NULL: no limits of its own */
    const struct slice *groups;
    uint32_t group_count;
    struct slice group_list; /* "a,b" */
    bool is_disabled;        /* its credentials are rejected */
    uint8_t own_tier;        /* 1 + its importance, which replaces the Route's; 0: none */
};

enum credential_kind {
    CREDENTIAL_API_KEY,
    CREDENTIAL_USER,
    CREDENTIAL_SUBJECT,
    /* Separate kinds, so that a SAN that looks like a subject does not match one. */
    CREDENTIAL_CERT_SUBJECT,
    CREDENTIAL_CERT_DNS,
    CREDENTIAL_CERT_URI,
    CREDENTIAL_KIND_COUNT
};

struct credential {
    struct slice text; /* SHA-256 of an API key, "issuer|sub" of a token */
    uint8_t kind;      /* enum credential_kind */
    bool is_ambiguous; /* another Consumer has it too */
    const struct consumer *consumer;
    struct slice password_hash; /* of a user */
    uint64_t from_ms, until_ms; /* wall time; from_ms inclusive, until_ms exclusive */
};

struct consumers;

struct consumers_options {
    /* How long the node has had no quorum. A Consumer is disabled once that reaches its
     * `failClosedAfter`. */
    uint64_t no_quorum_ms;
    bool rereads_zones; /* else only the time zones that could not be read */
};

/* Builds the index of `catalog`. `previous` may be NULL; otherwise it is the index of
 * `previous_catalog`. NULL: out of memory. */
struct consumers *consumers_new(const struct consumers *previous,
                                const struct catalog *previous_catalog,
                                const struct catalog *catalog,
                                const struct consumers_options *options);
/* Accepts NULL. */
void consumers_free(struct consumers *consumers);

/* Reports at most `limit` warnings, sorted. */
void consumers_each_warning(const struct consumers *consumers, size_t limit,
                            void (*warn)(void *context, const char *text), void *context);
/* True if this `no_quorum_ms` disables the same Consumers as the one of the build. */
bool consumers_are_valid_for(const struct consumers *consumers, uint64_t no_quorum_ms);
bool consumers_have_quotas(const struct consumers *consumers);
/* Whether some Consumer sets its own importance. */
bool consumers_have_tiers(const struct consumers *consumers);
/* Returns the credential that is valid at `wall_ms`, or NULL. */
const struct credential *consumers_find(const struct consumers *consumers,
                                        enum credential_kind kind, struct slice text,
                                        uint64_t wall_ms);
/* Returns the hash to verify for a user name that does not exist, so that the response
 * takes as long as for one that does. It is the hash of some real user, always the same for
 * one name: the caller must ignore the result. Empty if there are no users. */
struct slice consumers_decoy_hash(const struct consumers *consumers, struct slice user);

#endif
