/* The fields of Policy.auth and Policy.authorize. */
#include "model/kinds/kind_policy.h"

#include "model/formats/claim_format.h"
#include "model/formats/units.h"
#include "model/schema/schema_internal.h"
#include "model/schema/schema_macros.h"
#include "model/schema/schema_url.h"

#include <stdio.h>

extern const struct schema policy_auth_schema, policy_authorize_schema;

static const char *const requires[] = {"any", "all", NULL};
static const char *const cert_consumers[] = {"subject", "san-dns", "san-uri", "none", NULL};
static const char *const on_errors[] = {"deny", "allow", NULL};
static const char *const forward_hosts[] = {"client", "endpoint", NULL};
static const char *const defaults[] = {"deny", "allow", NULL};
static const char *const effects[] = {"allow", "deny", NULL};
static const char *const modes[] = {"enforce", "dry-run", NULL};

/* Where a token may be read from. */
static bool is_place(struct slice text)
{
    size_t dot = slice_find_byte(text, '.');
    struct slice kind = slice_sub(text, 0, dot);

    return dot != SIZE_MAX && token_is_valid(slice_from(text, dot + 1)) &&
           (slice_equal(kind, SLICE("header")) || slice_equal(kind, SLICE("query")));
}

/* The header is removed from client requests on every route, so it must not be one that
 * clients need. */
static bool is_own_header(struct slice text)
{
    static const char *const taken[] = {"authorization",
                                        "cookie",
                                        "host",
                                        "accept",
                                        "content-type",
                                        "origin",
                                        "user-agent",
                                        "x-request-id",
                                        "x-consumer",
                                        "x-consumer-groups",
                                        "x-forwarded-client-cert",
                                        NULL};

    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] >= 'A' && text.data[i] <= 'Z')
            return false;
    for (size_t i = 0; taken[i] != NULL; i++)
        if (slice_equal(text, slice_from_string(taken[i])))
            return false;
    return token_is_valid(text) && header_is_free(text);
}

static uint64_t claims_format(const void *value)
{
    const ARRAY(struct pair) *claims = value;

    for (size_t i = 0; i < claims->count; i++)
        if (claim_format(claims->items[i].name) == 7)
            return 7;
    return 0;
}

static const struct field jwt_fields[] = {
    REF(1, struct auth_jwt, jwks, "jwks", KIND_JWKS, .required = true,
        .help = "The Jwks whose keys verify the tokens."),
    LIST(STRING, 2, struct auth_jwt, audience, "audience", .empty = EMPTY_REJECTED,
         .help = "Accepted audiences. The token's `aud` must contain one of them."),
    LIST(STRING, 3, struct auth_jwt, from, "from", .initial = "[header.authorization]",
         .check = is_place, .expected = "header.NAME or query.NAME",
         .empty = EMPTY_REJECTED,
         .help = "Where to look for the token: header.NAME or query.NAME."),
    LIST(STRING, 4, struct auth_jwt, scopes, "scopes", .empty = EMPTY_REJECTED,
         .help = "Scopes that the token must all have."),
    MAP(STRING, 5, struct auth_jwt, claims_to_headers, "claimsToHeaders",
        .check = is_own_header,
        .expected = "a header of your own, in lower case (entries are CLAIM: HEADER)",
        .empty = EMPTY_NOT_NULL, .value_format = claims_format,
        .help = "Claims to send to the upstream. The key is the claim (a name or dotted "
                "path) and the value is the header: `{sub: x-user}`."),
    BOOL(6, struct auth_jwt, forward, "forward", .initial = "true",
         .help = "Forward the token to the upstream."),
    END,
};

static bool is_common_claim(struct slice name)
{
    static const char *const names[] = {
        "sub",   "iss",  "aud",    "exp",   "iat",  "jti",    "azp",      "scope", "scp",
        "email", "name", "groups", "roles", "role", "tenant", "username", NULL};

    for (size_t i = 0; names[i] != NULL; i++)
        if (slice_equal(name, slice_from_string(names[i])))
            return true;
    return false;
}

/* Header names usually join words with '-', and claim names with '_' or '.'. */
static bool looks_reversed(struct slice claim, struct slice header)
{
    if (!token_is_valid(claim) || slice_find_byte(claim, '-') == SIZE_MAX ||
        slice_find_byte(claim, '.') != SIZE_MAX || slice_find_byte(header, '-') != SIZE_MAX)
        return false;
    return slice_equal_nocase(slice_sub(claim, 0, 2), SLICE("x-")) ||
           is_common_claim(header) || slice_find_byte(header, '_') != SIZE_MAX ||
           slice_find_byte(header, '.') != SIZE_MAX;
}

