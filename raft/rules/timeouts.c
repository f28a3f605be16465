/* Arithmetic only. The member measures the round trip, and the replica uses the result. */
#include "raft/rules/timeouts.h"

#define LAN_HEARTBEAT_MS     50
#define LAN_ELECTION_MS      300
#define WAN_HEARTBEAT_MS     100
#define WAN_ELECTION_TRIPS   15
#define WAN_ELECTION_LOW_MS  1500
#define WAN_ELECTION_HIGH_MS 3000
#define HEARTBEAT_MAX_MS     2000

static unsigned within(uint64_t value, unsigned low, unsigned high)
{
    return value < low ? low : value > high ? high : (unsigned)value;
}

struct raft_timeouts raft_timeouts_of(const struct raft_timeouts_options *options,
                                      uint64_t round_trip_ms)
{
    struct raft_timeouts raft_timeouts = {LAN_HEARTBEAT_MS, LAN_ELECTION_MS, false,
                                          *options};
    uint64_t trips = round_trip_ms > 60000 ? 60000 : round_trip_ms;

    if (options->is_wan) {
        raft_timeouts.heartbeat_ms = within(trips, WAN_HEARTBEAT_MS, HEARTBEAT_MAX_MS);
        raft_timeouts.election_ms =
            within(WAN_ELECTION_TRIPS * trips, WAN_ELECTION_LOW_MS, WAN_ELECTION_HIGH_MS);
    }
    if (options->heartbeat_ms != 0)
        raft_timeouts.heartbeat_ms = options->heartbeat_ms;
    if (options->election_ms != 0)
        raft_timeouts.election_ms = options->election_ms;
    if (raft_timeouts.election_ms < RAFT_TIMEOUTS_BEATS * raft_timeouts.heartbeat_ms)
        raft_timeouts.election_ms = RAFT_TIMEOUTS_BEATS * raft_timeouts.heartbeat_ms;
    if (raft_timeouts.election_ms < RAFT_TIMEOUTS_TRIPS * trips) {
        raft_timeouts.election_ms = (unsigned)(RAFT_TIMEOUTS_TRIPS * trips);
        raft_timeouts.is_stretched = true;
    }
    return raft_timeouts;
}

/* By more than a tenth. */
static bool is_far(unsigned a, unsigned b)
{
    unsigned low = a < b ? a : b, high = a < b ? b : a;

    return (high - low) * 10 > low;
}

bool raft_timeouts_differs(const struct raft_timeouts *now,
                           const struct raft_timeouts *wanted)
{
    return now->asked.is_wan != wanted->asked.is_wan ||
           now->asked.heartbeat_ms != wanted->asked.heartbeat_ms ||
           now->asked.election_ms != wanted->asked.election_ms ||
           now->is_stretched != wanted->is_stretched ||
           is_far(now->heartbeat_ms, wanted->heartbeat_ms) ||
           is_far(now->election_ms, wanted->election_ms);
}
