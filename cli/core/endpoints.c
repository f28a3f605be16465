/* Validation of admin API endpoints. */
#include "cli/core/endpoints.h"

#include "model/formats/units.h"
#include "net/socket/address.h"

#define HTTPS  SLICE("https://")
#define SOCKET SLICE("unix:")

enum result endpoints_check_no_password(struct slice list, struct error *err)
{
    struct slice endpoint;

    while (slice_next(&list, ',', &endpoint))
        if (!slice_starts_with(slice_trim(endpoint), SOCKET) &&
            slice_find_byte(endpoint, '@') != SIZE_MAX)
            return error_set(err, GW_USAGE,
                             "invalid endpoint: a URL with credentials is not supported; "
                             "next: write https://HOST:PORT; credentials come from a "
                             "context or from GWCTL_TOKEN_FILE");
    return GW_OK;
}

/* Parses as admin_request_run() does. An empty host means this machine. */
static bool is_https_endpoint(struct slice endpoint)
{
    struct error ignored = ERROR_NONE;
    struct slice host;
    uint16_t port;

    if (!slice_starts_with(endpoint, HTTPS))
        return false;
    struct slice address = slice_from(endpoint, HTTPS.size);
    if (slice_ends_with(address, SLICE("/")))
        address.size--;
    if (address_split(address, &host, &port, &ignored) != GW_OK || port == 0)
        return false;
    if (slice_find_byte(host, ':') != SIZE_MAX) /* an IPv6 address may have a zone */
        host = slice_sub(host, 0, slice_find_byte(host, '%'));
    return host.size == 0 || host_is_valid(host, false);
}

enum result endpoints_check(struct slice list, bool allows_socket, struct error *err)
{
    struct slice endpoint;
    size_t count = 0;

    if (endpoints_check_no_password(list, err) != GW_OK)
        return err->code;
    while (list.size > 0 && slice_next(&list, ',', &endpoint)) {
        endpoint = slice_trim(endpoint);
        const bool is_socket =
            slice_starts_with(endpoint, SOCKET) && endpoint.size > SOCKET.size;
        if (is_socket ? !allows_socket : !is_https_endpoint(endpoint))
            return error_set(err, GW_USAGE,
                             "invalid endpoint '%.*s': expected https://HOST:PORT",
                             SLICE_ARG(endpoint));
        if (++count > ENDPOINTS_MAX)
            return error_set(err, GW_USAGE, "more than %d endpoints", ENDPOINTS_MAX);
    }
    return GW_OK;
}
