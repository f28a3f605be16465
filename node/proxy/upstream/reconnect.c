/* Each failed connect renews the suspicion for a little longer than the next one can take.
 * So it ends by itself if the worker that maintains it goes away. */
#include "node/proxy/upstream/reconnect.h"

#include "base/log.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/upstream.h"

#include <stdlib.h>

#define INTERVAL_MS      250u
#define SLOW_INTERVAL_MS 1000u /* for an endpoint that has been down for SLOW_AFTER_MS */
#define SLOW_AFTER_MS    60000u
#define WAIT_MAX_MS      10000u

struct reconnect {
    struct endpoint *endpoint;
    struct deadline deadline;
    struct upstream *upstream; /* owned while it connects; NULL: none */
    bool is_active;
    uint64_t active_ms;  /* since when it is active */
    uint64_t started_ms; /* of the last connect */
};

static uint32_t wait_ms(const struct endpoint *endpoint)
{
    const uint32_t ms = endpoint->connect_timeout_ms;

    return ms == 0 || ms > WAIT_MAX_MS ? WAIT_MAX_MS : ms;
}

static void close_upstream(struct reconnect *reconnect)
{
    struct upstream *upstream = reconnect->upstream;

    reconnect->upstream = NULL;
    upstream_close(upstream);
}

static void finish(struct reconnect *reconnect)
{
    close_upstream(reconnect);
    deadline_stop(&reconnect->deadline);
    reconnect->is_active = false;
}

static void schedule(struct endpoint *endpoint)
{
    struct reconnect *reconnect = endpoint->reconnect;
    const uint64_t now_ms = worker_now_ms(endpoint->worker);

    if (!reconnect->is_active)
        reconnect->active_ms = now_ms;
    reconnect->is_active = true;
    deadline_set(&reconnect->deadline,
                 now_ms + (now_ms - reconnect->active_ms < SLOW_AFTER_MS
                               ? INTERVAL_MS
                               : SLOW_INTERVAL_MS));
}

/* Returns true if the suspicion is new. */
static bool suspect(struct endpoint *endpoint)
{
    if (!suspicion_refused(endpoint->live.suspicion, worker_now_ms(endpoint->worker),
                           wait_ms(endpoint) + 2 * SLOW_INTERVAL_MS))
        return false;
    log_event(LOG_INFO, "proxy", "connect failed: other endpoints are preferred",
              LOG_SLICE("endpoint", endpoint->key),
              LOG_MESSAGE("could not connect to the endpoint; requests go to other "
                          "endpoints where possible"));
    return true;
}

static void fail(struct endpoint *endpoint)
{
    close_upstream(endpoint->reconnect);
    suspect(endpoint);
    schedule(endpoint);
}

static void succeed(struct endpoint *endpoint)
{
    finish(endpoint->reconnect);
    reconnect_note_success(endpoint);
}

static void on_connected(struct upstream *upstream, bool is_connected)
{
    struct endpoint *endpoint = upstream->user;

    endpoint->reconnect->upstream = upstream;
    if (is_connected)
        succeed(endpoint);
    else
        fail(endpoint);
}

static void on_ended(struct upstream *upstream, enum upstream_end how)
{
    (void)how;
    fail(upstream->user);
}

/* The connection is closed as soon as it is established, so no other event occurs. */
static const struct upstream_events events = {.connected = on_connected, .ended = on_ended};

static void connect_once(struct endpoint *endpoint)
{
    static const struct connection_request request = {.is_copy = true};
    struct reconnect *reconnect = endpoint->reconnect;
    struct worker *worker = endpoint->worker;
    struct address address;
    const uint64_t denied_total = worker->io.denied_total;

    reconnect->started_ms = worker_now_ms(worker);
    schedule(endpoint);
    const enum resolver_result resolved =
        connection_pool_endpoint_address(endpoint, NULL, &address);
    if (resolved == RESOLVER_WAITS || !endpoint_limit_is_free(endpoint))
        return;
    struct upstream *upstream = resolved == RESOLVER_READY
                                    ? connection_pool_connect(endpoint, &address, &request)
                                    : NULL;
    if (upstream == NULL) {
        if (worker->io.denied_total == denied_total) /* else the node's own limit */
            fail(endpoint);
        return;
    }
    upstream_use(upstream, &events, endpoint, HTTP_METHOD_GET);
    reconnect->upstream = upstream;
    if (upstream->is_connected)
        succeed(endpoint);
    else
        deadline_set(&reconnect->deadline,
                     worker_deadline_after(worker, wait_ms(endpoint)));
}

static void on_due(struct deadline *deadline, uint64_t now_ms)
{
    struct endpoint *endpoint =
        container_of(deadline, struct reconnect, deadline)->endpoint;

    if (!suspicion_is_refusing(endpoint->live.suspicion, now_ms))
        finish(endpoint->reconnect);
    else if (!endpoint->has_siblings || endpoint->owner == NULL)
        reconnect_stop(endpoint);
    else if (endpoint->reconnect->upstream != NULL)
        fail(endpoint);
    else
        connect_once(endpoint);
}

/* Returns whether background connects may begin, and then allocates their state. */
static bool prepare(struct endpoint *endpoint)
{
    if (!endpoint->has_siblings || endpoint->worker->is_stopping)
        return false;
    if (endpoint->reconnect != NULL)
        return true;
    struct reconnect *reconnect = calloc(1, sizeof *reconnect);
    if (reconnect == NULL)
        return false;
    reconnect->endpoint = endpoint;
    deadline_init(&reconnect->deadline, &endpoint->worker->loop, on_due);
    endpoint->reconnect = reconnect;
    return true;
}

void reconnect_free(struct reconnect *reconnect)
{
    free(reconnect);
}

bool reconnect_is_active(const struct endpoint *endpoint)
{
    return endpoint->reconnect != NULL && endpoint->reconnect->is_active;
}

void reconnect_stop(struct endpoint *endpoint)
{
    if (!reconnect_is_active(endpoint))
        return;
    finish(endpoint->reconnect);
    suspicion_connected(endpoint->live.suspicion);
}

void reconnect_note_failure(struct endpoint *endpoint)
{
    if (prepare(endpoint) && suspect(endpoint) && !endpoint->reconnect->is_active)
        schedule(endpoint);
}

void reconnect_note_success(struct endpoint *endpoint)
{
    if (suspicion_connected(endpoint->live.suspicion))
        log_event(LOG_INFO, "proxy", "endpoint accepts connections again",
                  LOG_SLICE("endpoint", endpoint->key),
                  LOG_MESSAGE("the endpoint accepts connections again"));
}

void reconnect_check(struct endpoint *endpoint)
{
    if (prepare(endpoint) && !endpoint->reconnect->is_active &&
        worker_now_ms(endpoint->worker) >= endpoint->reconnect->started_ms + INTERVAL_MS)
        connect_once(endpoint);
}
