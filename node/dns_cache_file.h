/* Keeps the resolver's last known addresses in the data directory, so that a reload or a
 * restart during a DNS outage loses none. The main thread only. */
#ifndef GW_NODE_DNS_CACHE_FILE_H
#define GW_NODE_DNS_CACHE_FILE_H

#include "node/control/util/state_file.h"

#define DNS_CACHE_FILE_NAME "dns.cache"

struct dns_cache_file {
    struct state_file *file; /* owned; NULL when closed or out of memory */
    uv_timer_t timer;
    uint64_t saved_version;
};

/* Loads the file, and saves changes once a second. */
void dns_cache_file_open(struct dns_cache_file *dns, uv_loop_t *loop, const char *data_dir);
/* Writes the latest changes, blocking. */
void dns_cache_file_flush(struct dns_cache_file *dns);
/* Flushes and stops saving. May be called twice. The loop must run before `dns` is freed.
 */
void dns_cache_file_close(struct dns_cache_file *dns);

#endif
