/* The certificate of an exposed host, and its redirect from plain HTTP. */
#include "cli/expose/expose_plan.h"

#include "pki/chain.h"

/* Clients send no SNI for an IP address (RFC 6066 §3) and get the Listener's first
 * certificate, so all IP addresses share one. */
#define IP_CERTIFICATE "internal-ip"

enum coverage { COVERS_NOT, COVERS_BY_WILDCARD, COVERS_EXACTLY };

static const struct value *certificate_spec(const struct expose_plan *plan,
                                            struct slice name)
{
    return draft_spec(draft_stored(plan->draft, KIND_CERTIFICATE, name));
}

static bool is_internal(const struct value *spec)
{
    return value_get(spec, "internal") != NULL;
}

static enum coverage coverage_of(const struct value *spec, struct slice host)
{
    const struct value *hosts = value_get(spec, "hosts");
    const struct slice parent = slice_from(host, slice_find_byte(host, '.'));
    struct chain chain = {{NULL}, 0};
    struct error err;

    if (draft_contains(hosts, host))
        return COVERS_EXACTLY;
    draft_each (hosts, pattern) /* a certificate's wildcard stands for one label */
        if (slice_starts_with(pattern->text, SLICE("*.")) &&
            slice_equal(slice_from(pattern->text, 1), parent))
            return COVERS_BY_WILDCARD;
    if (draft_first(hosts) != NULL ||
        chain_from_pem(value_text(value_get(spec, "chain"), "inline"), &chain, &err) !=
            GW_OK)
        return COVERS_NOT;
    const enum coverage coverage = chain_has(&chain, host)      ? COVERS_EXACTLY
                                   : chain_covers(&chain, host) ? COVERS_BY_WILDCARD
                                                                : COVERS_NOT;
    chain_deinit(&chain);
    return coverage;
}

/* Returns the name of the certificate that a Listener presents for the host. */
static struct slice find_certificate(const struct expose_plan *plan,
                                     const struct value *listener_spec,
                                     enum coverage *ret_coverage)
{
    struct slice best = SLICE("");

    *ret_coverage = COVERS_NOT;
    draft_each (value_get(value_get(listener_spec, "tls"), "certificates"), name) {
        const enum coverage coverage =
            coverage_of(certificate_spec(plan, name->text), plan->args->host);
        if (coverage > *ret_coverage) {
            *ret_coverage = coverage;
            best = name->text;
        }
        if (plan->args->is_ip)
            break;
    }
    return best;
}

/* Returns the certificate that any Listener presents for the host. */
static struct slice find_certificate_elsewhere(const struct expose_plan *plan)
{
    struct slice name = SLICE("");
    enum coverage coverage;

    draft_each (plan->draft->stored[KIND_LISTENER], listener)
        if (name.size == 0)
            name = find_certificate(plan, draft_spec(listener), &coverage);
    return name;
}

/* The names in a certificate that nodes read from a file are unknown to gwctl. */
static bool has_unknown_names(const struct expose_plan *plan,
                              const struct value *listener_spec)
{
    draft_each (value_get(value_get(listener_spec, "tls"), "certificates"), name) {
        const struct value *spec = certificate_spec(plan, name->text);
        if (draft_first(value_get(spec, "hosts")) == NULL &&
            value_get(value_get(spec, "chain"), "inline") == NULL)
            return true;
    }
    return false;
}

static enum result attach(struct expose_plan *plan, struct value *listener_spec,
                          struct slice name, struct error *err)
{
    struct value *tls = draft_child(plan->draft, listener_spec, "tls", VALUE_MAP);
    struct value *before = value_get(tls, "certificates");
    const struct value *first = draft_first(before);

    if (!plan->args->is_ip || first == NULL || slice_equal(first->text, name)) {
        draft_add_text(plan->draft, tls, "certificates", name);
        return GW_OK;
    }
    const struct value *first_spec = certificate_spec(plan, first->text);
    if (!is_internal(first_spec))
        return error_set(
            err, GW_CONFLICT,
            "Listener '%.*s' presents Certificate '%.*s' to clients that connect "
            "by IP address, and it is not valid for '%.*s'; next: choose another "
            "port with --listen",
            SLICE_ARG(plan->listener), SLICE_ARG(first->text), SLICE_ARG(plan->args->host));
    draft_remove(tls, before);
    draft_add_text(plan->draft, tls, "certificates", name);
    draft_each (before, item)
        draft_add_text(plan->draft, tls, "certificates", item->text);
    return GW_OK;
}

