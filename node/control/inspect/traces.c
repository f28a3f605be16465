/* Workers have already serialized the spans, each with a trailing comma, so a batch needs
 * only a prefix and a suffix. A failed batch is retried with backoff and dropped after a
 * few attempts, because the next batch may succeed. */
#include "node/control/inspect/traces.h"

#include "base/list.h"
#include "base/log.h"
#include "net/http/http_client.h"
#include "node/control/core/control_internal.h"
#include "node/control/core/outgoing_secrets.h"
#include "node/control/util/otlp_response.h"
#include "pki/key.h"

#include <stdlib.h>

#define BATCH_BYTES     ((size_t)512 << 10) /* a batch of this size gets no more spans */
#define BATCH_MAX       ((size_t)4 << 20)   /* allows one more ring of spans after that */
#define HEAD_BYTES      ((size_t)64 << 10)
#define RESPONSE_MAX    ((size_t)1 << 20)
#define TRIES           5u
#define RETRY_MS        1000u
#define RETRY_MAX_MS    30000u
#define LOG_INTERVAL_MS 60000u
#define TARGET          "/v1/traces"

struct batch {
    struct list_link link;
    size_t count;
    unsigned tries;
    struct buffer spans;
};

struct traces {
    struct control *control;
    struct http_client client;
    struct traces_counts counts;
    struct list_link batches;       /* the first is the one being sent */
    struct http_transfer *transfer; /* NULL: no request is in flight */
    uint64_t due_ms;
    uint64_t revision; /* of the Cluster at the last send */
    unsigned failures; /* in a row */
    uint64_t complained_ms, partial_logged_ms;
    bool is_stopped;
};

/* Appends "/v1/traces" to the endpoint's path unless it is there, and keeps the query. */
static void write_url(struct slice endpoint, struct buffer *out)
{
    endpoint = slice_sub(endpoint, 0, slice_find_byte(endpoint, '#'));
    struct slice base = slice_sub(endpoint, 0, slice_find_byte(endpoint, '?'));
    const struct slice query = slice_from(endpoint, base.size);

    while (slice_ends_with(base, SLICE("/")))
        base.size--;
    buffer_append_slice(out, base);
    if (!slice_ends_with(base, SLICE(TARGET)))
        buffer_append_slice(out, SLICE(TARGET));
    buffer_append_slice(out, query);
}

/* ---- queue ---- */

static void forget(struct traces *traces, struct batch *batch)
{
    list_remove(&batch->link);
    traces->counts.waiting -= batch->count;
    buffer_deinit(&batch->spans);
    free(batch);
}

static void forget_all(struct traces *traces)
{
    list_each (&traces->batches, link) {
        struct batch *batch = container_of(link, struct batch, link);
        traces->counts.dropped += batch->count;
        forget(traces, batch);
    }
}

/* Returns a batch that has space and is not in flight. NULL: out of memory. */
static struct batch *open_batch(struct traces *traces)
{
    struct batch *batch = container_of(traces->batches.prev, struct batch, link);

    if (!list_is_empty(&traces->batches) && batch->spans.size < BATCH_BYTES &&
        (traces->transfer == NULL || traces->batches.next != &batch->link) &&
        batch->tries == 0)
        return batch;
    batch = calloc(1, sizeof *batch);
    if (batch != NULL) {
        buffer_init(&batch->spans, BATCH_MAX);
        list_append(&traces->batches, &batch->link);
    }
    return batch;
}

/* Returns the end offset of that many spans from `at`. Each span is one line. */
static size_t end_of(const struct buffer *spans, size_t at, size_t count)
{
    for (; count > 0; count--)
        at += slice_find_byte(slice_from(buffer_slice(spans), at), '\n') + 1;
    return at;
}

static void gather(struct traces *traces, uint64_t queue)
{
    const struct control_data_plane *side = &traces->control->side;
    struct batch *batch;

    while ((batch = open_batch(traces)) != NULL) {
        size_t before = batch->spans.size;
        size_t count = side->spans(side->owner, &batch->spans);
        size_t kept = batch->spans.failed || traces->counts.waiting >= queue
                          ? 0
                          : (size_t)(queue - traces->counts.waiting);
        batch->spans.failed = false;
        if (kept < count)
            batch->spans.size = end_of(&batch->spans, before, kept);
        else
            kept = count;
        batch->count += kept;
        traces->counts.waiting += kept;
        traces->counts.dropped += count - kept;
        if (count > 0)
            continue;
        if (batch->count == 0)
            forget(traces, batch);
        return;
    }
}

/* ---- outcomes ---- */

