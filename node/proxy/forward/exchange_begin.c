/* The beginning of an exchange: routing, the filter chain, and then the upstream or a local
 * reply.
 *
 * All that reads the request's head happens here, while its bytes are in the read buffer:
 * routing, the head for the upstream (kept, because retries repeat it) and the values of
 * response headers. Only a paused request has a copy of the head. */
#include "node/proxy/forward/exchange_internal.h"

#include "base/hash.h"
#include "http/field_lines.h"
#include "http/grpc.h"
#include "http/uri.h"
#include "model/kinds/kind_service.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/balancer/hang.h"
#include "node/proxy/exchange/access_format.h"
#include "node/proxy/exchange/auth_pin.h"
#include "node/proxy/exchange/body_limit.h"
#include "node/proxy/exchange/deadline_header.h"
#include "node/proxy/exchange/filter.h"
#include "node/proxy/exchange/grant.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/exchange/identity_headers.h"
#include "node/proxy/exchange/location.h"
#include "node/proxy/exchange/paused_request.h"
#include "node/proxy/exchange/public_url.h"
#include "node/proxy/exchange/tracing.h"
#include "node/proxy/forward/body_stream.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/fallback.h"
#include "node/proxy/forward/local_reply.h"
#include "node/proxy/forward/peer_relay_in.h"
#include "node/proxy/forward/peer_relay_out.h"
#include "node/proxy/forward/request_buffer.h"
#include "node/proxy/forward/response.h"
#include "node/proxy/forward/retry.h"
#include "node/proxy/forward/tunnel.h"
#include "node/proxy/worker/request_id.h"
#include "node/runtime_config/request_method.h"
#include "node/runtime_config/request_path.h"

#include <assert.h>

static bool expand_changes(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    const struct template_vars *vars = ctx->vars;
    const struct plan *plan = exchange->plan;
    const bool has_filters = filter_chain_has(exchange, FILTER_HOOKS_HEADERS);
    const uint32_t most = plan->policy->response_header_count +
                          (has_filters ? filter_chain_count_headers(ctx) : 0);

    if (most == 0)
        return true;
    exchange->changes = arena_alloc(&exchange->arena, most * sizeof *exchange->changes);
    if (exchange->changes == NULL)
        return false;
    for (uint32_t i = 0; i < plan->policy->response_header_count; i++) {
        const struct header_change *from = &plan->policy->response_headers[i];
        struct exchange_change *to = &exchange->changes[i];
        *to = (struct exchange_change){.name = from->name, .add = from->add};
        if (from->value == NULL)
            continue;
        to->value = template_expand(from->value, vars, &exchange->arena);
        if (to->value.data == NULL)
            return false;
        /* The template may have returned a slice of the read buffer. */
        to->value = arena_copy(&exchange->arena, to->value);
        if (to->value.data == NULL)
            to->value = SLICE("");
    }
    exchange->change_count = plan->policy->response_header_count;
    return !has_filters || filter_chain_add_headers(ctx);
}

/* Sets the body's framing and limit. Returns false if the body is over the limit. */
static bool begin_body(struct exchange *exchange, const struct http_message *message)
{
    const struct runtime_config_listener *config =
        exchange->downstream->peer->listener->config;
    exchange->framing = message->framing;
    exchange->upstream_framing = message->framing;
    if (message->framing == HTTP_FRAMING_STREAM)
        exchange->upstream_framing =
            message->has_length ? HTTP_FRAMING_NONE : HTTP_FRAMING_CHUNKED;
    exchange->body_left = message->content_length;
    exchange->body_done = message->framing == HTTP_FRAMING_NONE;
    exchange->held_is_all = true;
    if (message->framing == HTTP_FRAMING_CHUNKED) {
        chunked_init(&exchange->body_chunked);
        exchange->body_chunked.gives_trailers = true;
    }
    if (message->framing == HTTP_FRAMING_LENGTH && message->content_length == 0)
        exchange->body_done = true;
    exchange->body_limit =
        exchange->plan != NULL && exchange->plan->policy->body_bytes != GW_ABSENT
            ? exchange->plan->policy->body_bytes
            : config->body_bytes;
    /* For gRPC it depends on the service, which is chosen later. */
    const bool fits = (exchange->is_grpc && exchange->plan != NULL &&
                       exchange->plan->action == PLAN_PROXY) ||
                      body_limit_admits(exchange, SLICE(""));
    exchange->is_body_unwanted = !fits || message->expect_continue;
    return fits;
}

