/* Routes a connection of a Listener with mode tls-passthrough. The SNI name is read from
 * the ClientHello, and then all bytes are forwarded unchanged (exchange_begin_raw). A
 * rejected client gets a TLS alert if it speaks TLS. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_TLS_PASSTHROUGH_H
#define GW_NODE_PROXY_DOWNSTREAM_TLS_PASSTHROUGH_H

#include "node/proxy/downstream/client.h"

/* The most bytes that are buffered until the name is known, even if the Listener's
 * headerBytes allows more. With one more read, they still fit into a block. */
#define TLS_PASSTHROUGH_BYTES_MAX ((size_t)64 << 10)

/* Processes more bytes in state CLIENT_HELLO. Once the name is known, the state is
 * CLIENT_EXCHANGE and the bytes wait in `carry`. Otherwise it waits, or ends the
 * connection. */
void tls_passthrough_take(struct client *client, struct slice data);

#endif