/* Limits a kind of warning to one per LOG_INTERVAL_MS. */
static bool may_log(const struct traces *traces, uint64_t *logged_ms)
{
    const uint64_t now_ms = control_now_ms(traces->control);

    if (*logged_ms != 0 && now_ms - *logged_ms < LOG_INTERVAL_MS)
        return false;
    *logged_ms = now_ms;
    return true;
}

static void log_failure(struct traces *traces, const char *why)
{
    if (!may_log(traces, &traces->complained_ms))
        return;
    log_event(LOG_WARN, "control", "the collector takes no spans", LOG_STR("why", why),
              LOG_U64("waiting", traces->counts.waiting),
              LOG_U64("dropped", traces->counts.dropped),
              LOG_MESSAGE("cannot export spans to the collector"));
}

/* OTLP/HTTP, "Retryable Response Codes". Status 0 is a failure without a response. */
static bool may_retry(unsigned status)
{
    return status == 0 || status == 429 || (status >= 502 && status <= 504);
}

/* OTLP forbids retrying a partial success. */
static void count_accepted(struct traces *traces, size_t count,
                           const struct http_outcome *outcome)
{
    struct otlp_partial_success partial;

    otlp_response_read(outcome->content_type, outcome->body, &partial);
    const uint64_t rejected =
        partial.rejected_spans < count ? partial.rejected_spans : count;
    traces->counts.sent += count - rejected;
    traces->counts.refused += rejected;
    if ((rejected > 0 || partial.message[0] != '\0') &&
        may_log(traces, &traces->partial_logged_ms))
        log_event(LOG_WARN, "control", "the collector reported a partial success",
                  LOG_U64("rejected", rejected), LOG_U64("accepted", count - rejected),
                  LOG_STR("why", partial.message),
                  LOG_MESSAGE(
                      "the collector accepted the batch with rejected spans or a warning"));
}

/* A 2xx counts even if its body is unreadable: a retry would duplicate the spans. */
static void settle(struct traces *traces, const struct http_outcome *outcome)
{
    struct batch *batch = container_of(traces->batches.next, struct batch, link);
    uint64_t wait_ms = RETRY_MS;

    traces->transfer = NULL;
    if (outcome->status / 100 == 2) {
        count_accepted(traces, batch->count, outcome);
        traces->failures = 0;
        traces->due_ms = 0;
        forget(traces, batch);
        return;
    }
    log_failure(traces, outcome->error);
    for (unsigned i = 0; i < traces->failures && wait_ms < RETRY_MAX_MS; i++)
        wait_ms *= 2;
    if (wait_ms > RETRY_MAX_MS)
        wait_ms = RETRY_MAX_MS;
    if (wait_ms < outcome->retry_after_ms)
        wait_ms = outcome->retry_after_ms;
    traces->failures++;
    traces->due_ms = control_now_ms(traces->control) + wait_ms;
    if (may_retry(outcome->status) && ++batch->tries < TRIES)
        return;
    traces->counts.refused += batch->count;
    forget(traces, batch);
}

static void send_next(struct traces *traces);

static void on_outcome(void *owner, const struct http_outcome *outcome)
{
    struct traces *traces = owner;

    settle(traces, outcome);
    if (traces->failures == 0)
        send_next(traces);
}

/* ---- sending ---- */

static void put(struct json_writer *writer, const char *key, struct slice value)
{
    json_write_object(writer);
    json_write_text(writer, "key", slice_from_string(key));
    json_write_key(writer, "value");
    json_write_object(writer);
    json_write_text(writer, "stringValue", value);
    json_write_object_end(writer);
    json_write_object_end(writer);
}

/* The prefix before the spans. END closes what it opens. */
#define END "]}]}]}"
static void write_front(const struct control *control, struct buffer *out)
{
    struct json_writer writer;

    json_writer_init(&writer, out, false);
    json_write_object(&writer);
    json_write_key(&writer, "resourceSpans");
    json_write_array(&writer);
    json_write_object(&writer);
    json_write_key(&writer, "resource");
    json_write_object(&writer);
    json_write_key(&writer, "attributes");
    json_write_array(&writer);
    put(&writer, "service.name", SLICE("quorumgate"));
    put(&writer, "service.namespace", slice_from_string(control->nodes.cluster_name));
    put(&writer, "service.instance.id", slice_from_string(control->options.identity.name));
    put(&writer, "service.version", SLICE(CONTROL_VERSION));
    put(&writer, "gw.region", slice_from_string(control->region));
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    json_write_key(&writer, "scopeSpans");
    json_write_array(&writer);
    json_write_object(&writer);
    json_write_key(&writer, "scope");
    json_write_object(&writer);
    json_write_text(&writer, "name", SLICE("quorumgate"));
    json_write_object_end(&writer);
    json_write_key(&writer, "spans");
    json_write_array(&writer);
}

