/* A node of format 6 accepts an IPv6 address in brackets only with a port. */
#include "model/formats/url_format.h"

#include "model/formats/units.h"

bool url_format_is_portless_ip6(struct slice authority)
{
    struct cidr address;

    return slice_starts_with(authority, SLICE("[")) &&
           slice_ends_with(authority, SLICE("]")) &&
           cidr_parse(slice_sub(authority, 1, authority.size - 2), &address) &&
           address.is_v6;
}

uint64_t url_format(const void *value)
{
    const struct slice url = *(const struct slice *)value;
    const struct slice rest = slice_from(url, slice_find_byte(url, '/'));
    const size_t end = slice_find_byte(rest, ']');

    if (end == SIZE_MAX || slice_starts_with(slice_from(rest, end), SLICE("]:")))
        return 0;
    return url_format_is_portless_ip6(slice_from(slice_sub(rest, 0, end + 1), 2)) ? 7 : 0;
}
