/* The process's only resolver: c-ares and one cache on a thread of their own, which starts
 * with the first lookup of a name. Any thread with a libuv loop may start a lookup, and its
 * callback runs on that loop. Most callers want address_resolve() of
 * address_lookup.h. */
#ifndef GW_NET_DNS_DNS_RESOLVER_H
#define GW_NET_DNS_DNS_RESOLVER_H

#include "net/dns/dns_result.h"

#include <uv.h>

enum dns_mode {
    DNS_CACHED,    /* addresses; expired ones if the name servers are slow or fail */
    DNS_FRESH,     /* addresses from a new query, for a caller with its own schedule */
    DNS_FRESH_SRV, /* SRV records from a new query */
    /* The same two, for a caller that already has records of the name. If the cache does
     * not know their source, the search stops at a timeout rather than find another host.
     */
    DNS_REFRESH,
    DNS_REFRESH_SRV,
};

struct dns_lookup;

/* Borrows `found`, which is NULL after a cancellation or when out of memory. `valid_ms` is
 * how long the caller may use it without another lookup. */
typedef void (*dns_lookup_fn)(void *owner, const struct dns_result *found,
                              uint64_t valid_ms);

/* `done` runs exactly once, never inside this call; the lookup is freed after it. Returns
 * NULL if the name is too long, or the process is out of memory or descriptors. */
struct dns_lookup *dns_resolver_lookup(uv_loop_t *loop, struct slice name,
                                       enum dns_mode mode, dns_lookup_fn done, void *owner);
/* `done` still runs, without waiting for a name server. Accepts NULL. */
void dns_resolver_cancel(struct dns_lookup *lookup);

/* NULL selects the default. */
struct dns_sources {
    const char
        *servers; /* "127.0.0.1:53,[::1]:53"; default: GW_RESOLVERS, or resolv.conf */
    const char *hosts_path;
    const char *resolv_conf_path;
};

/* Replaces the sources and empties the cache before the next lookup. Tests use it to stay
 * independent of the machine. The strings are borrowed until exit. */
void dns_resolver_configure(const struct dns_sources *sources);

#endif
