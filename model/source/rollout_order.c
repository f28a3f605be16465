/* Each item of the change is a node of a dependency graph. The rules:
 *
 * - An object is created before what refers to it, and deleted after that.
 * - Routes that overlap change in the order of rollout_routes.h.
 * - A "switch" is a change that alters the protection or the upstream of Routes from
 *   outside: to a Policy's auth, authorize or addresses, to a Service's endpoints, or
 *   to the Listeners and the Cluster. The switches of one Route happen together. They
 *   also happen together with a change to that Route's own protection, because protection
 *   may be moving from one object to the other.
 *
 * Without an edge, items follow `enum phase`. */
#include "model/source/rollout_order.h"

#include "model/formats/units.h"
#include "model/source/rollout_routes.h"

#define EDGES_MAX 20000000
#define NO_NODE   UINT32_MAX

/* A hub is an extra graph node, numbered after the items. It keeps objects that are
 * validated as a set in one part. */
enum hub { HUB_LISTENERS, HUB_REGIONS, HUB_OLD_REGIONS, HUB_ADMINS, HUB_COUNT };

struct ordering {
    const struct catalog *before;
    struct catalog after;
    const struct change *change;
    struct dependency_graph graph;
    struct rollout_routes routes;
    struct arena arena;
    bool *is_switch; /* per node */
    /* Whether a Listener or the Cluster protects Routes that do not ask for it. */
    bool inherits_before, inherits_after;
    bool reorders_routes; /* an edge may take a Route out of its phase or order */
    struct buffer left, right;
};

/* The state of a walk over one object's references. */
struct walk {
    struct ordering *ordering;
    const struct catalog *catalog;
    uint32_t node;         /* of the object; NO_NODE: it is unchanged */
    uint32_t guard_switch; /* a Route's first switch other than a Service, or NO_NODE */
    bool changes_access;   /* the object's own match, protection or upstream changes */
    bool is_protected;
    void (*visit)(struct walk *walk, enum kind kind, struct slice name);
};

static const char *const guard_fields[] = {"auth", "authorize", "addresses", NULL};
static const char *const match_fields[] = {"match", "priority", NULL};
static const char *const route_fields[] = {
    "service", "split", "rewrite", "maintenance", "policies", "overridesAuth", NULL};
static const char *const service_fields[] = {"endpoints", "dns", NULL};
static const char *const cluster_fields[] = {"defaults", NULL};
static const char *const listener_fields[] = {
    "bind",    "mode",           "regions",
    "service", "policies",       "mandatoryPolicies",
    "tls",     "proxyProtocol",  "trustedProxies",
    "paths",   "httpsRedirects", NULL};

static uint32_t hub(const struct ordering *ordering, enum hub which)
{
    return (uint32_t)ordering->change->count + which;
}

static uint32_t node_of(const struct ordering *ordering, enum kind kind, struct slice name)
{
    const struct change_item *item = change_find(ordering->change, kind, name);

    return item == NULL || item->action == CHANGE_UNCHANGED
               ? NO_NODE
               : (uint32_t)(item - ordering->change->items);
}

static void need(struct ordering *ordering, uint32_t node, uint32_t needed)
{
    if (node != NO_NODE && needed != NO_NODE)
        dependency_graph_need(&ordering->graph, node, needed);
}

static void on_reference(void *context, const char *path, const char *label, enum kind kind,
                         struct slice name)
{
    struct walk *walk = context;

    (void)path;
    (void)label;
    walk->visit(walk, kind, name);
}

static void walk_references(struct walk *walk, const struct resource *resource,
                            void (*visit)(struct walk *, enum kind, struct slice))
{
    walk->visit = visit;
    schema_references(kind_schema(resource->kind), resource->spec, "spec", on_reference,
                      walk);
}

/* ---- what changes ---- */

static void write_field(struct buffer *out, const struct resource *resource,
                        const char *name)
{
    const void *object = resource->spec;
    const struct field *field =
        schema_field(kind_schema(resource->kind), slice_from_string(name), &object);
    struct json_writer writer;

    out->size = 0;
    json_writer_init(&writer, out, false);
    if (field_is_set(object, field->number))
        schema_emit_field(&writer, field, object, false);
}

