/* The life cycle of an admin request, from its creation to its single response.
 * Waiting for the leader is in request_leader.c. */
#include "node/control/core/request.h"

#include "base/log.h"
#include "model/catalog/selector.h"
#include "node/control/core/admin_routes.h"
#include "node/control/core/request_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define AUDIT_PATH_MAX 120

/* ---- creation and destruction ---- */

static struct request *request_new(struct control *control)
{
    struct request *request = calloc(1, sizeof *request);

    if (request == NULL)
        return NULL;
    request->control = control;
    request->began_ms = control_now_ms(control);
    request->deadline_ms = request->began_ms + CONTROL_WAIT_MS;
    arena_init(&request->arena, 0, 0);
    buffer_init(&request->out, 0);
    buffer_init(&request->prepared, 0);
    list_append(&control->requests, &request->link);
    control->request_count++;
    control->requests_total++;
    return request;
}

static void timer_closed(uv_handle_t *handle)
{
    free(handle);
}

void request_free(struct request *request)
{
    struct control *control = request->control;

    list_remove(&request->link);
    if (list_is_linked(&request->lag_link))
        list_remove(&request->lag_link);
    control->request_count--;
    control->body_bytes -= request->body.size;
    if (request->timer != NULL)
        uv_close((uv_handle_t *)request->timer, timer_closed);
    if (request->write != NULL) {
        request->deinit_write(request->write);
        free(request->write);
    }
    buffer_deinit(&request->out);
    buffer_deinit(&request->prepared);
    arena_deinit(&request->arena);
    free(request);
}

/* Splits "/v1/a/b" into decoded segments. Too many or malformed ones match no route. */
static void split_path(struct request *request)
{
    struct slice rest = request->path;
    struct slice part;
    char text[256];

    if (!slice_starts_with(rest, SLICE("/")))
        return;
    rest = slice_from(rest, 1);
    while (slice_next(&rest, '/', &part)) {
        if (request->part_count == REQUEST_PATH_PARTS ||
            !http_server_request_decode(part, text, sizeof text)) {
            request->part_count = 0;
            return;
        }
        request->parts[request->part_count++] =
            arena_copy(&request->arena, slice_from_string(text));
    }
}

static void finish_init(struct request *request)
{
    struct slice value;

    request->control->body_bytes += request->body.size;
    split_path(request);
    request->is_stale =
        request_query(request, "consistency", &value) && slice_equal(value, SLICE("stale"));
}

/* Writes the address without the port, which does not identify a client. */
static void write_source(const struct address *address, char out[ADDRESS_TEXT_SIZE])
{
    address_format(address, out);
    char *colon = strrchr(out, ':');
    if (colon != NULL)
        *colon = '\0';
}

struct request *request_from_http(struct control *control, struct http_server_request *call,
                                  const struct rbac *rights)
{
    struct request *request = request_new(control);
    char source[ADDRESS_TEXT_SIZE] = "";

    if (request == NULL)
        return NULL;
    request->call = call;
    call->context = request;
    request->method = call->is_head ? SLICE("GET") : call->method;
    request->path = call->path;
    request->query = call->query;
    request->body = call->body;
    request->if_match = http_server_request_field(call, SLICE("if-match"));
    request->if_none_match = http_server_request_field(call, SLICE("if-none-match"));
    request->idempotency_key = http_server_request_field(call, SLICE("idempotency-key"));
    request->content_type = http_server_request_field(call, SLICE("content-type"));
    /* Every gwctl sends this Host, and the later ones also send a User-Agent. */
    request->is_from_format_6_gwctl =
        slice_equal(http_server_request_field(call, SLICE("host")), SLICE("gwd")) &&
        http_server_request_field(call, SLICE("user-agent")).size == 0;
    request->rights = *rights;
    request->actor = slice_from_string(request->rights.actor);
    if (call->peer.size != 0)
        write_source(&call->peer, source);
    request->source = arena_copy(&request->arena, slice_from_string(source));
    finish_init(request);
    return request;
}

struct request *request_from_forwarded(struct control *control,
                                       struct member_forwarded *forwarded)
{
    struct request *request = request_new(control);

    if (request == NULL) {
        control_respond(control, forwarded, (struct slice){0});
        return NULL;
    }
    request->forwarded = forwarded;
    if (!request_decode(request, buffer_slice(&forwarded->payload))) {
        request->body = (struct slice){0};
        request_fail(request, GW_MALFORMED, "could not decode the forwarded request");
        return NULL;
    }
    finish_init(request);
    return request;
}

