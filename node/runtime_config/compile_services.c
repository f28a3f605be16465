/* Decides which Services a compile rebuilds. compile_service.c builds each of them.
 *
 * compile_services() finds the Services whose resource, DNS results or TLS context changed,
 * and gives new ones a handle. Routes and Listeners then adjust their uses. Last,
 * compile_services_finish() visits the records that any of this touched. A change of the
 * Cluster, of a Region or of the node's location rebuilds all Services, but keeps their
 * handles. */
#include "node/runtime_config/runtime_config_internal.h"

#include "node/runtime_config/service_groups.h"

#include <assert.h>
#include <stdlib.h>

/* The other groups are "cookie NAME" and the keys of discovered.h. */
#define TLS_GROUP SLICE("tls")

/* What is known about a Service's name. It may change only during the compile that created
 * it, which lists it in `touched_services`. */
struct service_record {
    struct cow_item item;
    const struct service_handle *handle; /* shares; NULL: the Service is not defined */
    uint32_t uses[SERVICE_USE_COUNT];
    bool must_rebuild;
    char name[];
};

/* ---- records ---- */

static struct service_record *record_of(struct cow_item *item)
{
    return item == NULL ? NULL : container_of(item, struct service_record, item);
}

static const struct service_record *find_record(const struct compile *compile,
                                                struct slice name)
{
    return record_of(cow_map_get(&compile->runtime->services.records, name));
}

static void record_free(struct cow_item *item)
{
    service_handle_unref(record_of(item)->handle);
    free(record_of(item));
}

/* Returns this compile's own copy of a record, or NULL if out of memory. */
static struct service_record *touch(struct compile *compile, struct slice name)
{
    struct service_record *record =
        record_of(cow_map_get(&compile->touched_services, name));

    if (record != NULL)
        return record;
    const struct service_record *before = find_record(compile, name);
    record = calloc(1, sizeof *record + name.size);
    if (record == NULL)
        return NULL;
    memcpy(record->name, name.data, name.size);
    cow_item_init(&record->item, slice_of(record->name, name.size), record_free);
    if (before != NULL) {
        record->handle = service_handle_ref(before->handle);
        memcpy(record->uses, before->uses, sizeof record->uses);
    }
    const bool is_stored =
        cow_map_put(&compile->runtime->services.records, &record->item) &&
        cow_map_put(&compile->touched_services, &record->item);
    cow_item_unref(&record->item);
    return is_stored ? record : NULL;
}

static bool touch_member(void *context, struct cow_item *member)
{
    return touch(context, member->key) != NULL;
}

static bool mark_changed(void *context, struct cow_item *member)
{
    struct service_record *record = touch(context, member->key);

    if (record != NULL)
        record->must_rebuild = true;
    return record != NULL;
}

const struct service_handle *compile_service_handle(const struct compile *compile,
                                                    struct slice name)
{
    const struct service_record *record = find_record(compile, name);

    return record == NULL ? NULL : record->handle;
}

bool compile_service_use(struct compile *compile, struct slice name, enum service_use use,
                         int change)
{
    struct service_record *record = touch(compile, name);

    if (record == NULL)
        return false;
    assert(change > 0 || record->uses[use] > 0);
    record->uses[use] += (uint32_t)change;
    return true;
}

uint32_t compile_service_route_count(const struct compile *compile, struct slice name)
{
    const struct service_record *record = find_record(compile, name);

    return record == NULL ? 0 : record->uses[SERVICE_USE_ROUTE];
}

/* ---- groups ---- */

static struct service_spec effective_spec(const struct catalog *catalog,
                                          const struct resource *resource)
{
    const struct cluster_spec *cluster = catalog_cluster(catalog);

    return service_effective(resource->service,
                             cluster == NULL ? NULL : &cluster->defaults.service);
}

static struct slice cookie_group(struct compile *compile, const struct service_spec *spec)
{
    return arena_printf(&compile->scratch, "cookie %.*s", SLICE_ARG(spec->sticky->cookie));
}

static bool has_cookie(const struct service_spec *spec)
{
    return spec->sticky != NULL && spec->sticky->cookie.size > 0;
}

static bool set_member(struct compile *compile, struct slice key,
                       struct service_record *record, bool is_member)
{
    struct cow_map *groups = &compile->runtime->services.groups;

    return key.data != NULL &&
           (is_member ? service_groups_add(groups, key, &record->item)
                      : service_groups_remove(groups, key, record->item.key));
}

static bool set_memberships(struct compile *compile, const struct service_spec *spec,
                            struct service_record *record, bool is_member)
{
    char text[DISCOVERED_KEY_SIZE];

