/* The catalog's indexes, which spare the validation of a change a scan of all
 * resources.
 *
 * All are keyed by hash, so every lookup must also compare the items. A collision then
 * costs only time. */
#include "model/catalog/catalog.h"

#include "base/hash.h"
#include "model/catalog/route_key.h"

uint64_t catalog_reference_order(enum kind kind, struct slice name)
{
    return hash_stable_seeded(name, (uint64_t)kind + 1);
}

bool catalog_sends_secret(const struct policy_spec *policy)
{
    if (policy->headers == NULL)
        return false;
    const struct header_changes *request = &policy->headers->request;
    for (size_t i = 0; i < request->replace.count; i++)
        if (request->replace.items[i].secret != NULL)
            return true;
    for (size_t i = 0; i < request->add.count; i++)
        if (request->add.items[i].secret != NULL)
            return true;
    return false;
}

struct visit {
    struct cow_set *cow_set;
    const struct resource *resource;
    bool is_removal, failed;
};

static void change_item(void *context, uint64_t order)
{
    struct visit *visit = context;
    const struct resource *resource = visit->resource;
    bool found;

    if (visit->is_removal)
        visit->failed |=
            !cow_set_remove(visit->cow_set, order, resource->kind, resource->name, &found);
    else
        visit->failed |= !cow_set_put(visit->cow_set, order, resource);
}

static void visit_reference(void *context, const char *path, const char *label,
                            enum kind kind, struct slice name)
{
    (void)path;
    (void)label;
    change_item(context, catalog_reference_order(kind, name));
}

static bool change_index(struct catalog *catalog, const struct resource *resource,
                         bool is_removal)
{
    struct visit visit = {.resource = resource, .is_removal = is_removal};

    visit.cow_set = &catalog->referrers;
    schema_references(kind_schema(resource->kind), resource->spec, "", visit_reference,
                      &visit);
    const struct policy_spec *policy = resource_policy(resource);
    if (policy != NULL && policy->rate_limit != NULL &&
        policy->rate_limit->key == KEY_CONSUMER)
        change_item(&visit, CATALOG_ORDER_CONSUMER_LIMITS);
    if (policy != NULL && catalog_sends_secret(policy))
        change_item(&visit, CATALOG_ORDER_SECRET_HEADERS);
    /* The match of a Route with missing values is unknown. */
    if (resource->kind != KIND_ROUTE || resource->has_holes)
        return !visit.failed;
    struct visit subtrees = visit;
    subtrees.cow_set = &catalog->subtrees;
    visit.cow_set = &catalog->matches;
    return route_key_orders(resource, change_item, &visit, &subtrees) && !visit.failed &&
           !subtrees.failed;
}

bool catalog_index_put(struct catalog *catalog, const struct resource *resource)
{
    return change_index(catalog, resource, false);
}

bool catalog_index_remove(struct catalog *catalog, const struct resource *resource)
{
    return change_index(catalog, resource, true);
}
