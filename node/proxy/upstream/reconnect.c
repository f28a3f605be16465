/* Each failed connect renews the suspicion for a little longer than the next one can take.
 * So it ends by itself if the worker that maintains it goes away. */
#include "node/proxy/upstream/reconnect.h"

#include "base/log.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/upstream/upstream.h"

#define INTERVAL_MS      250u
#define SLOW_INTERVAL_MS 1000u /* for an endpoint that has been down for SLOW_AFTER_MS */
#define SLOW_AFTER_MS    60000u
#define WAIT_MAX_MS      10000u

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
    struct reconnect *reconnect = &endpoint->reconnect;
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
    close_upstream(&endpoint->reconnect);
    suspect(endpoint);
    schedule(endpoint);
}

static void succeed(struct endpoint *endpoint)
{
    finish(&endpoint->reconnect);
    reconnect_note_success(endpoint);
}

static void on_connected(struct upstream *upstream, bool is_connected)
{
    struct endpoint *endpoint = upstream->user;

    endpoint->reconnect.upstream = upstream;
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
    struct reconnect *reconnect = &endpoint->reconnect;
    struct worker *worker = endpoint->worker;
    struct address address = endpoint->address;
    const uint64_t denied_total = worker->io.denied_total;

    reconnect->started_ms = worker_now_ms(worker);
    schedule(endpoint);
    const enum resolver_result resolved =
        endpoint->resolver == NULL ? RESOLVER_READY
                                   : resolver_get(endpoint->resolver, NULL, &address);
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
    struct endpoint *endpoint = container_of(deadline, struct endpoint, reconnect.deadline);

    if (!suspicion_is_refusing(endpoint->live.suspicion, now_ms))
        finish(&endpoint->reconnect);
    else if (!endpoint->reconnect.is_enabled || endpoint->owner == NULL)
        reconnect_stop(endpoint);
    else if (endpoint->reconnect.upstream != NULL)
        fail(endpoint);
    else
        connect_once(endpoint);
}

static bool may_connect(const struct endpoint *endpoint)
{
    return endpoint->reconnect.is_enabled && !endpoint->worker->is_stopping;
}

void reconnect_init(struct endpoint *endpoint)
{
    deadline_init(&endpoint->reconnect.deadline, &endpoint->worker->loop, on_due);
}

void reconnect_stop(struct endpoint *endpoint)
{
    if (!endpoint->reconnect.is_active)
        return;
    finish(&endpoint->reconnect);
    suspicion_connected(endpoint->live.suspicion);
}

void reconnect_note_failure(struct endpoint *endpoint)
{
    if (may_connect(endpoint) && suspect(endpoint) && !endpoint->reconnect.is_active)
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
    const struct reconnect *reconnect = &endpoint->reconnect;

    if (may_connect(endpoint) && !reconnect->is_active &&
        worker_now_ms(endpoint->worker) >= reconnect->started_ms + INTERVAL_MS)
        connect_once(endpoint);
}
