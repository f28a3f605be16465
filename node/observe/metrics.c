/* The registry: families by name, series by labels, and a cell for each series and shard.
 *
 * A shard's cells come from its own cache-aligned blocks, so two workers never write to one
 * cache line. The lock guards only the lists; updating a cell never takes it. Rendering
 * releases the lock every few series, so a worker that registers a new label waits
 * microseconds rather than for the whole page. As a result, a page is not an atomic
 * snapshot.
 *
 * Above the cap, a new series counts into the family's series whose labels are all _other,
 * so sums stay correct. Series without labels and _other series do not count against the
 * cap, because the source code bounds their number. The last sixteenth of the cap is
 * reserved for the control plane. Otherwise the routes of a busy node would displace the
 * breaker series that alerts need.
 *
 * A series is never freed, because other threads keep pointers to its cells. That of a
 * deleted object is retired instead: it leaves the page and the cap until its value
 * changes. */
#include "node/observe/metrics.h"

#include "base/table.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#define LINE            64u
#define BLOCK_BYTES     (16u * 1024)
#define SERIES_PER_LOCK 64u /* series rendered each time the lock is held */

/* Retired series still use memory. Beyond this multiple of the cap, none is retired. */
#define RETIRED_FACTOR 16u

/* Marks a hidden gauge. No real sum reaches this value. */
#define HIDDEN ((uint64_t)1 << 63)

/* The series that a histogram counts against the cap: its buckets, sum and count. */
#define HISTOGRAM_SERIES (METRIC_BUCKETS + 2u)

enum series_state { SERIES_LIVE, SERIES_ORPHANED, SERIES_RETIRED };

struct series {
    struct series *next;
    struct slice labels; /* owned; allocated after the struct */
    void **cells;        /* owned; by shard + 1; NULL: never used there */
    int cell_count;
    uint8_t state;           /* enum series_state */
    bool is_capped;          /* it counts against the cap, unless it is retired */
    uint64_t orphaned_value; /* when the series was last found orphaned */
};

struct family {
    struct family *next; /* sorted by name */
    struct slice name;   /* owned */
    char *help;          /* owned */
    enum metric_type type;
    bool in_us; /* cells hold microseconds, the page shows seconds */
    struct table by_labels;
    struct series *first, *last;
};

/* A block from which one shard's cells are allocated. */
struct shard_block {
    struct shard_block *next;
    size_t used;
};

struct shard {
    struct shard_block *blocks; /* owned */
};

struct metrics {
    pthread_mutex_t lock;
    size_t max_series, series_count; /* series counted against the cap */
    size_t retired_count;            /* counted in the same way */
    struct family *families;
    struct table by_name;
    struct shard *shards; /* by shard + 1 */
    int shard_count;
    _Atomic bool is_dropping;
    uint64_t dropped; /* registrations turned to _other; under the lock */
    /* Returned when out of memory. Whatever is counted in them is lost. */
    struct metric_cell spare_cell;
    struct metric_histogram spare_histogram;
};

static const uint64_t bounds_us[METRIC_BUCKETS - 1] = {
    1000,   2500,   5000,    10000,   25000,   50000,    100000,
    250000, 500000, 1000000, 2500000, 5000000, 10000000,
};
static const char *const bounds_text[METRIC_BUCKETS] = {
    "0.001", "0.0025", "0.005", "0.01", "0.025", "0.05", "0.1",
    "0.25",  "0.5",    "1",     "2.5",  "5",     "10",   "+Inf",
};

struct metrics *metrics_new(size_t max_series)
{
    struct metrics *metrics = calloc(1, sizeof *metrics);
    if (metrics == NULL)
        return NULL;
    pthread_mutex_init(&metrics->lock, NULL);
    metrics->max_series = max_series;
    table_init(&metrics->by_name);
    return metrics;
}

void metrics_cap(struct metrics *metrics, size_t max_series)
{
    pthread_mutex_lock(&metrics->lock);
    if (max_series > metrics->max_series)
        metrics->is_dropping = false;
    metrics->max_series = max_series;
    pthread_mutex_unlock(&metrics->lock);
}

bool metrics_is_dropping(struct metrics *metrics)
{
    return atomic_load_explicit(&metrics->is_dropping, memory_order_relaxed);
}

static void family_free(struct family *family)
{
    for (struct series *series = family->first; series != NULL;) {
        struct series *next = series->next;
        free(series->cells);
        free(series);
        series = next;
    }
    table_deinit(&family->by_labels);
    free((void *)(uintptr_t)family->name.data);
    free(family->help);
    free(family);
}

