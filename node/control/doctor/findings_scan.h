/* Runs a check over many objects in slices, so that it does not block the control thread.
 * The findings of the last complete pass are reported meanwhile. Control thread only. */
#ifndef GW_NODE_CONTROL_DOCTOR_FINDINGS_SCAN_H
#define GW_NODE_CONTROL_DOCTOR_FINDINGS_SCAN_H

#include <stdint.h>

#define FINDINGS_SCAN_BATCH 512 /* objects that one slice checks at least */

struct control;
struct findings;

/* All zero: no pass has begun. */
struct findings_scan {
    struct findings *complete; /* owned; NULL before the first pass has ended */
    struct findings *partial;  /* owned; NULL between two passes */
    uint32_t next;             /* the index at which the pass continues */
};

/* Checks the objects from index `first` up to, but not including, `end`. */
typedef void findings_scan_fn(struct findings *findings, uint32_t first, uint32_t end);

/* Begins or continues a pass over `count` objects, for about `budget_us`. If the objects
 * change during a pass, some may be skipped or checked twice; the next pass corrects that.
 */
void findings_scan_advance(struct findings_scan *scan, struct control *control,
                           findings_scan_fn *check, uint32_t count, uint64_t budget_us);
void findings_scan_deinit(struct findings_scan *scan);

#endif
