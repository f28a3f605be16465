/* The health thread. It reads request outcomes, votes on breakers, runs the arbiter while
 * this node leads, probes upstreams, and publishes in the health state which requests
 * workers admit.
 *
 * It has its own event loop, and never waits for the control thread, the leader, the disk
 * or an endpoint. The control thread passes on the Raft member's events through the
 * thread-safe, non-blocking functions below. The decision logic is in resilience/, and this
 * folder does its I/O:
 *
 *   cluster_view.c  replicated state: breaker records, members, leader, log time
 *   observer_io.c   the health state and probes
 *   scheduler.c     periodic health checks
 *   check_queue.c   the pace of those that are due
 *   check.c         one health check, with grpc_health.c and tcp_check.c
 *   report.c        votes to the leader
 *   leader.c        the arbiter's proposals
 *   quotas.c        owners of strict rate limits
 *   usage.c         usage of rate limits and quotas across nodes
 *   metrics.c       metrics */
#ifndef GW_NODE_HEALTH_HEALTH_H
#define GW_NODE_HEALTH_HEALTH_H

#include "node/runtime_config/runtime_config.h"
#include "raft/member/member.h"

struct health;

struct health_options {
    uint64_t node;                     /* this node's ID */
    struct health_state *health_state; /* borrowed, like `env`; both outlive the thread */
    struct env *env;
    struct metrics *metrics; /* borrowed */
    const char *data_dir;    /* borrowed; NULL: usage is not saved at a stop */
    struct shared_counters *shared_counters; /* borrowed; NULL: no shared rate limits */
    /* Looks up the addresses that DNS returned in other regions
     * (node/control/discovery/dns_remote.h). `seen_key` is the key of a record that changes
     * whenever they do. NULL: other regions have the same addresses as this node. */
    enum result (*seen)(struct env *env, const struct target_service *service,
                        const struct slice *regions, size_t region_count,
                        struct slice address, uint32_t *ret_count, bool *ret_has);
    struct slice seen_key;
};

/* Starts the thread. */
enum result health_open(const struct health_options *options, struct health **ret_health,
                        struct error *err);
/* Stops the thread. The member must be closed first. All upstreams admit requests again.
 * Accepts NULL. */
void health_close(struct health *health);

/* Thread-safe, like all functions below. Once it returns, the previous member is no longer
 * called. `member` may be NULL. For `life`, see member_options. */
void health_member_set(struct health *health, struct member *member, uint64_t life);
/* Copies what it needs. */
void health_view(struct health *health, const struct member_view *view);
/* Reports that new entries are visible in the store. */
void health_visible(struct health *health);
/* Takes one reference. */
void health_set_runtime_config(struct health *health, struct runtime_config *runtime);
/* Takes `forwarded`: a payload that begins with MESSAGE_FIRST_BYTE, received by the current
 * member instance. */
void health_forwarded(struct health *health, struct member_forwarded *forwarded);

#endif
