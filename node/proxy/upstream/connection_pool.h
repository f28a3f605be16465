/* A worker's upstream connection pool: its endpoints, and the idle connections to each.
 *
 * Endpoints and services are kept by key and name across configuration changes, so a
 * publish loses no connection and no measurement. A sweep frees those that the service
 * cache no longer references. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_CONNECTION_POOL_H
#define GW_NODE_PROXY_UPSTREAM_CONNECTION_POOL_H

#include "net/socket/address.h"
#include "net/tls/tls_upstream.h"
#include "node/balance/endpoint_live.h"
#include "node/balance/hedge_budget.h"
#include "node/balance/latency_table.h"
#include "node/balance/partial_hang.h"
#include "node/balance/retry_budget.h"
#include "node/proxy/upstream/bulkhead_state.h"
#include "node/proxy/upstream/endpoint_limit.h"
#include "node/proxy/upstream/reconnect.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/worker/worker_internal.h"

struct client_info;
struct upstream;
struct worker_config_service;

/* A worker may have tens of thousands, so what only failures need is allocated on demand.
 * The socket address and the key follow the struct. */
struct endpoint {
    struct slice key;
    struct chain_link in_pool;
    struct worker *worker;
    struct endpoint_live live;   /* shares its `suspicion` */
    struct reconnect *reconnect; /* owned; NULL: it was never needed */
    struct endpoint_counts counts;
    struct resolver *resolver; /* owned; NULL for an IP address or a UNIX socket */
    unsigned refs;             /* by entries of the service cache */
    uint32_t generation;       /* connections of an earlier one are not reused */

    struct tls_upstream *tls; /* shared, of the newest config; NULL: plain */
    struct slice server_name; /* owned; sent and verified by TLS */
    uint64_t tls_key;         /* of `tls` and `server_name`; 0: plain */
    SSL_SESSION *session;     /* shared; to be resumed by the next connection, or NULL */

    struct list_link idle;   /* struct upstream_conn, last used first */
    struct list_link pinned; /* the same, of those pinned to a client (pin.h) */
    struct list_link h2;     /* struct upstream_h2 that accept new streams */
    unsigned idle_count, open_count;
    unsigned pinned_count;      /* of the idle ones */
    unsigned placed_count;      /* of the open ones, those that endpoint_limit.h counts */
    struct endpoint_node *node; /* shared; NULL: it has had no limit yet */
    bool is_common;             /* connections are counted there too */
    uint8_t address_size;       /* 0 with a `resolver` */

    /* From the newest config. */
    uint8_t protocol;               /* enum service_protocol */
    uint8_t proxy_protocol_version; /* to send: enum proxy_protocol_header_versions; or 0 */
    bool has_siblings; /* the Service has another endpoint to divert requests to */
    uint32_t connect_timeout_ms, drain_ms;
    uint32_t idle_ms, request_limit, connection_limit, h2_stream_window; /* 0: none */

    struct list_link in_idle, in_unused;
    uint64_t unused_since_ms;
    /* See endpoint_drain.h. */
    struct list_link exchanges; /* whose attempt is under way here, by `at_endpoint` */
    /* The entry of the newest config that names it; NULL: it was removed. */
    const struct worker_config_service *owner;
    uint64_t configured_by; /* the generation of the config that its settings are from */
    uint64_t retire_ms;     /* when the drain time after its removal ends; 0: not begun */
    struct list_link in_due;
};

/* A service's live state. */
struct service_live {
    struct slice name; /* follows the struct */
    unsigned refs;
    uint32_t hedge_budget; /* see hedge_budget.h */
    struct retry_budget_state budget;
    struct bulkhead_state bulkhead;
    struct spill spill;
    struct latency_table *latencies;          /* shares the one of the node */
    struct partial_hang_table *partial_hangs; /* the same */
    uint64_t usual_us;                        /* the recent typical latency; 0: none yet */
    struct service_counts counts;
    struct list_link in_unused;
    uint64_t unused_since_ms;
};

