/* Keeps the last few pieces of memory that OpenSSL freed on a thread, for its next use
 * there.
 *
 * So that an idle connection holds no buffer, OpenSSL gives back 17 KB behind each record
 * and asks for them again. With spares that never reaches malloc. They are malloc's pieces
 * all the same: any thread may free what another got. A thread holds 512 KiB of them at
 * most. */
#ifndef GW_NET_TLS_TLS_ALLOC_CACHE_H
#define GW_NET_TLS_TLS_ALLOC_CACHE_H

#include <stdbool.h>

/* Before the process uses OpenSSL; later, and under a sanitizer, it does nothing. */
void tls_alloc_cache_install(void);
/* For the calling thread; off at first. Returns what it was. */
bool tls_alloc_cache_use(bool is_on);
/* Frees those of the calling thread, and turns them off. */
void tls_alloc_cache_end(void);

#endif
