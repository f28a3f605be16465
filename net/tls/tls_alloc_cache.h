/* A per-thread cache of the memory blocks that OpenSSL freed most recently.
 *
 * To keep idle connections small, OpenSSL frees a 17 KB buffer after each record and
 * allocates it again for the next. The cache keeps that away from malloc. The blocks are
 * ordinary malloc blocks, so any thread may free them. A thread caches at most 512 KiB. */
#ifndef GW_NET_TLS_TLS_ALLOC_CACHE_H
#define GW_NET_TLS_TLS_ALLOC_CACHE_H

#include <stdbool.h>

/* Call it before the process uses OpenSSL. Later, or under a sanitizer, it does nothing. */
void tls_alloc_cache_install(void);
/* Turns the calling thread's cache on or off (the default). Returns the previous
 * setting. */
bool tls_alloc_cache_use(bool is_on);
/* Frees the calling thread's cache and turns it off. */
void tls_alloc_cache_end(void);

#endif
