/* zlib writes raw deflate data, and this file the gzip header and trailer, so that another
 * compressor can continue a stream: a flush ends on a block and byte boundary. memLevel 8
 * is zlib's default. */
#include "http/gzip.h"

#include <stdlib.h>
#include <zlib.h>

struct gzip {
    z_stream stream;
    struct gzip_position position;
    bool is_finished;
    uint8_t header[10], trailer[8];
    struct slice pending; /* what is not written yet of the header or the trailer */
};

struct gzip *gzip_new(void)
{
    struct gzip *gzip = calloc(1, sizeof *gzip);

    if (gzip == NULL)
        return NULL;
    if (deflateInit2(&gzip->stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, -15, 8,
                     Z_DEFAULT_STRATEGY) != Z_OK) {
        free(gzip);
        return NULL;
    }
    return gzip;
}

void gzip_free(struct gzip *gzip)
{
    if (gzip == NULL)
        return;
    deflateEnd(&gzip->stream);
    free(gzip);
}

struct gzip_position gzip_get_position(const struct gzip *gzip)
{
    return gzip->position;
}

void gzip_begin(struct gzip *gzip, int level, struct gzip_position position)
{
    gzip->position = position;
    /* RFC 1952 §2.3: deflate, no flags, no time, the effort, Unix. */
    const uint8_t effort = level == 9 ? 2 : level == 1 ? 4 : 0;
    const uint8_t header[sizeof gzip->header] = {0x1f, 0x8b, 8, 0, 0, 0, 0, 0, effort, 3};
    memcpy(gzip->header, header, sizeof header);
    gzip->is_finished = false;
    gzip->pending = (struct slice){NULL, 0};
    gzip->stream.avail_in = 0;
    gzip->stream.avail_out = 0;
    deflateReset(&gzip->stream);
    deflateParams(&gzip->stream, level, Z_DEFAULT_STRATEGY); /* nothing is pending */
}

static void write_pending(struct gzip *gzip)
{
    const struct slice part = slice_sub(gzip->pending, 0, gzip->stream.avail_out);

    if (part.size == 0)
        return;
    memcpy(gzip->stream.next_out, part.data, part.size);
    gzip->stream.next_out += part.size;
    gzip->stream.avail_out -= (uInt)part.size;
    gzip->pending = slice_from(gzip->pending, part.size);
}

static void finish(struct gzip *gzip)
{
    for (unsigned i = 0; i < 4; i++) {
        gzip->trailer[i] = (uint8_t)(gzip->position.crc >> 8 * i);
        gzip->trailer[4 + i] = (uint8_t)(gzip->position.size >> 8 * i);
    }
    gzip->is_finished = true;
    gzip->pending = slice_of((const char *)gzip->trailer, sizeof gzip->trailer);
    write_pending(gzip);
}

bool gzip_write(struct gzip *gzip, struct slice *input, enum gzip_flush flush, void *out,
                size_t capacity, size_t *ret_size)
{
    static const int flushes[] = {
        [GZIP_MORE] = Z_NO_FLUSH, [GZIP_FLUSH] = Z_SYNC_FLUSH, [GZIP_FINISH] = Z_FINISH};
    z_stream *stream = &gzip->stream;

    stream->next_in = (Bytef *)(uintptr_t)input->data;
    stream->avail_in = (uInt)input->size;
    stream->next_out = out;
    stream->avail_out = (uInt)capacity;
    if (!gzip->position.has_header)
        gzip->pending = slice_of((const char *)gzip->header, sizeof gzip->header);
    gzip->position.has_header = true;
    write_pending(gzip);
    if (!gzip->is_finished && stream->avail_out > 0) {
        int rc = deflate(stream, flushes[flush]); /* Z_BUF_ERROR: there was nothing to do */
        const uInt taken = (uInt)input->size - stream->avail_in;
        if (taken > 0)
            gzip->position.crc =
                (uint32_t)crc32(gzip->position.crc, (const Bytef *)input->data, taken);
        gzip->position.size += taken;
        *input = slice_from(*input, taken);
        if (rc == Z_STREAM_END)
            finish(gzip);
    }
    *ret_size = capacity - stream->avail_out;
    if (flush == GZIP_FINISH)
        return gzip->is_finished && gzip->pending.size == 0;
    return stream->avail_in == 0 && stream->avail_out > 0;
}