/* A reversed entry leaves the intended header under the client's control. It is only a
 * warning, because a claim may have any name. */
static void check_jwt(struct decode *decode, const void *object, const struct value *value)
{
    const struct auth_jwt *jwt = object;
    char text[512];

    for (size_t i = 0; i < jwt->claims_to_headers.count; i++) {
        const struct pair *entry = &jwt->claims_to_headers.items[i];
        if (!looks_reversed(entry->name, entry->value))
            continue;
        snprintf(text, sizeof text,
                 "'%.*s: %.*s' looks reversed: entries are CLAIM: HEADER, so a client can "
                 "still send the header '%.*s' to the upstream",
                 SLICE_ARG(entry->name), SLICE_ARG(entry->value), SLICE_ARG(entry->name));
        decode_warning(decode, value, "claimsToHeaders", "looks_reversed", text);
    }
}

SCHEMA(jwt_schema, struct auth_jwt, "jwt", .fields = jwt_fields, .check = check_jwt);

static const struct field api_key_fields[] = {
    HEADER(1, struct auth_api_key, header, "header", .initial = "x-api-key",
           .help = "The header that carries the API key."),
    STRING(2, struct auth_api_key, query, "query",
           .help = "A query parameter that may carry the API key instead."),
    BOOL(3, struct auth_api_key, forward, "forward", .initial = "false",
         .help = "Forward the API key to the upstream."),
    END,
};
SCHEMA(api_key_schema, struct auth_api_key, "apiKey", .fields = api_key_fields);

static const struct field basic_fields[] = {
    STRING(1, struct auth_basic, realm, "realm",
           .help = "The realm in the WWW-Authenticate challenge."),
    END,
};
SCHEMA(basic_schema, struct auth_basic, "basic", .fields = basic_fields);

static const struct field client_cert_fields[] = {
    CHOICE(1, struct auth_client_cert, consumer, "consumer", .values = cert_consumers,
           .initial = "subject",
           .help = "The part of the certificate that identifies the Consumer."),
    END,
};
SCHEMA(client_cert_schema, struct auth_client_cert, "clientCert",
       .fields = client_cert_fields);

/* The auth service may also replace Authorization, which other routes still accept. */
static bool is_taken_header(struct slice text)
{
    return is_own_header(text) || slice_equal(text, SLICE("authorization"));
}

static uint64_t taken_header_format(const void *value)
{
    return is_own_header(*(const struct slice *)value) ? 0 : 7;
}

/* Nodes before format 7 skip `relay` and `host`, and behave as `false` and `endpoint` say.
 * So those two values can be set during an upgrade. */
static uint64_t relay_format(const void *value)
{
    return *(const bool *)value ? 7 : 0;
}

static uint64_t host_format(const void *value)
{
    return *(const int *)value == FORWARD_HOST_ENDPOINT ? 0 : 7;
}

static const struct field forward_fields[] = {
    REF(1, struct auth_forward, service, "service", KIND_SERVICE, .required = true,
        .help = "The auth service, which gets a subrequest for each request."),
    PATH(2, struct auth_forward, path, "path", .initial = "/", .check = target_is_valid,
         .convert = schema_url_escape, .empty = EMPTY_NOT_NULL,
         .help = "Path and query of the subrequest."),
    DURATION(3, struct auth_forward, timeout_ms, "timeout", .min = 1, .max = 600000,
             .help = "Limit for the subrequest and its retries (default: 10s, or 500ms "
                     "with `onError: allow`)."),
    CHOICE(4, struct auth_forward, on_error, "onError", .values = on_errors,
           .initial = "deny", .help = "What to do after a 5xx or without a response."),
    LIST(HEADER, 5, struct auth_forward, send, "send",
         .help = "More request headers to send to the auth service."),
    LIST(HEADER, 6, struct auth_forward, take, "take", .check = is_taken_header,
         .value_format = taken_header_format,
         .expected = "a header of your own or authorization, in lower case",
         .empty = EMPTY_NOT_NULL,
         .help = "Headers of a 2xx response to add to the upstream request."),
    DURATION(7, struct auth_forward, cache_ms, "cache", .initial = "0s", .min = 0,
             .max = 86400000,
             .help = "How long a decision is reused for identical subrequests."),
    BOOL(8, struct auth_forward, relay, "relay", .initial = "true",
         .value_format = relay_format,
         .help = "Pass the auth service's redirects, denials and cookies to the client."),
    CHOICE(9, struct auth_forward, host, "host", .values = forward_hosts,
           .value_format = host_format,
           .help =
               "Host header of the subrequest (default: endpoint for an endpoint with a "
               "DNS name, port 80 or `tls`, otherwise client)."),
    END,
};
SCHEMA(forward_schema, struct auth_forward, "forward", .fields = forward_fields);