    for (size_t i = 0; i < spec->dns.count; i++) {
        const struct service_dns *dns = &spec->dns.items[i];
        if (!set_member(compile, discovered_key(text, dns->name, dns->type == DNS_SRV),
                        record, is_member))
            return false;
    }
    if ((spec->tls != NULL || spec->health.type == HEALTH_HTTPS) &&
        !set_member(compile, TLS_GROUP, record, is_member))
        return false;
    if (!has_cookie(spec))
        return true;
    const struct slice key = cookie_group(compile, spec);
    if (!set_member(compile, key, record, is_member))
        return false;
    /* A Service renames its cookie when a second one begins or ceases to use the name. */
    const struct cow_map *members =
        service_groups_get(&compile->runtime->services.groups, key);
    return members->count > 2 || cow_map_each(members, touch_member, compile);
}

/* ---- what changed ---- */

static bool is_unchanged(void *context, const struct resource *before,
                         const struct resource *after)
{
    (void)context;
    return before == after;
}

static bool has_same_surroundings(const struct compile *compile)
{
    const struct runtime_config *previous = compile->previous, *runtime = compile->runtime;

    return previous->health_state == runtime->health_state &&
           previous->tls == runtime->tls &&
           slice_equal(previous->node_region, runtime->node_region) &&
           slice_equal(previous->node_zone, runtime->node_zone) &&
           catalog_diff(&previous->catalog, compile->catalog, KIND_CLUSTER, is_unchanged,
                        NULL) &&
           catalog_diff(&previous->catalog, compile->catalog, KIND_REGION, is_unchanged,
                        NULL);
}

/* The record holds the number until the Service is built. */
static bool create_handle(struct compile *compile, struct service_record *record)
{
    struct cow_array *by_number = &compile->runtime->services.by_number;
    const uint32_t number = cow_array_free_number(by_number);

    record->handle = service_handle_new(record->item.key, number);
    return record->handle != NULL && cow_array_set(by_number, number, &record->item);
}

static bool delete_service(struct compile *compile, struct service_record *record)
{
    struct service_set *set = &compile->runtime->services;
    const uint32_t number = record->handle->number;

    service_handle_unref(record->handle);
    record->handle = NULL;
    return cow_array_set(&set->by_number, number, NULL) &&
           cow_map_remove(&set->by_name, record->item.key);
}

static bool follow_resource(void *context, const struct resource *before,
                            const struct resource *after)
{
    struct compile *compile = context;
    struct service_record *record = touch(compile, (after == NULL ? before : after)->name);

    arena_reset(&compile->scratch);
    if (record == NULL)
        return false;
    if (before != NULL) {
        const struct service_spec spec =
            effective_spec(&compile->previous->catalog, before);
        if (!set_memberships(compile, &spec, record, false))
            return false;
    }
    if (after == NULL)
        return delete_service(compile, record);
    const struct service_spec spec = effective_spec(compile->catalog, after);
    record->must_rebuild = true;
    return (record->handle != NULL || create_handle(compile, record)) &&
           set_memberships(compile, &spec, record, true);
}

static bool follow_resources(struct compile *compile)
{
    const struct catalog *before =
        compile->previous == NULL ? NULL : &compile->previous->catalog;

    if (!catalog_diff(before, compile->catalog, KIND_SERVICE, follow_resource, compile))
        return false;
    if (before == NULL || has_same_surroundings(compile))
        return true;
    /* The Cluster's defaults may have moved any Service to other groups. */
    cow_map_deinit(&compile->runtime->services.groups);
    return catalog_diff(NULL, compile->catalog, KIND_SERVICE, follow_resource, compile);
}

static bool follow_name(void *context, struct cow_item *before, struct cow_item *after)
{
    struct compile *compile = context;
    const struct slice key = (after == NULL ? before : after)->key;

    return discovered_items_equal(before, after) ||
           cow_map_each(service_groups_get(&compile->runtime->services.groups, key),
                        mark_changed, compile);
}

static bool follow_dns(struct compile *compile)
{
    const struct cow_map none = {0};
    const struct discovered *discovered = compile->options->discovered;
    const struct cow_map *names = discovered == NULL ? &none : &discovered->names;
    struct cow_map *known = &compile->runtime->services.discovered;

    if (!cow_map_diff(known, names, follow_name, compile))
        return false;
    cow_map_deinit(known);
    cow_map_share(names, known);
    return true;
}

/* Certificates, keys and files may have changed. The hook knows, and then returns another
 * context. If it fails, the rebuild reports why. */
