/* The TLS contexts of Services, kept between compiles.
 *
 * Services with equal TLS settings share one OpenSSL context, and with it one trust store.
 * The server name does not count as a setting. The same threads as tls_contexts.h. */
#ifndef GW_NODE_CONTROL_PUBLISH_TLS_UPSTREAMS_H
#define GW_NODE_CONTROL_PUBLISH_TLS_UPSTREAMS_H

#include "net/tls/tls_upstream.h"
#include "node/control/publish/tls_certificates.h"

/* Starts as zeros, except for `certificates`. */
struct tls_upstreams {
    struct tls_certificates *certificates; /* borrowed */
    uint64_t version; /* changes when an unchanged Service may need another context */
    /* private */
    struct table by_settings;
    size_t name_count; /* of server names, over all contexts */
    uint64_t round;
    uint64_t followed_version, certificates_version; /* when the last compile began */
};

void tls_upstreams_deinit(struct tls_upstreams *upstreams);
/* Begins a compile, after tls_certificates_follow(). Frees unused contexts, and finds those
 * that must be built again. */
void tls_upstreams_follow(struct tls_upstreams *upstreams, bool checks_all);
/* Returns a reference, to the same object for as long as nothing changes. Settings that
 * cannot be loaded give a failed context. NULL: out of memory. */
struct tls_upstream *tls_upstreams_get(struct tls_upstreams *upstreams,
                                       const struct catalog *catalog, struct slice name,
                                       const struct service_spec *service);
/* Whether a context or a Certificate changed during the last compile, so that the unchanged
 * Services that share it need another compile. Does no I/O. */
bool tls_upstreams_needs_compile(const struct tls_upstreams *upstreams);
bool tls_upstreams_has_files(const struct tls_upstreams *upstreams);
/* Whether a CA file has changed. Calls stat() on each. */
bool tls_upstreams_is_stale(const struct tls_upstreams *upstreams);

#endif