void connection_pool_init(struct worker *worker);

/* Whether an endpoint's host is a name, and not an IP address or a UNIX socket. */
bool connection_pool_needs_lookup(struct slice host);
/* NULL: out of memory. Adds a reference. */
struct endpoint *connection_pool_endpoint_ref(struct worker *worker, struct slice key,
                                              struct slice host, uint16_t port);
/* As resolver_get(), but also for an endpoint without a name. */
enum resolver_result connection_pool_endpoint_address(struct endpoint *endpoint,
                                                      struct resolver_waiter *waiter,
                                                      struct address *ret_address);
/* Sets TLS for new connections. Connections and sessions with other settings or for another
 * name are not reused. Returns false when out of memory. */
bool connection_pool_endpoint_secure(struct endpoint *endpoint, struct tls_upstream *tls,
                                     struct slice server_name);
/* Closes idle connections, and the others once their requests have ended. */
void connection_pool_endpoint_renew(struct endpoint *endpoint);
/* Sets the protocol and the PROXY header version. After a change, existing connections only
 * finish their requests. */
void connection_pool_set_protocol(struct endpoint *endpoint, uint8_t protocol,
                                  uint8_t proxy_protocol_version);
void connection_pool_endpoint_unref(struct endpoint *endpoint);
struct service_live *connection_pool_service_ref(struct worker *worker, struct slice name);
void connection_pool_service_unref(struct worker *worker, struct service_live *service);
/* Like unref, but the measurements are not kept for a while. Call them only from a timer,
 * when no caller is using the object. */
void connection_pool_endpoint_discard(struct endpoint *endpoint);
void connection_pool_service_discard(struct worker *worker, struct service_live *service);

/* What a request needs of a connection. A connection that began with a PROXY protocol
 * header serves only that client's connection and ends with it. Otherwise the upstream
 * would attribute another client's requests to the first. */

struct connection_request {
    struct client_info *peer; /* the client */
    bool is_copy;    /* no client waits for it; a per-client connection is not reused */
    bool is_raw;     /* raw TCP, whatever the endpoint's protocol */
    bool is_upgrade; /* HTTP/1.1, where the endpoint has the choice */
    bool is_grpc;    /* needs HTTP/2, where the endpoint has the choice */
    bool has_connection_auth; /* its credentials pin the connection, see pin.h */
    /* Hash of the client address that a trusted proxy reported; 0: the peer is the client.
     */
    uint64_t client;
};
/* Whether the request needs HTTP/1.1 where the endpoint has the choice. Servers refuse NTLM
 * and Negotiate over HTTP/2. */
static inline bool connection_request_needs_http1(const struct connection_request *request)
{
    return request->is_upgrade || (request->has_connection_auth && !request->is_grpc);
}
/* Returns an upstream on an existing connection, which may still be connecting, or NULL. */
struct upstream *connection_pool_take(struct endpoint *endpoint,
                                      const struct connection_request *request);
/* Opens a new connection. Returns NULL if that fails at once. */
struct upstream *connection_pool_connect(struct endpoint *endpoint,
                                         const struct address *address,
                                         const struct connection_request *request);

/* How long the endpoint's connections may be idle: `pool.idle`, but at most `most_ms`. For
 * all three values, 0 means no limit. */
uint32_t connection_pool_idle_ms(const struct endpoint *endpoint, uint32_t most_ms);
/* Closes those that have been idle for longer than that. */
void connection_pool_close_expired(struct worker *worker, uint32_t most_ms);
/* Closes connections that were idle too long, and frees unused endpoints and services. */
void connection_pool_sweep(struct worker *worker);
/* At the end of the worker: closes all idle connections. */
void connection_pool_close_idle(struct worker *worker);
/* After all handles are gone. */
void connection_pool_deinit(struct worker *worker);

#endif
