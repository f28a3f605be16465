/* Rewrites request and response heads, in one pass over the headers and into one buffer.
 *
 * Headers in which a client describes itself (X-Forwarded-*, Forwarded, X-Real-IP and
 * X-Request-Id) are dropped unless the peer is a trusted proxy. Their spellings with '_',
 * which CGI-style upstreams read as '-', are dropped too. Framing and Host are always
 * regenerated. An incoming x-forwarded-client-cert is dropped unless another gateway
 * relayed the request. */
#include "node/proxy/exchange/header_rewrite.h"

#include "http/fields.h"
#include "http/uri.h"
#include "node/proxy/exchange/filter.h"
#include "node/proxy/exchange/header_alias.h"
#include "node/proxy/exchange/location.h"
#include "node/proxy/exchange/public_url.h"
#include "node/proxy/exchange/tracing.h"
#include "node/proxy/exchange/trailers.h"

#include <arpa/inet.h>
#include <stdio.h>

bool header_rewrite_is_trusted(const struct downstream *downstream)
{
    const struct cidr_set *trusted = downstream->peer->listener->config->trusted_proxies;
    if (client_info_is_relay(downstream->peer))
        return true;
    if (trusted == NULL || trusted->count == 0)
        return false;
    return cidr_set_has(trusted, downstream->peer->ip, downstream->peer->is_ip6);
}

/* Removes the last element from *list and returns it. Parsing starts at the end, because
 * what a proxy appended is well-formed and what its client sent need not be. */
static struct slice last_item(struct slice *list)
{
    bool is_quoted = false;
    size_t at = list->size;
    for (; at > 0 && (is_quoted || list->data[at - 1] != ','); at--)
        if (list->data[at - 1] == '"' && (at == 1 || list->data[at - 2] != '\\'))
            is_quoted = !is_quoted;
    struct slice item = slice_trim(slice_from(*list, at));
    list->size = at == 0 ? 0 : at - 1;
    return item;
}

/* Parses "1.2.3.4", "::1" or "[::1]"; the first and the last may have a port. For
 * "::ffff:1.2.3.4" it returns the IPv4 address. */
static bool read_ip(struct slice text, struct slice *ret_ip, uint8_t *ret_bytes,
                    bool *ret_is_ip6)
{
    char string[INET6_ADDRSTRLEN];
    size_t colon = slice_find_byte(text, ':');
    if (text.size > 0 && text.data[0] == '[')
        text = slice_sub(text, 1, slice_find_byte(text, ']') - 1);
    else if (colon != SIZE_MAX &&
             slice_find_byte(slice_from(text, colon + 1), ':') == SIZE_MAX)
        text = slice_sub(text, 0, colon);
    if (text.size > 7 && slice_equal_nocase(slice_sub(text, 0, 7), SLICE("::ffff:")) &&
        slice_find_byte(text, '.') != SIZE_MAX)
        text = slice_from(text, 7);
    if (text.size == 0 || text.size >= sizeof string)
        return false;
    memcpy(string, text.data, text.size);
    string[text.size] = '\0';
    *ret_ip = text;
    *ret_is_ip6 = slice_find_byte(text, ':') != SIZE_MAX;
    return inet_pton(*ret_is_ip6 ? AF_INET6 : AF_INET, string, ret_bytes) == 1;
}

/* Reads the client's address from the header lines of `id`, which form one list whose last
 * element is the nearest hop. Returns the last address that is not trusted, or else the
 * first; empty if there is none. *ret_item is the last element that a trusted proxy wrote.
 */
static struct slice read_forwarded_ip(const struct downstream *downstream,
                                      const struct http_message *message,
                                      enum http_header_id id, struct slice *ret_item)
{
    const struct cidr_set *trusted = downstream->peer->listener->config->trusted_proxies;
    struct slice ip = {NULL, 0};
    *ret_item = ip;
    for (size_t i = message->first[id] == 0 ? 0 : message->header_count; i-- > 0;) {
        struct slice list = message->headers[i].value;
        while (message->headers[i].id == id && list.size > 0) {
            uint8_t bytes[16];
            bool is_ip6;
            struct slice item = last_item(&list), text = item;
            *ret_item = item;
            if ((id == HTTP_HEADER_FORWARDED && !fields_pair(item, SLICE("for"), &text)) ||
                !read_ip(text, &text, bytes, &is_ip6))
                return ip;
            ip = text;
            if (!cidr_set_has(trusted, bytes, is_ip6))
                return ip;
        }
    }
    return ip;
}

