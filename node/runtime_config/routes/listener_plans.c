/* The plans that belong to a Listener instead of a Route. There are few, so each compile
 * rebuilds them. Their policies are shared like those of Routes. */
#include "node/runtime_config/https_redirect.h"

static enum result begin_plan(struct compile *compile, const struct resource *listener,
                              struct effective *ret_effective, struct plan *ret_plan,
                              struct error *err)
{
    *ret_plan = (struct plan){.route = arena_copy(compile_arena(compile), compile->subject),
                              .serial = compile_plan_serial(),
                              .options = &plan_no_options};
    if (ret_plan->route.size == 0)
        return error_set(err, GW_NO_MEMORY, "compile listener");
    return shared_policy_attach(compile, listener, NULL, ret_effective, ret_plan, err);
}

static enum result compile_tcp(struct compile *compile, const struct resource *resource,
                               struct runtime_config_listener *listener, struct error *err)
{
    struct routes *routes = &compile->runtime->routes;
    struct plan *plan = &routes->listener_plans[routes->listener_plan_count++];
    struct effective effective;

    if (begin_plan(compile, resource, &effective, plan, err) != GW_OK)
        return err->code;
    if (plan->policy->auth != NULL)
        compile_warn(compile, "auth, authorize: a TCP connection has no credentials, so "
                              "all connections are rejected");
    /* The plan belongs to one runtime config, which holds the handle. */
    plan->only = compile_service_handle(compile, resource->listener->service);
    if (plan->only == NULL)
        return error_set(err, GW_INVALID, "Service '%.*s' is not defined",
                         SLICE_ARG(resource->listener->service));
    listener->tcp = plan;
    return compile_filters(compile, plan, &effective, &plan->filters, err);
}

/* The Listener's policies apply to its redirects, except authentication and authorization:
 * a client must not be asked for credentials over plain HTTP. */
static enum result compile_redirects(struct compile *compile,
                                     const struct resource *resource,
                                     struct runtime_config_listener *listener,
                                     struct error *err)
{
    struct effective effective;
    struct plan base;

    if (resource->listener->https_redirects.count == 0)
        return GW_OK;
    struct plan_policy *policy = arena_alloc(compile_arena(compile), sizeof *policy);
    if (policy == NULL)
        return error_set(err, GW_NO_MEMORY, "compile httpsRedirects");
    if (begin_plan(compile, resource, &effective, &base, err) != GW_OK)
        return err->code;
    *policy = *base.policy;
    policy->auth = NULL;
    policy->anomaly = NULL; /* it applies to Routes only */
    base.policy = policy;
    if (compile_filters(compile, &base, &effective, &base.filters, err) != GW_OK)
        return err->code;
    return https_redirect_compile(compile, resource->listener, &base, listener, err);
}

static size_t count_plans(const struct catalog *catalog)
{
    const struct resource *resource;
    size_t count = 0;

    catalog_each(catalog, KIND_LISTENER, resource)
    {
        count += (resource->listener->mode == LISTENER_TCP) +
                 resource->listener->https_redirects.count;
    }
    return count;
}

enum result compile_listener_plans(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    struct routes *routes = &runtime->routes;

    /* No Route can have this key. */
    compile->object = routes->listener_object =
        compiled_new(COMPILED_OTHER, SLICE("/listeners"), NULL, sizeof(struct compiled), 0);
    if (compile->object != NULL)
        routes->listener_plans = arena_zalloc(
            compile_arena(compile), count_plans(compile->catalog) * sizeof(struct plan));
    if (routes->listener_plans == NULL)
        return error_set(err, GW_NO_MEMORY, "compile listeners");
    for (uint32_t i = 0; i < runtime->listener_count; i++) {
        struct runtime_config_listener *listener = &runtime->listeners[i];
        const struct resource *resource =
            catalog_get(compile->catalog, KIND_LISTENER, listener->name);
        compile->subject =
            arena_printf(&compile->scratch, "Listener/%.*s", SLICE_ARG(listener->name));
        enum result result = listener->mode == LISTENER_TCP
                                 ? compile_tcp(compile, resource, listener, err)
                                 : compile_redirects(compile, resource, listener, err);
        if (result != GW_OK)
            return error_wrap(err, "%.*s", SLICE_ARG(compile->subject));
    }
    compile->object = NULL;
    return route_index_link(&routes->index, routes->listener_object, true)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "compile listeners");
}
