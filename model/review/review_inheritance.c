/* Reviews what a Route does to the policies that it inherits: authentication that it
 * weakens without saying so, and mandatory Policies that it tries to replace.
 *
 * The same conflict can come from a change to a Listener, a Policy or the Cluster. It is
 * then reported on that object, and as a warning, so that one Route cannot stop an operator
 * from tightening a Listener. The exception is a change that would make the Route reject
 * every request. */
#include "model/review/review.h"

#include "model/catalog/effective.h"
#include "model/formats/name_list.h"
#include "model/kinds/auth_strength.h"
#include "model/review/route_passthrough.h"

#define LISTED_MAX 5u /* findings about other Routes; the rest are counted */

/* A Policy's sections, or a Route's own. */
struct layer {
    const struct policy_spec *spec; /* NULL: none */
    const struct resource *resource;
};

struct walk {
    struct review *review;
    const struct resource *route, *listener; /* `listener` NULL: there is none */
    const struct resource *only_policy;      /* reports what involves it; NULL: all */
    bool has_warned;                         /* about this Route's `auth` */
    size_t finding_count, conflict_count;
};

static struct layer policy_named(const struct walk *walk, struct slice name)
{
    const struct resource *policy = catalog_get(walk->review->catalog, KIND_POLICY, name);

    return (struct layer){policy != NULL ? policy->policy : NULL, policy};
}

/* The Route's Policies in order, and at index `policies.count` its own sections. */
static struct layer route_layer(const struct walk *walk, size_t index)
{
    const struct route_spec *route = walk->route->route;

    return index < route->policies.count ? policy_named(walk, route->policies.items[index])
                                         : (struct layer){route->own_policy, walk->route};
}

/* The last of the named Policies that has `auth`, or else `fallback`. */
static struct layer last_auth(const struct walk *walk, const struct slice *names,
                              size_t count, struct layer fallback)
{
    while (count-- > 0) {
        const struct layer layer = policy_named(walk, names[count]);
        if (layer.spec != NULL && layer.spec->auth != NULL)
            return layer;
    }
    return fallback;
}
#define LAST_AUTH(walk, list, fallback) \
    last_auth(walk, (list).items, (list).count, fallback)

static struct layer inherited_auth(const struct walk *walk)
{
    const struct layer of_cluster =
        LAST_AUTH(walk, catalog_settings(walk->review->catalog)->defaults.policies,
                  (struct layer){0});

    return walk->listener == NULL
               ? of_cluster
               : LAST_AUTH(walk, walk->listener->listener->policies, of_cluster);
}

/* ---- reports ---- */

static bool is_own_review(const struct walk *walk)
{
    return walk->review->resource == walk->route;
}

static const char *path_of(const struct walk *walk, struct layer own, const char *section)
{
    if (!is_own_review(walk))
        return "";
    return own.resource == walk->route ? review_text(walk->review, "spec.%s", section)
                                       : "spec.policies";
}

static const char *subject_of(const struct walk *walk, struct layer own,
                              const char *section)
{
    if (own.resource == walk->route)
        return review_text(walk->review, "the '%s' of Route '%.*s'", section,
                           SLICE_ARG(walk->route->name));
    return review_text(walk->review, "the '%s' that Route '%.*s' takes from Policy '%.*s'",
                       section, SLICE_ARG(walk->route->name),
                       SLICE_ARG(own.resource->name));
}

static bool involves(const struct walk *walk, struct layer own, struct layer base)
{
    return walk->only_policy == NULL || walk->only_policy == own.resource ||
           walk->only_policy == base.resource;
}

/* A Route that is part of the change gets its own report. */
static bool should_report(struct walk *walk, struct layer own, struct layer base)
{
    return is_own_review(walk) ||
           (involves(walk, own, base) &&
            change_find(walk->review->change, KIND_ROUTE, walk->route->name) == NULL &&
            walk->finding_count++ < LISTED_MAX);
}

static void report_ignored(struct walk *walk, struct layer own, struct layer mandatory,
                           const char *section, const char *why)
{
    if (!should_report(walk, own, mandatory))
        return;
    (is_own_review(walk) ? review_error : review_warning)(
        walk->review, path_of(walk, own, section), "mandatory_policy",
        "remove the setting, or limit the Route to other Listeners with match.listeners",
        "%s cannot override Policy '%.*s', which is mandatory on Listener '%.*s'%s%s",
        subject_of(walk, own, section), SLICE_ARG(mandatory.resource->name),
        SLICE_ARG(walk->listener->name), why != NULL ? ": " : "", why != NULL ? why : "");
}

/* An unchanged Route only gets a warning, so the error is reported on the object whose
 * change makes the Route reject every request. */
