/* Endpoints and services are looked up by name, and freed some time after their last
 * use. */
#include "node/proxy/upstream/connection_pool.h"

#include "base/hash.h"
#include "model/kinds/kind_service.h"
#include "node/proxy/upstream/upstream_conn.h"
#include "node/proxy/upstream/upstream_h2_stream.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

/* How long an endpoint's measurements outlive the last configuration that named it. */
#define UNUSED_MS 60000u

static struct endpoint *endpoint_at(struct chain_link *link)
{
    return container_of(link, struct endpoint, in_pool);
}

static struct slice key_of(struct chain_link *link)
{
    return endpoint_at(link)->key;
}

void connection_pool_init(struct worker *worker)
{
    chain_table_init(&worker->pool.endpoints, key_of);
    table_init(&worker->pool.services);
}

static bool address_of(struct slice host, uint16_t port, struct address *ret)
{
    char text[ADDRESS_TEXT_SIZE + 32];
    struct error err;
    if (address_parse_unix(host, ret))
        return true;
    if (host.size > ADDRESS_TEXT_SIZE)
        return false;
    struct slice whole = slice_from_string(address_join(host, port, text, sizeof text));
    return address_is_numeric(whole) && address_parse(whole, ret, &err) == GW_OK;
}

bool connection_pool_needs_lookup(struct slice host)
{
    struct address address;

    return !address_of(host, 1, &address);
}

/* `address` is NULL for a name. Only its used bytes are kept: 16 of 136 for IPv4. */
static struct endpoint *endpoint_alloc(struct slice key, const struct address *address)
{
    static_assert(sizeof address->storage <= UINT8_MAX, "address_size is one byte");
    const size_t address_size = address == NULL ? 0 : address->size;
    struct endpoint *endpoint = calloc(1, sizeof *endpoint + address_size + key.size + 1);

    if (endpoint == NULL)
        return NULL;
    char *tail = (char *)(endpoint + 1);
    if (address != NULL)
        memcpy(tail, &address->storage, address_size);
    endpoint->address_size = (uint8_t)address_size;
    endpoint->key = slice_of(memcpy(tail + address_size, key.data, key.size), key.size);
    list_init(&endpoint->idle);
    list_init(&endpoint->pinned);
    list_init(&endpoint->h2);
    list_init(&endpoint->exchanges);
    return endpoint;
}

struct endpoint *connection_pool_endpoint_ref(struct worker *worker, struct slice key,
                                              struct slice host, uint16_t port)
{
    struct chain_link *found = chain_table_get(&worker->pool.endpoints, key);
    if (found != NULL) {
        list_remove(&endpoint_at(found)->in_unused);
        endpoint_at(found)->refs++;
        return endpoint_at(found);
    }
    struct address address;
    const bool is_name = !address_of(host, port, &address);
    struct endpoint *endpoint = endpoint_alloc(key, is_name ? NULL : &address);
    if (endpoint == NULL)
        return NULL;
    endpoint->worker = worker;
    endpoint->live.suspicion = shared_zone_ref(&worker->shared_counters->shared_zone, 'h',
                                               key, sizeof(struct suspicion));
    if (endpoint->live.suspicion == NULL)
        goto fail;
    if (is_name) {
        endpoint->resolver = resolver_new(endpoint, host, port);
        if (endpoint->resolver == NULL)
            goto fail;
    }
    if (!chain_table_add(&worker->pool.endpoints, &endpoint->in_pool))
        goto fail;
    endpoint->refs = 1;
    return endpoint;

fail:
    resolver_free(endpoint->resolver);
    shared_zone_unref(&worker->shared_counters->shared_zone, endpoint->live.suspicion);
    free(endpoint);
    return NULL;
}

enum resolver_result connection_pool_endpoint_address(struct endpoint *endpoint,
                                                      struct resolver_waiter *waiter,
                                                      struct address *ret_address)
{
    if (endpoint->resolver != NULL)
        return resolver_get(endpoint->resolver, waiter, ret_address);
    *ret_address = (struct address){.storage = {0}, .size = endpoint->address_size};
    memcpy(&ret_address->storage, endpoint + 1, endpoint->address_size);
    return RESOLVER_READY;
}

