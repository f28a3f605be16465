/* The name by which an endpoint is known to its server. Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_ENDPOINT_NAME_H
#define GW_NODE_RUNTIME_CONFIG_ENDPOINT_NAME_H

#include "node/runtime_config/runtime_config.h"

#define ENDPOINT_NAME_AUTHORITY_SIZE 264

/* Returns the configured name, for TLS and for the Host header of requests that the gateway
 * makes itself. It is never a result of DNS (RFC 9525 §6.1.1), has no trailing dot, and is
 * "localhost" for a UNIX socket. Borrowed from `endpoint`. */
struct slice endpoint_name_of_server(const struct target_endpoint *endpoint);
/* Writes that name and `port` as the value of a Host header. A UNIX socket has no port. */
struct slice endpoint_name_authority(const struct target_endpoint *endpoint, uint16_t port,
                                     char out[ENDPOINT_NAME_AUTHORITY_SIZE]);

#endif