void metrics_free(struct metrics *metrics)
{
    if (metrics == NULL)
        return;
    for (struct family *family = metrics->families; family != NULL;) {
        struct family *next = family->next;
        family_free(family);
        family = next;
    }
    for (int i = 0; i < metrics->shard_count; i++) {
        for (struct shard_block *block = metrics->shards[i].blocks; block != NULL;) {
            struct shard_block *next = block->next;
            free(block);
            block = next;
        }
    }
    free(metrics->shards);
    table_deinit(&metrics->by_name);
    pthread_mutex_destroy(&metrics->lock);
    free(metrics);
}

void metric_label(struct buffer *labels, const char *key, struct slice value)
{
    if (labels->size > 0)
        buffer_append_byte(labels, ',');
    buffer_append_slice(labels, slice_from_string(key));
    buffer_append(labels, "=\"", 2);
    while (value.size > 0) {
        size_t width = slice_utf8_size(value);
        if (width == 0) {
            buffer_append(labels, "\xef\xbf\xbd", 3); /* the page is UTF-8 throughout */
            width = 1;
        } else if (value.data[0] == '\n') {
            buffer_append(labels, "\\n", 2);
        } else {
            if (value.data[0] == '"' || value.data[0] == '\\')
                buffer_append_byte(labels, '\\');
            buffer_append(labels, value.data, width);
        }
        value = slice_from(value, width);
    }
    buffer_append_byte(labels, '"');
}

/* The same label names, each with the value _other. */
static bool other_labels(struct slice labels, struct buffer *out)
{
    size_t at = 0;
    while (at < labels.size) {
        size_t start = at;
        while (at < labels.size && labels.data[at] != '=')
            at++;
        buffer_append_slice(out, slice_sub(labels, start, at - start));
        buffer_append(out, "=\"_other\"", 9);
        at += 2; /* =" */
        while (at < labels.size && labels.data[at] != '"')
            at += labels.data[at] == '\\' ? 2 : 1;
        at++; /* the closing quote */
        if (at < labels.size && labels.data[at] == ',')
            buffer_append_byte(out, ',');
        at++;
    }
    return !out->failed;
}

static struct family *family_find(struct metrics *metrics, const char *name,
                                  const char *help, enum metric_type type, bool in_us)
{
    struct slice key = slice_from_string(name);
    struct family *family = table_get(&metrics->by_name, key);
    if (family != NULL) {
        assert(family->type == type && family->in_us == in_us);
        return family;
    }
    family = calloc(1, sizeof *family);
    if (family == NULL)
        return NULL;
    table_init(&family->by_labels);
    family->type = type;
    family->in_us = in_us;
    family->name = (struct slice){slice_to_string(key), key.size};
    family->help = slice_to_string(slice_from_string(help));
    if (family->name.data == NULL || family->help == NULL ||
        !table_put(&metrics->by_name, family->name, family)) {
        family_free(family);
        return NULL;
    }
    struct family **place = &metrics->families;
    while (*place != NULL && slice_compare((*place)->name, family->name) < 0)
        place = &(*place)->next;
    family->next = *place;
    *place = family;
    return family;
}

static struct series *series_make(struct family *family, struct slice labels)
{
    struct series *series = calloc(1, sizeof *series + labels.size + 1);
    if (series == NULL)
        return NULL;
    char *text = (char *)(series + 1);
    if (labels.size > 0)
        memcpy(text, labels.data, labels.size);
    series->labels = (struct slice){text, labels.size};
    if (!table_put(&family->by_labels, series->labels, series)) {
        free(series);
        return NULL;
    }
    if (family->last == NULL)
        family->first = series;
    else
        family->last->next = series;
    family->last = series;
    return series;
}

static size_t cost_of(const struct family *family)
{
    return family->type == METRIC_HISTOGRAM ? HISTOGRAM_SERIES : 1;
}

static struct series *series_find(struct metrics *metrics, struct family *family,
                                  struct slice labels, int shard)
{
    struct series *series = table_get(&family->by_labels, labels);
    if (series != NULL)
        return series;
    if (labels.size == 0)
        return series_make(family, labels);

    size_t cost = cost_of(family);
    size_t spared = shard < 0 ? 0 : metrics->max_series / 16;
    if (metrics->series_count + cost + spared <= metrics->max_series) {
        series = series_make(family, labels);
        if (series != NULL) {
            series->is_capped = true;
            metrics->series_count += cost;
        }
        return series;
    }
    metrics->dropped++;
    metrics->is_dropping = true;
    struct buffer other;
    buffer_init(&other, 0);
    if (other_labels(labels, &other)) {
        series = table_get(&family->by_labels, buffer_slice(&other));
        if (series == NULL)
            series = series_make(family, buffer_slice(&other));
    }
    buffer_deinit(&other);
    return series;
}

