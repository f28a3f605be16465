/* An allocator for nghttp2, which allocates per stream, frame and header field. Freed
 * memory is kept in size classes, so a warm worker does not call malloc. Each worker has
 * one, which only its thread may use. */
#ifndef GW_NODE_PROXY_IO_H2_MEMORY_H
#define GW_NODE_PROXY_IO_H2_MEMORY_H

#include <nghttp2/nghttp2.h>
#include <stdint.h>

#define H2_MEMORY_SIZES 24u

struct h2_memory {
    nghttp2_mem calls; /* for nghttp2_session_server_new3; first */
    void *free[H2_MEMORY_SIZES];
    size_t kept_bytes;
    size_t used_bytes;  /* in use */
    uint64_t allocated; /* calls of malloc so far */
};

void h2_memory_init(struct h2_memory *memory);
/* Frees the cached memory. No allocation may still be in use. */
void h2_memory_deinit(struct h2_memory *memory);

#endif
