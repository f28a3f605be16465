/* Decisions are cached under a hash of the whole subrequest, so whatever can change a
 * decision also changes the key. Failures, redirects and cookies are never cached. */
#include "node/proxy/filters/forward_auth.h"

#include "http/connection_auth.h"
#include "node/proxy/exchange/auth_pin.h"
#include "node/proxy/filters/auth.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/subrequest.h"
#include "node/runtime_config/endpoint_name.h"

#define FRAME_BYTES 512u /* of the subrequest's head, beside its path and `fields` */

struct forward_auth {
    struct subrequest subrequest;
    struct exchange *exchange;
    const struct forward_plan *plan;
    struct slice host;   /* the client's */
    struct slice fields; /* the other header lines of the subrequest */
    struct block *body;  /* of a denial; owned */
    bool is_body_lost;
    bool is_cacheable;
    uint8_t hash[AUTH_HASH];
    struct forward_auth_decision decision;
};

static struct forward_auth *forward_auth_of(struct subrequest *subrequest)
{
    return container_of(subrequest, struct forward_auth, subrequest);
}

static bool is_listed(const struct texts *names, struct slice name)
{
    for (uint32_t i = 0; i < names->count; i++)
        if (slice_equal_nocase(names->items[i], name))
            return true;
    return false;
}

static void write_all_named(struct h1_write *out, const struct http_message *message,
                            struct slice name)
{
    for (const struct http_header *header = message_find(message, name, NULL);
         header != NULL; header = message_find(message, name, header))
        h1_write_header(out, name, header->value);
}

/* Moves what was written to the arena. False: it did not fit, or there is no memory. */
static bool keep_lines(struct exchange *exchange, const struct h1_write *out,
                       struct slice *ret_lines)
{
    if (out->failed)
        return false;
    *ret_lines = arena_copy(&exchange->arena, h1_write_slice(out));
    return ret_lines->size == out->size;
}

/* ---- the response ---- */

static enum forward_auth_state state_of(unsigned status)
{
    return status < 300                    ? FORWARD_AUTH_ALLOWED
           : status == 401 || status < 400 ? FORWARD_AUTH_UNAUTHENTICATED
           : status < 500                  ? FORWARD_AUTH_FORBIDDEN
                                           : FORWARD_AUTH_FAILED;
}

static bool read_approval(struct forward_auth *forward_auth,
                          const struct http_message *message)
{
    struct exchange *exchange = forward_auth->exchange;
    struct h1_write out;

    h1_write_init(&out, exchange->worker->head, WORKER_HEAD_BYTES);
    for (uint32_t i = 0; i < forward_auth->plan->take.count; i++)
        write_all_named(&out, message, forward_auth->plan->take.items[i]);
    if (!keep_lines(exchange, &out, &forward_auth->decision.headers))
        return false;
    h1_write_init(&out, exchange->worker->head, WORKER_HEAD_BYTES);
    if (forward_auth->plan->relays)
        write_all_named(&out, message, SLICE("set-cookie"));
    return keep_lines(exchange, &out, &forward_auth->decision.cookies);
}

/* The gateway writes framing and its own headers itself. The headers in `take` are only for
 * the upstream. */
static bool goes_to_client(const struct forward_plan *plan,
                           const struct http_header *header)
{
    switch (header->id) {
    case HTTP_HEADER_CONTENT_LENGTH:
    case HTTP_HEADER_TRANSFER_ENCODING:
    case HTTP_HEADER_TRAILER:
    case HTTP_HEADER_DATE:
    case HTTP_HEADER_X_REQUEST_ID:
    case HTTP_HEADER_GW_RELAY:
        return false;
    default:
        return (header->flags & HTTP_HEADER_HOP_BY_HOP) == 0 &&
               !slice_equal_nocase(header->name, SLICE("gw-reason")) &&
               !is_listed(&plan->take, header->name);
    }
}