static void report_conflict(struct walk *walk, struct layer own, struct layer mandatory,
                            const char *why)
{
    if (!is_own_review(walk)) {
        const struct change_item *item =
            change_find(walk->review->change, KIND_ROUTE, walk->route->name);
        if (!involves(walk, own, mandatory) ||
            (item != NULL && item->action != CHANGE_UNCHANGED) ||
            walk->conflict_count++ >= LISTED_MAX)
            return;
    }
    review_error(walk->review, path_of(walk, own, "auth"), "mandatory_policy",
                 "remove the Route's auth, or repeat the mandatory methods in it with "
                 "'require: all'",
                 "%s cannot replace Policy '%.*s', which is mandatory on Listener '%.*s': "
                 "%s; every request to the Route would get 403",
                 subject_of(walk, own, "auth"), SLICE_ARG(mandatory.resource->name),
                 SLICE_ARG(walk->listener->name), why);
}

/* ---- one Route on one Listener ---- */

static const char *weakening(struct layer base, struct layer own)
{
    if (base.spec == NULL || (!auth_strength_is_required(base.spec->auth) &&
                              auth_strength_is_required(own.spec->auth)))
        return NULL;
    return auth_strength_weakening(base.spec->auth, own.spec->auth);
}

static void check_weakened(struct walk *walk, struct layer own, struct layer base,
                           const struct resource *listener)
{
    const char *why = weakening(base, own);

    if (why == NULL || walk->has_warned || walk->route->route->overrides_auth ||
        !should_report(walk, own, base))
        return;
    walk->has_warned = true;
    review_warning(walk->review, path_of(walk, own, "auth"), "weakens_auth",
                   "if this is intended, set 'overridesAuth: true' on the Route",
                   "%s weakens the authentication of Policy '%.*s'%s: %s",
                   subject_of(walk, own, "auth"), SLICE_ARG(base.resource->name),
                   listener == NULL ? ""
                                    : review_text(walk->review, " on Listener '%.*s'",
                                                  SLICE_ARG(listener->name)),
                   why);
}

/* As in effective.c, a mandatory Policy is not a layer of a Route that also names it. */
static bool is_own_layer(const struct walk *walk, struct layer layer)
{
    return layer.spec != NULL &&
           (layer.resource == walk->route || walk->listener == NULL ||
            !NAME_LIST_HAS(walk->listener->listener->mandatory_policies,
                           layer.resource->name));
}

static struct layer own_auth(const struct walk *walk)
{
    for (size_t i = walk->route->route->policies.count + 1; i-- > 0;) {
        const struct layer layer = route_layer(walk, i);
        if (is_own_layer(walk, layer) && layer.spec->auth != NULL)
            return layer;
    }
    return (struct layer){0};
}

static void check_auth(struct walk *walk)
{
    const struct route_spec *route = walk->route->route;
    const struct layer none = {0}, own = own_auth(walk);

    if (own.spec == NULL)
        return;
    const struct layer mandatory =
        walk->listener == NULL
            ? none
            : LAST_AUTH(walk, walk->listener->listener->mandatory_policies, none);
    if (mandatory.spec == NULL) {
        check_weakened(walk, own, inherited_auth(walk), walk->listener);
        for (size_t i = 0; i < route->policies.count; i++) {
            const struct layer earlier = route_layer(walk, i);
            if (earlier.spec != NULL && earlier.spec->auth != NULL)
                check_weakened(walk, own, earlier, NULL);
        }
        return;
    }
    const char *why = auth_strength_weakening(mandatory.spec->auth, own.spec->auth);
    if (why != NULL && auth_strength_conflicts(mandatory.spec->auth, own.spec->auth))
        report_conflict(walk, own, mandatory, why);
    else if (why != NULL)
        report_ignored(walk, own, mandatory, "auth", why);
}

static bool replaces_header(const struct header_changes *changes, struct slice name)
{
    for (size_t i = 0; i < changes->replace.count; i++)
        if (slice_equal(changes->replace.items[i].name, name))
            return true;
    return NAME_LIST_HAS(changes->remove, name);
}

/* Returns a header that `own` changes and `mandatory` sets or removes; empty if none. */
static struct slice overruled_header(const struct header_changes *own,
                                     const struct header_changes *mandatory)
{
    for (size_t i = 0; i < own->replace.count; i++)
        if (replaces_header(mandatory, own->replace.items[i].name))
            return own->replace.items[i].name;
    for (size_t i = 0; i < own->add.count; i++)
        if (replaces_header(mandatory, own->add.items[i].name))
            return own->add.items[i].name;
    for (size_t i = 0; i < own->remove.count; i++)
        if (replaces_header(mandatory, own->remove.items[i]) &&
            !NAME_LIST_HAS(mandatory->remove, own->remove.items[i]))
            return own->remove.items[i];
    return SLICE("");
}

