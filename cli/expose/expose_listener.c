/* Which Listeners serve an exposed host.
 *
 * An option that is left out keeps what the host has: its Listener, and above all its TLS.
 * Only an explicit `--tls none` moves a host from HTTPS to plain HTTP. */
#include "cli/expose/expose_plan.h"

#include "model/formats/units.h"

#define HTTP_PORT  80
#define HTTPS_PORT 443

struct bind {
    struct slice host; /* empty: all addresses */
    uint16_t port;
};

static struct bind parse_bind(struct slice text)
{
    struct bind bind = {SLICE(""), 0};

    host_port_parse(text, true, &bind.host, &bind.port);
    if (slice_equal(bind.host, SLICE("0.0.0.0")) || slice_equal(bind.host, SLICE("::")))
        bind.host = SLICE("");
    return bind;
}

static bool is_same_bind(struct bind a, struct bind b)
{
    return a.port == b.port && slice_equal(a.host, b.host);
}

static bool do_binds_overlap(struct bind a, struct bind b)
{
    return is_same_bind(a, b) ||
           (a.port == b.port && (a.host.size == 0 || b.host.size == 0));
}

static struct bind stored_bind(const struct value *listener)
{
    return parse_bind(value_text(draft_spec(listener), "bind"));
}

/* gwd.yaml may bind a Listener elsewhere on the node that gwctl talks to. */
static struct bind node_bind(const struct expose_plan *plan, const struct value *listener)
{
    draft_each (plan->node_listeners, item)
        if (slice_equal(value_text(item, "name"), draft_name(listener)))
            return parse_bind(value_text(item, "bind"));
    return stored_bind(listener);
}

static bool has_tls(const struct value *listener)
{
    return value_get(draft_spec(listener), "tls") != NULL;
}

static bool is_http(const struct value *listener)
{
    const struct slice mode = value_text(draft_spec(listener), "mode");

    return mode.size == 0 || slice_equal(mode, SLICE("http"));
}

/* Prefers the Listener with exactly this address to one that only overlaps with it. */
static const struct value *find_at(const struct expose_plan *plan, struct bind bind,
                                   bool *ret_is_same)
{
    const struct value *overlapping = NULL;

    draft_each (plan->draft->stored[KIND_LISTENER], listener) {
        *ret_is_same = is_same_bind(stored_bind(listener), bind) ||
                       is_same_bind(node_bind(plan, listener), bind);
        if (*ret_is_same)
            return listener;
        if (do_binds_overlap(stored_bind(listener), bind) ||
            do_binds_overlap(node_bind(plan, listener), bind))
            overlapping = listener;
    }
    *ret_is_same = false;
    return overlapping;
}

static const struct value *route_listener(const struct expose_plan *plan,
                                          const struct value *route, bool is_tls)
{
    draft_each (value_get(expose_route_match(route), "listeners"), name) {
        const struct value *listener = draft_stored(plan->draft, KIND_LISTENER, name->text);
        if (listener != NULL && is_http(listener) && has_tls(listener) == is_tls)
            return listener;
    }
    return NULL;
}

/* Returns a Listener that serves this Route, or else another Route of the host. */
static const struct value *host_listener(const struct expose_plan *plan, bool is_tls)
{
    const struct value *found =
        route_listener(plan, draft_stored(plan->draft, KIND_ROUTE, plan->name), is_tls);

    draft_each (plan->draft->stored[KIND_ROUTE], route)
        if (found == NULL &&
            draft_contains(value_get(expose_route_match(route), "hosts"), plan->args->host))
            found = route_listener(plan, route, is_tls);
    return found;
}

/* Returns a Listener that redirects the host to HTTPS. */
static const struct value *redirecting_listener(const struct expose_plan *plan)
{
    draft_each (plan->draft->stored[KIND_LISTENER], listener)
        if (expose_find_redirect(draft_spec(listener), plan->args->host) != NULL)
            return listener;
    return NULL;
}