static bool read_denial(struct forward_auth *forward_auth,
                        const struct http_message *message)
{
    const bool is_redirect = message->status < 400;
    struct h1_write out;

    /* A 3xx without a Location is useless to the client, which gets a 401. */
    if (is_redirect &&
        (message->status == 304 || message_find(message, SLICE("location"), NULL) == NULL))
        return true;
    if (is_redirect || message_find(message, SLICE("set-cookie"), NULL) != NULL)
        forward_auth->is_cacheable = false;
    h1_write_init(&out, forward_auth->exchange->worker->head, WORKER_HEAD_BYTES);
    for (size_t i = 0; i < message->header_count; i++)
        if (goes_to_client(forward_auth->plan, &message->headers[i]))
            h1_write_header(&out, message->headers[i].name, message->headers[i].value);
    if (!keep_lines(forward_auth->exchange, &out, &forward_auth->decision.headers))
        return false;
    forward_auth->decision.status = (uint16_t)message->status;
    return true;
}

static bool on_head(struct subrequest *subrequest, const struct http_message *message)
{
    struct forward_auth *forward_auth = forward_auth_of(subrequest);

    /* Another stream of the client may have logged in while this subrequest waited. */
    if (auth_pin_endpoint(forward_auth->exchange, subrequest->service) != BALANCE_NONE)
        forward_auth->is_cacheable = false;
    if (message->status < 300)
        return read_approval(forward_auth, message);
    return message->status >= 500 || !forward_auth->plan->relays ||
           read_denial(forward_auth, message);
}

static void on_body(struct subrequest *subrequest, struct slice piece)
{
    struct forward_auth *forward_auth = forward_auth_of(subrequest);
    const size_t size =
        (forward_auth->body == NULL ? 0 : forward_auth->body->size) + piece.size;

    if (forward_auth->decision.status != 0 && !forward_auth->is_body_lost)
        forward_auth->is_body_lost =
            size > FORWARD_AUTH_BODY_BYTES ||
            !block_append(&subrequest->worker->blocks, &forward_auth->body, piece);
}

/* A denial stands once its head has arrived, whatever becomes of its body. */
static void decide(struct forward_auth *forward_auth, enum subrequest_result result)
{
    struct forward_auth_decision *decision = &forward_auth->decision;
    const unsigned status = forward_auth->subrequest.status;

    if (result == SUBREQUEST_COMPLETE || (status >= 300 && status < 500)) {
        decision->state = (uint8_t)state_of(status);
        if (decision->state == FORWARD_AUTH_FAILED)
            decision->detail = SLICE("the auth service responded with a 5xx status");
        else if (result != SUBREQUEST_COMPLETE || forward_auth->is_body_lost)
            decision->detail = SLICE("the auth service's page is incomplete or too large");
        else if (forward_auth->body != NULL)
            decision->body = block_slice(forward_auth->body);
    } else if (result == SUBREQUEST_INVALID && status == 0) { /* it may be a denial */
        *decision = (struct forward_auth_decision){
            .state = FORWARD_AUTH_REFUSED,
            .is_service_fault = true,
            .detail = SLICE("invalid HTTP response from the auth service")};
    } else if (result == SUBREQUEST_NO_SOCKET) {
        *decision = (struct forward_auth_decision){
            .state = FORWARD_AUTH_REFUSED,
            .is_service_fault = true,
            .detail = SLICE("no socket was available for the auth service")};
    } else {
        *decision = (struct forward_auth_decision){
            .state = FORWARD_AUTH_FAILED,
            .detail = SLICE("no response from the auth service")};
    }
}

static void on_end(struct subrequest *subrequest, enum subrequest_result result)
{
    struct forward_auth *forward_auth = forward_auth_of(subrequest);

    decide(forward_auth, result);
    if (forward_auth->is_cacheable && result == SUBREQUEST_COMPLETE &&
        forward_auth->decision.state != FORWARD_AUTH_FAILED)
        auth_cache_put(subrequest->worker, forward_auth->hash, &forward_auth->decision,
                       worker_now_ms(subrequest->worker) + forward_auth->plan->cache_ms);
    exchange_resume(forward_auth->exchange);
}

void forward_auth_drop(struct exchange *exchange)
{
    struct auth_request *request = auth_request_of(exchange);
    struct forward_auth *forward_auth = request->forward_auth;

    request->forward_auth = NULL;
    if (forward_auth == NULL)
        return;
    subrequest_cancel(&forward_auth->subrequest);
    block_give(&exchange->worker->blocks, forward_auth->body);
}

/* ---- the subrequest ---- */

