#include "node/control/util/traffic_read.h"

struct reader {
    void (*see)(void *owner, const struct traffic_item *item);
    void *owner;
    struct buffer name, word;
};

static struct slice read_label(struct slice labels, struct slice key, struct buffer *out)
{
    buffer_reset(out);
    metric_label_read(labels, key, out);
    return buffer_slice(out);
}

static void visit_responses(void *owner, const struct metric_reading *reading)
{
    struct reader *reader = owner;
    struct slice class = read_label(reading->labels, SLICE("code_class"), &reader->word);

    reader->see(reader->owner,
                &(struct traffic_item){
                    .sort = TRAFFIC_ROUTES,
                    .name = read_label(reading->labels, SLICE("route"), &reader->name),
                    .class = slice_equal(class, SLICE("5xx"))   ? TRAFFIC_FAILED
                             : slice_equal(class, SLICE("4xx")) ? TRAFFIC_REFUSED
                                                                : TRAFFIC_GOOD,
                    .count = reading->value,
                    .buckets = reading->buckets});
}

static void visit_attempts(void *owner, const struct metric_reading *reading)
{
    struct reader *reader = owner;
    struct slice outcome = read_label(reading->labels, SLICE("outcome"), &reader->word);

    reader->see(reader->owner,
                &(struct traffic_item){
                    .sort = TRAFFIC_SERVICES,
                    .name = read_label(reading->labels, SLICE("service"), &reader->name),
                    .class = slice_equal(outcome, SLICE("success"))     ? TRAFFIC_GOOD
                             : slice_equal(outcome, SLICE("cancelled")) ? TRAFFIC_CANCELLED
                                                                        : TRAFFIC_FAILED,
                    .count = reading->value});
}

static void visit_latencies(void *owner, const struct metric_reading *reading)
{
    struct reader *reader = owner;

    reader->see(reader->owner,
                &(struct traffic_item){
                    .sort = TRAFFIC_SERVICES,
                    .name = read_label(reading->labels, SLICE("service"), &reader->name),
                    .buckets = reading->buckets});
}

void traffic_read(struct metrics *metrics,
                  void (*see)(void *owner, const struct traffic_item *item), void *owner)
{
    struct reader reader = {.see = see, .owner = owner};

    buffer_init(&reader.name, 0);
    buffer_init(&reader.word, 0);
    metrics_each(metrics, "gw_http_request_duration_seconds", visit_responses, &reader);
    metrics_each(metrics, "gw_upstream_requests_total", visit_attempts, &reader);
    metrics_each(metrics, "gw_upstream_request_duration_seconds", visit_latencies, &reader);
    buffer_deinit(&reader.name);
    buffer_deinit(&reader.word);
}