/* True also where the object is created or deleted. */
static bool differs(struct ordering *ordering, const struct change_item *item,
                    const char *const *fields)
{
    if (item->stored == NULL || item->resource == NULL)
        return true;
    for (; *fields != NULL; fields++) {
        write_field(&ordering->left, item->stored, *fields);
        write_field(&ordering->right, item->resource, *fields);
        if (!slice_equal(buffer_slice(&ordering->left), buffer_slice(&ordering->right)))
            return true;
    }
    return false;
}

static bool has_guard(const struct policy_spec *policy)
{
    return policy->auth != NULL || policy->authorize != NULL || policy->addresses != NULL;
}

static void note_guard(struct walk *walk, enum kind kind, struct slice name)
{
    const struct resource *policy =
        kind == KIND_POLICY ? catalog_get(walk->catalog, kind, name) : NULL;

    walk->is_protected |= policy != NULL && has_guard(policy->policy);
}

/* A Route that rejects or redirects requests may hide a path of a broader Route. */
static bool is_protected(const struct catalog *catalog, const struct resource *route)
{
    const struct route_spec *spec = route->route;
    struct walk walk = {.catalog = catalog};

    walk_references(&walk, route, note_guard);
    return walk.is_protected || has_guard(spec->own_policy) || spec->redirect != NULL ||
           spec->maintenance != NULL ||
           (spec->respond != NULL && spec->respond->status >= 300);
}

/* ---- Listeners and the Cluster ---- */

static void link_inherited(struct walk *walk, enum kind kind, struct slice name)
{
    struct ordering *ordering = walk->ordering;
    const uint32_t node = node_of(ordering, kind, name);

    note_guard(walk, kind, name);
    if (node == NO_NODE || !ordering->is_switch[node])
        return;
    dependency_graph_join(&ordering->graph, node, hub(ordering, HUB_LISTENERS));
    ordering->is_switch[hub(ordering, HUB_LISTENERS)] = true;
}

/* Returns whether Routes may inherit protection in this catalog. */
static bool link_inherited_policies(struct ordering *ordering,
                                    const struct catalog *catalog)
{
    struct walk walk = {.ordering = ordering, .catalog = catalog};
    const struct resource *resource;

    catalog_each(catalog, KIND_CLUSTER, resource)
    {
        walk_references(&walk, resource, link_inherited);
    }
    catalog_each(catalog, KIND_LISTENER, resource)
    {
        const struct listener_tls *tls = resource->listener->tls;
        walk_references(&walk, resource, link_inherited);
        walk.is_protected |= tls != NULL && tls->client_auth != CLIENT_AUTH_NONE;
    }
    return walk.is_protected;
}

static uint16_t port_of(const struct resource *listener)
{
    struct slice host;
    uint16_t port = 0;

    host_port_parse(listener->listener->bind, true, &host, &port);
    return port;
}

static bool is_port_reused(const struct ordering *ordering, const struct resource *deleted)
{
    const struct resource *listener;

    catalog_each(&ordering->after, KIND_LISTENER, listener)
    {
        if (port_of(listener) == port_of(deleted))
            return true;
    }
    return false;
}

/* The leader creates an internal CA if there is none, and refuses to delete one in use. */
static void link_certificate(struct ordering *ordering, uint32_t node)
{
    const struct change_item *item = &ordering->change->items[node];
    const uint32_t ca = node_of(ordering, KIND_CERTIFICATE, SLICE(INTERNAL_CA_NAME));

    if (item->resource != NULL && item->resource->certificate->internal != NULL)
        need(ordering, node, ca);
    if (item->stored != NULL && item->stored->certificate->internal != NULL)
        need(ordering, ca, node);
}

