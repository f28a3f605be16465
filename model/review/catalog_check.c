/* Checks the constraints that span several resources.
 *
 * References are resolved by binary search, and only for the objects of the change. The
 * referrers of a deleted object come from the catalog's index or, without one, from a
 * scan of all references. New Regions always need such a scan. See also route_clash.c
 * and route_passthrough.c. */
#include "model/review/catalog_check.h"

#include "model/catalog/change.h"
#include "model/formats/name_list.h"
#include "model/formats/time_zone.h"
#include "model/formats/units.h"
#include "model/review/review.h"
#include "model/review/route_clash.h"
#include "model/review/route_passthrough.h"

#include <stdio.h>
#include <stdlib.h>

struct check {
    const struct catalog *after;
    const struct change *change; /* NULL: everything is new */
    struct diagnostics *diagnostics;
    const struct resource *resource; /* whose references are walked */
    int32_t place;                   /* of `resource` if it is broken, else 0 */
    bool regions_only;
    bool deleted_only;
};

static struct problem place_of(const struct check *check, const struct resource *resource,
                               const char *path, char *object, size_t size)
{
    snprintf(object, size, "%s%s%.*s", kind_name(resource->kind),
             resource->name.size > 0 ? "/" : "", SLICE_ARG(resource->name));
    struct problem place = {
        .object = slice_from_string(object),
        .path = slice_from_string(path),
    };
    const struct change_item *item =
        check->change == NULL ? NULL
                              : change_given(check->change, resource->kind, resource->name);
    if (check->place > 0 && resource == check->resource)
        place.item = check->place;
    else if (item != NULL && item->resource != NULL)
        place.item = item->place;
    return place;
}

#define OBJECT_SIZE 96

static const char *nearest(const struct check *check, enum kind kind, struct slice name)
{
    const struct resource *resource, *best = NULL;
    size_t found = 3;
    if (check->diagnostics->errors > 100)
        return NULL; /* the search is linear, so skip it after many errors */
    catalog_each(check->after, kind, resource)
    {
        size_t distance = slice_distance(name, resource->name, 2);
        if (distance < found) {
            found = distance;
            best = resource;
        }
    }
    return best == NULL ? NULL : best->name.data; /* NUL-terminated in its arena */
}

static bool is_failed(const struct check *check, enum kind kind, struct slice name)
{
    char key[RESOURCE_KEY_MAX];
    return check->change != NULL && resource_key(kind, name, key) &&
           table_get(&check->change->failed, slice_from_string(key)) != NULL;
}

/* Whether this change deletes the object. The error is then reported on the deletion. */
static bool is_deleted(const struct check *check, enum kind kind, struct slice name)
{
    const struct change_item *item = change_find(check->change, kind, name);

    return item != NULL && item->resource == NULL;
}

/* Any region may be named while no Region exists. */
static bool is_free_region(const struct check *check, enum kind kind)
{
    return kind == KIND_REGION && catalog_count(check->after, KIND_REGION) == 0;
}

static void visit_reference(void *context, const char *path, const char *label,
                            enum kind kind, struct slice name)
{
    struct check *check = context;
    if ((check->regions_only && kind != KIND_REGION) || is_free_region(check, kind) ||
        catalog_get(check->after, kind, name) != NULL || is_failed(check, kind, name) ||
        (check->regions_only && is_deleted(check, kind, name)))
        return;
    char object[OBJECT_SIZE], hint[96];
    struct problem place = place_of(check, check->resource, path, object, sizeof object);
    if (check->deleted_only) {
        if (!is_deleted(check, kind, name))
            return; /* already missing before this change */
        place.item = 0;
        place.object = SLICE("");
        diagnostics_add(check->diagnostics, &place, "in_use",
                        "%s/%.*s cannot be deleted: %s refers to it (%s)", kind_name(kind),
                        SLICE_ARG(name), object, path);
        return;
    }
    const char *meant = nearest(check, kind, name);
    if (meant != NULL) {
        snprintf(hint, sizeof hint, "did you mean '%s'?", meant);
        place.hint = slice_from_string(hint);
    }
    if (label[0] != '\0')
        diagnostics_add(check->diagnostics, &place, "not_defined",
                        "%s %s: %s '%.*s' not defined", object, label, kind_key(kind),
                        SLICE_ARG(name));
    else
        diagnostics_add(check->diagnostics, &place, "not_defined",
                        "%s %s: %s '%.*s' not defined", object, path, kind_key(kind),
                        SLICE_ARG(name));
}

