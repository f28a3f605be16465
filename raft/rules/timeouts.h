/* Time of agreement: how often a leader is heard, and how long a silence makes an
 * election.
 *
 * Profile `lan`: 50 and 300 ms. `wan`: by the longest round trip to a voter:
 * heartbeat max(RTT, 100 ms), election 15 × RTT within 1.5 to 3 s. The Cluster
 * resource may override either. Whatever is asked for, an election takes at least
 * RAFT_TIMEOUTS_BEATS heartbeats and RAFT_TIMEOUTS_TRIPS round trips: below that a cluster
 * elects for ever. Pure; any thread. */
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
    bool is_stretched; /* the round trip asks for more than what was asked for */
    struct raft_timeouts_options asked;
};

/* `round_trip_ms` 0: not known yet. */
struct raft_timeouts raft_timeouts_of(const struct raft_timeouts_options *options,
                                      uint64_t round_trip_ms);
/* Whether the difference is worth a change: timers start anew with it. What an operator
 * asks for always is. */
bool raft_timeouts_differs(const struct raft_timeouts *now,
                           const struct raft_timeouts *wanted);

#endif
