/* A stack of idle connections for each endpoint. LIFO keeps the busy ones warm and
 * lets the rest grow old and go [notes: the same in HAProxy and nginx]. */
#include "node/proxy/upstream/outlet.h"

#include "model/kinds/kind_service.h"
#include "node/proxy/io/preface.h"
#include "node/proxy/upstream/h2_call.h"
#include "node/proxy/upstream/pool.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/upstream/tls_report.h"

#include <stdlib.h>

#define ANSWER_HEAD_BYTES ((size_t)64 << 10)

static struct outlet *outlet_of(struct flow *flow)
{
    return container_of(flow, struct outlet, flow);
}

static struct outlet *of(struct upstream *upstream)
{
    return container_of(upstream, struct outlet, upstream);
}

/* ---- answers ---- */

static void begin_body(struct outlet *outlet, const struct http_message *message)
{
    outlet->is_in_body = true;
    flow_set_bulk(&outlet->flow, true);
    outlet->is_tunnel = message->status == 101;
    outlet->framing = message->framing;
    outlet->left = message->content_length;
    outlet->keep_alive = message->keep_alive && !outlet->is_tunnel &&
                         message->framing != HTTP_FRAMING_UNTIL_CLOSE;
    chunked_init_response(&outlet->chunked);
    outlet->chunked.gives_trailers = outlet->upstream.gives_trailers;
}

/* Heads, until the final one is there. */
static void take_heads(struct outlet *outlet, struct slice data)
{
    struct upstream *upstream = &outlet->upstream;
    struct blocks *blocks = &upstream->worker->blocks;
    const struct intake_rules rules = {
        .limits = {.head_bytes = ANSWER_HEAD_BYTES, .target_bytes = 0},
        .header_count = HTTP_HEADERS_MAX,
        .is_response = true,
        .method = (enum http_method)upstream->method,
    };
    /* What `data` may be a piece of, and the message: it outlives the call. */
    struct intake old = {NULL, NULL};

    upstream->has_answered = true;
    do {
        const struct http_message *message;
        struct slice rest;
        enum h1_result result =
            intake_feed(&outlet->intake, blocks, upstream->worker->response, &rules, data,
                        &message, &rest);
        if (result == H1_MORE)
            break;
        if (result != H1_DONE) {
            upstream->events->ended(upstream, UPSTREAM_INVALID);
            break;
        }
        if (!intake_is_empty(&outlet->intake)) { /* only the first can have begun before */
            old = outlet->intake;
            outlet->intake = (struct intake){NULL, NULL};
        }
        data = rest;
        outlet->is_irregular |= message->is_irregular;
        if (message->status >= 200 || message->status == 101) {
            begin_body(outlet, message);
            upstream->events->answered(upstream, message, rest);
            break;
        }
        upstream->events->answered(upstream, message, (struct slice){NULL, 0});
    } while (upstream->user != NULL && data.size > 0);
    intake_reset(&old, blocks);
}

static enum upstream_part piece(struct upstream *upstream, struct slice *data,
                                struct slice *ret_piece)
{
    struct outlet *outlet = of(upstream);

    *ret_piece = (struct slice){NULL, 0};
    switch (outlet->framing) {
    case HTTP_FRAMING_NONE:
        return UPSTREAM_LAST;
    case HTTP_FRAMING_LENGTH: {
        size_t size = data->size < outlet->left ? data->size : (size_t)outlet->left;
        *ret_piece = slice_sub(*data, 0, size);
        *data = slice_from(*data, size);
        outlet->left -= size;
        return outlet->left == 0 ? UPSTREAM_LAST : UPSTREAM_MORE;
    }
    case HTTP_FRAMING_CHUNKED:
        switch (chunked_next(&outlet->chunked, data, ret_piece)) {
        case CHUNKED_MORE:
        case CHUNKED_DATA:
            return UPSTREAM_MORE;
        case CHUNKED_TRAILER:
            return UPSTREAM_TRAILER;
        case CHUNKED_DONE:
            return UPSTREAM_LAST;
        default:
            return UPSTREAM_BAD;
        }
    default:
        *ret_piece = *data;
        *data = slice_from(*data, data->size);
        return UPSTREAM_MORE;
    }
}

