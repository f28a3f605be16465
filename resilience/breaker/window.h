/* The recent outcomes of one node's requests to an endpoint, a route or a Service.
 *
 * A ring of tenths of the rule's window, so an outcome is forgotten within a tenth of its
 * time. Clients that failed are counted in eight slots [Misra, Gries 1982]: who has a large
 * part of the failures is always among them, whatever their number, for some 500 bytes an
 * endpoint. What the slots lost is given to the largest client again, so that one who sends
 * nothing but failures is never taken for several. The price: an outage that one client
 * sees most of is agreed on a little later.
 *
 * Pure; the time is that of any clock the caller sticks to. */
#ifndef GW_RESILIENCE_BREAKER_WINDOW_H
#define GW_RESILIENCE_BREAKER_WINDOW_H

#include "resilience/breaker/rules.h"

#define WINDOW_PARTS   10
#define WINDOW_CLIENTS 8
#define WINDOW_STEADY                                                   \
    20 /* successes in a row after which earlier failures are unrelated \
        */

struct window_client {
    uint64_t client; /* 0: the slot is free */
    uint32_t failures[WINDOW_PARTS];
};

/* A client with a success, and when: of two it is known that there are several. */
struct window_well {
    uint64_t client, at_ms;
};

struct window {      /* all zero: nothing came yet */
    uint64_t newest; /* number of the newest part, which stands at newest % WINDOW_PARTS */
    uint32_t part_ms;
    uint32_t good[WINDOW_PARTS], bad[WINDOW_PARTS];
    uint32_t unreachable[WINDOW_PARTS]; /* those of `bad` that were connection failures */
    uint32_t lost[WINDOW_PARTS];        /* failures that every slot gave back */
    struct window_client clients[WINDOW_CLIENTS];
    struct window_well well[2];
    uint32_t run; /* failures since the last success, however long ago they were */
    uint64_t run_ms, run_client; /* of the first of them */
    bool is_run_mixed;           /* they are of several clients */
    bool is_flaky; /* fewer than WINDOW_STEADY successes separate them from earlier ones */
    uint32_t run_unreachable; /* the connection failures among them */
    uint32_t streak;          /* successes since the last failure */
    uint64_t first_ms;        /* of the first outcome since it was cleared */
    uint64_t last_client;     /* of the last failure */
    uint64_t good_ms, bad_ms; /* of the last; 0: never */
};

/* Forgets outcomes. Who had successes is still known: a client that fails now is not the
 * only one for that. */
void window_clear(struct window *window);

/* `well`: one of the clients that they were of; 0: not known. */
void window_good(struct window *window, const struct breaker_rules *rules, uint32_t count,
                 uint64_t well, uint64_t now_ms);
/* `client` 0: not known, and then somebody else each time. */
void window_bad(struct window *window, const struct breaker_rules *rules, uint32_t count,
                uint64_t client, uint64_t now_ms);
/* Like window_bad(), for connection failures. */
void window_unreachable(struct window *window, const struct breaker_rules *rules,
                        uint32_t count, uint64_t client, uint64_t now_ms);
uint32_t window_successes(const struct window *window, uint64_t now_ms);

/* The window of an endpoint, or those of several of a Service as one. */
struct window_sum {
    uint32_t requests, failures;
    uint32_t unreachable; /* the connection failures among them */
    uint32_t clients;     /* that failed, as far as they are known */
    uint32_t run;         /* failures in a row */
    bool is_run_mixed;
    bool is_one_client; /* all there was is of one */
    /* No client counts for more than its share (rules.client_share) of the failures: what
     * is left of both then. */
    uint32_t weighed_requests, weighed_failures;
};
struct window_sum window_sum(const struct window *const *windows, size_t count,
                             const struct breaker_rules *rules, uint64_t now_ms);
/* Does it cross the threshold? Enough requests, and enough of them failed; with fewer, so
 * many failures in a row. */
bool window_sum_is_bad(const struct window_sum *sum, const struct breaker_rules *rules);

/* Moves those with the lowest rates of failures to the front: so many as are wanted speak
 * for a Service, the others are ejected instead. Returns how many there are of them. */
size_t window_better(const struct window **windows, size_t count, size_t wanted,
                     uint64_t now_ms);

#endif