/* Returns a Listener that redirects some host to the chosen TLS Listener. */
static const struct value *paired_listener(const struct expose_plan *plan)
{
    draft_each (plan->draft->stored[KIND_LISTENER], listener)
        draft_each (value_get(draft_spec(listener), "httpsRedirects"), redirect)
            if (slice_equal(value_text(redirect, "listener"), plan->listener))
                return listener;
    return NULL;
}

static bool wants_tls(const struct expose_plan *plan)
{
    const struct expose_args *args = plan->args;
    const struct value *route = draft_stored(plan->draft, KIND_ROUTE, plan->name);
    bool is_same;

    if (args->tls != EXPOSE_TLS_UNSET || args->is_any_host)
        return args->tls == EXPOSE_TLS_INTERNAL;
    if (route_listener(plan, route, true) != NULL)
        return true;
    const struct value *given =
        args->listen.size > 0 ? find_at(plan, parse_bind(args->listen), &is_same) : NULL;
    if (has_tls(given))
        return true;
    const struct value *plain = route_listener(plan, route, false);
    if (plain != NULL && given == NULL)
        return expose_find_redirect(draft_spec(plain), args->host) != NULL;
    if (given != NULL && expose_find_redirect(draft_spec(given), args->host) != NULL)
        return true;
    return plain == NULL &&
           (host_listener(plan, true) != NULL ||
            (args->listen.size == 0 && redirecting_listener(plan) != NULL));
}

/* The names are "http" and "https" on the default ports, else such as "http-8080". */
static struct slice create_listener(struct expose_plan *plan, struct slice address,
                                    bool is_tls)
{
    struct arena *arena = &plan->draft->arena;
    const char *scheme = is_tls ? "https" : "http";
    const unsigned port = parse_bind(address).port;
    struct slice name = port == (is_tls ? HTTPS_PORT : HTTP_PORT)
                            ? slice_from_string(scheme)
                            : arena_printf(arena, "%s-%u", scheme, port);

    for (unsigned i = 2; draft_stored(plan->draft, KIND_LISTENER, name) != NULL; i++)
        name = arena_printf(arena, "%s-%u-%u", scheme, port, i);
    draft_set_text(plan->draft, draft_edit(plan->draft, KIND_LISTENER, name), "bind",
                   address);
    return name;
}

/* Picks the Listener on the `given` address; without one `current`, or else the one on the
 * `fallback` address. The Listener becomes part of the draft even if it does not change, so
 * that the cluster reports whether it is open. */
static enum result choose(struct expose_plan *plan, const char *option, struct slice given,
                          const struct value *current, struct slice fallback, bool is_tls,
                          struct slice *ret_name, struct error *err)
{
    const struct slice address = given.size > 0 ? given : fallback;
    bool is_same = true;
    const struct value *listener = given.size == 0 && current != NULL
                                       ? current
                                       : find_at(plan, parse_bind(address), &is_same);

    if (listener == NULL) {
        *ret_name = create_listener(plan, address, is_tls);
        return GW_OK;
    }
    *ret_name = draft_name(listener);
    const struct slice bind = value_text(draft_spec(listener), "bind");
    if (!is_same && given.size > 0)
        return error_set(err, GW_CONFLICT,
                         "%s '%.*s' overlaps with Listener '%.*s' on '%.*s'; next: give %s "
                         "that address, or another port",
                         option, SLICE_ARG(given), SLICE_ARG(*ret_name), SLICE_ARG(bind),
                         option);
    if (!is_http(listener))
        return error_set(
            err, GW_CONFLICT,
            "Listener '%.*s' on '%.*s' has mode '%.*s', not http; next: choose "
            "another port with %s",
            SLICE_ARG(*ret_name), SLICE_ARG(bind),
            SLICE_ARG(value_text(draft_spec(listener), "mode")), option);
    if (has_tls(listener) != is_tls)
        return error_set(
            err, GW_CONFLICT,
            "Listener '%.*s' on '%.*s' serves %s, but '%.*s' needs %s there; next: "
            "choose another port with %s%s",
            SLICE_ARG(*ret_name), SLICE_ARG(bind), is_tls ? "plain HTTP" : "HTTPS",
            SLICE_ARG(plan->args->host), is_tls ? "HTTPS" : "plain HTTP", option,
            is_tls ? ", or pass --tls none" : "");
    draft_edit(plan->draft, KIND_LISTENER, *ret_name);
    return GW_OK;
}

