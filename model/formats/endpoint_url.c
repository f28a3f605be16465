/* Parses endpoint addresses that are written as URLs. */
#include "model/formats/endpoint_url.h"

#include "model/formats/units.h"
#include "model/formats/url_format.h"

#define HTTP  SLICE("http://")
#define HTTPS SLICE("https://")

static bool has_scheme(struct slice text, struct slice scheme)
{
    return slice_equal_nocase(slice_sub(text, 0, scheme.size), scheme);
}

/* What follows the scheme, without a trailing slash. Empty for another scheme. */
static struct slice after_scheme(struct slice text)
{
    struct slice rest = has_scheme(text, HTTP)    ? slice_from(text, HTTP.size)
                        : has_scheme(text, HTTPS) ? slice_from(text, HTTPS.size)
                                                  : SLICE("");

    rest.size -= slice_ends_with(rest, SLICE("/"));
    return rest;
}

static bool is_host(struct slice text)
{
    return slice_find_byte(text, ':') == SIZE_MAX ? host_is_valid(text, false)
                                                  : url_format_is_portless_ip6(text);
}

struct slice endpoint_url_convert(struct arena *arena, struct slice text)
{
    struct slice address = after_scheme(text), host;
    uint16_t port;

    if (is_host(address))
        address = arena_printf(arena, "%.*s:%d", SLICE_ARG(address),
                               has_scheme(text, HTTPS) ? 443 : 80);
    return host_port_parse(address, false, &host, &port) ? address : text;
}

bool endpoint_url_has_credentials(struct slice text)
{
    const size_t at = slice_find_byte(text, '@');
    const struct slice rest = after_scheme(text);

    /* A password may contain '/', but "http://host/@name" has none. */
    return at != SIZE_MAX && !slice_starts_with(text, SLICE("unix:")) &&
           (slice_find_byte(rest, '@') <= slice_find_byte(rest, '/') ||
            slice_find_byte(rest, ':') < slice_find_byte(rest, '/'));
}

const char *endpoint_url_hint(struct slice text)
{
    const struct slice rest = after_scheme(text);

    if (slice_starts_with(text, SLICE("unix:")))
        return NULL;
    if (endpoint_url_has_credentials(text))
        return "remove the credentials, and set an Authorization header on the Route";
    if (slice_find_byte(rest, '/') != SIZE_MAX || slice_find_byte(rest, '?') != SIZE_MAX)
        return "remove the path and query; a Route's rewrite.prefix adds a path";
    if (rest.size == 0 && slice_find(text, SLICE("://")) != SIZE_MAX)
        return "the scheme must be http or https; spec.protocol selects HTTP/2 for gRPC";
    return is_host(text) ? "add a port, such as :80" : NULL;
}

bool endpoint_url_is_http(struct slice text)
{
    return has_scheme(text, HTTP);
}

bool endpoint_url_is_https(struct slice text)
{
    return has_scheme(text, HTTPS);
}
