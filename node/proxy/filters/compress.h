/* The `compress` policy: encodes responses with gzip where the client accepts it. Each
 * piece is sent as soon as it has arrived. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_COMPRESS_H
#define GW_NODE_PROXY_FILTERS_COMPRESS_H

#include "node/proxy/exchange/filter.h"

/* Compressors per worker; each has 256 KiB. */
#define COMPRESS_MAX_GZIPS 64u

extern const struct filter_type compress_filter;

#endif
