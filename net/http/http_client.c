/* A transfer is a series of exchanges: one per redirect, and one more if a kept connection
 * turns out to be closed. It holds a copy of the request, secret headers included, until it
 * ends; then the copy is wiped. Its memory is freed when its timer has closed, so it stays
 * valid through the callback that ends it. */
#include "net/http/http_client.h"

#include "base/time.h"
#include "http/retry_after.h"
#include "net/http/http_exchange.h"
#include "net/http/http_redirect.h"
#include "net/stream/stream.h"
#include "pki/key.h"

#include <stdio.h>
#include <stdlib.h>

#define IDLE_MAX      64u
#define URL_MAX_BYTES ((size_t)16 << 10)
#define TARGET_SIZE   (ADDRESS_HOST_SIZE + 16)

struct idle_connection {
    struct list_link link;
    struct http_client *client;
    struct stream *stream;
    uv_timer_t timer;
    bool is_https;
    char target[TARGET_SIZE];
};

struct http_transfer {
    struct http_client *client;
    struct http_transfer_options options;
    struct http_request request; /* points into `copy` and `url_text` */
    struct buffer copy, url_text;
    struct http_url url;
    char target[TARGET_SIZE]; /* "host:port" of `url` */
    uv_timer_t timer;
    struct stream *stream;
    bool is_reused; /* the stream has carried an earlier request */
    struct http_exchange exchange;
    unsigned redirect_count;
    struct address redirected_by; /* valid with redirect_count > 0 */
};

/* ---- idle connections ---- */

static void on_idle_closed(uv_handle_t *timer)
{
    free(timer->data);
}

/* Removes the connection from the list and returns its stream. */
static struct stream *idle_take(struct idle_connection *idle)
{
    list_remove(&idle->link);
    idle->client->idle_count--;
    uv_close((uv_handle_t *)&idle->timer, on_idle_closed);
    return idle->stream;
}

static void on_idle_end(struct stream *stream, void *owner)
{
    (void)stream;
    stream_close(idle_take(owner), NULL);
}

static void on_idle_data(struct stream *stream, struct slice data, void *owner)
{
    (void)data;
    on_idle_end(stream, owner);
}

static void on_idle_error(struct stream *stream, const struct error *err, void *owner)
{
    (void)err;
    on_idle_end(stream, owner);
}

static void on_idle_timeout(uv_timer_t *timer)
{
    stream_close(idle_take(timer->data), NULL);
}

/* A connection that was verified against other CAs is never shared. */
static bool uses_idle(const struct http_transfer *transfer)
{
    return transfer->request.keeps_alive && transfer->options.tls == NULL;
}

static struct stream *idle_find(const struct http_transfer *transfer)
{
    list_each (&transfer->client->idle, link) {
        struct idle_connection *idle = container_of(link, struct idle_connection, link);
        if (idle->is_https == transfer->url.is_https &&
            strcmp(idle->target, transfer->target) == 0)
            return idle_take(idle);
    }
    return NULL;
}

/* Keeps the transfer's connection for another request if possible, or closes it. */
static void release_stream(struct http_transfer *transfer)
{
    static const struct stream_events events = {
        .on_data = on_idle_data, .on_end = on_idle_end, .on_error = on_idle_error};
    struct http_client *client = transfer->client;
    struct stream *stream = transfer->stream;
    struct idle_connection *idle = NULL;

    transfer->stream = NULL;
    /* After an early response, part of the request is still queued. */
    if (stream != NULL && uses_idle(transfer) && transfer->exchange.response.is_reusable &&
        stream_is_open(stream) && stream_queued_bytes(stream) == 0 &&
        client->idle_count < IDLE_MAX)
        idle = calloc(1, sizeof *idle);
    if (idle == NULL) {
        stream_close(stream, NULL);
        return;
    }
    idle->client = client;
    idle->stream = stream;
    idle->is_https = transfer->url.is_https;
    memcpy(idle->target, transfer->target, sizeof idle->target);
    list_append(&client->idle, &idle->link);
    client->idle_count++;
    stream_set_events(stream, &events, idle);
    uv_timer_init(client->loop, &idle->timer);
    idle->timer.data = idle;
    uv_timer_start(&idle->timer, on_idle_timeout, HTTP_CLIENT_IDLE_MS, 0);
}