static void *shard_take(struct metrics *metrics, int shard, size_t size)
{
    if (shard >= metrics->shard_count) {
        struct shard *shards =
            realloc(metrics->shards, ((size_t)shard + 1) * sizeof *shards);
        if (shards == NULL)
            return NULL;
        for (int i = metrics->shard_count; i <= shard; i++)
            shards[i] = (struct shard){NULL};
        metrics->shards = shards;
        metrics->shard_count = shard + 1;
    }
    struct shard_block *block = metrics->shards[shard].blocks;
    if (block == NULL || size > BLOCK_BYTES - block->used) {
        block = aligned_alloc(LINE, BLOCK_BYTES);
        if (block == NULL)
            return NULL;
        memset(block, 0, BLOCK_BYTES);
        block->next = metrics->shards[shard].blocks;
        block->used = LINE;
        metrics->shards[shard].blocks = block;
    }
    void *cell = (char *)block + block->used;
    block->used += size;
    return cell;
}

/* Under the lock. */
static void *cell_find(struct metrics *metrics, struct series *series, int shard,
                       size_t size)
{
    if (shard >= series->cell_count) {
        void **cells = realloc(series->cells, ((size_t)shard + 1) * sizeof *cells);
        if (cells == NULL)
            return NULL;
        for (int i = series->cell_count; i <= shard; i++)
            cells[i] = NULL;
        series->cells = cells;
        series->cell_count = shard + 1;
    }
    if (series->cells[shard] == NULL)
        series->cells[shard] = shard_take(metrics, shard, size);
    return series->cells[shard];
}

static void *cell_of(struct metrics *metrics, const char *name, const char *help,
                     enum metric_type type, bool in_us, struct slice labels, int shard,
                     size_t size)
{
    void *cell = NULL;

    assert(shard >= -1);
    pthread_mutex_lock(&metrics->lock);
    struct family *family = family_find(metrics, name, help, type, in_us);
    if (family != NULL) {
        struct series *series = series_find(metrics, family, labels, shard);
        if (series != NULL)
            cell = cell_find(metrics, series, shard + 1, size);
    }
    pthread_mutex_unlock(&metrics->lock);
    return cell;
}

struct metric_cell *metrics_counter(struct metrics *metrics, const char *name,
                                    const char *help, struct slice labels, int shard)
{
    struct metric_cell *cell = cell_of(metrics, name, help, METRIC_COUNTER, false, labels,
                                       shard, sizeof(struct metric_cell));
    return cell != NULL ? cell : &metrics->spare_cell;
}

struct metric_cell *metrics_gauge(struct metrics *metrics, const char *name,
                                  const char *help, struct slice labels, int shard)
{
    struct metric_cell *cell = cell_of(metrics, name, help, METRIC_GAUGE, false, labels,
                                       shard, sizeof(struct metric_cell));
    return cell != NULL ? cell : &metrics->spare_cell;
}

struct metric_cell *metrics_gauge_seconds(struct metrics *metrics, const char *name,
                                          const char *help, struct slice labels, int shard)
{
    struct metric_cell *cell = cell_of(metrics, name, help, METRIC_GAUGE, true, labels,
                                       shard, sizeof(struct metric_cell));
    return cell != NULL ? cell : &metrics->spare_cell;
}

struct metric_cell *metrics_counter_seconds(struct metrics *metrics, const char *name,
                                            const char *help, struct slice labels,
                                            int shard)
{
    struct metric_cell *cell = cell_of(metrics, name, help, METRIC_COUNTER, true, labels,
                                       shard, sizeof(struct metric_cell));
    return cell != NULL ? cell : &metrics->spare_cell;
}

struct metric_histogram *metrics_histogram(struct metrics *metrics, const char *name,
                                           const char *help, struct slice labels, int shard)
{
    struct metric_histogram *histogram =
        cell_of(metrics, name, help, METRIC_HISTOGRAM, true, labels, shard,
                sizeof(struct metric_histogram));
    return histogram != NULL ? histogram : &metrics->spare_histogram;
}

void metrics_hide(struct metrics *metrics, const char *name)
{
    pthread_mutex_lock(&metrics->lock);
    struct family *family = table_get(&metrics->by_name, slice_from_string(name));
    struct series *series = family == NULL ? NULL : family->first;
    for (; series != NULL; series = series->next)
        for (int i = 0; i < series->cell_count; i++)
            if (series->cells[i] != NULL)
                metric_set(series->cells[i], HIDDEN);
    pthread_mutex_unlock(&metrics->lock);
}

