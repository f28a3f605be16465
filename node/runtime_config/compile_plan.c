/* Compiles a route's action: services and splits, rewrites, redirects, fixed responses,
 * maintenance, fallback and mirror. compile_route.c adds its policies. */
#include "node/runtime_config/runtime_config_internal.h"

#include "http/fields.h"
#include "http/uri.h"
#include "model/formats/match_form.h"

#include <stdio.h>

/* The compiled route holds the reference: see route_keys_release(). */
static enum result find_service(struct compile *compile, struct slice name,
                                const struct service_handle **ret_service,
                                struct error *err)
{
    *ret_service = service_handle_ref(compile_service_handle(compile, name));
    return *ret_service != NULL
               ? GW_OK
               : error_set(err, GW_INVALID, "service '%.*s' is not defined",
                           SLICE_ARG(name));
}

/* A split with one unconditional part is the same as `service`. */
static bool has_split(const struct route_spec *spec)
{
    return spec->split.count > 1 ||
           (spec->split.count == 1 && spec->split.items[0].when != NULL);
}

static enum result plan_split(struct compile *compile, const struct route_spec *spec,
                              struct plan_options *options, struct error *err)
{
    struct arena *arena = compile_arena(compile);
    const size_t count = spec->split.count;
    struct plan_split *splits = arena_zalloc(arena, count * sizeof *splits);
    enum result result;

    if (splits == NULL)
        return error_set(err, GW_NO_MEMORY, "compile split");
    options->splits = splits;
    options->split_count = (uint32_t)count;
    for (size_t i = 0; i < count; i++) {
        const struct split_part *part = &spec->split.items[i];
        result = find_service(compile, part->service, &splits[i].service, err);
        if (result != GW_OK)
            return result;
        splits[i].weight = policy_ms((uint64_t)(part->weight < 0 ? 0 : part->weight));
        options->weight_total += splits[i].weight;
        if (part->when == NULL)
            continue;
        struct split_condition *when = arena_alloc(arena, sizeof *when);
        if (when == NULL)
            return error_set(err, GW_NO_MEMORY, "compile split");
        *when =
            (struct split_condition){.header = part->when->header,
                                     .cookie = part->when->cookie,
                                     .exact = part->when->exact,
                                     .is_present_enough = !field_is_set(part->when, 3) &&
                                                          part->when->exact.size == 0};
        splits[i].when = when;
    }
    return GW_OK;
}

/* Literals that go into a target or a Location: visible ASCII only. */
static bool is_target_text(const struct template *template)
{
    for (uint32_t i = 0; i < template->count; i++) {
        struct slice text = template->parts[i].text;
        if (template->parts[i].variable != TEMPLATE_LITERAL)
            continue;
        for (size_t at = 0; at < text.size; at++)
            if (text.data[at] <= ' ' || text.data[at] >= 0x7f || text.data[at] == '#')
                return false;
    }
    return true;
}

static enum result target_template(struct compile *compile, struct slice text,
                                   const struct template **ret_template, struct error *err)
{
    enum result result = template_compile(compile_arena(compile), text, ret_template, err);

    if (result == GW_OK && !is_target_text(*ret_template))
        return error_set(err, GW_INVALID,
                         "'%.*s' is not valid in a URL: expected visible ASCII without '#'",
                         SLICE_ARG(text));
    return result;
}

/* Returns the prefix that turns the upstream's path back into the client's: "/a" where
 * "/a/b" becomes "/b". There is none where "/a" becomes "/b". */
static struct slice stripped_prefix(struct slice matched, struct slice replacement)
{
    matched = uri_without_final_slash(matched);
    replacement = uri_without_final_slash(replacement);
    return slice_ends_with(matched, replacement)
               ? slice_sub(matched, 0, matched.size - replacement.size)
               : SLICE("");
}

enum result compile_path_pattern(struct compile *compile, struct slice text,
                                 const struct pattern **ret_pattern, struct error *err)
{
    const struct slice normal = match_form_regex(&compile->scratch, text);

    return normal.data == NULL ? error_set(err, GW_NO_MEMORY, "compile regex")
                               : compile_pattern(compile, normal, ret_pattern, err);
}

static enum result plan_rewrite(struct compile *compile, const struct rewrite_spec *spec,
                                const struct router_route *route,
                                struct plan_options *options, struct error *err)
{
    struct arena *arena = compile_arena(compile);
    struct plan_rewrite *rewrite = arena_zalloc(arena, sizeof *rewrite);
    enum result result;

