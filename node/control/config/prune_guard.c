#include "node/control/config/prune_guard.h"

#define OLD_GWCTL_FORMAT 6

static void note_newer_field(void *context, const char *path, uint64_t needed)
{
    bool *has_newer_field = context;

    (void)path;
    (void)needed;
    *has_newer_field = true;
}

/* Some values of these two fields need no newer format, but the fields are new. */
static bool has_new_forward_field(const struct resource *resource)
{
    const struct policy_spec *policy = resource->kind == KIND_POLICY ? resource->policy
                                       : resource->kind == KIND_ROUTE
                                           ? resource->route->own_policy
                                           : NULL;
    const struct auth_forward *forward =
        policy != NULL && policy->auth != NULL ? policy->auth->forward : NULL;

    return forward != NULL && (!forward->relay || forward->host >= 0);
}

static bool needs_newer_gwctl(const struct resource *resource)
{
    bool has_newer_field = false;

    schema_newer_fields(kind_schema(resource->kind), resource->spec, "spec",
                        OLD_GWCTL_FORMAT, note_newer_field, &has_newer_field);
    return has_newer_field || has_new_forward_field(resource);
}

enum result prune_guard_check(const struct change *change, const struct catalog *before,
                              struct error *err)
{
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        const struct resource *deleted =
            item->resource == NULL ? catalog_get(before, item->kind, item->name) : NULL;
        if (deleted != NULL && needs_newer_gwctl(deleted))
            return error_set(err, GW_CONFLICT,
                             "--prune would delete %s/%.*s, which has settings that this "
                             "gwctl does not know and may have omitted from its export; "
                             "next: export and apply with a gwctl as new as the nodes",
                             kind_name(item->kind), SLICE_ARG(item->name));
    }
    return GW_OK;
}