struct slice expose_certificate_name(const struct expose_plan *plan)
{
    return plan->args->is_ip ? SLICE(IP_CERTIFICATE)
                             : expose_name(&plan->draft->arena, plan->args->host);
}

static enum result add_internal(struct expose_plan *plan, struct value *listener_spec,
                                struct error *err)
{
    const struct slice name = expose_certificate_name(plan);
    const struct value *stored = certificate_spec(plan, name);

    if (stored != NULL && !is_internal(stored))
        return error_set(err, GW_CONFLICT,
                         "Certificate '%.*s' exists and is not from the internal CA; next: "
                         "leave out --tls to use it, or delete it",
                         SLICE_ARG(name));
    struct value *spec = draft_edit(plan->draft, KIND_CERTIFICATE, name);
    draft_add_text(plan->draft, spec, "hosts", plan->args->host);
    draft_child(plan->draft, spec, "internal", VALUE_MAP);
    plan->uses_internal_ca = true;
    return attach(plan, listener_spec, name, err);
}

enum result expose_add_certificate(struct expose_plan *plan, struct error *err)
{
    struct value *listener_spec = draft_edit(plan->draft, KIND_LISTENER, plan->listener);
    enum coverage coverage;
    struct slice name = find_certificate(plan, listener_spec, &coverage);

    plan->uses_internal_ca = is_internal(certificate_spec(plan, name));
    if (plan->uses_internal_ca) {
        draft_edit(plan->draft, KIND_CERTIFICATE, name);
        return GW_OK;
    }
    if (plan->args->tls == EXPOSE_TLS_INTERNAL && coverage == COVERS_EXACTLY)
        return error_set(err, GW_CONFLICT,
                         "Listener '%.*s' already has Certificate '%.*s' for '%.*s'; next: "
                         "leave out --tls to use it, or remove it from the Listener",
                         SLICE_ARG(plan->listener), SLICE_ARG(name),
                         SLICE_ARG(plan->args->host));
    if (plan->args->tls == EXPOSE_TLS_INTERNAL)
        return add_internal(plan, listener_spec, err);
    if (coverage != COVERS_NOT || has_unknown_names(plan, listener_spec))
        return GW_OK;
    name = find_certificate_elsewhere(plan);
    if (name.size == 0)
        return error_set(
            err, GW_CONFLICT,
            "'%.*s' would be served over HTTPS by Listener '%.*s', which has no "
            "certificate for it; next: pass --tls internal or --tls none",
            SLICE_ARG(plan->args->host), SLICE_ARG(plan->listener));
    plan->uses_internal_ca = is_internal(certificate_spec(plan, name));
    return attach(plan, listener_spec, name, err);
}

size_t expose_specificity(const struct value *patterns, struct slice host)
{
    size_t best = 0;

    draft_each (patterns, pattern)
        if (slice_equal(pattern->text, host))
            return SIZE_MAX;
        else if (expose_pattern_matches(pattern->text, host) && pattern->text.size > best)
            best = pattern->text.size;
    return best;
}

struct value *expose_find_redirect(const struct value *listener_spec, struct slice host)
{
    struct value *found = NULL;
    size_t best = 0;

    draft_each (value_get(listener_spec, "httpsRedirects"), redirect) {
        const struct value *hosts = value_get(redirect, "hosts");
        const size_t included =
            draft_first(hosts) == NULL ? 1 : expose_specificity(hosts, host);
        const size_t excepted = expose_specificity(value_get(redirect, "except"), host);
        if (included > best || excepted > best) {
            found = included > excepted ? redirect : NULL;
            best = included > excepted ? included : excepted;
        }
    }
    return found;
}

void expose_forget_host(struct value *listener_spec, struct slice host)
{
    struct value *redirects = value_get(listener_spec, "httpsRedirects");

    draft_each (redirects, redirect) {
        draft_remove_text(redirect, "except", host);
        /* An entry without hosts would redirect every host. */
        if (draft_remove_text(redirect, "hosts", host) &&
            value_get(redirect, "hosts") == NULL)
            draft_remove(redirects, redirect);
    }
    if (redirects != NULL && redirects->count == 0)
        draft_remove(listener_spec, redirects);
}

