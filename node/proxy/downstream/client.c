/* Reading requests in order.
 *
 * client_feed is the one loop: bytes go to the parser, or to the body of the
 * exchange under way; when neither takes them they wait in `carry`. An exchange
 * that ends inside the loop lets it go on, so a run of requests sent ahead costs
 * no stack. Reading is stopped only while the carry is at its limit or the
 * exchange is blocked. */
#include "node/proxy/downstream/client.h"

#include "model/kinds/kind_listener.h"
#include "net/tls/tls_serve.h"
#include "node/proxy/downstream/client_time.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/downstream/hello.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/exchange/forwarded.h"
#include "node/proxy/exchange/reply.h"
#include "node/proxy/exchange/tunnel.h"
#include "node/proxy/exchange/upload.h"
#include "node/proxy/io/preface.h"
#include "node/proxy/upstream/outlet.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

static struct client *client_of_flow(struct flow *flow)
{
    return container_of(flow, struct client, flow);
}

struct client *client_of_caller(struct caller *caller)
{
    return container_of(caller, struct client, caller);
}

/* ---- memory ---- */

static void on_closed(struct flow *flow)
{
    struct client *client = client_of_flow(flow);
    struct worker *worker = client->caller.worker;
    struct acceptor *acceptor = client->peer.acceptor;
    block_give(&worker->blocks, client->carry);
    block_give(&worker->blocks, client->hello);
    client->carry = client->hello = NULL;
    badge_free(client->peer.badge);
    badge_free(client->peer.unused_badge);
    client->peer.badge = client->peer.unused_badge = NULL;
    intake_reset(&client->intake, &worker->blocks);
    door_leave(worker, client->place);
    client->next_free = worker->free_clients;
    worker->free_clients = client;
    acceptor_client_gone(acceptor);
}

void client_free_all(struct worker *worker)
{
    struct client *client;
    while ((client = worker->free_clients) != NULL) {
        worker->free_clients = client->next_free;
        free(client);
    }
}

static void forget(struct client *client)
{
    h2_session_close(client->session);
    if (client->caller.exchange != NULL)
        exchange_client_gone(client->caller.exchange);
    outlet_part(&client->peer);
    deadline_stop(&client->deadline);
    revocation_forget(&client->caller.worker->revocation, &client->link);
    list_remove(&client->link);
}

void client_close(struct client *client)
{
    if (!client->flow.is_open)
        return;
    forget(client);
    flow_close(&client->flow);
}

void client_abort(struct client *client)
{
    if (!client->flow.is_open)
        return;
    forget(client);
    flow_reset(&client->flow);
}

/* ---- sending ---- */

enum flow_result client_send(struct client *client, uv_buf_t *bufs, unsigned count)
{
    return client_time_watch_stall(client, flow_send(&client->flow, bufs, count, NULL));
}

void client_shutdown(struct client *client)
{
    flow_shutdown(&client->flow);
    client_time_watch_stall(client,
                            flow_is_writing(&client->flow) ? FLOW_QUEUED : FLOW_SENT);
}

static enum flow_result send_answer(struct caller *caller, struct gather *gather)
{
    struct client *client = client_of_caller(caller);
    unsigned count;
    uv_buf_t *bufs = gather_frame(gather, &count);
    /* Who is told to stay away waits behind others next time; a proxy speaks for many. */
    if (caller->exchange != NULL && reason_shuts_out((enum reason)caller->exchange->reason))
        client->flow.is_suspect = !forwarded_is_trusted(caller);
    if (client->half_close == HALF_CLOSE_TIMED && count > 0)
        client->half_close = HALF_CLOSE_ANSWERED;
    if (count == 0) /* the end of a body whose length was told */
        return caller->type->is_writing(caller) ? FLOW_QUEUED : FLOW_SENT;
    if (gather_is_whole(gather) && caller->exchange != NULL && caller->exchange->body_done)
        return client_time_watch_stall(client,
                                       flow_send_whole(&client->flow, bufs, count, NULL));
    return client_send(client, bufs, count);
}

static bool is_writing(const struct caller *caller)
{
    const struct client *client =
        container_of((struct caller *)(uintptr_t)caller, struct client, caller);
    return flow_is_writing(&client->flow);
}

