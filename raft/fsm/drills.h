/* Failure drills in the state machine: the running drill, at most one, and the results of
 * recent ones.
 *
 *   "_drill/ID"  struct drill_record
 *
 * The entry that begins a drill also writes its faults ("_fault/ID-N",
 * raft/fsm/fault_point.h) and its order to evacuate a region. The entry that ends it
 * removes them, so no fault outlives its drill. The node that runs the drill writes
 * numbered marks. Each mark renews its lease, and every acknowledged mark must be present
 * afterwards. Written from stored format 3 on. Applied on the store thread. */
#ifndef GW_RAFT_FSM_DRILLS_H
#define GW_RAFT_FSM_DRILLS_H

#include "raft/fsm/command.h"
#include "resilience/traffic/drill.h"
#include "resilience/traffic/region.h"

#define DRILL_PREFIX     SLICE("_drill/")
#define DRILLS_KEPT      50
#define DRILL_ID_LIMIT   31
#define DRILL_NAME_LIMIT 255
#define DRILL_MARK_BYTES 512 /* a bit for each mark */
#define DRILL_MARKS_MAX  (8u * DRILL_MARK_BYTES)

#define DRILL_FAULTS_MAX  256 /* the links between two halves of a cluster of 32 */
#define DRILL_FAULTS_FEW  16  /* the most that versions before DRILL_MANY_FORMAT decode */
#define DRILL_MANY_FORMAT 6
/* How many faults a drill may have under this stored format. */
size_t drill_faults_limit(uint64_t format);

struct drill_record {
    enum drill_kind kind;
    enum drill_end end;  /* DRILL_GOES_ON while it runs */
    struct slice region; /* may be empty */
    struct slice target; /* a description of what the drill breaks */
    struct slice actor;
    uint64_t runner;                         /* node id */
    uint64_t for_ms, begun_wall_ms;          /* wall: of the leader */
    uint64_t begun_ms, renewed_ms, ended_ms; /* log time */
    uint64_t index;                          /* of the entry that began it */
    struct slice marks;                      /* DRILL_MARK_BYTES */
    bool has_report;
    struct drill_report report;
};
/* Slices borrow the bytes. */
bool drill_record_unpack(struct slice bytes, struct drill_record *ret_record);
bool drill_has_mark(struct slice marks, uint32_t number);

enum drill_act_type { DRILL_BEGIN = 1, DRILL_MARK, DRILL_END, DRILL_REPORT };
struct drill_act {
    enum drill_act_type type;
    struct slice id;
    struct drill_record begin; /* BEGIN: kind, region, target, actor, runner, for_ms */
    size_t fault_count;        /* BEGIN */
    struct slice faults[DRILL_FAULTS_MAX]; /* packed fault_record each */
    struct slice evacuation;               /* BEGIN: a packed region_act, or empty */
    uint32_t number;                       /* MARK */
    enum drill_end end;                    /* END */
    struct drill_report report;            /* REPORT */
};
void drill_act_pack(struct buffer *out, const struct drill_act *act);
/* Slices borrow the bytes. */
bool drill_act_unpack(struct slice bytes, struct drill_act *ret_act);

bool drill_encode(struct buffer *out, const struct command_header *header,
                  const struct drill_act *act);
/* Applies COMMAND_DRILL. The result is GW_CONFLICT if another drill is running or this one
 * has ended, and GW_NOT_FOUND if it does not exist. */
enum result drill_apply(struct command_context *call);

#endif
