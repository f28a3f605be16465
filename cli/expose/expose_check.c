/* Checks the effect of a planned change on what the command did not name. */
#include "cli/expose/expose_plan.h"

#include "model/catalog/resource.h"

#define CREATOR_KEY "created-by"
#define CREATOR     "gwctl-expose"

/* An empty `listener` is the unknown target of a redirect to a port: any TLS Listener. */
static bool is_served_by(const struct draft *draft, const struct value *route,
                         struct slice listener)
{
    const struct value *listeners = value_get(expose_route_match(route), "listeners");

    draft_each (listener.size == 0 ? listeners : NULL, name)
        if (value_get(draft_spec(draft_stored(draft, KIND_LISTENER, name->text)), "tls"))
            return true;
    return draft_first(listeners) == NULL || draft_contains(listeners, listener);
}

static size_t host_specificity(const struct value *route, struct slice host)
{
    const struct value *hosts = value_get(expose_route_match(route), "hosts");

    return draft_first(hosts) == NULL ? 1 : expose_specificity(hosts, host);
}

/* Returns whether `route` takes all requests for `host` that `other` matches. */
static bool shadows(const struct value *route, const struct value *other, struct slice host)
{
    const struct value *match = expose_route_match(route);
    const struct value *path = value_get(match, "path");
    const struct slice prefix = path == NULL ? SLICE("/") : value_text(path, "prefix");
    const struct value *other_path = value_get(expose_route_match(other), "path");
    const struct slice below =
        value_text(other_path, value_get(other_path, "exact") ? "exact" : "prefix");

    if (route == NULL || host_specificity(route, host) <= host_specificity(other, host) ||
        value_get(draft_spec(route), "priority") ||
        value_get(draft_spec(other), "priority"))
        return false;
    draft_each (match, field)
        if (!slice_equal(field->key, SLICE("hosts")) &&
            !slice_equal(field->key, SLICE("path")) &&
            !slice_equal(field->key, SLICE("listeners")))
            return false;
    return slice_equal(prefix, SLICE("/")) ||
           (prefix.size > 0 && slice_starts_with(below, prefix) &&
            (below.size == prefix.size || below.data[prefix.size] == '/'));
}

static bool is_shadowed(const struct draft *draft, const struct value *route,
                        struct slice host, struct slice listener)
{
    const struct value *lists[] = {draft->edited, draft->stored[KIND_ROUTE]};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        draft_each (lists[i], document) {
            const struct value *other =
                draft_result(draft, KIND_ROUTE, draft_name(document));
            if (shadows(other, route, host) && is_served_by(draft, other, listener))
                return true;
        }
    return false;
}

struct slice expose_routes_left_behind(struct expose_plan *plan, struct slice host,
                                       struct slice from, struct slice to)
{
    struct draft *draft = plan->draft;
    struct slice names = SLICE("");

    draft_each (draft->stored[KIND_ROUTE], route) {
        const struct slice name = draft_name(route);
        if (!slice_equal(name, plan->name) && host_specificity(route, host) > 0 &&
            is_served_by(draft, route, from) &&
            !is_served_by(draft, draft_result(draft, KIND_ROUTE, name), to) &&
            !is_shadowed(draft, route, host, to))
            names = arena_printf(&draft->arena, "%.*s%s'%.*s'", SLICE_ARG(names),
                                 names.size > 0 ? ", " : "", SLICE_ARG(name));
    }
    return names;
}

/* Returns the Listener that routes a request which arrives at `listener`. */
static struct slice final_listener(const struct value *listener, struct slice host)
{
    const struct value *redirect = expose_find_redirect(draft_spec(listener), host);

    return redirect == NULL ? draft_name(listener) : value_text(redirect, "listener");
}

static enum result check_host(struct expose_plan *plan, struct slice host,
                              struct error *err)
{
    draft_each (plan->draft->stored[KIND_LISTENER], listener) {
        const struct slice from = final_listener(listener, host);
        const struct slice to = final_listener(
            draft_result(plan->draft, KIND_LISTENER, draft_name(listener)), host);
        if (slice_equal(from, to))
            continue;
        const struct slice routes = expose_routes_left_behind(plan, host, from, to);
        if (routes.size > 0)
            return error_set(err, GW_CONFLICT,
                             "http://%.*s would no longer reach Route %.*s: a redirect to "
                             "HTTPS covers all paths of a host; next: %sadd '%.*s' to "
                             "match.listeners with gwctl edit route NAME",
                             SLICE_ARG(host), SLICE_ARG(routes),
                             plan->is_tls ? "" : "leave out --tls none, or ",
                             SLICE_ARG(to));
    }
    return GW_OK;
}

