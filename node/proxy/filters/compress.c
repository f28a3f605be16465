/* Every read from the upstream ends with a flush: dearer by a few bytes, and event
 * streams stay streams. What is compressed has no length known before, so it goes
 * in chunks; its strong ETag becomes a weak one (RFC 9110 §8.8.3.3), and ranges of
 * it are not offered. */
#include "node/proxy/filters/compress.h"

#include "http/coding.h"
#include "http/fields.h"
#include "http/gzip.h"
#include "node/proxy/exchange/trailers.h"

#include <stdlib.h>

#define OUT_BYTES ((size_t)32 << 10)

/* One compressed response. A worker has at most CORE_GZIPS compressors. If more responses
 * need one, the response that has waited longest for data gives up its compressor. That
 * happens between two reads, after a flush, so it can continue later with another one. */
struct compression {
    struct gzip *gzip;             /* borrowed from the worker; NULL: none at present */
    struct gzip_position position; /* while it has none */
    struct list_link link;         /* of worker->compressions, while it has one */
    int level;
};

bool compress_is_wanted(const struct exchange *exchange, const struct http_message *request)
{
    const struct http_header *line = message_header(request, HTTP_HEADER_ACCEPT_ENCODING);

    if (exchange->plan->compress == NULL ||
        message_lists(request, HTTP_HEADER_CACHE_CONTROL, SLICE("no-transform")))
        return false;
    for (; line != NULL; line = message_find(request, SLICE("accept-encoding"), line))
        if (coding_is_accepted(line->value, SLICE("gzip")))
            return true;
    return false;
}

/* A digest is of the bytes as they came, or as they would be without a coding (RFC 9530),
 * and nobody could check it any more. */
static bool has_digest(const struct http_message *answer)
{
    static const struct slice names[] = {
        {"content-digest", 14}, {"repr-digest", 11}, {"digest", 6}, {"content-md5", 11}};

    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (message_find(answer, names[i], NULL) != NULL)
            return true;
    return false;
}

static bool is_worth_it(const struct compress_plan *compress,
                        const struct http_message *answer, bool is_head)
{
    struct slice coding = message_value(answer, HTTP_HEADER_CONTENT_ENCODING);

    if ((answer->framing == HTTP_FRAMING_NONE && (!is_head || answer->status != 200)) ||
        answer->status == 206 ||
        (coding.size > 0 && !slice_equal_nocase(coding, SLICE("identity"))))
        return false;
    if (answer->has_length && answer->content_length < compress->min_bytes)
        return false;
    return !message_lists(answer, HTTP_HEADER_CACHE_CONTROL, SLICE("no-transform")) &&
           !has_digest(answer);
}

/* Returns NULL only if the worker has no compressor and cannot allocate one. */
static struct gzip *take(struct worker *worker)
{
    if (worker->gzip_out == NULL)
        worker->gzip_out = malloc(OUT_BYTES);
    if (worker->gzip_out == NULL)
        return NULL;
    if (worker->free_gzip_count > 0)
        return worker->free_gzips[--worker->free_gzip_count];
    struct gzip *gzip = worker->gzip_count < CORE_GZIPS ? gzip_new() : NULL;
    if (gzip != NULL) {
        worker->gzip_count++;
        worker->allocated++;
        return gzip;
    }
    struct list_link *link = list_take_first(&worker->compressions);
    if (link == NULL)
        return NULL;
    struct compression *oldest = container_of(link, struct compression, link);
    gzip = oldest->gzip;
    oldest->position = gzip_tell(gzip);
    oldest->gzip = NULL;
    return gzip;
}

/* Gives the response a compressor if it has none, and marks it as recently used. */
static bool activate(struct worker *worker, struct compression *compression)
{
    if (compression->gzip == NULL) {
        compression->gzip = take(worker);
        if (compression->gzip == NULL)
            return false;
        gzip_begin(compression->gzip, compression->level, compression->position);
    }
    list_remove(&compression->link);
    list_append(&worker->compressions, &compression->link);
    return true;
}

static struct compression *compression_new(struct exchange *exchange, int level)
{
    struct compression *compression = arena_zalloc(&exchange->arena, sizeof *compression);

    if (compression == NULL)
        return NULL;
    compression->level = level;
    return activate(exchange->worker, compression) ? compression : NULL;
}

