/* A URL is mapped if it is an absolute path, or if its authority is the upstream's or the
 * client's. A relative reference such as "login" needs no mapping. */
#include "node/proxy/exchange/location.h"

#include "http/uri.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/exchange/public_url.h"

/* In the exchange's arena. The prefixes have no final slash. */
struct location_map {
    struct slice scheme, host, prefix;           /* as the client sees them */
    struct slice upstream_host, upstream_prefix; /* as the upstream sees them */
};

/* The parts of a header value, which follow each other. */
struct reference {
    struct slice lead;      /* "5; url=" of Refresh */
    struct slice scheme;    /* without ':'; may be empty */
    struct slice authority; /* data NULL: none */
    struct slice rest;      /* path, query and fragment */
};

bool location_prepare(struct exchange *exchange, const struct http_message *message,
                      struct slice upstream_host)
{
    const struct downstream *downstream = exchange->downstream;
    const struct plan *plan = exchange->plan;
    struct arena *arena = &exchange->arena;
    struct location_map *map = arena_alloc(arena, sizeof *map);

    if (map == NULL)
        return false;
    const bool is_trusted = header_rewrite_is_trusted(downstream);
    const struct slice scheme = header_rewrite_scheme(downstream, message);
    struct slice host = header_rewrite_host(downstream, message, is_trusted);
    const uint16_t port = public_url_port(downstream, message, is_trusted, host, scheme);
    /* A host without a port means the scheme's default, unless a proxy names the port. */
    if (is_trusted && message_header(message, HTTP_HEADER_X_FORWARDED_PORT) != NULL &&
        uri_host_port(host) == 0 && port != uri_default_port(scheme))
        host = arena_printf(arena, "%.*s:%u", SLICE_ARG(host), (unsigned)port);
    else
        host = arena_copy(arena, host);
    *map = (struct location_map){
        .scheme = scheme,
        .host = host,
        .prefix = public_url_prefix(downstream, message,
                                    plan->options->rewrite->matched_prefix, arena),
        .upstream_host = arena_copy(arena, upstream_host),
        .upstream_prefix = uri_without_final_slash(plan->options->rewrite->prefix),
    };
    exchange->location = map;
    return map->host.data != NULL && map->prefix.data != NULL &&
           map->upstream_host.data != NULL;
}

static size_t skip_any(struct slice text, size_t at, const char *bytes)
{
    while (at < text.size && strchr(bytes, text.data[at]) != NULL)
        at++;
    return at;
}

/* Refresh: 5; url='/path' (HTML Standard, "shared declarative refresh steps"). */
static size_t refresh_url_offset(struct slice value)
{
    size_t at = skip_any(value, skip_any(value, 0, "0123456789."), ";, \t");

    if (slice_equal_nocase(slice_sub(value, at, 3), SLICE("url")))
        at = skip_any(value, at + 3, "= \t");
    return skip_any(value, at, "'\"");
}

/* False: a relative reference, or a URL that is not HTTP. */
static bool split_reference(struct slice value, size_t start,
                            struct reference *ret_reference)
{
    struct slice url = slice_from(value, start);
    const size_t colon = slice_find_byte(url, ':');

    *ret_reference = (struct reference){.lead = slice_sub(value, 0, start)};
    if (colon != SIZE_MAX && uri_scheme_is_http(slice_sub(url, 0, colon))) {
        ret_reference->scheme = slice_sub(url, 0, colon);
        url = slice_from(url, colon + 1);
    }
    if (!slice_starts_with(url, SLICE("//"))) {
        ret_reference->rest = url;
        return ret_reference->scheme.size == 0 && slice_starts_with(url, SLICE("/"));
    }
    size_t end = 2;
    while (end < url.size && strchr("/?#'\"", url.data[end]) == NULL)
        end++;
    ret_reference->authority = slice_sub(url, 2, end - 2);
    ret_reference->rest = slice_from(url, end);
    return true;
}

static bool is_host(const struct uri_host *host, struct slice other, uint16_t default_port)
{
    struct uri_host parts;

    return uri_host_split(other, &parts) && uri_host_equal(host, &parts, default_port);
}

