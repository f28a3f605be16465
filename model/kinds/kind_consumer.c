/* The fields of Consumer. Only hashes of keys and passwords are stored, so the Raft log
 * and backups reveal no credentials. */
#include "model/kinds/kind_consumer.h"

#include "model/formats/time_zone.h"
#include "model/kinds/kind_type.h"
#include "model/schema/schema_macros.h"
#include "pki/password.h"

static const char *const importances[] = {"normal", "critical",    "high", "low",
                                          "batch",  "best-effort", NULL};

static bool is_sha256(struct slice text)
{
    char bytes[32];

    return slice_from_hex(text, bytes, sizeof bytes);
}

/* "https://id.example|ann": neither may be empty. */
static bool is_subject(struct slice text)
{
    size_t bar = slice_find_byte(text, '|');

    return bar != SIZE_MAX && bar > 0 && bar + 1 < text.size;
}

/* Numbers of fields. */
#define DISABLED 2
#define API_KEYS 3

static const struct field key_fields[] = {
    STRING(1, struct consumer_api_key, id, "id", .required = true,
           .help = "Identifies this key among the Consumer's keys."),
    STRING(2, struct consumer_api_key, sha256, "sha256", .required = true,
           .check = is_sha256, .expected = "64 hex digits: printf %s KEY | sha256sum",
           .help = "SHA-256 of the key, in hex."),
    TIME(3, struct consumer_api_key, not_before, "notBefore", .empty = EMPTY_NOT_NULL,
         .help = "Time from which the key is valid."),
    TIME(4, struct consumer_api_key, expires, "expires", .empty = EMPTY_NOT_NULL,
         .help = "Time at which the key expires. Let the old and new keys overlap during a "
                 "rotation."),
    END,
};
SCHEMA(key_schema, struct consumer_api_key, "apiKey", .noun = "key", .fields = key_fields);

static const struct field basic_fields[] = {
    STRING(1, struct consumer_basic, user, "user", .required = true, .help = "User name."),
    STRING(2, struct consumer_basic, scrypt, "scrypt", .check = password_hash_is_valid,
           .expected = "$scrypt$ln=15,r=8,p=1$SALT$HASH, of 64 MiB at most",
           .help = "scrypt hash of the password. Set this or `bcrypt`."),
    STRING(3, struct consumer_basic, bcrypt, "bcrypt", .format = 7,
           .help =
               "bcrypt hash of the password, as `htpasswd -B` writes it; cost 4 to 14."),
    END,
};

static void check_basic(struct decode *decode, const void *object,
                        const struct value *value)
{
    const struct consumer_basic *basic = object;
    const unsigned cost = password_bcrypt_cost(basic->bcrypt);

    if ((basic->scrypt.size > 0) == (basic->bcrypt.size > 0))
        decode_error(decode, value, NULL, "bad_value",
                     "expected exactly one of scrypt and bcrypt");
    else if (basic->bcrypt.size > 0 && cost == 0)
        decode_error(decode, value, "bcrypt", "bad_value",
                     "expected 60 characters that start with $2a$, $2b$ or $2y$: the part "
                     "after the colon in the output of htpasswd -nB");
    else if (cost > PASSWORD_BCRYPT_COST_MAX)
        decode_error(decode, value, "bcrypt", "bad_value",
                     "bcrypt cost %u is above the limit of %u: hash the password with "
                     "htpasswd -nB -C 12",
                     cost, PASSWORD_BCRYPT_COST_MAX);
}
SCHEMA(basic_schema, struct consumer_basic, "basic", .fields = basic_fields,
       .check = check_basic);

static const struct field limit_fields[] = {
    RATE(1, struct consumer_limit, rate, "rate", .required = true,
         .help = "Allowed request rate."),
    NUMBER(2, struct consumer_limit, burst, "burst", .min = 1, .max = 1000000000,
           .help = "Number of requests allowed in a burst after an idle period (default: "
                   "the rate's count)."),
    END,
};
SCHEMA(limit_schema, struct consumer_limit, "rateLimit", .fields = limit_fields);

const char *const quota_periods[] = {"day", "month", NULL};

static const struct field quota_fields[] = {
    NUMBER(1, struct consumer_quota, limit, "limit", .required = true, .min = 1,
           .max = 1000000000000, .help = "Requests in one period, on all nodes together."),
    CHOICE(2, struct consumer_quota, per, "per", .values = quota_periods, .required = true,
           .help = "The calendar period. It begins at local midnight."),
    STRING(3, struct consumer_quota, time_zone, "timeZone", .initial = "UTC",
           .check = time_zone_name_is_valid,
           .expected = "an IANA time zone such as Europe/Berlin",
           .help = "IANA time zone of the calendar."),
    END,
};
SCHEMA(quota_schema, struct consumer_quota, "quota", .fields = quota_fields);

