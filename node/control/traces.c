/* Workers have written the spans already, each with a comma behind it, so a batch is bytes
 * between a head and an end. One that was not taken is sent again, later each time, and
 * given up after some tries: the next may fare better. */
#include "node/control/traces.h"

#include "base/list.h"
#include "base/log.h"
#include "node/control/outgoing.h"
#include "node/control/post.h"
#include "node/control/room.h"
#include "pki/key.h"

#include <stdio.h>
#include <stdlib.h>

#define BATCH_BYTES  ((size_t)512 << 10) /* one that has as many gets no more */
#define BATCH_MAX    ((size_t)4 << 20)   /* a ring's at once behind that */
#define HEAD_BYTES   ((size_t)64 << 10)
#define TRIES        5u
#define RETRY_MS     1000u
#define RETRY_MAX_MS 30000u
#define COMPLAIN_MS  60000u
#define TARGET       "/v1/traces"

struct batch {
    struct list_link link;
    size_t count;
    unsigned tries;
    struct buffer spans;
};

struct traces {
    struct control *control;
    struct tls_context *tls;
    struct traces_counts counts;
    struct list_link batches; /* the first is the one under way */
    struct post *post;
    uint64_t until_ms; /* of the post */
    uint64_t due_ms;
    uint64_t revision; /* of the Cluster that was sent by */
    unsigned failures; /* in a row */
    uint64_t complained_ms;
    bool is_stopped;
};

struct slice traces_target(struct slice target, char *out, size_t room)
{
    const struct slice end = SLICE(TARGET);

    target = slice_sub(target, 0, slice_find_byte(target, '?'));
    while (target.size > 0 && target.data[target.size - 1] == '/')
        target.size--;
    if (target.size >= end.size &&
        slice_equal(slice_from(target, target.size - end.size), end))
        return target;
    int size = snprintf(out, room, "%.*s" TARGET, SLICE_ARG(target));
    return slice_of(out, size < (int)room ? (size_t)size : room - 1);
}

/* ---- what waits ---- */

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

/* One that has room, and is not under way. NULL: out of memory. */
static struct batch *open_batch(struct traces *traces)
{
    struct batch *batch = container_of(traces->batches.prev, struct batch, link);

    if (!list_is_empty(&traces->batches) && batch->spans.size < BATCH_BYTES &&
        (traces->post == NULL || traces->batches.next != &batch->link) && batch->tries == 0)
        return batch;
    batch = calloc(1, sizeof *batch);
    if (batch != NULL) {
        buffer_init(&batch->spans, BATCH_MAX);
        list_append(&traces->batches, &batch->link);
    }
    return batch;
}

/* Where so many spans end that begin at `at`: each is a line. */
static size_t end_of(const struct buffer *spans, size_t at, size_t count)
{
    for (; count > 0; count--)
        at += slice_find_byte(slice_from(buffer_slice(spans), at), '\n') + 1;
    return at;
}

static void gather(struct traces *traces, uint64_t queue)
{
    const struct control_side *side = &traces->control->side;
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
        if (batch->count == 0)
            forget(traces, batch);
        if (count == 0)
            return;
    }
}

/* ---- how it went ---- */

static void complain(struct traces *traces, const char *why)
{
    uint64_t now_ms = control_now_ms(traces->control);

    if (traces->complained_ms != 0 && now_ms - traces->complained_ms < COMPLAIN_MS)
        return;
    traces->complained_ms = now_ms;
    log_event(LOG_WARN, "control", "the collector takes no spans", LOG_STR("why", why),
              LOG_U64("waiting", traces->counts.waiting),
              LOG_U64("dropped", traces->counts.dropped));
}

/* OTLP says which answers mean "later"; all others would be the same again. */
static bool may_retry(unsigned status)
{
    return status == 0 || status == 429 || (status >= 502 && status <= 504);
}

static void settle(struct traces *traces, unsigned status, const char *why)
{
    struct batch *batch = container_of(traces->batches.next, struct batch, link);
    uint64_t wait_ms = RETRY_MS;

    traces->post = NULL;
    if (status >= 200 && status < 300) {
        traces->counts.sent += batch->count;
        traces->failures = 0;
        traces->due_ms = 0;
        forget(traces, batch);
        return;
    }
    complain(traces, why);
    for (unsigned i = 0; i < traces->failures && wait_ms < RETRY_MAX_MS; i++)
        wait_ms *= 2;
    traces->failures++;
    traces->due_ms =
        control_now_ms(traces->control) + (wait_ms < RETRY_MAX_MS ? wait_ms : RETRY_MAX_MS);
    if (may_retry(status) && ++batch->tries < TRIES)
        return;
    traces->counts.refused += batch->count;
    forget(traces, batch);
}

static void send_next(struct traces *traces);

static void posted(void *owner, unsigned status, const char *why)
{
    struct traces *traces = owner;
    char text[32];

    snprintf(text, sizeof text, "it answers %u", status);
    settle(traces, status, status == 0 ? why : text);
    if (traces->failures == 0)
        send_next(traces);
}

/* ---- what is sent ---- */

static void put(struct emit *emit, const char *key, struct slice value)
{
    emit_object(emit);
    emit_text(emit, "key", slice_from_string(key));
    emit_key(emit, "value");
    emit_object(emit);
    emit_text(emit, "stringValue", value);
    emit_object_end(emit);
    emit_object_end(emit);
}

