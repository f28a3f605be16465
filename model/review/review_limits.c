/* Limits on single objects; config_limits.h has the numbers. */
#include "model/catalog/config_limits.h"
#include "model/catalog/effective.h"
#include "model/review/review.h"

#define FIELD_OVERHEAD 4 /* ": " and CRLF */

static void check_max(struct review *review, const char *path, size_t count,
                      const char *what, size_t max)
{
    if (count > max)
        review_error(review, path, "too_many", NULL, "%zu %s exceed the limit of %zu",
                     count, what, max);
}

static size_t joined_size(const struct slice *items, size_t count, size_t separator_size)
{
    size_t size = 0;

    for (size_t i = 0; i < count; i++)
        size += items[i].size + (i > 0 ? separator_size : 0);
    return size;
}

/* ---- headers that the configuration adds ---- */

struct header_use {
    size_t fields, bytes;
};

struct header_uses {
    struct header_use request, response;
};

static void add_pairs(struct header_use *use, const struct pair *pairs, size_t count)
{
    use->fields += count;
    for (size_t i = 0; i < count; i++)
        use->bytes += pairs[i].name.size + pairs[i].value.size + FIELD_OVERHEAD;
}

static void add_changes(struct header_use *use, const struct header_changes *changes)
{
    add_pairs(use, changes->replace.items, changes->replace.count);
    add_pairs(use, changes->add.items, changes->add.count);
}

static void add_headers(struct header_uses *uses, const struct headers_policy *headers)
{
    if (headers == NULL)
        return;
    add_changes(&uses->request, &headers->request);
    add_changes(&uses->response, &headers->response);
}

static void add_auth(struct header_uses *uses, const struct auth_policy *auth)
{
    if (auth != NULL && auth->jwt != NULL)
        uses->request.fields += auth->jwt->claims_to_headers.count;
    if (auth != NULL && auth->forward != NULL)
        uses->request.fields += auth->forward->take.count;
    if (auth != NULL && auth->basic != NULL)
        uses->response.bytes += auth->basic->realm.size;
}

static void add_cors(struct header_uses *uses, const struct cors_policy *cors)
{
    if (cors != NULL)
        uses->response.bytes += joined_size(cors->methods.items, cors->methods.count, 2) +
                                joined_size(cors->headers.items, cors->headers.count, 2) +
                                joined_size(cors->expose.items, cors->expose.count, 2);
}

/* A route has at most one of these responses for a request, so the larger one counts. */
static void add_own_response(struct header_uses *uses, const struct route_spec *route)
{
    const struct respond_spec *responses[] = {
        route->respond, route->fallback == NULL ? NULL : route->fallback->respond};
    struct header_use largest = {
        .bytes = route->redirect == NULL ? 0 : route->redirect->path.size};

    for (size_t i = 0; i < 2; i++) {
        struct header_use use = {0};
        if (responses[i] != NULL)
            add_pairs(&use, responses[i]->headers.items, responses[i]->headers.count);
        largest.fields = use.fields > largest.fields ? use.fields : largest.fields;
        largest.bytes = use.bytes > largest.bytes ? use.bytes : largest.bytes;
    }
    uses->response.fields += largest.fields;
    uses->response.bytes += largest.bytes;
}

static struct header_uses uses_of_policy(const struct policy_spec *policy)
{
    struct header_uses uses = {0};

    add_headers(&uses, policy->headers);
    add_auth(&uses, policy->auth);
    add_cors(&uses, policy->cors);
    return uses;
}

/* For a Route, a Listener or the Cluster: with its Policies and the Cluster's defaults. */
static struct header_uses uses_of_stack(struct review *review, const struct resource *owner)
{
    const struct resource *route = owner->kind == KIND_ROUTE ? owner : NULL;
    struct header_uses uses = {0};
    struct effective effective;

    if (!effective_policy(review->scratch, review->catalog,
                          owner->kind == KIND_LISTENER ? owner : NULL, route, &effective)) {
        review_error(review, "spec", "no_memory", NULL, "count the headers: out of memory");
        return uses;
    }
    for (size_t i = 0; i < effective.headers.count; i++)
        add_headers(&uses, effective.headers.items[i].section);
    add_auth(&uses, effective.auth);
    add_cors(&uses, effective.cors);
    if (route != NULL) {
        add_own_response(&uses, route->route);
        if (route->route->rewrite != NULL)
            uses.request.bytes += route->route->rewrite->path.size +
                                  route->route->rewrite->prefix.size +
                                  route->route->rewrite->host.size;
    }
    return uses;
}

static bool fits(const struct header_use *use)
{
    return use->fields <= CONFIG_HEADERS_MAX && use->bytes <= CONFIG_HEADER_BYTES_MAX;
}