/* Our side is done; what the client still sends is read and dropped for a while. */
void client_end(struct client *client)
{
    h2_session_close(client->session);
    client->state = CLIENT_LINGER;
    if (flow_is_writing(&client->flow))
        return; /* on_drained comes here again */
    if (client->is_at_end) {
        client_close(client);
        return;
    }
    flow_shutdown(&client->flow);
    flow_set_bulk(&client->flow, false);
    client_time_linger(client);
    if (!flow_read(&client->flow))
        client_close(client);
}

static void on_drained(struct flow *flow, int error)
{
    struct client *client = client_of_flow(flow);
    if (error != 0) {
        client_close(client);
        return;
    }
    deadline_set(&client->deadline, UINT64_MAX);
    if (client->state == CLIENT_LINGER)
        client_end(client);
    else if (client->session != NULL)
        h2_session_drained(client->session);
    else if (client->caller.exchange != NULL) {
        client_time_watch_drained(client);
        exchange_drained(client->caller.exchange);
    }
}

/* ---- reading ---- */

static size_t carry_size(const struct client *client)
{
    return client->carry == NULL ? 0 : client->carry->size - client->carry_at;
}

/* Keeps what was not used: a tail of the carry, or of the read buffer. */
static void keep(struct client *client, struct slice data)
{
    struct block *carry = client->carry;
    struct blocks *blocks = &client->caller.worker->blocks;
    if (data.size == 0) {
        block_give(blocks, carry);
        client->carry = NULL;
        return;
    }
    if (carry != NULL && data.data >= carry->data &&
        data.data < carry->data + carry->size) {
        client->carry_at = (size_t)(data.data - carry->data);
        return;
    }
    block_give(blocks, carry);
    client->carry = NULL;
    client->carry_at = 0;
    if (!block_append(blocks, &client->carry, data))
        client_close(client); /* out of memory */
}

/* Returns false when no more can be done with what there is. */
static bool parse(struct client *client, struct slice *data)
{
    struct worker *worker = client->caller.worker;
    const struct snapshot_listener *config = client->peer.acceptor->config;
    const struct intake_rules rules = {
        .limits = {.head_bytes = config->header_bytes,
                   .target_bytes = config->target_bytes},
        .header_count = config->header_count,
    };
    const struct http_message *message;
    struct slice rest;
    enum h1_result result = intake_feed(&client->intake, &worker->blocks, worker->request,
                                        &rules, *data, &message, &rest);
    if (result == H1_MORE) {
        *data = (struct slice){NULL, 0};
        client->flow.is_suspect |= client->state == CLIENT_HEAD; /* it drips */
        if (client->state != CLIENT_HEAD) {
            client->state = CLIENT_HEAD;
            deadline_set(&client->deadline, core_after(worker, config->header_timeout_ms));
        }
        return false;
    }
    client->state = CLIENT_EXCHANGE;
    client->half_close = HALF_CLOSE_NONE;
    client->flow.is_suspect = false;
    deadline_set(&client->deadline, UINT64_MAX);
    if (result != H1_DONE) {
        *data = (struct slice){NULL, 0};
        reply_malformed(&client->caller, (unsigned)h1_result_http_status(result),
                        reason_from_word(h1_result_reason(result)));
        return false;
    }
    struct block *state = client->intake.state;
    if (client->intake.bytes != NULL) {
        /* The head came in pieces: what follows it becomes the carry. */
        block_give(&worker->blocks, client->carry);
        client->carry = client->intake.bytes;
        client->carry_at = client->carry->size - rest.size;
        client->intake.bytes = client->intake.state = NULL;
    } else {
        state = NULL;
    }
    exchange_begin(&client->caller, message, &rest);
    block_give(&worker->blocks, state);
    client_time_watch_body(client);
    client->flow.will_answer =
        client->caller.exchange != NULL && client->caller.exchange->body_done;
    *data = rest;
    return true;
}

static void feed(struct client *client, struct slice data)
{
    assert(!client->is_feeding);
    client->is_feeding = true;
    while (data.size > 0 && client->flow.is_open && client->state != CLIENT_LINGER) {
        struct exchange *exchange = client->caller.exchange;
        if (exchange == NULL) {
            if (!parse(client, &data))
                break;
            continue;
        }
        if (exchange->body_done || exchange->phase == PHASE_FLUSH ||
            client->caller.is_blocked)
            break;
        const size_t before = data.size;
        exchange_body(exchange, &data);
        pace_add(&client->pace, before - data.size);
        if (client->caller.is_blocked)
            pace_excuse(&client->pace);
    }
    client->is_feeding = false;
    if (!client->flow.is_open)
        return;
    if (client->state == CLIENT_LINGER)
        data.size = 0;
    keep(client, data);
}