/* Rejects the request with a local reply, and discards the body received so far. */
static void refuse(struct exchange *exchange, enum reason reason, uint32_t allowed,
                   struct slice *rest)
{
    exchange->body_discard = true;
    if (!exchange->body_done)
        body_stream_request(exchange, rest);
    local_reply_problem(exchange, reason, allowed);
}

/* RFC 9110 §7.4: whether the request is for a host that the connection was not made for. A
 * request whose host equals the SNI is served, whichever certificate the Listener chose
 * for it. So is a request on a connection without SNI, and one from a trusted proxy, which
 * sends the Host of its own clients. */
static bool is_misdirected(const struct exchange *exchange, struct slice host)
{
    const struct client_info *peer = exchange->downstream->peer;
    struct slice server_name = conn_tls_server_name(peer->conn);

    return server_name.size > 0 && host.size > 0 &&
           !slice_equal_nocase(server_name, host) &&
           !header_rewrite_is_trusted(exchange->downstream) &&
           !conn_tls_covers(peer->conn, host);
}

static void reject(const struct filter_ctx *ctx, struct slice *rest)
{
    ctx->exchange->reject_status = ctx->status;
    refuse(ctx->exchange, ctx->reason, ctx->allowed_methods, rest);
}

/* Runs one of the stages in which a filter can only continue or reject. */
static bool passes_stage(struct filter_ctx *ctx, enum filter_stage stage)
{
    const enum filter_result result =
        filter_chain_request(ctx, ctx->exchange->filters->starts[stage], stage);

    if (result == FILTER_PAUSE || result == FILTER_REPLY) /* a defect: fail closed */
        ctx->reason = REASON_OVERLOADED;
    return result == FILTER_CONTINUE;
}

/* The timeouts start at a timed pause, or else when the request is forwarded. */
static void start_timeouts(struct exchange *exchange, const struct http_message *message)
{
    if (!exchange->has_timeouts)
        deadline_header_begin(exchange, message);
    exchange->has_timeouts = true;
}

static enum reason bad_request(struct exchange *exchange, struct slice cause)
{
    exchange->bad_request_cause = cause;
    return REASON_BAD_REQUEST;
}

/* Writes the head for the upstream. Returns REASON_NONE on success. */
static enum reason write_head(struct exchange *exchange, const struct http_message *message,
                              struct template_vars *vars)
{
    struct h1_write out;
    const struct plan *plan = exchange->plan;
    struct arena *arena = &exchange->arena;
    struct slice target = plan_rewrite_target(plan, vars, arena);
    struct slice host = message->host;
    if (plan->options->rewrite != NULL && plan->options->rewrite->host != NULL) {
        host = plan_rewrite_host(plan, vars, arena);
        if (host.data == NULL)
            return bad_request(exchange,
                               SLICE("the route rewrites this request to an invalid host"));
    }
    if (target.data == NULL)
        return bad_request(exchange,
                           SLICE("the route rewrites this request to an invalid path"));
    if (plan->options->rewrite != NULL && plan->options->rewrite->rewrites_location &&
        !location_prepare(exchange, message, host))
        return REASON_OVERLOADED;
    h1_write_init(&out, exchange->worker->head, WORKER_HEAD_BYTES);
    header_rewrite_request(&out, exchange, message, target, host, vars);
    if (match_state_has_failed(&exchange->match))
        return REASON_REGEX_LIMIT;
    return !out.failed && deadline_header_keep_head(exchange, h1_write_slice(&out))
               ? REASON_NONE
               : REASON_HEADER_TOO_LARGE;
}

