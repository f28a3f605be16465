/* The beginning of an exchange: what is asked, whether it may, who answers.
 *
 * All that looks at the request's head happens in exchange_begin, while its
 * bytes are in the read buffer: routing, the head for the upstream (which is
 * kept: attempts repeat it), the values of response headers. After that the
 * head's bytes are gone. */
#include "node/proxy/exchange/exchange_internal.h"

#include "base/hash.h"
#include "http/field_lines.h"
#include "http/grpc.h"
#include "http/uri.h"
#include "model/kinds/kind_service.h"
#include "node/proxy/attempt/breaker_check.h"
#include "node/proxy/attempt/bulkhead_queue.h"
#include "node/proxy/attempt/deadline_header.h"
#include "node/proxy/attempt/fallback.h"
#include "node/proxy/attempt/peer_relay_in.h"
#include "node/proxy/attempt/peer_relay_out.h"
#include "node/proxy/attempt/retry.h"
#include "node/proxy/exchange/access_format.h"
#include "node/proxy/exchange/body_limit.h"
#include "node/proxy/exchange/body_stream.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/exchange/local_reply.h"
#include "node/proxy/exchange/location.h"
#include "node/proxy/exchange/public_url.h"
#include "node/proxy/exchange/request_buffer.h"
#include "node/proxy/exchange/response.h"
#include "node/proxy/exchange/tracing.h"
#include "node/proxy/exchange/tunnel.h"
#include "node/proxy/filters/auth.h"
#include "node/proxy/exchange/paused_request.h"
#include "node/proxy/filters/ban.h"
#include "node/proxy/filters/compress.h"
#include "node/proxy/filters/cors.h"
#include "node/proxy/exchange/grant.h"
#include "node/proxy/exchange/identity_headers.h"
#include "node/proxy/filters/in_flight.h"
#include "node/proxy/filters/mirror.h"
#include "node/proxy/filters/rate_limit.h"
#include "node/proxy/filters/secret_headers.h"
#include "node/proxy/upstream/pin.h"
#include "node/proxy/worker/request_id.h"
#include "node/runtime_config/request_method.h"
#include "node/runtime_config/request_path.h"

#include <assert.h>

static bool expand_changes(struct exchange *exchange, const struct template_vars *vars,
                           bool is_preflight)
{
    const struct plan *plan = exchange->plan;
    uint32_t most = plan->response_header_count + (plan->cors == NULL ? 0 : CORS_CHANGES) +
                    (plan->compress == NULL ? 0 : COMPRESS_CHANGES) +
                    (exchange->rate_told.limit == 0 ? 0 : RATE_CHANGES) +
                    field_lines_count(exchange->auth_cookies);
    if (most == 0)
        return true;
    exchange->changes = arena_alloc(&exchange->arena, most * sizeof *exchange->changes);
    if (exchange->changes == NULL)
        return false;
    for (uint32_t i = 0; i < plan->response_header_count; i++) {
        const struct header_change *from = &plan->response_headers[i];
        struct exchange_change *to = &exchange->changes[i];
        *to = (struct exchange_change){.name = from->name, .add = from->add};
        if (from->value == NULL)
            continue;
        to->value = template_expand(from->value, vars, &exchange->arena);
        if (to->value.data == NULL)
            return false;
        /* The template may have given back a piece of the read buffer. */
        to->value = arena_copy(&exchange->arena, to->value);
        if (to->value.data == NULL)
            to->value = SLICE("");
    }
    exchange->change_count = plan->response_header_count;
    struct slice cookies = exchange->auth_cookies, name, value;
    while (field_lines_next(&cookies, &name, &value))
        exchange_add_change(exchange, name, value, true);
    cors_add(exchange, vars->query->message, is_preflight);
    return rate_add(exchange);
}

/* The body's framing and limit. */
static bool begin_body(struct exchange *exchange, const struct http_message *message)
{
    const struct runtime_config_listener *config =
        exchange->downstream->peer->acceptor->config;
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
    exchange->body_limit = exchange->plan != NULL && exchange->plan->body_bytes != GW_ABSENT
                               ? exchange->plan->body_bytes
                               : config->body_bytes;
    /* For gRPC it depends on the service, which is chosen later. */
    const bool fits = (exchange->is_grpc && exchange->plan != NULL &&
                       exchange->plan->action == PLAN_PROXY) ||
                      body_limit_admits(exchange, SLICE(""));
    exchange->is_body_unwanted = !fits || message->expect_continue;
    return fits;
}