/* ---- the connection ---- */

/* `otherwise` is the cause if TLS itself names none; it may be NULL. */
static void note_tls_failure(struct outlet *outlet, const char *otherwise)
{
    const struct slice failure = flow_tls_failure(&outlet->flow);
    const char *cause = failure.size > 0 ? failure.data : otherwise;

    outlet->upstream.tls_failure = cause;
    if (cause != NULL)
        tls_report_failure(outlet->upstream.endpoint, cause);
}

static void on_read(struct flow *flow, struct slice data, int error)
{
    struct outlet *outlet = outlet_of(flow);
    struct upstream *upstream = &outlet->upstream;

    if (error != 0) {
        note_tls_failure(outlet, NULL);
        upstream->has_local_error |= flow->is_torn || tcp_socket_is_shortage(-error);
    }
    if (outlet->h2 != NULL) {
        h2_outlet_received(outlet->h2, data, error);
    } else if (upstream->user == NULL) {
        outlet_close(outlet);
    } else if (flow->put_off_bytes > 0) { /* before the request has left: a farewell */
        upstream->has_sent = false;
        upstream->events->ended(upstream, UPSTREAM_RESET);
    } else if (error != 0) {
        bool is_end =
            (error == UV_EOF || flow_tls_lacks_close_notify(flow)) &&
            (upstream->is_raw ||
             (outlet->is_in_body &&
              (outlet->is_tunnel || outlet->framing == HTTP_FRAMING_UNTIL_CLOSE)));
        upstream->tls_failed = flow_tls_is_refused(flow);
        upstream->events->ended(upstream, is_end ? UPSTREAM_EOF : UPSTREAM_RESET);
    } else if (outlet->is_in_body || upstream->is_raw) {
        upstream->events->received(upstream, data);
    } else {
        take_heads(outlet, data);
    }
}

static void on_drained(struct flow *flow, int error)
{
    struct outlet *outlet = outlet_of(flow);
    if (flow->is_unsent)
        outlet->upstream.has_sent = false;
    if (outlet->h2 != NULL)
        h2_outlet_drained(outlet->h2, error);
    else if (outlet->upstream.user == NULL)
        outlet_close(outlet);
    else
        outlet->upstream.events->drained(&outlet->upstream, error != 0);
}

/* The endpoint is called as it was when this was begun. */
static bool is_as_ever(const struct outlet *outlet)
{
    const struct endpoint *endpoint = outlet->upstream.endpoint;

    return endpoint->refs > 0 && outlet->tls_key == endpoint->tls_key &&
           outlet->generation == endpoint->generation &&
           outlet->introduces == endpoint->introduces;
}

/* ALPN chose HTTP/2: the request that waits becomes its first call, and its last where the
 * configuration has changed meanwhile. */
static void change_protocol(struct outlet *outlet)
{
    struct upstream *from = &outlet->upstream;
    struct h2_outlet *h2 = h2_outlet_open(outlet);
    struct h2_call *call = h2 == NULL ? NULL : h2_outlet_call(h2);
    outlet->h2 = h2;
    places_chose_h2(from->endpoint);
    if (call == NULL) {
        from->has_local_error = true;
        from->events->connected(from, false);
        return;
    }
    upstream_use(&call->upstream, from->events, from->user, (enum http_method)from->method);
    call->upstream.gives_trailers = from->gives_trailers;
    from->user = NULL;
    call->upstream.is_connected = false;
    if (!is_as_ever(outlet) || outlet->upstream.endpoint->protocol == SERVICE_HTTP_1_1)
        h2_outlet_leave(h2);
    h2_outlet_connected(h2, true);
}