static enum reason choose_service(struct exchange *exchange,
                                  const struct template_vars *vars)
{
    const struct service_handle *target =
        affinity_service(exchange, vars->query, vars->client_ip);
    if (target == NULL)
        return REASON_NO_ENDPOINT;
    exchange->service = exchange_pin_service(exchange, target);
    if (exchange->service == NULL)
        return REASON_OVERLOADED;
    breaker_track_begin(exchange, vars->client_ip);
    return REASON_NONE;
}

void exchange_dispatch(struct exchange *exchange)
{
    if (exchange->is_surplus)
        peer_relay_out_take_surplus(exchange);
    else
        bulkhead_queue_enter(exchange);
}

static void proxy(struct filter_ctx *ctx, struct slice *rest)
{
    struct exchange *exchange = ctx->exchange;
    struct template_vars *vars = ctx->vars;
    const struct plan *plan = exchange->plan;

    if (!passes_stage(ctx, FILTER_STAGE_UPSTREAM)) {
        reject(ctx, rest);
        return;
    }
    const struct http_message *message = ctx->query->message;
    enum reason refusal = exchange->is_relayed_in ? peer_relay_in_admit(exchange, message)
                                                  : choose_service(exchange, vars);
    if (refusal == REASON_NONE && exchange->is_grpc &&
        !body_limit_admits(exchange, SLICE("")))
        refusal = REASON_BODY_TOO_LARGE;
    if (refusal != REASON_NONE) {
        refuse(exchange, refusal, 0, rest);
        return;
    }
    const struct target_service *target = exchange->service->target;
    vars->service = target->name;
    affinity_read(exchange, vars->query, vars->client_ip);
    if (!expand_changes(ctx) || !fallback_prepare(exchange, vars)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    /* The upstream sends 100 Continue, or a final response at once (RFC 9110 §10.1.1). A
     * client that has begun to send the body is not waiting for either. */
    exchange->expects = message->expect_continue && !exchange->body_done && rest->size == 0;
    exchange->is_body_unwanted = false;
    const bool buffers = request_buffer_is_wanted(exchange);
    if (buffers && exchange->expects) {
        exchange->expects = false;
        if (!request_buffer_continue(exchange))
            return;
    }
    exchange->upgrade = tunnel_wanted(exchange, message);
    /* A gRPC call fails without its status trailer, even if the client omitted TE. */
    exchange->wants_trailers =
        (message->te_trailers && message->te_listed) || exchange->is_grpc;
    start_timeouts(exchange, message);
    enum reason reason = write_head(exchange, message, vars);
    if (reason != REASON_NONE) {
        refuse(exchange, reason, 0, rest);
        return;
    }
    auth_pin_read_request(exchange, message);
    if (!grant_begin(exchange, vars->query)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    hang_read_request(exchange, message);
    breaker_track_read_request(exchange, message);
    retry_read_request(exchange, message);
    exchange->is_repeatable = retry_plan_has_method(
        &plan->policy->retry, (enum http_method)exchange->method, message->method_name);
    /* HTTP/2 may report that a request was not processed; then any method is retried. */
    exchange->keep_held = target->protocol != SERVICE_HTTP_1_1 ||
                          http_method_is_idempotent((enum http_method)exchange->method) ||
                          exchange->is_repeatable;
    retry_budget_enter(&exchange->service->live->budget);
    exchange->is_in_budget = true;
    exchange_touch(exchange);
    if (filter_chain_has(exchange, FILTER_HOOKS_FORWARD))
        filter_chain_forward(ctx);
    if (!exchange->body_done && (buffers || exchange_is_empty_stream(exchange))) {
        exchange->is_buffering = true;
        exchange_rearm(exchange);
        exchange_body(exchange, rest); /* dispatches it at the end of the body */
        return;
    }
    if (!exchange->body_done) {
        exchange_body(exchange, rest);
        if (exchange->phase == PHASE_FREE || exchange->response_started)
            return;
    }
    exchange_dispatch(exchange);
}

/* Whether the gateway is the final recipient: for "OPTIONS *", and for OPTIONS and TRACE
 * with Max-Forwards: 0 (RFC 9110 §7.6.2, §9.3.7). */
static bool is_final_recipient(struct exchange *exchange,
                               const struct http_message *message)
{
    uint64_t left;
    if (exchange->method != HTTP_METHOD_OPTIONS && exchange->method != HTTP_METHOD_TRACE)
        return false;
    if (message->target_form == HTTP_TARGET_ASTERISK)
        return true;
    if (!slice_parse_u64(message_value(message, HTTP_HEADER_MAX_FORWARDS), &left))
        return false;
    exchange->has_forwards = left > 0;
    exchange->forwards = left > UINT32_MAX ? UINT32_MAX : (uint32_t)left - 1;
    return left == 0;
}

static void respond_as_final_recipient(struct exchange *exchange, struct slice *rest)
{
    uint32_t allowed = ~(1u << HTTP_METHOD_CONNECT | 1u << HTTP_METHOD_TRACE);
    if (exchange->method == HTTP_METHOD_TRACE) { /* an echo could leak credentials */
        refuse(exchange, REASON_METHOD_NOT_ALLOWED, allowed, rest);
        return;
    }
    exchange->body_discard = true;
    if (!exchange->body_done)
        body_stream_request(exchange, rest);
    local_reply_options(exchange, allowed);
}

/* Keeps the request until exchange_resume(). False: it cannot wait, and is rejected. */
static bool keep_paused(struct filter_ctx *ctx, const struct route_query *unchanged)
{
    struct exchange *exchange = ctx->exchange;
    const uint8_t *starts = exchange->filters->starts;
    uint32_t position = ctx->position;

    if (position < starts[FILTER_STAGE_AUTH] || position >= starts[FILTER_STAGE_UPSTREAM])
        return false;
    /* Authentication will run again, and needs the credentials that it has removed. */
    if (position < starts[FILTER_STAGE_TRAFFIC]) {
        position = starts[FILTER_STAGE_AUTH];
        *ctx->query = *unchanged;
    } else if (!grant_begin(exchange, ctx->query)) { /* for revocation during the pause */
        return false;
    }
    if (exchange->paused == NULL || exchange->paused->position != position)
        exchange->paused = paused_request_keep(ctx, position);
    if (exchange->paused == NULL)
        return false;
    exchange->phase = PHASE_PAUSED;
    exchange->downstream->is_blocked = true;
    if (ctx->pause_ms > 0) {
        if (!ctx->is_tcp)
            start_timeouts(exchange, ctx->query->message);
        exchange->try_due_ms = worker_now_ms(exchange->worker) + ctx->pause_ms;
    }
    exchange_rearm(exchange);
    return true;
}

/* Runs the chain from position `from` to the end of stage `last`. */
static enum filter_result run_filters(struct filter_ctx *ctx, uint32_t from,
                                      enum filter_stage last)
{
    const struct route_query unchanged = *ctx->query;
    const enum filter_result result = filter_chain_request(ctx, from, last);

    return result == FILTER_PAUSE && !keep_paused(ctx, &unchanged)
               ? filter_reject(ctx, REASON_OVERLOADED)
               : result;
}

/* Filters a TCP connection from position `from` on, and connects it to its service. */
static void filter_raw(struct filter_ctx *ctx, uint32_t from)
{
    struct exchange *exchange = ctx->exchange;
    const struct slice client_ip = client_info_ip(exchange->downstream->peer);
    const enum filter_result result = run_filters(ctx, from, FILTER_STAGE_UPSTREAM);

    if (result == FILTER_PAUSE)
        return;
    if (result != FILTER_CONTINUE) {
        exchange_fail(exchange, result == FILTER_REJECT ? ctx->reason : REASON_FORBIDDEN);
        return;
    }
    if (!grant_begin(exchange, ctx->query)) {
        exchange_fail(exchange, REASON_OVERLOADED);
        return;
    }
    const struct service_handle *target = affinity_service(exchange, NULL, client_ip);
    if (target == NULL) {
        exchange_fail(exchange, REASON_NO_ENDPOINT);
        return;
    }
    exchange->service = exchange_pin_service(exchange, target);
    if (exchange->service == NULL) {
        exchange_fail(exchange, REASON_OVERLOADED);
        return;
    }
    breaker_track_begin(exchange, client_ip);
    affinity_read(exchange, NULL, client_ip);
    retry_budget_enter(&exchange->service->live->budget);
    exchange->is_in_budget = true;
    exchange_touch(exchange);
    bulkhead_queue_enter(exchange);
}

void exchange_begin_raw(struct downstream *downstream, const struct plan *plan,
                        struct slice protocol, struct slice server_name)
{
    struct exchange *exchange = exchange_take(downstream);
    if (exchange == NULL) {
        downstream_abort(downstream);
        return;
    }
    exchange->is_raw = true;
    exchange->held_is_all = true; /* nothing is sent before there is a connection */
    exchange->plan = plan;
    exchange->tier = plan->policy->tier;
    exchange->route = worker_config_route(exchange->worker_config, plan);
    exchange->idle_ms = plan->policy->idle_ms;
    downstream->is_blocked = true;
    access_begin_raw(exchange, protocol, server_name);
    access_routed(exchange);
    if (!filter_chain_attach(exchange, plan->filters)) {
        exchange_fail(exchange, REASON_OVERLOADED);
        return;
    }
    struct route_query query = {.host = server_name};
    struct template_vars vars = {.client_ip = client_info_ip(downstream->peer)};
    struct filter_ctx ctx = {
        .exchange = exchange, .plan = plan, .is_tcp = true, .query = &query, .vars = &vars};
    filter_raw(&ctx, 0);
}

void exchange_refuse_raw(struct downstream *downstream, enum reason reason,
                         struct slice protocol, struct slice server_name)
{
    struct exchange *exchange = exchange_take(downstream);
    if (exchange == NULL)
        return;
    exchange->is_raw = true;
    exchange->reason = (uint8_t)reason;
    access_begin_raw(exchange, protocol, server_name);
    exchange_account(exchange);
    exchange_release(exchange);
}

/* The filters have decided: the request is proxied, or gets a local reply. */
static void act(struct filter_ctx *ctx, enum filter_result result, struct slice *rest)
{
    struct exchange *exchange = ctx->exchange;

    if (result == FILTER_CONTINUE && exchange->plan->action == PLAN_PROXY) {
        proxy(ctx, rest);
        return;
    }
    if (!expand_changes(ctx)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    if (result == FILTER_REJECT) {
        reject(ctx, rest);
        return;
    }
    exchange->body_discard = true;
    if (!exchange->body_done)
        body_stream_request(exchange, rest);
    local_reply_plan(exchange, ctx->vars);
}

void exchange_resume(struct exchange *exchange)
{
    const struct paused_request *paused = exchange->paused;
    struct downstream *downstream = exchange->downstream;
    struct route_query query = paused->query;
    struct template_vars vars = paused->vars;
    struct filter_ctx ctx = {.exchange = exchange,
                             .plan = exchange->plan,
                             .is_tcp = exchange->is_raw,
                             .query = &query,
                             .vars = &vars,
                             .is_body_too_large = paused->is_body_too_large};
    struct slice none = {"", 0};
    enum filter_result result;

    vars.query = &query;
    exchange->phase = PHASE_WAIT;
    exchange->try_due_ms = UINT64_MAX;
    deadline_set(&exchange->deadline, UINT64_MAX);
    if (exchange->is_raw) {
        filter_raw(&ctx, paused->position);
        return;
    }
    if (exchange->total_due_ms <= worker_now_ms(exchange->worker)) {
        exchange->total_due_ms = UINT64_MAX;
        result = filter_reject(&ctx, REASON_REQUEST_TIMEOUT);
    } else {
        result = run_filters(&ctx, paused->position, FILTER_STAGE_TRAFFIC);
    }
    if (result == FILTER_PAUSE)
        return;
    downstream->is_blocked = false;
    act(&ctx, result, &none);
    if (exchange->phase != PHASE_FREE && downstream->exchange == exchange &&
        !downstream->is_blocked)
        downstream_unblock(
            downstream); /* for the part of the body that arrived meanwhile */
}

static struct slice invalid_path_cause(const struct runtime_config_listener *config)
{
    if (config->normalizes_paths)
        return SLICE(
            "the target has a malformed escape, NUL, overlong UTF-8, a hidden dot segment, "
            "a backslash, a segment that starts with ';', or raw non-ASCII bytes");
    return SLICE("the path has a malformed escape, NUL, overlong UTF-8, or a dot segment "
                 "next to ';', a backslash or an encoded slash");
}

/* `result` is a failure from request_path.h. `detail` is for the log, `cause` for the
 * client. */
static void refuse_path(struct exchange *exchange, enum result result, struct slice detail,
                        struct slice cause, struct slice *rest)
{
    if (result == GW_NO_MEMORY) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    exchange->reason_detail =
        result == GW_LIMIT ? SLICE("the path has too many readings") : detail;
    exchange->downstream->wants_close = true;
    if (result == GW_LIMIT)
        cause =
            SLICE("the path mixes too many kinds of separators and escapes to be checked");
    refuse(exchange, bad_request(exchange, cause), 0, rest);
}

void exchange_begin(struct downstream *downstream, const struct http_message *message,
                    struct slice *rest)
{
    struct worker *worker = downstream->worker;
    runtime_config_prefetch(downstream->peer->listener->worker_config->runtime,
                            message->host_name);
    struct exchange *exchange = exchange_take(downstream);
    if (exchange == NULL) {
        local_reply_malformed(downstream, 503, REASON_OVERLOADED);
        return;
    }
    exchange->method = message->method;
    exchange->minor = message->minor;
    exchange->client_keep_alive = message->keep_alive;
    exchange->is_relayed_in = client_info_is_relay(downstream->peer);
    exchange->is_grpc = (downstream->type->protocol.size > 0 || exchange->is_relayed_in) &&
                        grpc_is_call(message_value(message, HTTP_HEADER_CONTENT_TYPE));
    exchange->request_id =
        request_id_make(worker, &exchange->arena,
                        message_header(message, HTTP_HEADER_X_REQUEST_ID) != NULL &&
                                header_rewrite_is_trusted(downstream)
                            ? message_value(message, HTTP_HEADER_X_REQUEST_ID)
                            : (struct slice){NULL, 0});

    access_begin(exchange, message);
    tracing_begin(exchange, message);
    if (!exchange->is_relayed_in) /* another gateway's identity headers are trusted */
        message = identity_headers_strip(exchange, message);
    if (message != NULL && message->host.size == 0)
        message = public_url_add_host(exchange, message);
    if (message == NULL) {
        downstream->wants_close = true;
        local_reply_problem(exchange, REASON_OVERLOADED, 0);
        return;
    }
    char lower[URI_HOST_MAX + 1];
    begin_body(exchange, message);
    if (memory_limit_is_spent(worker)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    assert(message->host_name.size <= URI_HOST_MAX); /* checked by uri_host_split */
    if (is_final_recipient(exchange, message)) {
        respond_as_final_recipient(exchange, rest);
        return;
    }
    struct route_query query = {
        .listener = downstream->peer->listener->config,
        .host = uri_host_normalise(message->host_name, lower),
        .query = message->query,
        .message = message,
        .state = &exchange->match,
    };
    enum result path_result = request_path_parse(&query, message->path, &exchange->arena);
    if (path_result != GW_OK) {
        refuse_path(exchange, path_result, SLICE("invalid path"),
                    invalid_path_cause(query.listener), rest);
        return;
    }
    if (query.listener->https_redirects != NULL)
        query.is_forwarded_https =
            slice_equal(header_rewrite_scheme(downstream, message), SLICE("https"));
    if (client_info_is_secure(downstream->peer) && !exchange->is_relayed_in &&
        is_misdirected(exchange, query.host)) {
        exchange->route = worker_config_route(exchange->worker_config, NULL);
        refuse(exchange, REASON_MISDIRECTED, 0, rest);
        return;
    }
    uint32_t allowed = 0;
    const struct runtime_config *runtime = exchange->worker_config->runtime;
    const struct plan *preflight =
        exchange->is_relayed_in ? NULL : runtime_config_preflight_plan(runtime, &query);
    const struct plan *plan = exchange->is_relayed_in ? &runtime_config_relay(runtime)->plan
                              : preflight != NULL
                                  ? preflight
                                  : runtime_config_plan(runtime, &query, &allowed);
    if (plan != NULL && !exchange->is_relayed_in && preflight == NULL)
        path_result = request_path_check(runtime, &query, plan, &exchange->arena);
    if (match_state_has_failed(&exchange->match)) {
        refuse(exchange, REASON_REGEX_LIMIT, 0, rest);
        return;
    }
    if (path_result != GW_OK) {
        refuse_path(exchange, path_result, SLICE("the path could select another route"),
                    SLICE("the path is ambiguous: a server that reads its escapes, "
                          "parameters or slashes differently would reach another route"),
                    rest);
        return;
    }
    exchange->plan = plan;
    exchange->tier = plan == NULL ? 0 : plan->policy->tier;
    exchange->route = worker_config_route(exchange->worker_config, exchange->plan);
    access_routed(exchange);
    tracing_routed(exchange, message);
    const struct slice client_ip = header_rewrite_client_ip(downstream, message);
    if (client_ip.data != downstream->peer->ip_text) {
        exchange->forwarded_client = hash_keyed(client_ip);
        exchange->forwarded_ip = arena_copy(&exchange->arena, client_ip);
    }
    if (revocation_closes(&downstream->peer->revocation)) {
        exchange->reason_detail = revocation_name(downstream->peer->revocation.cause);
        refuse(exchange, REASON_REVOKED, 0, rest);
        return;
    }
    const struct filter_chain *chain =
        plan != NULL ? plan->filters : runtime_config_unrouted_filters(runtime);
    if (!filter_chain_attach(exchange, chain)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    struct template_vars vars = {
        .runtime = exchange->worker_config->runtime,
        .plan = exchange->plan,
        .query = &query,
        .request_id = exchange->request_id,
        .client_ip = client_ip,
        .scheme = header_rewrite_scheme(downstream, message),
        .cert_subject = client_info_subject(downstream->peer),
        .consumer = exchange->consumer,
    };
    struct filter_ctx ctx = {.exchange = exchange,
                             .plan = plan,
                             .is_preflight = preflight != NULL,
                             .query = &query,
                             .vars = &vars};
    if (!passes_stage(&ctx, FILTER_STAGE_CLIENT)) {
        reject(&ctx, rest);
        return;
    }
    if (exchange->plan == NULL) {
        refuse(exchange, allowed != 0 ? REASON_METHOD_NOT_ALLOWED : REASON_NO_ROUTE,
               allowed, rest);
        return;
    }
    ctx.is_body_too_large = !begin_body(exchange, message);
    const enum result method_result =
        request_method_normalize(&query, plan, &exchange->arena);
    if (method_result != GW_OK) {
        refuse_path(exchange, method_result, SLICE("invalid method"),
                    SLICE("the methods HEAD and CONNECT must be in upper case"), rest);
        return;
    }
    exchange->accepts_events = slice_starts_with(message_value(message, HTTP_HEADER_ACCEPT),
                                                 SLICE("text/event-stream"));
    if (!exchange->is_relayed_in && !grant_keep_head(exchange, message)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    const enum filter_result result =
        run_filters(&ctx, chain->starts[FILTER_STAGE_ROUTE], FILTER_STAGE_TRAFFIC);
    if (result != FILTER_PAUSE)
        act(&ctx, result, rest);
}
