/* Reads of resources through the admin API. A single object is serialized on the loop. A
 * list may have ten thousand objects, so it is serialized on the thread pool from an
 * immutable catalog version. */
#include "model/catalog/effective.h"
#include "model/catalog/resource_emit.h"
#include "model/catalog/selector.h"
#include "node/control/config/config_api_types.h"
#include "node/control/config/rewind.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"

#include <stdio.h>
#include <stdlib.h>

#define LIST_LIMIT_MAX 100000

static bool kind_of(struct request *request)
{
    request->kind = kind_by_name(request->parts[2]);
    if (request->kind != KIND_NONE)
        return true;
    const char *nearest = kind_suggest(request->parts[2]);
    request_fail(request, GW_NOT_FOUND, "there is no kind '%.*s'%s%s%s",
                 SLICE_ARG(request->parts[2]), nearest == NULL ? "" : " (did you mean '",
                 nearest == NULL ? "" : nearest, nearest == NULL ? "" : "'?)");
    return false;
}

static enum resource_view view_of(struct request *request)
{
    if (request_flag(request, "export"))
        return RESOURCE_EXPORT;
    return request_flag(request, "effective") ? RESOURCE_EFFECTIVE : RESOURCE_GET;
}

static bool is_on_listener(const struct route_spec *route, const struct resource *listener)
{
    for (size_t i = 0; i < route->match.listeners.count; i++)
        if (slice_equal(route->match.listeners.items[i], listener->name))
            return true;
    return route->match.listeners.count == 0 && listener->listener->mode != LISTENER_TCP;
}

/* The policy in force depends on the Listener. It goes under `status`, which `apply`
 * ignores: as part of the spec, the defaults would become settings. */
static void emit_route_status(struct json_writer *writer, struct buffer *out,
                              const struct catalog *catalog, const struct resource *route)
{
    const struct resource *listener;
    struct effective effective;
    struct arena arena;

    arena_init(&arena, 0, 0);
    json_write_key(writer, "status");
    json_write_object(writer);
    json_write_key(writer, "policyByListener");
    json_write_object(writer);
    catalog_each(catalog, KIND_LISTENER, listener)
    {
        if (!is_on_listener(route->route, listener))
            continue;
        if (!effective_policy(&arena, catalog, listener, route, &effective)) {
            out->failed = true;
            break;
        }
        json_write_key_slice(writer, listener->name);
        effective_emit(writer, &effective);
    }
    json_write_object_end(writer);
    json_write_object_end(writer);
    arena_deinit(&arena);
}

/* Writes the response to a request for one object. */
static void write_resource(struct request *request, const struct catalog *catalog,
                           const struct resource *resource, enum resource_view view)
{
    struct json_writer writer;

    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    resource_emit_members(&writer, resource, view);
    if (view == RESOURCE_EFFECTIVE && resource->kind == KIND_ROUTE)
        emit_route_status(&writer, &request->out, catalog, resource);
    json_write_object_end(&writer);
    snprintf(request->etag, sizeof request->etag, "%llu",
             (unsigned long long)resource->mod_revision);
}

/* ---- lists ---- */

struct listing {
    struct job job;
    struct request *request;
    struct catalog_version *catalog_version;
    enum resource_view view;
    enum kind after_kind; /* continue after this object */
    struct slice after;
    uint64_t limit;
    bool has_limit;
    uint64_t max_bytes; /* the page ends with the object that reaches it; 0: none */
    bool has_revision;  /* read a past revision */
    uint64_t revision;
    bool is_one; /* not a list */
    struct error err;
};

/* The first object of `kind` that may follow the previous page. */
static struct cow_set_cursor page_start(const struct listing *listing, enum kind kind)
{
    const struct cow_set *cow_set = &listing->catalog_version->catalog.by_kind[kind];

    if (listing->after.size != 0 && kind == listing->after_kind)
        return cow_set_seek(cow_set, cow_set_name_order(listing->after));
    return cow_set_first(cow_set);
}

