/* Two passes over the Routes. The first collects the pairs of secret and destination that
 * the change may have affected. The second removes those that existed before it. The
 * catalog's index limits the passes to the Routes that can send a secret. */
#include "node/control/config/secret_destinations.h"

#include "http/fields.h"
#include "model/catalog/effective.h"

#include <openssl/sha.h>

/* One secret header on its way through one Route. */
struct delivery {
    const struct resource *holder; /* the Policy or Route that has the secret */
    struct slice header;
    bool is_added;
    const struct resource *route;
    struct slice service;
};

struct survey {
    const struct secret_author *author;
    const struct catalog *catalog;
    bool is_before;
    struct table fresh; /* digest of secret and destination to struct delivery */
    struct table seen;  /* digests of the deliveries of this pass */
    struct arena arena, scratch;
    struct buffer key;
    bool has_failed;
};

/* --- destinations --------------------------------------------------------- */

static void key_add(struct survey *survey, struct slice part)
{
    buffer_printf(&survey->key, "%zu:", part.size);
    buffer_append_slice(&survey->key, part);
}

/* Adds the digest of the key to `table`. False if it was there already. */
static bool put_key(struct survey *survey, struct table *table, void *value)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];

    SHA256((const unsigned char *)survey->key.data, survey->key.size, digest);
    if (table_get(table, slice_of(digest, sizeof digest)) != NULL)
        return false;
    const struct slice copy = arena_copy(&survey->arena, slice_of(digest, sizeof digest));
    survey->has_failed |= copy.data == NULL || !table_put(table, copy, value);
    return true;
}

/* The key holds the secret and what all endpoints of the Service have in common. */
static void note_destination(struct survey *survey, struct delivery *delivery,
                             struct slice name, int type, unsigned port)
{
    const size_t common = survey->key.size;
    unsigned char digest[SHA256_DIGEST_LENGTH];

    key_add(survey, name);
    buffer_printf(&survey->key, "%d %u", type, port);
    if (survey->is_before) {
        SHA256((const unsigned char *)survey->key.data, survey->key.size, digest);
        table_remove(&survey->fresh, slice_of(digest, sizeof digest));
    } else {
        put_key(survey, &survey->fresh, delivery);
    }
    survey->key.size = common;
}

static void note_service(struct survey *survey, struct delivery delivery, struct slice name)
{
    const struct resource *service =
        name.size == 0 ? NULL : catalog_get(survey->catalog, KIND_SERVICE, name);
    const struct rewrite_spec *rewrite = delivery.route->route->rewrite;

    if (service == NULL)
        return;
    survey->key.size = 0;
    key_add(survey, delivery.holder->key);
    key_add(survey, delivery.is_added ? SLICE("add") : SLICE("set"));
    key_add(survey, delivery.header);
    key_add(survey, rewrite == NULL ? SLICE("") : rewrite->host);
    const size_t without_service = survey->key.size;
    key_add(survey, name);
    if (!put_key(survey, &survey->seen, survey))
        return;
    survey->key.size = without_service;

    struct delivery *kept = arena_alloc(&survey->arena, sizeof *kept);
    if (kept == NULL) {
        survey->has_failed = true;
        return;
    }
    *kept = delivery;
    kept->service = name;
    const struct service_spec spec = service_effective(
        service->service, &catalog_settings(survey->catalog)->defaults.service);
    buffer_printf(&survey->key, "%d ", spec.tls == NULL ? -1 : spec.tls->verify);
    if (spec.tls != NULL) {
        buffer_printf(&survey->key, "%d ", spec.tls->ca.form);
        key_add(survey, spec.tls->ca.value);
        key_add(survey, spec.tls->sni);
    }
    for (size_t i = 0; i < spec.endpoints.count; i++)
        note_destination(survey, kept, spec.endpoints.items[i].address, -1, 0);
    for (size_t i = 0; i < spec.dns.count; i++)
        note_destination(survey, kept, spec.dns.items[i].name, spec.dns.items[i].type,
                         spec.dns.items[i].port);
}

/* The Services that get a Route's requests, by index. Some names are empty. */
static size_t service_count(const struct route_spec *route)
{
    return route->split.count + 3;
}

static struct slice service_at(const struct route_spec *route, size_t index)
{
    if (index == 0)
        return route->service;
    if (index == 1)
        return route->mirror == NULL ? SLICE("") : route->mirror->service;
    if (index == 2)
        return route->fallback == NULL ? SLICE("") : route->fallback->service;
    return route->split.items[index - 3].service;
}

/* --- routes --------------------------------------------------------------- */

/* A later section that sets or removes the header replaces the secret, as in
 * node/policy/headers.c. */
