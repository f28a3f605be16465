/* Reads HTTP/1 message heads that may arrive in pieces, from a client or an upstream.
 *
 * A head that is complete in the read buffer is parsed in place, with the worker's scratch
 * space, and costs no memory. An incomplete head gets blocks for its bytes and for the
 * parser's state. The worker's thread only. */
#ifndef GW_NODE_PROXY_IO_HEAD_READER_H
#define GW_NODE_PROXY_IO_HEAD_READER_H

#include "http/h1_parse.h"
#include "node/proxy/io/buffer_pool.h"

/* A parser and its message, in the worker's scratch space or in a block. */
struct head_reader_head {
    struct h1_parse parse;
    struct http_message message;
    struct http_header headers[HTTP_HEADERS_MAX];
};

struct head_reader {
    struct block *bytes; /* of a head in pieces; owned */
    struct block
        *state; /* holds a struct head_reader_head; owned; NULL while bytes are few */
};

struct head_reader_rules {
    struct h1_limits limits;
    size_t header_count;
    bool is_response;
    enum http_method method; /* for a response: the method of its request */
};

/* Adds `data` and parses. On H1_DONE, *ret_message and *ret_rest (the bytes after the head)
 * are valid until head_reader_reset or the end of the read callback. On H1_MORE the data is
 * kept. `scratch` is used if the reader has no state of its own. */
enum h1_result head_reader_feed(struct head_reader *head_reader, struct buffer_pool *blocks,
                                struct head_reader_head *scratch,
                                const struct head_reader_rules *rules, struct slice data,
                                const struct http_message **ret_message,
                                struct slice *ret_rest);
/* Releases the blocks. This invalidates results of head_reader_feed that point into
 * them. */
void head_reader_reset(struct head_reader *head_reader, struct buffer_pool *blocks);
static inline bool head_reader_is_empty(const struct head_reader *head_reader)
{
    return head_reader->bytes == NULL;
}

#endif