static bool refresh_tls(void *context, struct cow_item *member)
{
    struct compile *compile = context;
    const struct compile_tls *tls = compile->options->tls;
    const struct resource *resource =
        catalog_get(compile->catalog, KIND_SERVICE, member->key);
    const struct service_spec spec = effective_spec(compile->catalog, resource);
    const struct service_record *record =
        record_of(cow_map_get(&compile->touched_services, member->key));
    struct tls_upstream *dial = NULL;
    struct error err = ERROR_NONE;

    if (tls == NULL && spec.tls != NULL) {
        compile->subject =
            arena_printf(&compile->scratch, "Service/%.*s", SLICE_ARG(resource->name));
        compile_warn(
            compile,
            "tls: TLS is not available, so upstream connections are not encrypted");
    }
    if (tls == NULL || (record != NULL && record->must_rebuild))
        return true;
    const struct target_service *built =
        runtime_config_service(compile->runtime, member->key);
    const bool is_current =
        compile_service_tls(compile, resource, &spec, &dial, &err) == GW_OK &&
        dial == (spec.tls != NULL ? built->tls : built->check_tls);
    tls->undial(dial);
    return is_current || mark_changed(compile, member);
}

static bool is_tls_unchanged(const struct compile *compile)
{
    const struct compile_tls *tls = compile->options->tls;

    return tls != NULL && tls->dial_version != NULL && compile->previous != NULL &&
           compile->previous->dial_version == compile->runtime->dial_version;
}

enum result compile_services(struct compile *compile, struct error *err)
{
    struct service_set *set = &compile->runtime->services;

    if (compile->previous != NULL)
        service_set_share(&compile->previous->services, set);
    return follow_resources(compile) && follow_dns(compile) &&
                   (is_tls_unchanged(compile) ||
                    cow_map_each(service_groups_get(&set->groups, TLS_GROUP), refresh_tls,
                                 compile))
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "compile services");
}

/* ---- building ---- */

struct finish {
    struct compile *compile;
    struct error *err;
    enum result result;
};

static enum result finish_undefined(struct compile *compile,
                                    const struct service_record *record, struct error *err)
{
    const struct slice name = record->item.key;

    if (record->uses[SERVICE_USE_ROUTE] > 0 || record->uses[SERVICE_USE_SECONDARY] > 0)
        return error_set(err, GW_INVALID, "service '%.*s' is not defined", SLICE_ARG(name));
    return record->uses[SERVICE_USE_AUTH] > 0 ||
                   cow_map_remove(&compile->runtime->services.records, name)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "compile services");
}

static enum result finish_defined(struct compile *compile,
                                  const struct service_record *record, struct error *err)
{
    struct service_set *set = &compile->runtime->services;
    const struct slice name = record->item.key;
    const struct resource *resource = catalog_get(compile->catalog, KIND_SERVICE, name);
    const struct service_spec spec = effective_spec(compile->catalog, resource);
    const struct slice cookie =
        has_cookie(&spec) ? cookie_group(compile, &spec) : SLICE("");
    const uint32_t route_count = record->uses[SERVICE_USE_ROUTE];
    const struct service_context context = {
        .route_count = (uint8_t)(route_count > 2 ? 2 : route_count),
        .is_auth_service = record->uses[SERVICE_USE_AUTH] > 0,
        .is_secondary = record->uses[SERVICE_USE_SECONDARY] > 0,
        .shares_cookie =
            cookie.size > 0 && service_groups_get(&set->groups, cookie)->count > 1};
    struct compiled_service *service =
        compiled_service_of(cow_map_get(&set->by_name, name));

    if (cookie.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile services");
    if (!record->must_rebuild && memcmp(&service->context, &context, sizeof context) == 0)
        return GW_OK;
    if (compile_service(compile, resource, &spec, record->handle, context, &service, err) !=
        GW_OK)
        return error_wrap(err, "Service/%.*s", SLICE_ARG(name));
    const bool is_stored =
        cow_map_put(&set->by_name, &service->item) &&
        cow_array_set(&set->by_number, record->handle->number, &service->item);
    cow_item_unref(&service->item);
    return is_stored ? GW_OK : error_set(err, GW_NO_MEMORY, "compile services");
}

static bool finish_record(void *context, struct cow_item *item)
{
    struct finish *finish = context;
    const struct service_record *record = record_of(item);

    arena_reset(&finish->compile->scratch);
    finish->result = record->handle == NULL
                         ? finish_undefined(finish->compile, record, finish->err)
                         : finish_defined(finish->compile, record, finish->err);
    return finish->result == GW_OK;
}

enum result compile_services_finish(struct compile *compile, struct error *err)
{
    struct finish finish = {compile, err, GW_OK};

    compile->subject = SLICE("Cluster");
    cow_map_each(&compile->touched_services, finish_record, &finish);
    return finish.result;
}
