/* Reads message heads that may come in pieces, from a client or an upstream.
 *
 * A head that is whole in the read buffer is parsed there, in the worker's
 * scratch, and costs no memory. Only one that is not gets blocks of its own, for
 * its bytes and for the parser's state, until it is whole. The worker's thread. */
#ifndef GW_NODE_PROXY_IO_HEAD_READER_H
#define GW_NODE_PROXY_IO_HEAD_READER_H

#include "http/h1_parse.h"
#include "node/proxy/io/buffer_pool.h"

/* A parser with its message: the worker's scratch, or a block's. */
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
    enum http_method method; /* of the request a response answers */
};

/* Adds `data` and parses. H1_DONE: *ret_message is valid, and *ret_rest is what
 * followed the head, until head_reader_reset or the end of the read callback. H1_MORE:
 * data is kept. `scratch` is used where the intake has no state. */
enum h1_result head_reader_feed(struct head_reader *head_reader, struct buffer_pool *blocks,
                                struct head_reader_head *scratch,
                                const struct head_reader_rules *rules, struct slice data,
                                const struct http_message **ret_message,
                                struct slice *ret_rest);
/* Gives the blocks back: what head_reader_feed returned is gone, if it was in them. */
void head_reader_reset(struct head_reader *head_reader, struct buffer_pool *blocks);
static inline bool head_reader_is_empty(const struct head_reader *head_reader)
{
    return head_reader->bytes == NULL;
}

#endif
