/* Local replies. The head is built in the worker's head buffer, and is sent in one write
 * with the body, which is not copied. */
#include "node/proxy/forward/local_reply.h"

#include "http/field_lines.h"
#include "http/grpc.h"
#include "node/proxy/exchange/access_format.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/forward/exchange_lifecycle.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define PROBLEM_BYTES 768

static struct slice problem_body(char *out, unsigned status, const struct reason_text *text,
                                 struct slice request_id)
{
    struct slice title = http_status_text(status);
    int size = snprintf(out, PROBLEM_BYTES,
                        "{\"type\":\"about:blank\",\"title\":\"%.*s\",\"status\":%u,"
                        "\"detail\":\"%.*s\",\"reason\":\"%.*s\",\"requestId\":\"%.*s\"}\n",
                        SLICE_ARG(title), status, SLICE_ARG(text->detail),
                        SLICE_ARG(text->word), SLICE_ARG(request_id));
    return slice_of(out, (size_t)size);
}

static void write_allowed(struct h1_write *out, uint32_t allowed)
{
    bool is_first = true;
    h1_write_literal(out, "allow: ");
    for (unsigned method = 1; method < HTTP_METHOD_COUNT; method++) {
        if ((allowed & 1u << method) == 0)
            continue;
        struct slice name = http_method_name((enum http_method)method);
        if (!is_first)
            h1_write_literal(out, ", ");
        is_first = false;
        h1_write_bytes(out, name.data, name.size);
    }
    h1_write_literal(out, "\r\n");
}

#define NO_LENGTH SIZE_MAX /* for 204 and 304 (RFC 9110 §8.6) */

/* Writes the headers that all local replies have, and ends the head. */
static void write_common(struct h1_write *out, const struct exchange *exchange,
                         size_t body_size)
{
    struct worker *worker = exchange->worker;
    if (body_size != NO_LENGTH)
        h1_write_header_u64(out, SLICE("content-length"), body_size);
    header_rewrite_add_own(out, exchange, SLICE("date"),
                           http_date_at(&worker->date, worker_wall_ms(worker)));
    header_rewrite_add_own(out, exchange, SLICE("x-request-id"), exchange->request_id);
    if (exchange_decide_close(exchange))
        h1_write_literal(out, "connection: close\r\n");
    else if (exchange->minor == 0)
        h1_write_literal(out, "connection: keep-alive\r\n");
    h1_write_end(out);
}

/* Writes the route's header changes, except that of the header named `keeps`, if any. */
static void write_changes(struct h1_write *out, const struct exchange *exchange,
                          struct slice keeps)
{
    for (uint32_t i = 0; i < exchange->change_count; i++) {
        const struct exchange_change *change = &exchange->changes[i];
        if (change->value.data != NULL && !slice_equal_nocase(change->name, keeps))
            h1_write_header_checked(out, change->name, change->value);
    }
}

static void write_reason(struct h1_write *out, const struct exchange *exchange)
{
    if (exchange->reason != REASON_NONE &&
        runtime_config_settings(exchange->worker_config->runtime)->reason_header)
        header_rewrite_add_own(out, exchange, SLICE("gw-reason"),
                               reason_text((enum reason)exchange->reason)->word);
}

/* A local reply always has a known length, so it is never chunked. */
static void send_response(struct exchange *exchange, const struct h1_write *out,
                          struct slice body)
{
    struct downstream *downstream = exchange->downstream;
    struct send_vec send_vec;

    send_vec_init(&send_vec, h1_write_slice(out), false);
    send_vec.is_last = true;
    if (body.size > 0 && exchange->method != HTTP_METHOD_HEAD) {
        exchange->response_size = body.size;
        send_vec_piece(&send_vec, body);
    }
    exchange->response_started = true;
    enum conn_result result = downstream_send(downstream, &send_vec);
    if (result == CONN_FAILED) {
        exchange_client_gone(exchange);
        downstream_close(downstream);
        return;
    }
    exchange_finish(exchange, result == CONN_QUEUED);
}

static unsigned grpc_status_for(const struct exchange *exchange,
                                const struct reason_text *text)
{
    if (text->status == 413)
        return GRPC_RESOURCE_EXHAUSTED;
    if (text->status >= 500 && exchange->grpc_due_ms <= worker_now_ms(exchange->worker))
        return GRPC_DEADLINE_EXCEEDED;
    return grpc_status_of(text->status);
}