/* ---- accessors ---- */

bool request_query(struct request *request, const char *name, struct slice *ret_value)
{
    const struct admin_route *route = request->route;
    const struct query_parameter *declared =
        route == NULL ? NULL : query_declared(route->query, slice_from_string(name));
    struct slice value;

    /* tests/e2e/openapi_test.sh calls every route and fails on this line. */
    if (route != NULL && declared == NULL)
        log_event(
            LOG_ERROR, "control", "a handler reads an undeclared query parameter",
            LOG_STR("method", route->method), LOG_STR("path", route->path),
            LOG_STR("parameter", name),
            LOG_MESSAGE(
                "internal error: the admin route does not declare this query parameter"));
    if (!query_find(request->query, name, &value))
        return false;
    /* Out of memory, the value stays encoded: an absent dryRun would be a real write.
     * Decoding in place is safe, because the text only shrinks. */
    char *text = arena_string(&request->arena, value);
    for (char *at = text;
         at != NULL && declared != NULL && declared->is_free_text && *at != '\0'; at++)
        if (*at == '+')
            *at = ' ';
    const bool is_decoded =
        text != NULL &&
        http_server_request_decode(slice_of(text, value.size), text, value.size + 1);
    *ret_value = is_decoded ? slice_from_string(text) : value;
    return true;
}

bool request_selector(struct request *request)
{
    struct error err = ERROR_NONE;

    if (!request_query(request, "selector", &request->selector) ||
        selector_check(request->selector, &err) == GW_OK)
        return true;
    request_fail(request, GW_MALFORMED, "%s", err.text);
    return false;
}

bool request_flag(struct request *request, const char *name)
{
    struct slice value;

    return request_query(request, name, &value) && !slice_equal(value, SLICE("false")) &&
           !slice_equal(value, SLICE("0"));
}

struct slice request_audit(struct request *request)
{
    struct slice source = request->source.size == 0 ? SLICE("-") : request->source;

    return arena_printf(&request->arena, "%.*s %.*s %.*s %.*s", SLICE_ARG(request->actor),
                        SLICE_ARG(source), SLICE_ARG(request->method),
                        SLICE_ARG(slice_sub(request->path, 0, AUDIT_PATH_MAX)));
}

/* Logs a write on the node that received it. apply.c logs changes of the
 * configuration. This function logs all other writes, rejected ones, and reads that
 * the role does not allow. */
static void audit_request(const struct request *request, unsigned status)
{
    if (request->forwarded != NULL ||
        (slice_equal(request->method, SLICE("GET")) && status != 403) ||
        slice_equal(request->path, SLICE("/v1/explain")) ||
        (request->write != NULL && status < 300))
        return;
    log_event(status < 300 ? LOG_INFO : LOG_WARN, "audit",
              status < 300 ? "done for an administrator" : "refused to an administrator",
              LOG_SLICE("actor", request->actor), LOG_SLICE("from", request->source),
              LOG_SLICE("method", request->method),
              LOG_SLICE("path", slice_sub(request->path, 0, AUDIT_PATH_MAX)),
              LOG_U64("status", status), LOG_STR("token_id", request->rights.token_id),
              LOG_MESSAGE(status < 300 ? "an admin request succeeded"
                                       : "an admin request was rejected or failed"));
}

uint64_t request_left_ms(const struct request *request)
{
    uint64_t now_ms = control_now_ms(request->control);

    return now_ms >= request->deadline_ms ? 1 : request->deadline_ms - now_ms;
}

/* ---- responses ---- */

void request_reply_typed(struct request *request, unsigned status, const char *type,
                         struct slice body)
{
    struct control *control = request->control;
    uint64_t revision = request->revision != 0     ? request->revision
                        : control->visible != NULL ? control->visible->catalog.revision
                                                   : 0;

    audit_request(request, status);
    if (request->forwarded != NULL) {
        struct buffer response;
        buffer_init(&response, 0);
        request_response_encode(&response, status, request->etag, revision,
                                request->laggards, body);
        control_respond(control, request->forwarded, buffer_slice(&response));
        buffer_deinit(&response);
        request_free(request);
        return;
    }

