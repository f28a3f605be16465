/* The process's cache of names, in front of /etc/hosts and the name servers.
 *
 * Concurrent lookups of one name share one search. An expired entry is kept until an answer
 * replaces it (RFC 8767). Resolver's thread only; other threads use dns_resolver.h. */
#ifndef GW_NET_DNS_DNS_CACHE_H
#define GW_NET_DNS_DNS_CACHE_H

#include "base/list.h"
#include "net/dns/dns_resolver.h"

struct dns_cache;

/* The caller's memory, until `done` runs. */
struct dns_waiter {
    struct list_link link;
    char name[DNS_NAME_SIZE]; /* in lower case */
    enum dns_mode mode;
    /* Borrows `found`, which is NULL when out of memory. May run inside dns_cache_get(). */
    void (*done)(struct dns_waiter *waiter, struct dns_result *found, uint64_t valid_ms);
};

/* Returns NULL when out of memory. The cache lives as long as the process. */
struct dns_cache *dns_cache_new(uv_loop_t *loop);
/* Forgets every name and uses `sources` from now on. Borrows its strings. */
void dns_cache_reset(struct dns_cache *cache, const struct dns_sources *sources);
void dns_cache_get(struct dns_cache *cache, struct dns_waiter *waiter);

#endif