static void word_add(_Atomic uint64_t *word, uint64_t n)
{
    uint64_t value = atomic_load_explicit(word, memory_order_relaxed);
    atomic_store_explicit(word, value + n, memory_order_relaxed);
}

static uint64_t word_read(_Atomic uint64_t *word)
{
    return atomic_load_explicit(word, memory_order_relaxed);
}

void metric_observe_us(struct metric_histogram *histogram, uint64_t us)
{
    unsigned i = 0;
    while (i < METRIC_BUCKETS - 1 && us > bounds_us[i])
        i++;
    word_add(&histogram->buckets[i], 1);
    word_add(&histogram->count, 1);
    word_add(&histogram->sum_us, us);
}

static void print_sample(struct buffer *out, struct slice name, const char *suffix,
                         struct slice labels, const char *le)
{
    buffer_append_slice(out, name);
    buffer_append_slice(out, slice_from_string(suffix));
    if (labels.size > 0 || le != NULL) {
        buffer_append_byte(out, '{');
        buffer_append_slice(out, labels);
        if (le != NULL)
            buffer_printf(out, "%sle=\"%s\"", labels.size > 0 ? "," : "", le);
        buffer_append_byte(out, '}');
    }
    buffer_append_byte(out, ' ');
}

static void print_seconds(struct buffer *out, int64_t us)
{
    uint64_t size = us < 0 ? (uint64_t)-us : (uint64_t)us;
    buffer_printf(out, "%s%llu.%06llu\n", us < 0 ? "-" : "",
                  (unsigned long long)(size / 1000000),
                  (unsigned long long)(size % 1000000));
}

bool metric_label_read(struct slice labels, struct slice key, struct buffer *out)
{
    size_t at = 0;

    while (at < labels.size) {
        size_t start = at;
        while (at < labels.size && labels.data[at] != '=')
            at++;
        bool is_it = slice_equal(slice_sub(labels, start, at - start), key);
        for (at += 2; at < labels.size && labels.data[at] != '"'; at++) { /* after =" */
            char byte = labels.data[at];
            if (byte == '\\' && at + 1 < labels.size) {
                byte = labels.data[++at];
                byte = byte == 'n' ? '\n' : byte;
            }
            if (is_it)
                buffer_append_byte(out, byte);
        }
        if (is_it)
            return true;
        at += 2; /* the closing quote and a comma */
    }
    return false;
}

uint64_t metric_bound_us(unsigned bucket)
{
    return bucket < METRIC_BUCKETS - 1 ? bounds_us[bucket] : UINT64_MAX;
}

static void read_series(const struct family *family, const struct series *series,
                        struct metric_reading *reading)
{
    *reading = (struct metric_reading){.labels = series->labels};
    for (int i = 0; i < series->cell_count; i++) {
        if (series->cells[i] == NULL)
            continue;
        if (family->type != METRIC_HISTOGRAM) {
            struct metric_cell *cell = series->cells[i];
            reading->value += word_read(&cell->value);
            continue;
        }
        struct metric_histogram *histogram = series->cells[i];
        for (unsigned b = 0; b < METRIC_BUCKETS; b++) {
            /* The count is the sum of the buckets, not the cell's own count, so that a
             * concurrent observation cannot make +Inf and _count differ. */
            uint64_t count = word_read(&histogram->buckets[b]);
            reading->buckets[b] += count;
            reading->value += count;
        }
        reading->sum_us += word_read(&histogram->sum_us);
    }
}

static void render_histogram(const struct family *family,
                             const struct metric_reading *reading, struct buffer *out)
{
    uint64_t total = 0;

    for (unsigned b = 0; b < METRIC_BUCKETS; b++) {
        total += reading->buckets[b];
        print_sample(out, family->name, "_bucket", reading->labels, bounds_text[b]);
        buffer_printf(out, "%llu\n", (unsigned long long)total);
    }
    print_sample(out, family->name, "_sum", reading->labels, NULL);
    print_seconds(out, (int64_t)reading->sum_us);
    print_sample(out, family->name, "_count", reading->labels, NULL);
    buffer_printf(out, "%llu\n", (unsigned long long)total);
}

/* A retired series counts against the cap again, even if that exceeds it. */
static void revive(struct metrics *metrics, const struct family *family,
                   struct series *series)
{
    if (series->state == SERIES_RETIRED) {
        metrics->retired_count -= cost_of(family);
        metrics->series_count += cost_of(family);
    }
    series->state = SERIES_LIVE;
}

static void render_series(struct metrics *metrics, const struct family *family,
                          struct series *series, struct buffer *out)
{
    struct metric_reading reading;