void compress_begin(struct exchange *exchange, const struct http_message *answer)
{
    const struct compress_plan *compress = exchange->plan->compress;

    if (compress == NULL ||
        !compress_has_type(compress, message_value(answer, HTTP_HEADER_CONTENT_TYPE)))
        return;
    exchange_add_change(exchange, SLICE("vary"), SLICE("accept-encoding"), true);
    bool is_head = exchange->method == HTTP_METHOD_HEAD;
    if (!exchange->accepts_gzip || exchange->minor == 0 ||
        !is_worth_it(compress, answer, is_head))
        return;
    struct slice etag = message_value(answer, HTTP_HEADER_ETAG);
    if (etag.size > 0 && etag.data[0] == '"') {
        etag = arena_printf(&exchange->arena, "W/%.*s", SLICE_ARG(etag));
        if (etag.data == NULL)
            return;
    }
    /* HEAD says what GET would, and so no length (RFC 9110 §8.6). */
    exchange->hides_length = true;
    if (!is_head) {
        exchange->gzip = compression_new(exchange, compress->level);
        exchange->hides_length = exchange->gzip != NULL;
        if (exchange->gzip == NULL)
            return;
        exchange->client_chunked = true;
    }
    exchange->plain_changes = exchange->change_count;
    exchange_add_change(exchange, SLICE("content-encoding"), SLICE("gzip"), false);
    exchange_add_change(exchange, SLICE("accept-ranges"), (struct slice){NULL, 0}, false);
    if (etag.size > 0)
        exchange_add_change(exchange, SLICE("etag"), etag, false);
}

void compress_undo(struct exchange *exchange)
{
    if (exchange->hides_length)
        exchange->change_count = exchange->plain_changes;
    exchange->hides_length = false;
}

void compress_drop(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;

    if (exchange->gzip != NULL && exchange->gzip->gzip != NULL) {
        worker->free_gzips[worker->free_gzip_count++] = exchange->gzip->gzip;
        list_remove(&exchange->gzip->link);
    }
    exchange->gzip = NULL;
}

void compress_free_all(struct worker *worker)
{
    while (worker->free_gzip_count > 0)
        gzip_free(worker->free_gzips[--worker->free_gzip_count]);
    free(worker->gzip_out);
}

/* One chunk, with the head before and the end behind it, if it is time for those. */
static enum conn_result send_chunk(struct exchange *exchange, struct slice *head,
                                   struct slice bytes, bool is_last)
{
    struct send_vec send_vec;

    send_vec_init(&send_vec, *head, true);
    head->size = 0;
    if (bytes.size > 0)
        send_vec_piece(&send_vec, bytes);
    send_vec.is_last = is_last;
    if (is_last)
        send_vec.end = trailers_end(exchange, &exchange->answer_trailers, false);
    if (send_vec_is_empty(&send_vec))
        return CONN_SENT;
    exchange->answer_started = true;
    return downstream_send(exchange->downstream, &send_vec);
}

/* Compresses behind the *filled bytes of the buffer; sends when it is full, or at a
 * flush or the end. */
static enum body_stream_result send_all(struct exchange *exchange, struct slice *head,
                                        struct slice input, enum gzip_flush flush,
                                        size_t *filled)
{
    char *out = exchange->worker->gzip_out;
    enum body_stream_result result = BODY_STREAM_OK;
    bool is_all;

    if (!activate(exchange->worker, exchange->gzip))
        return BODY_STREAM_FAILED;
    do {
        size_t size;
        is_all = gzip_write(exchange->gzip->gzip, &input, flush, out + *filled,
                            OUT_BYTES - *filled, &size);
        *filled += size;
        if (is_all && flush == GZIP_MORE)
            break;
        enum conn_result sent = send_chunk(exchange, head, slice_of(out, *filled),
                                           is_all && flush == GZIP_FINISH);
        *filled = 0;
        if (sent == CONN_FAILED)
            return BODY_STREAM_FAILED;
        if (sent == CONN_QUEUED)
            result = BODY_STREAM_BLOCKED;
    } while (!is_all);
    return result;
}

enum body_stream_result compress_answer(struct exchange *exchange, struct slice head,
                                        struct slice *data)
{
    enum body_stream_result result = BODY_STREAM_OK;
    size_t filled = 0;

    exchange_touch(exchange);
    do {
        struct slice piece;
        if (body_stream_answer_piece(exchange, data, &piece) != BODY_STREAM_OK)
            return BODY_STREAM_BAD;
        enum gzip_flush flush = exchange->answer_done ? GZIP_FINISH
                                : data->size == 0     ? GZIP_FLUSH
                                                      : GZIP_MORE;
        enum body_stream_result sent = send_all(exchange, &head, piece, flush, &filled);
        if (sent == BODY_STREAM_FAILED)
            return BODY_STREAM_FAILED;
        if (sent == BODY_STREAM_BLOCKED)
            result = BODY_STREAM_BLOCKED;
    } while (data->size > 0 && !exchange->answer_done);
    return result;
}

enum body_stream_result compress_end(struct exchange *exchange)
{
    struct slice none = {NULL, 0};
    size_t filled = 0;

    exchange->answer_done = true;
    return send_all(exchange, &none, none, GZIP_FINISH, &filled);
}