static void on_connected(struct flow *flow, int error)
{
    struct outlet *outlet = outlet_of(flow);
    outlet->upstream.is_connected = error == 0 && flow_read(flow);
    outlet->upstream.has_local_error =
        error == 0 ? !outlet->upstream.is_connected : tcp_socket_is_shortage(-error);
    outlet->upstream.tls_failed = error != 0 && flow_tls_has_begun(flow);
    flow_set_bulk(flow, outlet->upstream.is_raw);
    struct slice protocol = flow_tls_protocol(flow);
    bool is_h2 = slice_equal(protocol, SLICE("h2"));
    if (outlet->upstream.tls_failed)
        note_tls_failure(outlet, "the connection closed during the handshake");
    if (error == 0 && outlet->h2 != NULL && flow_is_secure(flow) && !is_h2) {
        outlet->upstream.is_connected = false;
        note_tls_failure(outlet, "the upstream did not select HTTP/2 by ALPN");
    }
    if (outlet->h2 != NULL)
        h2_outlet_connected(outlet->h2, outlet->upstream.is_connected);
    else if (outlet->upstream.user == NULL)
        outlet_close(outlet);
    else if (outlet->upstream.is_connected && is_h2)
        change_protocol(outlet);
    else
        outlet->upstream.events->connected(&outlet->upstream,
                                           outlet->upstream.is_connected);
}

static void on_closed(struct flow *flow)
{
    struct outlet *outlet = outlet_of(flow);
    if (outlet->h2 != NULL)
        h2_outlet_closed(outlet->h2);
    outlet->next_free = outlet->upstream.worker->free_outlets;
    outlet->upstream.worker->free_outlets = outlet;
}

static const struct flow_events events = {
    .read = on_read, .drained = on_drained, .connected = on_connected, .closed = on_closed};

static enum flow_result send_out(struct upstream *upstream, struct gather *gather)
{
    unsigned count;
    size_t sent = 0;
    uv_buf_t *bufs = gather_frame(gather, &count);
    if (count == 0) /* the end of a body whose length was told */
        return flow_is_writing(&of(upstream)->flow) ? FLOW_QUEUED : FLOW_SENT;
    enum flow_result result = gather_is_whole(gather)
                                  ? flow_send_whole(&of(upstream)->flow, bufs, count, &sent)
                                  : flow_send(&of(upstream)->flow, bufs, count, &sent);
    if (sent > 0 || result == FLOW_QUEUED)
        upstream->has_sent = true;
    upstream->has_local_error |= of(upstream)->flow.is_torn;
    return result;
}

static bool is_writing(const struct upstream *upstream)
{
    return flow_is_writing(&((const struct outlet *)(const void *)upstream)->flow);
}

static bool read_on(struct upstream *upstream)
{
    return flow_read(&of(upstream)->flow);
}

static void pause_reading(struct upstream *upstream)
{
    flow_pause(&of(upstream)->flow);
}

static void shut_down(struct upstream *upstream)
{
    flow_shutdown(&of(upstream)->flow);
}

/* With the first answer the tickets have come. */
static void keep_session(struct outlet *outlet)
{
    struct endpoint *endpoint = outlet->upstream.endpoint;
    SSL_SESSION *session = flow_tls_session(&outlet->flow);

    if (session != NULL && outlet->tls_key == endpoint->tls_key) {
        SSL_SESSION_free(endpoint->session);
        endpoint->session = session;
    } else {
        SSL_SESSION_free(session);
    }
}