    if (rewrite == NULL)
        return error_set(err, GW_NO_MEMORY, "compile rewrite");
    options->rewrite = rewrite;
    if (spec->host.size > 0 &&
        (result = target_template(compile, spec->host, &rewrite->host, err)) != GW_OK)
        return error_wrap(err, "host");
    rewrite->rewrites_location = spec->location;
    if (spec->prefix.size > 0) {
        rewrite->has_prefix = route->path_type != ROUTE_PATH_REGEX;
        rewrite->matched_prefix = route->path;
        rewrite->prefix = spec->prefix;
        if (rewrite->has_prefix)
            rewrite->stripped_prefix = stripped_prefix(route->path, spec->prefix);
        else
            compile_warn(
                compile,
                "rewrite.prefix has no effect with a regex match: use rewrite.path");
    }
    if (spec->path.size == 0)
        return GW_OK;
    struct path_regex *regex = arena_zalloc(arena, sizeof *regex);
    if (regex == NULL)
        return error_set(err, GW_NO_MEMORY, "compile rewrite");
    if ((result = target_template(compile, spec->path, &regex->path, err)) != GW_OK)
        return error_wrap(err, "path");
    if (spec->regex.size > 0)
        result = compile_path_pattern(compile, spec->regex, &regex->pattern, err);
    rewrite->regex = regex;
    return result;
}

/* scheme://host[:port]path?query, from what is given and what the request had. */
static enum result plan_redirect(struct compile *compile, const struct redirect_spec *spec,
                                 struct plan_response *response, struct error *err)
{
    struct arena *arena = compile_arena(compile);
    const struct template *path = NULL;
    uint32_t count = 0;

    if (spec->path.size > 0) {
        enum result result = target_template(compile, spec->path, &path, err);
        if (result != GW_OK)
            return error_wrap(err, "path");
    }
    size_t path_parts = path == NULL ? 0 : path->count;
    struct template_part *parts = arena_zalloc(arena, (path_parts + 8) * sizeof *parts);
    if (parts == NULL)
        return error_set(err, GW_NO_MEMORY, "compile redirect");
    if (spec->scheme < 0)
        parts[count++].variable = TEMPLATE_SCHEME;
    else
        parts[count++].text =
            spec->scheme == REDIRECT_HTTPS ? SLICE("https") : SLICE("http");
    parts[count++].text = SLICE("://");
    if (slice_find_byte(spec->host, ':') != SIZE_MAX)
        parts[count++].text = arena_printf(arena, "[%.*s]", SLICE_ARG(spec->host));
    else if (spec->host.size > 0)
        parts[count++].text = arena_copy(arena, spec->host);
    else
        parts[count++].variable = TEMPLATE_HOST;
    if (spec->port != 0)
        parts[count++].text = arena_printf(arena, ":%u", spec->port);
    else if (spec->scheme < 0 && spec->host.size == 0)
        parts[count++].variable = TEMPLATE_PORT;
    if (path == NULL)
        parts[count++].variable = TEMPLATE_PATH;
    else if (spec->path.data[0] != '/') /* keeps a variable from extending the host */
        parts[count++].text = SLICE("/");
    for (size_t i = 0; i < path_parts; i++)
        parts[count++] = path->parts[i];
    /* A path that brings a query of its own replaces the request's. */
    if (path == NULL || slice_find_byte(spec->path, '?') == SIZE_MAX)
        parts[count++].variable = TEMPLATE_QUERY_MARK;
    response->status = (uint16_t)spec->status;
    response->redirect_location = template_of_parts(arena, parts, count);
    return response->redirect_location == NULL
               ? error_set(err, GW_NO_MEMORY, "compile redirect")
               : GW_OK;
}

/* If the file cannot be read, an error status is kept and any other status becomes 503, so
 * that the error text is not mistaken for the content. */
static enum result respond_from_file(struct compile *compile, struct slice path,
                                     struct plan_response *response)
{
    struct error err = ERROR_NONE;

    if (shared_files_read_body(compile, path, &response->body, &err) == GW_OK)
        return GW_OK;
    if (err.code == GW_NO_MEMORY)
        return GW_NO_MEMORY;
    unreadable_note(compile, false, "respond.body", err.text);
    response->status = response->status < 400 ? 503 : response->status;
    response->header_count = 0;
    response->body = SLICE("this node cannot read the file for this response\n");
    return GW_OK;
}

