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

#include <stdlib.h>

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

static struct slice load_key(struct compile *compile, struct slice node)
{
    return arena_printf(&compile->scratch, "@%.*s", SLICE_ARG(node));
}

/* The other nodes as endpoints. Runtime configs share them until a node changes. */
struct gateways {
    struct cow_item item;
    struct arena arena;
    struct health_state *health_state; /* borrowed */
    struct target_endpoint *endpoints; /* each holds a reference of its slot */
    unsigned *regions;
    uint64_t *node_ids;
    uint32_t endpoint_count; /* less than node_count if an address is invalid */
    size_t node_count;
};

static void gateways_free(struct cow_item *item)
{
    struct gateways *gateways = container_of(item, struct gateways, item);

    for (uint32_t i = 0; i < gateways->endpoint_count; i++)
        health_slot_unref(gateways->health_state, gateways->endpoints[i].health_state);
    arena_deinit(&gateways->arena);
    free(gateways);
}

static enum result compile_gateway(struct compile *compile, struct arena *arena,
                                   const struct relay_gateway *from,
                                   struct target_endpoint *to, struct error *err)
{
    const struct slice slot_key = load_key(compile, from->name);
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
    if (to->host.data == NULL || to->key.data == NULL || slot_key.data == NULL)
        return no_memory(err);
    to->health_state = health_slot_ref(compile->runtime->health_state, slot_key);
    return to->health_state == NULL ? no_memory(err) : GW_OK;
}

static enum result build_gateways(struct compile *compile, struct error *err)
{
    const struct compile_options *options = compile->options;
    const size_t count = options->gateway_count;
    struct gateways *gateways = calloc(1, sizeof *gateways);

    if (gateways == NULL)
        return no_memory(err);
    struct arena *arena = &gateways->arena;
    cow_item_init(&gateways->item, SLICE(""), gateways_free);
    arena_init(arena, 0, 0);
    compile->runtime->relay_gateways = &gateways->item;
    gateways->health_state = options->health_state;
    gateways->endpoints = arena_zalloc(arena, count * sizeof *gateways->endpoints);
    gateways->regions = arena_zalloc(arena, count * sizeof *gateways->regions);
    gateways->node_ids = arena_zalloc(arena, count * sizeof *gateways->node_ids);
    gateways->node_count = count;
    if (gateways->endpoints == NULL || gateways->regions == NULL ||
        gateways->node_ids == NULL)
        return no_memory(err);
    for (size_t i = 0; i < count; i++) {
        struct target_endpoint *to = &gateways->endpoints[gateways->endpoint_count];
        enum result result =
            compile_gateway(compile, arena, &options->gateways[i], to, err);
        gateways->node_ids[i] = options->gateways[i].id;
        if (result == GW_INVALID) { /* skip this gateway and keep the others */
            compile_warn(compile, "relay: %s", err->text);
            *err = ERROR_NONE;
            continue;
        }
        if (result != GW_OK)
            return result;
        to->index = gateways->endpoint_count;
        gateways->regions[gateways->endpoint_count++] =
            slice_equal(to->region, options->node_region)
                ? RELAY_HERE
                : health_state_region(options->health_state, to->region);
    }
    return GW_OK;
}

/* Gateways with an invalid address are compiled again, which repeats their warnings. */
static bool has_same_gateways(const struct compile *compile)
{
    const struct compile_options *options = compile->options;
    const struct runtime_config *previous = compile->previous;

    if (previous == NULL || previous->relay_gateways == NULL ||
        previous->health_state != options->health_state ||
        !slice_equal(previous->node_region, options->node_region))
        return false;
    const struct gateways *before =
        container_of(previous->relay_gateways, struct gateways, item);
    if (before->node_count != options->gateway_count ||
        before->endpoint_count != before->node_count)
        return false;
    for (size_t i = 0; i < before->node_count; i++) {
        const struct relay_gateway *gateway = &options->gateways[i];
        const struct target_endpoint *endpoint = &before->endpoints[i];
        const size_t address_at = strlen(RUNTIME_CONFIG_RELAY "//") + endpoint->name.size;
        if (gateway->id != before->node_ids[i] ||
            !slice_equal(gateway->name, endpoint->name) ||
            !slice_equal(gateway->region, endpoint->region) ||
            !slice_equal(gateway->address, slice_from(endpoint->key, address_at)))
            return false;
    }
    return true;
}

static enum result compile_gateways(struct compile *compile,
                                    struct runtime_config_relay *relay, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;

    if (has_same_gateways(compile))
        runtime->relay_gateways = cow_item_ref(compile->previous->relay_gateways);
    else if (build_gateways(compile, err) != GW_OK)
        return err->code;
    const struct gateways *gateways =
        container_of(runtime->relay_gateways, struct gateways, item);
    relay->service.endpoints = gateways->endpoints;
    relay->service.endpoint_count = gateways->endpoint_count;
    relay->regions = gateways->regions;
    relay->node_ids = gateways->node_ids;
    relay->node_count = gateways->node_count;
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
                                .options = &plan_no_options,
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
                         runtime_config_service_count(runtime), 0);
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
        result =
            compile_slot(compile, load_key(compile, options->node_name), &relay->self, err);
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
