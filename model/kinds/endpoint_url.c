#include "model/kinds/endpoint_url.h"

#include "model/formats/units.h"
#include "model/formats/url_format.h"
#include "model/review/review.h"
#include "model/schema/schema_internal.h"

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

void endpoint_url_check(struct decode *decode, const struct service_spec *service,
                        const struct value *spec)
{
    const struct value *list = value_get(spec, "endpoints");
    const struct value *item = list != NULL ? list->first : NULL;
    const size_t outside = decode_path_push(decode, ".", SLICE("endpoints"));

    for (size_t i = 0; item != NULL && i < service->endpoints.count;
         item = item->next, i++) {
        const struct slice address = value_text(item, "address");
        const bool is_http = has_scheme(address, HTTP);
        const size_t before = decode_path_index(decode, i);
        service->endpoints.items[i].is_http_url = is_http;
        /* Adding `tls: {}` here would replace the CA and client certificate of the
         * Cluster's defaults. */
        if (has_scheme(address, HTTPS) && service->tls == NULL)
            decode_error(
                decode, item, "address", "contradiction",
                "an https:// address needs TLS: add 'tls: {}' to the Service's spec");
        else if (is_http && service->tls != NULL)
            decode_error(decode, item, "address", "contradiction",
                         "an http:// address contradicts spec.tls, which applies to every "
                         "endpoint: write https://, or remove tls");
        decode_path_pop(decode, before);
    }
    decode_path_pop(decode, outside);
}

void review_endpoint_urls(struct review *review)
{
    if (review->resource->kind != KIND_SERVICE)
        return;
    const struct service_spec *service = review->resource->service;
    for (size_t i = 0; i < service->endpoints.count; i++)
        if (service->endpoints.items[i].is_http_url &&
            catalog_settings(review->catalog)->defaults.service.tls != NULL)
            review_error(
                review, review_text(review, "spec.endpoints[%zu].address", i),
                "contradiction",
                "write host:port to use TLS, or move tls from the defaults to the "
                "Services that need it",
                "an http:// address contradicts the Cluster's defaults.service.tls");
}