    char revision_text[24], lag_text[40], etag[32];
    struct http_field fields[8];
    size_t count = 0;
    snprintf(revision_text, sizeof revision_text, "%llu", (unsigned long long)revision);
    fields[count++] = (struct http_field){SLICE("content-type"), slice_from_string(type)};
    fields[count++] =
        (struct http_field){SLICE("gw-revision"), slice_from_string(revision_text)};
    fields[count++] = (struct http_field){SLICE("cache-control"), SLICE("no-store")};
    if (request->etag[0] != '\0') {
        snprintf(etag, sizeof etag, "\"%s\"", request->etag);
        fields[count++] = (struct http_field){SLICE("etag"), slice_from_string(etag)};
    }
    if (request->allow[0] != '\0')
        fields[count++] =
            (struct http_field){SLICE("allow"), slice_from_string(request->allow)};
    if (request->laggards.size != 0)
        fields[count++] = (struct http_field){SLICE("gw-laggards"), request->laggards};
    if (request->quarantined.size != 0)
        fields[count++] =
            (struct http_field){SLICE("gw-quarantined"), request->quarantined};
    if (request->is_stale) {
        snprintf(lag_text, sizeof lag_text, "%llums",
                 (unsigned long long)control_lag_ms(control));
        fields[count++] = (struct http_field){SLICE("gw-lag"), slice_from_string(lag_text)};
    }
    struct buffer merged;
    buffer_init(&merged, 0);
    if (request->query_warnings.size != 0 && slice_ends_with(body, SLICE("}"))) {
        query_merge_warnings(&merged, body, request->query_warnings);
        if (!merged.failed)
            body = buffer_slice(&merged);
    }
    http_server_reply(request->call, status, fields, count, body);
    buffer_deinit(&merged);
    request_free(request);
}

void request_begin(struct request *request, struct json_writer *writer, uint64_t revision)
{
    json_writer_init(writer, &request->out, false);
    json_write_object(writer);
    json_write_key(writer, "revision");
    json_write_u64_string(writer, revision);
    json_write_key(writer, "stale");
    json_write_bool(writer, request->is_stale);
}

void request_begin_own(struct request *request, struct json_writer *writer)
{
    const struct control *control = request->control;

    request->is_stale = control_leader(control) == 0;
    request_begin(request, writer,
                  control->visible == NULL ? 0 : control->visible->catalog.revision);
}

void request_reply(struct request *request, unsigned status, struct slice body)
{
    request_reply_typed(request, status, "application/json", body);
}

struct http_server_request *request_detach(struct request *request)
{
    struct http_server_request *call = request->call;

    call->context = NULL;
    request_free(request);
    return call;
}

void request_fail_error(struct request *request, const struct error *err)
{
    struct buffer body;
    const struct problem_extra extra = {
        .diagnostics = request->diagnostics,
        .revision = request->control->visible == NULL
                        ? 0
                        : request->control->visible->catalog.revision,
        .changed = request->changed,
        .changed_count = request->changed_count};

    buffer_init(&body, 0);
    unsigned status = problem_write(&body, err, &extra);
    request->etag[0] = '\0';
    request_reply_typed(request, status, "application/problem+json", buffer_slice(&body));
    buffer_deinit(&body);
}

const struct value *request_form(struct request *request, const struct body_fields *form)
{
    const struct value *body =
        body_fields_read(form, &request->arena, request->body, &request->err);

    if (body == NULL)
        request_fail_error(request, &request->err);
    return body;
}

void request_fail(struct request *request, enum result code, const char *format, ...)
{
    struct error err = {.code = code};
    va_list args;

    va_start(args, format);
    vsnprintf(err.text, sizeof err.text, format, args);
    va_end(args);
    request_fail_error(request, &err);
}

/* Appends to a list of node names: "us-1, us-2". */
static void append_name(struct buffer *out, bool *first, const char *name)
{
    buffer_printf(out, "%s%s", *first ? "" : ", ", name);
    *first = false;
}