static bool is_overridden(const struct effective_stack *stack, size_t at, struct slice name)
{
    for (size_t i = at + 1; i < stack->count; i++) {
        const struct headers_policy *later = stack->items[i].section;
        bool (*const is_same)(struct slice, struct slice) =
            stack->items[i].origin.is_mandatory && !stack->items[at].origin.is_mandatory
                ? fields_same_cgi_name
                : slice_equal;
        for (size_t k = 0; k < later->request.remove.count; k++)
            if (is_same(later->request.remove.items[k], name))
                return true;
        for (size_t k = 0; k < later->request.replace.count; k++)
            if (is_same(later->request.replace.items[k].name, name))
                return true;
    }
    return false;
}

static void note_section(struct survey *survey, const struct resource *route,
                         const struct effective_stack *stack, size_t at)
{
    const struct headers_policy *policy = stack->items[at].section;
    const struct header_changes *request = &policy->request;
    const size_t set_count = request->replace.count;

    for (size_t i = 0; i < set_count + request->add.count; i++) {
        const struct pair *pair =
            i < set_count ? &request->replace.items[i] : &request->add.items[i - set_count];
        if (pair->secret == NULL || secrets_is_owned(survey->author, pair->secret) ||
            is_overridden(stack, at, pair->name))
            continue;
        const struct delivery delivery = {.holder = stack->items[at].origin.resource,
                                          .header = pair->name,
                                          .is_added = i >= set_count,
                                          .route = route};
        for (size_t k = 0; k < service_count(route->route); k++)
            note_service(survey, delivery, service_at(route->route, k));
    }
}

static void note_route_on(struct survey *survey, const struct resource *route,
                          const struct resource *listener)
{
    struct effective effective;

    if (effective_policy(&survey->scratch, survey->catalog, listener, route, &effective))
        for (size_t i = 0; i < effective.headers.count; i++)
            note_section(survey, route, &effective.headers, i);
    else
        survey->has_failed = true;
    arena_reset(&survey->scratch);
}

static bool is_served_on(const struct route_match *match, const struct resource *listener)
{
    bool is_listed = match->listeners.count == 0;

    for (size_t i = 0; i < match->listeners.count; i++)
        is_listed |= slice_equal(match->listeners.items[i], listener->name);
    return is_listed && listener->listener->mode == LISTENER_HTTP;
}

/* A Route that no Listener serves counts too, so that an operator can add the Listener. */
static void note_route(struct survey *survey, const struct resource *route)
{
    const struct resource *listener;
    bool is_served = false;

    catalog_each(survey->catalog, KIND_LISTENER, listener)
    {
        if (!is_served_on(&route->route->match, listener))
            continue;
        is_served = true;
        note_route_on(survey, route, listener);
    }
    if (!is_served)
        note_route_on(survey, route, NULL);
}

/* --- the change ----------------------------------------------------------- */

struct scope {
    bool has_routes, has_services;
    bool has_shared; /* a Policy, Listener or the Cluster: it can affect any Route */
    bool has_secret_policies; /* before the change */
};

static struct cow_set_cursor seek_holders(const struct catalog *catalog)
{
    return cow_set_seek(&catalog->referrers, CATALOG_ORDER_SECRET_HEADERS);
}

static struct scope scope_of(const struct catalog *before, const struct change *change)
{
    struct scope scope = {0};
    struct cow_set_cursor holders = seek_holders(before);
    const struct resource *holder;

    for (size_t i = 0; i < change->count; i++) {
        const enum kind kind = change->items[i].kind;
        if (change->items[i].action == CHANGE_UNCHANGED)
            continue;
        scope.has_routes |= kind == KIND_ROUTE;
        scope.has_services |= kind == KIND_SERVICE;
        scope.has_shared |=
            kind == KIND_POLICY || kind == KIND_LISTENER || kind == KIND_CLUSTER;
    }
    if (!scope.has_routes && !scope.has_services && !scope.has_shared)
        return scope;
    while (!scope.has_secret_policies &&
           (holder = cow_set_next_of(&holders, CATALOG_ORDER_SECRET_HEADERS)) != NULL)
        scope.has_secret_policies = holder->kind == KIND_POLICY;
    return scope;
}

static bool may_send_secret(const struct scope *scope, const struct resource *route)
{
    return route != NULL &&
           (scope->has_secret_policies || catalog_sends_secret(route->route->own_policy));
}

static bool uses_service_of(const struct change *change, const struct route_spec *route)
{
    for (size_t i = 0; i < service_count(route); i++) {
        const struct slice name = service_at(route, i);
        if (name.size > 0 && change_find(change, KIND_SERVICE, name) != NULL)
            return true;
    }
    return false;
}

