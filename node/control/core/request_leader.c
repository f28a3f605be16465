/* Forwards admin requests to the leader, and waits for the leader's read index.
 *
 * Each wait stores the function to run next. A forwarded request is never forwarded
 * again, so it cannot loop: a node that is not the leader responds with status 0. */
#include "node/control/core/request_internal.h"

#include "base/injected_bug.h"
#include "base/unpack.h"

#include <stdio.h>
#include <stdlib.h>

#define PAUSE_MS 60

static void not_leader(struct request *request)
{
    struct buffer response;

    buffer_init(&response, 64);
    request_response_encode(&response, 0, "", 0, (struct slice){0}, (struct slice){0});
    control_respond(request->control, request->forwarded, buffer_slice(&response));
    buffer_deinit(&response);
    request_free(request);
}

static void pause_over(uv_timer_t *timer)
{
    struct request *request = timer->data;
    request_at_leader(request, request->next);
}

void request_try_again(struct request *request, request_fn next)
{
    if (request->forwarded != NULL) {
        not_leader(request);
        return;
    }
    request->next = next;
    if (control_now_ms(request->control) + PAUSE_MS >= request->deadline_ms ||
        ++request->tries > REQUEST_TRIES * 8) {
        request_fail_no_quorum(request);
        return;
    }
    if (request->timer == NULL) {
        request->timer = calloc(1, sizeof *request->timer);
        if (request->timer == NULL ||
            uv_timer_init(request->control->loop, request->timer)) {
            free(request->timer);
            request->timer = NULL;
            request_fail(request, GW_NO_MEMORY, "wait for the leader");
            return;
        }
        request->timer->data = request;
    }
    uv_timer_start(request->timer, pause_over, PAUSE_MS, 0);
}

/* Relays the leader's response to the client. */
static void relay_response(struct request *request, struct slice payload)
{
    struct request_response response;

    if (!request_response_decode(payload, &response)) {
        request_fail(
            request, GW_UNKNOWN_OUTCOME,
            "could not decode the leader's response; the change may have been made");
        return;
    }
    if (response.status == 0) {
        request_try_again(request, request->next);
        return;
    }
    snprintf(request->etag, sizeof request->etag, "%.*s", SLICE_ARG(response.etag));
    request->revision = response.revision;
    request->laggards = response.laggards;
    request_reply_typed(request, (unsigned)response.status,
                        response.status >= 400 ? "application/problem+json"
                                               : "application/json",
                        response.body);
}

static void on_leader_response(struct control_call *call)
{
    struct request *request = call->owner;

    switch (call->member.result) {
    case GW_OK:
        relay_response(request, buffer_slice(&call->member.reply));
        break;
    case GW_AGAIN:
        request->next(request); /* this node has become the leader */
        break;
    case GW_UNKNOWN_OUTCOME:
    case GW_TIMEOUT:
        request_fail(request, GW_UNKNOWN_OUTCOME,
                     "the leader received the request but has not responded; it may have "
                     "been applied: repeat it with the same Idempotency-Key");
        break;
    case GW_TOO_LARGE:
    case GW_LIMIT:
        request_fail(request, call->member.result, "forward the request to the leader: %s",
                     result_text(call->member.result));
        break;
    default:
        request_fail_no_quorum(request);
    }
    control_call_free(call);
}

void request_at_leader(struct request *request, request_fn next)
{
    struct control *control = request->control;

    request->next = next;
    if (control_is_leader(control)) {
        next(request);
        return;
    }
    if (request->forwarded != NULL) {
        not_leader(request);
        return;
    }
    if (control->is_halted) { /* its links are closed, so it cannot reach the leader */
        request_fail_no_quorum(request);
        return;
    }
    struct buffer payload;
    uint64_t left_ms = request_left_ms(request) + request->wait_ms;
    if (request->body.size > CONTROL_LARGE_BODY && control_leader(control) != 0)
        left_ms = CONTROL_LONG_WAIT_MS + request->wait_ms;
    buffer_init(&payload, 0);
    request_encode(request, &payload);
    control->forwards_total++;
    if (payload.failed || !control_call(control, MEMBER_FORWARD, buffer_slice(&payload), 0,
                                        left_ms, on_leader_response, request))
        request_fail(request, GW_NO_MEMORY, "forward the request to the leader");
    buffer_deinit(&payload);
}

static void fail_unreached(struct request *request)
{
    struct slice name = {0};

    request_query(request, "node", &name);
    request_fail(request, GW_UNREACHABLE,
                 "node '%.*s' does not respond. next: gwctl cluster members; or send the "
                 "request directly to that node",
                 SLICE_ARG(name));
}

static void on_node_response(struct control_call *call)
{
    if (call->member.result == GW_OK)
        relay_response(call->owner, buffer_slice(&call->member.reply));
    else
        fail_unreached(call->owner);
    control_call_free(call);
}

