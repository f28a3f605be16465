/* URLs that only stored format 7 accepts. Any thread. */
#ifndef GW_MODEL_FORMATS_URL_FORMAT_H
#define GW_MODEL_FORMATS_URL_FORMAT_H

#include "base/slice.h"

/* True for an authority such as "[::1]": an IPv6 address in brackets, without a port. */
bool url_format_is_portless_ip6(struct slice authority);
/* The `value_format` of a URL field (model/schema/schema.h). */
uint64_t url_format(const void *value);

#endif