/* Reads on if there is room for it. */
static void set_reading(struct client *client)
{
    if (client->flow.has_fin || client->is_at_end)
        client_time_watch_half_close(client);
    if (!client->flow.is_open || client->is_at_end || client->state == CLIENT_LINGER)
        return;
    const struct exchange *exchange = client->caller.exchange;
    bool body_waits = exchange != NULL && !exchange->body_done;
    /* Requests sent ahead are held too; the first bytes of one are read, since with them
     * comes the end of a client that has gone. */
    flow_set_bulk(&client->flow, client->session == NULL && exchange != NULL &&
                                     !exchange->body_discard &&
                                     (body_waits || client->carry != NULL));
    if ((body_waits && client->caller.is_blocked) ||
        carry_size(client) >= CLIENT_CARRY_BYTES)
        flow_pause(&client->flow);
    else if (!flow_read(&client->flow))
        client_close(client);
}

/* The end of input has come and nothing is under way: no request can follow. */
static void close_at_end(struct client *client)
{
    if (client->flow.is_open && client->is_at_end && client->caller.exchange == NULL &&
        client->state != CLIENT_LINGER)
        client_close(client);
}

/* The client has stopped sending in the middle of a body whose response is complete. */
static bool has_cut_upload(const struct client *client)
{
    const struct exchange *exchange = client->caller.exchange;

    return client->is_at_end && client->carry == NULL && exchange != NULL &&
           exchange->phase == PHASE_UPLOAD && !exchange->body_done;
}

/* Goes on with what was kept. */
static void resume(struct client *client)
{
    if (client->is_feeding || !client->flow.is_open)
        return;
    if (client->carry != NULL)
        feed(client, slice_from(block_slice(client->carry), client->carry_at));
    struct exchange *exchange = client->caller.exchange;
    if (client->is_at_end && client->carry == NULL && exchange != NULL &&
        exchange->phase == PHASE_TUNNEL) /* the end may have come before there was one */
        tunnel_client_ended(exchange);
    else if (has_cut_upload(client))
        upload_abort(exchange, REASON_CLIENT_CLOSED);
    close_at_end(client);
    set_reading(client);
}

static void unblock(struct caller *caller)
{
    struct client *client = client_of_caller(caller);
    client->caller.is_blocked = false;
    resume(client);
}

static void exchange_done(struct caller *caller)
{
    struct client *client = client_of_caller(caller);
    client->served++;
    client->caller.is_blocked = false;
    if (!client->flow.is_open)
        return;
    if (client->caller.wants_close) {
        client_end(client);
        return;
    }
    client->state = CLIENT_IDLE;
    client_time_watch_idle(client);
    resume(client);
}

static void abort_caller(struct caller *caller)
{
    client_abort(client_of_caller(caller));
}

static void close_caller(struct caller *caller)
{
    client_close(client_of_caller(caller));
}

static const struct caller_type caller_type = {
    .send = send_answer,
    .is_writing = is_writing,
    .unblock = unblock,
    .done = exchange_done,
    .abort = abort_caller,
    .close = close_caller,
};

/* A client may close its sending side and still read the response (RFC 9112 §9.6). It may
 * cut its request short only if that is already rejected (§9.5). */
static bool needs_no_more(const struct exchange *exchange)
{
    return exchange->body_done || exchange->is_raw || exchange->phase == PHASE_FLUSH ||
           (exchange->answer_started && exchange->status >= 300);
}

static void on_end(struct client *client, int error)
{
    client->is_at_end = true;
    struct exchange *exchange = client->caller.exchange;
    if (error == UV_EOF && exchange != NULL && exchange->phase == PHASE_TUNNEL) {
        tunnel_client_ended(exchange);
        return;
    }
    if (error == UV_EOF && has_cut_upload(client)) {
        upload_abort(exchange, REASON_CLIENT_CLOSED);
        return;
    }
    if (error == UV_EOF && exchange != NULL && needs_no_more(exchange) &&
        client->state != CLIENT_LINGER) {
        client_time_watch_half_close(client);
        return;
    }
    client_close(client);
}