static void check_references(struct check *check, const struct resource *resource)
{
    check->resource = resource;
    schema_references(kind_schema(resource->kind), resource->spec, "spec", visit_reference,
                      check);
}

static bool is_in_change(const struct check *check, const struct resource *resource)
{
    return check->change == NULL ||
           change_given(check->change, resource->kind, resource->name) != NULL;
}

/* Checks the references of all objects that the change does not put. */
static void check_others(struct check *check, bool regions_only, bool deleted_only)
{
    const struct resource *resource;
    check->regions_only = regions_only;
    check->deleted_only = deleted_only;
    for (int kind = 0; kind < KIND_COUNT; kind++)
        catalog_each(check->after, kind, resource)
        {
            if (!is_in_change(check, resource))
                check_references(check, resource);
        }
    check->regions_only = check->deleted_only = false;
}

static int compare_resources(const void *a, const void *b)
{
    const struct resource *x = *(const struct resource *const *)a;
    const struct resource *y = *(const struct resource *const *)b;
    if (x->kind != y->kind)
        return x->kind < y->kind ? -1 : 1;
    return slice_compare(x->name, y->name);
}

/* Like check_others() for deletions, but finds the possible referrers in the index.
 * Reports in the same order. Returns false if out of memory. */
static bool check_referrers(struct check *check)
{
    struct arena arena;
    const struct resource *resource, **found = NULL;
    size_t count = 0, capacity = 0;
    bool ok = true;
    arena_init(&arena, 0, 0);
    for (size_t i = 0; i < check->change->count; i++) {
        const struct change_item *item = &check->change->items[i];
        if (item->resource != NULL)
            continue;
        uint64_t order = catalog_reference_order(item->kind, item->name);
        struct cow_set_cursor cursor = cow_set_seek(&check->after->referrers, order);
        while ((resource = cow_set_next_of(&cursor, order)) != NULL) {
            const struct resource **place =
                is_in_change(check, resource)
                    ? NULL
                    : arena_grow(&arena, (void **)&found, &count, &capacity,
                                 sizeof(const struct resource *));
            if (place != NULL)
                *place = resource;
            else
                ok &= is_in_change(check, resource);
        }
    }
    if (count > 1)
        qsort(found, count, sizeof(const struct resource *), compare_resources);
    check->deleted_only = true;
    for (size_t i = 0; i < count; i++)
        if (i == 0 || found[i] != found[i - 1])
            check_references(check, found[i]);
    check->deleted_only = false;
    arena_deinit(&arena);
    return ok;
}

/* Whether a list item's region may be missing only because it failed to decode. */
static bool is_told(const struct check *check, const struct resource *resource,
                    const char *path)
{
    char region[80];
    struct slice item = slice_from_string(path);
    snprintf(region, sizeof region, "%s.region", path);
    for (size_t i = 0; resource->is_broken && i < check->diagnostics->count; i++) {
        const struct problem *problem = &check->diagnostics->items[i];
        if (!problem->is_warning && problem->item == check->place &&
            (slice_equal(problem->path, slice_from_string(region)) ||
             (slice_equal(problem->path, item) &&
              slice_equal(problem->code, SLICE("bad_type")))))
            return true;
    }
    return false;
}

/* `list` is the field ("endpoints"), and `word` names one item in the message
 * ("endpoint"). */
static void check_region_given(struct check *check, const struct resource *resource,
                               const char *list, const char *word, size_t place_in_list,
                               struct slice name, struct slice region)
{
    char object[OBJECT_SIZE], path[64];

