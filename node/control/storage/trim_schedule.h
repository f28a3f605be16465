/* Decides when memory_trim.c returns memory to the system. It has no clock and does no I/O.
 * One thread at a time. */
#ifndef GW_NODE_CONTROL_STORAGE_TRIM_SCHEDULE_H
#define GW_NODE_CONTROL_STORAGE_TRIM_SCHEDULE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TRIM_CHANGED_OBJECTS_MIN 2000
#define TRIM_QUIET_MS            400
#define TRIM_POSTPONED_MAX_MS    10000
/* The previous runtime config and catalog may outlive the first trim. */
#define TRIM_REPEAT_AFTER_MS 5000

struct trim_schedule {    /* zeroed: no trim is planned */
    size_t changed_count; /* objects, since a trim was last planned */
    uint64_t due_ms;      /* 0: no trim is planned */
    uint64_t latest_ms;   /* neither changes nor a compile postpone it beyond this */
    bool is_repeat;
};

/* Counts changed objects. Each TRIM_CHANGED_OBJECTS_MIN of them plan a trim, or postpone
 * the planned one. */
void trim_schedule_add_changes(struct trim_schedule *schedule, size_t count,
                               uint64_t now_ms);
/* Returns true if the caller must trim now. The first trim after a change plans one more.
 */
bool trim_schedule_take_due(struct trim_schedule *schedule, bool is_compiling,
                            uint64_t now_ms);

#endif
