/* A sliding window of the outcomes of one node's requests to an endpoint, a route or a
 * Service.
 *
 * It is a ring of ten parts, so an outcome expires with a precision of a tenth of the
 * window. Failing clients are counted in eight slots (Misra and Gries, 1982).
 * A client with a large share of the failures is always among them. The
 * counts that the slots lose are attributed to the largest client, so a single failing
 * client is never mistaken for several. As a result, an outage that mostly affects one
 * client is detected slightly later.
 *
 * The counts of failures take about 500 bytes, which the first failure allocates. Without
 * memory for them, a failure counts only towards the run. The caller may use any one clock.
 */
#ifndef GW_RESILIENCE_BREAKER_WINDOW_H
#define GW_RESILIENCE_BREAKER_WINDOW_H

#include "resilience/breaker/rules.h"

#define WINDOW_PARTS   10
#define WINDOW_CLIENTS 8
/* The consecutive successes after which earlier failures count as unrelated. */
#define WINDOW_STEADY 20

struct window_client {
    uint64_t client; /* 0: the slot is free */
    uint32_t failures[WINDOW_PARTS];
};

/* A client with a success, and its time. Two of these show that there are several
 * clients. */
struct window_well {
    uint64_t client, at_ms;
};

struct window_failures {
    uint32_t bad[WINDOW_PARTS];
    uint32_t unreachable[WINDOW_PARTS]; /* those of `bad` that were connection failures */
    uint32_t lost[WINDOW_PARTS];        /* failures that were subtracted from all slots */
    struct window_client clients[WINDOW_CLIENTS];
};

struct window {      /* all zero: no outcomes yet */
    uint64_t newest; /* number of the newest part, which stands at newest % WINDOW_PARTS */
    uint32_t part_ms;
    uint32_t good[WINDOW_PARTS];
    uint32_t run; /* failures since the last success, however long ago they were */
    struct window_failures *failures; /* owned; NULL: none since it was cleared */
    struct window_well well[2];
    uint64_t run_ms, run_client; /* of the run's first failure */
    bool is_run_mixed;           /* its failures are of several clients */
    bool is_flaky; /* fewer than WINDOW_STEADY successes separate them from earlier ones */
    uint32_t run_unreachable; /* the connection failures among them */
    uint32_t streak;          /* successes since the last failure */
    uint64_t first_ms;        /* of the first outcome since it was cleared */
    uint64_t last_client;     /* of the last failure */
    uint64_t good_ms, bad_ms; /* of the last; 0: never */
};

void window_deinit(struct window *window);
/* Clears the outcomes but keeps the successful clients, so a client that fails next is not
 * taken for the only one. */
void window_clear(struct window *window);

/* `well` is one of the clients that succeeded; 0: unknown. */
void window_good(struct window *window, const struct breaker_rules *rules, uint32_t count,
                 uint64_t well, uint64_t now_ms);
/* `client` 0 means unknown, and counts as a different client each time. */
void window_bad(struct window *window, const struct breaker_rules *rules, uint32_t count,
                uint64_t client, uint64_t now_ms);
/* Like window_bad(), for connection failures. */
void window_unreachable(struct window *window, const struct breaker_rules *rules,
                        uint32_t count, uint64_t client, uint64_t now_ms);
uint32_t window_successes(const struct window *window, uint64_t now_ms);

/* The totals of one window, or of several windows of a Service's endpoints. */
struct window_sum {
    uint32_t requests, failures;
    uint32_t unreachable; /* the connection failures among them */
    uint32_t clients;     /* that failed, as far as they are known */
    uint32_t run;         /* failures in a row */
    bool is_run_mixed;
    bool is_one_client; /* all outcomes are from one client */
    /* Requests and failures after capping each client at rules.client_share of the
     * failures. */
    uint32_t weighed_requests, weighed_failures;
};
struct window_sum window_sum(const struct window *const *windows, size_t count,
                             const struct breaker_rules *rules, uint64_t now_ms);
/* Whether the threshold is crossed: by the failure ratio if there are enough requests, and
 * otherwise by consecutive failures. */
bool window_sum_is_bad(const struct window_sum *sum, const struct breaker_rules *rules);

/* Moves the windows with the lowest failure rates to the front, and returns their number.
 * They represent the Service; the other endpoints are ejected instead. */
size_t window_better(const struct window **windows, size_t count, size_t wanted,
                     uint64_t now_ms);

#endif
