/* Applications build redirects from X-Forwarded-Proto, -Host, -Port and -Prefix, so all
 * four have to describe the same hop: the first one. */
#include "node/proxy/exchange/public_url.h"

#include "http/fields.h"
#include "http/uri.h"
#include "node/proxy/client_info/proxy_protocol.h"
#include "node/proxy/exchange/header_rewrite.h"

#include <arpa/inet.h>

static bool has_forwarding_header(const struct http_message *message)
{
    return message_header(message, HTTP_HEADER_X_FORWARDED_FOR) != NULL ||
           message_header(message, HTTP_HEADER_X_FORWARDED_PROTO) != NULL ||
           message_header(message, HTTP_HEADER_X_FORWARDED_HOST) != NULL ||
           message_header(message, HTTP_HEADER_FORWARDED) != NULL ||
           message_header(message, HTTP_HEADER_X_REAL_IP) != NULL;
}

uint16_t public_url_port(const struct downstream *downstream,
                         const struct http_message *message, bool is_trusted,
                         struct slice host, struct slice scheme)
{
    const struct client_info *peer = downstream->peer;
    uint16_t port = 0;

    if (is_trusted)
        port = uri_port_parse(
            fields_list_first(message_value(message, HTTP_HEADER_X_FORWARDED_PORT)));
    if (port == 0)
        port = uri_host_port(host);
    if (port != 0)
        return port;
    /* The PROXY protocol names the client's port, unless an HTTP proxy is in front of it.
     */
    if (peer->has_target && !(is_trusted && has_forwarding_header(message)))
        return peer->target_port;
    /* Not the Listener's port, which differs behind NAT or a published container port. */
    return uri_default_port(scheme);
}

static size_t append_prefix(char *out, size_t size, struct slice prefix)
{
    prefix = uri_without_final_slash(prefix);
    if (prefix.size == 0)
        return size;
    if (prefix.data[0] != '/')
        out[size++] = '/';
    memcpy(out + size, prefix.data, prefix.size);
    return size + prefix.size;
}

struct slice public_url_prefix(const struct downstream *downstream,
                               const struct http_message *message, struct slice own,
                               struct arena *arena)
{
    const struct http_header *first =
        header_rewrite_is_trusted(downstream)
            ? message_header(message, HTTP_HEADER_X_FORWARDED_PREFIX)
            : NULL;
    size_t capacity = own.size + 1, size = 0;

    for (const struct http_header *line = first; line != NULL;
         line = message_find(message, line->name, line))
        capacity += line->value.size + 1;
    char *out = arena_alloc(arena, capacity);
    if (out == NULL)
        return (struct slice){NULL, 0};
    /* Some proxies send a list, with one element for each hop. */
    for (const struct http_header *line = first; line != NULL;
         line = message_find(message, line->name, line)) {
        struct slice list = line->value, item;
        while (fields_list_next(&list, &item))
            size = append_prefix(out, size, item);
    }
    return slice_of(out, append_prefix(out, size, own));
}

const struct http_message *public_url_add_host(struct exchange *exchange,
                                               const struct http_message *message)
{
    struct http_message *copy = arena_alloc(&exchange->arena, sizeof *copy);
    struct proxy_protocol_header local;
    char ip[INET6_ADDRSTRLEN];
    bool is_ip6;

    if (copy == NULL ||
        !proxy_protocol_find_target(exchange->downstream->peer, &local, &is_ip6) ||
        inet_ntop(is_ip6 ? AF_INET6 : AF_INET, local.target, ip, sizeof ip) == NULL)
        return NULL;
    *copy = *message;
    copy->host = arena_printf(&exchange->arena, is_ip6 ? "[%s]:%u" : "%s:%u", ip,
                              (unsigned)local.target_port);
    return copy->host.data == NULL ? NULL : copy;
}
