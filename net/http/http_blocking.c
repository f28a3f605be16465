/* The request's body is sent from the caller's memory, because it may be large. */
#include "net/http/http_blocking.h"

#include "pki/key.h"

void http_blocking_init(struct http_blocking *http, struct blocking *connection,
                        const struct http_request *request)
{
    http->connection = connection;
    http_response_init(&http->response, request);
    buffer_init(&http->head, 0);
    http_request_write_head(request, &http->head);
    http->unsent[0] = buffer_slice(&http->head);
    http->unsent[1] = request->body;
}

void http_blocking_deinit(struct http_blocking *http)
{
    http_response_deinit(&http->response);
    buffer_wipe(&http->head);
}

enum result http_blocking_step(struct http_blocking *http, uint64_t deadline_ms,
                               struct error *err)
{
    char bytes[65536];
    size_t size = 0;

    if (http->head.failed)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    if (blocking_write_and_read(http->connection, http->unsent, 2, bytes, sizeof bytes,
                                deadline_ms, &size, err) != GW_OK)
        return err->code;
    return size == 0 ? http_response_end(&http->response, err)
                     : http_response_feed(&http->response, slice_of(bytes, size), err);
}