static bool values_differ(uint64_t a, uint64_t b)
{
    return a != GW_ABSENT && b != GW_ABSENT && a != b;
}

static void check_sections(struct walk *walk, struct layer own, struct layer mandatory)
{
    const struct policy_spec *a = own.spec, *b = mandatory.spec;
    const struct {
        const char *name;
        bool is_replaced;
    } sections[] = {
        {"timeout", values_differ(a->timeout_ms, b->timeout_ms)},
        {"idle", values_differ(a->idle_ms, b->idle_ms)},
        {"responseHeaderTimeout",
         values_differ(a->response_header_timeout_ms, b->response_header_timeout_ms)},
        {"tcpKeepAlive", values_differ(a->tcp_keep_alive_ms, b->tcp_keep_alive_ms)},
        {"bodyBytes", values_differ(a->body_bytes, b->body_bytes)},
        {"importance",
         a->importance >= 0 && b->importance >= 0 && a->importance != b->importance},
        {"retry", a->retry != NULL && b->retry != NULL},
        {"hedge", a->hedge != NULL && b->hedge != NULL},
        {"cors", a->cors != NULL && b->cors != NULL},
        {"compress", a->compress != NULL && b->compress != NULL},
        {"trace", a->trace != NULL && b->trace != NULL},
        {"accessLog", a->access_log != NULL && b->access_log != NULL},
        {"anomaly", a->anomaly != NULL && b->anomaly != NULL},
#define X(member, type) {POLICY_SPEC_NAME(member), a->member != NULL && b->member != NULL},
        POLICY_FILTER_SECTIONS(X)
#undef X
    };

    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++)
        if (sections[i].is_replaced)
            report_ignored(walk, own, mandatory, sections[i].name, NULL);
    if (a->headers == NULL || b->headers == NULL)
        return;
    struct slice name = overruled_header(&a->headers->request, &b->headers->request);
    if (name.size == 0)
        name = overruled_header(&a->headers->response, &b->headers->response);
    if (name.size > 0)
        report_ignored(walk, own, mandatory, "headers",
                       review_text(walk->review, "both change '%.*s'", SLICE_ARG(name)));
}

static void check_mandatory(struct walk *walk)
{
    const struct listener_spec *listener = walk->listener->listener;

    for (size_t m = 0; m < listener->mandatory_policies.count; m++) {
        const struct layer mandatory =
            policy_named(walk, listener->mandatory_policies.items[m]);
        for (size_t i = 0;
             mandatory.spec != NULL && i <= walk->route->route->policies.count; i++) {
            const struct layer own = route_layer(walk, i);
            if (is_own_layer(walk, own))
                check_sections(walk, own, mandatory);
        }
    }
}

static void check_on_listener(struct walk *walk, const struct resource *listener)
{
    const struct route_spec *route = walk->route->route;
    const int mode = listener->listener->mode;

    if (mode == LISTENER_TCP ||
        (mode == LISTENER_TLS_PASSTHROUGH && route_passthrough_fault(route) != NULL) ||
        (route->match.listeners.count > 0 &&
         !NAME_LIST_HAS(route->match.listeners, listener->name)))
        return;
    walk->listener = listener;
    check_auth(walk);
    check_mandatory(walk);
}

static void check_route(struct walk *walk, const struct resource *route)
{
    const struct review *review = walk->review;
    const struct resource *listener;

    if (route->has_holes ||
        (route->route->policies.count == 0 && route->route->own_policy->set == 0))
        return;
    walk->route = route;
    walk->has_warned = false;
    if (review->resource->kind == KIND_LISTENER) {
        check_on_listener(walk, review->resource);
        return;
    }
    if (catalog_count(review->catalog, KIND_LISTENER) == 0)
        check_auth(walk);
    catalog_each(review->catalog, KIND_LISTENER, listener)
    {
        check_on_listener(walk, listener);
    }
}

/* ---- changes to other objects ---- */

static bool same_names(const struct slice *a, size_t a_count, const struct slice *b,
                       size_t b_count)
{
    for (size_t i = 0; a_count == b_count && i < a_count; i++)
        if (!slice_equal(a[i], b[i]))
            return false;
    return a_count == b_count;
}
#define SAME_NAMES(a, b) same_names((a).items, (a).count, (b).items, (b).count)

static bool is_inherited(const struct catalog *catalog, struct slice policy)
{
    const struct resource *listener;

    catalog_each(catalog, KIND_LISTENER, listener)
    {
        if (NAME_LIST_HAS(listener->listener->policies, policy) ||
            NAME_LIST_HAS(listener->listener->mandatory_policies, policy))
            return true;
    }
    return NAME_LIST_HAS(catalog_settings(catalog)->defaults.policies, policy);
}