void connection_pool_endpoint_renew(struct endpoint *endpoint)
{
    endpoint->generation++;
    upstream_conn_close_idle(endpoint, UINT64_MAX);
    upstream_h2_leave_all(endpoint);
}

bool connection_pool_endpoint_secure(struct endpoint *endpoint, struct tls_upstream *tls,
                                     struct slice server_name)
{
    const uint64_t key =
        tls == NULL ? 0 : hash_stable_seeded(server_name, tls_upstream_key(tls)) | 1;

    if (key != endpoint->tls_key) {
        char *name = slice_to_string(server_name);
        if (name == NULL)
            return false;
        free((void *)(uintptr_t)endpoint->server_name.data);
        endpoint->server_name = slice_of(name, server_name.size);
        connection_pool_endpoint_renew(endpoint);
        SSL_SESSION_free(endpoint->session); /* it was verified by other rules */
        endpoint->session = NULL;
        endpoint->tls_key = key;
    }
    tls_upstream_ref(tls);
    tls_upstream_unref(endpoint->tls);
    endpoint->tls = tls;
    return true;
}

void connection_pool_set_protocol(struct endpoint *endpoint, uint8_t protocol,
                                  uint8_t proxy_protocol_version)
{
    if (protocol != endpoint->protocol ||
        proxy_protocol_version != endpoint->proxy_protocol_version) {
        upstream_conn_close_idle(endpoint, UINT64_MAX);
        upstream_h2_leave_all(endpoint);
    }
    endpoint->protocol = protocol;
    endpoint->proxy_protocol_version = proxy_protocol_version;
}

void connection_pool_endpoint_unref(struct endpoint *endpoint)
{
    if (endpoint == NULL || --endpoint->refs > 0)
        return;
    reconnect_stop(endpoint);
    upstream_conn_close_idle(endpoint, UINT64_MAX);
    upstream_h2_leave_all(endpoint);
    endpoint->unused_since_ms = worker_now_ms(endpoint->worker);
    list_append(&endpoint->worker->pool.unused, &endpoint->in_unused);
}

struct service_live *connection_pool_service_ref(struct worker *worker, struct slice name)
{
    struct service_live *service = table_get(&worker->pool.services, name);
    if (service != NULL) {
        list_remove(&service->in_unused);
        service->refs++;
        return service;
    }
    service = calloc(1, sizeof *service + name.size + 1);
    if (service == NULL)
        return NULL;
    service->name = slice_of(memcpy(service + 1, name.data, name.size), name.size);
    service->refs = 1;
    service->latencies = shared_zone_ref(&worker->shared_counters->shared_zone, 'n',
                                         SLICE("latencies"), sizeof *service->latencies);
    service->partial_hangs =
        shared_zone_ref(&worker->shared_counters->shared_zone, 'n', SLICE("partial hangs"),
                        sizeof *service->partial_hangs);
    const bool has_bulkhead =
        service->latencies != NULL && service->partial_hangs != NULL &&
        bulkhead_state_init(worker, &service->bulkhead, 's', service->name);
    if (!has_bulkhead || !table_put(&worker->pool.services, service->name, service)) {
        if (has_bulkhead)
            bulkhead_state_deinit(worker, &service->bulkhead);
        shared_zone_unref(&worker->shared_counters->shared_zone, service->latencies);
        shared_zone_unref(&worker->shared_counters->shared_zone, service->partial_hangs);
        free(service);
        return NULL;
    }
    retry_budget_init(&service->budget, &service->bulkhead.node->retries);
    return service;
}

void connection_pool_service_unref(struct worker *worker, struct service_live *service)
{
    if (service == NULL || --service->refs > 0)
        return;
    service->unused_since_ms = worker_now_ms(worker);
    list_append(&worker->pool.unused_services, &service->in_unused);
}

/* ---- connections ---- */

