/* Decides when a leader should step down. A pure function of the node's recent history.
 *
 * A leader with a stalled disk still sends heartbeats, so it would never be deposed, and a
 * node that keeps winning and losing leadership is of no use either. A leader therefore
 * transfers leadership when a disk write has waited for STEP_DOWN_STALL_MS, when it is
 * shutting down, when its state has diverged, when its disk is low and another voter has
 * space, or when it has lost leadership STEP_DOWN_LOSSES times within STEP_DOWN_WINDOW_MS.
 * It then backs off for a while with a longer election timeout, which still lets it lead if
 * no other node can. */
#ifndef GW_RAFT_RULES_STEP_DOWN_H
#define GW_RAFT_RULES_STEP_DOWN_H

#include <stdbool.h>
#include <stdint.h>

#define STEP_DOWN_LOSSES     3
#define STEP_DOWN_WINDOW_MS  60000
#define STEP_DOWN_BACKOFF_MS 60000
#define STEP_DOWN_STALL_MS   2000 /* or four election timeouts, if that is longer */
#define STEP_DOWN_RETRY_MS   5000 /* between two transfer attempts */
#define STEP_DOWN_LOW_MS     2000 /* the same with a low disk */
#define STEP_DOWN_MUST_MS    500  /* the same if it must not lead */
#define STEP_DOWN_HANDICAP   3    /* election timeout multiplier during backoff */

struct step_down {
    uint64_t lost_ms[STEP_DOWN_LOSSES]; /* the last times; 0: never */
    uint64_t backoff_until_ms;
    uint64_t handed_ms; /* the last attempt; 0: never */
    uint64_t transfers;
    bool was_leader, is_giving_up;
};

struct step_down_input {
    bool is_leader;
    bool is_stopping;      /* it is shutting down */
    bool is_quarantined;   /* its state has diverged */
    bool is_disk_low;      /* less free space than a leader needs */
    bool has_successor;    /* another voter is known to have enough space */
    uint64_t disk_wait_ms; /* how long the oldest write to the disk has waited */
    unsigned election_ms;
    uint64_t transfers; /* begun so far; a transfer does not count as a loss */
};

struct step_down_advice {
    bool hand_over;    /* transfer now: to the successor if the disk is low, else the best
                          voter */
    unsigned handicap; /* election timeout multiplier; normally 1 */
    const char *why;   /* the reason for hand_over, for the log */
};

/* Call it about every 100 ms. `now_ms` is above 0 and never goes back. */
struct step_down_advice step_down_next(struct step_down *step_down,
                                       const struct step_down_input *news, uint64_t now_ms);

#endif