    read_series(family, series, &reading);
    if (series->state == SERIES_RETIRED && reading.value == series->orphaned_value)
        return;
    if (series->state == SERIES_RETIRED)
        revive(metrics, family, series);
    if (family->type == METRIC_HISTOGRAM) {
        render_histogram(family, &reading, out);
        return;
    }
    if (reading.value == HIDDEN)
        return;
    print_sample(out, family->name, "", series->labels, NULL);
    if (family->in_us)
        print_seconds(out, (int64_t)reading.value);
    else if (family->type == METRIC_GAUGE)
        buffer_printf(out, "%lld\n", (long long)reading.value);
    else
        buffer_printf(out, "%llu\n", (unsigned long long)reading.value);
}

/* Families and series are only added and never move, so a traversal may release the lock
 * between two of them. */
static void yield_lock(struct metrics *metrics, unsigned *rendered)
{
    if (++*rendered % SERIES_PER_LOCK != 0)
        return;
    pthread_mutex_unlock(&metrics->lock);
    pthread_mutex_lock(&metrics->lock);
}

void metrics_each(struct metrics *metrics, const char *name,
                  void (*see)(void *owner, const struct metric_reading *reading),
                  void *owner)
{
    struct metric_reading reading;
    unsigned rendered = 0;

    pthread_mutex_lock(&metrics->lock);
    struct family *family = table_get(&metrics->by_name, slice_from_string(name));
    struct series *series = family == NULL ? NULL : family->first;
    for (; series != NULL; series = series->next) {
        read_series(family, series, &reading);
        see(owner, &reading);
        yield_lock(metrics, &rendered);
    }
    pthread_mutex_unlock(&metrics->lock);
}

static void age_orphan(struct metrics *metrics, const struct family *family,
                       struct series *series)
{
    struct metric_reading reading;

    read_series(family, series, &reading);
    /* A worker's gauge may still count something, such as the tunnels of a deleted Route.
     */
    const bool is_in_use =
        family->type == METRIC_GAUGE && series->cell_count > 1 && reading.value != 0;
    if (series->state == SERIES_LIVE || reading.value != series->orphaned_value ||
        is_in_use) {
        revive(metrics, family, series);
        series->state = SERIES_ORPHANED;
        series->orphaned_value = reading.value;
    } else if (series->state == SERIES_ORPHANED &&
               metrics->retired_count < metrics->max_series * RETIRED_FACTOR) {
        series->state = SERIES_RETIRED;
        metrics->retired_count += cost_of(family);
        metrics->series_count -= cost_of(family);
    }
}

void metrics_retire(struct metrics *metrics,
                    bool (*is_orphaned)(void *owner, struct slice labels), void *owner)
{
    unsigned visited = 0;

    pthread_mutex_lock(&metrics->lock);
    for (struct family *family = metrics->families; family != NULL; family = family->next) {
        for (struct series *series = family->first; series != NULL; series = series->next) {
            if (series->is_capped && is_orphaned(owner, series->labels))
                age_orphan(metrics, family, series);
            else
                revive(metrics, family, series);
            yield_lock(metrics, &visited);
        }
    }
    pthread_mutex_unlock(&metrics->lock);
}

static void render_head(struct buffer *out, struct slice name, const char *help,
                        const char *type)
{
    buffer_printf(out, "# HELP %.*s ", SLICE_ARG(name));
    for (; *help != '\0'; help++) {
        if (*help == '\n')
            buffer_append(out, "\\n", 2);
        else if (*help == '\\')
            buffer_append(out, "\\\\", 2);
        else
            buffer_append_byte(out, *help);
    }
    buffer_printf(out, "\n# TYPE %.*s %s\n", SLICE_ARG(name), type);
}

void metrics_render(struct metrics *metrics, struct buffer *out)
{
    static const char *const types[] = {"counter", "gauge", "histogram"};
    unsigned rendered = 0;

    pthread_mutex_lock(&metrics->lock);
    for (struct family *family = metrics->families; family != NULL; family = family->next) {
        if (family->first == NULL)
            continue;
        render_head(out, family->name, family->help, types[family->type]);
        for (struct series *series = family->first; series != NULL; series = series->next) {
            render_series(metrics, family, series, out);
            yield_lock(metrics, &rendered);
        }
    }
    uint64_t dropped = metrics->dropped;
    pthread_mutex_unlock(&metrics->lock);

    render_head(out, SLICE("gw_metrics_series_dropped_total"),
                "Series counted as _other because the limit on series was reached.",
                "counter");
    buffer_printf(out, "gw_metrics_series_dropped_total %llu\n",
                  (unsigned long long)dropped);
}
