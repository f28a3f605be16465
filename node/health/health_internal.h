/* The state that the health thread's modules share. Only that thread accesses it, unless a
 * comment says otherwise. */
#ifndef GW_NODE_HEALTH_HEALTH_INTERNAL_H
#define GW_NODE_HEALTH_HEALTH_INTERNAL_H

#include "base/table.h"
#include "net/socket/loop.h"
#include "node/health/check.h"
#include "node/health/health.h"
#include "node/health/shared_check.h"
#include "node/observe/metrics.h"
#include "raft/fsm/node_record.h"
#include "resilience/breaker/arbiter.h"
#include "resilience/breaker/observer.h"

#include <pthread.h>

struct order;
struct quotas;
struct scheduler;

struct health_node {
    uint64_t id;
    char region[64];
    bool is_witness;
    uint64_t seen_ms; /* when any frame last arrived; 0: never */
};

/* A call to the Raft member. It returns through the mailbox. */
struct health_call {
    struct member_request member; /* must be first: the struct is freed through it */
    enum {
        CALL_TELL,
        CALL_ASK,
        CALL_PROPOSE,
        CALL_STANDING, /* from here on: quotas.c */
        CALL_CONFIRM,
        CALL_GRANTS,
        CALL_FLOOR_REQUESTS,
        CALL_DEAL,
        CALL_REPORT, /* from here on: usage.c, as struct usage_call */
        CALL_CHECKPOINT,
        CALL_TOKENS
    } type;
    uint64_t term;
    uint64_t asked_ms;                  /* CLOCK_BOOTTIME */
    struct member_forwarded *forwarded; /* owned; awaits a response; NULL: a local call */
};

struct health {
    struct health_options options;
    uv_loop_t uv;
    uv_thread_t thread;
    struct loop loop;
    struct mailbox mailbox;
    uv_timer_t tick;
    uv_check_t turn_end;
    uv_poll_t alarm; /* the health state's wake-up descriptor */
    uint64_t eager_until_ms;
    bool is_due, is_stale, is_closing; /* stale: the store has unread changes */
    struct order *last; /* the stop message, allocated before the thread starts */
    struct rng rng;

    pthread_mutex_t member_lock; /* guards the next two, which the control thread sets */
    struct member *member;
    uint64_t life;

    struct runtime_config *runtime; /* owned reference; NULL: none has arrived */
    struct observer *observer;      /* NULL without a runtime config, and on a witness */
    char region[64];
    bool is_witness;

    /* cluster_view.c */
    struct health_node nodes[NODES_LIMIT];
    size_t node_count;
    uint64_t view_at_ms; /* when the member last reported which nodes it heard from */
    uint64_t leader, term;
    bool is_leading, has_format;
    uint64_t format; /* the cluster's stored format */
    uint64_t log_ms, log_at_ms;
    struct table records; /* struct known_record by key, owned */
    uint64_t verdicts;    /* index of the entry that last changed one, as read */
    uint64_t seen_index;  /* the same for options.seen_key */
    bool has_verdicts;

    /* leader.c */
    struct arbiter *arbiter;
    uint64_t led_term; /* the term that the arbiter knows; 0: none */
    struct wheel_timer arbiter_timer;

    /* report.c */
    unsigned calls_out;
    uint64_t again_ms;     /* when to resend all votes; 0: not needed */
    uint64_t greeted_term; /* the last term whose leader was due a first report */

    /* observer_io.c */
    struct list_link probing;
    struct shared_checks probe_checks;
    struct buffer news_text;
    struct news *news; /* owned */
    size_t news_count, news_capacity;

    struct scheduler *scheduler;
    struct quotas *quotas; /* NULL: this node has no workers to count with */
    uint64_t checks, checks_failed, checks_late, checks_skipped; /* periodic checks */
    uint64_t figures_ms;
    struct {
        size_t count;                 /* of Services and endpoints */
        uint64_t services, endpoints; /* sums of the hashes of their names */
    } configured;
    uint64_t figures_names; /* sum of the hashes of keys with a series; 0: too many */
};

struct observer_time health_time(const struct health *health);
/* Schedules a turn at the end of this loop iteration. */
static inline void health_soon(struct health *health)
{
    health->is_due = true;
}
/* Posts the call, or frees it if there is no member. */
bool health_call_post(struct health *health, struct health_call *call);

/* cluster_view.c */
void cluster_view_open(struct health *health);
void cluster_view_close(struct health *health);
/* Reads what changed in the store. With `is_all`, passes on every record again. */
void cluster_view_read(struct health *health, bool is_all);
void cluster_view_read_nodes(struct health *health);
/* Records the log time that the leader reported. */
void cluster_view_log_time(struct health *health, uint64_t log_ms, uint64_t at_ms);
bool cluster_view_is_live(const struct health *health, const struct health_node *node);
/* The configured Service, by its name or an endpoint's key; NULL: there is none. */
const struct target_service *cluster_view_service(const struct health *health,
                                                  struct slice name);
/* Whether this node is one of those in its region that check `name`. */
bool cluster_view_is_prober(const struct health *health, struct slice name,
                            uint32_t probers);

/* observer_io.c */
extern const struct observer_hooks observer_io_hooks; /* `owner` is not set */
void observer_io_look(struct health *health); /* passes request outcomes to the observer */
void observer_io_probes(struct health *health); /* passes probe outcomes to the observer */

/* scheduler.c */
bool scheduler_open(struct health *health);
void scheduler_close(struct health *health);
/* The runtime config has changed. */
void scheduler_follow(struct health *health);
/* The nodes, their liveness or the stored format may have changed. */
void scheduler_follow_nodes(struct health *health);
/* The number of distinct checks, including those that other nodes run. */
size_t scheduler_check_count(const struct health *health);

/* report.c */
/* Takes `forwarded`. */
void report_respond(struct health *health, struct member_forwarded *forwarded,
                    struct slice reply);
void report_turn(struct health *health);
void report_returned(struct health *health, struct health_call *call);
void report_heard(struct health *health, struct member_forwarded *forwarded);
/* Asks one node to re-examine `key`. */
void report_ask(struct health *health, uint64_t node, struct slice key);

struct figure { /* the series of one key; zeroed at first */
    struct metric_cell *state, *ejections;
    uint64_t names; /* `figures_names` when an endpoint's cells were looked up */
    bool is_out;
};

/* metrics.c: publishes a breaker's state (NULL: it was removed) and, once a second, the
 * counters. */
void health_metrics_state(struct health *health, struct slice key,
                          const struct breaker *breaker, struct figure *figure);
void health_metrics_tick(struct health *health, uint64_t now_ms);
/* A Service has changed. Either version may be NULL. */
void health_metrics_service(struct health *health, const struct target_service *before,
                            const struct target_service *after);
/* If the runtime config has other Services or endpoints, hides all state series; the
 * records must then be passed on again. True: call health_metrics_calm afterwards, for the
 * keys without a record. */
bool health_metrics_forget(struct health *health);
void health_metrics_calm(struct health *health);

/* quotas.c */
bool quotas_open(struct health *health);
void quotas_close(struct health *health);
/* The record, the members or the configuration may have changed. */
void quotas_read(struct health *health, struct txn *txn);
void quotas_turn(struct health *health);
void quotas_heard(struct health *health, struct member_forwarded *forwarded);
void quotas_returned(struct health *health, struct health_call *call);

/* leader.c */
bool leader_open(struct health *health);
void leader_close(struct health *health);
void leader_turn(struct health *health);
void leader_returned(struct health *health, struct health_call *call);

#endif