static void give(struct upstream *upstream, bool is_clean)
{
    struct outlet *outlet = of(upstream);
    struct endpoint *endpoint = upstream->endpoint;
    struct worker *worker = upstream->worker;

    if (outlet->served++ == 0)
        keep_session(outlet);
    intake_reset(&outlet->intake, &worker->blocks);
    if (!is_clean || !outlet->keep_alive || outlet->is_irregular ||
        outlet->chunked.is_irregular || !is_as_ever(outlet) ||
        outlet_is_single_use(outlet) || worker->is_stopping ||
        flow_is_writing(&outlet->flow) ||
        (endpoint->request_limit > 0 && !outlet->pin.is_set &&
         outlet->served >= endpoint->request_limit) ||
        places_is_wanted(endpoint) || !flow_read(&outlet->flow)) {
        outlet_close(outlet);
        return;
    }
    outlet->is_in_body = false;
    flow_set_bulk(&outlet->flow, false);
    outlet->idle_since_ms = core_now_ms(worker);
    list_prepend(outlet->pin.is_set ? &endpoint->pinned : &endpoint->idle, &outlet->idle);
    endpoint->pinned_count += outlet->pin.is_set;
    list_remove(&outlet->in_peer);
    if (outlet->peer != NULL)
        list_prepend(&outlet->peer->kept, &outlet->in_peer);
    places_idle(endpoint, 1);
    if (endpoint->idle_count++ == 0)
        list_append(&worker->with_idle, &endpoint->in_idle);
    if (outlet->pin.is_set)
        pin_keep(outlet);
}

static void close_it(struct upstream *upstream)
{
    outlet_close(of(upstream));
}

static uint64_t progress_ms(struct upstream *upstream, uint64_t now_ms)
{
    struct flow *flow = &of(upstream)->flow;

    return flow_is_held(flow) ? now_ms : flow_delivered_ms(flow, now_ms);
}

static const struct upstream_type http1 = {
    .progress_ms = progress_ms,
    .send = send_out,
    .is_writing = is_writing,
    .is_sending = is_writing,
    .read = read_on,
    .pause = pause_reading,
    .piece = piece,
    .give = give,
    .close = close_it,
    .shutdown = shut_down,
};

struct outlet *outlet_of_http1(struct upstream *upstream)
{
    return upstream->type == &http1 ? of(upstream) : NULL;
}

/* ---- opening, keeping, closing ---- */

static struct outlet *outlet_new(struct worker *worker)
{
    struct outlet *outlet = worker->free_outlets;
    if (outlet != NULL) {
        worker->free_outlets = outlet->next_free;
    } else {
        outlet = malloc(sizeof *outlet);
        if (outlet == NULL)
            return NULL;
        worker->allocated++;
    }
    *outlet = (struct outlet){.upstream = {.type = &http1, .worker = worker}};
    flow_init(&outlet->flow, &worker->flows, &events);
    return outlet;
}

static bool secure(struct outlet *outlet, const struct pool_call *call)
{
    static const unsigned char offer[] = "\x08http/1.1";
    struct endpoint *endpoint = outlet->upstream.endpoint;
    SSL *session = tls_dial_session(endpoint->tls, endpoint->server_name);

    outlet->tls_key = endpoint->tls_key;
    if (session != NULL && call->is_raw) /* what the client speaks is not known */
        SSL_set_alpn_protos(session, NULL, 0);
    else if (session != NULL && pool_call_needs_http1(call) &&
             endpoint->protocol == SERVICE_AUTO)
        SSL_set_alpn_protos(session, offer, sizeof offer - 1);
    if (session != NULL && endpoint->session != NULL)
        SSL_set_session(session, endpoint->session); /* if not, it is a handshake in full */
    return flow_secure_client(&outlet->flow, &outlet->upstream.worker->tls, session);
}

struct outlet *outlet_connect(struct endpoint *endpoint, const struct address *address,
                              const struct pool_call *call)
{
    struct outlet *outlet = outlet_new(endpoint->worker);
    if (outlet == NULL)
        return NULL;
    outlet->upstream.endpoint = endpoint;
    endpoint->open_count++;
    outlet->generation = endpoint->generation;
    outlet->introduces = endpoint->introduces;
    if (outlet->introduces != 0 && !call->is_copy)
        outlet->peer = call->peer;
    if (call->has_connection_auth)
        pin_set(outlet, call);
    if (!places_take(outlet)) {
        outlet_close(outlet);
        return NULL;
    }
    if (endpoint->protocol == SERVICE_H2 && !call->is_raw) {
        outlet->h2 = h2_outlet_open(outlet);
        if (outlet->h2 == NULL) {
            outlet_close(outlet);
            return NULL;
        }
    }
    if ((endpoint->tls != NULL && !secure(outlet, call)) ||
        (outlet->introduces != 0 &&
         !preface_give(&outlet->flow, outlet->introduces, call->peer)) ||
        !resolver_connect(endpoint->resolver, &outlet->flow, address, &outlet->race)) {
        outlet_close(outlet);
        return NULL;
    }
    return outlet;
}

