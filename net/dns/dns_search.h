/* One lookup through the search list, with the rules of getaddrinfo(3).
 *
 * A and AAAA are queried together for each candidate name, and the first candidate with
 * any address is the result, so the addresses of two hosts are never mixed. Records that a
 * failed query could not refresh are carried over. Resolver's thread only. */
#ifndef GW_NET_DNS_DNS_SEARCH_H
#define GW_NET_DNS_DNS_SEARCH_H

#include "net/dns/dns_client.h"
#include "net/dns/dns_config.h"

/* Borrows `found`, which is NULL when out of memory. Runs once with `is_final`, possibly
 * inside dns_search_start(), and once before that if one address family is late. */
typedef void (*dns_search_fn)(void *owner, struct dns_result *found, bool is_final);

struct dns_search_options {
    uv_loop_t *loop;
    struct dns_client *client;
    const struct dns_config *config; /* copied */
    const char *name;                /* copied */
    bool is_srv;
    bool is_refresh;          /* the caller has records, even if `known` has none */
    struct dns_result *known; /* shared: the previous result, or NULL */
};

void dns_search_start(const struct dns_search_options *options, dns_search_fn report,
                      void *owner);

#endif
