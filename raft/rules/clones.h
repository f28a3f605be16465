/* Clone detection: chooses which of several processes with one node identity is the peer.
 *
 * Each process puts a random instance number into its hello. A node keeps links to one
 * instance per peer. A second instance is a restart if the first has fallen silent, and a
 * clone if the first keeps sending. All nodes prefer the instance at the member's recorded
 * address, so they make the same choice.
 *
 * Pure functions; time is an argument. */
#ifndef GW_RAFT_RULES_CLONES_H
#define GW_RAFT_RULES_CLONES_H

#include <stdbool.h>
#include <stdint.h>

#define CLONES_LIVE_MS    1500  /* a live peer pings every 500 to 750 ms */
#define CLONES_CONFIRM_MS 1000  /* longer than a dead process's last frames travel */
#define CLONES_HOLD_MS    10000 /* a clone waits while the original restarts */
#define CLONES_REPORT_MS  4000  /* a refused clone dials again within 1.3 s */

struct clones {
    uint64_t instance;           /* the admitted process; 0: none, or an older version */
    bool is_at_recorded_address; /* it was reached there */
    uint64_t rival;              /* the process that was refused last; 0: none */
    uint64_t rival_first_ms, rival_last_ms;
    bool is_confirmed; /* both were running at the same time */
};

struct clones_hello {
    uint64_t instance;
    bool is_at_recorded_address; /* this node dialled that address */
    bool has_link;               /* a link to the admitted process is open */
    uint64_t heard_ms;           /* when the admitted process was last heard */
};

enum clones_decision {
    CLONES_SAME,    /* the admitted process */
    CLONES_REPLACE, /* admit it, and close the links of the previous process */
    CLONES_WAIT,    /* refuse it for now: it may be a restart */
    CLONES_REFUSE   /* refuse it: it is a clone */
};

enum clones_decision clones_decide(struct clones *clones, const struct clones_hello *hello,
                                   uint64_t now_ms);
/* Whether a confirmed clone is still trying to connect. */
bool clones_is_cloned(const struct clones *clones, uint64_t now_ms);

#endif
