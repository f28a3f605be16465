/* Simulated Services, faults of their upstreams, and the cluster's verdicts about them.
 *
 * Each machine runs the product's observer, and the leader runs the product's arbiter;
 * actions go through the log into the real state machine. Upstreams, requests and health
 * checks are simulated. The simulator knows their true state, so it can detect a wrong
 * verdict.
 *
 *   health.c         a machine: follows records, reports, probes, decides, proposes
 *   upstreams.c      reachability, requests and probes in flight
 *   regions.c        which regions take traffic
 *   way.c            a region's egress path
 *   routes.c         two routes of one Service
 *   served.c         a healthy upstream is served within a bound after faults end
 *   health_checks.c  invariants of every change of a verdict */
#ifndef GW_TESTS_SIM_HEALTH_H
#define GW_TESTS_SIM_HEALTH_H

#include "resilience/breaker/arbiter.h"
#include "resilience/breaker/observer.h"
#include "resilience/traffic/reachability.h"
#include "tests/sim/sim.h"

#define HEALTH_SERVICES  SCHEDULE_SERVICES
#define HEALTH_ENDPOINTS 2 /* per Service */
/* A region's egress path, only in runs with HEALTH_SERVICES Services
 * (resilience/breaker/egress_breaker.h). */
#define HEALTH_WAY     (HEALTH_SERVICES * (1 + HEALTH_ENDPOINTS))
#define HEALTH_NAMES   (HEALTH_WAY + 1)
#define HEALTH_REGIONS 3
#define HEALTH_KEYS    (HEALTH_NAMES * HEALTH_REGIONS)
#define HEALTH_TURN_US 100000
#define HEALTH_POISON  666 /* a client whose requests fail during FAULT_POISON */
#define HEALTH_ROUTES  2   /* clients above HEALTH_POISON use the second, and fail too */
#define HEALTH_LATE_US                                                \
    15000000 /* evidence is fresh for 10 s, and then an entry is made \
              */

/* A name as a machine sees it: number 0 is a Service, the next ones its endpoints. */
struct health_tag {
    struct observer_decision word;
    struct observer_probe probe; /* number 0: none wanted, or in flight */
    uint64_t asked_ms;
    unsigned failed, succeeded; /* checks in a row */
};

/* The kinds of proposal that health_reply completes. */
enum health_proposal {
    PROPOSED_ACTS = 1,
    PROPOSED_FORCE,
    PROPOSED_SERVICE,
    PROPOSED_REGIONS,
    PROPOSED_ORDER,
    PROPOSED_LIE
};

/* A machine's health state, from one boot to the next. */
struct health_node {
    struct sim_node *node;
    struct observer *observer;
    struct arbiter *arbiter; /* while it leads */
    uint64_t arbiter_term;
    struct health_tag tags[HEALTH_NAMES];
    struct health_tag route_tags[HEALTH_ROUTES];
    int way_at; /* the Service offering the egress probe; -1: none */
    struct breaker_rules way_rules;
    bool exists[HEALTH_SERVICES];
    uint64_t revision, changed;       /* as last followed */
    uint64_t known[HEALTH_KEYS];      /* modRevision of each record; 0: none */
    bool are_cut[HEALTH_SERVICES];    /* by the broken egress path */
    bool is_configuring, is_forcing;  /* an operator command is pending */
    unsigned vain;                    /* its consecutive rejected actions */
    bool is_moving;                   /* likewise one about regions */
    struct reachability reachability; /* its view while it leads */
    uint64_t reachability_term;
    uint64_t turns;
};

/* The true state, which no machine sees. */
struct upstreams {
    uint64_t versions[HEALTH_SERVICES]; /* of their specs, as the operator wants them */
    bool are_gone[HEALTH_SERVICES];     /* the operator wants them deleted */
    bool is_force_wanted;
    uint64_t force_amount;
    bool is_order_wanted; /* of a region */
    uint64_t order_amount;
    unsigned rates[HEALTH_SERVICES][SCHEDULE_SLOTS + 1];     /* requests per second */
    uint64_t failed_us[HEALTH_SERVICES][SCHEDULE_SLOTS + 1]; /* the upstream's fault */
    uint64_t lied_us[SCHEDULE_SLOTS + 1];
    uint64_t turned_us[SCHEDULE_SLOTS + 1]; /* a machine's last turn */

    /* The last request from a region, admitted or not. */
    uint64_t called_us[HEALTH_SERVICES][HEALTH_REGIONS];

    /* served.c: no request may be refused after both. */
    uint64_t served_due_us[HEALTH_SERVICES], unsettled_us;
    uint64_t endpoints_due_us[HEALTH_SERVICES]; /* nor may an endpoint be out */