/* The gateway answers by itself: what is there of the body is passed over. */
static void refuse(struct exchange *exchange, enum reason reason, uint32_t allowed,
                   struct slice *rest)
{
    exchange->body_discard = true;
    if (!exchange->body_done)
        body_stream_request(exchange, rest);
    local_reply_problem(exchange, reason, allowed);
}

/* RFC 9110 §7.4: a request for a name that the connection was not made for. Who asked
 * for the name itself is served, whatever certificate that got him, as the Listener
 * says; so is who asked for none. A proxy that is believed says Host for others. */
static bool is_misdirected(const struct exchange *exchange, struct slice host)
{
    const struct peer *peer = exchange->downstream->peer;
    struct slice asked = conn_tls_server_name(peer->conn);

    return asked.size > 0 && host.size > 0 && !slice_equal_nocase(asked, host) &&
           !header_rewrite_is_trusted(exchange->downstream) &&
           !conn_tls_covers(peer->conn, host);
}

/* Asked before all else, since it costs least. */
static bool is_denied(struct exchange *exchange, struct slice client_ip)
{
    const struct plan *plan = exchange->plan;
    const struct addresses_plan *refuses =
        addresses_refuse(plan->addresses, plan->addresses_count, client_ip);

    if (refuses == NULL)
        return false;
    exchange->reason_detail = refuses->name;
    return true;
}

static bool is_in_maintenance(struct exchange *exchange, struct slice client_ip)
{
    const struct plan_maintenance *maintenance = exchange->plan->maintenance;
    if (maintenance == NULL || cidr_set_has_text(maintenance->allow, client_ip))
        return false;
    exchange->retry_after_s = maintenance->retry_after_s;
    return true;
}

static enum reason bad_request(struct exchange *exchange, struct slice cause)
{
    exchange->bad_request_cause = cause;
    return REASON_BAD_REQUEST;
}

/* REASON_NONE: it is there. */
static enum reason write_head(struct exchange *exchange, const struct http_message *message,
                              struct template_vars *vars)
{
    struct h1_write out;
    const struct plan *plan = exchange->plan;
    struct arena *arena = &exchange->arena;
    struct slice target = plan_rewrite_target(plan, vars, arena);
    struct slice host = message->host;
    if (plan->rewrite_host != NULL) {
        host = plan_rewrite_host(plan, vars, arena);
        if (host.data == NULL)
            return bad_request(exchange,
                               SLICE("the route rewrites this request to an invalid host"));
    }
    if (target.data == NULL)
        return bad_request(exchange,
                           SLICE("the route rewrites this request to an invalid path"));
    if (plan->rewrites_location && !location_prepare(exchange, message, host))
        return REASON_OVERLOADED;
    h1_write_init(&out, exchange->worker->head, CORE_HEAD_BYTES);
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
    const struct target_service *target =
        affinity_service(exchange, vars->query, vars->client_ip);
    if (target == NULL)
        return REASON_NO_ENDPOINT;
    exchange->service = &exchange->serving->services[target->number];
    breaker_check_begin(exchange, vars->client_ip);
    return REASON_NONE;
}

void exchange_dispatch(struct exchange *exchange)
{
    if (exchange->is_surplus)
        peer_relay_out_take_surplus(exchange);
    else
        bulkhead_queue_enter(exchange);
}

