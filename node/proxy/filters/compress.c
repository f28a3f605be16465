/* The compressor is flushed after every read from the upstream. That costs a few bytes, and
 * keeps event streams flowing. A compressed response has no known length, so it is chunked.
 * A strong ETag becomes weak (RFC 9110 §8.8.3.3), and ranges are not offered. */
#include "node/proxy/filters/compress.h"

#include "http/coding.h"
#include "http/fields.h"
#include "http/gzip.h"
#include "node/proxy/exchange/trailers.h"
#include "node/proxy/forward/body_stream.h"

#include <stdlib.h>

#define OUT_BYTES   ((size_t)32 << 10)
#define MAX_HEADERS 4u /* that on_response() changes */

struct compress_worker {
    struct gzip *free_gzips[COMPRESS_MAX_GZIPS];
    unsigned free_gzip_count, gzip_count; /* unused, and all */
    struct list_link compressions; /* responses that hold one, least recently used first */
    char *gzip_out;                /* NULL before the first */
};

/* One compressed response. A worker has at most COMPRESS_MAX_GZIPS compressors. If more
 * responses need one, the response that has waited longest for data gives up its
 * compressor. That happens between two reads, after a flush, so it can continue later with
 * another one. */
struct compression {
    struct gzip *gzip;             /* borrowed from the worker; NULL: none at present */
    struct gzip_position position; /* while it has none */
    struct list_link link;         /* of `compressions`, while it has one */
    int level;
    bool is_accepted; /* by the client */
};

static bool accepts_gzip(const struct http_message *request)
{
    const struct http_header *line = message_header(request, HTTP_HEADER_ACCEPT_ENCODING);

    if (message_lists(request, HTTP_HEADER_CACHE_CONTROL, SLICE("no-transform")))
        return false;
    for (; line != NULL; line = message_find(request, SLICE("accept-encoding"), line))
        if (coding_is_accepted(line->value, SLICE("gzip")))
            return true;
    return false;
}

/* A digest covers the uncompressed bytes (RFC 9530), so a client could not verify it after
 * compression. */
static bool has_digest(const struct http_message *response)
{
    static const struct slice names[] = {
        {"content-digest", 14}, {"repr-digest", 11}, {"digest", 6}, {"content-md5", 11}};

    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (message_find(response, names[i], NULL) != NULL)
            return true;
    return false;
}

static bool should_compress(const struct compress_plan *compress,
                            const struct http_message *response, bool is_head)
{
    struct slice coding = message_value(response, HTTP_HEADER_CONTENT_ENCODING);

    if ((response->framing == HTTP_FRAMING_NONE && (!is_head || response->status != 200)) ||
        response->status == 206 ||
        (coding.size > 0 && !slice_equal_nocase(coding, SLICE("identity"))))
        return false;
    if (response->has_length && response->content_length < compress->min_bytes)
        return false;
    return !message_lists(response, HTTP_HEADER_CACHE_CONTROL, SLICE("no-transform")) &&
           !has_digest(response);
}

/* Returns NULL only if the worker has no compressor and cannot allocate one. */
static struct gzip *take(struct worker *worker, struct compress_worker *pool)
{
    if (pool->gzip_out == NULL)
        pool->gzip_out = malloc(OUT_BYTES);
    if (pool->gzip_out == NULL)
        return NULL;
    if (pool->free_gzip_count > 0)
        return pool->free_gzips[--pool->free_gzip_count];
    struct gzip *gzip = pool->gzip_count < COMPRESS_MAX_GZIPS ? gzip_new() : NULL;
    if (gzip != NULL) {
        pool->gzip_count++;
        worker->allocated++;
        return gzip;
    }
    struct list_link *link = list_take_first(&pool->compressions);
    if (link == NULL)
        return NULL;
    struct compression *oldest = container_of(link, struct compression, link);
    gzip = oldest->gzip;
    oldest->position = gzip_get_position(gzip);
    oldest->gzip = NULL;
    return gzip;
}

/* Gives the response a compressor if it has none, and marks it as recently used. */
static bool activate(struct worker *worker, struct compression *compression)
{
    struct compress_worker *pool = filter_worker_state(worker, &compress_filter);

    if (compression->gzip == NULL) {
        compression->gzip = take(worker, pool);
        if (compression->gzip == NULL)
            return false;
        gzip_begin(compression->gzip, compression->level, compression->position);
    }
    list_remove(&compression->link);
    list_append(&pool->compressions, &compression->link);
    return true;
}

static void on_forward(struct filter_ctx *ctx)
{
    struct compression *compression = ctx->state;

    compression->is_accepted = accepts_gzip(ctx->query->message);
}