    struct health_key {
        struct breaker seen;      /* state CLOSED and index 0: no record */
        uint64_t flight_until_us; /* of a leased probe */
        const struct sim_node *flight_node;
        uint64_t flight_life; /* its node's epoch */
        /* The reported results of leased probes since it became half-open. */
        uint64_t told_epoch, probes_passed, probes_failed;
        int failed_slot; /* the last probe failure since a success; 0: none */
        uint64_t failed_us;
        bool is_confirmed; /* another's failed too */
        uint64_t opened_us;
        uint64_t good_us[SCHEDULE_SLOTS + 1]; /* each node's last good request or probe */
        /* Failed requests in the current state, and in the previous one. */
        unsigned failures[SCHEDULE_SLOTS + 1], failures_before[SCHEDULE_SLOTS + 1];
        uint64_t learnt_ms[SCHEDULE_SLOTS + 1]; /* log time when each node knew of it */
        uint64_t periods, period_us; /* with a success, and when the next may end */
    } keys[HEALTH_KEYS];
    /* As last applied. */
    unsigned members[HEALTH_REGIONS];
    struct regions regions;
    uint64_t applied; /* index */
};

/* Of this run, see health_choose_rules(). */
extern struct breaker_rules health_rules;
void health_choose_rules(uint64_t seed);
/* "s0", "s0/e1:1". */
struct slice health_name(int name);
int health_name_of(struct slice name); /* -1: none of them */
/* The number of names in this run. */
int health_names(const struct sim *sim);
int health_region(const struct sim *sim, int slot);
struct slice health_region_name(int region);
struct slice health_key(int key, char out[VERDICT_KEY_MAX]);
static inline int health_service(int name)
{
    return name / (1 + HEALTH_ENDPOINTS);
}

/* health.c */
void health_boot(struct sim_node *node);
void health_crash(struct sim_node *node);
void health_turn(struct sim_node *node);
void health_told(struct sim_node *node, int from, struct slice message);
void health_reply(struct sim_node *node, uint64_t what, const struct replica_reply *reply);
struct observer_time health_time(const struct sim_node *node);
void health_propose(struct health_node *health, enum health_proposal what,
                    const struct buffer *command);

/* way.c: the hooks of the egress key, its probe by a health check, and its invariants. */
void way_configure(struct health_node *health);
bool way_hook(void *owner, struct observer_service *ret_path);
uint64_t way_asked(const struct health_node *health);
/* Another Service to probe the path with; -1: none. */
int way_choose(struct health_node *health);
/* Takes the observer's decision about a Service. */
void way_said(struct health_node *health, int name, const struct observer_decision *word);
/* Checks a verdict that opens, on the egress path or on a Service behind it. */
void way_check_vote(struct sim *sim, int region, const struct node_vote *vote);
void way_check_other(struct sim *sim, int number, const struct breaker *after);

/* regions.c: the leader's turn, and the effect of an entry. */
void regions_turn(struct health_node *health);
void regions_applied(struct sim *sim, struct txn *txn, uint64_t index,
                     const struct command_header *header, struct slice body);

/* routes.c */
/* NULL: `name` is not a route's. */
struct health_tag *routes_tag(struct health_node *health, struct slice name);
bool routes_admit(struct health_node *health, int service, uint64_t client);
/* Records a request on its route, and adds the route to the endpoint's `news`. */
void routes_hear(struct health_node *health, int service, struct observer_outcomes *news);
/* Ends the trials that no request took. */
void routes_turn(struct health_node *health);

/* served.c */
/* A fault begins, or goes on. */
void served_fault(struct sim *sim, const struct fault *fault);
void served_turn(struct health_node *health);
void served_refused(struct health_node *health, int service);

/* upstreams.c */
/* Whether checks fail too, and not only requests. */
bool upstreams_refuses_connections(const struct fault *fault);
void upstreams_begin(struct sim *sim);
void upstreams_fault(struct sim *sim, const struct fault *fault);
void upstreams_fault_end(struct sim *sim, const struct fault *fault);
/* Every node sends requests to every Service, so that breakers can close. */
void upstreams_heal(struct sim *sim);
bool upstreams_lies(const struct sim *sim, int slot);
/* Without checks, only a node that has a request asks for a probe. */
bool upstreams_has_checks(const struct sim *sim, int service);
/* Simulates 100 ms of requests and checks. */
void upstreams_call(struct health_node *health);
/* Completes a probe. `event` identifies it and holds the result. */
void upstreams_answer(struct sim_node *node, const struct sim_event *event);

/* health_checks.c: the outcome of a request, and of a leased probe as its holder reports
 * it. */
void health_outcome(struct sim *sim, int key, int slot, bool is_good);
void health_probed(struct sim_node *node, const struct message_item *item);
/* After an entry was applied somewhere for the first time. */
void health_applied(struct sim_node *node, struct txn *txn, uint64_t index,
                    const struct command_header *header, struct slice body);
/* After all faults have ended: every breaker is closed, and nothing is due soon. */
bool health_is_settled(struct sim *sim, bool is_loud);

#endif
