/* A tunnel has no end of its own to wait for, so it is closed when the scan finds it. A
 * request may finish within the Listener's `drain`: it is marked, and another scan ends it
 * when that time is over. That scan checks it again, so a change that is undone in time
 * ends no request. */
#include "node/proxy/downstream/revocation_scan.h"

#include "base/log.h"
#include "base/time.h"
#include "net/tls/tls_server.h"
#include "node/proxy/downstream/h2_stream.h"
#include "node/proxy/filters/ban.h"
#include "node/proxy/filters/grant_check.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/exchange_lifecycle.h"

#define SLICE_US 1000u /* of scanning, before the loop serves traffic again */
#define REST_MS  100u  /* between scans, so that frequent changes share one */

/* ---- reporting ---- */

static const char *const target_words[] = {"request", "tunnel", "connection"};

static void count(struct worker *worker, enum revocation_target target,
                  enum revocation_cause cause)
{
    struct metric_cell **cell = &worker->revocation.ended[target][cause];

    if (*cell == NULL) {
        struct buffer labels;
        buffer_init(&labels, 0);
        metric_label(&labels, "kind", slice_from_string(target_words[target]));
        metric_label(&labels, "cause", revocation_name(cause));
        *cell = metrics_counter(
            worker->counts.metrics, "gw_revocations_total",
            "Open requests, tunnels and connections ended because they lost their access.",
            buffer_slice(&labels), worker->counts.shard);
        buffer_deinit(&labels);
    }
    metric_add(*cell, 1);
}

static void report_exchange(const struct exchange *exchange, enum revocation_target target)
{
    const enum revocation_cause cause = exchange->revocation.cause;

    count(exchange->worker, target, cause);
    log_event(LOG_INFO, "proxy", "access revoked", LOG_STR("kind", target_words[target]),
              LOG_SLICE("cause", revocation_name(cause)),
              LOG_STR("listener", exchange->downstream->peer->listener->name),
              LOG_SLICE("client", grant_client_ip(exchange)),
              LOG_SLICE("consumer", exchange->consumer),
              LOG_SLICE("route", grant_current_route(exchange)),
              LOG_SLICE("admitted_by", exchange->plan->route),
              LOG_SLICE("request_id", exchange->request_id),
              LOG_MESSAGE("ended a request or tunnel because its access was revoked"));
}

static void report_connection(const struct client *client)
{
    const struct client_info *peer = &client->peer;
    const enum revocation_cause cause = peer->revocation.cause;

    count(client->downstream.worker, REVOCATION_OF_CONNECTION, cause);
    log_event(LOG_INFO, "proxy", "access revoked",
              LOG_STR("kind", target_words[REVOCATION_OF_CONNECTION]),
              LOG_SLICE("cause", revocation_name(cause)),
              LOG_STR("listener", peer->listener->name),
              LOG_SLICE("client", client_info_ip(peer)),
              LOG_SLICE("subject", client_info_subject(peer)),
              LOG_MESSAGE("closing a connection because its access was revoked"));
}

/* ---- marks ---- */

/* A part of `drain` is kept for the change to arrive and for the scans. */
static uint32_t grace_ms(const struct acceptor *acceptor)
{
    const uint32_t drain_ms = acceptor->listener.config->drain_ms;

    return drain_ms - (drain_ms < 4000 ? drain_ms / 4 : 1000);
}

/* Sets or clears a mark. Returns whether its time is over. */
static bool update_mark(const struct acceptor *acceptor, struct revocation_mark *mark,
                        enum revocation_cause cause)
{
    struct revocation *revocation = &acceptor->listener.worker->revocation;

    if (mark->cause == REVOCATION_NONE)
        mark->due_ms = revocation->since_ms + grace_ms(acceptor);
    mark->cause = (uint8_t)cause;
    if (cause == REVOCATION_NONE)
        return false;
    if (mark->due_ms <= worker_now_ms(acceptor->listener.worker))
        return true;
    if (mark->due_ms < revocation->due_ms)
        revocation->due_ms = mark->due_ms;
    return false;
}

/* ---- requests and tunnels ---- */

static void end_exchange(struct exchange *exchange, bool is_tunnel)
{
    struct downstream *downstream = exchange->downstream;

    report_exchange(exchange, is_tunnel ? REVOCATION_OF_TUNNEL : REVOCATION_OF_REQUEST);
    exchange->reason_detail = revocation_name(exchange->revocation.cause);
    if (is_tunnel || exchange->endpoint == NULL) {
        downstream->end_reason = REASON_REVOKED;
        downstream_abort(downstream);
        return;
    }
    downstream->wants_close = true;
    attempt_cancel(exchange);
    exchange_fail(exchange, REASON_REVOKED);
}

/* Whether nothing more passes between the client and an upstream. */
static bool is_finishing(const struct exchange *exchange)
{
    return exchange->plan == NULL || exchange->phase == PHASE_FLUSH ||
           (exchange->body_discard && exchange->endpoint == NULL);
}

static void check_exchange(struct exchange *exchange)
{
    if (exchange == NULL || is_finishing(exchange))
        return;
    const struct client_info *peer = exchange->downstream->peer;
    struct arena *scratch = &exchange->worker->revocation.scratch;
    const bool is_tunnel = exchange->is_raw || exchange->phase == PHASE_TUNNEL;
    enum revocation_cause cause = exchange->revocation.cause;

    /* A ban may be shorter than `drain`, and must end the request all the same. */
    if (revocation_closes(&peer->revocation))
        cause = peer->revocation.cause;
    else if (cause != REVOCATION_BANNED)
        cause = grant_check(exchange, scratch);
    arena_reset(scratch);
    if (update_mark(acceptor_of(peer), &exchange->revocation, cause) ||
        (is_tunnel && cause != REVOCATION_NONE && cause != REVOCATION_PASSWORD_UNCHECKED))
        end_exchange(exchange, is_tunnel);
}