static void proxy(struct exchange *exchange, const struct http_message *message,
                  struct template_vars *vars, struct slice *rest)
{
    const struct plan *plan = exchange->plan;
    enum reason refusal = secret_headers_refusal(plan, message->method_name);
    if (refusal == REASON_NONE)
        refusal = exchange->is_guest ? peer_relay_in_admit(exchange, message)
                                     : choose_service(exchange, vars);
    if (refusal == REASON_NONE && exchange->is_grpc &&
        !body_limit_admits(exchange, SLICE("")))
        refusal = REASON_BODY_TOO_LARGE;
    if (refusal != REASON_NONE) {
        refuse(exchange, refusal, SECRET_HEADERS_METHODS, rest);
        return;
    }
    const struct target_service *target = exchange->service->target;
    vars->service = target->name;
    affinity_read(exchange, vars->query, vars->client_ip);
    if (!expand_changes(exchange, vars, false) || !fallback_prepare(exchange, vars)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    /* It is the upstream that says 100, or answers at once (RFC 9110 §10.1.1). A client
     * that has begun to send waits for nothing. */
    exchange->expects = message->expect_continue && !exchange->body_done && rest->size == 0;
    exchange->is_body_unwanted = false;
    const bool buffers = request_buffer_is_wanted(exchange);
    if (buffers && exchange->expects) {
        exchange->expects = false;
        if (!request_buffer_continue(exchange))
            return;
    }
    exchange->upgrade = tunnel_wanted(exchange, message);
    /* Without its status a call of gRPC fails, whatever its library forgot to say. */
    exchange->wants_trailers =
        (message->te_trailers && message->te_listed) || exchange->is_grpc;
    deadline_header_begin(exchange, message);
    enum reason reason = write_head(exchange, message, vars);
    if (reason != REASON_NONE) {
        refuse(exchange, reason, 0, rest);
        return;
    }
    pin_read_request(exchange, message);
    if (!grant_begin(exchange, vars->query)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    hang_read_request(exchange, message);
    breaker_check_read_request(exchange, message);
    retry_read_request(exchange, message);
    exchange->accepts_gzip = compress_is_wanted(exchange, message);
    exchange->is_repeatable = retry_plan_has_method(
        &plan->retry, (enum http_method)exchange->method, message->method_name);
    /* HTTP/2 may tell that a request was not processed: then any method is repeated. */
    exchange->keep_held = target->protocol != SERVICE_HTTP_1_1 ||
                          http_method_is_idempotent((enum http_method)exchange->method) ||
                          exchange->is_repeatable;
    retry_budget_enter(&exchange->service->live->budget);
    exchange->is_in_budget = true;
    exchange_touch(exchange);
    mirror_begin(exchange, vars);
    if (!exchange->body_done && (buffers || exchange_is_empty_stream(exchange))) {
        exchange->is_buffering = true;
        exchange_rearm(exchange);
        exchange_body(exchange, rest); /* dispatches it at the end of the body */
        return;
    }
    if (!exchange->body_done) {
        exchange_body(exchange, rest);
        if (exchange->phase == PHASE_FREE || exchange->answer_started)
            return;
    }
    exchange_dispatch(exchange);
}

/* "OPTIONS *" asks the server that it reaches; OPTIONS and TRACE may say how far
 * they go (RFC 9110 §7.6.2, §9.3.7). */
static bool goes_no_further(struct exchange *exchange, const struct http_message *message)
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

static void answer_here(struct exchange *exchange, struct slice *rest)
{
    uint32_t allowed = ~(1u << HTTP_METHOD_CONNECT | 1u << HTTP_METHOD_TRACE);
    if (exchange->method == HTTP_METHOD_TRACE) { /* a reflection serves attackers only */
        refuse(exchange, REASON_METHOD_NOT_ALLOWED, allowed, rest);
        return;
    }
    exchange->body_discard = true;
    if (!exchange->body_done)
        body_stream_request(exchange, rest);
    local_reply_options(exchange, allowed);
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
    exchange->tier = plan->tier;
    exchange->route = worker_config_route(exchange->serving, plan);
    exchange->idle_ms = plan->idle_ms;
    downstream->is_blocked = true;
    access_begin_raw(exchange, protocol, server_name);
    access_routed(exchange);
    if (ban_refuses(exchange, peer_ip(downstream->peer))) {
        exchange_fail(exchange, REASON_BANNED);
        return;
    }
    if (is_denied(exchange, peer_ip(downstream->peer))) {
        exchange_fail(exchange, REASON_ADDRESS_DENIED);
        return;
    }
    if (!overload_admits(&exchange->worker->overload, exchange) ||
        !overload_has_ration(exchange)) {
        exchange_fail(exchange, REASON_SHED);
        return;
    }
    if (plan->guard != NULL) { /* bytes say nothing of who sends them */
        exchange_fail(exchange, REASON_FORBIDDEN);
        return;
    }
    if (is_in_maintenance(exchange, peer_ip(downstream->peer))) {
        exchange_fail(exchange, REASON_MAINTENANCE);
        return;
    }
    if (!grant_begin(exchange, &(struct route_query){.host = server_name})) {
        exchange_fail(exchange, REASON_OVERLOADED);
        return;
    }
    const struct target_service *target =
        affinity_service(exchange, NULL, peer_ip(downstream->peer));
    if (target == NULL) {
        exchange_fail(exchange, REASON_NO_ENDPOINT);
        return;
    }
    exchange->service = &exchange->serving->services[target->number];
    breaker_check_begin(exchange, peer_ip(downstream->peer));
    affinity_read(exchange, NULL, peer_ip(downstream->peer));
    retry_budget_enter(&exchange->service->live->budget);
    exchange->is_in_budget = true;
    exchange_touch(exchange);
    bulkhead_queue_enter(exchange);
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

/* Why the plan does not let the call through. What is refused for another reason does not
 * count towards the rate, nor does it take a place; but for the region's capacity. */
static enum reason ask_all(struct exchange *exchange, struct route_query *query,
                           struct template_vars *vars, bool fits)
{
    enum reason reason;

    if (!fits)
        return REASON_BODY_TOO_LARGE;
    if (exchange->is_watched && ban_throttles(exchange))
        return REASON_RATE_LIMITED;
    const struct plan_guard *guard = exchange->plan->guard;
    /* Where it matters who calls, that is found out first, also under load. */
    bool is_by_downstream = guard != NULL && guard->auth != NULL &&
                            guard->auth->consumers != NULL &&
                            guard->auth->consumers->has_tiers;
    if (!is_by_downstream && !overload_admits(&exchange->worker->overload, exchange))
        return REASON_SHED;
    if (guard != NULL && ((reason = auth_admit(exchange, query, vars)) != REASON_NONE ||
                          exchange->phase == PHASE_ASKED))
        return reason;
    if (is_by_downstream && !overload_admits(&exchange->worker->overload, exchange))
        return REASON_SHED;
    if (is_in_maintenance(exchange, vars->client_ip))
        return REASON_MAINTENANCE;
    if (!in_flight_enter(exchange, vars))
        return REASON_IN_FLIGHT_LIMIT;
    if ((reason = rate_admit(exchange, vars)) == REASON_NONE)
        return overload_has_ration(exchange) ? REASON_NONE : REASON_SHED;
    in_flight_leave(exchange);
    return exchange->phase == PHASE_ASKED ? REASON_NONE : reason;
}

/* Who has to wait is asked all of it anew, so his request stays as it came: without that
 * the credentials that end here would be missed the next time. */
static enum reason refusal_of(struct exchange *exchange, struct route_query *query,
                              struct template_vars *vars, bool fits)
{
    const struct route_query before = *query;
    enum reason reason = ask_all(exchange, query, vars, fits);

    if (exchange->phase == PHASE_ASKED)
        *query = before;
    return reason;
}

/* All is known: the call goes on, or is answered here. */
static void act(struct exchange *exchange, struct template_vars *vars, enum reason refusal,
                bool is_preflight, struct slice *rest)
{
    if (exchange->plan->action == PLAN_PROXY && !is_preflight && refusal == REASON_NONE) {
        proxy(exchange, vars->query->message, vars, rest);
        return;
    }
    if (!expand_changes(exchange, vars, is_preflight)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    if (refusal != REASON_NONE) {
        refuse(exchange, refusal, 0, rest);
        return;
    }
    exchange->body_discard = true;
    if (!exchange->body_done)
        body_stream_request(exchange, rest);
    if (is_preflight)
        cors_answer(exchange);
    else
        local_reply_plan(exchange, vars);
}

/* The first time somebody is asked, the request is kept; its body waits with the client.
 * One that cannot be kept is refused. */
static bool waits(struct exchange *exchange, const struct route_query *query,
                  const struct template_vars *vars, bool fits, enum reason *refusal)
{
    if (exchange->phase != PHASE_ASKED)
        return false;
    if (exchange->pending == NULL)
        exchange->pending = paused_request_keep(exchange, query, vars, fits);
    if (exchange->pending != NULL) {
        exchange->downstream->is_blocked = true;
        return true;
    }
    exchange->phase = PHASE_WAIT;
    *refusal = REASON_OVERLOADED;
    return false;
}

void exchange_resume(struct exchange *exchange)
{
    struct paused_request *pending = exchange->pending;
    struct downstream *downstream = exchange->downstream;
    struct route_query query = pending->query;
    struct template_vars vars = pending->vars;
    struct slice none = {"", 0};

    vars.query = &query;
    exchange->phase = PHASE_WAIT;
    enum reason refusal = refusal_of(exchange, &query, &vars, pending->fits);
    if (waits(exchange, &query, &vars, pending->fits, &refusal))
        return;
    downstream->is_blocked = false;
    act(exchange, &vars, refusal, false, &none);
    if (exchange->phase != PHASE_FREE && downstream->exchange == exchange &&
        !downstream->is_blocked)
        downstream_unblock(downstream); /* for what came of the body meanwhile */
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
    runtime_config_expect(downstream->peer->acceptor->serving->runtime, message->host_name);
    struct exchange *exchange = exchange_take(downstream);
    if (exchange == NULL) {
        local_reply_malformed(downstream, 503, REASON_OVERLOADED);
        return;
    }
    exchange->method = message->method;
    exchange->minor = message->minor;
    exchange->client_keep_alive = message->keep_alive;
    exchange->is_guest = peer_relay_in_is(downstream);
    exchange->is_grpc = (downstream->type->protocol.size > 0 || exchange->is_guest) &&
                        grpc_is_call(message_value(message, HTTP_HEADER_CONTENT_TYPE));
    exchange->request_id =
        request_id_make(worker, &exchange->arena,
                        message_header(message, HTTP_HEADER_X_REQUEST_ID) != NULL &&
                                header_rewrite_is_trusted(downstream)
                            ? message_value(message, HTTP_HEADER_X_REQUEST_ID)
                            : (struct slice){NULL, 0});

    access_begin(exchange, message);
    tracing_begin(exchange, message);
    if (!exchange->is_guest) /* what another gateway says of who calls is so */
        message = identity_headers_cleanse(exchange, message);
    if (message != NULL && message->host.size == 0)
        message = public_url_add_host(exchange, message);
    if (message == NULL) {
        downstream->wants_close = true;
        local_reply_problem(exchange, REASON_OVERLOADED, 0);
        return;
    }
    char lower[URI_HOST_MAX + 1];
    bool fits = begin_body(exchange, message);
    if (memory_limit_is_spent(worker)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    assert(message->host_name.size <= URI_HOST_MAX); /* checked by uri_host_split */
    if (goes_no_further(exchange, message)) {
        answer_here(exchange, rest);
        return;
    }
    struct route_query query = {
        .listener = downstream->peer->acceptor->config,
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
    if (peer_is_secure(downstream->peer) && !exchange->is_guest &&
        is_misdirected(exchange, query.host)) {
        exchange->route = worker_config_route(exchange->serving, NULL);
        refuse(exchange, REASON_MISDIRECTED, 0, rest);
        return;
    }
    uint32_t allowed = 0;
    const struct runtime_config *runtime = exchange->serving->runtime;
    const struct plan *preflight =
        exchange->is_guest ? NULL : cors_preflight_plan(runtime, &query);
    const struct plan *plan = exchange->is_guest ? &runtime_config_relay(runtime)->plan
                              : preflight != NULL
                                  ? preflight
                                  : runtime_config_plan(runtime, &query, &allowed);
    if (plan != NULL && !exchange->is_guest && preflight == NULL)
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
    exchange->tier = plan == NULL ? 0 : plan->tier;
    exchange->route = worker_config_route(exchange->serving, exchange->plan);
    access_routed(exchange);
    tracing_routed(exchange, message);
    const struct slice client_ip = header_rewrite_client_ip(downstream, message);
    if (client_ip.data != downstream->peer->ip_text) {
        exchange->forwarded_client = hash_keyed(client_ip);
        exchange->forwarded_ip = arena_copy(&exchange->arena, client_ip);
    }
    if (revocation_closes(&downstream->peer->revocation)) {
        exchange->reason_detail = revocation_word(downstream->peer->revocation.cause);
        refuse(exchange, REASON_REVOKED, 0, rest);
        return;
    }
    if (!exchange->is_guest && ban_refuses(exchange, client_ip)) {
        refuse(exchange, REASON_BANNED, 0, rest);
        return;
    }
    if (exchange->plan == NULL) {
        refuse(exchange, allowed != 0 ? REASON_METHOD_NOT_ALLOWED : REASON_NO_ROUTE,
               allowed, rest);
        return;
    }
    fits = begin_body(exchange, message);
    const enum result method_result = request_method_settle(&query, plan, &exchange->arena);
    if (method_result != GW_OK) {
        refuse_path(exchange, method_result, SLICE("invalid method"),
                    SLICE("the methods HEAD and CONNECT must be in upper case"), rest);
        return;
    }
    exchange->accepts_events = slice_starts_with(message_value(message, HTTP_HEADER_ACCEPT),
                                                 SLICE("text/event-stream"));
    if (!exchange->is_guest && !grant_keep_head(exchange, message)) {
        refuse(exchange, REASON_OVERLOADED, 0, rest);
        return;
    }
    struct template_vars vars = {
        .runtime = exchange->serving->runtime,
        .plan = exchange->plan,
        .query = &query,
        .request_id = exchange->request_id,
        .client_ip = client_ip,
        .scheme = header_rewrite_scheme(downstream, message),
        .cert_subject = peer_subject(downstream->peer),
        .consumer = exchange->consumer,
    };
    /* A browser asks in advance for what will count when it comes. */
    enum reason refusal = is_denied(exchange, vars.client_ip) ? REASON_ADDRESS_DENIED
                          : preflight != NULL                 ? REASON_NONE
                                              : refusal_of(exchange, &query, &vars, fits);
    if (!waits(exchange, &query, &vars, fits, &refusal))
        act(exchange, &vars, refusal, preflight != NULL, rest);
}
