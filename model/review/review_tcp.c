/* Warns of settings that need HTTP, where they are named for a Listener in mode tcp or
 * tls-passthrough. The Cluster's default Policies and Routes without `match.listeners` are
 * meant for HTTP Listeners too, and get no warning. */
#include "model/review/review.h"

#include "model/formats/name_list.h"

#define HINT "remove it, or use it only on a Listener with mode http"

/* Appends `name` to a list that is separated by commas, if `is_given`. */
static const char *add_name(struct review *review, const char *names, const char *name,
                            bool is_given)
{
    return is_given ? review_text(review, "%s%s%s", names, *names != '\0' ? ", " : "", name)
                    : names;
}

/* The names of the sections that a TCP connection ignores; "": none. */
static const char *ignored_sections(struct review *review, const struct policy_spec *policy)
{
    static const char *const http_only[] = {"timeout",   "responseHeaderTimeout",
                                            "bodyBytes", "hedge",
                                            "headers",   "cors",
                                            "compress",  "rateLimit",
                                            "inFlight",  "ban",
                                            "anomaly",   "trace"};
    const char *names = "";

    for (size_t i = 0; i < sizeof http_only / sizeof *http_only; i++) {
        const struct field *field =
            schema_field(&policy_schema, slice_from_string(http_only[i]), NULL);
        names = add_name(review, names, http_only[i], field_is_set(policy, field->number));
    }
    return names;
}

static void warn(struct review *review, const char *path, const struct resource *listener,
                 const char *names)
{
    if (*names != '\0')
        review_warning(
            review, path, "no_effect", HINT, "Listener/%.*s has mode %s, so it ignores %s",
            SLICE_ARG(listener->name),
            listener->listener->mode == LISTENER_TCP ? "tcp" : "tls-passthrough", names);
}

static void check_policies(struct review *review, const char *field,
                           const struct slice *policies, size_t count,
                           const struct resource *listener)
{
    for (size_t i = 0; i < count; i++) {
        const struct resource *policy =
            catalog_get(review->catalog, KIND_POLICY, policies[i]);
        const char *names = policy == NULL ? "" : ignored_sections(review, policy->policy);
        if (*names != '\0')
            warn(review, review_text(review, "spec.%s[%zu]", field, i), listener,
                 review_text(review, "%s of Policy/%.*s", names, SLICE_ARG(policies[i])));
    }
}

static void check_listener(struct review *review)
{
    const struct listener_spec *spec = review->resource->listener;

    if (spec->mode == LISTENER_HTTP)
        return;
    check_policies(review, "policies", spec->policies.items, spec->policies.count,
                   review->resource);
    check_policies(review, "mandatoryPolicies", spec->mandatory_policies.items,
                   spec->mandatory_policies.count, review->resource);
}

static void check_route(struct review *review)
{
    const struct route_spec *route = review->resource->route;

    for (size_t i = 0; i < route->match.listeners.count; i++) {
        const struct resource *listener =
            catalog_get(review->catalog, KIND_LISTENER, route->match.listeners.items[i]);
        if (listener == NULL || listener->listener->mode != LISTENER_TLS_PASSTHROUGH)
            continue;
        const char *names = ignored_sections(review, route->own_policy);
        names = add_name(review, names, "rewrite", route->rewrite != NULL);
        names = add_name(review, names, "mirror", route->mirror != NULL);
        warn(review, "spec", listener, names);
        check_policies(review, "policies", route->policies.items, route->policies.count,
                       listener);
    }
}

/* Whether `user` gets no warning of its own in this change. */
static bool is_outside_change(const struct review *review, const struct resource *user)
{
    return change_given(review->change, user->kind, user->name) == NULL;
}

/* Whether the Listener or one of its Routes names the Policy under review. */
static bool is_named_for(const struct review *review, const struct resource *listener)
{
    const struct listener_spec *spec = listener->listener;
    const struct slice name = review->resource->name;
    const struct resource *route;

    if (NAME_LIST_HAS(spec->policies, name) ||
        NAME_LIST_HAS(spec->mandatory_policies, name))
        return is_outside_change(review, listener);
    if (spec->mode != LISTENER_TLS_PASSTHROUGH)
        return false;
    const uint64_t order = catalog_reference_order(KIND_LISTENER, listener->name);
    struct cow_set_cursor cursor = cow_set_seek(&review->catalog->referrers, order);
    while ((route = cow_set_next_of(&cursor, order)) != NULL) {
        if (route->kind == KIND_ROUTE && NAME_LIST_HAS(route->route->policies, name) &&
            NAME_LIST_HAS(route->route->match.listeners, listener->name) &&
            is_outside_change(review, route))
            return true;
    }
    return false;
}

/* For a Policy that is changed without the Listener or Route that names it. */
static void check_policy(struct review *review)
{
    const char *names = ignored_sections(review, review->resource->policy);
    const struct resource *listener;

    if (*names == '\0')
        return;
    catalog_each(review->catalog, KIND_LISTENER, listener)
    {
        if (listener->listener->mode != LISTENER_HTTP && is_named_for(review, listener))
            warn(review, "spec", listener, names);
    }
}

void review_tcp(struct review *review)
{
    if (review->resource->kind == KIND_LISTENER)
        check_listener(review);
    else if (review->resource->kind == KIND_ROUTE)
        check_route(review);
    else if (review->resource->kind == KIND_POLICY && review->change != NULL &&
             review->stored != NULL)
        check_policy(review);
}