/* ---- the end of a transfer ---- */

static void on_transfer_closed(uv_handle_t *timer)
{
    struct http_transfer *transfer = timer->data;

    http_exchange_deinit(&transfer->exchange);
    buffer_wipe(&transfer->copy);
    buffer_deinit(&transfer->url_text);
    tls_context_unref(transfer->options.tls);
    free(transfer);
}

void http_client_cancel(struct http_transfer *transfer)
{
    if (transfer == NULL)
        return;
    release_stream(transfer);
    uv_close((uv_handle_t *)&transfer->timer, on_transfer_closed);
}

/* `failure` NULL: the response was read as far as the request asked. */
static void finish(struct http_transfer *transfer, const struct error *failure)
{
    const struct http_response *response = &transfer->exchange.response;
    struct http_outcome outcome = {.status = response->status};
    struct error err = failure != NULL ? *failure : ERROR_NONE;

    if (response->status != 0 && response->status / 100 != 2) {
        if (failure == NULL)
            error_set(&err, GW_FAILED, "unexpected HTTP status %u", response->status);
        else
            error_wrap(&err, "HTTP status %u", response->status);
    }
    if (err.code != GW_OK) {
        /* The errors of a stream begin with its peer. */
        if (!slice_starts_with(slice_from_string(err.text),
                               slice_from_string(transfer->target)))
            error_wrap(&err, "%s", transfer->target);
        outcome.error = err.text;
    } else {
        outcome.body = response->body.size > 0 ? buffer_slice(&response->body) : SLICE("");
    }
    if (response->has_head) {
        outcome.content_type = message_value(&response->head, HTTP_HEADER_CONTENT_TYPE);
        outcome.retry_after_ms = retry_after_read(&response->head, time_wall_ms(),
                                                  HTTP_CLIENT_RETRY_AFTER_MAX_MS);
    }
    http_client_cancel(transfer);
    transfer->options.done(transfer->options.owner, &outcome);
}

static void on_timeout(uv_timer_t *timer)
{
    struct http_transfer *transfer = timer->data;
    struct error err;

    error_set(&err, GW_TIMEOUT, "timed out after %llu ms %s",
              (unsigned long long)transfer->options.timeout_ms,
              stream_is_open(transfer->stream) ? "waiting for the response"
                                               : "while connecting");
    finish(transfer, &err);
}

/* ---- one exchange ---- */

static enum result begin_exchange(struct http_transfer *transfer, bool may_reuse,
                                  struct error *err);

static enum result check_redirect_address(const struct http_transfer *transfer,
                                          const struct address *to, struct error *err)
{
    if (transfer->redirect_count == 0 ||
        http_redirect_check_address(&transfer->redirected_by, to, err) == GW_OK)
        return GW_OK;
    return error_wrap(err, "redirect not followed");
}

/* The address is checked on the open connection, so a name cannot resolve differently
 * between the check and the request. */
static enum result send_request(struct http_transfer *transfer, struct error *err)
{
    struct address peer = {0};

    stream_peer_address(transfer->stream, &peer);
    if (check_redirect_address(transfer, &peer, err) != GW_OK)
        return err->code;
    http_exchange_flush(&transfer->exchange, transfer->stream);
    return GW_OK;
}

static void set_url(struct http_transfer *transfer, const struct http_url *url)
{
    transfer->url = *url;
    transfer->request.is_https = url->is_https;
    transfer->request.host = url->authority;
    transfer->request.path = url->path;
    transfer->request.query = url->query;
    address_join(url->host, url->port, transfer->target, sizeof transfer->target);
}

