/* Latency quantiles are interpolated from histogram buckets as Prometheus does it, so they
 * match a graph of the same moment. */
#include "node/control/inspect/live_traffic.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define FADES_TO 0.8

struct traffic_row {
    char *name; /* owned */
    size_t name_size;
    /* Counter values, indexed by TRAFFIC_GOOD, _REFUSED and _FAILED. */
    uint64_t now[3], before[3];
    uint64_t buckets_now[METRIC_BUCKETS], buckets_before[METRIC_BUCKETS];
    double counts[3], buckets[METRIC_BUCKETS]; /* with exponential decay */
};

struct sample {
    struct traffic *traffic;
    bool failed;
};

void traffic_init(struct traffic *traffic)
{
    *traffic = (struct traffic){0};
    for (size_t i = 0; i < TRAFFIC_SORTS; i++)
        table_init(&traffic->rows[i]);
}

void traffic_deinit(struct traffic *traffic)
{
    for (size_t i = 0; i < TRAFFIC_SORTS; i++) {
        struct table_slot *slot;
        size_t position = 0;
        while ((slot = table_next(&traffic->rows[i], &position)) != NULL) {
            struct traffic_row *row = slot->value;
            free(row->name);
            free(row);
        }
        table_deinit(&traffic->rows[i]);
    }
}

/* NULL: no memory. */
static struct traffic_row *row_of(struct sample *sample, const struct traffic_item *item)
{
    struct table *rows = &sample->traffic->rows[item->sort];
    struct traffic_row *row = table_get(rows, item->name);

    if (row != NULL)
        return row;
    row = calloc(1, sizeof *row);
    if (row != NULL) {
        row->name = slice_to_string(item->name);
        row->name_size = item->name.size;
    }
    if (row == NULL || row->name == NULL ||
        !table_put(rows, slice_of(row->name, row->name_size), row)) {
        if (row != NULL)
            free(row->name);
        free(row);
        sample->failed = true;
        return NULL;
    }
    return row;
}

static void visit_item(void *owner, const struct traffic_item *item)
{
    struct traffic_row *row = row_of(owner, item);

    if (row == NULL || item->class == TRAFFIC_CANCELLED)
        return;
    row->now[item->class] += item->count;
    for (unsigned i = 0; item->buckets != NULL && i < METRIC_BUCKETS; i++)
        row->buckets_now[i] += item->buckets[i];
}

/* Counters only increase, so a lower value means a reset. */
static uint64_t counter_delta(uint64_t now, uint64_t before)
{
    return now >= before ? now - before : now;
}

static void fade(struct traffic_row *row, bool is_first)
{
    for (unsigned i = 0; i < 3; i++) {
        row->counts[i] =
            row->counts[i] * FADES_TO +
            (is_first ? 0 : (double)counter_delta(row->now[i], row->before[i]));
        row->before[i] = row->now[i];
        row->now[i] = 0;
    }
    for (unsigned i = 0; i < METRIC_BUCKETS; i++) {
        row->buckets[i] =
            row->buckets[i] * FADES_TO +
            (is_first ? 0
                      : (double)counter_delta(row->buckets_now[i], row->buckets_before[i]));
        row->buckets_before[i] = row->buckets_now[i];
        row->buckets_now[i] = 0;
    }
}

bool traffic_update(struct traffic *traffic, struct metrics *metrics, uint64_t now_ms)
{
    const bool is_first = traffic->looked_ms == 0;
    struct sample sample = {.traffic = traffic};

    traffic_read(metrics, visit_item, &sample);
    traffic->responded = traffic->refused = traffic->failed = 0;
    for (size_t i = 0; i < TRAFFIC_SORTS; i++) {
        struct table_slot *slot;
        size_t position = 0;
        while ((slot = table_next(&traffic->rows[i], &position)) != NULL) {
            struct traffic_row *row = slot->value;
            if (i == TRAFFIC_ROUTES && !is_first) {
                uint64_t refused = counter_delta(row->now[1], row->before[1]);
                uint64_t failed = counter_delta(row->now[2], row->before[2]);
                traffic->responded +=
                    counter_delta(row->now[0], row->before[0]) + refused + failed;
                traffic->refused += refused;
                traffic->failed += failed;
            }
            fade(row, is_first);
        }
    }
    traffic->seconds = is_first ? 0 : (double)(now_ms - traffic->looked_ms) / 1000;
    traffic->span = traffic->span * FADES_TO + traffic->seconds;
    traffic->looked_ms = now_ms != 0 ? now_ms : 1;
    return !sample.failed;
}

/* ---- output ---- */

