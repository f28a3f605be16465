/* Compiles relaying between gateways. For sending, the other nodes become the endpoints of
 * an internal service. For receiving, the node gets a listener without a socket and a plan
 * that changes nothing, because the first gateway has applied the route.
 *
 * No resource name begins with '_' or '@'. The service is named "_relay", and the health
 * state key "@NODE" holds a node's load. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/hash.h"
#include "http/message.h"
#include "model/formats/units.h"
#include "model/kinds/kind_cluster.h"
#include "model/kinds/kind_listener.h"
#include "resilience/breaker/egress_breaker.h"

#define RELAY_CONNECT_MS 1000
#define RELAY_IDLE_MS    60000
#define RELAY_HEAD_BYTES (128u << 10)
#define TIER_NORMAL      3 /* see policy.h */

#define RELAY_METHODS                                                             \
    (1u << HTTP_METHOD_GET | 1u << HTTP_METHOD_HEAD | 1u << HTTP_METHOD_OPTIONS | \
     1u << HTTP_METHOD_PUT | 1u << HTTP_METHOD_DELETE)

static enum result no_memory(struct error *err)
{
    return error_set(err, GW_NO_MEMORY, "compile the relay to other gateways");
}

static enum result slot_of(struct compile *compile, struct slice before, struct slice after,
                           struct health_slot **ret_slot, struct error *err)
{
    return compile_slot(
        compile,
        arena_printf(&compile->scratch, "%.*s@%.*s", SLICE_ARG(before), SLICE_ARG(after)),
        ret_slot, err);
}

static enum result compile_gateway(struct compile *compile,
                                   const struct relay_gateway *from,
                                   struct target_endpoint *to, struct error *err)
{
    struct arena *arena = &compile->runtime->arena;
    struct slice host;

    if (!host_port_parse(from->address, false, &host, &to->port))
        return error_set(err, GW_INVALID,
                         "node %.*s: invalid address '%.*s': expected host:port",
                         SLICE_ARG(from->name), SLICE_ARG(from->address));
    to->key = arena_printf(arena, RUNTIME_CONFIG_RELAY "/%.*s/%.*s", SLICE_ARG(from->name),
                           SLICE_ARG(from->address));
    to->name = arena_copy(arena, from->name);
    to->region = arena_copy(arena, from->region);
    to->host = arena_copy(arena, host);
    to->id = hash_stable(to->key);
    to->weight = 1;
    if (to->host.data == NULL || to->key.data == NULL)
        return no_memory(err);
    return slot_of(compile, SLICE(""), from->name, &to->health_state, err);
}

static enum result compile_gateways(struct compile *compile,
                                    struct runtime_config_relay *relay, struct error *err)
{
    const struct compile_options *options = compile->options;
    struct arena *arena = &compile->runtime->arena;
    const size_t count = options->gateway_count;
    struct target_endpoint *endpoints =
        arena_zalloc(arena, (count + 1) * sizeof *endpoints);
    unsigned *regions = arena_zalloc(arena, (count + 1) * sizeof *regions);

    uint64_t *ids = arena_zalloc(arena, (count + 1) * sizeof *ids);

    if (endpoints == NULL || regions == NULL || ids == NULL)
        return no_memory(err);
    for (size_t i = 0; i < count; i++)
        ids[i] = options->gateways[i].id;
    relay->node_ids = ids;
    relay->node_count = count;
    for (size_t i = 0; i < count; i++) {
        struct target_endpoint *to = &endpoints[relay->service.endpoint_count];
        enum result result = compile_gateway(compile, &options->gateways[i], to, err);
        if (result == GW_INVALID) { /* skip this gateway and keep the others */
            compile_warn(compile, "relay: %s", err->text);
            *err = ERROR_NONE;
            continue;
        }
        if (result != GW_OK)
            return result;
        to->index = relay->service.endpoint_count;
        regions[relay->service.endpoint_count++] =
            slice_equal(to->region, options->node_region)
                ? RELAY_HERE
                : health_state_region(options->health_state, to->region);
    }
    relay->service.endpoints = endpoints;
    relay->regions = regions;
    return GW_OK;
}