static struct bind chosen_bind(struct expose_plan *plan, struct slice name)
{
    const struct value *stored = draft_stored(plan->draft, KIND_LISTENER, name);

    return stored != NULL ? node_bind(plan, stored)
                          : parse_bind(value_text(
                                draft_edit(plan->draft, KIND_LISTENER, name), "bind"));
}

static enum result check_no_loop(struct expose_plan *plan, struct slice name,
                                 struct error *err)
{
    const struct bind bind = chosen_bind(plan, name);

    for (size_t i = 0; i < plan->args->upstream_count; i++) {
        struct bind upstream = parse_bind(plan->args->upstreams[i]);
        if (slice_equal(upstream.host, SLICE("localhost")))
            upstream.host = SLICE("127.0.0.1");
        const bool is_loopback = slice_equal(upstream.host, SLICE("127.0.0.1")) ||
                                 slice_equal(upstream.host, SLICE("::1"));
        if (is_loopback ? do_binds_overlap(upstream, bind) : is_same_bind(upstream, bind))
            return error_set(err, GW_CONFLICT,
                             "upstream '%.*s' is the address of the gateway's own Listener "
                             "'%.*s'; next: choose another port with %s",
                             SLICE_ARG(plan->args->upstreams[i]), SLICE_ARG(name),
                             slice_equal(name, plan->listener) ? "--listen"
                                                               : "--http-listen");
    }
    return GW_OK;
}

static enum result choose_plain_listener(struct expose_plan *plan, struct error *err)
{
    const struct expose_args *args = plan->args;
    const struct value *route = draft_stored(plan->draft, KIND_ROUTE, plan->name);
    const struct value *current = redirecting_listener(plan);
    const struct bind tls_bind = chosen_bind(plan, plan->listener);

    if (args->skips_redirect) {
        if (current != NULL)
            expose_remove_redirect(plan->draft, draft_name(current), args->host);
        return GW_OK;
    }
    /* A host that was exposed with TLS and without a redirect stays that way. */
    if (args->http_listen.size == 0 && current == NULL &&
        (route_listener(plan, route, true) != NULL ||
         (route == NULL && host_listener(plan, true) != NULL)))
        return GW_OK;
    if (args->http_listen.size > 0 &&
        do_binds_overlap(parse_bind(args->http_listen), tls_bind))
        return error_set(err, GW_USAGE,
                         "--http-listen '%.*s' is also the HTTPS address; next: choose two "
                         "different ports",
                         SLICE_ARG(args->http_listen));
    if (current == NULL)
        current = host_listener(plan, false);
    const struct slice fallback =
        expose_join_address(&plan->draft->arena, tls_bind.host, HTTP_PORT);
    bool is_same;
    const struct value *standard = find_at(plan, parse_bind(fallback), &is_same);
    if (current == NULL && (standard == NULL || !is_http(standard) || has_tls(standard)))
        current = paired_listener(plan);
    if (choose(plan, "--http-listen", args->http_listen, current, fallback, false,
               &plan->plain_listener, err) != GW_OK)
        return err->code;
    return check_no_loop(plan, plan->plain_listener, err);
}

enum result expose_choose_listeners(struct expose_plan *plan, struct error *err)
{
    const struct expose_args *args = plan->args;