static bool on_response(struct filter_ctx *ctx, const struct http_message *response)
{
    struct exchange *exchange = ctx->exchange;
    struct compression *compression = ctx->state;
    const struct compress_plan *compress = ctx->plan->policy->compress;

    if (!compress_has_type(compress, message_value(response, HTTP_HEADER_CONTENT_TYPE)))
        return false;
    exchange_add_change(exchange, SLICE("vary"), SLICE("accept-encoding"), true);
    bool is_head = exchange->method == HTTP_METHOD_HEAD;
    if (!compression->is_accepted || exchange->minor == 0 ||
        !should_compress(compress, response, is_head))
        return false;
    struct slice etag = message_value(response, HTTP_HEADER_ETAG);
    if (etag.size > 0 && etag.data[0] == '"') {
        etag = arena_printf(&exchange->arena, "W/%.*s", SLICE_ARG(etag));
        if (etag.data == NULL)
            return false;
    }
    /* HEAD gets the headers of GET, so it has no length either (RFC 9110 §8.6). */
    exchange->hides_length = true;
    if (!is_head) {
        compression->level = compress->level;
        exchange->hides_length = activate(exchange->worker, compression);
        if (!exchange->hides_length)
            return false;
        exchange->client_chunked = true;
    }
    exchange->plain_changes = exchange->change_count;
    exchange_add_change(exchange, SLICE("content-encoding"), SLICE("gzip"), false);
    exchange_add_change(exchange, SLICE("accept-ranges"), (struct slice){NULL, 0}, false);
    if (etag.size > 0)
        exchange_add_change(exchange, SLICE("etag"), etag, false);
    return !is_head;
}

static void on_release(struct filter_ctx *ctx)
{
    struct compression *compression = ctx->state;

    if (compression->gzip == NULL)
        return;
    struct compress_worker *pool =
        filter_worker_state(ctx->exchange->worker, &compress_filter);
    pool->free_gzips[pool->free_gzip_count++] = compression->gzip;
    list_remove(&compression->link);
    compression->gzip = NULL;
}

/* Sends one chunk, with the response head if it is unsent and the end if `is_last`. */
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
        send_vec.end = trailers_end(exchange, &exchange->response_trailers, false);
    if (send_vec_is_empty(&send_vec))
        return CONN_SENT;
    exchange->response_started = true;
    return downstream_send(exchange->downstream, &send_vec);
}

/* Appends compressed data after the first *filled bytes of the buffer. Sends the buffer
 * when it is full, at a flush and at the end. */
static enum body_stream_result send_all(struct filter_ctx *ctx, struct slice *head,
                                        struct slice input, enum gzip_flush flush,
                                        size_t *filled)
{
    struct exchange *exchange = ctx->exchange;
    struct compression *compression = ctx->state;
    const struct compress_worker *pool =
        filter_worker_state(exchange->worker, &compress_filter);
    char *out = pool->gzip_out;
    enum body_stream_result result = BODY_STREAM_OK;
    bool is_all;

    if (!activate(exchange->worker, compression))
        return BODY_STREAM_FAILED;
    do {
        size_t size;
        is_all = gzip_write(compression->gzip, &input, flush, out + *filled,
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

static enum body_stream_result on_response_body(struct filter_ctx *ctx, struct slice head,
                                                struct slice *data)
{
    struct exchange *exchange = ctx->exchange;
    enum body_stream_result result = BODY_STREAM_OK;
    size_t filled = 0;

    exchange_touch(exchange);
    do {
        struct slice piece;
        if (body_stream_response_piece(exchange, data, &piece) != BODY_STREAM_OK)
            return BODY_STREAM_BAD;
        enum gzip_flush flush = exchange->response_done ? GZIP_FINISH
                                : data->size == 0       ? GZIP_FLUSH
                                                        : GZIP_MORE;
        enum body_stream_result sent = send_all(ctx, &head, piece, flush, &filled);
        if (sent == BODY_STREAM_FAILED)
            return BODY_STREAM_FAILED;
        if (sent == BODY_STREAM_BLOCKED)
            result = BODY_STREAM_BLOCKED;
    } while (data->size > 0 && !exchange->response_done);
    return result;
}

static enum body_stream_result on_response_end(struct filter_ctx *ctx)
{
    struct slice none = {NULL, 0};
    size_t filled = 0;

    ctx->exchange->response_done = true;
    return send_all(ctx, &none, none, GZIP_FINISH, &filled);
}

static uint32_t count_headers(struct filter_ctx *ctx)
{
    (void)ctx;
    return MAX_HEADERS;
}

static bool is_used(const struct plan *plan)
{
    return plan->policy->compress != NULL;
}

static void worker_init(struct worker *worker, void *state)
{
    struct compress_worker *pool = state;

    (void)worker;
    list_init(&pool->compressions);
}

static void worker_deinit(struct worker *worker, void *state)
{
    struct compress_worker *pool = state;

    (void)worker;
    while (pool->free_gzip_count > 0)
        gzip_free(pool->free_gzips[--pool->free_gzip_count]);
    free(pool->gzip_out);
}

const struct filter_type compress_filter = {
    .name = "compress",
    .stage = FILTER_STAGE_UPSTREAM,
    .tcp = FILTER_TCP_SKIP,
    .state_size = sizeof(struct compression),
    .is_used = is_used,
    .count_headers = count_headers,
    .on_forward = on_forward,
    .on_response = on_response,
    .on_response_body = on_response_body,
    .on_response_end = on_response_end,
    .on_release = on_release,
    .worker_state_size = sizeof(struct compress_worker),
    .worker_init = worker_init,
    .worker_deinit = worker_deinit,
};
