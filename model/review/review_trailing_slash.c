/* Review of a protected prefix that ends with a slash. "/admin/" does not match "/admin",
 * but many upstreams serve the same page for both.
 *
 * Such prefixes are usual in configurations that come from nginx. The warning is therefore
 * limited to the case where a less protected Route with a shorter prefix sends "/admin" to
 * the same Service. */
#include "model/catalog/effective.h"
#include "model/catalog/route_key.h"
#include "model/formats/match_form.h"
#include "model/kinds/auth_strength.h"
#include "model/review/review_match.h"
#include "model/review/route_shadow.h"

static bool sends_to(const struct route_spec *route, struct slice service)
{
    for (size_t i = 0; i < route->split.count; i++)
        if (slice_equal(route->split.items[i].service, service))
            return true;
    return service.size > 0 && slice_equal(route->service, service);
}

static bool share_service(const struct route_spec *a, const struct route_spec *b)
{
    for (size_t i = 0; i < a->split.count; i++)
        if (sends_to(b, a->split.items[i].service))
            return true;
    return sends_to(b, a->service);
}

static bool is_less_protected(struct review *review, const struct resource *other)
{
    const struct resource *listener;
    struct effective own, theirs;

    catalog_each(review->catalog, KIND_LISTENER, listener)
    {
        if (!review_match_is_served(&review->resource->route->match, listener) ||
            !effective_policy(review->scratch, review->catalog, listener, review->resource,
                              &own) ||
            !effective_policy(review->scratch, review->catalog, listener, other, &theirs) ||
            auth_strength_is_required(theirs.auth))
            continue;
        if (auth_strength_is_required(own.auth) ||
            own.authorize.count + own.addresses.count >
                theirs.authorize.count + theirs.addresses.count)
            return true;
    }
    return false;
}

void review_trailing_slash(struct review *review)
{
    if (review->resource->kind != KIND_ROUTE)
        return;
    const struct route_spec *route = review->resource->route;
    if (route->match.path == NULL ||
        !slice_ends_with(route->match.path->prefix, SLICE("/")))
        return;
    const struct slice prefix = match_form_path(review->scratch, route->match.path->prefix);
    if (prefix.size <= 1)
        return;
    const struct slice bare = slice_sub(prefix, 0, prefix.size - 1);

    for (size_t host = 0; host < route_key_host_count(&route->match); host++) {
        const struct resource *other = route_shadow_find_for_path(review, host, bare);
        if (other == NULL || !share_service(route, other->route) ||
            slice_equal(review_match_route_start(review, other->route->match.path), bare) ||
            !is_less_protected(review, other))
            continue;
        review_warning(
            review, "spec.match.path.prefix", "unprotected_path",
            review_text(review, "write '%.*s' to match both, or add a Route for that path",
                        REVIEW_SHOWN(bare)),
            "'%.*s' does not match '%.*s', which Route/%.*s sends to the same "
            "Service without this Route's access control",
            REVIEW_SHOWN(prefix), REVIEW_SHOWN(bare), SLICE_ARG(other->name));
        return;
    }
}