/* Marks the item if it is a switch, and ties it to its hub. */
static void classify(struct ordering *ordering, uint32_t node)
{
    const struct change_item *item = &ordering->change->items[node];
    const bool is_update = item->action == CHANGE_CHANGED, is_put = item->resource != NULL;
    const uint32_t listeners = hub(ordering, HUB_LISTENERS);
    struct dependency_graph *graph = &ordering->graph;

    switch (item->kind) {
    case KIND_POLICY:
        ordering->is_switch[node] = is_update && differs(ordering, item, guard_fields);
        break;
    case KIND_SERVICE:
        ordering->is_switch[node] = is_update && differs(ordering, item, service_fields);
        /* With the second Region, every endpoint must name its own. */
        if (item->stored != NULL && catalog_count(ordering->before, KIND_REGION) < 2 &&
            catalog_count(&ordering->after, KIND_REGION) >= 2)
            need(ordering, hub(ordering, HUB_REGIONS), node);
        break;
    case KIND_LISTENER:
        if (!is_put && !is_port_reused(ordering, item->stored))
            break;
        dependency_graph_join(graph, node, listeners);
        ordering->is_switch[listeners] |= differs(ordering, item, listener_fields);
        break;
    case KIND_CLUSTER:
        dependency_graph_join(graph, node, listeners);
        ordering->is_switch[listeners] |= differs(ordering, item, cluster_fields);
        break;
    case KIND_REGION:
        dependency_graph_join(graph, node,
                              hub(ordering, is_put ? HUB_REGIONS : HUB_OLD_REGIONS));
        break;
    case KIND_ADMIN: /* no part may leave the cluster without an admin */
        dependency_graph_join(graph, node, hub(ordering, HUB_ADMINS));
        break;
    case KIND_CERTIFICATE:
        link_certificate(ordering, node);
        break;
    default:
        break;
    }
}

/* ---- references ---- */

static void link_new_reference(struct walk *walk, enum kind kind, struct slice name)
{
    struct ordering *ordering = walk->ordering;
    const uint32_t node = node_of(ordering, kind, name);

    if (node != NO_NODE && (ordering->change->items[node].action == CHANGE_CREATED ||
                            (walk->changes_access && ordering->is_switch[node])))
        need(ordering, walk->node, node);
}

static void link_old_reference(struct walk *walk, enum kind kind, struct slice name)
{
    struct ordering *ordering = walk->ordering;
    const uint32_t node = node_of(ordering, kind, name);

    if (node == NO_NODE)
        return;
    const struct change_item *item = &ordering->change->items[node];
    if (item->resource == NULL ||
        (kind == KIND_LISTENER &&
         item->stored->listener->mode != item->resource->listener->mode))
        need(ordering, node, walk->node);
}

static void link_references(struct ordering *ordering, uint32_t node, bool changes_access)
{
    const struct change_item *item = &ordering->change->items[node];
    struct walk walk = {
        .ordering = ordering, .node = node, .changes_access = changes_access};

    if (item->resource != NULL)
        walk_references(&walk, item->resource, link_new_reference);
    if (item->stored != NULL)
        walk_references(&walk, item->stored, link_old_reference);
}

/* ---- Routes ---- */

struct old_route {
    struct walk walk; /* first: the callbacks get its address */
    const struct resource *route;
    bool keeps_match;
};

static void join_guard(struct walk *walk, enum kind kind, struct slice name)
{
    const uint32_t node =
        kind == KIND_POLICY ? node_of(walk->ordering, kind, name) : NO_NODE;

    if (node == NO_NODE || !walk->ordering->is_switch[node])
        return;
    if (walk->guard_switch == NO_NODE)
        walk->guard_switch = node;
    dependency_graph_join(&walk->ordering->graph, node, walk->guard_switch);
}

/* `may_expose`: the switch may give access to something that the old Route did not. */
static void link_switch(const struct old_route *old, uint32_t node, bool may_expose)
{
    struct ordering *ordering = old->walk.ordering;

    ordering->reorders_routes = true;
    if (old->walk.changes_access && may_expose)
        need(ordering, node, old->walk.node);
    if (old->keeps_match)
        rollout_routes_add(&ordering->routes, old->route, node,
                           may_expose ? ROUTE_STEP_CHANGE_SHARED
                                      : ROUTE_STEP_PROTECT_SHARED,
                           old->walk.is_protected);
}