/* A server with several sites selects one by Host. With the client's Host it could select
 * one that responds with 200 to anything, and that would pass for an approval. A DNS name,
 * TLS and port 80 are the signs of such a server. */
static bool sends_client_host(const struct forward_auth *forward_auth,
                              const struct target_endpoint *endpoint)
{
    const struct worker_config_service *service = forward_auth->subrequest.service;

    if (forward_auth->plan->host >= 0)
        return forward_auth->plan->host == FORWARD_HOST_CLIENT;
    return service->target->tls == NULL && endpoint->port != 80 &&
           endpoint->dns.size == 0 &&
           service->endpoints[forward_auth->subrequest.endpoint_index]->resolver == NULL;
}

static bool write_request(struct subrequest *subrequest,
                          const struct target_endpoint *endpoint,
                          struct send_vec *ret_gather)
{
    const struct forward_auth *forward_auth = forward_auth_of(subrequest);
    const bool is_default_port =
        endpoint->port == (subrequest->service->target->tls != NULL ? 443 : 80);
    char text[ENDPOINT_NAME_AUTHORITY_SIZE];
    struct slice host = forward_auth->host;
    struct h1_write out;

    if (host.size == 0 || !sends_client_host(forward_auth, endpoint)) {
        host = endpoint_name_authority(endpoint, endpoint->port, text);
        if (is_default_port)
            host.size = (size_t)(strrchr(text, ':') - text);
    }
    h1_write_init(&out, subrequest->worker->head, WORKER_HEAD_BYTES);
    h1_write_request_line(&out, SLICE("GET"), forward_auth->plan->path,
                          (struct slice){NULL, 0});
    h1_write_header(&out, SLICE("host"), host);
    h1_write_bytes(&out, forward_auth->fields.data, forward_auth->fields.size);
    h1_write_end(&out);
    send_vec_init(ret_gather, h1_write_slice(&out), false);
    return !out.failed;
}

static const struct subrequest_type forward_auth_type = {
    .write = write_request, .on_end = on_end, .on_head = on_head, .on_body = on_body};

/* The subrequest has its own Host and no body, whatever `send` names. */
static bool may_be_sent(struct slice name)
{
    switch (http_header_id_of(name)) {
    case HTTP_HEADER_HOST:
    case HTTP_HEADER_CONTENT_LENGTH:
    case HTTP_HEADER_TRANSFER_ENCODING:
        return false;
    default:
        return true;
    }
}

/* False: the headers do not fit. */
static bool write_fields(struct forward_auth *forward_auth, const struct route_query *query,
                         const struct template_vars *vars)
{
    /* By these, auth services choose between a login redirect and a 401. */
    const struct slice browser_headers[] = {SLICE("accept"), SLICE("x-requested-with"),
                                            SLICE("user-agent")};
    const struct forward_plan *plan = forward_auth->plan;
    const struct http_message *message = query->message;
    const struct slice path = route_query_sent_path(query); /* as the upstream gets it */
    struct h1_write out;

    h1_write_init(&out, forward_auth->exchange->worker->head, WORKER_HEAD_BYTES);
    h1_write_header(&out, SLICE("x-forwarded-method"), message->method_name);
    h1_write_literal(&out, "x-forwarded-uri: ");
    h1_write_bytes(&out, path.data, path.size);
    if (query->query.size > 0) {
        h1_write_literal(&out, "?");
        h1_write_bytes(&out, query->query.data, query->query.size);
    }
    h1_write_literal(&out, "\r\n");
    h1_write_header(&out, SLICE("x-forwarded-host"), message->host);
    h1_write_header(&out, SLICE("x-forwarded-proto"), vars->scheme);
    h1_write_header(&out, SLICE("x-forwarded-for"), vars->client_ip);
    write_all_named(&out, message, SLICE("authorization"));
    write_all_named(&out, message, SLICE("cookie"));
    for (size_t i = 0; plan->relays && i < sizeof browser_headers / sizeof *browser_headers;
         i++)
        if (!is_listed(&plan->send, browser_headers[i]))
            write_all_named(&out, message, browser_headers[i]);
    for (uint32_t i = 0; i < plan->send.count; i++)
        if (may_be_sent(plan->send.items[i]))
            write_all_named(&out, message, plan->send.items[i]);
    return out.size + plan->path.size + message->host.size + FRAME_BYTES <=
               WORKER_HEAD_BYTES &&
           keep_lines(forward_auth->exchange, &out, &forward_auth->fields);
}