void expose_remove_redirect(struct draft *draft, struct slice listener, struct slice host)
{
    struct value *spec = draft_edit(draft, KIND_LISTENER, listener);

    if (expose_find_redirect(spec, host) == NULL)
        return;
    expose_forget_host(spec, host);
    struct value *wider = expose_find_redirect(spec, host);
    if (wider != NULL)
        draft_add_text(draft, wider, "except", host);
}

/* A redirect must not cut off what the plain Listener serves today. Other Routes of the
 * host follow it to HTTPS. Hosts below a wildcard that have plain Routes are left alone. */
static enum result keep_other_routes(struct expose_plan *plan, struct value *redirect,
                                     struct error *err)
{
    struct draft *draft = plan->draft;
    const struct slice host = plan->args->host;
    const struct value *plain_spec =
        draft_spec(draft_stored(draft, KIND_LISTENER, plan->plain_listener));

    draft_each (plain_spec == NULL ? NULL : draft->stored[KIND_ROUTE], route) {
        const struct value *hosts = value_get(expose_route_match(route), "hosts");
        const struct value *listeners = value_get(expose_route_match(route), "listeners");
        const bool is_on_all = draft_first(listeners) == NULL;
        if (!is_on_all && !draft_contains(listeners, plan->plain_listener))
            continue;
        draft_each (hosts, other)
            if (!slice_equal(other->text, host) &&
                expose_pattern_matches(host, other->text) &&
                expose_find_redirect(plain_spec, other->text) == NULL)
                draft_add_text(draft, redirect, "except", other->text);
        /* Behind an existing redirect, the plain Listener does not serve the Route. */
        if (!draft_contains(hosts, host) || draft_contains(listeners, plan->listener) ||
            expose_find_redirect(plain_spec, host) != NULL)
            continue;
        if (expose_keep_protection(plan, draft_name(route), plan->plain_listener, err) !=
            GW_OK)
            return err->code;
        if (!is_on_all && !slice_equal(draft_name(route), plan->name))
            draft_add_text(
                draft, value_get(draft_edit(draft, KIND_ROUTE, draft_name(route)), "match"),
                "listeners", plan->listener);
    }
    return GW_OK;
}

enum result expose_add_redirect(struct expose_plan *plan, struct error *err)
{
    struct draft *draft = plan->draft;
    struct value *spec = draft_edit(draft, KIND_LISTENER, plan->plain_listener);
    struct value *redirect = expose_find_redirect(spec, plan->args->host);

    /* An entry with a port instead of a Listener is the operator's, for example for NAT. */
    if (redirect != NULL && (value_get(redirect, "listener") == NULL ||
                             slice_equal(value_text(redirect, "listener"), plan->listener)))
        return GW_OK;
    const struct slice target = value_text(redirect, "listener");
    const struct slice others =
        redirect == NULL
            ? SLICE("")
            : expose_routes_left_behind(plan, plan->args->host, target, plan->listener);
    if (others.size > 0) {
        expose_warn(
            plan,
            arena_printf(
                &draft->arena,
                "http://%.*s still redirects to Listener '%.*s', which serves Route %.*s; "
                "clients of Route '%.*s' must use the port of Listener '%.*s'",
                SLICE_ARG(plan->args->host), SLICE_ARG(target), SLICE_ARG(others),
                SLICE_ARG(plan->name), SLICE_ARG(plan->listener)));
        return GW_OK;
    }
    plan->moves_requests = true;
    expose_forget_host(spec, plan->args->host);
    struct value *redirects = draft_child(draft, spec, "httpsRedirects", VALUE_LIST);
    redirect = redirects->first;
    while (redirect != NULL &&
           (draft_first(value_get(redirect, "hosts")) == NULL ||
            !slice_equal(value_text(redirect, "listener"), plan->listener)))
        redirect = redirect->next;
    if (redirect == NULL) {
        redirect = draft_new(draft, VALUE_MAP);
        value_append(redirects, redirect);
    }
    draft_add_text(draft, redirect, "hosts", plan->args->host);
    draft_set_text(draft, redirect, "listener", plan->listener);
    return keep_other_routes(plan, redirect, err);
}
