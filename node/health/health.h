/* The health thread: it reads what came of calls, votes, judges while its node leads,
 * probes, and says on the board what workers let through.
 *
 * A loop of its own that waits for nobody: not for control, the leader, the disk or an
 * endpoint. Control tells it what the member tells, by the thread-safe calls below, none of
 * which waits either. All that decides is in verdict/; here are its eyes and hands:
 *
 *   cluster_view.c    what is replicated: records of breakers, members; who leads; log time
 *   observer_io.c    the board, and probes
 *   scheduler.c   regular checks
 *   check.c    one check; dns_query.c what it says
 *   report.c     votes to the leader
 *   leader.c     the judge's proposals
 *   quotas.c   owners of strict rate limits
 *   usage.c    usage of rate limits and quotas across nodes
 *   metrics.c  metrics */
#ifndef GW_NODE_HEALTH_HEALTH_H
#define GW_NODE_HEALTH_HEALTH_H

#include "node/runtime_config/runtime_config.h"
#include "raft/member/member.h"

struct health;

struct health_options {
    uint64_t node;                     /* this one's id */
    struct health_state *health_state; /* borrowed, as env; both outlive it */
    struct env *env;
    struct metrics *metrics; /* borrowed */
    const char *data_dir;    /* borrowed; NULL: usage is not saved at a stop */
    struct shared_counters
        *shared_counters; /* of the workers, borrowed; NULL: nobody shares a rate */
    /* What DNS told other regions, as node/control/discovery/dns_remote.h has it, and
     * the key of the record that changes with any of that. NULL: they have what this node
     * has. */
    enum result (*seen)(struct env *env, const struct target_service *service,
                        const struct slice *regions, size_t region_count,
                        struct slice address, uint32_t *ret_count, bool *ret_has);
    struct slice seen_key;
};

/* Starts the thread. */
enum result health_open(const struct health_options *options, struct health **ret_health,
                        struct error *err);
/* Ends it; the member must be closed, and everybody be let through again. NULL is fine. */
void health_close(struct health *health);

/* Thread-safe, as all below. From its return on no other member is called; NULL: none.
 * `life` as in member_options. */
void health_member_set(struct health *health, struct member *member, uint64_t life);
/* Copies what it needs. */
void health_view(struct health *health, const struct member_view *view);
/* More is visible in the env. */
void health_visible(struct health *health);
/* Takes one reference. */
void health_snapshot(struct health *health, struct runtime_config *runtime);
/* Takes it: a payload that begins with MESSAGE_FIRST_BYTE, of this member's life. */
void health_forwarded(struct health *health, struct member_forwarded *forwarded);

#endif