bool local_reply_grpc_trailers(struct exchange *exchange, enum reason reason)
{
    struct downstream *downstream = exchange->downstream;
    const struct reason_text *text = reason_text(reason);
    const unsigned status = grpc_status_for(exchange, text);
    struct send_vec send_vec;
    struct h1_write out;

    if (!exchange->is_grpc || exchange->phase != PHASE_RELAY || !exchange->client_chunked ||
        exchange->body_encoder != NULL ||
        (status != GRPC_RESOURCE_EXHAUSTED && status != GRPC_DEADLINE_EXCEEDED &&
         reason != REASON_REVOKED))
        return false;
    h1_write_init(&out, exchange->worker->head, WORKER_HEAD_BYTES);
    h1_write_literal(&out, "0\r\n");
    h1_write_header_u64(&out, SLICE("grpc-status"), status);
    h1_write_header(&out, SLICE("grpc-message"), text->detail);
    h1_write_end(&out);
    send_vec_init(&send_vec, (struct slice){NULL, 0}, true);
    send_vec.end = h1_write_slice(&out);
    send_vec.is_last = true;
    const enum conn_result result = downstream_send(downstream, &send_vec);
    if (result == CONN_FAILED)
        return false;
    exchange->reason = (uint8_t)reason;
    exchange->total_due_ms = UINT64_MAX;
    exchange_finish(exchange, result == CONN_QUEUED);
    return true;
}

/* A gRPC client expects grpc-status, here in a Trailers-Only response. Metrics and the log
 * have the corresponding HTTP status. */
static void local_reply_grpc(struct exchange *exchange, const struct reason_text *text)
{
    struct worker *worker = exchange->worker;
    struct h1_write out;

    h1_write_init(&out, worker->head, WORKER_HEAD_BYTES);
    h1_write_status_line(&out, 200, (struct slice){NULL, 0});
    h1_write_literal(&out, "content-type: application/grpc\r\n");
    h1_write_header_u64(&out, SLICE("grpc-status"), grpc_status_for(exchange, text));
    h1_write_header(&out, SLICE("grpc-message"), text->detail); /* plain, without '%' */
    if (runtime_config_settings(exchange->worker_config->runtime)->reason_header)
        h1_write_header(&out, SLICE("gw-reason"), text->word);
    if (exchange->is_relayed_in) /* the relaying gateway reads the reason here */
        h1_write_header(&out, SLICE("gw-relay"), text->word);
    h1_write_date(&out, &worker->date, worker_wall_ms(worker));
    h1_write_header(&out, SLICE("x-request-id"), exchange->request_id);
    if (exchange_decide_close(exchange)) /* another gateway may relay over HTTP/1 */
        h1_write_literal(&out, "connection: close\r\n");
    h1_write_end(&out);
    send_response(exchange, &out, (struct slice){NULL, 0});
}

static void write_challenge(struct h1_write *out, const struct exchange *exchange)
{
    const struct plan_auth *auth =
        exchange->plan == NULL ? NULL : exchange->plan->policy->auth;

    if (auth != NULL && auth->auth != NULL && auth->auth->challenge.size > 0)
        h1_write_header(out, SLICE("www-authenticate"), auth->auth->challenge);
}

/* Headers that describe a body, and so must go when the body is replaced. */
static bool describes_body(struct slice name)
{
    return slice_equal_nocase(name, SLICE("content-type")) ||
           slice_equal_nocase(name, SLICE("content-encoding")) ||
           slice_equal_nocase(name, SLICE("etag"));
}

/* Relays an auth service's redirect or denial. Where it has no page, a 401 or 403 gets the
 * gateway's problem document. False: the head cannot be written, and nothing was sent. */
static bool local_reply_denial(struct exchange *exchange, struct slice problem)
{
    const struct exchange_denial *denial = exchange->denial;
    const bool has_page =
        denial->body.size > 0 &&
        denial->headers.size + denial->body.size <= BLOCK_HUGE - BLOCK_SMALL;
    struct slice body = has_page                             ? denial->body
                        : denial->status == exchange->status ? problem
                                                             : SLICE("");
    struct slice lines = denial->headers, name, value;
    struct h1_write out;

    h1_write_init(&out, exchange->worker->head, WORKER_HEAD_BYTES);
    h1_write_status_line(&out, denial->status, (struct slice){NULL, 0});
    if (!has_page && body.size > 0)
        h1_write_literal(&out, "content-type: application/problem+json\r\n");
    while (field_lines_next(&lines, &name, &value)) {
        if (!describes_body(name))
            header_rewrite_add_own(&out, exchange, name, value);
        else if (has_page)
            h1_write_header(&out, name, value);
    }
    if (denial->status == 401)
        write_challenge(&out, exchange);
    write_reason(&out, exchange);
    write_changes(&out, exchange, SLICE("content-type"));
    write_common(&out, exchange, body.size);
    if (out.failed)
        return false;
    exchange->status = denial->status;
    send_response(exchange, &out, body);
    return true;
}

