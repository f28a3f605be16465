/* The last known addresses of each name, in a form that can be saved across restarts.
 *
 * One table for the process, behind a mutex; any thread. The text has one line per name:
 * "KEY DAY SOURCE ADDRESS...". KEY is the cache's key, DAY is the day of the last lookup
 * since 1970, and SOURCE is the name in the search list that had the records. */
#ifndef GW_NET_DNS_DNS_KNOWN_H
#define GW_NET_DNS_DNS_KNOWN_H

#include "base/buffer.h"
#include "net/dns/dns_result.h"

#define DNS_KNOWN_BYTES_MAX ((size_t)4 << 20)

/* Records the result of a lookup. One without a source removes the name. */
void dns_known_put(const char *key, const struct dns_result *found, uint64_t wall_ms);
/* Returns a new reference, or NULL if the name is unknown. */
struct dns_result *dns_known_get(const char *key);
/* Replaces the table. Invalid lines, and names unused for a week, are skipped. */
void dns_known_import(struct slice text, uint64_t wall_ms);
/* A number that changes whenever the table does. */
uint64_t dns_known_version(void);
void dns_known_export(struct buffer *out);

#endif