static bool may_share(const struct endpoint *endpoint,
                      const struct connection_request *request)
{
    return !request->is_raw &&
           (endpoint->protocol == SERVICE_H2 || (endpoint->protocol == SERVICE_AUTO &&
                                                 !connection_request_needs_http1(request)));
}

static struct upstream *take_pinned(struct upstream_conn *upstream_conn)
{
    if (upstream_conn->h2 == NULL) {
        upstream_conn_take(upstream_conn);
        return &upstream_conn->upstream;
    }
    struct upstream_h2_stream *stream = upstream_h2_open_stream(upstream_conn->h2);
    return stream == NULL ? NULL : &stream->upstream;
}

struct upstream *connection_pool_take(struct endpoint *endpoint,
                                      const struct connection_request *request)
{
    struct client_info *peer = request->is_copy ? NULL : request->peer;
    const bool allows_http2 = may_share(endpoint, request);
    struct upstream_conn *pinned = pin_find(endpoint, request, allows_http2);
    if (pinned != NULL)
        return take_pinned(pinned);
    struct upstream *stream = allows_http2 && !request->has_connection_auth
                                  ? upstream_h2_take(endpoint, peer)
                                  : NULL;
    if (stream != NULL)
        return stream;
    struct upstream_conn *upstream_conn =
        endpoint->protocol == SERVICE_H2 ? NULL : upstream_conn_take_idle(endpoint, peer);
    if (upstream_conn != NULL && request->has_connection_auth)
        pin_set(upstream_conn, request);
    return upstream_conn == NULL ? NULL : &upstream_conn->upstream;
}

/* At pool.connections, closes idle connections that the request cannot use. Returns false
 * if the limit is still reached. */
static bool free_connection_slot(struct endpoint *endpoint)
{
    while ((endpoint->proxy_protocol_version != 0 ? endpoint->idle_count
                                                  : endpoint->pinned_count) > 0 &&
           !endpoint_limit_is_free(endpoint))
        upstream_conn_close_oldest(endpoint);
    if (endpoint_limit_is_free(endpoint))
        return true;
    struct upstream_h2 *idle = upstream_h2_find_idle(endpoint);
    if (idle != NULL)
        upstream_h2_leave(idle); /* closes at the end of this turn of the loop */
    return idle != NULL;
}

struct upstream *connection_pool_connect(struct endpoint *endpoint,
                                         const struct address *address,
                                         const struct connection_request *request)
{
    struct client_info *peer = request->is_copy ? NULL : request->peer;
    /* Another request may have started a connection during this one's DNS lookup. */
    if (may_share(endpoint, request) && !request->has_connection_auth &&
        upstream_h2_has_capacity(endpoint, peer))
        return upstream_h2_take(endpoint, peer);
    if (!free_connection_slot(endpoint) && request->has_connection_auth)
        return NULL;
    struct upstream_conn *upstream_conn = upstream_conn_connect(endpoint, address, request);
    if (upstream_conn == NULL || upstream_conn->h2 == NULL)
        return upstream_conn == NULL ? NULL : &upstream_conn->upstream;
    struct upstream_h2_stream *stream = upstream_h2_open_stream(upstream_conn->h2);
    if (stream == NULL)
        upstream_conn_close(upstream_conn);
    else if (upstream_conn->pin.is_set && upstream_conn->peer != NULL)
        pin_keep(upstream_conn);
    return stream == NULL ? NULL : &stream->upstream;
}

/* ---- sweeping ---- */

static void endpoint_free(struct endpoint *endpoint)
{
    list_remove(&endpoint->in_unused);
    chain_table_remove(&endpoint->worker->pool.endpoints, &endpoint->in_pool);
    reconnect_free(endpoint->reconnect);
    worker_metrics_endpoint_deinit(&endpoint->counts);
    resolver_free(endpoint->resolver);
    endpoint_limit_deinit(endpoint);
    shared_zone_unref(&endpoint->worker->shared_counters->shared_zone,
                      endpoint->live.suspicion);
    tls_upstream_unref(endpoint->tls);
    SSL_SESSION_free(endpoint->session);
    free((void *)(uintptr_t)endpoint->server_name.data);
    free(endpoint);
}

