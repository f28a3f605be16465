/* Compares the strictness of two `auth` sections. */
#include "model/kinds/auth_strength.h"

#include "model/formats/name_list.h"

enum method {
    METHOD_JWT,
    METHOD_API_KEY,
    METHOD_BASIC,
    METHOD_CERT,
    METHOD_FORWARD,
    METHODS
};

static unsigned methods_of(const struct auth_policy *auth)
{
    return (unsigned)(auth->jwt != NULL) << METHOD_JWT |
           (unsigned)(auth->api_key != NULL) << METHOD_API_KEY |
           (unsigned)(auth->basic != NULL) << METHOD_BASIC |
           (unsigned)(auth->client_cert != NULL) << METHOD_CERT |
           (unsigned)(auth->forward != NULL) << METHOD_FORWARD;
}

bool auth_strength_is_required(const struct auth_policy *auth)
{
    return auth != NULL && methods_of(auth) != 0 && !auth->optional;
}

static bool needs_every_method(const struct auth_policy *auth)
{
    return auth->require == REQUIRE_ALL || __builtin_popcount(methods_of(auth)) == 1;
}

static bool sends_claim(const struct auth_jwt *jwt, const struct pair *entry)
{
    for (size_t i = 0; i < jwt->claims_to_headers.count; i++)
        if (slice_equal(jwt->claims_to_headers.items[i].name, entry->name) &&
            slice_equal(jwt->claims_to_headers.items[i].value, entry->value))
            return true;
    return false;
}

static const char *compare_jwt(const struct auth_jwt *base, const struct auth_jwt *other)
{
    if (!slice_equal(base->jwks, other->jwks))
        return "it uses another jwt.jwks";
    if (base->audience.count > 0 &&
        (other->audience.count == 0 || !NAME_LIST_HAS_ALL(base->audience, other->audience)))
        return "it accepts another jwt.audience";
    if (!NAME_LIST_HAS_ALL(other->scopes, base->scopes))
        return "it does not require all of jwt.scopes";
    if (!NAME_LIST_HAS_ALL(base->from, other->from))
        return "it reads the token from another place";
    for (size_t i = 0; i < base->claims_to_headers.count; i++)
        if (!sends_claim(other, &base->claims_to_headers.items[i]))
            return "it drops an entry of jwt.claimsToHeaders";
    return other->forward && !base->forward ? "it forwards the token" : NULL;
}

static const char *compare_api_key(const struct auth_api_key *base,
                                   const struct auth_api_key *other)
{
    if (!slice_equal(base->header, other->header) ||
        (other->query.size > 0 && !slice_equal(base->query, other->query)))
        return "it reads the API key from another place";
    return other->forward && !base->forward ? "it forwards the API key" : NULL;
}

static const char *compare_forward(const struct auth_forward *base,
                                   const struct auth_forward *other)
{
    if (!slice_equal(base->service, other->service) ||
        !slice_equal(base->path, other->path) || base->host != other->host)
        return "it uses another auth service";
    if (other->on_error == ON_ERROR_ALLOW &&
        (base->on_error == ON_ERROR_DENY || other->timeout_ms != base->timeout_ms))
        return "it allows requests when the auth service fails";
    if (other->cache_ms > base->cache_ms)
        return "it caches decisions for longer";
    if (!NAME_LIST_HAS_ALL(other->send, base->send) ||
        !NAME_LIST_HAS_ALL(other->take, base->take))
        return "it drops a header of forward.send or forward.take";
    return NULL;
}

/* Both sections have the method. */
static const char *compare_method(const struct auth_policy *base,
                                  const struct auth_policy *other, enum method method)
{
    switch (method) {
    case METHOD_JWT:
        return compare_jwt(base->jwt, other->jwt);
    case METHOD_API_KEY:
        return compare_api_key(base->api_key, other->api_key);
    case METHOD_CERT:
        return base->client_cert->consumer != CERT_NONE &&
                       base->client_cert->consumer != other->client_cert->consumer
                   ? "it changes clientCert.consumer"
                   : NULL;
    case METHOD_FORWARD:
        return compare_forward(base->forward, other->forward);
    default:
        return NULL;
    }
}

const char *auth_strength_weakening(const struct auth_policy *base,
                                    const struct auth_policy *other)
{
    static const char *const accepts[METHODS] = {
        "it accepts jwt", "it accepts apiKey", "it accepts basic", "it accepts clientCert",
        "it accepts forward"};
    static const char *const drops[METHODS] = {
        "it does not require jwt", "it does not require apiKey",
        "it does not require basic", "it does not require clientCert",
        "it does not require forward"};
    const unsigned in_base = methods_of(base), in_other = methods_of(other);
    const char *first = NULL;
    unsigned kept = 0; /* the methods of `base` that `other` checks as strictly */

    if (in_base == 0)
        return NULL;
    if (in_other == 0)
        return "it has no method, so authentication is off";
    if (other->optional && !base->optional)
        return "it is optional";
    for (unsigned i = 0; i < METHODS; i++) {
        if ((in_base & in_other & 1u << i) == 0)
            continue;
        const char *how = compare_method(base, other, (enum method)i);
        kept |= how == NULL ? 1u << i : 0;
        first = first != NULL ? first : how;
    }
    if (needs_every_method(other) && needs_every_method(base))
        return kept == in_base ? NULL
               : first != NULL ? first
                               : drops[__builtin_ctz(in_base & ~kept)];
    if (needs_every_method(other) ? kept != 0 : kept == in_other)
        return needs_every_method(base) ? "it requires any method instead of all" : NULL;
    return first != NULL ? first : accepts[__builtin_ctz(in_other & ~kept)];
}

bool auth_strength_conflicts(const struct auth_policy *mandatory,
                             const struct auth_policy *own)
{
    return auth_strength_is_required(own) &&
           auth_strength_weakening(mandatory, own) != NULL &&
           auth_strength_weakening(own, mandatory) != NULL;
}
