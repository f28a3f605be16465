/* Anomalies: what a route's traffic does that it did not do before.
 *
 * Every five seconds it is told what came; of each signal it keeps how it usually is and
 * how far it usually strays (exponentially weighted, some ten minutes), and says so when it
 * strays far more for three times in a row. What strays teaches little, so that an attack
 * does not become the custom at once; what stays so is the custom after a while.
 *
 * A client is held against his own past in the same way, but only in steps in which he
 * calls much, and only for more. While he has no past, his rate is held against what the
 * route's busiest client usually has. What the whole route suffers is not his.
 *
 * A client's rate is judged relative to the rise of the route's other clients, so a rise
 * that they share is an event for the route only.
 *
 * Counts are looked at by their square roots, shares by their angle, times by their
 * logarithm: then chance alone strays by the same, much or little as there is. Pure. */
#ifndef GW_RESILIENCE_TRAFFIC_ANOMALY_H
#define GW_RESILIENCE_TRAFFIC_ANOMALY_H

#include <stdbool.h>
#include <stdint.h>

#define ANOMALY_STEP_MS 5000u

/* X(name, word) */
#define ANOMALY_SIGNALS(X)                                          \
    X(RATE, "rate")       /* requests; also that they stay away */  \
    X(ERRORS, "errors")   /* the share of answers 5xx */            \
    X(DENIALS, "denials") /* of 401 and 403: guessed credentials */ \
    X(LATENCY, "latency") /* of answers, in the mean */             \
    X(CLIENT, "client")   /* the share of the client that asks most */

enum anomaly_signal {
#define X(name, word) ANOMALY_##name,
    ANOMALY_SIGNALS(X)
#undef X
        ANOMALY_SIGNAL_COUNT
};

/* What came within a step. */
struct anomaly_sample {
    uint64_t requests, errors, denials;
    uint64_t latency_us; /* of all together */
    uint64_t client;     /* requests of the busiest client, at least */
};

struct anomaly_usual {
    double mean, spread; /* in the signal's own measure */
    uint32_t steps;      /* that it rests on */
    uint8_t astray;      /* in a row */
    uint8_t calm;        /* likewise, since it was told */
    bool is_told;
};

/* Of a route, or of a client on it. All zero at first. */
struct anomaly_watch {
    struct anomaly_usual usual[ANOMALY_SIGNAL_COUNT];
    struct anomaly_usual busiest; /* a route's: the rate of whoever calls most */
    /* A client's, from the steps in which it sent requests at an ordinary rate. */
    double level; /* requests per step */
    uint32_t level_steps;
    uint8_t shared_steps; /* in a row, in which only a shared rise explained its rate */
};

/* A route's clients in one step. Starts as zeros. "Risen" clients are those whose rate
 * would be an anomaly if the others had not changed; "regulars" have a `level`. */
struct anomaly_crowd {
    uint64_t requests;            /* of the route; set by the caller */
    uint32_t regulars, newcomers; /* that sent requests */
    uint32_t risen_regulars, risen_newcomers;
    uint64_t risen_requests;
    double risen_level;               /* sum over the risen regulars */
    double regular_log, newcomer_log; /* sums of the logarithms of their rises */
};

/* What was found: the evidence. */
struct anomaly_finding {
    enum anomaly_signal signal;
    double value, usual; /* requests/s, shares of 1, or ms */
    double score;        /* how many times the usual straying; below 0: less */
};

/* Nothing is strange before `warm_up` steps. Returns how many are new, at most
 * ANOMALY_SIGNAL_COUNT. */
unsigned anomaly_step(struct anomaly_watch *watch, const struct anomaly_sample *sample,
                      uint32_t warm_up,
                      struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT]);
/* Adds a client to the crowd: after the route's step, and before any client's step. */
void anomaly_crowd_add(struct anomaly_crowd *crowd, const struct anomaly_watch *client,
                       const struct anomaly_watch *route,
                       const struct anomaly_sample *sample, uint32_t warm_up,
                       uint64_t least);
/* Like anomaly_step, for a client. No rate is an anomaly below `least` requests per step.
 */
unsigned anomaly_client_step(struct anomaly_watch *client,
                             const struct anomaly_watch *route,
                             const struct anomaly_crowd *crowd,
                             const struct anomaly_sample *sample, uint32_t warm_up,
                             uint64_t least,
                             struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT]);
/* After all its clients' steps: the most that one of them asked. */
void anomaly_note_busiest(struct anomaly_watch *route, uint64_t requests, uint32_t warm_up);
/* Traffic has moved between regions: clients' rates are learnt anew, for a warm-up. To be
 * said of a route and all of its clients together. */
void anomaly_route_moved(struct anomaly_watch *route);
void anomaly_client_moved(struct anomaly_watch *client);
/* His rate was found, now or earlier, and strays still. */
bool anomaly_is_flooding(const struct anomaly_watch *client);
const char *anomaly_signal_name(enum anomaly_signal signal);

#endif
