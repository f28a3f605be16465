/* Framing for peer links: the body's length (u32, big-endian), the type (u8), then the
 * body. One thread.
 *
 * The reader splits a byte stream and passes complete frames on without copying. Each type
 * has a maximum body size. An oversized frame or an unknown type is rejected from its
 * header, before memory is allocated. The writer batches small frames into one write. The
 * only I/O is on the writer's stream. */
#ifndef GW_NET_STREAM_FRAMES_H
#define GW_NET_STREAM_FRAMES_H

#include "base/buffer.h"
#include "base/error.h"

#define FRAME_HEAD_SIZE 5
#define FRAME_TYPES     32

/* Largest body by type; 0: no such type. Static and const. A type whose body is
 * always empty gets 1. */
struct frame_limits {
    uint32_t max[FRAME_TYPES];
};

/* Return GW_OK to continue. Any other result stops the reader, which returns it. */
typedef enum result (*frame_fn)(uint8_t type, struct slice body, void *owner);

struct frame_reader {
    const struct frame_limits *limits; /* borrowed */
    struct buffer partial;             /* the incomplete frame */
    size_t wanted;                     /* its size with the header; 0: incomplete header */
    uint64_t frame_count;
    bool is_stopped;
};

void frame_reader_init(struct frame_reader *reader, const struct frame_limits *limits);
void frame_reader_deinit(struct frame_reader *reader);
/* Passes each complete frame to `fn`, in order. After GW_MALFORMED the link must be closed,
 * and later calls return GW_CLOSED. Do not deinitialise the reader inside `fn`: return
 * GW_CLOSED and do it afterwards. */
enum result frame_reader_push(struct frame_reader *reader, struct slice data, frame_fn fn,
                              void *owner, struct error *err);

struct stream;

struct frame_writer {
    struct stream *stream; /* borrowed; NULL: only buffer (tests) */
    struct buffer out;
    size_t begun; /* offset of the head of an open frame, SIZE_MAX: none */
    uint64_t frame_count;
};

/* `limit` bounds the bytes that the writer buffers; 0: no limit. */
void frame_writer_init(struct frame_writer *writer, struct stream *stream, size_t limit);
void frame_writer_deinit(struct frame_writer *writer);
/* Writes one frame. GW_LIMIT: the queue is full and nothing was
 * written. GW_CLOSED: as for stream_write(). */
enum result frame_write(struct frame_writer *writer, uint8_t type, struct slice body);
/* A frame written in place: append the body to the buffer, then end. */
struct buffer *frame_begin(struct frame_writer *writer, uint8_t type);
/* GW_TOO_LARGE when the body did not fit: the frame is dropped. */
enum result frame_end(struct frame_writer *writer);
/* The bytes that are buffered and not yet passed to the stream. */
size_t frame_writer_pending(const struct frame_writer *writer);

void frame_head(char *out, uint8_t type, uint32_t body_size);

#endif
