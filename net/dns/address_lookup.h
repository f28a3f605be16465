/* Resolves "host:port" to socket addresses, with or without an event loop. A lookup
 * belongs to the thread that started it. */
#ifndef GW_NET_DNS_ADDRESS_LOOKUP_H
#define GW_NET_DNS_ADDRESS_LOOKUP_H

#include "net/socket/address.h"

#define ADDRESS_LOOKUP_MAX 32 /* addresses of a name that are used */

struct address_lookup;
/* `addresses` are borrowed for the call; count 0 comes with `err`. */
typedef void (*address_lookup_fn)(struct address_lookup *lookup,
                                  const struct address *addresses, size_t count,
                                  const struct error *err);

/* The caller's memory; must stay until the callback ran. */
struct address_lookup {
    struct dns_lookup *pending;
    /* Set for the callback. */
    uint64_t valid_ms; /* how long the result may be used without another lookup */
    bool is_not_found; /* a name server answered that the name has no address */
    address_lookup_fn done;
    void *owner;
    uint16_t port;
    char host[ADDRESS_HOST_SIZE];
};

/* Loop's thread. Looks up "host:port" with the process's resolver (dns_resolver.h). For a
 * numeric address the callback runs before this returns. After an error it does not run.
 * IPv4 and IPv6 addresses alternate, starting with IPv4. */
enum result address_resolve(uv_loop_t *loop, struct address_lookup *lookup,
                            struct slice text, address_lookup_fn done, void *owner,
                            struct error *err);
/* The callback still runs, with GW_CLOSED. */
void address_resolve_cancel(struct address_lookup *lookup);
/* The same for a thread without a loop: blocks until the lookup ends. `ret_addresses` holds
 * ADDRESS_LOOKUP_MAX entries. */
enum result address_resolve_blocking(struct slice text, struct address *ret_addresses,
                                     size_t *ret_count, struct error *err);

#endif