static const struct field auth_fields[] = {
    CHOICE(1, struct auth_policy, require, "require", .values = requires, .initial = "any",
           .empty = EMPTY_NOT_NULL,
           .help = "Whether any one or all of the configured methods must succeed."),
    BOOL(2, struct auth_policy, optional, "optional", .initial = "false",
         .help =
             "Allow requests without credentials. Invalid credentials are still rejected."),
    SECTION(3, struct auth_policy, jwt, "jwt", jwt_schema, .empty = EMPTY_ENABLES,
            .help = "Authentication with JWT bearer tokens."),
    SECTION(4, struct auth_policy, api_key, "apiKey", api_key_schema,
            .empty = EMPTY_ENABLES, .help = "Authentication with API keys."),
    SECTION(5, struct auth_policy, basic, "basic", basic_schema, .empty = EMPTY_ENABLES,
            .help = "HTTP Basic authentication."),
    SECTION(6, struct auth_policy, client_cert, "clientCert", client_cert_schema,
            .empty = EMPTY_ENABLES, .help = "Authentication with TLS client certificates."),
    SECTION(7, struct auth_policy, forward, "forward", forward_schema,
            .empty = EMPTY_ENABLES,
            .help = "Authentication by a subrequest to an external auth service."),
    RESERVED(8, "oidc"),
    END,
};
PUBLIC_SCHEMA(policy_auth_schema, struct auth_policy, "auth", .fields = auth_fields);

static const struct field rule_fields[] = {
    CHOICE(1, struct authorize_rule, effect, "effect", .values = effects,
           .initial = "allow", .empty = EMPTY_NOT_NULL,
           .help = "Whether a matching request is allowed or denied."),
    LIST(METHOD, 2, struct authorize_rule, methods, "methods", .empty = EMPTY_REJECTED,
         .help = "Methods that the rule matches."),
    LIST(PATH, 3, struct authorize_rule, paths, "paths", .empty = EMPTY_REJECTED,
         .help = "Path prefixes that the rule matches."),
    REF_LIST(4, struct authorize_rule, consumers, "consumers", KIND_CONSUMER,
             .empty = EMPTY_REJECTED, .help = "Names of Consumers that the rule matches."),
    LIST(STRING, 5, struct authorize_rule, groups, "groups", .empty = EMPTY_REJECTED,
         .help = "Consumer groups that the rule matches."),
    LIST(STRING, 6, struct authorize_rule, scopes, "scopes", .empty = EMPTY_REJECTED,
         .help = "Token scopes that the rule matches. One of them is enough."),
    MAP(STRING, 7, struct authorize_rule, claims, "claims", .empty = EMPTY_REJECTED,
        .value_format = claims_format,
        .help = "Token claims that must match, by name or dotted path."),
    LIST(CIDR, 8, struct authorize_rule, sources, "sources", .empty = EMPTY_REJECTED,
         .help = "Client addresses that the rule matches."),
    LIST(STRING, 9, struct authorize_rule, certificates, "certificates",
         .empty = EMPTY_REJECTED,
         .help = "Subjects of client certificates, as `CN=ann,O=Shop`."),
    END,
};
SCHEMA(rule_schema, struct authorize_rule, "rule", .fields = rule_fields);

static const struct field authorize_fields[] = {
    CHOICE(1, struct authorize_policy, initial, "default", .values = defaults,
           .initial = "deny", .help = "The decision if no rule matches."),
    CHOICE(2, struct authorize_policy, mode, "mode", .values = modes, .initial = "enforce",
           .help = "With dry-run, denials are reported but not enforced."),
    STRUCT_LIST(3, struct authorize_policy, rules, "rules", rule_schema,
                .empty = EMPTY_NOT_NULL,
                .help = "Rules in order. The first one that matches decides."),
    END,
};
PUBLIC_SCHEMA(policy_authorize_schema, struct authorize_policy, "authorize",
              .fields = authorize_fields);
