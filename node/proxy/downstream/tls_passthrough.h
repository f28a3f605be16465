/* Which way a connection of a Listener with mode tls-passthrough goes: its first bytes are
 * read for the name it asks for, and then relayed as they came, with all that follows
 * (exchange_begin_raw). Who is refused is told so by an alert, where TLS is spoken. The
 * worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_TLS_PASSTHROUGH_H
#define GW_NODE_PROXY_DOWNSTREAM_TLS_PASSTHROUGH_H

#include "node/proxy/downstream/client.h"

/* Held until the name is known, whatever the Listener's headerBytes allow: with a read
 * behind it, it fits into a block. */
#define TLS_PASSTHROUGH_BYTES_MAX ((size_t)64 << 10)

/* More bytes of a connection in CLIENT_HELLO. Once the name is there the state is
 * CLIENT_EXCHANGE and what came waits in the carry; or the connection ends. */
void tls_passthrough_take(struct client *client, struct slice data);

#endif
