/* Compresses a stream to gzip (RFC 1952) with zlib, into the caller's buffer. A compressor
 * takes about 256 KiB and is reused, so a warm worker does not allocate. One thread. */
#ifndef GW_HTTP_GZIP_H
#define GW_HTTP_GZIP_H

#include "base/slice.h"

struct gzip;

enum gzip_flush {
    GZIP_MORE,  /* more input follows immediately */
    GZIP_FLUSH, /* make all input so far decodable by the receiver */
    GZIP_FINISH /* end of the input */
};

/* All that is needed to continue a stream after a flush, with any compressor. */
struct gzip_position {
    uint32_t crc, size; /* of the input so far; the size modulo 2^32 */
    bool has_header;
};

/* NULL: out of memory. */
struct gzip *gzip_new(void);
void gzip_free(struct gzip *gzip);
/* The stream's position. Valid before the first write and after a completed flush. */
struct gzip_position gzip_get_position(const struct gzip *gzip);
/* Begins a new stream if `position` is all zero, or else continues one, whose earlier data
 * then no longer serves as a dictionary. `level`: 1 (fast) to 9 (small). */
void gzip_begin(struct gzip *gzip, int level, struct gzip_position position);
/* Consumes the front of *input and writes at most `capacity` bytes. Returns true once all
 * input is consumed and, for a flush or finish, all output is written. Otherwise call it
 * again with the same `flush`. */
bool gzip_write(struct gzip *gzip, struct slice *input, enum gzip_flush flush, void *out,
                size_t capacity, size_t *ret_size);

#endif