enum result expose_check_other_routes(struct expose_plan *plan, struct error *err)
{
    const struct slice host = plan->args->host;

    /* With --http-listen none, the user asks to end plain HTTP for the whole host. */
    if (plan->is_tls && plan->args->skips_redirect)
        return GW_OK;
    if (check_host(plan, host, err) != GW_OK)
        return err->code;
    draft_each (plan->draft->stored[KIND_ROUTE], route)
        draft_each (value_get(expose_route_match(route), "hosts"), other)
            if (!slice_equal(other->text, host) &&
                expose_pattern_matches(host, other->text) &&
                check_host(plan, other->text, err) != GW_OK)
                return err->code;
    return GW_OK;
}

bool expose_has_created(const struct value *document)
{
    const struct value *annotations =
        value_get(value_get(document, "metadata"), "annotations");

    return slice_equal(value_text(annotations, CREATOR_KEY), SLICE(CREATOR));
}

void expose_mark_listeners(struct draft *draft, bool is_dry_run)
{
    draft_each (draft->edited, document) {
        struct value *metadata = value_get(document, "metadata");
        struct value *annotations = value_get(metadata, "annotations");
        if (kind_by_name(value_text(document, "kind")) != KIND_LISTENER)
            continue;
        if (!is_dry_run && draft_stored(draft, KIND_LISTENER, draft_name(document)) == NULL)
            draft_set_text(draft, draft_child(draft, metadata, "annotations", VALUE_MAP),
                           CREATOR_KEY, SLICE(CREATOR));
        if (is_dry_run && expose_has_created(document)) {
            draft_remove(annotations, value_get(annotations, CREATOR_KEY));
            if (annotations->count == 0)
                draft_remove(metadata, annotations);
        }
    }
}

/* JSON is valid YAML, so the result can be pasted into a resource file. */
static struct slice format_list(struct draft *draft, const struct value *list)
{
    struct buffer text;
    struct json_writer writer;

    if (list == NULL)
        return SLICE("[]");
    buffer_init(&text, 0);
    json_writer_init(&writer, &text, false);
    value_emit(&writer, list);
    const struct slice copy = arena_copy(&draft->arena, buffer_slice(&text));
    buffer_deinit(&text);
    return copy;
}

static void warn_if_changed(struct expose_plan *plan, const struct value *stored,
                            const char *field, const struct value *before,
                            const struct value *after)
{
    const struct slice text = format_list(plan->draft, after);

    if (!slice_equal(text, format_list(plan->draft, before)))
        expose_warn(plan,
                    arena_printf(&plan->draft->arena,
                                 "%.*s '%.*s' was not created by expose. If a file "
                                 "defines it, applying that file undoes this change; "
                                 "set spec.%s in the file to: %.*s",
                                 SLICE_ARG(value_text(stored, "kind")),
                                 SLICE_ARG(draft_name(stored)), field, SLICE_ARG(text)));
}

/* expose derives the name of a Route from its host and prefix. */
static bool has_derived_name(struct draft *draft, const struct value *route)
{
    const struct value *match = expose_route_match(route);
    const struct value *host = draft_first(value_get(match, "hosts"));

    return slice_equal(draft_name(route),
                       expose_route_name(&draft->arena, host ? host->text : SLICE("*"),
                                         value_text(value_get(match, "path"), "prefix")));
}

void expose_warn_of_foreign_changes(struct expose_plan *plan)
{
    struct draft *draft = plan->draft;

    draft_each (draft->edited, document) {
        const enum kind kind = kind_by_name(value_text(document, "kind"));
        const struct value *stored = draft_stored(draft, kind, draft_name(document));
        const struct value *before = draft_spec(stored), *after = draft_spec(document);
        if (stored == NULL || expose_has_created(stored))
            continue;
        if (kind == KIND_LISTENER) {
            warn_if_changed(plan, stored, "httpsRedirects",
                            value_get(before, "httpsRedirects"),
                            value_get(after, "httpsRedirects"));
            warn_if_changed(plan, stored, "tls.certificates",
                            value_get(value_get(before, "tls"), "certificates"),
                            value_get(value_get(after, "tls"), "certificates"));
        } else if (kind == KIND_ROUTE && !has_derived_name(draft, stored)) {
            warn_if_changed(plan, stored, "match.listeners",
                            value_get(expose_route_match(stored), "listeners"),
                            value_get(expose_route_match(document), "listeners"));
        }
    }
}