void local_reply_problem(struct exchange *exchange, enum reason reason, uint32_t allowed)
{
    struct worker *worker = exchange->worker;
    /* Whichever step failed because a regex had no result, that is the reason. */
    if (match_state_has_failed(&exchange->match)) {
        reason = REASON_REGEX_LIMIT;
        exchange->reason_detail = match_state_failure(&exchange->match, &exchange->arena);
    }
    struct reason_text specific = *reason_text(reason);
    if (reason == REASON_BAD_REQUEST && exchange->bad_request_cause.size > 0)
        specific.detail = exchange->bad_request_cause;
    if (exchange->reject_status != 0 && reason != REASON_REGEX_LIMIT)
        specific.status = exchange->reject_status;
    const struct reason_text *text = &specific;
    char body[PROBLEM_BYTES];
    struct slice problem = problem_body(body, text->status, text, exchange->request_id);
    struct h1_write out;

    exchange->reason = (uint8_t)reason;
    exchange->status = text->status;
    if (exchange->is_grpc) {
        local_reply_grpc(exchange, text);
        return;
    }
    if (exchange->denial != NULL && local_reply_denial(exchange, problem))
        return;
    h1_write_init(&out, worker->head, WORKER_HEAD_BYTES);
    h1_write_status_line(&out, text->status, (struct slice){NULL, 0});
    h1_write_literal(&out, "content-type: application/problem+json\r\n");
    write_reason(&out, exchange);
    if (text->status == 401)
        write_challenge(&out, exchange);
    if (exchange->retry_after_s > 0 &&
        !header_rewrite_is_changed(exchange, SLICE("retry-after"), false))
        h1_write_header_u64(&out, SLICE("retry-after"), exchange->retry_after_s);
    if (reason == REASON_METHOD_NOT_ALLOWED)
        write_allowed(&out, allowed);
    if (exchange->is_relayed_in)
        h1_write_header(&out, SLICE("gw-relay"), text->word);
    size_t before = out.size;
    write_changes(&out, exchange, SLICE("content-type")); /* keeps the problem's type */
    if (out.failed) {                                     /* a header value is invalid */
        out.failed = false;
        out.size = before;
    }
    write_common(&out, exchange, problem.size);
    send_response(exchange, &out, problem);
}

void local_reply_options(struct exchange *exchange, uint32_t allowed)
{
    struct h1_write out;
    exchange->status = 204;
    h1_write_init(&out, exchange->worker->head, WORKER_HEAD_BYTES);
    h1_write_status_line(&out, 204, (struct slice){NULL, 0});
    write_allowed(&out, allowed);
    write_common(&out, exchange, NO_LENGTH);
    send_response(exchange, &out, (struct slice){NULL, 0});
}

void local_reply_malformed(struct downstream *downstream, unsigned status,
                           enum reason reason)
{
    struct worker *worker = downstream->worker;
    char memory[REASON_COUNT + 200];
    struct h1_write out;
    char body[PROBLEM_BYTES];
    int size = snprintf(memory, sizeof memory, "%.*s%llx", (int)worker->id_prefix_size,
                        worker->id_prefix, (unsigned long long)++worker->id_counter);
    struct slice request_id = slice_of(memory, (size_t)size);
    struct slice problem = problem_body(body, status, reason_text(reason), request_id);

