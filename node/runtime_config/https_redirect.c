/* Each redirect is a route for its hosts, and its `except` list is another route that leads
 * to no redirect. The router then picks the most specific host, as it does for Routes. */
#include "node/runtime_config/https_redirect.h"

#include "model/formats/units.h"

#define HTTPS_PORT 443

static const struct plan not_redirected;

/* The port of a target Listener is the one on this node, where gwd.yaml may override it. */
static uint16_t target_port(const struct compile *compile,
                            const struct https_redirect *redirect)
{
    struct slice host;
    uint16_t port = redirect->port != 0 ? redirect->port : HTTPS_PORT;

    if (redirect->listener.size == 0)
        return port;
    const struct runtime_config_listener *local =
        runtime_config_listener_named(compile->runtime, redirect->listener);
    const struct resource *stored =
        catalog_get(compile->catalog, KIND_LISTENER, redirect->listener);
    if (local != NULL)
        host_port_parse(slice_from_string(local->bind), true, &host, &port);
    else if (stored != NULL)
        host_port_parse(stored->listener->bind, true, &host, &port);
    return port;
}

/* NULL: out of memory. */
static struct plan_options *redirect_options(struct compile *compile,
                                             const struct https_redirect *redirect)
{
    struct plan_options *options = arena_zalloc(compile_arena(compile), sizeof *options);
    struct plan_response *response = arena_zalloc(compile_arena(compile), sizeof *response);

    if (options == NULL || response == NULL)
        return NULL;
    response->status = 308; /* keeps the method and the body (RFC 9110 §15.4.9) */
    response->https_port = target_port(compile, redirect);
    options->response = response;
    return options;
}

static enum result make_route(struct compile *compile, struct slice *hosts, size_t count,
                              const struct plan *plan, struct router_route *ret_route,
                              struct error *err)
{
    const struct route_match match = {.hosts = {.items = hosts, .count = count}};

    *ret_route = (struct router_route){.name = plan->route,
                                       .path_type = ROUTE_PATH_PREFIX,
                                       .path = SLICE("/"),
                                       .methods = UINT32_MAX,
                                       .details = &router_no_details,
                                       .plans = plan};
    return compile_hosts(compile, &match, ret_route, err);
}

enum result https_redirect_compile(struct compile *compile,
                                   const struct listener_spec *spec,
                                   const struct plan *base,
                                   struct runtime_config_listener *listener,
                                   struct error *err)
{
    struct routes *owner = &compile->runtime->routes;
    struct router_route *routes = arena_alloc(
        compile_arena(compile), 2 * spec->https_redirects.count * sizeof *routes);
    size_t count = 0;

    if (routes == NULL)
        return error_set(err, GW_NO_MEMORY, "compile httpsRedirects");
    for (size_t i = 0; i < spec->https_redirects.count; i++) {
        const struct https_redirect *redirect = &spec->https_redirects.items[i];
        struct plan *plan = &owner->listener_plans[owner->listener_plan_count++];
        struct plan_options *options = redirect_options(compile, redirect);
        if (options == NULL)
            return error_set(err, GW_NO_MEMORY, "compile httpsRedirects");
        *plan = *base;
        plan->action = PLAN_REDIRECT;
        plan->options = options;
        if (make_route(compile, redirect->hosts.items, redirect->hosts.count, plan,
                       &routes[count++], err) != GW_OK ||
            (redirect->except.count > 0 &&
             make_route(compile, redirect->except.items, redirect->except.count,
                        &not_redirected, &routes[count++], err) != GW_OK))
            return err->code;
    }
    listener->https_redirects = router_build(compile_arena(compile), routes, count);
    return listener->https_redirects == NULL
               ? error_set(err, GW_NO_MEMORY, "compile httpsRedirects")
               : GW_OK;
}

const struct plan *https_redirect_find(const struct route_query *query)
{
    uint32_t allowed;

    if (query->is_forwarded_https)
        return NULL;
    const struct plan *plan =
        router_find(query->listener->https_redirects, query, &allowed);
    return plan == &not_redirected ? NULL : plan;
}

struct slice plan_https_location(const struct plan_response *response,
                                 const struct route_query *query, struct arena *arena)
{
    /* The path as the client sent it, not the normalised one that routing uses. */
    const struct slice path =
        query->message->path.size > 0 ? query->message->path : SLICE("/");
    const struct slice port = response->https_port == HTTPS_PORT
                                  ? SLICE("")
                                  : arena_printf(arena, ":%u", response->https_port);
    const struct slice host = route_query_url_host(query);
    const bool has_query = query->query.data != NULL;

    if (host.size == 0 || port.data == NULL)
        return (struct slice){NULL, 0};
    return arena_printf(arena, "https://%.*s%.*s%.*s%s%.*s", SLICE_ARG(host),
                        SLICE_ARG(port), SLICE_ARG(path), has_query ? "?" : "",
                        SLICE_ARG(has_query ? query->query : SLICE("")));
}