/* A tunnel first passes on the bytes that it has not read yet. */
static void on_hung_up(struct flow *flow, bool has_failed)
{
    struct client *client = client_of_flow(flow);
    const struct exchange *exchange = client->caller.exchange;

    if (exchange == NULL || exchange->is_raw || exchange->phase == PHASE_TUNNEL)
        return;
    if (has_failed)
        client_close(client);
    else
        client_time_watch_half_close(client);
}

/* With prior knowledge: whether all of it is the client's preface, so far. */
static bool is_preface(struct slice data)
{
    return slice_starts_with(H2_PREFACE, slice_sub(data, 0, H2_PREFACE.size));
}

/* The first bytes: HTTP/2, or too few to tell; else false. */
static bool begins_http2(struct client *client, struct slice data)
{
    const struct snapshot_listener *config = client->peer.acceptor->config;
    struct slice all = data;
    if (client->carry != NULL) {
        if (!block_append(&client->caller.worker->blocks, &client->carry, data)) {
            client_close(client);
            return true;
        }
        all = block_slice(client->carry);
    }
    if (config->speaks_http1 && !is_preface(all)) {
        client->is_fresh = false;
        if (client->carry == NULL)
            return false;
        feed(client, all);
        set_reading(client);
        return true;
    }
    if (config->speaks_http1 && all.size < H2_PREFACE.size) {
        client->state = CLIENT_HEAD;
        if (client->carry == NULL)
            keep(client, data);
        return true;
    }
    struct block *carry = client->carry;
    client->is_fresh = false;
    client->carry = NULL;
    if (h2_session_open(client))
        h2_session_receive(client->session, all);
    else
        client_close(client);
    block_give(&client->caller.worker->blocks, carry);
    return true;
}

static void receive(struct client *client, struct slice data)
{
    if (client->session != NULL) {
        h2_session_receive(client->session, data);
        return;
    }
    if (client->is_fresh && begins_http2(client, data))
        return;
    if (client->carry == NULL) {
        feed(client, data);
    } else {
        struct block *carry = client->carry;
        if (client->carry_at > 0) {
            carry->size -= client->carry_at;
            memmove(carry->data, carry->data + client->carry_at, carry->size);
            client->carry_at = 0;
        }
        if (!block_append(&client->caller.worker->blocks, &client->carry, data)) {
            client_close(client);
            return;
        }
        feed(client, block_slice(client->carry));
    }
    set_reading(client);
}

/* The first byte of the Listener's own protocol is next; true where it is HTTP, which
 * waits for that byte. */
static bool begins_http(struct client *client)
{
    const struct snapshot_listener *config = client->peer.acceptor->config;
    if (config->mode == LISTENER_TLS_PASSTHROUGH)
        client->state = CLIENT_HELLO;
    if (config->tcp == NULL)
        return config->mode == LISTENER_HTTP;
    client->state = CLIENT_EXCHANGE;
    deadline_set(&client->deadline, UINT64_MAX);
    exchange_begin_raw(&client->caller, config->tcp, SLICE("tcp"),
                       client->flow.tls == NULL ? (struct slice){NULL, 0}
                                                : flow_tls_server_name(&client->flow));
    return false;
}

/* TLS begins here, where the Listener has it. */
static bool begin_tls(struct client *client)
{
    const struct snapshot_listener *config = client->peer.acceptor->config;
    return config->tls == NULL ||
           flow_secure_server(&client->flow, &client->caller.worker->tls,
                              tls_serve_session(config->tls));
}

static void read_hello(struct client *client, struct slice data)
{
    hello_take(client, data);
    if (client->state == CLIENT_EXCHANGE) /* more than the carry may hold has come */
        set_reading(client);
}

static void take(struct client *client, struct slice data)
{
    if (client->state == CLIENT_HELLO)
        read_hello(client, data);
    else if (client->state != CLIENT_LINGER)
        receive(client, data);
    else if (client->linger_until_ms != 0)
        client_time_linger(client);
}

/* What came behind the preface, as if it was read just now. */
static void begin_behind(struct client *client, struct slice data)
{
    bool is_tls = client->peer.acceptor->config->tls != NULL;
    if (!begin_tls(client))
        client_close(client);
    else if (!is_tls)
        begins_http(client);
    while (data.size > 0 && client->flow.is_open) {
        struct slice piece = is_tls ? slice_sub(data, 0, FLOW_TLS_READ_BYTES) : data;
        data = slice_from(data, piece.size);
        if (is_tls)
            flow_tls_received(&client->flow, piece, 0);
        else
            take(client, piece);
    }
}

