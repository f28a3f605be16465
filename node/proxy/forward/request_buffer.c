/* Large bodies may fill only half of the memory budget. Otherwise a few slow uploads could
 * use all of it, and every other request of the node would be rejected. */
#include "node/proxy/forward/request_buffer.h"

#include "node/proxy/forward/exchange_lifecycle.h"

#include <assert.h>
#include <stdio.h>

#define CHUNKED_LINE SLICE("\r\ntransfer-encoding: chunked")

bool request_buffer_is_wanted(const struct exchange *exchange)
{
    const struct plan_fallback *fallback = exchange->plan->options->fallback;

    /* A gRPC stream may need a response before it ends. */
    if (exchange->body_done || exchange->is_grpc)
        return false;
    return exchange->service->target->buffers_requests ||
           (fallback != NULL && fallback->service != NULL &&
            runtime_config_service_of(exchange->worker_config->runtime, fallback->service)
                ->buffers_requests);
}

bool request_buffer_continue(struct exchange *exchange)
{
    struct downstream *downstream = exchange->downstream;
    struct send_vec send_vec;

    if (exchange->minor == 0) /* RFC 9110 §15.2 */
        return true;
    send_vec_init(&send_vec, SLICE("HTTP/1.1 100 Continue\r\n\r\n"), false);
    if (downstream_send(downstream, &send_vec) != CONN_FAILED)
        return true;
    exchange_client_gone(exchange);
    downstream_close(downstream);
    return false;
}

bool request_buffer_has_capacity(const struct exchange *exchange, size_t size)
{
    const uint64_t body_size = (uint64_t)exchange->body_buffer.size + size;
    const uint64_t limit = exchange->worker->memory_limit.limit_bytes;

    return body_size <= BODY_BUFFER_RUN_BYTES ||
           (body_size <= UINT32_MAX &&
            (limit == 0 || memory_limit_used(exchange->worker) + size <= limit / 2));
}

size_t request_buffer_unchunk(char *request, size_t size, uint32_t body_size)
{
    char line[32];
    const size_t at = slice_find(slice_of(request, size), CHUNKED_LINE);
    const size_t line_size =
        (size_t)snprintf(line, sizeof line, "\r\ncontent-length: %u", (unsigned)body_size);

    assert(at != SIZE_MAX && line_size <= CHUNKED_LINE.size);
    const size_t rest = at + CHUNKED_LINE.size;
    memcpy(request + at, line, line_size);
    memmove(request + at + line_size, request + rest, size - rest);
    return CHUNKED_LINE.size - line_size;
}

void request_buffer_end(struct exchange *exchange)
{
    exchange->is_buffering = false;
    if (exchange->upstream_framing != HTTP_FRAMING_CHUNKED)
        return;
    const size_t removed =
        request_buffer_unchunk((char *)(uintptr_t)exchange->head.data, exchange->head.size,
                               (uint32_t)exchange->body_buffer.size);
    exchange->head.size -= removed;
    if (exchange->head_end != NULL)
        exchange->head_end -= removed;
    exchange->upstream_framing = HTTP_FRAMING_LENGTH;
    exchange->body_end = (struct slice){NULL, 0}; /* trailers need chunked framing */
}
