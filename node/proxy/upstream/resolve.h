/* A worker's copy of the addresses of an endpoint that is given by name.
 *
 * It is refreshed from the process's resolver in the background when it expires, so a
 * request waits only while no address is known. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_RESOLVE_H
#define GW_NODE_PROXY_UPSTREAM_RESOLVE_H

#include "net/socket/address.h"
#include "node/proxy/worker/worker_internal.h"

struct endpoint;
struct conn;
struct resolver;
struct resolver_race;

/* Embedded in what waits for a lookup. list_remove() of `link` cancels the wait. */
struct resolver_waiter {
    struct list_link link;
    /* `address` is NULL if the name has none. */
    void (*on_resolved)(struct resolver_waiter *waiter, const struct address *address);
};

/* Schedules the first lookup. Returns NULL when out of memory. */
struct resolver *resolver_new(struct endpoint *endpoint, struct slice host, uint16_t port);
/* Only while quiet. Accepts NULL. */
void resolver_free(struct resolver *resolver);
/* Whether no callback is pending; true for NULL. */
bool resolver_is_quiet(const struct resolver *resolver);
/* Stops refreshing in the background. Accepts NULL. */
void resolver_cancel(struct resolver *resolver);
/* Returns the number of addresses that have not failed recently; 0 for NULL. */
unsigned resolver_count(const struct resolver *resolver);

enum resolver_result {
    RESOLVER_READY,  /* *ret_address is the address to try first */
    RESOLVER_WAITS,  /* the waiter, if any, is queued until the lookup ends */
    RESOLVER_UNKNOWN /* the name has no address */
};
enum resolver_result resolver_get(struct resolver *resolver, struct resolver_waiter *waiter,
                                  struct address *ret_address);

/* As conn_connect(). If the name has more addresses than `first`, they are all tried
 * (net/stream/connector.h), and *slot is set until one has connected or all have failed.
 * `resolver` is NULL for an endpoint without a name. */
bool resolver_connect(struct resolver *resolver, struct conn *conn,
                      const struct address *first, struct resolver_race **slot);
/* For a connection that closes while it connects. Accepts NULL. */
void resolver_abandon(struct resolver_race *race);

#endif