    plan->is_tls = wants_tls(plan);
    if (!plan->is_tls && args->http_listen.size > 0)
        return error_set(err, GW_USAGE,
                         "--http-listen '%.*s' needs TLS; next: add --tls internal, or use "
                         "--listen for plain HTTP",
                         SLICE_ARG(args->http_listen));
    const struct value *redirecting = redirecting_listener(plan);
    const struct value *current = host_listener(plan, plan->is_tls);
    /* A new prefix joins the Listener that plain HTTP is redirected to. */
    const bool is_new = draft_stored(plan->draft, KIND_ROUTE, plan->name) == NULL;
    if (redirecting != NULL && (current == NULL || (is_new && plan->is_tls))) {
        const struct value *redirect =
            expose_find_redirect(draft_spec(redirecting), args->host);
        const struct value *target =
            plan->is_tls
                ? draft_stored(plan->draft, KIND_LISTENER, value_text(redirect, "listener"))
                : redirecting;
        if (target != NULL)
            current = target;
    }
    if (choose(plan, "--listen", args->listen, current,
               plan->is_tls ? SLICE(":443") : SLICE(":80"), plan->is_tls, &plan->listener,
               err) != GW_OK ||
        check_no_loop(plan, plan->listener, err) != GW_OK)
        return err->code;
    return plan->is_tls ? choose_plain_listener(plan, err) : GW_OK;
}

static bool verifies_clients(const struct value *listener_spec)
{
    return slice_equal(value_text(value_get(listener_spec, "tls"), "clientAuth"),
                       SLICE("required"));
}

enum result expose_keep_protection(struct expose_plan *plan, struct slice route,
                                   struct slice from, struct error *err)
{
    const struct value *old_spec =
        draft_spec(draft_stored(plan->draft, KIND_LISTENER, from));
    struct value *spec = draft_edit(plan->draft, KIND_LISTENER, plan->listener);
    const bool is_new = draft_stored(plan->draft, KIND_LISTENER, plan->listener) == NULL;

    if (verifies_clients(old_spec) && !verifies_clients(spec))
        return error_set(
            err, GW_CONFLICT,
            "Route '%.*s' would move from Listener '%.*s', which requires client "
            "certificates, to '%.*s', which does not; next: leave out --listen and "
            "--tls, or change match.listeners with gwctl edit route %.*s",
            SLICE_ARG(route), SLICE_ARG(from), SLICE_ARG(plan->listener), SLICE_ARG(route));
    draft_each (value_get(old_spec, "mandatoryPolicies"), policy) {
        if (is_new)
            draft_add_text(plan->draft, spec, "mandatoryPolicies", policy->text);
        if (!draft_contains(value_get(spec, "mandatoryPolicies"), policy->text))
            return error_set(
                err, GW_CONFLICT,
                "Route '%.*s' would lose the mandatory Policy '%.*s' of Listener '%.*s'; "
                "next: add that Policy to mandatoryPolicies of Listener '%.*s'",
                SLICE_ARG(route), SLICE_ARG(policy->text), SLICE_ARG(from),
                SLICE_ARG(plan->listener));
    }
    draft_each (value_get(old_spec, "policies"), policy) {
        if (is_new)
            draft_add_text(plan->draft, spec, "policies", policy->text);
        const struct value *route_spec =
            draft_spec(draft_stored(plan->draft, KIND_ROUTE, route));
        if (!draft_contains(value_get(spec, "policies"), policy->text) &&
            !draft_contains(value_get(spec, "mandatoryPolicies"), policy->text) &&
            !draft_contains(value_get(route_spec, "policies"), policy->text))
            return error_set(
                err, GW_CONFLICT,
                "Route '%.*s' would lose Policy '%.*s' by moving from Listener "
                "'%.*s' to '%.*s'; next: add that Policy to the Route or to "
                "Listener '%.*s'",
                SLICE_ARG(route), SLICE_ARG(policy->text), SLICE_ARG(from),
                SLICE_ARG(plan->listener), SLICE_ARG(plan->listener));
    }
    return GW_OK;
}
