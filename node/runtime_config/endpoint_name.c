/* Derives the server's name from the endpoint's address or its `Service.dns` entry. */
#include "node/runtime_config/endpoint_name.h"

#include "model/formats/endpoint_address.h"

#include <stdio.h>

/* "_http._tcp.example.com" names a service of "example.com" (RFC 2782). */
static struct slice strip_service_labels(struct slice name)
{
    struct slice rest = name, service, protocol;

    return slice_next(&rest, '.', &service) && slice_starts_with(service, SLICE("_")) &&
                   slice_next(&rest, '.', &protocol) &&
                   slice_starts_with(protocol, SLICE("_")) && rest.size > 0
               ? rest
               : name;
}

struct slice endpoint_name_of_server(const struct target_endpoint *endpoint)
{
    struct slice name =
        endpoint->dns.size > 0 ? strip_service_labels(endpoint->dns) : endpoint->host;

    if (endpoint_address_is_unix(name))
        return SLICE("localhost");
    if (slice_ends_with(name, SLICE(".")))
        name.size--;
    return name;
}

struct slice endpoint_name_authority(const struct target_endpoint *endpoint, uint16_t port,
                                     char out[ENDPOINT_NAME_AUTHORITY_SIZE])
{
    const struct slice name = endpoint_name_of_server(endpoint);

    if (endpoint_address_is_unix(endpoint->host))
        snprintf(out, ENDPOINT_NAME_AUTHORITY_SIZE, "%.*s", SLICE_ARG(name));
    else
        snprintf(out, ENDPOINT_NAME_AUTHORITY_SIZE,
                 slice_find_byte(name, ':') == SIZE_MAX ? "%.*s:%u" : "[%.*s]:%u",
                 SLICE_ARG(name), (unsigned)port);
    return slice_from_string(out);
}
