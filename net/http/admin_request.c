/* Each request uses a new connection: a command sends only one or two, and a new connection
 * has no stale state. This costs a TLS handshake each, about a millisecond. */
#include "net/http/admin_request.h"

#include "base/time.h"
#include "net/http/http_blocking.h"
#include "pki/key.h"

#include <stdio.h>

void admin_reply_init(struct admin_reply *response)
{
    memset(response, 0, sizeof *response);
    buffer_init(&response->body, ADMIN_REPLY_MAX);
    arena_init(&response->arena, 0, 0);
}

void admin_reply_free(struct admin_reply *response)
{
    buffer_deinit(&response->body);
    arena_deinit(&response->arena);
}

static void copy_header(const struct http_message *head, const char *name, char *out,
                        size_t size)
{
    const struct http_header *header = message_find(head, slice_from_string(name), NULL);

    out[0] = '\0';
    if (header != NULL)
        snprintf(out, size, "%.*s", SLICE_ARG(header->value));
}

static void copy_head(struct admin_reply *response, const struct http_message *head)
{
    response->status = (int)head->status;
    copy_header(head, "gw-reason", response->reason, sizeof response->reason);
    copy_header(head, "x-request-id", response->request_id, sizeof response->request_id);
    copy_header(head, "etag", response->etag, sizeof response->etag);
    copy_header(head, "gw-revision", response->revision, sizeof response->revision);
    copy_header(head, "gw-lag", response->lag, sizeof response->lag);
    copy_header(head, "gw-quarantined", response->quarantined,
                sizeof response->quarantined);
    copy_header(head, "gw-laggards", response->laggards, sizeof response->laggards);
}

/* Passes the body so far to the body_taker. Returns false if the taker rejects it. */
static bool deliver(struct admin_reply *response, struct buffer *body, struct error *err)
{
    if (body->size == 0)
        return true;
    response->is_refused =
        !response->taker->take(response->taker->owner, buffer_slice(body), err);
    buffer_reset(body);
    return !response->is_refused;
}

/* `idle_ms` is as in struct admin_request. */
static enum result exchange(struct blocking *connection, const struct http_request *request,
                            const struct admin_request_deadlines *by, uint64_t idle_ms,
                            struct admin_reply *answer, struct error *err)
{
    uint64_t deadline_ms = by->begun_ms;
    enum result result = GW_AGAIN;
    struct http_blocking http;
    struct http_response *response = &http.response;

    http_blocking_init(&http, connection, request);
    while (result == GW_AGAIN) {
        const bool had_head = response->has_head;
        result = http_blocking_step(&http, deadline_ms, err);
        if (!response->has_head)
            continue;
        const bool is_ok = response->status == 200,
                   is_streamed = is_ok && answer->taker != NULL;
        if (!had_head)
            copy_head(answer, &response->head);
        if (!had_head && is_streamed)
            answer->taker->begin(answer->taker->owner);
        if (is_streamed && !deliver(answer, &response->body, err)) {
            result = err->code;
            break;
        }
        deadline_ms = is_ok && idle_ms != 0 ? time_monotonic_ms() + idle_ms : by->whole_ms;
    }
    buffer_deinit(&answer->body);
    answer->body = response->body;
    buffer_init(&response->body, 0);
    http_blocking_deinit(&http);
    return result;
}

enum result admin_reply_request_head(struct admin_reply *response,
                                     struct blocking *connection,
                                     const struct http_request *request,
                                     uint64_t deadline_ms, struct error *err)
{
    const struct admin_request_deadlines by = {deadline_ms, deadline_ms, deadline_ms};

    return exchange(connection, request, &by, 0, response, err);
}

static enum result send_call(struct blocking *connection, const struct admin_request *call,
                             const char *request_id,
                             const struct admin_request_deadlines *by,
                             struct admin_reply *response, struct error *err)
{
    struct http_request request = {.method = slice_from_string(call->method),
                                   .host = SLICE("gwd"),
                                   .path = call->target,
                                   .read_body = HTTP_READ_ANY_BODY,
                                   .body_max_bytes = ADMIN_REPLY_MAX};
    struct buffer headers;

    buffer_init(&headers, 0);
    buffer_append_slice(
        &headers, SLICE("user-agent: " HTTP_USER_AGENT "\r\naccept: application/json\r\n"));
    if (request_id != NULL)
        buffer_printf(&headers, "idempotency-key: %s\r\n", request_id);
    if (call->after != NULL && call->after[0] != '\0')
        buffer_printf(&headers, "last-event-id: %s\r\n", call->after);
    if (call->token.size > 0)
        buffer_printf(&headers, "authorization: Bearer %.*s\r\n", SLICE_ARG(call->token));
    if (call->if_match != NULL)
        buffer_printf(&headers, "if-match: %s\r\n", call->if_match);
    if (call->body.size > 0 || request_id != NULL) {
        buffer_printf(&headers, "content-type: %s\r\n",
                      call->content_type != NULL ? call->content_type : "application/json");
        request.body = call->body.size > 0 ? call->body : SLICE("");
    }
    request.headers = buffer_slice(&headers);
    const enum result result =
        headers.failed ? error_set(err, GW_NO_MEMORY, "out of memory")
                       : exchange(connection, &request, by, call->idle_ms, response, err);
    buffer_wipe(&headers);
    return result;
}

enum result admin_request_run(const struct admin_request *request, struct slice endpoint,
                              struct tls_context *tls, const char *request_id,
                              const struct admin_request_deadlines *by,
                              struct admin_reply *response, bool *ret_was_sent,
                              struct error *err)
{
    bool is_tls = slice_starts_with(endpoint, SLICE("https://"));
    struct slice target = is_tls ? slice_from(endpoint, 8) : endpoint;
    struct tls_expect expect = {.kind = IDENTITY_NODE};
    uint64_t now_ms = time_monotonic_ms();
    struct blocking *connection;

    *ret_was_sent = false;
    if (slice_ends_with(target, SLICE("/")))
        target.size--;
    if (blocking_connect(target, is_tls ? tls : NULL, is_tls ? &expect : NULL,
                         by->connected_ms > now_ms ? by->connected_ms - now_ms : 1,
                         &connection, err) != GW_OK) {
        /* A server that fails the TLS handshake is not the node that was meant. */
        if (err->code != GW_UNAUTHORISED && err->code != GW_FORBIDDEN)
            err->code = GW_UNREACHABLE;
        return err->code;
    }
    *ret_was_sent = true;
    const enum result result =
        send_call(connection, request, request_id, by, response, err);
    blocking_close(connection);
    return result;
}
