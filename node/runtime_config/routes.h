/* The Routes of a runtime config with their policies, and the steps that compile them.
 * docs/internals/compilation.md describes the method. Most steps are in routes/. Private to
 * node/runtime_config. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTES_H
#define GW_NODE_RUNTIME_CONFIG_ROUTES_H

#include "node/runtime_config/objects/route_index.h"
#include "node/runtime_config/router/router.h"
#include "node/runtime_config/runtime_config.h"

struct compile;
struct route_terms;

/* A compiled Route, under its name. It holds the Service handles and the health state slots
 * of its plans. */
struct compiled_route {
    struct compiled base;
    struct health_state *health_state;
    const struct route_terms *terms; /* see route_terms.h */
    /* `match` with reserved characters decoded; `match` itself if it has no escaped one. */
    const struct router_route *decoded;
    struct router_route match;
    struct plan plans[]; /* one for each class of listeners */
};

struct routes {
    struct cow_map by_name; /* struct compiled_route */
    struct route_index index;
    struct router *router;
    struct router *decoded_router; /* NULL: no route has an escaped reserved character */
    struct router *sni_router;     /* NULL: no tls-passthrough Listener */
    /* The plans of TCP Listeners and of HTTPS redirects, and their owner. */
    struct plan *listener_plans;
    uint32_t listener_plan_count;
    struct compiled *listener_object;
    /* The filter chains that have no settings. All revisions since a full compile append
     * to the same list, which the number of filter combinations bounds. */
    struct compiled_shared *chains;
    uint64_t key_version; /* of struct compile_files */
};

/* The state of one compile_routes(). */
struct routes_compile {
    struct arena arena;
    const struct routes *previous; /* empty for a full compile */
    struct table changed;          /* the names in `names` */
    struct slice *names;           /* of the Routes to rebuild or remove */
    size_t name_count, name_capacity;
    bool is_all_changed;
    struct table counted; /* the names of the Services whose uses changed */
    struct table stale;   /* shared objects of `previous` that must not be reused, by key */
    bool is_all_stale;
    struct table fresh; /* shared objects that this compile made, each with a reference */
};

static inline struct compiled_route *compiled_route_of(struct cow_item *item)
{
    return item == NULL ? NULL : container_of(item, struct compiled_route, base.item);
}

/* `match` must be that of a plan. */
static inline const struct compiled_route *
compiled_route_of_match(const struct router_route *match)
{
    return container_of((void *)(uintptr_t)match, struct compiled_route, match);
}

/* compile_routes.c */
void routes_deinit(struct routes *routes);

/* route_lookup.c: borrowed from the runtime config; NULL: there is no such Route. */
const struct compiled_route *routes_find(const struct runtime_config *runtime,
                                         struct slice name);

/* route_changes.c: lists the Routes to rebuild, and updates the Services' use counts.
 * False: out of memory. */
bool route_changes_find(struct compile *compile);

/* compile_route.c: *ret_route has one reference. */
enum result compile_route(struct compile *compile, const struct resource *resource,
                          struct compiled_route **ret_route, struct error *err);
/* route_keys.c: the references that a Route's plans hold. */
enum result route_keys_take_slots(struct compile *compile, struct compiled_route *route,
                                  struct error *err);
void route_keys_release(struct compiled_route *route);
/* Calls `visit` for each distinct use of a Service by the Route, until it returns false. */
typedef bool (*route_use_fn)(void *context, struct slice service, bool is_secondary);
bool route_keys_each_use(const struct route_spec *spec, route_use_fn visit, void *context);

/* listener_plans.c */
enum result compile_listener_plans(struct compile *compile, struct error *err);

/* shared_policy.c: sets plan->policy, of which compile->object then holds a reference. The
 * resources are as for effective_policy(). *ret_effective is in the scratch arena. */
enum result shared_policy_attach(struct compile *compile, const struct resource *listener,
                                 const struct resource *route,
                                 struct effective *ret_effective, struct plan *plan,
                                 struct error *err);

/* shared_objects.c: fills a new object's `value`. compile->object is that object. */
typedef enum result (*shared_build_fn)(struct compile *compile, const void *source,
                                       const void **ret_value, struct error *err);
/* Returns the object with this key, borrowed until the compile ends. It is built if neither
 * this compile nor the previous runtime config has it. A key starts with the type's value.
 */
enum result shared_objects_get(struct compile *compile, struct slice key,
                               const struct resource *resource, shared_build_fn build,
                               const void *source, struct compiled **ret_object,
                               struct error *err);

/* shared_files.c: both make compile->object depend on the file, also if it cannot be read.
 * The content of a response body lives as long as that object. */
enum result shared_files_read_body(struct compile *compile, struct slice path,
                                   struct slice *ret_content, struct error *err);
/* The hook `open` of struct policy_compile; `context` is the compile. */
enum result shared_files_open(void *context, const struct resource *resource,
                              const char *path, const struct blob *blob,
                              struct slice *ret_content, struct error *err);
/* Reads the file again. */
bool shared_files_has_changed(struct compile *compile, const struct compiled *file);

/* route_totals.c: adds what the objects report to the runtime config's settings and
 * warnings. False: out of memory. */
bool route_totals_compile(struct compile *compile);

#endif