static void init_relay(struct runtime_config_relay *relay,
                       const struct runtime_config *runtime)
{
    static const struct cidr_set no_proxies = {0};
    static const struct target_health_settings no_health_checks = {0};

    relay->service.name = SLICE(RUNTIME_CONFIG_RELAY);
    relay->service.connect_timeout_ms = RELAY_CONNECT_MS;
    relay->service.idle_ms = RELAY_IDLE_MS;
    relay->service.drain_ms = RELAY_IDLE_MS;
    relay->service.protocol = SERVICE_HTTP_1_1;
    relay->service.retry_ratio = GW_SHARE_ALL / 5;
    relay->service.retry_floor = 3;
    relay->service.ewma_decay_ms = 10000;
    relay->service.watch = &no_health_checks;
    relay->service.number = runtime->service_count;
    relay->listener = (struct runtime_config_listener){
        .name = SLICE(RUNTIME_CONFIG_RELAY),
        .mode = LISTENER_HTTP,
        .header_bytes = RELAY_HEAD_BYTES,
        .header_count = HTTP_HEADERS_MAX,
        .target_bytes = RELAY_HEAD_BYTES,
        .header_timeout_ms = 10000,
        .idle_ms = RELAY_IDLE_MS + 5000,
        /* The first gateway applies its own limit to the client. */
        .write_stall_ms = 3600000,
        .half_close_ms = 1500,
        .linger_ms = 30000,
        .drain_ms = RELAY_IDLE_MS,
        .trusted_proxies = &no_proxies,
        /* Any host that can reach the peer port can start a handshake. */
        .connections = 10000,
        .address_handshakes = {1000, 1000},
        .is_relay = true,
        .speaks_http1 = true,
        .number = runtime->listener_count};
    /* The first gateway sends its deadline, and retries by its own rules. */
    static const struct plan_policy policy = {
        .idle_ms = RELAY_IDLE_MS,
        .progress = {.tcp_keep_alive_ms = RELAY_IDLE_MS},
        .tier = TIER_NORMAL,
        .retry = {.max = 1,
                  .tries_all_endpoints = true,
                  .resends_hung = true,
                  .connect_failure = true,
                  .reset = true,
                  .methods = RELAY_METHODS,
                  .backoff_ms = 25,
                  .backoff_max_ms = 250,
                  .buffer_bytes = 64u << 10},
        .log_sample = GW_ABSENT_SHARE,
        .trace_sample = GW_ABSENT_SHARE,
    };
    relay->plan = (struct plan){.route = SLICE(RUNTIME_CONFIG_RELAY),
                                .serial = compile_plan_serial(),
                                .policy = &policy,
                                .action = PLAN_PROXY,
                                .any_upgrade = true};
}

/* Compiles the region's egress breaker. The health thread writes its slot; requests do not
 * read it. A witness needs the rules too, because it applies them if it leads. */
static enum result compile_egress_breaker(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    struct health_slot *slot;

    egress_breaker_rules(&runtime->path_rules,
                         &catalog_settings(compile->catalog)->verdicts,
                         runtime->service_count, 0);
    return compile_slot(compile, EGRESS_BREAKER_NAME, &slot, err);
}

enum result compile_relay(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    const struct compile_options *options = compile->options;
    const struct cluster_relay *settings = &catalog_settings(compile->catalog)->relay;
    struct tls_server *serve;
    struct tls_upstream *dial;

    if (compile_egress_breaker(compile, err) != GW_OK)
        return err->code;
    if (!settings->enabled || options->is_witness || options->tls == NULL ||
        options->tls->relay == NULL)
        return GW_OK;
    compile->subject = SLICE("Cluster");
    struct runtime_config_relay *relay = arena_zalloc(&runtime->arena, sizeof *relay);
    if (relay == NULL)
        return no_memory(err);
    init_relay(relay, runtime);
    relay->spare = settings->spare;
    enum result result = compile_slot(compile, SLICE(RUNTIME_CONFIG_RELAY),
                                      &relay->service.health_state, err);
    if (result == GW_OK)
        result = slot_of(compile, SLICE(""), options->node_name, &relay->self, err);
    if (result == GW_OK)
        result = compile_gateways(compile, relay, err);
    if (result == GW_OK)
        result = compile_filters(compile, &relay->plan, NULL, &relay->plan.filters, err);
    if (result != GW_OK || !options->tls->relay(options->tls->owner, &serve, &dial))
        return result;
    relay->listener.tls = serve;
    relay->service.tls = dial;
    runtime->relay = relay; /* the runtime config now owns both TLS contexts */
    return GW_OK;
}