/* Whether the change can alter what any Route inherits. */
static bool affects_all_routes(const struct review *review)
{
    const struct resource *now = review->resource, *before = review->stored;

    switch (now->kind) {
    case KIND_LISTENER:
        return before == NULL || before->listener->mode != now->listener->mode ||
               !SAME_NAMES(before->listener->policies, now->listener->policies) ||
               !SAME_NAMES(before->listener->mandatory_policies,
                           now->listener->mandatory_policies);
    case KIND_CLUSTER:
        return before == NULL || !SAME_NAMES(before->cluster->defaults.policies,
                                             now->cluster->defaults.policies);
    case KIND_POLICY:
        return is_inherited(review->catalog, now->name);
    default:
        return false;
    }
}

static void check_other_routes(struct walk *walk)
{
    struct review *review = walk->review;
    const struct resource *resource = review->resource, *route;

    /* A Policy that loses its `auth` uncovers that of another one. */
    if (resource->kind == KIND_POLICY &&
        (review->stored == NULL || review->stored->policy->auth == NULL ||
         resource->policy->auth != NULL))
        walk->only_policy = resource;
    if (affects_all_routes(review)) {
        catalog_each(review->catalog, KIND_ROUTE, route)
        {
            check_route(walk, route);
        }
    } else if (resource->kind == KIND_POLICY) {
        const uint64_t order = catalog_reference_order(KIND_POLICY, resource->name);
        struct cow_set_cursor cursor = cow_set_seek(&review->catalog->referrers, order);
        while ((route = cow_set_next_of(&cursor, order)) != NULL)
            if (route->kind == KIND_ROUTE)
                check_route(walk, route);
    }
    if (walk->finding_count > LISTED_MAX)
        review_warning(review, "", "more_routes", "gwctl doctor lists the Routes",
                       "%zu more settings of Routes weaken inherited authentication or "
                       "cannot override a mandatory Policy",
                       walk->finding_count - LISTED_MAX);
}

/* Only the last mandatory `auth` runs, so it has to enforce the earlier ones. */
static void check_mandatory_list(struct walk *walk, const struct resource *listener)
{
    const struct listener_spec *spec = listener->listener;
    const struct layer last = LAST_AUTH(walk, spec->mandatory_policies, (struct layer){0});

    for (size_t i = 0; last.spec != NULL && i < spec->mandatory_policies.count; i++) {
        const struct layer earlier = policy_named(walk, spec->mandatory_policies.items[i]);
        const char *why = earlier.spec != NULL && earlier.spec->auth != NULL
                              ? weakening(earlier, last)
                              : NULL;
        if (why != NULL)
            review_error(
                walk->review,
                walk->review->resource == listener ? "spec.mandatoryPolicies" : "",
                "mandatory_policy", "put both in one auth section with 'require: all'",
                "the 'auth' of Policy '%.*s' replaces that of Policy '%.*s', which is "
                "also mandatory on Listener '%.*s': %s",
                SLICE_ARG(last.resource->name), SLICE_ARG(earlier.resource->name),
                SLICE_ARG(listener->name), why);
    }
}

static void check_lists_with_policy(struct walk *walk)
{
    const struct resource *listener;

    catalog_each(walk->review->catalog, KIND_LISTENER, listener)
    {
        if (NAME_LIST_HAS(listener->listener->mandatory_policies,
                          walk->review->resource->name))
            check_mandatory_list(walk, listener);
    }
}

/* A mandatory `auth` replaces the one that the Listener has otherwise. */
static void check_listener(struct walk *walk)
{
    walk->listener = walk->review->resource;
    const struct layer mandatory =
        LAST_AUTH(walk, walk->listener->listener->mandatory_policies, (struct layer){0});
    const struct layer base = inherited_auth(walk);
    const char *why = mandatory.spec == NULL ? NULL : weakening(base, mandatory);

    if (why != NULL)
        review_warning(walk->review, "spec.mandatoryPolicies", "weakens_auth",
                       "put both in one auth section with 'require: all'",
                       "the 'auth' of Policy '%.*s' replaces that of Policy '%.*s': %s",
                       SLICE_ARG(mandatory.resource->name), SLICE_ARG(base.resource->name),
                       why);
}

void review_inheritance(struct review *review)
{
    const struct resource *resource = review->resource;
    struct walk walk = {.review = review};

    if (resource->kind == KIND_ROUTE) {
        check_route(&walk, resource);
        return;
    }
    if (resource->kind == KIND_LISTENER) {
        check_listener(&walk);
        check_mandatory_list(&walk, resource);
    }
    /* For stored objects, each Route reports for itself. */
    const struct change_item *item =
        review->change == NULL
            ? NULL
            : change_find(review->change, resource->kind, resource->name);
    if (item == NULL || item->action == CHANGE_UNCHANGED)
        return;
    if (resource->kind == KIND_POLICY)
        check_lists_with_policy(&walk);
    check_other_routes(&walk);
}
