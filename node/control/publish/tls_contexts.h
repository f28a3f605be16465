/* Builds the TLS contexts for a compile (node/runtime_config/runtime_config.h), from
 * certificates whose keys are decrypted here or read from node files.
 *
 * Unchanged contexts are shared with the previous compile, so a change of a route
 * rebuilds none. If a file or key becomes unreadable while the configuration is
 * unchanged, the previous context stays in use and the problem is logged, so that the
 * listener keeps serving. A Certificate without usable content is left out of its
 * Listeners, and every compile retries it. A Listener fails only if it has no usable
 * Certificate, or if its own settings, such as clientCa, cannot be loaded.
 *
 * One compile at a time uses it, on the thread pool. Between compiles, the loop may
 * use it. */
#ifndef GW_NODE_CONTROL_PUBLISH_TLS_CONTEXTS_H
#define GW_NODE_CONTROL_PUBLISH_TLS_CONTEXTS_H

#include "node/control/publish/tls_upstreams.h"
#include "node/runtime_config/runtime_config.h"

/* The most problems that are kept for one Listener. The log has all of them. */
#define TLS_PROBLEMS_MAX 64u

/* A Certificate of a working Listener that could not be read. */
struct tls_problem {
    char listener[RESOURCE_NAME_MAX + 1], certificate[RESOURCE_NAME_MAX + 1];
    char why[256];
    bool is_left_out; /* false: its previous content is served */
};

struct tls_contexts {
    struct compile_tls hooks;
    struct tls_server *relay_serve; /* owned references: see relay_peers.h; NULL: none */
    struct tls_upstream *relay_dial;
    /* private */
    struct tls_certificates certificates;
    struct tls_upstreams upstreams;
    struct table listeners; /* by name */
    uint64_t round;         /* counts compiles */
    bool is_following;      /* this compile has called a hook */
    atomic_bool checks_all;
    char keys_name[64];
    uint64_t keys_version;
};

void tls_contexts_init(struct tls_contexts *maker);
void tls_contexts_deinit(struct tls_contexts *maker);
/* Call it before a compile, with the current keys. */
void tls_contexts_begin(struct tls_contexts *maker, const struct secret_keys *keys);
/* Copies up to `max` problems of the last compile, those of left-out Certificates first.
 * Returns their number. */
size_t tls_contexts_problems(const struct tls_contexts *maker,
                             struct tls_problem *ret_problems, size_t max);
/* Loads a Listener as a compile does, after tls_contexts_begin(). Fails if the Listener
 * would fail, or would leave out a Certificate whose name is not a key of `tolerated`. */
enum result tls_contexts_check_listener(struct tls_contexts *maker,
                                        const struct catalog *catalog,
                                        const struct resource *listener,
                                        const struct table *tolerated, struct error *err);
/* Makes the next compile check every file and retry what has failed. Any thread. */
void tls_contexts_check_all(struct tls_contexts *maker);
/* Sets the clock correction for internal certificates. A change makes them due. */
void tls_contexts_correct_clock(struct tls_contexts *maker, int64_t correction_ms);
/* Returns whether a file has changed, an internal certificate is due for renewal, or the
 * last compile left Services with an outdated context. Calls stat() on each file, so it
 * runs on the pool. */
bool tls_contexts_is_stale(struct tls_contexts *maker);
/* Returns whether tls_contexts_is_stale() has anything to check. Does no I/O. */
bool tls_contexts_may_be_stale(const struct tls_contexts *maker);

#endif