/* ---- connections ---- */

/* A Listener that is gone or has failed revokes nothing. */
static enum revocation_cause check_certificate(struct client *client)
{
    struct client_info *peer = &client->peer;
    const struct runtime_config_listener *listener =
        runtime_config_listener_named(client->downstream.worker->worker_config->runtime,
                                      slice_from_string(peer->listener->name));

    if (listener == NULL || listener->tls == NULL ||
        peer->trust_id == tls_server_trust_id(listener->tls))
        return REVOCATION_NONE;
    peer->trust_id = tls_server_trust_id(listener->tls);
    const enum tls_server_client mode = tls_server_client_mode(listener->tls);
    struct client_cert *client_cert =
        peer->client_cert != NULL ? peer->client_cert : peer->unused_client_cert;
    if (client_cert == NULL)
        return mode == TLS_SERVER_CLIENT_REQUIRED ? REVOCATION_CERTIFICATE_REQUIRED
                                                  : REVOCATION_NONE;
    peer->client_cert = mode == TLS_SERVER_CLIENT_NONE ? NULL : client_cert;
    peer->unused_client_cert = mode == TLS_SERVER_CLIENT_NONE ? client_cert : NULL;
    return mode == TLS_SERVER_CLIENT_NONE ||
                   tls_server_trusts(listener->tls, conn_tls_ssl(&client->conn))
               ? REVOCATION_NONE
               : REVOCATION_CLIENT_CA;
}

bool revocation_admit_handshake(struct client *client)
{
    client->peer.trust_id = tls_server_session_trust_id(conn_tls_ssl(&client->conn));
    return client->peer.listener->config->is_relay ||
           check_certificate(client) == REVOCATION_NONE;
}

static enum revocation_cause check_connection(struct client *client)
{
    if (revocation_closes(&client->peer.revocation))
        return client->peer.revocation.cause;
    const enum revocation_cause cause = check_certificate(client);
    return cause == REVOCATION_NONE && ban_covers_connection(&client->peer)
               ? REVOCATION_BANNED
               : cause;
}

static void check_exchanges(struct client *client)
{
    if (client->session == NULL) {
        check_exchange(client->downstream.exchange);
        return;
    }
    /* A stream that is reset stays in the list until the session is flushed. */
    list_each (&client->session->streams, link) {
        check_exchange(container_of(link, struct h2_stream, link)->downstream.exchange);
    }
}

/* Requests that other gateways relay are checked where their client is connected. */
static bool is_exempt(const struct client *client)
{
    const bool is_in_handshake =
        client_info_is_secure(&client->peer) && client->peer.trust_id == 0;

    return client->peer.listener->config->is_relay || is_in_handshake ||
           client->state == CLIENT_PROXY_HEADER || client->state == CLIENT_LINGER;
}

static void check_client(struct client *client)
{
    struct revocation_mark *mark = &client->peer.revocation;

    if (is_exempt(client))
        return;
    const bool was_closing = revocation_closes(mark);
    const bool is_due =
        update_mark(acceptor_of(&client->peer), mark, check_connection(client));
    const bool closes = revocation_closes(mark);
    check_exchanges(client);
    if (!client->conn.is_open || (!closes && !is_due))
        return;
    if (!was_closing)
        report_connection(client);
    client->downstream.wants_close = true;
    if (is_due || (client->session == NULL && client->downstream.exchange == NULL)) {
        client->peer.end_reason = REASON_REVOKED;
        client_close(client);
    } else if (client->session != NULL) {
        h2_session_drain(client->session);
    }
}

/* ---- the scan ---- */

static void begin_scan(struct worker *worker, uint64_t now_ms)
{
    struct revocation *revocation = &worker->revocation;

    revocation->since_ms =
        revocation->changed_ms < now_ms ? revocation->changed_ms : now_ms;
    /* The scan finds the later deadlines and expiries again. */
    revocation->changed_ms = revocation->due_ms = revocation->expiry_wall_ms = UINT64_MAX;
    revocation->next = worker->clients.next;
}

static void on_timer(struct wheel_timer *timer, uint64_t now_ms)
{
    struct worker *worker = container_of(timer, struct worker, revocation.timer);
    struct revocation *revocation = &worker->revocation;
    const uint64_t until_us = time_monotonic_us() + SLICE_US;

    if (revocation->next == NULL)
        begin_scan(worker, now_ms);
    while (revocation->next != &worker->clients) {
        struct client *client = container_of(revocation->next, struct client, link);
        revocation->next = client->link.next;
        check_client(client);
        if (revocation->next != &worker->clients && time_monotonic_us() >= until_us) {
            loop_start_timer(&worker->loop, timer, 1);
            return;
        }
    }
    revocation->next = NULL;
    revocation->rested_ms = now_ms + REST_MS;
    revocation_schedule(worker);
}

void revocation_init(struct revocation *revocation)
{
    *revocation = (struct revocation){.timer = {.fire = on_timer},
                                      .changed_ms = UINT64_MAX,
                                      .due_ms = UINT64_MAX,
                                      .expiry_wall_ms = UINT64_MAX};
    arena_init(&revocation->scratch, 0, 0);
}

void revocation_deinit(struct revocation *revocation)
{
    arena_deinit(&revocation->scratch);
}