static enum result follow_redirect(struct http_transfer *transfer, struct error *err)
{
    bool (*allows)(struct slice) = transfer->options.allows_redirect;
    struct http_url url;
    struct buffer text;

    buffer_init(&text, URL_MAX_BYTES);
    enum result result = http_redirect_resolve(
        &transfer->exchange.response.head, http_method_of(transfer->request.method),
        &transfer->url, transfer->redirect_count, &text, &url, err);
    if (result == GW_OK && allows != NULL && !allows(buffer_slice(&text)))
        result = error_set(err, GW_FORBIDDEN,
                           "the URL at '%.*s' is not allowed for this request",
                           SLICE_ARG(url.authority));
    if (result != GW_OK) {
        buffer_deinit(&text);
        return error_wrap(err, "redirect not followed");
    }
    /* The secret headers stay dropped: the other origin controls any further redirect. */
    if (!http_url_is_same_origin(&transfer->url, &url))
        transfer->request.secret_headers = (struct slice){0};
    transfer->redirect_count++;
    stream_peer_address(transfer->stream, &transfer->redirected_by);
    release_stream(transfer);
    buffer_deinit(&transfer->url_text);
    transfer->url_text = text;
    set_url(transfer, &url);
    return begin_exchange(transfer, true, err);
}

/* A server may close an idle connection just as a request is sent on it (RFC 9112 §9.3.1).
 * Some send a 408 first. */
static bool was_stale(const struct http_transfer *transfer)
{
    return transfer->is_reused &&
           (!transfer->exchange.has_input || transfer->exchange.response.status == 408);
}

/* `failure` NULL: the response was read as far as the request asked. */
static void end_exchange(struct http_transfer *transfer, const struct error *failure)
{
    struct error err;
    enum result result;

    if (was_stale(transfer)) {
        stream_close(transfer->stream, NULL);
        transfer->stream = NULL;
        result = begin_exchange(transfer, false, &err);
    } else if (failure == NULL && http_is_redirect(&transfer->exchange.response.head)) {
        result = follow_redirect(transfer, &err);
    } else {
        finish(transfer, failure);
        return;
    }
    if (result != GW_OK)
        finish(transfer, &err);
}

static void on_open(struct stream *stream, void *owner)
{
    struct error err;

    (void)stream;
    if (send_request(owner, &err) != GW_OK)
        finish(owner, &err);
}

static void on_data(struct stream *stream, struct slice data, void *owner)
{
    struct http_transfer *transfer = owner;
    struct error err;
    const enum result result = http_exchange_feed(&transfer->exchange, data, &err);

    (void)stream;
    if (result != GW_AGAIN)
        end_exchange(transfer, result == GW_OK ? NULL : &err);
}

static void on_end(struct stream *stream, void *owner)
{
    struct http_transfer *transfer = owner;
    struct error err;
    const enum result result = http_response_end(&transfer->exchange.response, &err);

    (void)stream;
    end_exchange(transfer, result == GW_OK ? NULL : &err);
}

static void on_error(struct stream *stream, const struct error *err, void *owner)
{
    (void)stream;
    end_exchange(owner, err);
}

static const struct stream_events transfer_events = {
    .on_open = on_open, .on_data = on_data, .on_end = on_end, .on_error = on_error};

static enum result open_stream(struct http_transfer *transfer, struct error *err)
{
    const struct tls_config system = {.allow_1_2 = true,
                                      .protocols = {{.name = TLS_HTTP1}}};
    const struct slice target = slice_from_string(transfer->target);
    struct http_client *client = transfer->client;
    char name[ADDRESS_HOST_SIZE];
    struct address literal;
    struct stream_options options = {.expect = &(struct tls_expect){.hostname = name},
                                     .open_timeout_ms = transfer->options.timeout_ms,
                                     .write_limit = SIZE_MAX, /* it holds one request */
                                     .reads_after_write_error = true};

