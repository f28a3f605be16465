/* Metrics: a registry of families, with a lock-free shard for each worker.
 *
 * One thread writes a shard with relaxed atomics, and any thread may read it. Workers share
 * no lock and no cache line. The number of series is capped; above the cap, a family counts
 * into one series labelled _other. The output is Prometheus text format 0.0.4 and passes
 * promtool. */
#ifndef GW_NODE_OBSERVE_METRICS_H
#define GW_NODE_OBSERVE_METRICS_H

#include "base/buffer.h"

#include <stdatomic.h>

enum metric_type { METRIC_COUNTER, METRIC_GAUGE, METRIC_HISTOGRAM };

struct metrics; /* the registry */

/* One shard's part of a series. Only the shard's thread writes it. */
struct metric_cell {
    _Atomic uint64_t value;
};
#define METRIC_BUCKETS 14
struct metric_histogram { /* seconds: .001 .0025 .005 .01 .025 .05 .1 .25 .5 1 2.5 5 10 +Inf
                           */
    _Atomic uint64_t buckets[METRIC_BUCKETS];
    _Atomic uint64_t count, sum_us;
};

struct metrics *metrics_new(size_t max_series);
void metrics_free(struct metrics *metrics);
/* Any thread. Changes the cap. Existing series stay. A series that counts as _other
 * continues to until its cell is looked up again. */
void metrics_cap(struct metrics *metrics, size_t max_series);
/* Any thread. Whether a series was counted as _other since the cap was last raised. */
bool metrics_is_dropping(struct metrics *metrics);

/* Returns a series' cell for one shard: a worker's number, or -1 for the control plane. Any
 * thread; takes the lock, so call it rarely. `labels` is escaped by metric_label(), as in
 * route="hello",code="2xx". The same name, labels and shard always give the same cell.
 * Never NULL: above the cap it returns the _other cell. One thread must write all cells of
 * a shard and name. Gauges are summed over shards and may decrease: metric_add(cell,
 * (uint64_t)-1). */
struct metric_cell *metrics_counter(struct metrics *metrics, const char *name,
                                    const char *help, struct slice labels, int shard);
struct metric_cell *metrics_gauge(struct metrics *metrics, const char *name,
                                  const char *help, struct slice labels, int shard);
struct metric_histogram *metrics_histogram(struct metrics *metrics, const char *name,
                                           const char *help, struct slice labels,
                                           int shard);
/* Cells that hold microseconds and are rendered as seconds. */
struct metric_cell *metrics_gauge_seconds(struct metrics *metrics, const char *name,
                                          const char *help, struct slice labels, int shard);
struct metric_cell *metrics_counter_seconds(struct metrics *metrics, const char *name,
                                            const char *help, struct slice labels,
                                            int shard);
/* Appends key="value" with escaping, comma between pairs. */
void metric_label(struct buffer *labels, const char *key, struct slice value);

/* Hides each series of a gauge until it is set again, for objects that may have been
 * deleted. Call it on the thread that sets them. */
void metrics_hide(struct metrics *metrics, const char *name);

/* Retires the series that two calls in a row find orphaned and unchanged. A retired series
 * is not rendered and does not count against the cap; metrics_each() still visits it. Its
 * cells stay valid, and it returns when its value changes or it is no longer orphaned. Any
 * thread. `is_orphaned` is called under the lock. */
void metrics_retire(struct metrics *metrics,
                    bool (*is_orphaned)(void *owner, struct slice labels), void *owner);

static inline void metric_add(struct metric_cell *cell, uint64_t n)
{
    /* One writer: a load and a store cost less than a locked add. */
    uint64_t value = atomic_load_explicit(&cell->value, memory_order_relaxed);
    atomic_store_explicit(&cell->value, value + n, memory_order_relaxed);
}
static inline void metric_set(struct metric_cell *cell, uint64_t n)
{
    atomic_store_explicit(&cell->value, n, memory_order_relaxed);
}
void metric_observe_us(struct metric_histogram *histogram, uint64_t us);

/* The value of a series, summed over all shards. */
struct metric_reading {
    struct slice labels;
    uint64_t value;                   /* of a histogram: the number of observations */
    uint64_t buckets[METRIC_BUCKETS]; /* not cumulative; 0 unless a histogram */
    uint64_t sum_us;                  /* of a histogram */
};
/* Each series of a family, in the order in which they were made; any thread. `see` is
 * called under the lock. */
void metrics_each(struct metrics *metrics, const char *name,
                  void (*see)(void *owner, const struct metric_reading *reading),
                  void *owner);
/* Sums shards and writes the text; any thread. */
void metrics_render(struct metrics *metrics, struct buffer *out);

/* Appends the unescaped value of a label. False: there is no such label. */
bool metric_label_read(struct slice labels, struct slice key, struct buffer *out);
/* The upper bound of a histogram bucket; UINT64_MAX for +Inf. */
uint64_t metric_bound_us(unsigned bucket);

#endif