/* Returns the `share` quantile of the latency in ms, or 0 without requests. */
static double quantile_ms(const double buckets[METRIC_BUCKETS], double share)
{
    double total = 0, below = 0;
    unsigned i = 0;

    for (unsigned b = 0; b < METRIC_BUCKETS; b++)
        total += buckets[b];
    if (total < 0.01)
        return 0;
    for (; i < METRIC_BUCKETS - 1 && below + buckets[i] < total * share; i++)
        below += buckets[i];
    double from_us = i == 0 ? 0 : (double)metric_bound_us(i - 1);
    if (i == METRIC_BUCKETS - 1)
        return from_us / 1000; /* a lower bound */
    double part = buckets[i] > 0 ? (total * share - below) / buckets[i] : 1;
    return (from_us + ((double)metric_bound_us(i) - from_us) * part) / 1000;
}

static void emit_number(struct json_writer *writer, const char *key, double value)
{
    char text[32];
    int size = snprintf(text, sizeof text, "%.2f", isfinite(value) ? value : 0);

    json_write_key(writer, key);
    json_write_raw(writer, slice_of(text, (size_t)size));
}

static double all(const struct traffic_row *row)
{
    return row->counts[0] + row->counts[1] + row->counts[2];
}

static int worst_first(const void *left, const void *right)
{
    const struct traffic_row *a = *(struct traffic_row *const *)left;
    const struct traffic_row *b = *(struct traffic_row *const *)right;

    if (a->counts[2] != b->counts[2])
        return a->counts[2] > b->counts[2] ? -1 : 1;
    if (all(a) != all(b))
        return all(a) > all(b) ? -1 : 1;
    return slice_compare(slice_of(a->name, a->name_size), slice_of(b->name, b->name_size));
}

static void emit_row(struct json_writer *writer, const struct traffic_row *row, double span)
{
    const double per_second = span > 0 ? 1 / span : 0;

    json_write_object(writer);
    json_write_key(writer, "name");
    json_write_string(writer, slice_of(row->name, row->name_size));
    emit_number(writer, "rate", all(row) * per_second);
    emit_number(writer, "refused", row->counts[1] * per_second);
    emit_number(writer, "failed", row->counts[2] * per_second);
    emit_number(writer, "p50Ms", quantile_ms(row->buckets, 0.5));
    emit_number(writer, "p99Ms", quantile_ms(row->buckets, 0.99));
    json_write_object_end(writer);
}

/* Returns how many were left out. */
static size_t emit_rows(const struct traffic *traffic, enum traffic_kind sort,
                        struct json_writer *writer)
{
    const struct table *rows = &traffic->rows[sort];
    struct traffic_row **sorted = malloc((rows->count + 1) * sizeof(struct traffic_row *));
    struct table_slot *slot;
    size_t count = 0, position = 0;

    while (sorted != NULL && (slot = table_next(rows, &position)) != NULL)
        sorted[count++] = slot->value;
    if (count > 0)
        qsort(sorted, count, sizeof(struct traffic_row *), worst_first);
    json_write_array(writer);
    for (size_t i = 0; i < count && i < TRAFFIC_ROWS_MAX; i++)
        emit_row(writer, sorted[i], traffic->span);
    json_write_array_end(writer);
    free(sorted);
    return count > TRAFFIC_ROWS_MAX ? count - TRAFFIC_ROWS_MAX : 0;
}

void traffic_emit(const struct traffic *traffic, struct json_writer *writer)
{
    const double per_second = traffic->seconds > 0 ? 1 / traffic->seconds : 0;
    double buckets[METRIC_BUCKETS] = {0};
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&traffic->rows[TRAFFIC_ROUTES], &position)) != NULL)
        for (unsigned i = 0; i < METRIC_BUCKETS; i++)
            buckets[i] += ((struct traffic_row *)slot->value)->buckets[i];
    json_write_key(writer, "traffic");
    json_write_object(writer);
    emit_number(writer, "rate", (double)traffic->responded * per_second);
    emit_number(writer, "refused", (double)traffic->refused * per_second);
    emit_number(writer, "failed", (double)traffic->failed * per_second);
    emit_number(writer, "p50Ms", quantile_ms(buckets, 0.5));
    emit_number(writer, "p99Ms", quantile_ms(buckets, 0.99));
    json_write_object_end(writer);
    json_write_key(writer, "routes");
    size_t routes_more = emit_rows(traffic, TRAFFIC_ROUTES, writer);
    json_write_key(writer, "services");
    size_t services_more = emit_rows(traffic, TRAFFIC_SERVICES, writer);
    json_write_key(writer, "routesMore");
    json_write_u64(writer, routes_more);
    json_write_key(writer, "servicesMore");
    json_write_u64(writer, services_more);
}