static void link_service(struct walk *walk, enum kind kind, struct slice name)
{
    const struct old_route *old = (const struct old_route *)walk;
    struct ordering *ordering = old->walk.ordering;
    const uint32_t node = kind == KIND_SERVICE ? node_of(ordering, kind, name) : NO_NODE;

    if (node == NO_NODE || !ordering->is_switch[node])
        return;
    need(ordering, node, old->walk.guard_switch);
    if (old->walk.is_protected)
        need(ordering, old->walk.guard_switch, node);
    link_switch(old, node, true);
}

static bool changes_access(struct ordering *ordering, const struct change_item *item)
{
    return differs(ordering, item, match_fields) || differs(ordering, item, route_fields) ||
           differs(ordering, item, guard_fields);
}

/* For every stored Route, changed or not. */
static void link_old_route(struct ordering *ordering, const struct resource *route)
{
    const uint32_t node = node_of(ordering, KIND_ROUTE, route->name);
    const struct change_item *item =
        node == NO_NODE ? NULL : &ordering->change->items[node];
    const uint32_t listeners = hub(ordering, HUB_LISTENERS);
    struct old_route old = {
        .walk = {.ordering = ordering,
                 .node = node,
                 .guard_switch = ordering->is_switch[listeners] ? listeners : NO_NODE,
                 .changes_access = item != NULL && changes_access(ordering, item),
                 .is_protected =
                     ordering->inherits_before || is_protected(ordering->before, route)},
        .route = route,
        .keeps_match = item == NULL || !differs(ordering, item, match_fields)};
    /* A new Listener would serve a Route that is about to be limited to others. */
    const bool narrows_listeners = item != NULL && item->resource != NULL &&
                                   route->route->match.listeners.count == 0 &&
                                   item->resource->route->match.listeners.count > 0;

    walk_references(&old.walk, route, join_guard);
    if (old.walk.guard_switch != NO_NODE)
        link_switch(&old, old.walk.guard_switch,
                    old.walk.is_protected || narrows_listeners);
    walk_references(&old.walk, route, link_service);
    if (!old.keeps_match) {
        rollout_routes_add(&ordering->routes, route, node, ROUTE_STEP_REMOVE, true);
        ordering->reorders_routes = true;
    } else if (old.walk.changes_access) {
        rollout_routes_add(&ordering->routes, route, node, ROUTE_STEP_CHANGE, true);
    }
}

static void link_route(struct ordering *ordering, uint32_t node)
{
    const struct change_item *item = &ordering->change->items[node];
    const uint32_t listeners = hub(ordering, HUB_LISTENERS);
    const bool is_access_change = changes_access(ordering, item);

    link_references(ordering, node, is_access_change);
    if (item->resource == NULL || !is_access_change)
        return;
    if (ordering->is_switch[listeners])
        need(ordering, node, listeners);
    if (differs(ordering, item, match_fields))
        rollout_routes_add(&ordering->routes, item->resource, node, ROUTE_STEP_ADD,
                           ordering->inherits_after ||
                               is_protected(&ordering->after, item->resource));
}

static void link_all(struct ordering *ordering)
{
    const struct change *change = ordering->change;
    const struct resource *route;

    for (uint32_t node = 0; node < change->count; node++)
        if (change->items[node].action != CHANGE_UNCHANGED)
            classify(ordering, node);
    ordering->inherits_before = link_inherited_policies(ordering, ordering->before);
    ordering->inherits_after = link_inherited_policies(ordering, &ordering->after);
    for (uint32_t node = 0; node < change->count; node++) {
        if (change->items[node].action == CHANGE_UNCHANGED)
            continue;
        if (change->items[node].kind == KIND_ROUTE)
            link_route(ordering, node);
        else
            link_references(ordering, node, true);
    }
    catalog_each(ordering->before, KIND_ROUTE, route)
    {
        link_old_route(ordering, route);
    }
}

