/* Whether this node should lead, as a pure function of what happened to it.
 *
 * A leader whose disk stalls still sends heartbeats, so nobody would ever depose it,
 * and a member that is elected again and again only to lose it again serves nobody.
 * So a leader hands over when its disk has not answered for STEP_DOWN_STALL_MS, when it
 * is about to stop, when its state is found to be wrong, when its disk is low and another
 * has room, or when it has lost leadership STEP_DOWN_LOSSES times within
 * STEP_DOWN_WINDOW_MS; and is shy for a while: its elections come later than those of
 * others, which never keeps it from leading where it is the only one who can. */
#ifndef GW_RAFT_RULES_STEP_DOWN_H
#define GW_RAFT_RULES_STEP_DOWN_H

#include <stdbool.h>
#include <stdint.h>

#define STEP_DOWN_LOSSES     3
#define STEP_DOWN_WINDOW_MS  60000
#define STEP_DOWN_BACKOFF_MS 60000
#define STEP_DOWN_STALL_MS   2000 /* or four elections, where that is longer */
#define STEP_DOWN_RETRY_MS   5000 /* between two attempts to hand over */
#define STEP_DOWN_LOW_MS     2000 /* the same with a low disk */
#define STEP_DOWN_MUST_MS    500  /* the same if it must */
#define STEP_DOWN_HANDICAP   3    /* elections that a shy one waits */

struct step_down {
    uint64_t lost_ms[STEP_DOWN_LOSSES]; /* the last times; 0: never */
    uint64_t backoff_until_ms;
    uint64_t handed_ms; /* the last attempt; 0: never */
    uint64_t transfers;
    bool was_leader, is_giving_up;
};

struct step_down_input {
    bool is_leader;
    bool is_stopping;      /* asked to end */
    bool is_quarantined;   /* its state is not that of the others */
    bool is_disk_low;      /* with less room than a leader needs */
    bool has_successor;    /* another voter has that room, as far as is known */
    uint64_t disk_wait_ms; /* how long the oldest write to the disk has waited */
    unsigned election_ms;
    uint64_t transfers; /* begun so far: leadership given away is no loss */
};

struct step_down_advice {
    bool hand_over;    /* now, to the heir of a low disk, else to whoever is best */
    unsigned handicap; /* election timeouts are to be so many times as long; 1: as usual */
    const char *why;   /* of hand_over */
};

/* Every 100 ms or so. `now_ms` is above 0 and never goes back. */
struct step_down_advice step_down_next(struct step_down *step_down,
                                       const struct step_down_input *news, uint64_t now_ms);

#endif