static bool is_page_full(const struct listing *listing, uint64_t count)
{
    return (listing->has_limit && count == listing->limit) ||
           (listing->max_bytes != 0 && count > 0 &&
            listing->request->out.size >= listing->max_bytes);
}

/* Pool. "all" lists every kind. */
static void write_list(struct listing *listing)
{
    struct request *request = listing->request;
    struct slice last = {0};
    uint64_t count = 0;
    bool more = false;
    struct json_writer writer;

    request_begin(request, &writer, listing->catalog_version->catalog.revision);
    json_write_key(&writer, "items");
    json_write_array(&writer);
    for (enum kind kind = listing->after_kind; kind < KIND_COUNT && !more; kind++) {
        struct cow_set_cursor cursor = page_start(listing, kind);
        const struct resource *resource;
        if (request->kind != KIND_NONE && request->kind != kind)
            continue;
        while ((resource = cow_set_next(&cursor)) != NULL) {
            if (kind == listing->after_kind &&
                slice_compare(resource->name, listing->after) <= 0)
                continue;
            if (request->selector.size != 0 &&
                !selector_matches(request->selector, resource))
                continue;
            more = is_page_full(listing, count);
            if (more)
                break;
            count++;
            last = resource->key;
            resource_emit(&writer, resource, listing->view);
        }
    }
    json_write_array_end(&writer);
    if (listing->has_limit || listing->max_bytes != 0) {
        json_write_key(&writer, "continue");
        if (more)
            json_write_string(&writer, last);
        else
            json_write_null(&writer);
    }
    json_write_object_end(&writer);
}

static void write_one(struct listing *listing)
{
    struct request *request = listing->request;
    const struct resource *resource =
        catalog_get(&listing->catalog_version->catalog, request->kind, request->parts[3]);

    if (resource == NULL) {
        error_set(&listing->err, GW_NOT_FOUND, "%s/%.*s did not exist at revision %llu",
                  kind_name(request->kind), SLICE_ARG(request->parts[3]),
                  (unsigned long long)listing->revision);
        return;
    }
    write_resource(request, &listing->catalog_version->catalog, resource, listing->view);
}

static void list_run(struct job *job)
{
    struct listing *listing = job->owner;

    if (listing->has_revision) {
        struct catalog_version *earlier =
            rewind_catalog_version(listing->request->control->env, listing->catalog_version,
                                   listing->revision, &listing->err);
        if (earlier == NULL)
            return;
        catalog_version_unref(listing->catalog_version);
        listing->catalog_version = earlier;
    }
    if (listing->is_one)
        write_one(listing);
    else
        write_list(listing);
}

static void list_done(struct job *job)
{
    struct listing *listing = job->owner;
    struct request *request = listing->request;
    struct error err = listing->err;

    request->revision = listing->catalog_version->catalog.revision;
    catalog_version_unref(listing->catalog_version);
    free(listing);
    if (err.code != GW_OK)
        request_fail_error(request, &err);
    else if (request->out.failed)
        request_fail(request, GW_NO_MEMORY, "write the list");
    else
        request_reply(request, 200, buffer_slice(&request->out));
}

