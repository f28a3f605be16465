/* The rooms behind the admin API's addresses. Each function takes one request
 * and ends it, now or later. Control thread. */
#ifndef GW_NODE_CONTROL_API_ADMIN_H
#define GW_NODE_CONTROL_API_ADMIN_H

#include "node/control/core/request.h"
#include "node/steer/headroom.h"

struct emit;
struct wire;

/* Finds the address's handler and runs it where it belongs. */
void admin_route(struct request *request);

/* Of an answer that goes on and on: whether who asked would be let in now. */
bool admin_still_admits(const struct control *control, const struct http_call *call);

/* apply.c */
void apply_post(struct request *request);
/* Logs what was answered and is not logged yet. */
void applied_tell(struct control *control);
void apply_put(struct request *request);
void apply_patch(struct request *request);
void apply_delete(struct request *request);
/* As if `body`, which stays, had been posted, made for the configuration of `revision`:
 * where what it touches has changed since, or if `is_exact` anything, `again` runs, a
 * moment later. At the leader only. */
void apply_at_revision(struct request *request, struct slice body, uint64_t revision,
                       bool is_exact, request_fn again);

/* rollback.c, history.c */
void rollback_post(struct request *request);
void rollback_fail_too_large(struct request *request);
void history_list(struct request *request);

/* resources.c */
void resources_list(struct request *request);
void resources_get(struct request *request);

/* cluster.c */
void cluster_status(struct request *request);
void cluster_members(struct request *request);
void cluster_leader(struct request *request);
void cluster_ready(struct request *request);
void cluster_version(struct request *request);

/* membership.c */
void membership_transfer(struct request *request);
void membership_remove(struct request *request);
void membership_role(struct request *request);

/* join_tokens.c */
void tokens_create(struct request *request);
void tokens_list(struct request *request);
void tokens_revoke(struct request *request);

/* certs.c */
void certs_list(struct request *request);
void certs_rotate(struct request *request);

/* upgrade.c */
void upgrade_status(struct request *request);
void upgrade_finalize(struct request *request);
/* Whether the stored format has reached `format`, which `what` needs; false: refused. */
bool upgrade_allows(struct request *request, uint64_t format, const char *what);
/* Whether the leader's version knows this stored format, even before it is finalized. */
bool upgrade_leader_knows(const struct control *control, uint64_t format);

/* keys.c */
void keys_export(struct request *request);
void keys_status(struct request *request);
void keys_rotate(struct request *request);

/* backup.c */
void backup_get(struct request *request);

/* regions_api.c */
void regions_list(struct request *request);
void regions_explain(struct request *request);
void regions_drain(struct request *request);
void regions_evacuate(struct request *request);
void regions_restore(struct request *request);

/* breaker_list.c, breaker_explain.c, breaker_override.c */
void breakers_list(struct request *request);
void breakers_get(struct request *request);
void breakers_trip(struct request *request);
void breakers_close(struct request *request);
void breakers_reset(struct request *request);
void health_list(struct request *request);
void health_set(struct request *request);

/* bans_api.c */
void bans_list(struct request *request);
void bans_add(struct request *request);
void bans_remove(struct request *request);

/* limits.c */
void limits_list(struct request *request);
/* Another node asks for this one's parts ('P'). */
void limits_asked(struct control *control, struct member_forwarded *forwarded);
/* jwks_api.c */
void jwks_list(struct request *request);
void jwks_refresh(struct request *request);

/* doctor.c */
void doctor_get(struct request *request);
void traffic_get(struct request *request);
void traffic_metrics(struct request *request);

/* drills_api.c */
void drills_list(struct request *request);
void drills_get(struct request *request);
void drills_run(struct request *request);
void drills_abort(struct request *request);

/* log_levels.c */
void log_levels_get(struct request *request);
void log_levels_set(struct request *request);

/* openapi.c */
void openapi_get(struct request *request);

/* explain.c */
void explain_post(struct request *request);
void explain_request(struct request *request);

/* members.c: how all nodes are, as this one sees it. */
struct member_line {
    const struct node_entry *node; /* may be NULL: not in the records (yet) */
    uint64_t id;
    const char *role, *state;
    bool is_reachable;
    bool is_available; /* reachable, and able to vote and to store entries */
    enum member_problem problem;
    bool has_status; /* the three below are known */
    uint64_t served, visible;
    uint64_t lag;     /* log entries behind the furthest */
    uint64_t seen_ms; /* ago */
    bool was_seen;
    bool is_voter;
    bool is_halted, is_low; /* its disk; as its status said last */
    bool is_quarantined;    /* the same */
    uint64_t resolver;      /* enum resolver_word */
    bool has_digest;        /* of its state at `visible` */
    uint64_t digest;
    struct headroom_word load;         /* as it said last */
    uint64_t answered, failed, probes; /* since it started */
    unsigned hears_count;
    uint64_t hears[MEMBER_PEERS]; /* ids of others that it reaches */
};
struct member_list {
    struct member_line lines[MEMBER_PEERS];
    size_t count;
    unsigned voters, have, reachable;
    const char *health;
};
void members_gather(const struct control *control, struct member_list *ret_list);
/* Ids of the peers that this node reaches; returns how many. */
unsigned members_heard(const struct control *control, uint64_t ids[MEMBER_PEERS]);
/* The value that a peer's status has under `key`, or the leader's; false: none. */
bool members_say(const struct control *control, uint64_t id, struct slice key,
                 struct wire *ret_wire);
bool members_leader_says(const struct control *control, struct slice key,
                         struct wire *ret_wire);
void members_emit(struct emit *emit, const struct member_list *list);
/* Metrics about the members, brought up to date. */
void members_gauges(struct control *control);
/* What fills gw_raft_apply_duration_seconds. */
struct member_stopwatch members_stopwatch(struct control *control);

#endif
