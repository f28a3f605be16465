/* Runs only when something was rejected or ended, never for an ordinary request. */
#include "node/proxy/worker/limit_report.h"

#include "node/proxy/worker/worker_internal.h"

#include <stdio.h>

void limit_report_flush(struct worker *worker)
{
    struct limit_report *report = &worker->limit_report;

    for (unsigned i = 0; i < report->batch_count; i++) {
        const struct limit_batch *batch = &report->batches[i];
        if (batch->count > 0)
            limit_hits_add(&worker->shared_counters->limit_hits, batch->kind, batch->name,
                           batch->count, time_monotonic_ms());
    }
    report->batch_count = 0;
}

void limit_report(struct worker *worker, enum limit_kind kind, struct slice name)
{
    struct limit_report *report = &worker->limit_report;

    name = slice_sub(name, 0, LIMIT_HITS_NAME_SIZE - 1);
    for (unsigned i = 0; i < report->batch_count; i++) {
        struct limit_batch *batch = &report->batches[i];
        if (batch->kind == kind && slice_equal(slice_from_string(batch->name), name)) {
            batch->count++;
            return;
        }
    }
    if (report->batch_count == LIMIT_REPORT_BATCHES)
        limit_report_flush(worker);
    struct limit_batch *batch = &report->batches[report->batch_count++];
    *batch = (struct limit_batch){.kind = kind};
    snprintf(batch->name, sizeof batch->name, "%.*s", SLICE_ARG(name));
    limit_hits_add(&worker->shared_counters->limit_hits, kind, batch->name, 1,
                   time_monotonic_ms());
}

void limit_report_node(struct worker *worker, enum limit_kind kind)
{
    limit_report(worker, kind, slice_from_string(worker->node_name));
}