/* Notes the Routes of the change, as they are after it or were before. */
static void note_changed_routes(struct survey *survey, const struct scope *scope,
                                const struct change *change)
{
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        const struct resource *route = survey->is_before ? item->stored : item->resource;
        if (item->kind == KIND_ROUTE && item->action != CHANGE_UNCHANGED &&
            may_send_secret(scope, route))
            note_route(survey, route);
    }
}

/* Notes the Routes that the index lists under `order`. With `change`, only those that use
 * one of its Services. */
static void note_listed(struct survey *survey, const struct scope *scope, uint64_t order,
                        const struct change *change)
{
    struct cow_set_cursor cursor = cow_set_seek(&survey->catalog->referrers, order);
    const struct resource *route;

    while ((route = cow_set_next_of(&cursor, order)) != NULL)
        if (route->kind == KIND_ROUTE && may_send_secret(scope, route) &&
            (change == NULL || uses_service_of(change, route->route)))
            note_route(survey, route);
}

static void collect_after(struct survey *survey, const struct scope *scope,
                          const struct change *change)
{
    const struct resource *route;

    note_changed_routes(survey, scope, change);
    if (!scope->has_services && !scope->has_shared)
        return;
    if (!scope->has_secret_policies) {
        note_listed(survey, scope, CATALOG_ORDER_SECRET_HEADERS,
                    scope->has_shared ? NULL : change);
    } else if (scope->has_shared) {
        catalog_each(survey->catalog, KIND_ROUTE, route) note_route(survey, route);
    } else {
        for (size_t i = 0; i < change->count; i++)
            if (change->items[i].kind == KIND_SERVICE)
                note_listed(survey, scope,
                            catalog_reference_order(KIND_SERVICE, change->items[i].name),
                            change);
    }
}

static void remove_before(struct survey *survey, const struct scope *scope,
                          const struct change *change)
{
    const struct resource *route;

    note_changed_routes(survey, scope, change);
    if (survey->fresh.count > 0 && !scope->has_secret_policies) {
        note_listed(survey, scope, CATALOG_ORDER_SECRET_HEADERS, NULL);
        return;
    }
    catalog_each(survey->catalog, KIND_ROUTE, route)
    {
        if (survey->fresh.count == 0)
            return;
        note_route(survey, route);
    }
}

static enum result conclude(const struct survey *survey, struct error *err)
{
    size_t position = 0;

    if (survey->has_failed || survey->key.failed)
        return error_set(err, GW_NO_MEMORY, "check where secrets are sent");
    const struct table_slot *slot = table_next(&survey->fresh, &position);
    if (slot == NULL)
        return GW_OK;
    const struct delivery *delivery = slot->value;
    return error_set(
        err, GW_FORBIDDEN,
        "Route/%.*s would send the secret header '%.*s' of %s/%.*s to a new destination "
        "through Service/%.*s: an operator may do that only with its own secret; ask an "
        "admin",
        SLICE_ARG(delivery->route->name), SLICE_ARG(delivery->header),
        kind_name(delivery->holder->kind), SLICE_ARG(delivery->holder->name),
        SLICE_ARG(delivery->service));
}

static enum result check_indexed(const struct secret_author *author,
                                 const struct catalog *before, const struct change *change,
                                 struct error *err)
{
    const struct scope scope = scope_of(before, change);
    struct catalog after;
    struct survey survey = {.author = author, .catalog = &after};

    if (!scope.has_routes && !scope.has_services && !scope.has_shared)
        return GW_OK;
    table_init(&survey.fresh);
    table_init(&survey.seen);
    arena_init(&survey.arena, 0, 0);
    arena_init(&survey.scratch, 0, 0);
    buffer_init(&survey.key, 0);
    catalog_clone(before, &after);
    survey.has_failed = !catalog_apply(&after, change, NULL, NULL);
    collect_after(&survey, &scope, change);

    table_deinit(&survey.seen);
    table_init(&survey.seen);
    survey.catalog = before;
    survey.is_before = true;
    remove_before(&survey, &scope, change);

    const enum result result = conclude(&survey, err);
    catalog_deinit(&after);
    buffer_deinit(&survey.key);
    arena_deinit(&survey.scratch);
    arena_deinit(&survey.arena);
    table_deinit(&survey.seen);
    table_deinit(&survey.fresh);
    return result;
}

enum result secret_destinations_check(const struct secret_author *author,
                                      const struct catalog *before,
                                      const struct change *change, struct error *err)
{
    struct catalog indexed;

    catalog_clone(before, &indexed);
    const enum result result =
        catalog_index(&indexed)
            ? check_indexed(author, &indexed, change, err)
            : error_set(err, GW_NO_MEMORY, "check where secrets are sent");
    catalog_deinit(&indexed);
    return result;
}
