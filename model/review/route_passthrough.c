/* A change to a passthrough Listener scans all Routes, which is acceptable because it is
 * rare. A change to Routes checks only those Routes. */
#include "model/review/route_passthrough.h"

#include <stdio.h>

const char *route_passthrough_fault(const struct route_spec *route)
{
    const struct route_match *match = &route->match;
    const struct path_match *path = match->path;

    if (path != NULL && (path->exact.size > 0 || path->regex.size > 0 ||
                         (path->prefix.size > 0 && !slice_equal(path->prefix, SLICE("/")))))
        return "match.path";
    if (match->methods.count > 0)
        return "match.methods";
    if (match->headers.count > 0)
        return "match.headers";
    if (match->query.count > 0)
        return "match.query";
    if (route->redirect != NULL)
        return "redirect";
    return route->respond != NULL ? "respond" : NULL;
}

static bool passes_through(const struct catalog *after, struct slice listener)
{
    const struct resource *resource = catalog_get(after, KIND_LISTENER, listener);

    return resource != NULL && !resource->has_holes &&
           resource->listener->mode == LISTENER_TLS_PASSTHROUGH;
}

static void check_route(const struct catalog *after, const struct change *change,
                        const struct resource *route, struct diagnostics *diagnostics)
{
    const struct route_match *match = &route->route->match;
    const struct change_item *item;
    const char *fault = NULL;
    char object[96], path[64];

    for (size_t i = 0; i < match->listeners.count; i++) {
        if (!passes_through(after, match->listeners.items[i]))
            continue;
        if (fault == NULL && (fault = route_passthrough_fault(route->route)) == NULL)
            return;
        item = change == NULL ? NULL : change_given(change, KIND_ROUTE, route->name);
        snprintf(object, sizeof object, "Route/%.*s", SLICE_ARG(route->name));
        snprintf(path, sizeof path, "spec.match.listeners[%zu]", i);
        struct problem place = {
            .object = slice_from_string(object),
            .path = slice_from_string(path),
            .item = item == NULL ? 0 : item->place,
            .hint = SLICE("match on hosts only, and use a service or a split"),
        };
        diagnostics_add(diagnostics, &place, "not_allowed",
                        "%s %s: Listener/%.*s passes TLS through and sees only the server "
                        "name, so %s is not possible",
                        object, path, SLICE_ARG(match->listeners.items[i]), fault);
    }
}

/* Whether the change puts a passthrough Listener. */
static bool puts_one(const struct change *change)
{
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        if (item->kind == KIND_LISTENER && item->resource != NULL &&
            item->resource->listener->mode == LISTENER_TLS_PASSTHROUGH)
            return true;
    }
    return false;
}

void route_passthrough_check(const struct catalog *after, const struct change *change,
                             struct diagnostics *diagnostics)
{
    const struct resource *route;

    if (change == NULL || puts_one(change)) {
        catalog_each(after, KIND_ROUTE, route)
        {
            if (!route->has_holes)
                check_route(after, change, route, diagnostics);
        }
        return;
    }
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        if (item->kind == KIND_ROUTE && item->resource != NULL)
            check_route(after, change, item->resource, diagnostics);
    }
}
