/* The layout of a runtime config and the compiler's steps. Private to this folder. Only the
 * compiling thread writes these structures. */
#ifndef GW_NODE_RUNTIME_CONFIG_RUNTIME_CONFIG_INTERNAL_H
#define GW_NODE_RUNTIME_CONFIG_RUNTIME_CONFIG_INTERNAL_H

#include "node/runtime_config/router/router.h"
#include "node/runtime_config/routes.h"
#include "node/runtime_config/runtime_config.h"
#include "node/runtime_config/service_set.h"
#include "node/runtime_config/unreadable.h"

#include <stdatomic.h>

#define WARNINGS_MAX_KEPT 100u

struct path_regex {
    const struct pattern *pattern; /* NULL: any path */
    const struct template *path;
};

struct runtime_config {
    atomic_uint references;
    struct arena arena;     /* owns what is not shared with other revisions */
    struct catalog catalog; /* a clone, against which the next compile finds changes */
    uint64_t revision;
    struct slice node_name, node_region, node_zone;
    struct runtime_config_settings settings;

    struct service_set services;
    struct runtime_config_listener *listeners; /* by name */
    uint32_t listener_count;
    /* Listeners with the same policies share the plans of a route; the last class is that
     * of a request without a listener. */
    uint32_t *listener_classes; /* by number */
    uint32_t class_count;
    const struct resource **class_listeners; /* one of each class; the last is NULL */
    struct routes routes;
    const struct filter_chain *unrouted_filters;

    struct breaker_rules path_rules;
    bool shares_rates;
    struct runtime_config_relay *relay; /* NULL: none */
    struct cow_item *relay_gateways;    /* shares; see compile_relay.c */
    struct health_state *health_state;  /* borrowed; outlives all runtime configs */
    struct health_slot **slots;
    size_t slot_count, slot_capacity;
    struct slice *warnings;
    size_t warning_count, warning_capacity;
    struct unreadable unreadable[UNREADABLE_MAX];
    uint32_t unreadable_count;

    struct consumers *consumers; /* owned */
    struct key_set *key_sets;    /* by name, each with a reference to its keys */
    uint32_t key_set_count;

    const struct compile_tls *tls; /* borrowed; outlives all runtime configs */
    uint64_t dial_version;         /* of `tls`, when the compile began */
    void (*on_unused)(void *context, struct runtime_config *runtime);
    void *context;
};

/* The state of one compilation. */
struct compile {
    struct runtime_config *runtime;
    const struct catalog *catalog;
    const struct compile_options *options;
    const struct runtime_config *previous; /* NULL: compile everything */
    struct arena scratch;
    struct compiled *object; /* that is being compiled; NULL: the runtime config itself */
    struct routes_compile *routes; /* NULL outside compile_routes() */
    bool is_out_of_memory; /* while reading a file or a secret, which must not be cached */
    struct slice subject;  /* "Route/hello", for warnings */
    struct cow_map touched_services; /* see compile_services.c */
    struct cow_map health_settings;  /* see health_settings.h */
};

/* The arena of the object that is being compiled. */
static inline struct arena *compile_arena(const struct compile *compile)
{
    return compile->object != NULL ? compile->object->arena : &compile->runtime->arena;
}