/* ---- the order without edges ---- */

enum phase {
    PHASE_REGIONS,
    PHASE_SHARED, /* what Routes refer to, and changes to existing Consumers */
    PHASE_LISTENERS,
    PHASE_ROUTES,
    PHASE_SWITCHES,
    PHASE_CLIENTS, /* new credentials meet the new rules */
    PHASE_DELETES,
    PHASE_ADMINS, /* the change may replace the credential that applies it */
    PHASE_COUNT
};

static enum phase phase_of(const struct ordering *ordering, uint32_t node)
{
    const struct change_item *item = &ordering->change->items[node];

    if (item->kind == KIND_ADMIN)
        return PHASE_ADMINS;
    if (item->action == CHANGE_DELETED)
        return PHASE_DELETES;
    switch (item->kind) {
    case KIND_REGION:
        return PHASE_REGIONS;
    case KIND_CLUSTER:
    case KIND_LISTENER:
        return PHASE_LISTENERS;
    case KIND_ROUTE:
        return PHASE_ROUTES;
    case KIND_CONSUMER:
        return item->action == CHANGE_CREATED ? PHASE_CLIENTS : PHASE_SHARED;
    default:
        return ordering->is_switch[node] ? PHASE_SWITCHES : PHASE_SHARED;
    }
}

static size_t list_roots(struct ordering *ordering, uint32_t *roots)
{
    const struct change *change = ordering->change;
    size_t count = 0;

    for (enum phase phase = 0; phase < PHASE_COUNT; phase++) {
        if (phase == PHASE_ROUTES)
            count += rollout_routes_list(&ordering->routes, ROUTE_STEP_ADD, roots + count);
        if (phase == PHASE_DELETES)
            count +=
                rollout_routes_list(&ordering->routes, ROUTE_STEP_REMOVE, roots + count);
        for (uint32_t node = 0; node < change->count; node++)
            if (change->items[node].action != CHANGE_UNCHANGED &&
                phase_of(ordering, node) == phase)
                roots[count++] = node;
    }
    return count;
}

static enum result sort(struct ordering *ordering, dependency_group_fn take, void *owner)
{
    struct rollout_routes *routes = &ordering->routes;

    link_all(ordering);
    /* Linking overlapping Routes is expensive. It is skipped if the order of the roots is
     * enough, as in an import. */
    if (!routes->failed && (ordering->reorders_routes || routes->has_mixed_hosts) &&
        !rollout_routes_link(routes, &ordering->graph))
        return GW_TOO_LARGE;
    uint32_t *roots = arena_alloc(
        &ordering->arena, (ordering->change->count + routes->count) * sizeof *roots);
    if (roots == NULL || routes->failed || ordering->left.failed ||
        ordering->right.failed ||
        !dependency_graph_sort(&ordering->graph, roots, list_roots(ordering, roots), take,
                               owner))
        return GW_NO_MEMORY;
    return GW_OK;
}

enum result rollout_order(const struct catalog *before, const struct change *change,
                          dependency_group_fn take, void *owner)
{
    struct ordering ordering = {.before = before, .change = change};
    const uint32_t node_count = (uint32_t)change->count + HUB_COUNT;
    enum result result = GW_NO_MEMORY;

    arena_init(&ordering.arena, 0, 0);
    buffer_init(&ordering.left, 0);
    buffer_init(&ordering.right, 0);
    catalog_clone(before, &ordering.after);
    ordering.routes.arena = &ordering.arena;
    ordering.is_switch = arena_zalloc(&ordering.arena, node_count * sizeof(bool));
    if (dependency_graph_init(&ordering.graph, node_count, EDGES_MAX) &&
        ordering.is_switch != NULL && catalog_apply(&ordering.after, change, NULL, NULL))
        result = sort(&ordering, take, owner);
    dependency_graph_deinit(&ordering.graph);
    catalog_deinit(&ordering.after);
    buffer_deinit(&ordering.left);
    buffer_deinit(&ordering.right);
    arena_deinit(&ordering.arena);
    return result;
}
