/* Compiles the visible catalog into a runtime config, and publishes it to the workers.
 * Control thread only; the compile runs on the thread pool. */
#ifndef GW_NODE_CONTROL_PUBLISH_PUBLISH_H
#define GW_NODE_CONTROL_PUBLISH_PUBLISH_H

#include "node/control/core/control_internal.h"
#include "node/control/publish/file_cache.h"
#include "node/control/publish/listeners.h"
#include "node/control/publish/relay_peers.h"
#include "node/control/publish/tls_contexts.h"

struct publish {
    struct runtime_config *current; /* the published one; NULL before the first */
    uint64_t failures;              /* failed compiles */
    char failure[256];  /* the error of the last compile; empty after a success */
    struct mailbox bin; /* receives runtime configs that are no longer used */
    bool has_bin;
    bool serves_last; /* another process or control plane serves until the start is over */

    /* The compile job, with its input and its result. */
    struct job job;
    struct catalog_version *compiling; /* NULL: no compile is running */
    struct compile_options options;
    struct tls_contexts *maker; /* `own_maker`, or borrowed: see tls_handover.h */
    struct tls_contexts own_maker;
    struct file_cache files;
    char region[64], zone[64];
    struct relay_peers relays;
    struct runtime_config *fresh;
    struct error err;
    bool has_wanted; /* another compile must follow */

    /* The job that checks whether the files that a compile read have changed. */
    struct job look;
    bool is_looking, is_stale;
    bool is_look_due; /* it starts when the running compile ends */

    /* The pause between two compiles. */
    uint64_t began_us, rest_until_us;
    uv_timer_t rest;
    bool is_resting;
    uint64_t skipped; /* revisions that a newer one replaced before their compile */

    /* The DNS results and key sets that the last compile used. */
    struct discovered *discovered; /* owned; may be NULL */
    uint64_t discovered_version, discovered_revision;
    uint64_t jwks_fetch_version;
    uint64_t followed_revision; /* the revision whose names are being resolved */
    bool has_followed;

    /* The Certificates of `current` that could not be read. */
    struct tls_problem tls_problems[TLS_PROBLEMS_MAX];
    size_t tls_problem_count;

    uint64_t worker_served[CONTROL_WORKERS_MAX];
    bool worker_has[CONTROL_WORKERS_MAX];
    struct listener_entry *listeners; /* owned; sorted by name */
    size_t listener_count;
    bool are_workers_new; /* every worker must get all its sockets again */
};

struct publish *publish_state(const struct control *control);
/* Compiles the visible catalog if it, or another input, is newer than what is published. */
void publish_start(struct control *control);
/* Compiles even if the catalog is unchanged, for example after a bind address changed. */
void publish_again(struct control *control);

#endif