    snprintf(path, sizeof path, "spec.%s[%zu]", list, place_in_list);
    if (region.size > 0 || is_told(check, resource, path))
        return;
    struct problem place = place_of(check, resource, path, object, sizeof object);
    diagnostics_add(check->diagnostics, &place, "required",
                    "%s %s %.*s: region is required, since %zu Regions exist", object, word,
                    SLICE_ARG(name), catalog_count(check->after, KIND_REGION));
}

static void check_endpoint_regions(struct check *check, const struct resource *resource)
{
    const struct service_spec *service = resource->service;

    if (catalog_count(check->after, KIND_REGION) < 2)
        return;
    for (size_t i = 0; i < service->endpoints.count; i++) {
        const struct endpoint_spec *endpoint = &service->endpoints.items[i];
        check_region_given(check, resource, "endpoints", "endpoint", i, endpoint->name,
                           endpoint->region);
    }
    for (size_t i = 0; i < service->dns.count; i++) {
        const struct service_dns *dns = &service->dns.items[i];
        check_region_given(check, resource, "dns", "dns", i, dns->name, dns->region);
    }
}

static void check_cluster(struct check *check)
{
    const struct resource *resource, *other = NULL;
    char object[OBJECT_SIZE];
    if (catalog_count(check->after, KIND_CLUSTER) < 2)
        return;
    catalog_each(check->after, KIND_CLUSTER, resource)
    {
        if (check->change == NULL || !is_in_change(check, resource))
            other = resource;
    }
    catalog_each(check->after, KIND_CLUSTER, resource)
    {
        if (resource == other || !is_in_change(check, resource))
            continue;
        struct problem place =
            place_of(check, resource, "metadata.name", object, sizeof object);
        if (other != NULL)
            diagnostics_add(check->diagnostics, &place, "other_cluster",
                            "%s: this cluster is named '%.*s', so a file for another "
                            "cluster cannot be applied",
                            object, SLICE_ARG(other->name));
        else
            diagnostics_add(check->diagnostics, &place, "other_cluster",
                            "%s: there may be only one Cluster", object);
    }
}

static bool binds_clash(const struct listener_spec *a, const struct listener_spec *b)
{
    struct slice a_host, b_host;
    uint16_t a_port, b_port;
    if (!host_port_parse(a->bind, true, &a_host, &a_port) ||
        !host_port_parse(b->bind, true, &b_host, &b_port) || a_port != b_port)
        return false;
    bool a_any = a_host.size == 0 || slice_equal(a_host, SLICE("0.0.0.0")) ||
                 slice_equal(a_host, SLICE("::"));
    bool b_any = b_host.size == 0 || slice_equal(b_host, SLICE("0.0.0.0")) ||
                 slice_equal(b_host, SLICE("::"));
    return (a_any || b_any || slice_equal_nocase(a_host, b_host)) &&
           (a->regions.count == 0 || b->regions.count == 0 ||
            NAME_LIST_HAS_ANY(a->regions, b->regions));
}

/* Compares a Listener of the change with the others. A clash between two Listeners of the
 * change is reported at the later one. */
static void check_bind(struct check *check, const struct resource *listener)
{
    const struct resource *other;
    char object[OBJECT_SIZE];
    bool is_later = false;

    catalog_each(check->after, KIND_LISTENER, other)
    {
        is_later |= other == listener;
        if (other == listener || other->has_holes ||
            (is_later && is_in_change(check, other)) ||
            !binds_clash(other->listener, listener->listener))
            continue;
        struct problem place =
            place_of(check, listener, "spec.bind", object, sizeof object);
        diagnostics_add(check->diagnostics, &place, "bind_clash",
                        "%s spec.bind: '%.*s' clashes with Listener/%.*s ('%.*s')", object,
                        SLICE_ARG(listener->listener->bind), SLICE_ARG(other->name),
                        SLICE_ARG(other->listener->bind));
    }
}