/* "no quorum: 2 of 5 voters reachable (us-1, us-2); eu-1 unseen 41s." */
static void describe_quorum(struct control *control, struct buffer *out)
{
    struct buffer reachable, unseen;
    unsigned voters = 0, have = 0;
    bool first_reachable = true, first_unseen = true;
    uint64_t now_ms = control_now_ms(control);

    buffer_init(&reachable, 8192);
    buffer_init(&unseen, 8192);
    for (unsigned i = 0; control->view != NULL && i < control->view->replica.server_count;
         i++) {
        const struct replica_server *server = &control->view->replica.servers[i];
        const struct node_entry *node = nodes_by_id(&control->nodes, server->id);
        char id_text[24];
        snprintf(id_text, sizeof id_text, "node %llu", (unsigned long long)server->id);
        const char *name = node != NULL ? node->name : id_text;
        if (server->role != REPLICA_VOTER)
            continue;
        voters++;
        if (server->id == control->options.identity.node_id) {
            have++;
            append_name(&reachable, &first_reachable, name);
            continue;
        }
        const struct member_peer *peer = NULL;
        for (unsigned j = 0; j < control->view->peer_count; j++) {
            if (control->view->peers[j].id == server->id)
                peer = &control->view->peers[j];
        }
        if (peer != NULL && peer->connected) {
            have++;
            append_name(&reachable, &first_reachable, name);
            continue;
        }
        append_name(&unseen, &first_unseen, name);
        if (peer != NULL && peer->seen_ms != 0)
            buffer_printf(&unseen, " unseen %llus",
                          (unsigned long long)((now_ms - peer->seen_ms) / 1000));
        else
            buffer_printf(&unseen, " not seen since this node started");
    }
    /* A broken link is only detected after a timeout. */
    bool is_fresh = have >= voters / 2 + 1;
    buffer_printf(out, "no quorum: %u of %u voters reachable%s", have, voters,
                  is_fresh ? " a moment ago" : "");
    if (!first_reachable)
        buffer_printf(out, " (%.*s)", SLICE_ARG(buffer_slice(&reachable)));
    if (is_fresh)
        buffer_printf(out, ", but no majority responds");
    if (!first_unseen)
        buffer_printf(out, "; %.*s", SLICE_ARG(buffer_slice(&unseen)));
    if (control->is_serving)
        buffer_printf(out, ". Traffic is served from revision %llu",
                      (unsigned long long)control->served_revision);
    buffer_deinit(&reachable);
    buffer_deinit(&unseen);
}

void request_fail_no_quorum(struct request *request)
{
    struct control *control = request->control;
    struct buffer text;

    /* The usual advice, `cluster recover`, would turn a clone into a second cluster. */
    if (control->view != NULL && control->view->is_clone) {
        request_fail(request, GW_NO_QUORUM,
                     "this process is a clone of a running node, so the other members "
                     "refuse it; next: stop it, and send the request to another node");
        return;
    }
    if (control->view != NULL && control->view->halt_cause == GW_MAP_FULL) {
        request_fail(request, GW_HALTED,
                     "this node's member has halted because its database has reached "
                     "store.mapSize; next: raise it in gwd.yaml and restart the node");
        return;
    }
    if (control->is_halted) {
        bool is_full = control->view != NULL && control->view->halt_cause == GW_DISK_LOW;
        request_fail(request, GW_HALTED,
                     is_full ? "this node's member has halted because its disk is full: it "
                               "resumes automatically when space is available"
                             : "this node's member has halted after a disk error: see its "
                               "log, then restart it");
        return;
    }
    buffer_init(&text, 0);
    describe_quorum(control, &text);
    request_fail(request, GW_NO_QUORUM, "%.*s", SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&text);
}

void request_fail_call(struct request *request, const struct control_call *call)
{
    struct command_detail detail;
    enum result result = call->member.result;

    if (result == GW_NO_QUORUM)
        request_fail_no_quorum(request);
    else if (result == GW_NOT_LEADER || result == GW_CLOSED)
        request_try_again(request, request->next);
    else if (command_detail_unpack(buffer_slice(&call->member.reply), &detail) &&
             detail.text.size != 0)
        request_fail(request, result, "%.*s", SLICE_ARG(detail.text));
    else
        request_fail(request, result, "%s", result_text(result));
}

void request_reply_changed(struct request *request, bool changed)
{
    request_reply(request, 200,
                  changed ? SLICE("{\"changed\":true}") : SLICE("{\"changed\":false}"));
}

void request_removed(struct control_call *call)
{
    struct request *request = call->owner;

    if (call->member.result == GW_OK)
        request_reply(request, 200, SLICE("{}"));
    else
        request_fail_call(request, call);
    control_call_free(call);
}

void request_changed(struct control_call *call)
{
    struct request *request = call->owner;

    if (call->member.result == GW_OK)
        request_reply_changed(request, true);
    else
        request_fail_call(request, call);
    control_call_free(call);
}