    if (address_is_numeric(target) &&
        (address_parse(target, &literal, err) != GW_OK ||
         check_redirect_address(transfer, &literal, err) != GW_OK))
        return err->code;
    snprintf(name, sizeof name, "%.*s", SLICE_ARG(http_url_server_name(&transfer->url)));
    if (transfer->url.is_https) {
        if (transfer->options.tls == NULL && client->tls == NULL &&
            tls_context_client(&system, &client->tls, err) != GW_OK)
            return err->code;
        options.tls = transfer->options.tls != NULL ? transfer->options.tls : client->tls;
    }
    return stream_connect(client->loop, target, &options, &transfer_events, transfer,
                          &transfer->stream, err);
}

static enum result begin_exchange(struct http_transfer *transfer, bool may_reuse,
                                  struct error *err)
{
    http_exchange_deinit(&transfer->exchange);
    if (http_exchange_init(&transfer->exchange, &transfer->request, false, err) != GW_OK)
        return err->code;
    transfer->stream = may_reuse && uses_idle(transfer) ? idle_find(transfer) : NULL;
    transfer->is_reused = transfer->stream != NULL;
    if (!transfer->is_reused)
        return open_stream(transfer, err);
    stream_set_events(transfer->stream, &transfer_events, transfer);
    return send_request(transfer, err);
}

/* ---- the start of a transfer ---- */

/* Moves what the request borrows into transfer->copy. */
static bool copy_request(struct http_transfer *transfer)
{
    struct http_request *request = &transfer->request;
    struct slice *const parts[] = {&request->method, &request->headers,
                                   &request->secret_headers, &request->body};
    const size_t count = sizeof parts / sizeof parts[0];
    size_t size = 0;

    for (size_t i = 0; i < count; i++)
        size += parts[i]->size;
    char *place = buffer_reserve(&transfer->copy, size);
    for (size_t i = 0; place != NULL && i < count; i++) {
        if (parts[i]->data == NULL)
            continue;
        parts[i]->data = memcpy(place, parts[i]->data, parts[i]->size);
        place += parts[i]->size;
    }
    return place != NULL;
}

struct http_transfer *http_client_start(struct http_client *client,
                                        const struct http_request *request,
                                        const struct http_transfer_options *options,
                                        struct error *err)
{
    struct http_transfer *transfer = calloc(1, sizeof *transfer);
    struct http_url url;

    if (transfer == NULL) {
        error_set(err, GW_NO_MEMORY, "out of memory");
        return NULL;
    }
    transfer->client = client;
    transfer->request = *request;
    transfer->options = *options;
    transfer->options.url = (struct slice){0}; /* borrowed; see url_text */
    if (options->tls != NULL)
        tls_context_ref(options->tls);
    uv_timer_init(client->loop, &transfer->timer);
    transfer->timer.data = transfer;
    uv_timer_start(&transfer->timer, on_timeout, options->timeout_ms, 0);
    buffer_init(&transfer->copy, 0);
    buffer_init(&transfer->url_text, 0);
    if (!copy_request(transfer) ||
        !buffer_append_slice(&transfer->url_text, options->url)) {
        error_set(err, GW_NO_MEMORY, "out of memory");
    } else if (http_url_parse(buffer_slice(&transfer->url_text), &url, err) == GW_OK) {
        set_url(transfer, &url);
        if (begin_exchange(transfer, true, err) == GW_OK)
            return transfer;
    }
    http_client_cancel(transfer);
    return NULL;
}

void http_client_init(struct http_client *client, uv_loop_t *loop)
{
    *client = (struct http_client){.loop = loop};
    list_init(&client->idle);
}

void http_client_deinit(struct http_client *client)
{
    list_each (&client->idle, link)
        stream_close(idle_take(container_of(link, struct idle_connection, link)), NULL);
    tls_context_unref(client->tls);
    client->tls = NULL;
}