static void check_binds(struct check *check)
{
    const struct resource *listener;

    catalog_each(check->after, KIND_LISTENER, listener)
    {
        /* The address of a broken one is not known. */
        if (!listener->has_holes && is_in_change(check, listener))
            check_bind(check, listener);
    }
}

static void check_redirect_targets(struct check *check)
{
    const struct resource *resource;
    char object[OBJECT_SIZE];

    catalog_each(check->after, KIND_LISTENER, resource)
    {
        for (size_t i = 0; i < resource->listener->https_redirects.count; i++) {
            const struct resource *target =
                catalog_get(check->after, KIND_LISTENER,
                            resource->listener->https_redirects.items[i].listener);
            if (target == NULL || target->has_holes || target->listener->tls != NULL ||
                target->listener->mode != LISTENER_HTTP)
                continue;
            struct problem place =
                place_of(check, resource, "spec.httpsRedirects", object, sizeof object);
            diagnostics_add(check->diagnostics, &place, "not_allowed",
                            "%s spec.httpsRedirects: the target Listener '%.*s' has no tls",
                            object, SLICE_ARG(target->name));
        }
    }
}

static void check_members(struct check *check, const struct member_region *members,
                          size_t count)
{
    if (catalog_count(check->after, KIND_REGION) == 0)
        return;
    struct problem place = {.line = 0};
    char object[OBJECT_SIZE] = "";
    for (size_t i = 0; check->change != NULL && i < check->change->count; i++)
        if (check->change->items[i].kind == KIND_REGION &&
            check->change->items[i].resource != NULL) {
            place = place_of(check, check->change->items[i].resource, "", object,
                             sizeof object);
            break;
        }
    for (size_t i = 0; check->change != NULL && i < check->change->broken_count; i++)
        if (check->change->broken[i].kind == KIND_REGION && place.item == 0)
            place.item = check->change->broken[i].place;
    for (size_t i = 0; i < count; i++)
        if (members[i].region.size > 0 &&
            catalog_get(check->after, KIND_REGION, members[i].region) == NULL &&
            !is_failed(check, KIND_REGION, members[i].region))
            diagnostics_add(check->diagnostics, &place, "member_region",
                            "no Region defines region '%.*s' of node '%.*s'",
                            SLICE_ARG(members[i].region), SLICE_ARG(members[i].node));
}

static void check_quota_shares(struct check *check)
{
    const struct resource *resource;
    struct problem place = {.line = 0};
    char object[OBJECT_SIZE];
    uint64_t sum = 0;

    catalog_each(check->after, KIND_REGION, resource)
    {
        if (resource->region->quota_share == GW_ABSENT_SHARE)
            continue;
        sum += resource->region->quota_share;
        if (place.line == 0)
            place = place_of(check, resource, "spec.quotaShare", object, sizeof object);
    }
    if (sum > 10000)
        diagnostics_add(check->diagnostics, &place, "out_of_range",
                        "the quotaShare of all Regions adds up to %g%%, which is more than "
                        "the whole limit",
                        (double)sum / 100);
}

/* A machine without tzdata leaves the check to the node, which must have it. */
static void check_time_zone(struct check *check, const struct resource *consumer,
                            bool is_node)
{
    const struct consumer_quota *quota = consumer->consumer->quota;
    const struct time_zone *zone;
    struct error err = ERROR_NONE;
    char object[OBJECT_SIZE];
    struct arena arena;

    if (quota == NULL)
        return;
    arena_init(&arena, 8192, 1u << 20);
    if (time_zone_load(&arena, quota->time_zone, &zone, &err) != GW_OK &&
        (is_node || err.code == GW_NOT_FOUND)) {
        const struct problem place =
            place_of(check, consumer, "spec.quota.timeZone", object, sizeof object);
        diagnostics_add(check->diagnostics, &place, "bad_value", "%s", err.text);
    }
    arena_deinit(&arena);
}

