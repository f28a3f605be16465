/* Most changes cannot raise a count, and cost one look at each of their items. Otherwise
 * the new catalog is counted, and the old one is rebuilt only if a limit is exceeded. */
#include "model/catalog/config_limits.h"

#include "model/formats/name_list.h"

#include <stdio.h>
#include <stdlib.h>

#define COUNT_FAILED SIZE_MAX /* out of memory */

struct limit {
    const char *what;
    size_t max;          /* 0: none */
    size_t format_6_max; /* 0: the same as `max` */
    const char *hint;
    bool is_per_region; /* else `count` ignores the region */
    bool is_warning;    /* the object works, only one of its features does not */
    bool (*may_grow)(const struct catalog *after, const struct change_item *item);
    size_t (*count)(const struct catalog *catalog, struct slice region);
};

/* ---- Regions and Webhooks ---- */

static bool adds_region(const struct catalog *after, const struct change_item *item)
{
    (void)after;
    return item->kind == KIND_REGION && item->stored == NULL;
}

static size_t count_regions(const struct catalog *catalog, struct slice region)
{
    (void)region;
    return catalog_count(catalog, KIND_REGION);
}

static bool adds_webhook(const struct catalog *after, const struct change_item *item)
{
    (void)after;
    return item->kind == KIND_WEBHOOK && item->stored == NULL;
}

static size_t count_webhooks(const struct catalog *catalog, struct slice region)
{
    (void)region;
    return catalog_count(catalog, KIND_WEBHOOK);
}

/* ---- Listeners ---- */

static bool is_listener(const struct catalog *after, const struct change_item *item)
{
    (void)after;
    return item->kind == KIND_LISTENER;
}

static size_t count_listeners(const struct catalog *catalog, struct slice region)
{
    const struct resource *resource;
    size_t count = 0;

    catalog_each(catalog, KIND_LISTENER, resource)
    {
        const struct listener_spec *spec = resource->listener;
        count += spec->regions.count == 0 || NAME_LIST_HAS(spec->regions, region);
    }
    return count;
}

static bool may_add_srv(const struct catalog *after, const struct change_item *item)
{
    return item->kind == KIND_CLUSTER || is_listener(after, item);
}

static size_t count_srv_listeners(const struct catalog *catalog, struct slice region)
{
    const struct cluster_dns *dns = catalog_settings(catalog)->dns;

    return dns == NULL || dns->zone.size == 0 ? 0 : count_listeners(catalog, region);
}

/* ---- DNS names ---- */

static bool adds_dns_name(const struct catalog *after, const struct change_item *item)
{
    (void)after;
    if (item->kind != KIND_SERVICE)
        return false;
    const struct service_spec *spec = item->resource->service;
    const struct service_spec *old = item->stored == NULL ? NULL : item->stored->service;
    for (size_t i = 0; i < spec->dns.count; i++)
        if (old == NULL || i >= old->dns.count ||
            old->dns.items[i].type != spec->dns.items[i].type ||
            !slice_equal(old->dns.items[i].name, spec->dns.items[i].name))
            return true;
    return false;
}

/* A name counts once for each type of lookup, however many Services have it. */
static size_t count_dns_names(const struct catalog *catalog, struct slice region)
{
    const struct resource *resource;
    struct table hosts, srvs;
    bool is_complete = true;

    (void)region;
    table_init(&hosts);
    table_init(&srvs);
    catalog_each(catalog, KIND_SERVICE, resource)
    {
        for (size_t i = 0; i < resource->service->dns.count; i++) {
            struct service_dns *dns = &resource->service->dns.items[i];
            is_complete &= table_put(dns->type == DNS_SRV ? &srvs : &hosts, dns->name, dns);
        }
    }
    const size_t count = hosts.count + srvs.count;
    table_deinit(&hosts);
    table_deinit(&srvs);
    return is_complete ? count : COUNT_FAILED;
}

/* ---- routes with anomaly detection ---- */

static bool lists_anomaly(const struct catalog *catalog, const struct slice *policies,
                          size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct resource *policy = catalog_get(catalog, KIND_POLICY, policies[i]);
        if (policy != NULL && policy->policy->anomaly != NULL)
            return true;
    }
    return false;
}

/* For a Route, a Listener or the Cluster: whether it turns `anomaly` on by itself. */
static bool sets_anomaly(const struct catalog *catalog, const struct resource *resource)
{
    if (resource == NULL)
        return false;
    if (resource->kind == KIND_LISTENER)
        return lists_anomaly(catalog, resource->listener->policies.items,
                             resource->listener->policies.count) ||
               lists_anomaly(catalog, resource->listener->mandatory_policies.items,
                             resource->listener->mandatory_policies.count);
    if (resource->kind == KIND_CLUSTER)
        return lists_anomaly(catalog, resource->cluster->defaults.policies.items,
                             resource->cluster->defaults.policies.count);
    return resource->route->own_policy->anomaly != NULL ||
           lists_anomaly(catalog, resource->route->policies.items,
                         resource->route->policies.count);
}

