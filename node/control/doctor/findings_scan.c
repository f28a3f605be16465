#include "node/control/doctor/findings_scan.h"

#include "base/time.h"
#include "node/control/doctor/findings.h"

#include <stdlib.h>

void findings_scan_advance(struct findings_scan *scan, struct control *control,
                           findings_scan_fn *check, uint32_t count, uint64_t budget_us)
{
    const uint64_t until_us = time_monotonic_us() + budget_us;

    if (scan->partial == NULL || scan->next >= count) {
        free(scan->partial);
        scan->partial = calloc(1, sizeof *scan->partial);
        if (scan->partial == NULL)
            return;
        scan->partial->control = control;
        scan->next = 0;
    }
    do {
        const uint32_t first = scan->next;

        scan->next =
            count - first > FINDINGS_SCAN_BATCH ? first + FINDINGS_SCAN_BATCH : count;
        check(scan->partial, first, scan->next);
    } while (scan->next < count && time_monotonic_us() < until_us);
    if (scan->next < count)
        return;
    free(scan->complete);
    scan->complete = scan->partial;
    scan->partial = NULL;
}

void findings_scan_deinit(struct findings_scan *scan)
{
    free(scan->complete);
    free(scan->partial);
    *scan = (struct findings_scan){0};
}
