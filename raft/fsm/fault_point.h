/* Fault points: temporary faults that an administrator injects for a drill or a test.
 *
 * Each is a record "_fault/NAME", written by COMMAND_SYSTEM, so every node sees it. A node
 * arms the faults that concern it and expires them by its own monotonic clock, even without
 * a quorum, a leader or the record's removal. It never arms a fault that existed when it
 * started, because the remaining time is unknown, or one that it sees too late after a
 * disconnection.
 *
 * No I/O; time is an argument. A `struct faults` belongs to one thread. */
#ifndef GW_RAFT_FSM_FAULT_POINT_H
#define GW_RAFT_FSM_FAULT_POINT_H

#include "base/buffer.h"
#include "base/rng.h"

#define FAULT_PREFIX       SLICE("_fault/")
#define FAULTS_MAX         16     /* with this many records, no manual fault is added */
#define FAULTS_ARMED_MAX   48     /* on one node: those, plus a drill's for each peer */
#define FAULT_FOR_MAX_MS   600000 /* the longest duration of a fault */
#define FAULT_DELAY_MAX_MS 10000
#define FAULT_NAME_SIZE    64
#define FAULT_REASON_LIMIT 200
#define FAULT_ID_SIZE      40 /* the NAME above, including the NUL */

enum fault_kind {
    FAULT_LINK = 1, /* frames to and from a peer are dropped */
    FAULT_STORE,    /* the store thread waits before each batch */
    FAULT_UPSTREAM, /* endpoints accept requests and never respond */
    FAULT_KINDS
};
enum fault_direction { FAULT_IN = 1, FAULT_OUT = 2 };

struct fault_record {
    enum fault_kind kind;
    uint64_t node;                  /* id; 0: every node (upstream only) */
    uint64_t peer;                  /* link: id, 0: every peer */
    unsigned directions;            /* link: of enum fault_direction, seen from `node` */
    uint64_t delay_ms;              /* store */
    struct slice service, endpoint; /* upstream; endpoint empty: all of the service */
    uint64_t for_ms;
    uint64_t at_ms; /* wall time of the node that wrote it */
    struct slice actor, reason;
};
void fault_record_pack(struct buffer *out, const struct fault_record *record);
/* Slices borrow the bytes. Also returns false if a limit above is exceeded. */
bool fault_record_unpack(struct slice bytes, struct fault_record *ret_record);
/* Generates a name that sorts by time. It has a random suffix, because two clients or two
 * successive leaders may create faults in the same millisecond. */
void fault_id(char out[FAULT_ID_SIZE], uint64_t wall_ms, struct rng *rng);
/* "link", "store", "upstream". */
const char *fault_kind_name(enum fault_kind kind);
enum fault_kind fault_kind_of(struct slice name); /* 0: none of them */

/* What is armed on this node. */
struct fault {
    uint64_t id;       /* of its record: the name, and the entry that made it */
    uint64_t until_ms; /* 0: it lapsed, or never was armed */
    enum fault_kind kind;
    uint64_t peer, delay_ms;
    unsigned directions;
    char service[FAULT_NAME_SIZE], endpoint[FAULT_NAME_SIZE];
    bool is_seen;
};
struct faults {
    uint64_t node; /* this one */
    size_t count;
    struct fault items[FAULTS_ARMED_MAX];
};
/* Pass every record to faults_see between faults_begin and faults_end. `is_start` marks the
 * first scan since the node started. `now_ms` is monotonic; `wall_ms` only serves to skip
 * faults that ended long ago. */
void faults_begin(struct faults *faults);
/* Returns the fault if this call armed it. */
const struct fault *faults_see(struct faults *faults, uint64_t id,
                               const struct fault_record *record, uint64_t now_ms,
                               uint64_t wall_ms, bool is_start);
/* Drops the faults whose record is gone. Returns true if one of them was armed. */
bool faults_end(struct faults *faults);
/* Returns true if a fault expired. */
bool faults_lapse(struct faults *faults, uint64_t now_ms);
size_t faults_armed(const struct faults *faults, enum fault_kind kind);

/* For the code that injects the faults, which checks the expiry against the clock
 * itself. */
struct fault_cut {
    uint64_t peer; /* 0: every one */
    unsigned directions;
    uint64_t until_ms;
};
struct fault_orders { /* the faults that the Raft member injects */
    size_t cut_count;
    struct fault_cut cuts[FAULTS_ARMED_MAX];
    uint64_t delay_ms, delay_until_ms; /* of the store */
};
void faults_orders(const struct faults *faults, struct fault_orders *ret_orders);
/* Returns the time until which this endpoint is black-holed, or 0 if it is not. */
uint64_t faults_hole(const struct faults *faults, struct slice service,
                     struct slice endpoint);
/* Returns the directions in which frames are currently dropped. */
unsigned fault_cuts_of(const struct fault_cut *cuts, size_t count, uint64_t peer,
                       uint64_t now_ms);

#endif