/* `user` is the object that the headers add up in, if that is not the one under review. */
static bool check_use(struct review *review, const struct header_use *use,
                      const char *direction, const struct resource *user)
{
    if (fits(use))
        return true;
    const char *where = user == NULL
                            ? ""
                            : review_text(review, " in %s/%.*s", kind_name(user->kind),
                                          SLICE_ARG(user->name));
    check_max(review, "spec", use->fields,
              review_text(review, "added %s headers%s", direction, where),
              CONFIG_HEADERS_MAX);
    check_max(review, "spec", use->bytes,
              review_text(review, "bytes of added %s headers%s", direction, where),
              CONFIG_HEADER_BYTES_MAX);
    return false;
}

static bool check_uses(struct review *review, struct header_uses uses,
                       const struct resource *user)
{
    const bool request_fits = check_use(review, &uses.request, "request", user);

    return check_use(review, &uses.response, "response", user) && request_fits;
}

static bool has_grown(struct header_uses now, struct header_uses before)
{
    return now.request.fields > before.request.fields ||
           now.request.bytes > before.request.bytes ||
           now.response.fields > before.response.fields ||
           now.response.bytes > before.response.bytes;
}

/* Reports the first Route or Listener that the Cluster's defaults push over a limit. */
static void check_all_stacks(struct review *review)
{
    static const enum kind kinds[] = {KIND_LISTENER, KIND_ROUTE};
    const struct resource *user;

    for (size_t i = 0; i < 2; i++) {
        catalog_each(review->catalog, kinds[i], user)
        {
            if (!check_uses(review, uses_of_stack(review, user), user))
                return;
        }
    }
}

/* A Policy that grows can push the objects that list it over a limit. */
static void check_policy_headers(struct review *review)
{
    const struct header_uses uses = uses_of_policy(review->resource->policy);
    const uint64_t order = catalog_reference_order(KIND_POLICY, review->resource->name);
    const struct resource *user;

    if (!check_uses(review, uses, NULL) || review->stored == NULL ||
        !has_grown(uses, uses_of_policy(review->stored->policy)))
        return;
    struct cow_set_cursor cursor = cow_set_seek(&review->catalog->referrers, order);
    while ((user = cow_set_next_of(&cursor, order)) != NULL) {
        if (user->kind == KIND_CLUSTER) {
            check_all_stacks(review);
            return;
        }
        if ((user->kind == KIND_ROUTE || user->kind == KIND_LISTENER) &&
            !check_uses(review, uses_of_stack(review, user), user))
            return;
    }
}

static bool lists_other_policies(const struct cluster_spec *now,
                                 const struct resource *stored)
{
    const size_t count = now->defaults.policies.count;

    if (stored == NULL || count > stored->cluster->defaults.policies.count)
        return count > 0;
    for (size_t i = 0; i < count; i++)
        if (!slice_equal(now->defaults.policies.items[i],
                         stored->cluster->defaults.policies.items[i]))
            return true;
    return false;
}

/* ---- by kind ---- */

static void check_cluster(struct review *review)
{
    const struct cluster_spec *spec = review->resource->cluster;
    const struct cluster_access_log *log = &spec->telemetry.access_log;

    if (check_uses(review, uses_of_stack(review, review->resource), NULL) &&
        lists_other_policies(spec, review->stored))
        check_all_stacks(review);
    check_max(review, "spec.defaults.service.breaker.ramp.steps",
              spec->defaults.service.breaker.ramp.steps.count, "steps",
              CONFIG_RAMP_STEPS_MAX);
    check_max(review, "spec.telemetry.accessLog.headers", log->headers.count, "headers",
              CONFIG_LOG_HEADERS_MAX);
    for (size_t i = 0; i < log->headers.count; i++)
        check_max(review, "spec.telemetry.accessLog.headers", log->headers.items[i].size,
                  "bytes in a header name", CONFIG_LOG_HEADER_NAME_MAX);
    check_max(review, "spec.telemetry.accessLog.file", log->file.size, "bytes",
              CONFIG_LOG_FILE_NAME_MAX);
}

void review_limits(struct review *review)
{
    const struct resource *resource = review->resource;

    switch (resource->kind) {
    case KIND_CLUSTER:
        check_cluster(review);
        break;
    case KIND_POLICY:
        check_policy_headers(review);
        break;
    case KIND_ROUTE:
    case KIND_LISTENER:
        check_uses(review, uses_of_stack(review, resource), NULL);
        break;
    case KIND_SERVICE:
        check_max(review, "spec.breaker.ramp.steps",
                  resource->service->breaker.ramp.steps.count, "steps",
                  CONFIG_RAMP_STEPS_MAX);
        break;
    case KIND_CONSUMER:
        check_max(review, "spec.groups",
                  joined_size(resource->consumer->groups.items,
                              resource->consumer->groups.count, 1),
                  "bytes in x-consumer-groups", CONFIG_GROUPS_BYTES_MAX);
        break;
    case KIND_JWKS:
        if (resource->jwks->url.size == 0 && resource->jwks->keys.form == BLOB_NONE)
            check_max(review, "spec.issuer", resource->jwks->issuer.size,
                      "bytes in an issuer for discovery", CONFIG_DISCOVERY_ISSUER_MAX);
        break;
    default:
        break;
    }
}
