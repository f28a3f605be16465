/* The TLS of a configuration: what compiling asks for
 * (node/runtime_config/runtime_config.h), made of certificates whose keys are unsealed here
 * or read from the node's own files.
 *
 * What did not change since the compile before is shared with it, so a change of a route
 * makes no context anew. Where a file or a key cannot be read any more though nothing was
 * configured otherwise, what was made before goes on being used, with a warning: a listener
 * that serves is worth more than one that is right.
 *
 * One compile at a time, on the pool; the rest on the loop, while there is none. */
#ifndef GW_NODE_CONTROL_PUBLISH_TLS_CONTEXTS_H
#define GW_NODE_CONTROL_PUBLISH_TLS_CONTEXTS_H

#include "node/runtime_config/runtime_config.h"
#include "pki/secret.h"

#define TLS_CONTEXTS_FILE_MAX (1u << 20)

struct tls_made;

struct tls_maker {
    struct compile_tls hooks;
    struct secret_keys keys; /* of the next compile */
    struct tls_made *made;   /* owned */
    size_t count, capacity;
    struct tls_server *relay_serve; /* owned references: see relay_peers.h; NULL: none */
    struct tls_upstream *relay_dial;
    int64_t correction_ms; /* the cluster's time minus this node's; 0 if they are close */
    uint64_t round;        /* compiles */
    char keys_name[64];
};

void tls_maker_init(struct tls_maker *maker);
void tls_maker_deinit(struct tls_maker *maker);
/* Before a compile: keys may have changed. Lets go of what the last one did not use. */
void tls_maker_begin(struct tls_maker *maker, const struct secret_keys *keys);
/* Sets the clock correction for internal certificates. A change makes them due. */
void tls_maker_correct_clock(struct tls_maker *maker, int64_t correction_ms);
/* Returns whether a file has changed or an internal certificate is due for renewal. Calls
 * stat() on each file, so it runs on the pool. */
bool tls_maker_is_stale(const struct tls_maker *maker);
/* Returns whether tls_maker_is_stale() has anything to check. Does no I/O. */
bool tls_maker_may_be_stale(const struct tls_maker *maker);

#endif