static enum http_header_id address_header(const struct http_message *message)
{
    if (message_header(message, HTTP_HEADER_X_FORWARDED_FOR) != NULL)
        return HTTP_HEADER_X_FORWARDED_FOR;
    return message_header(message, HTTP_HEADER_FORWARDED) != NULL ? HTTP_HEADER_FORWARDED
                                                                  : HTTP_HEADER_X_REAL_IP;
}

struct slice header_rewrite_client_ip(const struct downstream *downstream,
                                      const struct http_message *message)
{
    struct slice ip = {NULL, 0}, item;
    if (header_rewrite_is_trusted(downstream))
        ip = read_forwarded_ip(downstream, message, address_header(message), &item);
    return ip.size > 0 ? ip : client_info_ip(downstream->peer);
}

/* A parameter of the element of Forwarded that describes the client's own request. */
static struct slice read_parameter(const struct downstream *downstream,
                                   const struct http_message *message, struct slice name)
{
    struct slice item, value;

    read_forwarded_ip(downstream, message, HTTP_HEADER_FORWARDED, &item);
    return fields_pair(item, name, &value) ? value : SLICE("");
}

struct slice header_rewrite_scheme(const struct downstream *downstream,
                                   const struct http_message *message)
{
    struct slice given = message_value(message, HTTP_HEADER_X_FORWARDED_PROTO);
    if ((given.size > 0 || message_header(message, HTTP_HEADER_FORWARDED) != NULL) &&
        header_rewrite_is_trusted(downstream)) {
        given = given.size > 0 ? fields_list_first(given)
                               : read_parameter(downstream, message, SLICE("proto"));
        /* Traefik sends ws and wss with a WebSocket handshake. */
        if (slice_equal_nocase(given, SLICE("https")) ||
            slice_equal_nocase(given, SLICE("wss")))
            return SLICE("https");
        if (slice_equal_nocase(given, SLICE("http")) ||
            slice_equal_nocase(given, SLICE("ws")))
            return SLICE("http");
    }
    return client_info_is_secure(downstream->peer) ? SLICE("https") : SLICE("http");
}

struct slice header_rewrite_host(const struct downstream *downstream,
                                 const struct http_message *message, bool is_trusted)
{
    struct uri_host parts;

    if (!is_trusted)
        return message->host;
    struct slice given =
        fields_list_first(message_value(message, HTTP_HEADER_X_FORWARDED_HOST));
    /* A proxy that writes X-Forwarded-For may pass on its client's Forwarded unchecked. */
    if (given.size == 0 && address_header(message) == HTTP_HEADER_FORWARDED)
        given = read_parameter(downstream, message, SLICE("host"));
    return uri_host_split(given, &parts) ? given : message->host;
}

bool header_rewrite_is_known_alias(struct slice name)
{
    char lower[32];
    if (name.size > sizeof lower)
        return false;
    for (size_t i = 0; i < name.size; i++)
        lower[i] = name.data[i] == '_' || name.data[i] == '.' ? '-' : name.data[i];
    return http_header_id_of(slice_of(lower, name.size)) != HTTP_HEADER_OTHER;
}

static bool is_forwarding(uint8_t id)
{
    switch (id) {
    case HTTP_HEADER_FORWARDED:
    case HTTP_HEADER_X_FORWARDED_FOR:
    case HTTP_HEADER_X_FORWARDED_HOST:
    case HTTP_HEADER_X_FORWARDED_PORT:
    case HTTP_HEADER_X_FORWARDED_PROTO:
        return true;
    default:
        return false;
    }
}

static bool writes_prefix(const struct exchange *exchange)
{
    return exchange->plan->options->rewrite != NULL &&
           exchange->plan->options->rewrite->stripped_prefix.size > 0 &&
           exchange->downstream->peer->listener->config->forwarded_x;
}

