/* Memory for nghttp2, which asks for some per stream, frame and field: runs of a few
 * sizes, kept for the next use, so that a worker that is warm calls malloc for none of
 * it. One per worker, its thread only. */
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
/* Frees what is kept; nothing else may be in use any more. */
void h2_memory_deinit(struct h2_memory *memory);

#endif
