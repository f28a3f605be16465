/* A series of probes to an upstream that gets no traffic: which probe comes next, and when
 * the upstream has passed.
 *
 * While a check fails, checks follow each other quickly and without backoff. While checks
 * pass but requests fail, or without checks, single trial requests decide. If no request
 * comes to be a trial, the check decides after all.
 *
 * The lease holder runs a series for the region, and a node runs one for what it has
 * decided alone. Pure; times are of the node's monotonic clock. */
#ifndef GW_RESILIENCE_BREAKER_PROBE_SERIES_H
#define GW_RESILIENCE_BREAKER_PROBE_SERIES_H

#include "resilience/breaker/breaker.h"
#include "resilience/breaker/observer.h"

#define SERIES_IDLE_MS  4000 /* this long without a trial, the upstream is idle */
#define SERIES_OFFER_MS 1000 /* the longest that a trial is offered to requests */

/* What a series depends on. */
struct series_context {
    const struct observer_service *config; /* borrowed */
    bool is_endpoint;                      /* its siblings serve meanwhile */
    bool is_wanted;                        /* requests for it arrive at this node */
    bool is_one_of_many; /* so many upstreams are probed that checks are spaced out */
    uint64_t now_ms;
};

struct series { /* all zero: none has begun */
    bool has_begun;
    enum breaker_cause cause;
    uint32_t successes;                    /* in a row */
    uint32_t failed_checks, failed_trials; /* in a row */
    uint64_t check_ms, trial_ms; /* the earliest time of the next check and trial */
    uint64_t active_ms;          /* SERIES_IDLE_MS count from here */
    uint64_t failing_ms;         /* since when this node knows of no successful trial */
    bool is_check_due;           /* before the next trial */
    bool has_passed_check;       /* the last check passed */
    bool has_passed;
    bool has_served;    /* it passed by series_takes_any_success() */
    bool has_abandoned; /* a trial took too long, and may still succeed */
    /* What this node knew of the failure is out of date, so it lets requests through until
     * one fails. */
    bool is_in_doubt;
};

struct series_probe {
    bool is_trial;       /* else a check */
    uint32_t offer_ms;   /* trial: how long a request may take it */
    uint32_t timeout_ms; /* the probe's timeout once it has started */
    uint32_t connect_ms; /* check: a shorter timeout for the connection; 0: none */
};

/* `trial_ms`: the earliest time of the first trial request. */
void series_begin(struct series *series, enum breaker_cause cause, uint64_t trial_ms,
                  const struct series_context *context);
/* Takes over what another node's series has found. */
void series_set_cause(struct series *series, enum breaker_cause cause,
                      const struct series_context *context);
/* Whether checks fail, so that a passed one ends the series. */
bool series_is_down(const struct series *series);
bool series_is_idle(const struct series *series, uint64_t now_ms);
/* Requests have arrived lately, so the series waits for a trial before it counts as idle.
 */
void series_expect_trial(struct series *series, uint64_t now_ms);
/* Whether the user has set no threshold, number of probes or open time. */
bool series_has_default_rules(const struct breaker_rules *rules);
/* By default a Service or a route refuses requests only while nearly all of them fail, so
 * one successful trial ends that. Waiting for several in a row would refuse requests for
 * minutes at an upstream that serves a fifth of them. */
bool series_ends_at_first_success(const struct series_context *context);
/* Whether that rule applies now, because only requests fail. Any successful request then
 * passes the series, and later errors do not undo that: only the trip rules do. */
bool series_takes_any_success(const struct series *series,
                              const struct series_context *context);
/* The longest time from the start of a probe to its end. */
uint32_t series_longest_ms(const struct series_context *context);

/* Call it while no probe is in flight. Returns false if none is due. */
bool series_next(struct series *series, const struct series_context *context,
                 struct series_probe *ret_probe);
void series_checked(struct series *series, enum observer_outcome outcome,
                    const struct series_context *context);
/* OBSERVER_UNREACHABLE: the trial's connection failed. */
void series_tried(struct series *series, enum observer_outcome outcome,
                  const struct series_context *context);
/* The trial has no result in time. The request goes on, but the next probe may begin. */
void series_abandon(struct series *series, const struct series_context *context);
/* The outcomes of all requests since the last call, trials included. */
void series_count(struct series *series, uint32_t good, uint32_t bad, bool is_unreachable,
                  const struct series_context *context);

#endif
