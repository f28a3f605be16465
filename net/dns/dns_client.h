/* Sends single DNS queries with c-ares, on a libuv loop.
 *
 * c-ares retries, fails over between name servers, and repeats a truncated query over TCP.
 * The search list is applied by dns_search.h. Resolver's thread only. */
#ifndef GW_NET_DNS_DNS_CLIENT_H
#define GW_NET_DNS_DNS_CLIENT_H

#include "net/dns/dns_result.h"

#include <uv.h>

struct dns_client;

/* `bytes` is the response, borrowed for the call; only with DNS_OK. */
typedef void (*dns_done_fn)(void *owner, enum dns_status result, struct slice bytes);

/* `servers` is a list such as "127.0.0.1:53,[::1]:53", or NULL for those of the file. Both
 * strings are borrowed. Returns NULL when out of memory. */
struct dns_client *dns_client_open(uv_loop_t *loop, const char *servers,
                                   const char *resolv_conf_path);
/* `done` runs once, possibly before this returns. `name` is copied. */
void dns_client_ask(struct dns_client *client, const char *name, enum dns_record_type type,
                    dns_done_fn done, void *owner);
/* Reads the name servers again, and sends the pending queries to the new ones. */
void dns_client_reopen(struct dns_client *client);
/* Pending queries fail within this call. Accepts NULL. */
void dns_client_close(struct dns_client *client);

#endif