/* Hashes the subrequest, and the settings that select what is kept of its response. */
static bool make_cache_key(struct forward_auth *forward_auth)
{
    const struct forward_plan *plan = forward_auth->plan;
    struct worker *worker = forward_auth->exchange->worker;
    struct h1_write out;

    h1_write_init(&out, worker->head, WORKER_HEAD_BYTES);
    h1_write_header(&out, plan->service, plan->path);
    h1_write_header_u64(&out, plan->relays ? SLICE("relay") : SLICE("cache"),
                        plan->cache_ms);
    for (uint32_t i = 0; i < plan->take.count; i++)
        h1_write_header(&out, SLICE("take"), plan->take.items[i]);
    h1_write_header_u64(&out, SLICE("host"), (uint64_t)plan->host);
    h1_write_bytes(&out, forward_auth->fields.data, forward_auth->fields.size);
    return !out.failed && auth_hash(worker, h1_write_slice(&out), forward_auth->hash);
}

/* False: the subrequest would be too large. */
static bool prepare(struct forward_auth *forward_auth, const struct target_service *target,
                    const struct route_query *query, const struct template_vars *vars)
{
    struct exchange *exchange = forward_auth->exchange;
    struct subrequest *subrequest = &forward_auth->subrequest;
    const struct forward_plan *plan = forward_auth->plan;

    forward_auth->host = arena_copy(&exchange->arena, query->message->host);
    if (!write_fields(forward_auth, query, vars))
        return false;
    *subrequest = (struct subrequest){
        .type = &forward_auth_type,
        .worker = exchange->worker,
        .service = exchange_pin_service(exchange, target->handle),
        .retry = &exchange->plan->policy->retry,
        .connection_request = {.peer = exchange->downstream->peer,
                               .client = exchange->forwarded_client,
                               .has_connection_auth =
                                   connection_auth_in_lines(forward_auth->fields)},
        .method = HTTP_METHOD_GET,
        .is_repeatable = true};
    affinity_read_for(target, query, vars->client_ip, &subrequest->affinity);
    const uint32_t pinned = auth_pin_endpoint(exchange, subrequest->service);
    if (pinned != BALANCE_NONE)
        subrequest->affinity.sticky_id = target->endpoints[pinned].id;
    /* With NTLM and Negotiate the decision depends on the connection, which is no part of
     * the key. */
    forward_auth->is_cacheable = plan->cache_ms > 0 && pinned == BALANCE_NONE &&
                                 !subrequest->connection_request.has_connection_auth &&
                                 make_cache_key(forward_auth);
    return true;
}

const struct forward_auth_decision *forward_auth_check(struct exchange *exchange,
                                                       const struct forward_plan *plan,
                                                       const struct route_query *query,
                                                       const struct template_vars *vars)
{
    static const char too_large[] = "the subrequest to the auth service is too large";
    static const struct forward_auth_decision refused = {
        .state = FORWARD_AUTH_REFUSED, .detail = {too_large, sizeof too_large - 1}};
    static const struct forward_auth_decision no_service = {.state = FORWARD_AUTH_FAILED};
    const struct target_service *target =
        runtime_config_service(exchange->worker_config->runtime, plan->service);
    struct auth_request *request = auth_request_of(exchange);

    if (request->forward_auth != NULL)
        return &request->forward_auth->decision;
    if (target == NULL || exchange_pin_service(exchange, target->handle) == NULL)
        return &no_service;
    struct forward_auth *forward_auth =
        arena_zalloc(&exchange->arena, sizeof *forward_auth);
    if (forward_auth == NULL)
        return &refused;
    forward_auth->exchange = exchange;
    forward_auth->plan = plan;
    if (!prepare(forward_auth, target, query, vars))
        return &refused;
    request->forward_auth = forward_auth;
    if (!forward_auth->is_cacheable ||
        !auth_cache_get(exchange->worker, forward_auth->hash, &exchange->arena,
                        &forward_auth->decision))
        subrequest_start_later(&forward_auth->subrequest, plan->timeout_ms);
    return &forward_auth->decision;
}