static bool goes_upstream(const struct http_header *header, bool is_trusted,
                          const struct exchange *exchange)
{
    if (header->id == HTTP_HEADER_TRAILER)
        return exchange->upstream_framing == HTTP_FRAMING_CHUNKED;
    if ((header->flags & HTTP_HEADER_HOP_BY_HOP) != 0)
        return false;
    switch (header->id) {
    case HTTP_HEADER_HOST:
    case HTTP_HEADER_CONTENT_LENGTH:
    case HTTP_HEADER_TRANSFER_ENCODING:
    case HTTP_HEADER_EXPECT:
    case HTTP_HEADER_X_REQUEST_ID:
    case HTTP_HEADER_GW_RELAY:      /* see peer_relay_in.h */
    case HTTP_HEADER_GW_TIMEOUT_MS: /* see deadline_header.h */
        return false;
    case HTTP_HEADER_X_FORWARDED_CLIENT_CERT:
        return exchange->is_relayed_in;
    case HTTP_HEADER_GRPC_TIMEOUT:
        return !exchange->is_grpc;
    case HTTP_HEADER_X_FORWARDED_PREFIX:
        return is_trusted && !writes_prefix(exchange);
    case HTTP_HEADER_X_REAL_IP:
        return is_trusted;
    case HTTP_HEADER_MAX_FORWARDS:
        return !exchange->has_forwards;
    case HTTP_HEADER_TRACEPARENT:
    case HTTP_HEADER_TRACESTATE:
        return exchange->trace == NULL; /* otherwise rewritten: see tracing.h */
    default:
        break;
    }
    if (exchange->is_relayed_in) /* the first gateway has already rewritten it */
        return true;
    if (is_forwarding(header->id))
        return false;
    if (header->id != HTTP_HEADER_OTHER)
        return true;
    /* PHP also reads '.' as '-'. That matters for the headers that an upstream trusts the
     * gateway to set, and they all begin with 'x'. */
    const bool is_unusual = (header->flags & HTTP_HEADER_UNDERSCORE) != 0 ||
                            ((header->name.data[0] | 0x20) == 'x' &&
                             slice_find_byte(header->name, '.') != SIZE_MAX);
    return !(is_unusual && header_rewrite_is_known_alias(header->name)) &&
           !(header_alias_matters(exchange) &&
             header_alias_is_dropped(exchange, header->name));
}

static bool is_changed(const struct header_change *changes, uint32_t count,
                       struct slice name)
{
    for (uint32_t i = 0; i < count; i++)
        if (!changes[i].add && slice_equal_nocase(changes[i].name, name))
            return true;
    return false;
}

/* Whether the gateway writes this header itself: the configuration does not set or remove
 * it. */
static bool is_ours(const struct plan *plan, struct slice name)
{
    return plan->policy->request_header_count == 0 ||
           !is_changed(plan->policy->request_headers, plan->policy->request_header_count,
                       name);
}

static void write_ours(struct h1_write *out, const struct plan *plan, struct slice name,
                       struct slice value)
{
    if (is_ours(plan, name))
        h1_write_header(out, name, value);
}

/* Writes a list header: the elements from a trusted proxy, then `ours`. If the proxy used
 * the other forwarding header, `reported` replaces its elements unless it is empty. */
static void write_list(struct h1_write *out, const struct plan *plan, struct slice name,
                       const struct http_message *message, bool keep, struct slice reported,
                       struct slice ours)
{
    const struct http_header *line = keep ? message_find(message, name, NULL) : NULL;
    if (!is_ours(plan, name))
        return;
    h1_write_bytes(out, name.data, name.size);
    h1_write_literal(out, ": ");
    if (keep && line == NULL && reported.size > 0) {
        h1_write_bytes(out, reported.data, reported.size);
        h1_write_literal(out, ", ");
    }
    for (; line != NULL; line = message_find(message, name, line)) {
        if (line->value.size == 0)
            continue;
        h1_write_bytes(out, line->value.data, line->value.size);
        h1_write_literal(out, ", ");
    }
    h1_write_bytes(out, ours.data, ours.size);
    h1_write_literal(out, "\r\n");
}