void compile_warn(struct compile *compile, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* compile_secret.c: the hook `secret_header` of struct policy_compile. */
bool compile_secret_header(void *context, const struct resource *resource, bool is_added,
                           const struct pair *pair, const struct template **ret_value);
/* A pattern that compile->object owns. */
enum result compile_pattern(struct compile *compile, struct slice text,
                            const struct pattern **ret_pattern, struct error *err);
/* The same for a regex that is matched against the normal form of paths. */
enum result compile_path_pattern(struct compile *compile, struct slice text,
                                 const struct pattern **ret_pattern, struct error *err);
struct bulkhead_limits compile_bulkhead(const struct bulkhead_spec *spec);
/* compile_dns.c: a configured or discovered endpoint. `dns` is the name that resolved to
 * it. */
struct compile_endpoint {
    struct endpoint_spec spec;
    struct slice dns;
    uint8_t tier; /* see discovered.h */
};
/* In the scratch arena. NULL: out of memory. */
struct compile_endpoint *compile_endpoints(struct compile *compile,
                                           const struct service_spec *spec,
                                           size_t *ret_count);
/* Copies the Service's DNS names. False: out of memory. */
bool compile_dns_names(struct arena *arena, const struct service_spec *spec,
                       struct target_service *service);
/* compile_health.c: call it after the Service's endpoints are compiled. False: out of
 * memory. */
bool compile_health_settings(struct compile *compile, const struct service_spec *spec,
                             uint64_t revision, struct target_service *service);
/* compile_consumers.c */
enum result compile_consumers(struct compile *compile, struct error *err);
enum result compile_key_sets(struct compile *compile, struct error *err);
/* compile_quotas.c; false: out of memory. */
bool compile_quotas(struct compile *compile);
/* compile_routes.c; `plan` and `effective` as in struct filter_compile. */
enum result compile_filters(struct compile *compile, const struct plan *plan,
                            const struct effective *effective,
                            const struct filter_chain **ret_chain, struct error *err);
/* As `open` of compile_files; `context` is the compile. */
enum result compile_open(void *context, const struct resource *resource, const char *path,
                         const struct blob *blob, struct slice *ret_content,
                         struct error *err);
/* Returns a health state slot. The runtime config holds the reference. */
enum result compile_slot(struct compile *compile, struct slice key,
                         struct health_slot **ret_slot, struct error *err);
/* How a Route or a Listener uses a Service. */
enum service_use {
    SERVICE_USE_ROUTE,     /* it sends requests there, also as a fallback; counted once */
    SERVICE_USE_AUTH,      /* for auth.forward */
    SERVICE_USE_SECONDARY, /* as a fallback or a mirror */
    SERVICE_USE_COUNT
};
/* Borrowed from the runtime config. NULL: the Service is not defined. */
const struct service_handle *compile_service_handle(const struct compile *compile,
                                                    struct slice name);
/* Adds (1) or removes (-1) a use. The counts carry over from the previous runtime config.
 * The Service need not be defined. False: out of memory. */
bool compile_service_use(struct compile *compile, struct slice name, enum service_use use,
                         int change);
/* The uses of SERVICE_USE_ROUTE so far. */
uint32_t compile_service_route_count(const struct compile *compile, struct slice name);
/* Completes the Services once all uses are known. Earlier steps see only their handles. */
enum result compile_services_finish(struct compile *compile, struct error *err);
/* compile_service.c: returns one reference. */
enum result compile_service(struct compile *compile, const struct resource *resource,
                            const struct service_spec *spec,
                            const struct service_handle *handle,
                            struct service_context context,
                            struct compiled_service **ret_service, struct error *err);
/* Returns the TLS context for the Service's requests, or else for its health checks. Leaves
 * *ret_dial unchanged if neither needs one. */
enum result compile_service_tls(struct compile *compile, const struct resource *resource,
                                const struct service_spec *spec,
                                struct tls_upstream **ret_dial, struct error *err);
/* compile_sticky.c; false: out of memory. */
bool compile_sticky_cookie(struct arena *arena, const struct service_spec *spec,
                           bool shares_cookie, struct target_service *service);
/* compile_locality.c: sets `in_region`. False: out of memory. */
bool compile_in_region(struct compile *compile, struct arena *arena,
                       struct target_service *service);
/* Whether an endpoint of `region` counts as one of this node's region. */
bool compile_is_in_region(const struct compile *compile, struct slice region);
/* compile_relay.c: after services and routes. */
enum result compile_relay(struct compile *compile, struct error *err);
/* Each compiles all resources of its kind, in catalog order. */
enum result compile_services(struct compile *compile, struct error *err);
enum result compile_listeners(struct compile *compile, struct error *err);
enum result compile_routes(struct compile *compile, struct error *err);
/* compile_listener.c: whether routes have the same effective policy on both Listeners. */
bool compile_is_same_class(const struct resource *a, const struct resource *b);
/* Sets the hosts of `route`, in the form that requests have them. It borrows from `match`.
 */
enum result compile_hosts(struct compile *compile, const struct route_match *match,
                          struct router_route *route, struct error *err);
/* Returns a new value for the `serial` of a plan. */
uint64_t compile_plan_serial(void);
/* What compile_plan() allocates for a typical Route. */
size_t compile_plan_expected_bytes(const struct route_spec *spec);
/* Compiles a route's plan without its policies, which depend on the class of listeners. */
enum result compile_plan(struct compile *compile, const struct resource *resource,
                         const struct router_route *route, struct plan *ret_plan,
                         struct error *err);

/* Whether the route can serve TLS passthrough, where only the SNI is visible. A route with
 * other conditions, `respond` or `redirect` cannot: matched by host alone, it would accept
 * connections that it was not meant for. */
bool router_allows_passthrough(const struct router_route *route);

#endif
