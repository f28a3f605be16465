/* A route's fallback and mirror stay in the region if its Service has `locality: strict`.
 * Warns where that leaves them without an endpoint. */
#include "model/review/review.h"

/* NULL: there is no such Service. */
static const struct service_spec *find_service(const struct review *review,
                                               struct slice name)
{
    const struct resource *resource = catalog_get(review->catalog, KIND_SERVICE, name);

    return resource == NULL ? NULL : resource->service;
}

static size_t source_count(const struct service_spec *service)
{
    return service->endpoints.count + service->dns.count;
}

/* The region of an endpoint or, after those, of a DNS name. */
static struct slice source_region(const struct service_spec *service, size_t i)
{
    return i < service->endpoints.count
               ? service->endpoints.items[i].region
               : service->dns.items[i - service->endpoints.count].region;
}

static bool serves_region(const struct service_spec *service, struct slice region)
{
    for (size_t i = 0; i < source_count(service); i++) {
        const struct slice own = source_region(service, i);
        if (own.size == 0 || slice_equal(own, region))
            return true;
    }
    return false;
}

static void check_pair(struct review *review, struct slice name, const char *path,
                       struct slice other_name)
{
    const struct cluster_spec *cluster = catalog_cluster(review->catalog);
    const struct service_spec *service = find_service(review, name);
    const struct service_spec *other = find_service(review, other_name);

    if (service == NULL || other == NULL ||
        service_effective(service, cluster == NULL ? NULL : &cluster->defaults.service)
                .locality != LOCALITY_STRICT)
        return;
    for (size_t i = 0; i < source_count(service); i++) {
        const struct slice region = source_region(service, i);
        if (region.size == 0 || serves_region(other, region))
            continue;
        review_warning(review, path, "strict_locality", "add an endpoint in that region",
                       "Service '%.*s' has no endpoint in region '%.*s', so it gets no "
                       "requests from there: Service '%.*s' has locality: strict",
                       SLICE_ARG(other_name), SLICE_ARG(region), SLICE_ARG(name));
        return;
    }
}

static void check_service(struct review *review, struct slice name)
{
    const struct route_spec *route = review->resource->route;

    if (route->fallback != NULL)
        check_pair(review, name, "spec.fallback.service", route->fallback->service);
    if (route->mirror != NULL)
        check_pair(review, name, "spec.mirror.service", route->mirror->service);
}

void review_locality(struct review *review)
{
    if (review->resource->kind != KIND_ROUTE)
        return;
    const struct route_spec *route = review->resource->route;
    check_service(review, route->service);
    for (size_t i = 0; i < route->split.count; i++)
        check_service(review, route->split.items[i].service);
}