static void write_forwarded_x(struct h1_write *out, const struct plan *plan,
                              const struct downstream *downstream,
                              const struct http_message *message, bool is_trusted,
                              struct slice reported_ip)
{
    const struct slice scheme = header_rewrite_scheme(downstream, message);
    const struct slice host = header_rewrite_host(downstream, message, is_trusted);

    write_list(out, plan, SLICE("x-forwarded-for"), message, is_trusted, reported_ip,
               client_info_ip(downstream->peer));
    write_ours(out, plan, SLICE("x-forwarded-proto"), scheme);
    write_ours(out, plan, SLICE("x-forwarded-host"), host);
    if (is_ours(plan, SLICE("x-forwarded-port")))
        h1_write_header_u64(out, SLICE("x-forwarded-port"),
                            public_url_port(downstream, message, is_trusted, host, scheme));
}

#define ELEMENT_SIZE (PEER_IP_SIZE + 320)

/* Formats an element of Forwarded (RFC 7239 §4). An empty host or scheme is left out. So
 * is a host with ';' or '=', in which a parser that ignores quotes would find parameters.
 */
static struct slice print_element(char out[ELEMENT_SIZE], struct slice ip,
                                  struct slice host, struct slice scheme)
{
    int size =
        snprintf(out, ELEMENT_SIZE,
                 slice_find_byte(ip, ':') != SIZE_MAX ? "for=\"[%.*s]\"" : "for=%.*s",
                 SLICE_ARG(ip));

    if (host.size > 0 && host.size < 256 && slice_find_byte(host, ';') == SIZE_MAX &&
        slice_find_byte(host, '=') == SIZE_MAX)
        size += snprintf(out + size, ELEMENT_SIZE - (size_t)size, ";host=\"%.*s\"",
                         SLICE_ARG(host));
    if (scheme.size > 0)
        size += snprintf(out + size, ELEMENT_SIZE - (size_t)size, ";proto=%.*s",
                         SLICE_ARG(scheme));
    return slice_of(out, (size_t)size);
}

static void write_forwarded_rfc7239(struct h1_write *out, const struct plan *plan,
                                    const struct downstream *downstream,
                                    const struct http_message *message, bool is_trusted,
                                    struct slice reported_ip)
{
    char ours[ELEMENT_SIZE], first[ELEMENT_SIZE];
    const struct slice scheme = header_rewrite_scheme(downstream, message);
    struct slice reported = SLICE("");

    /* Applications take the host and the scheme from the first element. */
    if (reported_ip.size > 0)
        reported =
            print_element(first, reported_ip,
                          header_rewrite_host(downstream, message, is_trusted), scheme);
    write_list(
        out, plan, SLICE("forwarded"), message, is_trusted, reported,
        print_element(ours, client_info_ip(downstream->peer), message->host, scheme));
}

static void write_trace(struct h1_write *out, const struct plan *plan,
                        const struct trace *trace)
{
    char parent[TRACE_PARENT_SIZE];

    trace_context_write(&trace->context, parent);
    write_ours(out, plan, SLICE("traceparent"), slice_of(parent, sizeof parent));
    if (trace->state.size > 0)
        write_ours(out, plan, SLICE("tracestate"), trace->state);
}

void header_rewrite_request(struct h1_write *out, const struct exchange *exchange,
                            const struct http_message *message, struct slice target,
                            struct slice host, struct template_vars *vars)
{
    const struct plan *plan = exchange->plan;
    const struct downstream *downstream = exchange->downstream;
    const struct runtime_config_listener *config = downstream->peer->listener->config;
    struct arena *arena = (struct arena *)(uintptr_t)&exchange->arena;
    bool is_trusted = header_rewrite_is_trusted(downstream);
    struct slice via = downstream->type->protocol.size > 0 ? SLICE("2 quorumgate")
                       : message->minor == 0               ? SLICE("1.0 quorumgate")
                                                           : SLICE("1.1 quorumgate");

    h1_write_request_line(out, message->method_name, target, (struct slice){NULL, 0});
    h1_write_header(out, SLICE("host"), host);

