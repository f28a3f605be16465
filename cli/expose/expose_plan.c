/* The Service and the Route. Only the fields that the arguments describe are replaced. */
#include "cli/expose/expose_plan.h"

#include "base/hash.h"
#include "model/catalog/resource.h"

#include <ctype.h>

#define HASH_DIGITS 8

struct slice expose_name(struct arena *arena, struct slice key)
{
    char slug[RESOURCE_NAME_MAX - HASH_DIGITS];
    size_t size = 0;

    for (size_t i = 0; i < key.size && size < sizeof slug - 1; i++) {
        if (isalnum((unsigned char)key.data[i]))
            slug[size++] = (char)tolower((unsigned char)key.data[i]);
        else if (size > 0 && slug[size - 1] != '-')
            slug[size++] = '-';
    }
    if (size > 0 && slug[size - 1] != '-')
        slug[size++] = '-';
    /* The slug alone is the same for a.b/c, a-b/c and a.b.c. */
    return arena_printf(arena, "%.*s%0*x", (int)size, slug, HASH_DIGITS,
                        (unsigned)hash_stable(key));
}

struct slice expose_route_name(struct arena *arena, struct slice host, struct slice prefix)
{
    if (slice_equal(host, SLICE("*")))
        host = SLICE("any host");
    return expose_name(arena,
                       arena_printf(arena, "%.*s%.*s", SLICE_ARG(host), SLICE_ARG(prefix)));
}

void expose_warn(struct expose_plan *plan, struct slice text)
{
    plan->warnings = arena_printf(
        &plan->draft->arena, "%.*swarning: %.*s\n",
        SLICE_ARG(plan->warnings.size > 0 ? plan->warnings : SLICE("")), SLICE_ARG(text));
}

bool expose_pattern_matches(struct slice pattern, struct slice host)
{
    return slice_equal(pattern, host) || (slice_starts_with(pattern, SLICE("*.")) &&
                                          slice_ends_with(host, slice_from(pattern, 1)));
}

struct value *expose_route_match(const struct value *route)
{
    return value_get(draft_spec(route), "match");
}

/* A Route that has the derived name is updated only if it still is what expose made. */
static enum result check_stored_route(const struct expose_plan *plan, struct error *err)
{
    const struct value *route = draft_stored(plan->draft, KIND_ROUTE, plan->name);
    const struct value *match = expose_route_match(route);
    const struct value *path = value_get(match, "path");
    const struct value *hosts = value_get(match, "hosts");

    if (route == NULL)
        return GW_OK;
    if ((plan->args->is_any_host ? draft_first(hosts) != NULL
                                 : !draft_contains(hosts, plan->args->host)) ||
        !slice_equal(path == NULL ? SLICE("/") : value_text(path, "prefix"),
                     plan->args->prefix))
        return error_set(
            err, GW_CONFLICT,
            "Route '%.*s' exists and matches another host or path; next: gwctl "
            "edit route %.*s, or delete it",
            SLICE_ARG(plan->name), SLICE_ARG(plan->name));
    if (!slice_equal(value_text(draft_spec(route), "service"), plan->name))
        return error_set(err, GW_CONFLICT,
                         "Route '%.*s' no longer sends its requests to the Service of that "
                         "name; next: gwctl edit route %.*s, or delete it",
                         SLICE_ARG(plan->name), SLICE_ARG(plan->name));
    return GW_OK;
}

static bool has_endpoint_named(const struct value *endpoints, struct slice name)
{
    draft_each (endpoints, endpoint)
        if (slice_equal(value_text(endpoint, "name"), name))
            return true;
    return false;
}

/* An endpoint that stays keeps its name, weight and labels. */
static struct value *make_endpoint(struct draft *draft, const struct value *before,
                                   struct slice address)
{
    draft_each (before, endpoint)
        if (slice_equal(value_text(endpoint, "address"), address))
            return draft_copy(draft, endpoint);
    struct value *endpoint = draft_new(draft, VALUE_MAP);
    const struct slice region = value_text(draft_first(before), "region");
    draft_set_text(draft, endpoint, "name",
                   has_endpoint_named(before, address) ? expose_name(&draft->arena, address)
                                                       : address);
    draft_set_text(draft, endpoint, "address", address);
    if (region.size > 0)
        draft_set_text(draft, endpoint, "region", region);
    return endpoint;
}