static void service_free(struct worker *worker, struct service_live *service)
{
    list_remove(&service->in_unused);
    table_remove(&worker->pool.services, service->name);
    retry_budget_deinit(&service->budget);
    bulkhead_state_deinit(worker, &service->bulkhead);
    shared_zone_unref(&worker->shared_counters->shared_zone, service->latencies);
    shared_zone_unref(&worker->shared_counters->shared_zone, service->partial_hangs);
    worker_metrics_service_deinit(&service->counts);
    free(service);
}

static bool may_free(const struct endpoint *endpoint)
{
    return endpoint->refs == 0 && endpoint->open_count == 0 &&
           resolver_is_quiet(endpoint->resolver);
}

void connection_pool_endpoint_discard(struct endpoint *endpoint)
{
    connection_pool_endpoint_unref(endpoint);
    if (may_free(endpoint))
        endpoint_free(endpoint);
}

void connection_pool_service_discard(struct worker *worker, struct service_live *service)
{
    connection_pool_service_unref(worker, service);
    if (service->refs == 0)
        service_free(worker, service);
}

uint32_t connection_pool_idle_ms(const struct endpoint *endpoint, uint32_t most_ms)
{
    const uint32_t own_ms = endpoint->idle_ms;

    return most_ms == 0 || (own_ms > 0 && own_ms < most_ms) ? own_ms : most_ms;
}

void connection_pool_close_expired(struct worker *worker, uint32_t most_ms)
{
    uint64_t now_ms = worker_now_ms(worker);
    list_each (&worker->pool.with_idle, link) {
        struct endpoint *endpoint = container_of(link, struct endpoint, in_idle);
        const uint32_t idle_ms = connection_pool_idle_ms(endpoint, most_ms);
        if (idle_ms > 0 && now_ms >= idle_ms)
            upstream_conn_close_idle(endpoint, now_ms - idle_ms);
    }
    upstream_h2_sweep(worker, most_ms);
}

void connection_pool_sweep(struct worker *worker)
{
    uint64_t now_ms = worker_now_ms(worker);
    connection_pool_close_expired(worker, 0);
    list_each (&worker->pool.unused, link) {
        struct endpoint *endpoint = container_of(link, struct endpoint, in_unused);
        if (now_ms - endpoint->unused_since_ms < UNUSED_MS)
            break; /* in order of time */
        if (may_free(endpoint))
            endpoint_free(endpoint);
    }
    list_each (&worker->pool.unused_services, link) {
        struct service_live *service = container_of(link, struct service_live, in_unused);
        if (now_ms - service->unused_since_ms < UNUSED_MS)
            break;
        service_free(worker, service);
    }
}

static void stop_reconnect(struct chain_link *link)
{
    reconnect_stop(endpoint_at(link));
}

static void stop_endpoint(struct chain_link *link)
{
    upstream_conn_close_idle(endpoint_at(link), UINT64_MAX);
    resolver_cancel(endpoint_at(link)->resolver);
}

void connection_pool_close_idle(struct worker *worker)
{
    chain_table_each(&worker->pool.endpoints, stop_reconnect);
    upstream_h2_stop(worker);
    chain_table_each(&worker->pool.endpoints, stop_endpoint);
}

static void free_endpoint_at(struct chain_link *link)
{
    endpoint_free(endpoint_at(link));
}

void connection_pool_deinit(struct worker *worker)
{
    size_t position = 0;
    struct table_slot *slot;

    chain_table_each(&worker->pool.endpoints, free_endpoint_at);
    while ((slot = table_next(&worker->pool.services, &position)) != NULL)
        service_free(worker, slot->value);
    chain_table_deinit(&worker->pool.endpoints);
    table_deinit(&worker->pool.services);
    upstream_conn_free_all(worker);
    upstream_h2_free_all(worker);
}