    for (size_t i = 0; i < message->header_count; i++) {
        const struct http_header *header = &message->headers[i];
        if (!goes_upstream(header, is_trusted, exchange))
            continue;
        if (plan->policy->request_header_count > 0 &&
            is_changed(plan->policy->request_headers, plan->policy->request_header_count,
                       header->name))
            continue;
        h1_write_header(out, header->name, header->value);
    }
    struct slice reported_ip =
        slice_equal(vars->client_ip, client_info_ip(downstream->peer))
            ? (struct slice){NULL, 0}
            : vars->client_ip;
    if (config->forwarded_x)
        write_forwarded_x(out, plan, downstream, message, is_trusted, reported_ip);
    if (writes_prefix(exchange)) {
        const struct slice prefix = public_url_prefix(
            downstream, message, plan->options->rewrite->stripped_prefix, arena);
        out->failed |= prefix.data == NULL;
        write_ours(out, plan, SLICE("x-forwarded-prefix"), prefix);
    }
    if (config->forwarded_rfc7239)
        write_forwarded_rfc7239(out, plan, downstream, message, is_trusted, reported_ip);
    if (downstream->peer->client_cert != NULL && !exchange->is_relayed_in &&
        is_ours(plan, SLICE("x-forwarded-client-cert")))
        h1_write_header_checked(out, SLICE("x-forwarded-client-cert"),
                                downstream->peer->client_cert->header);
    /* RFC 9110 §7.6.3: appended to the received Via, with the request's protocol. */
    write_ours(out, plan, SLICE("via"), via);
    write_ours(out, plan, SLICE("x-request-id"), exchange->request_id);
    if (exchange->trace != NULL)
        write_trace(out, plan, exchange->trace);
    for (uint32_t i = 0; i < plan->policy->request_header_count; i++) {
        const struct header_change *change = &plan->policy->request_headers[i];
        if (change->value != NULL)
            h1_write_header_checked(out, change->name,
                                    template_expand(change->value, vars, arena));
    }
    if (exchange->has_forwards)
        h1_write_header_u64(out, SLICE("max-forwards"), exchange->forwards);
    if (exchange->expects)
        h1_write_literal(out, "expect: 100-continue\r\n");
    if (exchange->wants_trailers)
        h1_write_literal(out, "te: trailers\r\n");
    if (exchange->wants_trailers && exchange->upgrade.size > 0)
        h1_write_literal(out, "connection: te, upgrade\r\n");
    else if (exchange->wants_trailers)
        h1_write_literal(out, "connection: te\r\n");
    else if (exchange->upgrade.size > 0)
        h1_write_literal(out, "connection: upgrade\r\n");
    if (exchange->upgrade.size > 0)
        h1_write_header(out, SLICE("upgrade"), exchange->upgrade);
    if (exchange->upstream_framing == HTTP_FRAMING_CHUNKED)
        h1_write_literal(out, "transfer-encoding: chunked\r\n");
    else if (exchange->upstream_framing == HTTP_FRAMING_LENGTH || message->has_length)
        h1_write_header_u64(out, SLICE("content-length"), message->content_length);
    h1_write_end(out);
}

static bool response_is_changed(const struct exchange *exchange, struct slice name)
{
    for (uint32_t i = 0; i < exchange->change_count; i++)
        if (!exchange->changes[i].add &&
            slice_equal_nocase(exchange->changes[i].name, name))
            return true;
    return false;
}

void header_rewrite_add_own(struct h1_write *out, const struct exchange *exchange,
                            struct slice name, struct slice value)
{
    if (exchange->change_count == 0 || !response_is_changed(exchange, name))
        h1_write_header(out, name, value);
}

bool header_rewrite_is_changed(const struct exchange *exchange, struct slice name,
                               bool is_request)
{
    if (!is_request)
        return response_is_changed(exchange, name);
    return is_changed(exchange->plan->policy->request_headers,
                      exchange->plan->policy->request_header_count, name);
}

/* Whether a response header is forwarded. `Trailer` is forwarded only if trailers are. */
static bool goes_downstream(const struct http_header *header,
                            const struct exchange *exchange)
{
    if (header->id == HTTP_HEADER_TRAILER)
        return exchange->client_chunked && trailers_reach_client(exchange);
    return (header->flags & HTTP_HEADER_HOP_BY_HOP) == 0 &&
           header->id != HTTP_HEADER_CONTENT_LENGTH &&
           header->id != HTTP_HEADER_TRANSFER_ENCODING &&
           header->id != HTTP_HEADER_GW_RELAY && header->id != HTTP_HEADER_X_REQUEST_ID;
}