static void edit_service(struct expose_plan *plan)
{
    const struct expose_args *args = plan->args;
    struct draft *draft = plan->draft;
    struct value *spec = draft_edit(draft, KIND_SERVICE, plan->name);
    struct value *endpoints = draft_new(draft, VALUE_LIST);

    for (size_t i = 0; i < args->upstream_count; i++) {
        struct value *endpoint =
            make_endpoint(draft, value_get(spec, "endpoints"), args->upstreams[i]);
        if (args->region.size > 0)
            draft_set_text(draft, endpoint, "region", args->region);
        value_append(endpoints, endpoint);
    }
    value_set(spec, SLICE("endpoints"), endpoints);
    /* Without a scheme, the Service keeps its TLS settings. */
    if (args->scheme == EXPOSE_SCHEME_HTTPS)
        draft_child(draft, spec, "tls", VALUE_MAP);
    else if (args->scheme == EXPOSE_SCHEME_HTTP)
        draft_remove(spec, value_get(spec, "tls"));
}

static void edit_rewrite(struct expose_plan *plan, struct value *spec)
{
    struct value *rewrite = value_get(spec, "rewrite");

    if (plan->args->strips_prefix) {
        rewrite = draft_child(plan->draft, spec, "rewrite", VALUE_MAP);
        draft_set_text(plan->draft, rewrite, "prefix", SLICE("/"));
    } else if (slice_equal(value_text(rewrite, "prefix"), SLICE("/"))) {
        draft_remove(rewrite, value_get(rewrite, "prefix"));
        if (rewrite->count == 0)
            draft_remove(spec, rewrite);
    }
}

static enum result edit_route(struct expose_plan *plan, struct error *err)
{
    struct draft *draft = plan->draft;
    const bool is_new = draft_stored(draft, KIND_ROUTE, plan->name) == NULL;
    struct value *spec = draft_edit(draft, KIND_ROUTE, plan->name);
    struct value *match = draft_child(draft, spec, "match", VALUE_MAP);
    struct value *listeners = value_get(match, "listeners");

    if (is_new) {
        if (!plan->args->is_any_host)
            draft_add_text(draft, match, "hosts", plan->args->host);
        draft_set_text(draft, draft_child(draft, match, "path", VALUE_MAP), "prefix",
                       plan->args->prefix);
        draft_set_text(draft, spec, "service", plan->name);
    }
    edit_rewrite(plan, spec);
    if (!is_new &&
        (draft_first(listeners) == NULL || draft_contains(listeners, plan->listener)))
        return GW_OK;
    draft_each (listeners, listener)
        if (expose_keep_protection(plan, plan->name, listener->text, err) != GW_OK)
            return err->code;
    plan->moves_requests |= !is_new;
    /* Hosts that the user added to the Route stay where they are. */
    if (plan->args->is_any_host || value_get(match, "hosts")->count == 1)
        draft_remove(match, listeners);
    draft_add_text(draft, match, "listeners", plan->listener);
    return GW_OK;
}

/* A Route without match.listeners is served by every Listener, including a new one. */
static void warn_of_unbound_routes(struct expose_plan *plan)
{
    if (draft_stored(plan->draft, KIND_LISTENER, plan->listener) != NULL &&
        (plan->plain_listener.size == 0 ||
         draft_stored(plan->draft, KIND_LISTENER, plan->plain_listener) != NULL))
        return;
    draft_each (plan->draft->stored[KIND_ROUTE], route)
        if (draft_first(value_get(expose_route_match(route), "listeners")) == NULL) {
            expose_warn(
                plan,
                arena_printf(
                    &plan->draft->arena,
                    "Routes without match.listeners, such as '%.*s', are also served by "
                    "the "
                    "new "
                    "Listener, without the policies and TLS settings of other Listeners",
                    SLICE_ARG(draft_name(route))));
            return;
        }
}

enum result expose_plan_make(struct expose_plan *plan, struct error *err)
{
    const struct expose_args *args = plan->args;
    struct arena *arena = &plan->draft->arena;

    plan->name = expose_route_name(arena, args->host, args->prefix);
    if (check_stored_route(plan, err) != GW_OK ||
        expose_choose_listeners(plan, err) != GW_OK ||
        (plan->is_tls && expose_add_certificate(plan, err) != GW_OK))
        return err->code;
    edit_service(plan);
    if (edit_route(plan, err) != GW_OK ||
        (plan->plain_listener.size > 0 && expose_add_redirect(plan, err) != GW_OK))
        return err->code;
    if (args->is_any_host &&
        expose_find_redirect(draft_edit(plan->draft, KIND_LISTENER, plan->listener),
                             args->host) != NULL)
        return error_set(
            err, GW_CONFLICT,
            "Listener '%.*s' redirects every host to HTTPS, so it cannot serve "
            "'*'; next: choose another port with --listen",
            SLICE_ARG(plan->listener));
    if (!plan->is_tls)
        expose_remove_redirect(plan->draft, plan->listener, args->host);
    if (expose_check_other_routes(plan, err) != GW_OK)
        return err->code;
    expose_warn_of_foreign_changes(plan);
    warn_of_unbound_routes(plan);
    return GW_OK;
}