static void list(struct request *request)
{
    struct listing *listing = calloc(1, sizeof *listing);
    struct slice text;

    if (listing == NULL) {
        request_fail(request, GW_NO_MEMORY, "write the list");
        return;
    }
    listing->request = request;
    listing->view = view_of(request);
    listing->is_one = request->part_count > 3;
    if (!listing->is_one && request_query(request, "continue", &text) &&
        !resource_key_parse(text, &listing->after_kind, &listing->after)) {
        free(listing);
        request_fail(request, GW_MALFORMED,
                     "invalid continue '%.*s': expected the value from the previous page",
                     SLICE_ARG(text));
        return;
    }
    if (!listing->is_one && request_query(request, "limit", &text))
        listing->has_limit = slice_parse_u64(text, &listing->limit) && listing->limit > 0 &&
                             listing->limit <= LIST_LIMIT_MAX;
    if (!listing->is_one && request_query(request, "maxBytes", &text) &&
        !slice_parse_u64(text, &listing->max_bytes)) {
        free(listing);
        request_fail(request, GW_MALFORMED, "invalid maxBytes '%.*s': expected a number",
                     SLICE_ARG(text));
        return;
    }
    listing->has_revision = request_query(request, "revision", &text);
    if (listing->has_revision && !slice_parse_u64(text, &listing->revision)) {
        free(listing);
        request_fail(request, GW_MALFORMED, "invalid revision '%.*s': expected a number",
                     SLICE_ARG(text));
        return;
    }
    listing->catalog_version = catalog_version_ref(request->control->visible);
    job_start(&listing->job, request->control->loop, list_run, list_done, listing);
}

static void resources_list(struct request *request)
{
    if (slice_equal(request->parts[2], SLICE("all")))
        request->kind = KIND_NONE;
    else if (!kind_of(request))
        return;
    if (request_selector(request))
        request_linearize(request, list);
}

/* ---- one object ---- */

static void get(struct request *request)
{
    const struct resource *resource =
        catalog_get(&request->control->visible->catalog, request->kind, request->parts[3]);
    struct slice text;

    if (request_query(request, "revision", &text)) {
        list(request);
        return;
    }
    if (resource == NULL) {
        request_fail(request, GW_NOT_FOUND, "%s/%.*s does not exist",
                     kind_name(request->kind), SLICE_ARG(request->parts[3]));
        return;
    }
    write_resource(request, &request->control->visible->catalog, resource,
                   view_of(request));
    if (request->out.failed)
        request_fail(request, GW_NO_MEMORY, "write the object");
    else
        request_reply(request, 200, buffer_slice(&request->out));
}

static void resources_get(struct request *request)
{
    if (kind_of(request))
        request_linearize(request, get);
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_export_view, "export", QUERY_FLAG,
          "Omit status and server-set metadata, so that the result can be applied.");
static PARAMETER(param_effective_view, "effective", QUERY_FLAG, "Include default values.");
static PARAMETER(param_revision, "revision", QUERY_TEXT,
          "Read the state at this revision.");
static PARAMETER(param_page_limit, "limit", QUERY_NUMBER, "The most objects in one page.");
static PARAMETER(param_page_bytes, "maxBytes", QUERY_NUMBER,
          "End the page with the object that reaches this size in bytes.");
static PARAMETER(param_page_start, "continue", QUERY_TEXT,
          "The value of continue in the previous page.");

static TYPE(api_resource_list, "ResourceList", "Resources, ordered by kind and name.",
     INCLUDE(api_stamp),
     OBJECTS(api_resource, "items"),
     STRING("continue", OPTIONAL, NULLABLE,
            HELP("Pass it to get the next page. null on the last page.")));

#define VIEW_QUERY \
    &param_consistency, &param_export_view, &param_effective_view, &param_revision

static const struct admin_route admin_routes[] = {
    {"GET", "v1/resources/*", LEAST_VIEWER, resources_list,
     "listResources", "List the resources of a kind.",
     .path_parameter = &param_resource_kind,
     QUERY(VIEW_QUERY, &param_selector, &param_page_limit, &param_page_bytes,
           &param_page_start),
     .responses = {{200, &api_resource_list}}},
    {"GET", "v1/resources/*/*", LEAST_VIEWER, resources_get,
     "getResource", "Get a resource.",
     .path_parameter = &param_resource_kind,
     QUERY(VIEW_QUERY),
     .responses = {{200, &api_resource}}},
    {0},
};
/* clang-format on */

static struct control_module resources_module = {
    .name = "resources",
    .order = ORDER_RESOURCES,
    .routes = admin_routes,
};
CONTROL_MODULE(resources_module);