static void write_framing(struct h1_write *out, const struct exchange *exchange,
                          const struct http_message *message)
{
    if (!exchange->hides_length && (message->framing == HTTP_FRAMING_LENGTH ||
                                    (message->has_length && message->status != 204)))
        h1_write_header_u64(out, SLICE("content-length"), message->content_length);
    else if (exchange->client_chunked)
        h1_write_literal(out, "transfer-encoding: chunked\r\n");
    else if (message->framing == HTTP_FRAMING_NONE && message->status != 204 &&
             message->status != 304 && exchange->method != HTTP_METHOD_HEAD &&
             exchange->downstream->type->protocol.size == 0)
        h1_write_literal(out, "content-length: 0\r\n"); /* not needed in HTTP/2 */
}

static void write_changed(struct h1_write *out, const struct exchange *exchange,
                          const struct http_message *message)
{
    for (size_t i = 0; i < message->header_count; i++) {
        const struct http_header *header = &message->headers[i];
        if (!goes_downstream(header, exchange))
            continue;
        if (exchange->change_count > 0 && response_is_changed(exchange, header->name))
            continue;
        if (exchange->location != NULL && location_write(out, exchange, header))
            continue;
        h1_write_header(out, header->name, header->value);
    }
    for (uint32_t i = 0; i < exchange->change_count; i++) {
        const struct exchange_change *change = &exchange->changes[i];
        if (change->value.data != NULL)
            h1_write_header_checked(out, change->name, change->value);
    }
}

void header_rewrite_switch(struct h1_write *out, const struct exchange *exchange,
                           const struct http_message *message)
{
    h1_write_status_line(out, message->status, message->reason);
    write_changed(out, exchange, message);
    affinity_write(out, exchange);
    header_rewrite_add_own(out, exchange, SLICE("x-request-id"), exchange->request_id);
    h1_write_literal(out, "connection: upgrade\r\n");
    h1_write_header(out, SLICE("upgrade"), message_value(message, HTTP_HEADER_UPGRADE));
    h1_write_end(out);
}

/* The headers of a gRPC Trailers-Only response are the application's trailing metadata, so
 * its own X-Request-Id is kept. */
static struct slice response_request_id(const struct exchange *exchange,
                                        const struct http_message *message)
{
    if (exchange->is_grpc && message_header(message, HTTP_HEADER_X_REQUEST_ID) != NULL &&
        message_find(message, SLICE("grpc-status"), NULL) != NULL)
        return message_value(message, HTTP_HEADER_X_REQUEST_ID);
    return exchange->request_id;
}

void header_rewrite_response(struct h1_write *out, struct exchange *exchange,
                             const struct http_message *message)
{
    struct worker *worker = exchange->worker;
    h1_write_status_line(out, message->status, message->reason);
    write_changed(out, exchange, message);
    affinity_write(out, exchange);
    if (filter_chain_has(exchange, FILTER_HOOKS_RESPONSE))
        filter_chain_write_headers(exchange, out, message);
    write_framing(out, exchange, message);
    if (message_header(message, HTTP_HEADER_DATE) == NULL)
        header_rewrite_add_own(out, exchange, SLICE("date"),
                               http_date_at(&worker->date, worker_wall_ms(worker)));
    header_rewrite_add_own(out, exchange, SLICE("x-request-id"),
                           response_request_id(exchange, message));
    if (exchange_decide_close(exchange))
        h1_write_literal(out, "connection: close\r\n");
    else if (exchange->minor == 0)
        h1_write_literal(out, "connection: keep-alive\r\n");
    h1_write_end(out);
}

void header_rewrite_interim(struct h1_write *out, const struct exchange *exchange,
                            const struct http_message *message)
{
    h1_write_status_line(out, message->status, message->reason);
    for (size_t i = 0; i < message->header_count; i++)
        if (goes_downstream(&message->headers[i], exchange))
            h1_write_header(out, message->headers[i].name, message->headers[i].value);
    h1_write_end(out);
}