/* Whether a route without `match.listeners` inherits `anomaly`. */
static bool is_anomaly_inherited(const struct catalog *catalog)
{
    const struct resource *listener;

    catalog_each(catalog, KIND_LISTENER, listener)
    {
        if (sets_anomaly(catalog, listener))
            return true;
    }
    return false;
}

static bool is_watched(const struct catalog *catalog, const struct resource *route,
                       bool is_inherited)
{
    const struct route_match *match = &route->route->match;

    for (size_t i = 0; i < match->listeners.count; i++)
        if (sets_anomaly(catalog,
                         catalog_get(catalog, KIND_LISTENER, match->listeners.items[i])))
            return true;
    return (is_inherited && match->listeners.count == 0) || sets_anomaly(catalog, route);
}

static size_t count_anomaly_routes(const struct catalog *catalog, struct slice region)
{
    const struct resource *route;
    size_t count = 0;

    (void)region;
    if (sets_anomaly(catalog, catalog_any(catalog, KIND_CLUSTER)))
        return catalog_count(catalog, KIND_ROUTE);
    const bool is_inherited = is_anomaly_inherited(catalog);
    catalog_each(catalog, KIND_ROUTE, route) count +=
        is_watched(catalog, route, is_inherited);
    return count;
}

static bool is_counted(const struct catalog *catalog, const struct resource *route)
{
    return sets_anomaly(catalog, catalog_any(catalog, KIND_CLUSTER)) ||
           is_watched(catalog, route, is_anomaly_inherited(catalog));
}

static bool may_watch_more(const struct catalog *after, const struct change_item *item)
{
    if (catalog_count(after, KIND_ROUTE) <= CONFIG_FORMAT_6_ANOMALY_ROUTES)
        return false;
    switch (item->kind) {
    case KIND_POLICY:
        return item->resource->policy->anomaly != NULL;
    case KIND_LISTENER:
    case KIND_CLUSTER:
        return sets_anomaly(after, item->resource);
    case KIND_ROUTE:
        return is_counted(after, item->resource) &&
               (item->stored == NULL || !is_counted(after, item->stored));
    default:
        return false;
    }
}

/* ---- the check ---- */

static const struct limit limits[] = {
    {.what = "Regions",
     .max = CONFIG_REGIONS_MAX,
     .hint = "delete a Region first",
     .may_grow = adds_region,
     .count = count_regions},
    {.what = "Webhooks",
     .max = CONFIG_WEBHOOKS_MAX,
     .hint = "delete a Webhook first",
     .may_grow = adds_webhook,
     .count = count_webhooks},
    {.what = "Listeners on a node",
     .format_6_max = CONFIG_FORMAT_6_LISTENERS_MAX,
     .is_per_region = true,
     .may_grow = is_listener,
     .count = count_listeners},
    {.what = "Listeners with SRV records on a node",
     .max = CONFIG_SRV_LISTENERS_MAX,
     .hint =
         "all Listeners are served, but the newest get no SRV record in Cluster.dns.zone",
     .is_per_region = true,
     .is_warning = true,
     .may_grow = may_add_srv,
     .count = count_srv_listeners},
    {.what = "DNS names in Services",
     .max = CONFIG_DNS_NAMES_MAX,
     .format_6_max = CONFIG_FORMAT_6_DNS_NAMES_MAX,
     .hint = "a name in spec.endpoints does not count",
     .may_grow = adds_dns_name,
     .count = count_dns_names},
    {.what = "Routes with anomaly detection",
     .max = CONFIG_ANOMALY_ROUTES_MAX,
     .format_6_max = CONFIG_FORMAT_6_ANOMALY_ROUTES,
     .hint = "set anomaly on single Routes instead of a Listener or the Cluster",
     .may_grow = may_watch_more,
     .count = count_anomaly_routes},
};

struct check {
    const struct catalog *after;
    const struct change *change;
    uint64_t format;
    struct diagnostics *diagnostics;
    struct catalog before; /* valid if `has_before` */
    bool has_before;
};

static bool rebuild_before(struct check *check)
{
    bool is_complete = true;

    if (check->has_before)
        return true;
    catalog_clone(check->after, &check->before);
    for (size_t i = 0; i < check->change->count; i++) {
        const struct change_item *item = &check->change->items[i];
        if (item->stored == NULL)
            catalog_delete(&check->before, item->kind, item->name);
        else if (item->action != CHANGE_UNCHANGED)
            is_complete &= catalog_put(&check->before, item->stored);
    }
    if (!is_complete)
        catalog_deinit(&check->before);
    check->has_before = is_complete;
    return is_complete;
}