static void refuse_auto_failover(struct check *check)
{
    const struct resource *resource;
    char object[OBJECT_SIZE];

    catalog_each(check->after, KIND_CLUSTER, resource)
    {
        if (resource->cluster->failover.mode != FAILOVER_AUTO)
            continue;
        struct problem place =
            place_of(check, resource, "spec.failover.mode", object, sizeof object);
        diagnostics_add(check->diagnostics, &place, "no_witness",
                        "%s: failover.mode 'auto' is unsafe with voters in two regions; "
                        "join a witness at a third site first",
                        object);
    }
}

struct touched {
    bool kinds[KIND_COUNT];
    bool deleted;
    bool put_region; /* once a Region exists, only defined ones may be named */
};

bool catalog_check(const struct catalog *after, const struct change *change,
                   const struct member_region *members, size_t member_count,
                   struct diagnostics *diagnostics)
{
    size_t errors = diagnostics->errors;
    struct check check = {.after = after, .change = change, .diagnostics = diagnostics};
    struct touched touched = {.deleted = false};
    size_t broken = change == NULL ? 0 : change->broken_count;
    struct catalog scratch = {.revision = 0};
    const struct resource *resource;
    if (broken > 0) {
        if (!catalog_with_broken(after, change, &scratch)) {
            diagnostics_add(diagnostics, NULL, "no_memory", "out of memory");
            return false;
        }
        check.after = after = &scratch;
    }
    for (size_t i = 0; change != NULL && i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        touched.kinds[item->kind] = true;
        if (item->resource == NULL) {
            touched.deleted = true;
            continue;
        }
        touched.put_region |= item->kind == KIND_REGION;
        check_references(&check, item->resource);
        if (item->kind == KIND_SERVICE)
            check_endpoint_regions(&check, item->resource);
        if (item->kind == KIND_CONSUMER)
            check_time_zone(&check, item->resource, members != NULL);
    }
    for (size_t i = 0; i < broken; i++) {
        const struct change_item *item = &change->broken[i];
        touched.kinds[item->kind] = true;
        touched.put_region |= item->kind == KIND_REGION;
        check.place = item->place;
        check_references(&check, item->resource);
        if (item->kind == KIND_SERVICE)
            check_endpoint_regions(&check, item->resource);
    }
    check.place = 0;
    for (int kind = 0; change == NULL && kind < KIND_COUNT; kind++) {
        touched.kinds[kind] = true;
        catalog_each(after, kind, resource)
        {
            check_references(&check, resource);
            if (kind == KIND_SERVICE)
                check_endpoint_regions(&check, resource);
        }
    }
    if (change != NULL && touched.deleted) {
        if (!after->is_indexed)
            check_others(&check, false, true);
        else if (!check_referrers(&check))
            diagnostics_add(diagnostics, NULL, "no_memory", "out of memory");
    }
    if (change != NULL && touched.kinds[KIND_REGION]) {
        if (touched.put_region)
            check_others(&check, true, false);
        catalog_each(after, KIND_SERVICE, resource)
        {
            if (!is_in_change(&check, resource))
                check_endpoint_regions(&check, resource);
        }
    }
    if (touched.kinds[KIND_REGION])
        check_members(&check, members, members == NULL ? 0 : member_count);
    if (touched.kinds[KIND_REGION])
        check_quota_shares(&check);
    if (touched.kinds[KIND_CLUSTER])
        check_cluster(&check);
    if (touched.kinds[KIND_CLUSTER] && members != NULL &&
        catalog_lacks_witness(members, member_count))
        refuse_auto_failover(&check);
    if (touched.kinds[KIND_LISTENER]) {
        check_binds(&check);
        check_redirect_targets(&check);
    }
    if (touched.kinds[KIND_ROUTE])
        route_clash_check(after, change, diagnostics);
    if (touched.kinds[KIND_ROUTE] || touched.kinds[KIND_LISTENER])
        route_passthrough_check(after, change, diagnostics);
    if (change != NULL)
        review_change(after, change, diagnostics);
    catalog_deinit(&scratch);
    return broken == 0 && diagnostics->errors == errors;
}