static enum body_quoting quoting_of(const struct respond_spec *spec)
{
    for (size_t i = 0; i < spec->headers.count; i++) {
        if (!slice_equal(spec->headers.items[i].name, SLICE("content-type")))
            continue;
        struct slice type = fields_media(spec->headers.items[i].value);
        return slice_equal_nocase(type, SLICE("text/plain")) ? BODY_PLAIN
               : slice_ends_with(type, SLICE("json"))        ? BODY_JSON
                                                             : BODY_MARKUP;
    }
    return BODY_UNTYPED;
}

static enum result respond_inline(struct arena *arena, const struct respond_spec *spec,
                                  struct plan_response *response, struct error *err)
{
    const struct template *template;
    enum result result = template_compile(arena, spec->body.value, &template, err);

    if (result != GW_OK || template->count == 0)
        return result;
    if (template->count == 1 && template->parts[0].variable == TEMPLATE_LITERAL)
        response->body = template->parts[0].text;
    else
        response->body_template = template;
    response->body_quoting = (uint8_t)quoting_of(spec);
    return GW_OK;
}

static enum result plan_respond(struct compile *compile, const struct respond_spec *spec,
                                struct plan_response *response, struct error *err)
{
    struct arena *arena = compile_arena(compile);
    struct policy_compile policy = {.arena = arena};
    struct header_change *headers =
        arena_zalloc(arena, (spec->headers.count + 1) * sizeof *headers);

    if (headers == NULL)
        return error_set(err, GW_NO_MEMORY, "compile respond");
    for (size_t i = 0; i < spec->headers.count; i++) {
        enum result result =
            headers_compile_pair(&policy, &spec->headers.items[i], false, &headers[i], err);
        if (result != GW_OK)
            return result;
    }
    response->status = (uint16_t)spec->status;
    response->headers = headers;
    response->header_count = (uint32_t)spec->headers.count;
    if (spec->body.form == BLOB_INLINE)
        return respond_inline(arena, spec, response, err);
    if (spec->body.form == BLOB_NODE_FILE &&
        respond_from_file(compile, spec->body.value, response) != GW_OK)
        return error_set(err, GW_NO_MEMORY, "compile respond");
    if (spec->body.form == BLOB_SEALED)
        compile_warn(compile, "respond.body: a sealed body is not served: use {file}");
    return GW_OK;
}

static enum result plan_maintenance(struct compile *compile,
                                    const struct maintenance_spec *spec,
                                    struct plan_options *options, struct error *err)
{
    struct arena *arena = compile_arena(compile);

    if (spec == NULL || !spec->enabled)
        return GW_OK;
    struct plan_maintenance *maintenance = arena_zalloc(arena, sizeof *maintenance);
    if (maintenance == NULL)
        return error_set(err, GW_NO_MEMORY, "compile maintenance");
    maintenance->allow = cidr_set_build(arena, spec->allow.items, spec->allow.count);
    if (maintenance->allow == NULL)
        return error_set(err, GW_NO_MEMORY, "compile maintenance");
    maintenance->retry_after_s = (spec->retry_after_ms + 999) / 1000;
    options->maintenance = maintenance;
    return GW_OK;
}

static enum result plan_fallback(struct compile *compile, const struct fallback_spec *spec,
                                 struct plan_options *options, struct error *err)
{
    struct arena *arena = compile_arena(compile);

    if (spec == NULL)
        return GW_OK;
    struct plan_fallback *fallback = arena_zalloc(arena, sizeof *fallback);
    struct plan_response *respond = arena_zalloc(arena, sizeof *respond);
    if (fallback == NULL || respond == NULL)
        return error_set(err, GW_NO_MEMORY, "compile fallback");
    options->fallback = fallback;
    if (spec->respond == NULL)
        return find_service(compile, spec->service, &fallback->service, err);
    fallback->respond = respond;
    return plan_respond(compile, spec->respond, respond, err);
}

static enum result plan_mirror(struct compile *compile, const struct mirror_spec *spec,
                               struct plan_options *options, struct error *err)
{
    if (spec == NULL)
        return GW_OK;
    options->mirror_share = spec->share;
    return find_service(compile, spec->service, &options->mirror, err);
}