static void report(struct check *check, const struct limit *limit,
                   const struct change_item *item, size_t count)
{
    const bool is_for_format = limit->max == 0 || count <= limit->max;
    char object[RESOURCE_KEY_MAX];

    snprintf(object, sizeof object, "%s/%.*s", kind_name(item->kind),
             SLICE_ARG(item->name));
    struct problem place = {.object = slice_from_string(object),
                            .item = item->place,
                            .is_warning = limit->is_warning || check->change->is_restore};
    if (is_for_format) {
        diagnostics_add(
            check->diagnostics, &place, "format",
            "%s: %zu %s exceed the limit of %zu before stored format %d: upgrade "
            "every node, then run gwctl cluster upgrade finalize",
            object, count, limit->what, limit->format_6_max, CONFIG_LIMITS_RAISED_FORMAT);
        return;
    }
    place.hint = slice_from_string(limit->hint);
    diagnostics_add(check->diagnostics, &place, "too_many",
                    "%s: %zu %s exceed the limit of %zu", object, count, limit->what,
                    limit->max);
}

/* Returns false if it reported a problem. */
static bool check_count(struct check *check, const struct limit *limit,
                        const struct change_item *item, size_t max, struct slice region)
{
    const size_t count = limit->count(check->after, region);

    if (count <= max)
        return true;
    const size_t before = count != COUNT_FAILED && rebuild_before(check)
                              ? limit->count(&check->before, region)
                              : COUNT_FAILED;
    if (before == COUNT_FAILED)
        diagnostics_add(check->diagnostics, &(struct problem){.item = item->place},
                        "no_memory", "count the %s: out of memory", limit->what);
    else if (count > before)
        report(check, limit, item, count);
    else
        return true;
    return false;
}

/* The last item that may raise the count is the one that the problem is reported at. */
static const struct change_item *find_growth(const struct check *check,
                                             const struct limit *limit)
{
    const struct change_item *changed = NULL;

    for (size_t i = check->change->count; i-- > 0;) {
        const struct change_item *item = &check->change->items[i];
        if (item->resource == NULL || item->action == CHANGE_UNCHANGED ||
            (changed != NULL && item->stored != NULL) ||
            !limit->may_grow(check->after, item))
            continue;
        if (item->stored == NULL)
            return item;
        changed = item;
    }
    return changed;
}

static void check_limit(struct check *check, const struct limit *limit)
{
    const size_t max =
        check->format < CONFIG_LIMITS_RAISED_FORMAT && limit->format_6_max > 0
            ? limit->format_6_max
            : limit->max;
    const struct change_item *item = max == 0 ? NULL : find_growth(check, limit);
    const struct resource *region;

    if (item == NULL || !check_count(check, limit, item, max, SLICE("")) ||
        !limit->is_per_region)
        return;
    catalog_each(check->after, KIND_REGION, region)
    {
        if (!check_count(check, limit, item, max, region->name))
            return;
    }
}

void config_limits_check(const struct catalog *after, const struct change *change,
                         uint64_t format, struct diagnostics *diagnostics)
{
    struct check check = {
        .after = after, .change = change, .format = format, .diagnostics = diagnostics};

    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++)
        check_limit(&check, &limits[i]);
    if (check.has_before)
        catalog_deinit(&check.before);
}

/* ---- stored objects over a limit ---- */

static int compare_age(const struct resource *a, const struct resource *b)
{
    if (a->create_revision != b->create_revision)
        return a->create_revision < b->create_revision ? -1 : 1;
    return slice_compare(a->name, b->name);
}

static int by_age(const void *a, const void *b)
{
    return compare_age(*(const struct resource *const *)a,
                       *(const struct resource *const *)b);
}

const struct resource *config_limits_first_excess(const struct catalog *catalog,
                                                  enum kind kind, size_t max)
{
    const size_t count = catalog_count(catalog, kind);
    const struct resource **sorted =
        count > max ? calloc(count, sizeof(const struct resource *)) : NULL;
    const struct resource *resource;
    size_t used = 0;

    if (sorted == NULL)
        return NULL;
    catalog_each(catalog, kind, resource) sorted[used++] = resource;
    qsort((void *)sorted, count, sizeof(const struct resource *), by_age);
    resource = sorted[max];
    free((void *)sorted);
    return resource;
}

bool config_limits_is_excess(const struct resource *resource,
                             const struct resource *first_excess)
{
    return first_excess != NULL && compare_age(resource, first_excess) >= 0;
}
