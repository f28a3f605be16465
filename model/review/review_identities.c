/* Review of settings that need a client's identity: `authorize` rules on consumers, groups,
 * scopes or claims, and a Consumer's own rate limit.
 *
 * The findings depend on other objects, so they are warnings. They are left out while the
 * catalog has no Listener or no Route, as when a single file is validated. */
#include "model/catalog/effective.h"
#include "model/formats/match_form.h"
#include "model/review/review_match.h"

enum { IDENTITY_CONSUMER = 1, IDENTITY_TOKEN = 2, IDENTITY_ALL = 3 };

/* Forward authentication identifies no Consumer. */
static unsigned identities_of(const struct auth_policy *auth)
{
    if (auth == NULL)
        return 0;
    if (auth->jwt != NULL)
        return IDENTITY_ALL;
    return auth->api_key != NULL || auth->basic != NULL || auth->client_cert != NULL
               ? IDENTITY_CONSUMER
               : 0;
}

/* What the Route learns about a client on at least one Listener. All if that is unknown. */
static unsigned find_identities(struct review *review)
{
    const struct resource *route = review->resource, *listener;
    struct effective effective;
    unsigned found = 0;
    bool is_served = false;

    catalog_each(review->catalog, KIND_LISTENER, listener)
    {
        if (!review_match_is_served(&route->route->match, listener))
            continue;
        if (!effective_policy(review->scratch, review->catalog, listener, route,
                              &effective))
            return IDENTITY_ALL;
        is_served = true;
        found |= identities_of(effective.auth);
    }
    return is_served ? found : IDENTITY_ALL;
}

/* Returns the condition of `rule` that no request meets with `identities`, or NULL. */
static const char *unmet_condition(const struct authorize_rule *rule, unsigned identities)
{
    if ((identities & IDENTITY_TOKEN) == 0 && rule->claims.count + rule->scopes.count > 0)
        return rule->claims.count > 0 ? "claims" : "scopes";
    if (identities == 0 && rule->groups.count + rule->consumers.count > 0)
        return rule->groups.count > 0 ? "groups" : "consumers";
    return NULL;
}

static bool covers_route(struct review *review, const struct authorize_rule *rule)
{
    const struct path_match *path = review->resource->route->match.path;

    for (size_t i = 0; path != NULL && i < rule->paths.count; i++)
        if (review_match_reaches(review, path,
                                 match_form_path(review->scratch, rule->paths.items[i])))
            return true;
    return path == NULL || rule->paths.count == 0;
}

static void report(struct review *review, const struct resource *owner, size_t index,
                   const char *condition, bool needs_token)
{
    const bool is_own = owner == review->resource;

    review_warning(
        review,
        is_own ? review_text(review, "spec.authorize.rules[%zu].%s", index, condition)
               : "spec.policies",
        "never_matches",
        needs_token ? "add auth.jwt, or remove the rule"
                    : "add auth with apiKey, basic, clientCert or jwt, or remove the rule",
        "%s never matches: '%s' needs %s, and the Route has none on any Listener",
        is_own ? "the rule"
               : review_text(review, "authorize.rules[%zu] of Policy '%.*s'", index,
                             SLICE_ARG(owner->name)),
        condition,
        needs_token ? "JWT authentication" : "authentication that identifies a Consumer");
}

/* A shared Policy may allow clients of several kinds, of which this Route has only some.
 * So of a Policy only the rules that deny are reported: they let requests through. */
static void check_rules(struct review *review, const struct resource *owner)
{
    const struct authorize_policy *authorize = resource_policy(owner)->authorize;
    unsigned identities = 0;
    bool is_known = false;

    for (size_t i = 0; authorize != NULL && i < authorize->rules.count; i++) {
        const struct authorize_rule *rule = &authorize->rules.items[i];
        if (unmet_condition(rule, 0) == NULL ||
            (owner != review->resource &&
             (rule->effect == EFFECT_ALLOW || !covers_route(review, rule))))
            continue;
        if (!is_known)
            identities = find_identities(review);
        is_known = true;
        const char *condition = unmet_condition(rule, identities);
        if (condition != NULL)
            report(review, owner, i, condition,
                   unmet_condition(rule, IDENTITY_CONSUMER) != NULL);
    }
}

void review_identities(struct review *review)
{
    if (review->resource->kind != KIND_ROUTE)
        return;
    const struct route_spec *route = review->resource->route;

    for (size_t i = 0; i < route->policies.count; i++) {
        const struct resource *policy =
            catalog_get(review->catalog, KIND_POLICY, route->policies.items[i]);
        if (policy == NULL || policy->has_holes)
            return; /* it may have the authentication */
        check_rules(review, policy);
    }
    check_rules(review, review->resource);
}

void review_consumer_limit(struct review *review)
{
    const struct catalog *catalog = review->catalog;

    if (review->resource->kind != KIND_CONSUMER ||
        review->resource->consumer->rate_limit == NULL ||
        catalog_count(catalog, KIND_ROUTE) == 0)
        return;
    const uint64_t order = CATALOG_ORDER_CONSUMER_LIMITS;
    struct cow_set_cursor cursor = cow_set_seek(&catalog->referrers, order);
    if (cow_set_next_of(&cursor, order) == NULL)
        review_warning(review, "spec.rateLimit", "no_effect",
                       "add a rateLimit with 'key: consumer' to a Route or a Policy",
                       "it only replaces the rate of limits with 'key: consumer', and "
                       "there is none");
}