static void read_preface(struct client *client, struct slice data)
{
    struct worker *worker = client->caller.worker;
    struct block *carry;
    if (client->carry != NULL) {
        if (!block_append(&worker->blocks, &client->carry, data)) {
            client_close(client);
            return;
        }
        data = block_slice(client->carry);
    }
    switch (preface_take(worker, &client->peer, &data)) {
    case PREFACE_MORE:
        keep(client, data);
        return;
    case PREFACE_BAD:
        client_close(client);
        return;
    case PREFACE_DONE:
        break;
    }
    carry = client->carry;
    client->carry = NULL;
    client->state = CLIENT_IDLE;
    begin_behind(client, data);
    block_give(&worker->blocks, carry);
}

static void on_read(struct flow *flow, struct slice data, int error)
{
    struct client *client = client_of_flow(flow);
    if (error != 0)
        on_end(client, error);
    else if (client->state == CLIENT_PREFACE)
        read_preface(client, data);
    else
        take(client, data);
}

static void on_connected(struct flow *flow, int error)
{
    (void)flow, (void)error; /* never: this side accepts */
}

static void on_secured(struct flow *flow, int error)
{
    struct client *client = client_of_flow(flow);
    struct worker *worker = client->caller.worker;
    struct acceptor *acceptor = client->peer.acceptor;
    X509 *certificate = error == 0 ? flow_tls_peer(flow) : NULL;

    if (certificate != NULL) {
        client->peer.badge = badge_new(certificate);
        if (client->peer.badge == NULL) /* nobody is let in as nobody */
            error = UV_ENOMEM;
    }
    if (error == 0 && !revocation_admit_handshake(client))
        error = UV_EPROTO;
    counts_handshake(&worker->counts, acceptor->handshakes,
                     slice_from_string(acceptor->name),
                     error != 0                  ? HANDSHAKE_FAILED
                     : flow_tls_is_resumed(flow) ? HANDSHAKE_RESUMED
                                                 : HANDSHAKE_FULL);
    if (error != 0) {
        client_close(client);
        return;
    }
    deadline_set(&client->deadline,
                 core_after(worker, acceptor->config->header_timeout_ms));
    if (begins_http(client) && slice_equal(flow_tls_protocol(flow), SLICE("h2")) &&
        !h2_session_open(client))
        client_close(client);
}

static const struct flow_events events = {.read = on_read,
                                          .drained = on_drained,
                                          .connected = on_connected,
                                          .secured = on_secured,
                                          .hung_up = on_hung_up,
                                          .closed = on_closed};

/* ---- the beginning ---- */

void client_open(struct acceptor *acceptor, int fd)
{
    struct worker *worker = acceptor->worker;
    const struct snapshot_listener *config = acceptor->config;
    if (worker->is_stopping || config->failure.size > 0) { /* never in plain text instead */
        close(fd);
        return;
    }
    struct door_place *place;
    if (!door_admits(acceptor, fd, &place))
        return;
    struct client *client = worker->free_clients;
    if (client != NULL) {
        worker->free_clients = client->next_free;
    } else {
        client = malloc(sizeof *client);
        if (client == NULL) {
            door_leave(worker, place);
            close(fd);
            return;
        }
        worker->allocated++;
    }
    *client = (struct client){.peer = {.acceptor = acceptor, .flow = &client->flow},
                              .place = place};
    client->caller =
        (struct caller){.type = &caller_type, .worker = worker, .peer = &client->peer};
    list_init(&client->peer.kept);
    deadline_init(&client->deadline, &worker->loop, client_time_due);
    flow_init(&client->flow, &worker->flows, &events);
    acceptor->client_count++;
    worker->client_count++;
    acceptor_count(acceptor);
    list_append(&worker->clients, &client->link);
    preface_peer(&client->peer, fd);
    client->state = preface_is_due(&client->peer) ? CLIENT_PREFACE : CLIENT_IDLE;
    flow_adopt(&client->flow, fd);
    if ((client->state != CLIENT_PREFACE && !begin_tls(client)) ||
        !flow_read(&client->flow)) {
        client_close(client);
        return;
    }
    client->is_fresh =
        config->tls == NULL && config->mode == LISTENER_HTTP && config->speaks_http2;
    deadline_set(&client->deadline, core_after(worker, config->header_timeout_ms));
    if (config->tls == NULL && client->state != CLIENT_PREFACE)
        begins_http(client);
}
