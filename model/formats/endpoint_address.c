/* "unix:80" is port 80 of the host "unix", so a socket's path must be absolute. */
#include "model/formats/endpoint_address.h"

#include "model/formats/units.h"

#define UNIX_SCHEME_SIZE (sizeof "unix:" - 1)
#define UNIX_PATH_SIZE   107 /* sun_path without its NUL */
#define UNIX_FORMAT      7

bool endpoint_address_is_unix(struct slice text)
{
    return slice_starts_with(text, SLICE("unix:/"));
}

bool endpoint_address_parse(struct slice text, struct slice *ret_host, uint16_t *ret_port)
{
    if (!endpoint_address_is_unix(text))
        return host_port_parse(text, false, ret_host, ret_port);
    if (text.size > UNIX_SCHEME_SIZE + UNIX_PATH_SIZE || slice_ends_with(text, SLICE("/")))
        return false;
    /* The address is part of a breaker's key, in which '@' precedes the region. */
    for (size_t i = 0; i < text.size; i++) {
        const unsigned char c = (unsigned char)text.data[i];
        if (c <= ' ' || c >= 0x7f || c == '@')
            return false;
    }
    *ret_host = text;
    *ret_port = 0;
    return true;
}

bool endpoint_address_is_valid(struct slice text)
{
    struct slice host;
    uint16_t port;

    return endpoint_address_parse(text, &host, &port);
}

uint64_t endpoint_address_format(const void *value)
{
    return endpoint_address_is_unix(*(const struct slice *)value) ? UNIX_FORMAT : 0;
}