/* A route with `respond` or `redirect` sends no upstream request. */
static void warn_unused(struct compile *compile, const struct route_spec *spec)
{
    if (spec->mirror != NULL)
        compile_warn(compile, "mirror has no effect on a route with respond or redirect");
    if (spec->fallback != NULL)
        compile_warn(compile, "fallback has no effect on a route with respond or redirect");
}

static enum result plan_response(struct compile *compile, const struct route_spec *spec,
                                 struct plan_options *options, struct error *err)
{
    struct plan_response *response = arena_zalloc(compile_arena(compile), sizeof *response);
    enum result result;

    if (response == NULL)
        return error_set(err, GW_NO_MEMORY, "compile the response");
    options->response = response;
    warn_unused(compile, spec);
    if (spec->redirect != NULL) {
        result = plan_redirect(compile, spec->redirect, response, err);
        return result == GW_OK ? result : error_wrap(err, "redirect");
    }
    result = plan_respond(compile, spec->respond, response, err);
    return result == GW_OK ? result : error_wrap(err, "respond");
}

static bool has_options(const struct route_spec *spec)
{
    return has_split(spec) || spec->redirect != NULL || spec->respond != NULL ||
           spec->bulkhead.set != 0 || spec->rewrite != NULL || spec->maintenance != NULL ||
           spec->fallback != NULL || spec->mirror != NULL;
}

static enum result plan_options(struct compile *compile, const struct route_spec *spec,
                                const struct router_route *route, struct plan *plan,
                                struct error *err)
{
    struct plan_options *options = arena_zalloc(compile_arena(compile), sizeof *options);
    enum result result;

    if (options == NULL)
        return error_set(err, GW_NO_MEMORY, "compile a route");
    plan->options = options;
    options->bulkhead = compile_bulkhead(&spec->bulkhead);
    if (plan_maintenance(compile, spec->maintenance, options, err) != GW_OK)
        return error_wrap(err, "maintenance");
    if (plan->action != PLAN_PROXY)
        return plan_response(compile, spec, options, err);
    if (has_split(spec) && (result = plan_split(compile, spec, options, err)) != GW_OK)
        return result;
    if (plan_fallback(compile, spec->fallback, options, err) != GW_OK)
        return error_wrap(err, "fallback");
    if (plan_mirror(compile, spec->mirror, options, err) != GW_OK)
        return error_wrap(err, "mirror");
    if (spec->rewrite == NULL)
        return GW_OK;
    result = plan_rewrite(compile, spec->rewrite, route, options, err);
    return result == GW_OK ? result : error_wrap(err, "rewrite");
}

size_t compile_plan_expected_bytes(const struct route_spec *spec)
{
    if (!has_options(spec))
        return 0;
    return arena_rounded(sizeof(struct plan_options)) +
           spec->split.count * arena_rounded(sizeof(struct plan_split)) +
           (spec->respond == NULL && spec->redirect == NULL
                ? 0
                : arena_rounded(sizeof(struct plan_response))) +
           (spec->rewrite == NULL ? 0 : arena_rounded(sizeof(struct plan_rewrite)));
}

uint64_t compile_plan_serial(void)
{
    static atomic_uint_fast64_t last;

    return atomic_fetch_add_explicit(&last, 1, memory_order_relaxed) + 1;
}

enum result compile_plan(struct compile *compile, const struct resource *resource,
                         const struct router_route *route, struct plan *ret_plan,
                         struct error *err)
{
    /* The bulkhead has no limit, and so no queue. */
    static const struct plan_options defaults = {.bulkhead = {.exempts_streams = true}};
    const struct route_spec *spec = resource->route;

    ret_plan->route = route->name;
    ret_plan->serial = compile_plan_serial();
    ret_plan->options = &defaults;
    ret_plan->action = spec->redirect != NULL  ? PLAN_REDIRECT
                       : spec->respond != NULL ? PLAN_RESPOND
                                               : PLAN_PROXY;
    if (ret_plan->action == PLAN_PROXY) {
        const struct slice first =
            spec->split.count > 0 ? spec->split.items[0].service : spec->service;
        if (!has_split(spec) && find_service(compile, first, &ret_plan->only, err) != GW_OK)
            return err->code;
        ret_plan->split_by = (uint8_t)spec->split_by;
        ret_plan->upgrades = spec->upgrades.items;
        ret_plan->upgrade_count = (uint32_t)spec->upgrades.count;
    }
    return has_options(spec) ? plan_options(compile, spec, route, ret_plan, err) : GW_OK;
}
