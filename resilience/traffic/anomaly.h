/* Traffic anomaly detection for a route and its clients. Pure; the caller owns the state.
 *
 * It takes a sample every five seconds (a step). For each signal it keeps an exponentially
 * weighted mean and deviation over about ten minutes, and reports an anomaly after three
 * consecutive steps far outside them. Outliers have little weight, so an attack does not
 * become the baseline at once, but a lasting change eventually does.
 *
 * A client is compared with its own history in the same way, but only for increases, and
 * only in steps in which it sends many requests. Without a history, its rate is compared
 * with the usual rate of the route's busiest client. An anomaly of the whole route is not
 * attributed to it. Its rate is taken relative to the rise of the other clients, so a
 * shared rise is an event for the route only.
 *
 * Counts are transformed by square root, shares by arcsine and times by logarithm, so that
 * random variation does not depend on the volume. */
#ifndef GW_RESILIENCE_TRAFFIC_ANOMALY_H
#define GW_RESILIENCE_TRAFFIC_ANOMALY_H

#include <stdbool.h>
#include <stdint.h>

#define ANOMALY_STEP_MS 5000u

/* X(name, word) */
#define ANOMALY_SIGNALS(X)                                          \
    X(RATE, "rate")       /* requests; a drop counts too */         \
    X(ERRORS, "errors")   /* the share of 5xx responses */          \
    X(DENIALS, "denials") /* of 401 and 403: guessed credentials */ \
    X(LATENCY, "latency") /* mean response time */                  \
    X(CLIENT, "client")   /* the share of the busiest client */

enum anomaly_signal {
#define X(name, word) ANOMALY_##name,
    ANOMALY_SIGNALS(X)
#undef X
        ANOMALY_SIGNAL_COUNT
};

/* The traffic of one step. */
struct anomaly_sample {
    uint64_t requests, errors, denials;
    uint64_t latency_us; /* the sum over all requests */
    uint64_t client;     /* requests of the busiest client, at least */
};

struct anomaly_usual {
    double mean, spread; /* on the signal's transformed scale */
    uint32_t steps;      /* that it is based on */
    uint8_t astray;      /* consecutive outliers */
    uint8_t calm;        /* consecutive normal steps since it was reported */
    bool is_told;
};

/* Of a route, or of a client on it. All zero at first. */
struct anomaly_watch {
    struct anomaly_usual usual[ANOMALY_SIGNAL_COUNT];
    struct anomaly_usual busiest; /* for a route: the rate of its busiest client */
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

/* A detected anomaly and its evidence. */
struct anomaly_finding {
    enum anomaly_signal signal;
    double value, usual; /* requests/s, shares of 1, or ms */
    double score;        /* in multiples of the usual deviation; negative for a drop */
};

/* Adds a sample. Nothing is reported in the first `warm_up` steps. Returns the number of
 * new anomalies, at most ANOMALY_SIGNAL_COUNT. */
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
/* Call after all clients' steps, with the request count of the busiest one. */
void anomaly_note_busiest(struct anomaly_watch *route, uint64_t requests, uint32_t warm_up);
/* Traffic has moved between regions, so client rates are learnt again during a warm-up.
 * Call it for a route and all of its clients together. */
void anomaly_route_moved(struct anomaly_watch *route);
void anomaly_client_moved(struct anomaly_watch *client);
/* Whether the client's rate was reported as an anomaly and is still an outlier. */
bool anomaly_is_flooding(const struct anomaly_watch *client);
const char *anomaly_signal_name(enum anomaly_signal signal);

#endif
