/* The `address` of a Service's endpoint: "host:port" or "unix:/PATH". */
#ifndef GW_MODEL_FORMATS_ENDPOINT_ADDRESS_H
#define GW_MODEL_FORMATS_ENDPOINT_ADDRESS_H

#include "base/slice.h"

#include <stdint.h>

#define ENDPOINT_ADDRESS_UNIX_EXPECTED \
    "unix:/PATH with at most 107 bytes of printable ASCII, without spaces or '@'"

/* Whether it has the prefix of a UNIX socket; the path may still be invalid. */
bool endpoint_address_is_unix(struct slice text);
/* For a UNIX socket the host is the whole text, and the port is 0. */
bool endpoint_address_parse(struct slice text, struct slice *ret_host, uint16_t *ret_port);
bool endpoint_address_is_valid(struct slice text);
/* The stored format that the address needs. `value` points to a struct slice. */
uint64_t endpoint_address_format(const void *value);

#endif
