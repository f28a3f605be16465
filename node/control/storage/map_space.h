/* Keeps the database below store.mapSize.
 *
 * A write that finds the map full halts the member, and all members hold the same data, so
 * they would halt together. The leader therefore rejects changes that add data while a
 * reserve is still free. Deletes, membership changes, verdicts and the log use the reserve.
 * Deleted values move to the history, so the leader also trims the history when space is
 * short. Control thread only. */
#ifndef GW_NODE_CONTROL_STORAGE_MAP_SPACE_H
#define GW_NODE_CONTROL_STORAGE_MAP_SPACE_H

#include "base/buffer.h"
#include "store/env.h"

struct control;
struct findings;
struct member_request;

/* The numbers are sent to peers. */
enum map_level { MAP_LEVEL_OK, MAP_LEVEL_NEARLY_FULL, MAP_LEVEL_FULL };

struct map_space {
    struct env_usage usage;
    uint64_t cluster_limit_bytes; /* the store.mapSize that changes are checked against */
    enum map_level level;
    uint64_t refused_at_bytes; /* the data's size at the last rejection; 0: there is space
                                  again */
    uint64_t trimmed_ms;
    bool is_trimming;
};

/* Returns the bytes that proposed changes other than `call` may still add. */
typedef uint64_t map_space_pending_fn(struct control *control,
                                      const struct member_request *call);
/* Rejects a change that does not fit. True: the call has been returned with GW_MAP_FULL. */
bool map_space_refuses(struct control *control, struct member_request *call,
                       map_space_pending_fn *in_flight_bytes);

/* Adds the findings of this module. */
void map_space_check(struct findings *findings);

/* Returns the module's state. */
struct map_space *map_space_state(const struct control *control);

#endif
