/* Pins an upstream connection to one client connection, for NTLM and Negotiate. These
 * schemes authenticate the connection, so another client that used it would be logged in.
 *
 * A connection is pinned when it carries such credentials or, over HTTP/1, receives such a
 * challenge. It never returns to the shared pool. It stays in its client's list
 * (peer->kept) until either side closes. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_PIN_H
#define GW_NODE_PROXY_UPSTREAM_PIN_H

#include <stdbool.h>
#include <stdint.h>

/* Idle pinned connections of one client connection; the least recently used is closed. */
#define PIN_IDLE_MAX 32u

struct endpoint;
struct upstream_conn;
struct connection_request;
struct worker_config_service;
struct upstream;

struct pin {
    uint64_t client; /* see connection_request.client */
    bool is_set;
    bool is_challenged; /* the last response was 401, so the login is not complete */
};

/* Pins the connection to the request's client. A mirrored request has no client, so its
 * connection closes after the response. */
void pin_set(struct upstream_conn *upstream_conn, const struct connection_request *request);
/* Enforces PIN_IDLE_MAX for the client of this pinned connection. */
void pin_keep(struct upstream_conn *upstream_conn);
/* The client's pinned connection that can take the request now; NULL: there is none. */
struct upstream_conn *pin_find(const struct endpoint *endpoint,
                               const struct connection_request *request, bool allows_http2);
/* The index of the service's endpoint at which the request's client has a pinned
 * connection, idle or busy; BALANCE_NONE: there is none. */
uint32_t pin_find_endpoint(const struct worker_config_service *service,
                           const struct connection_request *request);

#endif
