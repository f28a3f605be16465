/* Consumer: a client identity and its credentials. */
#ifndef GW_MODEL_KINDS_KIND_CONSUMER_H
#define GW_MODEL_KINDS_KIND_CONSUMER_H

#include "model/formats/types.h"

struct schema;

struct consumer_api_key {
    uint64_t set;
    struct slice id;
    struct slice sha256;              /* 64 hex digits, of the key */
    struct slice not_before, expires; /* RFC 3339; empty: none */
};

struct consumer_basic {
    uint64_t set;
    struct slice user;
    struct slice scrypt, bcrypt; /* exactly one is set; see pki/password.h */
};

struct consumer_limit {
    uint64_t set;
    struct rate rate;
    int64_t burst; /* GW_ABSENT_NUMBER: the rate's count */
};

enum quota_period { QUOTA_PER_DAY, QUOTA_PER_MONTH };
extern const char *const quota_periods[]; /* their names; ends with NULL */

struct consumer_quota {
    uint64_t set;
    int64_t limit;
    int per; /* enum quota_period */
    struct slice time_zone;
};

struct consumer_spec {
    uint64_t set;
    ARRAY(struct slice) groups;
    bool disabled;
    ARRAY(struct consumer_api_key) api_keys;
    const struct consumer_basic *basic; /* NULL: none */
    ARRAY(struct slice) jwt_subjects;   /* "issuer|sub" */
    ARRAY(struct slice) certificates;   /* subjects or subject alternative names */
    const struct consumer_limit *rate_limit;
    int importance;                     /* -1: the Route's */
    uint64_t fail_closed_after_ms;      /* GW_ABSENT: never */
    const struct consumer_quota *quota; /* NULL: none */
};

extern const struct schema consumer_schema;

struct arena;
/* Returns a copy of `spec`, in `arena`, with the API keys of `old`. NULL if out of
 * memory. */
const struct consumer_spec *consumer_keep_keys(struct arena *arena,
                                               const struct consumer_spec *spec,
                                               const struct consumer_spec *old);
/* Like consumer_keep_keys(), and the copy is also disabled if `old` is. */
const struct consumer_spec *consumer_keep_revocations(struct arena *arena,
                                                      const struct consumer_spec *spec,
                                                      const struct consumer_spec *old);
/* Whether the spec sets `apiKeys`. If it does not, a write keeps the stored keys. */
bool consumer_says_keys(const struct consumer_spec *spec);

#endif
