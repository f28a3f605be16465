/* A relayed request is admitted by this worker's load and by the node's limit for the
 * service. The control thread publishes the node's load in the health state once a
 * second. */
#include "node/proxy/forward/peer_relay_in.h"

#include "base/hash.h"
#include "node/balance/relay_capacity.h"
#include "node/proxy/client_info/client_cert.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/upstream/connection_pool.h"
#include "pki/identity.h"

struct relay_header {
    struct slice region, service;
    uint64_t tier, idle_ms;
};

/* "REGION/SERVICE;TIER;IDLE_MS" */
static bool read_header(const struct http_message *message, struct relay_header *ret_header)
{
    struct slice rest = message_value(message, HTTP_HEADER_GW_RELAY), tier;

    return slice_next(&rest, '/', &ret_header->region) &&
           slice_next(&rest, ';', &ret_header->service) && slice_next(&rest, ';', &tier) &&
           slice_parse_u64(tier, &ret_header->tier) && ret_header->tier < POLICY_TIERS &&
           slice_parse_u64(rest, &ret_header->idle_ms) && ret_header->idle_ms <= UINT32_MAX;
}

/* From the second gw-relay line (peer_relay_out.c); 0 if there is none. */
static uint32_t read_header_timeout_ms(const struct http_message *message)
{
    const struct http_header *second = message_find(
        message, SLICE("gw-relay"), message_header(message, HTTP_HEADER_GW_RELAY));
    uint64_t ms;

    return second != NULL && slice_parse_u64(second->value, &ms) ? policy_ms(ms) : 0;
}

/* Reads "CLIENT;ROUTE" from the third gw-relay line (peer_relay_out.c). A node that does
 * not send it has all its clients counted as one. */
static void read_origin(struct exchange *exchange, const struct http_message *message,
                        struct slice region)
{
    const struct http_header *line = message_header(message, HTTP_HEADER_GW_RELAY);
    struct slice rest = SLICE(""), text;
    uint64_t client = 0;

    for (int i = 0; i < 2 && line != NULL; i++)
        line = message_find(message, SLICE("gw-relay"), line);
    if (line != NULL)
        rest = line->value;
    if (!slice_next(&rest, ';', &text) || !slice_parse_u64(text, &client) || client == 0)
        client = UINT64_C(9) << 56 |
                 hash_stable(region) >> 8; /* not a network: see breaker_track.c */
    exchange->client = client;
    exchange->relayed_route = runtime_config_route_health_state(
        exchange->worker_config->runtime, exchange->service->target, rest);
}

static bool has_short_deadline(const struct http_message *message)
{
    const struct http_header *line = message_header(message, HTTP_HEADER_GW_RELAY);

    while (line != NULL && !slice_equal(line->value, SLICE("short-deadline")))
        line = message_find(message, SLICE("gw-relay"), line);
    return line != NULL;
}

static bool has_capacity(const struct exchange *exchange,
                         const struct worker_config_service *service)
{
    const struct worker *worker = exchange->worker;
    const struct runtime_config_relay *relay =
        runtime_config_relay(exchange->worker_config->runtime);
    const struct relay_capacity all = {.in_flight = worker->exchange_count,
                                       .relayed_in_count = worker->relayed_in_count + 1,
                                       .share = relay->spare};
    const struct bulkhead_state_node *node = service->live->bulkhead.node;
    const uint32_t in_flight = atomic_load(&node->bulkhead.in_flight);
    const uint32_t relayed =
        atomic_load(&node->relayed_in_count); /* some may hold no slot */
    const struct relay_capacity here = {.in_flight =
                                            (in_flight > relayed ? in_flight : relayed) + 1,
                                        .relayed_in_count = relayed + 1,
                                        .share = relay->spare};
    uint32_t limit = bulkhead_queue_limit(service);

    return worker->overload.shedding.level == 0 &&
           relay_capacity_admits_busy(&all,
                                      HEALTH_STATE_ALL - health_slot_share(relay->self)) &&
           (limit == 0 || relay_capacity_admits_limit(&here, limit));
}

bool peer_relay_in_is_member(const struct client_cert *client_cert,
                             const struct runtime_config_relay *relay)
{
    struct identity identity;

    for (unsigned i = 0; client_cert != NULL && i < client_cert->name_count; i++) {
        if (!client_cert->names[i].is_uri ||
            !identity_parse(client_cert->names[i].text, &identity))
            continue;
        for (size_t k = 0; k < relay->node_count; k++)
            if (identity.kind == IDENTITY_NODE && relay->node_ids[k] == identity.node_id)
                return true;
    }
    return false;
}

/* In tests without TLS, no peer has a certificate. */
static bool is_member(const struct exchange *exchange,
                      const struct runtime_config_relay *relay)
{
    const struct client_info *peer = exchange->downstream->peer;

    return client_info_is_secure(peer) ? peer_relay_in_is_member(peer->client_cert, relay)
                                       : relay->listener.tls == NULL;
}

enum reason peer_relay_in_admit(struct exchange *exchange,
                                const struct http_message *message)
{
    struct worker_config *worker_config = exchange->worker_config;
    struct worker *worker = exchange->worker;
    struct relay_header header;
    const struct target_service *target =
        read_header(message, &header)
            ? runtime_config_service(worker_config->runtime, header.service)
            : NULL;

    if (target == NULL || /* not yet configured here, or deleted */
        !is_member(exchange, runtime_config_relay(worker_config->runtime))) {
        worker_metrics_relay(&worker->counts, RELAY_IN_UNKNOWN);
        return REASON_REGION_PATH;
    }
    /* A gateway with an older configuration or release can relay a request for a strictly
     * local Service out of its region. */
    if (target->is_strictly_local &&
        !slice_equal(header.region, runtime_config_node_region(worker_config->runtime))) {
        worker_metrics_relay(&worker->counts, RELAY_IN_UNKNOWN);
        return REASON_REGION_PATH;
    }
    struct worker_config_service *service = exchange_pin_service(exchange, target->handle);
    if (service == NULL || !has_capacity(exchange, service)) {
        worker_metrics_relay(&worker->counts, RELAY_IN_NO_CAPACITY);
        return REASON_REGION_PATH;
    }
    worker_metrics_relay(&worker->counts, RELAY_IN);
    exchange->service = service;
    exchange->relayed_service = exchange->service->live;
    atomic_fetch_add(&exchange->relayed_service->bulkhead.node->relayed_in_count, 1);
    worker->relayed_in_count++;
    exchange->tier = (uint8_t)header.tier;
    exchange->idle_ms = (uint32_t)header.idle_ms;
    exchange->header_timeout_ms = read_header_timeout_ms(message);
    exchange->has_client_deadline = has_short_deadline(message);
    read_origin(exchange, message, header.region);
    return REASON_NONE;
}

void peer_relay_in_leave(struct exchange *exchange)
{
    if (exchange->relayed_service == NULL)
        return;
    atomic_fetch_sub(&exchange->relayed_service->bulkhead.node->relayed_in_count, 1);
    exchange->worker->relayed_in_count--;
    exchange->relayed_service = NULL;
}