void outlet_take(struct outlet *outlet)
{
    struct endpoint *endpoint = outlet->upstream.endpoint;
    if (!list_is_linked(&outlet->idle))
        return;
    list_remove(&outlet->idle);
    if (outlet->pin.is_set)
        endpoint->pinned_count--;
    else
        list_remove(&outlet->in_peer);
    places_idle(endpoint, -1);
    if (--endpoint->idle_count == 0)
        list_remove(&endpoint->in_idle);
}

/* Of a peer's own there are as many as it has called endpoints, so few. */
static struct outlet *find_idle(const struct endpoint *endpoint, const struct peer *peer)
{
    if (list_is_empty(&endpoint->idle) || (endpoint->introduces != 0 && peer == NULL))
        return NULL;
    if (endpoint->introduces == 0)
        return container_of(endpoint->idle.next, struct outlet, idle);
    list_each (&peer->kept, link) {
        struct outlet *outlet = container_of(link, struct outlet, in_peer);
        if (outlet->upstream.endpoint == endpoint && !outlet->pin.is_set &&
            list_is_linked(&outlet->idle))
            return outlet;
    }
    return NULL;
}

bool outlet_has_idle(const struct endpoint *endpoint, const struct peer *peer)
{
    return find_idle(endpoint, peer) != NULL;
}

struct outlet *outlet_take_idle(struct endpoint *endpoint, const struct peer *peer)
{
    struct outlet *outlet = find_idle(endpoint, peer);
    if (outlet != NULL)
        outlet_take(outlet);
    return outlet;
}

void outlet_close_oldest(struct endpoint *endpoint)
{
    struct list_link *idle =
        list_is_empty(&endpoint->idle) ? &endpoint->pinned : &endpoint->idle;

    outlet_close(container_of(idle->prev, struct outlet, idle));
}

void outlet_part(struct peer *peer)
{
    struct list_link *link;
    while ((link = list_take_first(&peer->kept)) != NULL) {
        struct outlet *outlet = container_of(link, struct outlet, in_peer);
        outlet->peer = NULL;
        if (outlet->h2 != NULL)
            h2_outlet_leave(outlet->h2);
        else if (outlet->upstream.user == NULL) /* else it closes after the response */
            outlet_close(outlet);
    }
}

static void close_idle_of(struct list_link *idle, uint64_t since_ms)
{
    while (!list_is_empty(idle)) {
        struct outlet *oldest = container_of(idle->prev, struct outlet, idle);
        if (oldest->idle_since_ms > since_ms)
            break;
        outlet_close(oldest);
    }
}

void outlet_close_idle(struct endpoint *endpoint, uint64_t since_ms)
{
    close_idle_of(&endpoint->idle, since_ms);
    close_idle_of(&endpoint->pinned, since_ms);
}

void outlet_close(struct outlet *outlet)
{
    struct upstream *upstream = &outlet->upstream;
    if (upstream->endpoint == NULL)
        return;
    outlet_take(outlet);
    list_remove(&outlet->in_peer);
    places_give(outlet);
    upstream->endpoint->open_count--;
    upstream->endpoint = NULL;
    upstream->user = NULL;
    intake_reset(&outlet->intake, &upstream->worker->blocks);
    resolver_abandon(outlet->race);
    if (outlet->h2 != NULL) /* still linked if connecting failed at once */
        h2_outlet_unlink(outlet->h2);
    if (upstream->closes_with_reset)
        flow_reset(&outlet->flow);
    else
        flow_close(&outlet->flow);
}

void outlet_free_all(struct worker *worker)
{
    struct outlet *outlet;
    while ((outlet = worker->free_outlets) != NULL) {
        worker->free_outlets = outlet->next_free;
        free(outlet);
    }
}
