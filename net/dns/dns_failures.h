/* The names for which the resolver's cache has no address, for status reports.
 *
 * One table for the process, behind a mutex; any thread. The cache removes a name together
 * with its own entry, which limits the size. */
#ifndef GW_NET_DNS_DNS_FAILURES_H
#define GW_NET_DNS_DNS_FAILURES_H

#include "net/dns/dns_result.h"

/* `name` is in lower case. DNS_OK removes it. Without memory, a failure is not recorded. */
void dns_failures_set(const char *name, enum dns_status result);
/* Returns DNS_OK unless the last lookup of the name left it without an address. */
enum dns_status dns_failures_get(struct slice name);

#endif