void request_at_node(struct request *request, request_fn next)
{
    struct control *control = request->control;
    struct buffer payload;
    struct slice name;

    if (request->forwarded != NULL || !request_query(request, "node", &name) ||
        slice_equal(name, slice_from_string(control->options.identity.name))) {
        next(request);
        return;
    }
    const struct node_entry *node = nodes_by_name(&control->nodes, name);
    if (node == NULL) {
        request_fail(request, GW_NOT_FOUND,
                     "there is no node '%.*s'. next: gwctl cluster members",
                     SLICE_ARG(name));
        return;
    }
    request->next = fail_unreached; /* no other node may handle this request */
    buffer_init(&payload, 0);
    request_encode(request, &payload);
    if (payload.failed ||
        !control_call(control, MEMBER_FORWARD, buffer_slice(&payload), node->id,
                      request_left_ms(request), on_node_response, request))
        fail_unreached(request);
    buffer_deinit(&payload);
}

static bool has_index(const struct control *control, uint64_t index)
{
    return control->visible != NULL && control->visible_index >= index &&
           control->visible->catalog.revision >= control->visible_revision;
}

static void wait_for(struct request *request, uint64_t index)
{
    if (has_index(request->control, index)) {
        request->next(request);
        return;
    }
    request->wait_index = index;
    list_append(&request->control->waiting, &request->lag_link);
}

void request_visible(struct control *control)
{
    struct list_link ready;

    list_init(&ready);
    list_each (&control->waiting, link) {
        struct request *request = container_of(link, struct request, lag_link);
        if (has_index(control, request->wait_index)) {
            list_remove(link);
            list_append(&ready, link);
        }
    }
    struct list_link *link;
    while ((link = list_take_first(&ready)) != NULL) {
        struct request *request = container_of(link, struct request, lag_link);
        request->next(request);
    }
}

static void request_read_index(struct request *request, bool here);

static void on_read_index(struct control_call *call)
{
    struct request *request = call->owner;
    uint64_t index = call->member.index;
    enum result result = call->member.result;

    if (result == GW_OK && call->member.type == MEMBER_FORWARD) {
        struct unpack_reader reader;
        size_t count;
        uint64_t word;
        unpack_reader_init(&reader, buffer_slice(&call->member.reply));
        if (!unpack_read_array(&reader, &count) || count < 2 ||
            !unpack_read_u64(&reader, &word) || !unpack_read_u64(&reader, &index))
            result = GW_MALFORMED;
        else
            result = word < GW_RESULT_COUNT ? (enum result)word : GW_FAILED;
    }
    control_call_free(call);
    if (result == GW_OK) {
        wait_for(request, index);
    } else if ((result == GW_NOT_LEADER || result == GW_AGAIN) &&
               request->tries++ < REQUEST_TRIES) {
        /* The view is older than the member's state, so trust the member's result. */
        request_read_index(request, result == GW_AGAIN);
    } else {
        request_fail_no_quorum(request);
    }
}

static void request_read_index(struct request *request, bool here)
{
    const char type = PEER_RPC_READ_INDEX;

    if (!control_call(request->control, here ? MEMBER_BARRIER : MEMBER_FORWARD,
                      slice_of(&type, 1), 0, request_left_ms(request), on_read_index,
                      request))
        request_fail(request, GW_NO_MEMORY, "ask the leader");
}

bool request_passes_quarantine(struct request *request)
{
    const struct divergence *divergence = &request->control->divergence;

    if (!divergence->is_quarantined)
        return true;
    request->control->quarantine_refused++;
    /* The request was forwarded to this node as the leader, but it is stepping down. */
    if (request->forwarded != NULL)
        request_try_again(request, NULL);
    else
        request_fail(request, GW_QUARANTINED,
                     "this node is quarantined: its state differs from the majority's "
                     "(index %llu). Use another node, or read here with --stale; next: "
                     "stop this node and run gwctl cluster join --replace, or restore it",
                     (unsigned long long)divergence->differs_at);
    return false;
}

void request_linearize(struct request *request, request_fn next)
{
    request->next = next;
    if (request->is_stale || GW_INJECTED_BUG("local-read"))
        next(request);
    else if (request->control->is_halted)
        request_fail_no_quorum(request);
    else if (request_passes_quarantine(request))
        request_read_index(request, control_is_leader(request->control));
}

static void expire_waits(struct control *control, uint64_t now_ms)
{
    struct list_link expired;
    struct list_link *link;

    list_init(&expired);
    list_each (&control->waiting, waiting) {
        struct request *request = container_of(waiting, struct request, lag_link);
        if (request->deadline_ms <= now_ms) {
            list_remove(waiting);
            list_append(&expired, waiting);
        }
    }
    while ((link = list_take_first(&expired)) != NULL) {
        struct request *request = container_of(link, struct request, lag_link);
        request_fail(request, GW_TIMEOUT,
                     "this node has not caught up with the leader yet");
    }
}

static void serve_read_index(struct control *control, struct member_forwarded *forwarded)
{
    if (!control_call(control, MEMBER_BARRIER, (struct slice){0}, 0, 0,
                      control_respond_call, forwarded))
        control_respond_index(control, forwarded, GW_NO_MEMORY, 0);
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_READ_INDEX, serve_read_index},
    {0},
};

static struct control_module request_leader_module = {
    .name = "request_leader",
    .order = ORDER_REQUESTS,
    .tick = expire_waits,
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(request_leader_module);