    h1_write_init(&out, worker->head, WORKER_HEAD_BYTES);
    h1_write_status_line(&out, status, (struct slice){NULL, 0});
    h1_write_literal(&out, "content-type: application/problem+json\r\n");
    if (runtime_config_settings(downstream->peer->listener->worker_config->runtime)
            ->reason_header)
        h1_write_header(&out, SLICE("gw-reason"), reason_text(reason)->word);
    if (status == 405)
        h1_write_literal(&out, "allow: GET, HEAD, POST, PUT, DELETE, PATCH, OPTIONS\r\n");
    h1_write_header_u64(&out, SLICE("content-length"), problem.size);
    h1_write_date(&out, &worker->date, worker_wall_ms(worker));
    h1_write_header(&out, SLICE("x-request-id"), request_id);
    h1_write_literal(&out, "connection: close\r\n");
    h1_write_end(&out);
    struct send_vec send_vec;
    send_vec_init(&send_vec, h1_write_slice(&out), false);
    send_vec_piece(&send_vec, problem);
    send_vec.is_last = true;
    worker_metrics_reason(&worker->counts, worker->counts.unmatched, reason);
    worker_metrics_request(&worker->counts, worker->counts.unmatched, HTTP_METHOD_OTHER,
                           status, 0, 0, problem.size);
    if (reason == REASON_HEADER_TOO_LARGE || reason == REASON_TARGET_TOO_LONG)
        limit_report(worker,
                     reason == REASON_HEADER_TOO_LARGE ? LIMIT_KIND_HEADER_SIZE
                                                       : LIMIT_KIND_TARGET_SIZE,
                     slice_from_string(downstream->peer->listener->name));
    access_malformed(downstream, status, reason, request_id);
    downstream->wants_close = true;
    if (downstream_send(downstream, &send_vec) == CONN_FAILED)
        downstream_close(downstream);
    else
        downstream_done(downstream);
}

void local_reply_plan(struct exchange *exchange, const struct template_vars *vars)
{
    const struct plan_response *response =
        exchange->reply != NULL ? exchange->reply : exchange->plan->options->response;
    struct worker *worker = exchange->worker;
    struct h1_write out;
    bool has_body = response->status != 204 && response->status != 304;
    const struct slice body = response->body_template == NULL ? response->body
                              : vars == NULL
                                  ? exchange->reply_values[response->header_count]
                                  : plan_body(response, vars, &exchange->arena);

    if (response->body_template != NULL && body.data == NULL) {
        local_reply_problem(exchange, REASON_OVERLOADED, 0);
        return;
    }
    exchange->status = response->status;
    h1_write_init(&out, worker->head, WORKER_HEAD_BYTES);
    h1_write_status_line(&out, response->status, (struct slice){NULL, 0});
    if (response->redirect_location != NULL)
        h1_write_header_checked(&out, SLICE("location"),
                                plan_redirect_location(response, vars, &exchange->arena));
    if (response->https_port != 0 && vars != NULL) {
        const struct slice location =
            plan_https_location(response, vars->query, &exchange->arena);
        out.failed |= location.data == NULL;
        h1_write_header_checked(&out, SLICE("location"), location);
    }
    for (uint32_t i = 0; i < response->header_count; i++) {
        const struct header_change *change = &response->headers[i];
        if (change->value != NULL &&
            !header_rewrite_is_changed(exchange, change->name, false))
            h1_write_header_checked(
                &out, change->name,
                vars == NULL ? exchange->reply_values[i]
                             : template_expand(change->value, vars, &exchange->arena));
    }
    write_reason(&out, exchange);
    write_changes(&out, exchange, SLICE(""));
    out.failed |= match_state_has_failed(&exchange->match);
    if (out.failed) { /* a template made a header that cannot be sent */
        exchange->bad_request_cause = SLICE(
            "a value from the request is not valid in a response header of this route");
        local_reply_problem(exchange, REASON_BAD_REQUEST, 0);
        return;
    }
    write_common(&out, exchange, has_body ? body.size : NO_LENGTH);
    send_response(exchange, &out, has_body ? body : (struct slice){NULL, 0});
}

void local_reply_overloaded(struct worker *worker, int fd, bool is_plain_http)
{
    char body[PROBLEM_BYTES], all[PROBLEM_BYTES + 512];
    struct slice problem =
        problem_body(body, 503, reason_text(REASON_OVERLOADED), SLICE(""));
    struct h1_write out;
    h1_write_init(&out, all, sizeof all);
    h1_write_literal(&out, "HTTP/1.1 503 Service Unavailable\r\n"
                           "content-type: application/problem+json\r\n"
                           "gw-reason: overloaded\r\nretry-after: 1\r\n");
    h1_write_header_u64(&out, SLICE("content-length"), problem.size);
    h1_write_literal(&out, "connection: close\r\n\r\n");
    h1_write_bytes(&out, problem.data, problem.size);
    worker_metrics_reason(&worker->counts, worker->counts.unmatched, REASON_OVERLOADED);
    /* Best effort: a client that misses the response sees the close. A TLS handshake would
     * cost too much here, and plain TCP has no error message. */
    ssize_t written = is_plain_http ? write(fd, out.data, out.size) : 0;
    (void)written;
    close(fd);
}