static void write_body(const struct control *control, struct slice spans,
                       struct buffer *out)
{
    write_front(control, out);
    buffer_append(out, spans.data, spans.size - 2); /* without the last comma and LF */
    buffer_append_slice(out, SLICE(END));
}

static const struct resource *collector_of(const struct traces *traces)
{
    const struct catalog_version *visible = traces->control->visible;
    const struct resource *cluster =
        visible == NULL ? NULL : catalog_any(&visible->catalog, KIND_CLUSTER);

    return cluster == NULL || cluster->cluster->telemetry.otlp == NULL ||
                   cluster->cluster->telemetry.otlp->endpoint.size == 0
               ? NULL
               : cluster;
}

static void send_next(struct traces *traces)
{
    const struct resource *cluster = collector_of(traces);
    struct error err = ERROR_NONE;
    struct buffer url, headers, body;

    if (cluster == NULL || traces->is_stopped || list_is_empty(&traces->batches))
        return;
    const struct cluster_otlp *otlp = cluster->cluster->telemetry.otlp;
    const struct batch *batch = container_of(traces->batches.next, struct batch, link);
    buffer_init(&url, 0);
    buffer_init(&headers, HEAD_BYTES);
    buffer_init(&body, BATCH_MAX + HEAD_BYTES);
    write_url(otlp->endpoint, &url);
    write_body(traces->control, buffer_slice(&batch->spans), &body);
    if (outgoing_headers(traces->control, cluster, "spec.telemetry.otlp.headers",
                         otlp->headers.items, otlp->headers.count, &headers, &err)) {
        const struct http_request request = {
            .method = SLICE("POST"),
            .headers =
                SLICE("user-agent: " HTTP_USER_AGENT
                      "\r\ncontent-type: application/json\r\naccept-encoding: gzip\r\n"),
            .secret_headers = buffer_slice(&headers),
            .body = buffer_slice(&body),
            .keeps_alive = true,
            .read_body = HTTP_READ_2XX_BODY,
            .body_max_bytes = RESPONSE_MAX};
        const struct http_transfer_options options = {.url = buffer_slice(&url),
                                                      .timeout_ms = otlp->timeout_ms,
                                                      .done = on_outcome,
                                                      .owner = traces};
        if (url.failed || headers.failed || body.failed)
            error_set(&err, GW_NO_MEMORY, "out of memory");
        else
            traces->transfer = http_client_start(&traces->client, &request, &options, &err);
    }
    buffer_deinit(&url);
    buffer_wipe(&headers);
    buffer_deinit(&body);
    if (traces->transfer == NULL)
        settle(traces, &(struct http_outcome){.error = err.text});
}

/* ---- lifecycle ---- */

struct traces *traces_new(struct control *control)
{
    struct traces *traces = calloc(1, sizeof *traces);

    if (traces != NULL) {
        traces->control = control;
        list_init(&traces->batches);
        http_client_init(&traces->client, control->loop);
    }
    return traces;
}

void traces_stop(struct traces *traces)
{
    if (traces == NULL)
        return;
    traces->is_stopped = true;
    http_client_cancel(traces->transfer);
    traces->transfer = NULL;
    http_client_deinit(&traces->client);
}

void traces_free(struct traces *traces)
{
    if (traces == NULL)
        return;
    forget_all(traces);
    free(traces);
}

void traces_tick(struct traces *traces, uint64_t now_ms)
{
    const struct resource *cluster = collector_of(traces);

    if (traces->is_stopped || !traces->control->has_side)
        return;
    if (cluster == NULL) {
        http_client_cancel(traces->transfer);
        traces->transfer = NULL;
        forget_all(traces);
        return;
    }
    if (traces->revision !=
        cluster->mod_revision) { /* the settings may have been corrected */
        traces->revision = cluster->mod_revision;
        traces->due_ms = traces->failures = 0;
    }
    gather(traces, (uint64_t)cluster->cluster->telemetry.otlp->queue);
    if (traces->transfer == NULL && now_ms >= traces->due_ms)
        send_next(traces);
}

const struct traces_counts *traces_counts(const struct traces *traces)
{
    return &traces->counts;
}

static enum result on_start(struct control *control, struct error *err)
{
    control->traces = traces_new(control);
    return control->traces != NULL ? GW_OK : error_set(err, GW_NO_MEMORY, "start");
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    traces_tick(control->traces, now_ms);
}

static void on_stop(struct control *control)
{
    traces_stop(control->traces);
}

static void on_close(struct control *control)
{
    traces_free(control->traces);
    control->traces = NULL;
}

static struct control_module traces_module = {
    .name = "traces",
    .order = ORDER_TRACES,
    .start = on_start,
    .tick = on_tick,
    .stop = on_stop,
    .close = on_close,
};
CONTROL_MODULE(traces_module);