static bool has_name(const struct uri_host *host, struct slice other)
{
    struct uri_host parts;

    return uri_host_split(other, &parts) && slice_equal_nocase(host->host, parts.host);
}

/* An endpoint's address, or the request's host with the port that an endpoint listens on:
 * Apache and nginx put their own port into redirects. */
static bool is_endpoint(const struct exchange *exchange, const struct uri_host *host,
                        uint16_t default_port)
{
    const struct target_service *service =
        (exchange->relay_out_for != NULL ? exchange->relay_out_for : exchange->service)
            ->target;
    const uint16_t port = host->port != 0 ? host->port : default_port;
    const struct slice name =
        host->is_ipv6 ? slice_sub(host->host, 1, host->host.size - 2) : host->host;
    const bool has_request_name =
        host->port != 0 && has_name(host, exchange->location->upstream_host);

    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[i];
        if (endpoint->port == port &&
            (has_request_name || slice_equal_nocase(endpoint->host, name) ||
             slice_equal_nocase(endpoint->dns, name)))
            return true;
    }
    return false;
}

/* False: the URL belongs to another site. */
static bool map_origin(const struct exchange *exchange, struct reference *reference)
{
    const struct location_map *map = exchange->location;
    const struct slice scheme =
        reference->scheme.size > 0 ? reference->scheme : map->scheme;
    const uint16_t default_port = uri_default_port(scheme);
    struct uri_host host;

    if (!uri_host_split(reference->authority, &host))
        return false;
    if (is_host(&host, map->host, default_port)) {
        /* An application's redirect to HTTPS stays one, or the client would loop. */
        if (slice_equal_nocase(scheme, SLICE("https")))
            return true;
    } else if (!is_host(&host, map->upstream_host, default_port) &&
               !is_endpoint(exchange, &host, default_port)) {
        return false;
    }
    reference->scheme = map->scheme;
    reference->authority = map->host;
    return true;
}

static bool is_below(struct slice rest, struct slice prefix)
{
    return slice_starts_with(rest, prefix) &&
           (rest.size == prefix.size || strchr("/?#;'\"", rest.data[prefix.size]) != NULL);
}

static void write_slice(struct h1_write *out, struct slice text)
{
    h1_write_bytes(out, text.data, text.size);
}

bool location_write(struct h1_write *out, const struct exchange *exchange,
                    const struct http_header *header)
{
    const struct location_map *map = exchange->location;
    const bool is_refresh = slice_equal_nocase(header->name, SLICE("refresh"));
    struct reference reference;

    if (header->id != HTTP_HEADER_LOCATION && !is_refresh &&
        !slice_equal_nocase(header->name, SLICE("content-location")))
        return false;
    if (!split_reference(header->value, is_refresh ? refresh_url_offset(header->value) : 0,
                         &reference) ||
        (reference.authority.data != NULL && !map_origin(exchange, &reference)))
        return false;
    const bool maps_path = is_below(reference.rest, map->upstream_prefix);
    const struct slice prefix = maps_path ? map->prefix : SLICE("");
    const struct slice rest =
        slice_from(reference.rest, maps_path ? map->upstream_prefix.size : 0);

    write_slice(out, header->name);
    h1_write_literal(out, ": ");
    write_slice(out, reference.lead);
    const struct slice start = prefix.size > 0 ? prefix : rest;
    if (reference.authority.data != NULL) {
        write_slice(out, reference.scheme);
        write_slice(out, reference.scheme.size > 0 ? SLICE("://") : SLICE("//"));
        write_slice(out, reference.authority);
        /* Without the slash, a rest such as ";@x" would continue the authority. */
        if (start.size > 0 && start.data[0] != '/')
            h1_write_literal(out, "/");
    } else {
        /* The result must stay a path: a browser reads "//x" and "/\x" as a host. */
        if (!slice_starts_with(start, SLICE("/")))
            h1_write_literal(out, "/");
        else if (start.size > 1 && strchr("/\\\t", start.data[1]) != NULL)
            h1_write_literal(out, "/.");
    }
    write_slice(out, prefix);
    write_slice(out, rest);
    h1_write_literal(out, "\r\n");
    return true;
}
