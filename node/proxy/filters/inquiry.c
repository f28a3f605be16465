/* Decisions are cached under a hash of the whole subrequest, so whatever can change a
 * decision also changes the key. Failures, redirects and cookies are never cached. */
#include "node/proxy/filters/inquiry.h"

#include "http/connection_auth.h"
#include "node/proxy/attempt/subrequest.h"
#include "node/proxy/filters/guard.h"
#include "node/proxy/upstream/pin.h"
#include "node/snapshot/endpoint_name.h"

#define FRAME_BYTES 512u /* of the subrequest's head, beside its path and `fields` */

struct inquiry {
    struct subrequest subrequest;
    struct exchange *exchange;
    const struct forward_plan *plan;
    struct slice host;   /* the client's */
    struct slice fields; /* the other header lines of the subrequest */
    struct block *body;  /* of a denial; owned */
    bool is_body_lost;
    bool is_cacheable;
    uint8_t hash[GUARD_HASH];
    struct inquiry_answer answer;
};

static struct inquiry *inquiry_of(struct subrequest *subrequest)
{
    return container_of(subrequest, struct inquiry, subrequest);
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

static enum inquiry_state state_of(unsigned status)
{
    return status < 300                    ? INQUIRY_ALLOWED
           : status == 401 || status < 400 ? INQUIRY_UNAUTHENTICATED
           : status < 500                  ? INQUIRY_FORBIDDEN
                                           : INQUIRY_FAILED;
}

static bool read_approval(struct inquiry *inquiry, const struct http_message *message)
{
    struct exchange *exchange = inquiry->exchange;
    struct h1_write out;

    h1_write_init(&out, exchange->worker->head, CORE_HEAD_BYTES);
    for (uint32_t i = 0; i < inquiry->plan->take.count; i++)
        write_all_named(&out, message, inquiry->plan->take.items[i]);
    if (!keep_lines(exchange, &out, &inquiry->answer.headers))
        return false;
    h1_write_init(&out, exchange->worker->head, CORE_HEAD_BYTES);
    if (inquiry->plan->relays)
        write_all_named(&out, message, SLICE("set-cookie"));
    return keep_lines(exchange, &out, &inquiry->answer.cookies);
}

/* Framing and the gateway's own headers are written anew. What `take` names is meant for
 * the upstream alone. */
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

static bool read_denial(struct inquiry *inquiry, const struct http_message *message)
{
    const bool is_redirect = message->status < 400;
    struct h1_write out;

    /* A 3xx that leads nowhere is of no use to the client, which gets a 401. */
    if (is_redirect &&
        (message->status == 304 || message_find(message, SLICE("location"), NULL) == NULL))
        return true;
    if (is_redirect || message_find(message, SLICE("set-cookie"), NULL) != NULL)
        inquiry->is_cacheable = false;
    h1_write_init(&out, inquiry->exchange->worker->head, CORE_HEAD_BYTES);
    for (size_t i = 0; i < message->header_count; i++)
        if (goes_to_client(inquiry->plan, &message->headers[i]))
            h1_write_header(&out, message->headers[i].name, message->headers[i].value);
    if (!keep_lines(inquiry->exchange, &out, &inquiry->answer.headers))
        return false;
    inquiry->answer.status = (uint16_t)message->status;
    return true;
}

static bool on_head(struct subrequest *subrequest, const struct http_message *message)
{
    struct inquiry *inquiry = inquiry_of(subrequest);

    /* Another stream of the client may have logged in while this subrequest waited. */
    if (pin_endpoint(inquiry->exchange, subrequest->service) != BALANCE_NONE)
        inquiry->is_cacheable = false;
    if (message->status < 300)
        return read_approval(inquiry, message);
    return message->status >= 500 || !inquiry->plan->relays ||
           read_denial(inquiry, message);
}

static void on_body(struct subrequest *subrequest, struct slice piece)
{
    struct inquiry *inquiry = inquiry_of(subrequest);
    const size_t size = (inquiry->body == NULL ? 0 : inquiry->body->size) + piece.size;

    if (inquiry->answer.status != 0 && !inquiry->is_body_lost)
        inquiry->is_body_lost =
            size > INQUIRY_BODY_BYTES ||
            !block_append(&subrequest->worker->blocks, &inquiry->body, piece);
}

/* A denial stands once its head has arrived, whatever becomes of its body. */
static void decide(struct inquiry *inquiry, enum subrequest_result result)
{
    struct inquiry_answer *answer = &inquiry->answer;
    const unsigned status = inquiry->subrequest.status;

    if (result == SUBREQUEST_COMPLETE || (status >= 300 && status < 500)) {
        answer->state = (uint8_t)state_of(status);
        if (answer->state == INQUIRY_FAILED)
            answer->detail = SLICE("the auth service responded with a 5xx status");
        else if (result != SUBREQUEST_COMPLETE || inquiry->is_body_lost)
            answer->detail = SLICE("the auth service's page is incomplete or too large");
        else if (inquiry->body != NULL)
            answer->body = block_slice(inquiry->body);
    } else if (result == SUBREQUEST_INVALID && status == 0) { /* it may be a denial */
        *answer = (struct inquiry_answer){
            .state = INQUIRY_REFUSED,
            .is_service_fault = true,
            .detail = SLICE("invalid HTTP response from the auth service")};
    } else if (result == SUBREQUEST_NO_SOCKET) {
        *answer = (struct inquiry_answer){
            .state = INQUIRY_REFUSED,
            .is_service_fault = true,
            .detail = SLICE("no socket was available for the auth service")};
    } else {
        *answer = (struct inquiry_answer){
            .state = INQUIRY_FAILED, .detail = SLICE("no response from the auth service")};
    }
}

static void on_end(struct subrequest *subrequest, enum subrequest_result result)
{
    struct inquiry *inquiry = inquiry_of(subrequest);

    decide(inquiry, result);
    if (inquiry->is_cacheable && result == SUBREQUEST_COMPLETE &&
        inquiry->answer.state != INQUIRY_FAILED)
        guard_remember(subrequest->worker, inquiry->hash, &inquiry->answer,
                       core_now_ms(subrequest->worker) + inquiry->plan->cache_ms);
    exchange_resume(inquiry->exchange);
}

void inquiry_drop(struct exchange *exchange)
{
    struct inquiry *inquiry = exchange->inquiry;

    exchange->inquiry = NULL;
    if (inquiry == NULL)
        return;
    subrequest_cancel(&inquiry->subrequest);
    block_give(&exchange->worker->blocks, inquiry->body);
}

/* ---- the subrequest ---- */

/* A server with several sites selects one by Host. With the client's Host it could select
 * one that responds with 200 to anything, and that would pass for an approval. A DNS name,
 * TLS and port 80 are the signs of such a server. */
static bool sends_client_host(const struct inquiry *inquiry,
                              const struct target_endpoint *endpoint)
{
    const struct serving_service *service = inquiry->subrequest.service;

    if (inquiry->plan->host >= 0)
        return inquiry->plan->host == FORWARD_HOST_CLIENT;
    return service->target->tls == NULL && endpoint->port != 80 &&
           endpoint->dns.size == 0 &&
           service->endpoints[inquiry->subrequest.endpoint_index]->resolver == NULL;
}

static bool write_request(struct subrequest *subrequest,
                          const struct target_endpoint *endpoint, struct gather *ret_gather)
{
    const struct inquiry *inquiry = inquiry_of(subrequest);
    const bool is_default_port =
        endpoint->port == (subrequest->service->target->tls != NULL ? 443 : 80);
    char text[ENDPOINT_NAME_AUTHORITY_SIZE];
    struct slice host = inquiry->host;
    struct h1_write out;

    if (host.size == 0 || !sends_client_host(inquiry, endpoint)) {
        host = endpoint_name_authority(endpoint, endpoint->port, text);
        if (is_default_port)
            host.size = (size_t)(strrchr(text, ':') - text);
    }
    h1_write_init(&out, subrequest->worker->head, CORE_HEAD_BYTES);
    h1_write_request_line(&out, SLICE("GET"), inquiry->plan->path, (struct slice){NULL, 0});
    h1_write_header(&out, SLICE("host"), host);
    h1_write_bytes(&out, inquiry->fields.data, inquiry->fields.size);
    h1_write_end(&out);
    gather_init(ret_gather, h1_write_slice(&out), false);
    return !out.failed;
}

static const struct subrequest_type inquiry_type = {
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
static bool write_fields(struct inquiry *inquiry, const struct route_query *query,
                         const struct template_vars *vars)
{
    /* By these, auth services choose between a login redirect and a 401. */
    const struct slice browser_headers[] = {SLICE("accept"), SLICE("x-requested-with"),
                                            SLICE("user-agent")};
    const struct forward_plan *plan = inquiry->plan;
    const struct http_message *message = query->message;
    const struct slice path = route_query_sent_path(query); /* as the upstream gets it */
    struct h1_write out;

    h1_write_init(&out, inquiry->exchange->worker->head, CORE_HEAD_BYTES);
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
               CORE_HEAD_BYTES &&
           keep_lines(inquiry->exchange, &out, &inquiry->fields);
}

/* Hashes the subrequest, and the settings that say what is kept of its response. */
static bool make_cache_key(struct inquiry *inquiry)
{
    const struct forward_plan *plan = inquiry->plan;
    struct worker *worker = inquiry->exchange->worker;
    struct h1_write out;

    h1_write_init(&out, worker->head, CORE_HEAD_BYTES);
    h1_write_header(&out, plan->service, plan->path);
    h1_write_header_u64(&out, plan->relays ? SLICE("relay") : SLICE("cache"),
                        plan->cache_ms);
    for (uint32_t i = 0; i < plan->take.count; i++)
        h1_write_header(&out, SLICE("take"), plan->take.items[i]);
    h1_write_header_u64(&out, SLICE("host"), (uint64_t)plan->host);
    h1_write_bytes(&out, inquiry->fields.data, inquiry->fields.size);
    return !out.failed && guard_hash(worker, h1_write_slice(&out), inquiry->hash);
}

/* False: the subrequest would be too large. */
static bool prepare(struct inquiry *inquiry, const struct target_service *target,
                    const struct route_query *query, const struct template_vars *vars)
{
    struct exchange *exchange = inquiry->exchange;
    struct subrequest *subrequest = &inquiry->subrequest;
    const struct forward_plan *plan = inquiry->plan;

    inquiry->host = arena_copy(&exchange->arena, query->message->host);
    if (!write_fields(inquiry, query, vars))
        return false;
    *subrequest = (struct subrequest){
        .type = &inquiry_type,
        .worker = exchange->worker,
        .service = &exchange->serving->services[target->number],
        .retry = &exchange->plan->retry,
        .call = {.peer = exchange->caller->peer,
                 .client = exchange->forwarded_client,
                 .has_connection_auth = connection_auth_in_lines(inquiry->fields)},
        .method = HTTP_METHOD_GET,
        .is_repeatable = true};
    affinity_read_for(target, query, vars->client_ip, &subrequest->affinity);
    const uint32_t pinned = pin_endpoint(exchange, subrequest->service);
    if (pinned != BALANCE_NONE)
        subrequest->affinity.sticky_id = target->endpoints[pinned].id;
    /* With NTLM and Negotiate the decision depends on the connection, which is no part of
     * the key. */
    inquiry->is_cacheable = plan->cache_ms > 0 && pinned == BALANCE_NONE &&
                            !subrequest->call.has_connection_auth &&
                            make_cache_key(inquiry);
    return true;
}

const struct inquiry_answer *inquiry_ask(struct exchange *exchange,
                                         const struct forward_plan *plan,
                                         const struct route_query *query,
                                         const struct template_vars *vars)
{
    static const char too_large[] = "the subrequest to the auth service is too large";
    static const struct inquiry_answer refused = {
        .state = INQUIRY_REFUSED, .detail = {too_large, sizeof too_large - 1}};
    static const struct inquiry_answer no_service = {.state = INQUIRY_FAILED};
    const struct target_service *target =
        snapshot_service(exchange->serving->snapshot, plan->service);

    if (exchange->inquiry != NULL)
        return &exchange->inquiry->answer;
    if (target == NULL)
        return &no_service;
    struct inquiry *inquiry = arena_zalloc(&exchange->arena, sizeof *inquiry);
    if (inquiry == NULL)
        return &refused;
    inquiry->exchange = exchange;
    inquiry->plan = plan;
    if (!prepare(inquiry, target, query, vars))
        return &refused;
    exchange->inquiry = inquiry;
    if (!inquiry->is_cacheable ||
        !guard_recall(exchange->worker, inquiry->hash, &exchange->arena, &inquiry->answer))
        subrequest_start_later(&inquiry->subrequest, plan->timeout_ms);
    return &inquiry->answer;
}