static const struct field fields[] = {
    LIST(STRING, 1, struct consumer_spec, groups, "groups",
         .help = "Groups that `authorize` rules can match."),
    BOOL(DISABLED, struct consumer_spec, disabled, "disabled", .initial = "false",
         .empty = EMPTY_NOT_NULL, .help = "Rejects all of the Consumer's credentials."),
    STRUCT_LIST(API_KEYS, struct consumer_spec, api_keys, "apiKeys", key_schema,
                .empty = EMPTY_NOT_NULL,
                .help = "API keys. A Consumer can have several, so that a key can be "
                        "rotated without downtime."),
    SECTION(4, struct consumer_spec, basic, "basic", basic_schema,
            .help = "User name and password for HTTP Basic authentication."),
    LIST(STRING, 5, struct consumer_spec, jwt_subjects, "jwtSubjects", .check = is_subject,
         .expected = "ISSUER|SUB",
         .help = "JWT identities of this Consumer, each written as issuer|sub."),
    LIST(STRING, 6, struct consumer_spec, certificates, "certificates",
         .help = "Client certificates of this Consumer, each identified by its subject or "
                 "a subject alternative name."),
    SECTION(7, struct consumer_spec, rate_limit, "rateLimit", limit_schema,
            .empty = EMPTY_NOT_NULL,
            .help = "Replaces the rate of limits that have `key: consumer`."),
    CHOICE(8, struct consumer_spec, importance, "importance", .values = importances,
           .help = "Overrides the Route's importance for this Consumer's requests."),
    DURATION(9, struct consumer_spec, fail_closed_after_ms, "failClosedAfter", .min = 1000,
             .max = 2592000000, .empty = EMPTY_NOT_NULL,
             .help =
                 "A node rejects the credentials once it has had no quorum for this long."),
    SECTION(
        10, struct consumer_spec, quota, "quota", quota_schema, .empty = EMPTY_NOT_NULL,
        .format = 7,
        .help =
            "Requests per calendar day or month, over all routes that authenticate it."),
    END,
};

PUBLIC_SCHEMA(consumer_schema, struct consumer_spec, "Consumer", .fields = fields,
              .help = "A client identity and the credentials that authenticate it.");

bool consumer_says_keys(const struct consumer_spec *spec)
{
    return field_is_set(spec, API_KEYS);
}

static struct consumer_spec *with_keys(struct arena *arena,
                                       const struct consumer_spec *spec,
                                       const struct consumer_spec *old)
{
    const uint64_t bit = 1ull << API_KEYS;
    const size_t count = old->api_keys.count;
    struct consumer_spec *kept = arena_alloc(arena, sizeof *kept);
    struct consumer_api_key *keys = arena_alloc(arena, (count + 1) * sizeof *keys);

    if (kept == NULL || keys == NULL)
        return NULL;
    for (size_t i = 0; i < count; i++) {
        keys[i] = old->api_keys.items[i];
        struct slice *const texts[] = {&keys[i].id, &keys[i].sha256, &keys[i].not_before,
                                       &keys[i].expires};
        for (size_t k = 0; k < sizeof texts / sizeof texts[0]; k++) {
            if (texts[k]->size == 0)
                continue;
            *texts[k] = arena_copy(arena, *texts[k]);
            if (texts[k]->data == NULL)
                return NULL;
        }
    }
    *kept = *spec;
    kept->set = (spec->set & ~bit) | (old->set & bit);
    kept->api_keys.items = keys;
    kept->api_keys.count = count;
    return kept;
}

const struct consumer_spec *consumer_keep_keys(struct arena *arena,
                                               const struct consumer_spec *spec,
                                               const struct consumer_spec *old)
{
    return with_keys(arena, spec, old);
}

const struct consumer_spec *consumer_keep_revocations(struct arena *arena,
                                                      const struct consumer_spec *spec,
                                                      const struct consumer_spec *old)
{
    struct consumer_spec *kept = with_keys(arena, spec, old);

    if (kept != NULL && old->disabled) {
        kept->disabled = true;
        kept->set |= 1ull << DISABLED;
    }
    return kept;
}

static void summarize(const struct value *spec, struct buffer *out)
{
    kind_summarize_list(value_get(spec, "groups"), ",", out);
}

KIND_TYPE(consumer, 4, KIND_WITHOUT_SECRETS, .summarize = summarize);
