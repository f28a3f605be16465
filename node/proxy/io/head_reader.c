/* The parser resumes where it stopped, so headers that arrive byte by byte cost no extra
 * parsing. But its state takes 16 KiB, which slow clients could exploit. So while only a
 * few bytes have arrived, they are parsed again from the start instead. */
#include "node/proxy/io/head_reader.h"

_Static_assert(sizeof(struct head_reader_head) <= BLOCK_MEDIUM, "a block holds a parser");

static enum h1_result parse(struct head_reader_head *head,
                            const struct head_reader_rules *rules, struct slice data)
{
    if (rules->is_response)
        return h1_parse_response(&head->parse, &head->message, data, &rules->limits,
                                 rules->method);
    return h1_parse_request(&head->parse, &head->message, data, &rules->limits);
}

static struct head_reader_head *state_of(struct block *block)
{
    uintptr_t at = ((uintptr_t)block->data + 15) & ~(uintptr_t)15;
    return (struct head_reader_head *)at;
}

/* Moves an unfinished parse out of the scratch space. */
static bool keep_state(struct head_reader *head_reader, struct buffer_pool *blocks,
                       const struct head_reader_head *scratch)
{
    struct block *block = block_take(blocks, sizeof(struct head_reader_head) + 16);
    if (block == NULL)
        return false;
    struct head_reader_head *head = state_of(block);
    head->parse = scratch->parse;
    head->message = scratch->message;
    head->message.headers = head->headers;
    memcpy(head->headers, scratch->headers,
           scratch->message.header_count * sizeof scratch->headers[0]);
    head_reader->state = block;
    return true;
}

enum h1_result head_reader_feed(struct head_reader *head_reader, struct buffer_pool *blocks,
                                struct head_reader_head *scratch,
                                const struct head_reader_rules *rules, struct slice data,
                                const struct http_message **ret_message,
                                struct slice *ret_rest)
{
    struct head_reader_head *head = scratch;
    if (head_reader->bytes != NULL) {
        if (!block_append(blocks, &head_reader->bytes, data))
            return H1_HEADER_TOO_LARGE;
        data = block_slice(head_reader->bytes);
    }
    if (head_reader->state != NULL) {
        head = state_of(head_reader->state);
    } else {
        size_t capacity = rules->header_count;
        if (capacity == 0 || capacity > HTTP_HEADERS_MAX)
            capacity = HTTP_HEADERS_MAX;
        h1_parse_init(&head->parse, &head->message, head->headers, capacity);
    }
    enum h1_result result = parse(head, rules, data);
    if (result == H1_DONE) {
        *ret_message = &head->message;
        *ret_rest = slice_from(data, head->message.head_size);
        return result;
    }
    if (result != H1_MORE || head_reader->state != NULL)
        return result;
    if ((data.size > BLOCK_TINY && !keep_state(head_reader, blocks, scratch)) ||
        (head_reader->bytes == NULL && !block_append(blocks, &head_reader->bytes, data))) {
        head_reader_reset(head_reader, blocks);
        return H1_HEADER_TOO_LARGE;
    }
    return result;
}

void head_reader_reset(struct head_reader *head_reader, struct buffer_pool *blocks)
{
    block_give(blocks, head_reader->bytes);
    block_give(blocks, head_reader->state);
    head_reader->bytes = head_reader->state = NULL;
}