/* All before the spans; what is open is closed by END. */
#define END "]}]}]}"
static void write_front(const struct control *control, struct buffer *out)
{
    struct emit emit;

    emit_init(&emit, out, false);
    emit_object(&emit);
    emit_key(&emit, "resourceSpans");
    emit_array(&emit);
    emit_object(&emit);
    emit_key(&emit, "resource");
    emit_object(&emit);
    emit_key(&emit, "attributes");
    emit_array(&emit);
    put(&emit, "service.name", SLICE("quorumgate"));
    put(&emit, "service.namespace", slice_from_string(control->nodes.cluster_name));
    put(&emit, "service.instance.id", slice_from_string(control->options.identity.name));
    put(&emit, "service.version", SLICE(CONTROL_VERSION));
    put(&emit, "gw.region", slice_from_string(control->region));
    emit_array_end(&emit);
    emit_object_end(&emit);
    emit_key(&emit, "scopeSpans");
    emit_array(&emit);
    emit_object(&emit);
    emit_key(&emit, "scope");
    emit_object(&emit);
    emit_text(&emit, "name", SLICE("quorumgate"));
    emit_object_end(&emit);
    emit_key(&emit, "spans");
    emit_array(&emit);
}

static bool write_request(const struct control *control, const struct resource *cluster,
                          const struct post_place *place, struct slice spans,
                          struct buffer *out, struct error *err)
{
    const struct cluster_otlp *otlp = cluster->cluster->telemetry.otlp;
    struct buffer front;
    char room[1024];
    struct slice target = traces_target(place->target, room, sizeof room);

    buffer_init(&front, HEAD_BYTES);
    write_front(control, &front);
    spans.size -= 2; /* the last comma, and LF */
    buffer_printf(out,
                  "POST %.*s HTTP/1.1\r\nhost: %.*s\r\nuser-agent: quorumgate\r\n"
                  "content-type: application/json\r\ncontent-length: %zu\r\n"
                  "connection: close\r\n",
                  SLICE_ARG(target), SLICE_ARG(place->authority),
                  front.size + spans.size + sizeof END - 1);
    bool ok = outgoing_headers(control, cluster, "spec.telemetry.otlp.headers",
                               otlp->headers.items, otlp->headers.count, out, err);
    buffer_append_slice(out, SLICE("\r\n"));
    buffer_append_slice(out, buffer_slice(&front));
    buffer_append_slice(out, spans);
    buffer_append_slice(out, SLICE(END));
    if (ok && (out->failed || front.failed)) {
        error_set(err, GW_NO_MEMORY, "out of memory");
        ok = false;
    }
    buffer_deinit(&front);
    return ok;
}

static const struct resource *collector_of(const struct traces *traces)
{
    const struct edition *visible = traces->control->visible;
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
    struct tls_context *tls = NULL;
    struct post_place place;
    struct buffer request;

    if (cluster == NULL || traces->is_stopped || list_is_empty(&traces->batches))
        return;
    const struct cluster_otlp *otlp = cluster->cluster->telemetry.otlp;
    const struct batch *batch = container_of(traces->batches.next, struct batch, link);
    buffer_init(&request, BATCH_MAX + 2 * HEAD_BYTES);
    if (!post_place_read(otlp->endpoint, &place))
        error_set(&err, GW_INVALID, "its url has no host");
    else if ((!place.is_https || (tls = outgoing_tls(&traces->tls, &err)) != NULL) &&
             write_request(traces->control, cluster, &place, buffer_slice(&batch->spans),
                           &request, &err))
        traces->post =
            post_start(traces->control->loop, &place, tls, buffer_slice(&request),
                       otlp->timeout_ms, posted, traces, &err);
    key_buffer_wipe(&request);
    traces->until_ms = control_now_ms(traces->control) + otlp->timeout_ms;
    if (traces->post == NULL)
        settle(traces, 0, err.text);
}

/* ---- life ---- */

struct traces *traces_new(struct control *control)
{
    struct traces *traces = calloc(1, sizeof *traces);

    if (traces != NULL) {
        traces->control = control;
        list_init(&traces->batches);
    }
    return traces;
}

void traces_stop(struct traces *traces)
{
    if (traces == NULL)
        return;
    traces->is_stopped = true;
    post_cancel(traces->post);
    traces->post = NULL;
}

void traces_free(struct traces *traces)
{
    if (traces == NULL)
        return;
    forget_all(traces);
    tls_context_unref(traces->tls);
    free(traces);
}

void traces_tick(struct traces *traces, uint64_t now_ms)
{
    const struct resource *cluster = collector_of(traces);

    if (traces->is_stopped || !traces->control->has_side)
        return;
    if (traces->post != NULL && (cluster == NULL || now_ms >= traces->until_ms)) {
        post_cancel(traces->post);
        settle(traces, 0, "no answer in time");
    }
    if (cluster == NULL) {
        forget_all(traces);
        return;
    }
    if (traces->revision != cluster->mod_revision) { /* it may have been mended */
        traces->revision = cluster->mod_revision;
        traces->due_ms = traces->failures = 0;
    }
    gather(traces, (uint64_t)cluster->cluster->telemetry.otlp->queue);
    if (traces->post == NULL && now_ms >= traces->due_ms)
        send_next(traces);
}

const struct traces_counts *traces_counts(const struct traces *traces)
{
    return &traces->counts;
}
