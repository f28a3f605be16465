/* Computes the Raft heartbeat interval and election timeout. Pure; any thread.
 *
 * Profile `lan` uses 50 and 300 ms. Profile `wan` uses the longest round trip to a voter:
 * the heartbeat is max(RTT, 100 ms), and the election timeout is 15 × RTT, clamped to
 * between 1.5 and 3 s. The Cluster resource may override either. The election timeout is
 * always at least RAFT_TIMEOUTS_BEATS heartbeats and RAFT_TIMEOUTS_TRIPS round trips,
 * because elections would never settle below that. */
#ifndef GW_RAFT_RULES_TIMEOUTS_H
#define GW_RAFT_RULES_TIMEOUTS_H

#include <stdbool.h>
#include <stdint.h>

#define RAFT_TIMEOUTS_BEATS 5
#define RAFT_TIMEOUTS_TRIPS 6

struct raft_timeouts_options {
    bool is_wan;
    unsigned heartbeat_ms, election_ms; /* overrides; 0: the profile's */
};

struct raft_timeouts {
    unsigned heartbeat_ms, election_ms;
    bool is_stretched; /* the election timeout was raised to fit the round trip */
    struct raft_timeouts_options asked;
};

/* `round_trip_ms` 0: not known yet. */
struct raft_timeouts raft_timeouts_of(const struct raft_timeouts_options *options,
                                      uint64_t round_trip_ms);
/* Whether the difference justifies a change, which restarts the timers. An operator's
 * change always does. */
bool raft_timeouts_differs(const struct raft_timeouts *now,
                           const struct raft_timeouts *wanted);

#endif
