/* The chunked transfer coding (RFC 9112 §7.1): decoder and framing. One thread.
 *
 * The decoder is a state machine over slices. It returns data in place, buffers nothing,
 * and can resume at any byte. Extensions are validated, counted and dropped. So are
 * trailers, unless the caller asks for them. They are then returned separately, because
 * merging them into the headers would bypass every header check (RFC 9110 §6.5.1). */
#ifndef GW_HTTP_CHUNKED_H
#define GW_HTTP_CHUNKED_H

#include "base/slice.h"

#define CHUNKED_EXTENSION_LINE_MAX 256u /* bytes of extension in a chunk */
#define CHUNKED_EXTENSION_MAX                                                           \
    4096u                         /* in a body: an extension costs, and carries nothing \
                                   */
#define CHUNKED_TRAILER_MAX 8192u /* bytes of trailers */
/* A response has no limit on the sum of its extensions, and larger limits otherwise. */
#define CHUNKED_RESPONSE_LINE_MAX    16384u
#define CHUNKED_RESPONSE_TRAILER_MAX 65536u

enum chunked_result {
    CHUNKED_MORE,     /* all input is used up */
    CHUNKED_DATA,     /* *ret_data is the next piece of the body, not empty */
    CHUNKED_TRAILER,  /* *ret_data is the next piece of the trailer lines, line ends
                         included; only with gives_trailers */
    CHUNKED_DONE,     /* the body ended; what is left of the input is the next message */
    CHUNKED_BAD,      /* 400 (502 from an upstream); close */
    CHUNKED_TOO_LARGE /* extensions or trailers over a limit: 413 or 431; close */
};

struct chunked {
    uint8_t state;
    bool gives_trailers; /* to be set after chunked_init */
    bool is_response;
    bool is_irregular; /* a malformed response was accepted: do not reuse the connection */
    uint8_t digits;    /* digits of the chunk size read so far */
    uint16_t extension_line; /* bytes */
    uint32_t extensions;
    uint32_t trailers;
    uint64_t left; /* bytes left in this chunk */
};

void chunked_init(struct chunked *chunked);
/* For a response. Also accepts bare LF, whitespace after a size, any number of leading
 * zeros, any extension and any trailer line. The caller must validate the trailer lines. */
void chunked_init_response(struct chunked *chunked);
/* Takes bytes off the front of *input; call until MORE, DONE or an error. */
enum chunked_result chunked_next(struct chunked *chunked, struct slice *input,
                                 struct slice *ret_data);
bool chunked_is_done(const struct chunked *chunked);
/* The bytes that the current chunk still has; 0 until its size line is complete. */
uint64_t chunked_announced(const struct chunked *chunked);

/* To frame a chunk, write its head, the data and CHUNKED_TAIL. CHUNKED_LAST ends the
 * body. */
#define CHUNKED_HEAD_MAX 18
#define CHUNKED_TAIL     SLICE("\r\n")
#define CHUNKED_LAST     SLICE("0\r\n\r\n")
/* Writes "1f4\r\n" for `size` (> 0) into `out`; returns its bytes. */
size_t chunked_head(uint64_t size, char out[CHUNKED_HEAD_MAX]);

#endif
