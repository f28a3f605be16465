/* A status message is delayed but never early, so a sample can only underestimate a peer's
 * clock: by the one-way latency, and by up to a second on a new link. Higher samples count
 * at once, lower ones only when they persist. Offsets refer to monotonic time, so a step of
 * this node's own clock shows at once. */
#include "node/control/cluster/clocks.h"

#include "base/time.h"
#include "base/unpack.h"
#include "node/control/cluster/finding_list.h"
#include "node/control/core/module.h"
#include "node/control/core/node_status.h"
#include "node/observe/metrics.h"

#include <stdio.h>
#include <stdlib.h>

#define JITTER_MS   250
#define PERSIST_MS  2000
#define ERROR_MS    2000 /* the largest error of a measured clock */
#define WARNING_MS  5000
#define CRITICAL_MS 300000 /* the time by which certificates are backdated */
#define WALL_MAX_MS (UINT64_C(1) << 48)
/* A clock further from the cluster's time is ignored for certificates. Otherwise one node
 * could block all renewals, or make new certificates due at once. */
#define OUTLIER_MS (INT64_C(90) * 86400000)
#define SKEW       "gw_clock_skew_seconds"

/* The clocks of this node and its reachable peers, relative to this node's, in order. */
struct readings {
    int64_t shifts_ms[PEER_MAX + 1];
    unsigned count;
    int64_t median_ms;
};

/* ---- measuring ---- */

/* Appends this node's time to its status message. */
static void clocks_pack(struct buffer *status)
{
    pack_text(status, SLICE("clock"));
    pack_u64(status, time_wall_ms());
}

static const struct peer_clock *find_clock(const struct clocks *clocks, uint64_t id)
{
    for (unsigned i = 0; i < clocks->count; i++)
        if (clocks->peers[i].id == id)
            return &clocks->peers[i];
    return NULL;
}

static void take_sample(struct peer_clock *clock, uint64_t reported_ms, uint64_t now_ms)
{
    const int64_t offset_ms = (int64_t)reported_ms - (int64_t)now_ms;

    if (reported_ms == clock->reported_ms)
        return;
    const bool is_lower =
        clock->reported_ms != 0 && offset_ms < clock->offset_ms - JITTER_MS;
    clock->reported_ms = reported_ms;
    if (is_lower && clock->lower_since_ms == 0)
        clock->lower_since_ms = now_ms;
    if (is_lower && now_ms < clock->lower_since_ms + PERSIST_MS)
        return;
    clock->offset_ms = offset_ms;
    clock->lower_since_ms = 0;
}

static int64_t shift_of(const struct peer_clock *clock)
{
    return clock->offset_ms + (int64_t)time_monotonic_ms() - (int64_t)time_wall_ms();
}

static int by_value(const void *a, const void *b)
{
    const int64_t *left = a, *right = b;

    return (*left > *right) - (*left < *right);
}

static void read_clocks(const struct control *control, struct readings *readings)
{
    *readings = (struct readings){.count = 1};
    for (unsigned i = 0; i < clocks_state(control)->count; i++)
        readings->shifts_ms[readings->count++] = shift_of(&clocks_state(control)->peers[i]);
    qsort(readings->shifts_ms, readings->count, sizeof readings->shifts_ms[0], by_value);
    /* Of two middle clocks, the one nearer to this node's. */
    const int64_t low = readings->shifts_ms[(readings->count - 1) / 2],
                  high = readings->shifts_ms[readings->count / 2];
    readings->median_ms = llabs(low) < llabs(high) ? low : high;
}

static bool is_outlier(const struct readings *readings, unsigned i)
{
    return llabs(readings->shifts_ms[i] - readings->median_ms) > OUTLIER_MS;
}

/* Takes samples from a new view. */
static void clocks_observe(struct control *control)
{
    const struct member_view *view = control->view;
    struct peer_clock next[PEER_MAX];
    struct readings readings;
    unsigned count = 0, slowest = 0;

    for (unsigned i = 0; i < view->peer_count; i++) {
        const uint64_t id = view->peers[i].id;
        const struct peer_clock *known = find_clock(clocks_state(control), id);
        uint64_t reported_ms;
        struct unpack_reader reader;
        if (view->peers[i].is_indirect || /* the age of its status is unknown */
            !peer_status_find(control, id, SLICE("clock"), &reader) ||
            !unpack_read_u64(&reader, &reported_ms) || reported_ms > WALL_MAX_MS)
            continue;
        /* The status from before an outage stays in the view until a new one arrives. */
        if (!view->peers[i].connected)
            clocks_state(control)->stale_ms[i] = reported_ms;
        if (clocks_state(control)->stale_ms[i] == reported_ms)
            continue;
        next[count] = known != NULL ? *known : (struct peer_clock){.id = id};
        take_sample(&next[count++], reported_ms, view->at_ms);
    }
    memcpy(clocks_state(control)->peers, next, count * sizeof next[0]);
    clocks_state(control)->count = count;
    read_clocks(control, &readings);
    while (is_outlier(&readings, slowest))
        slowest++;
    clocks_state(control)->signing_shift_ms = readings.shifts_ms[slowest];
}

bool clocks_are_measured(const struct control *control)
{
    const struct member_view *view = control->view;
    struct unpack_reader reader;

    for (unsigned i = 0; view != NULL && i < view->peer_count; i++) {
        const struct member_peer *peer = &view->peers[i];
        if (!peer->connected || peer->is_indirect ||
            find_clock(clocks_state(control), peer->id) != NULL)
            continue;
        /* An older version sends a status without its time. */
        if (peer->status.size == 0 ||
            peer_status_find(control, peer->id, SLICE("clock"), &reader))
            return false;
    }
    return true;
}

/* ---- certificates and join tokens ---- */

int64_t clocks_correction_ms(const struct control *control)
{
    struct readings readings;

    read_clocks(control, &readings);
    return readings.median_ms;
}

uint64_t clocks_cluster_ms(const struct control *control)
{
    return (uint64_t)((int64_t)time_wall_ms() + clocks_correction_ms(control));
}

uint64_t clocks_token_ms(const struct control *control)
{
    return llabs(clocks_correction_ms(control)) < ERROR_MS ? time_wall_ms()
                                                           : clocks_cluster_ms(control);
}

uint64_t clocks_signing_ms(const struct control *control)
{
    return (uint64_t)((int64_t)time_wall_ms() + clocks_state(control)->signing_shift_ms);
}

enum result clocks_check_certificate(const struct control *control, X509 *certificate,
                                     struct error *err)
{
    const int64_t now_ms = (int64_t)time_wall_ms();
    struct readings readings;
    unsigned accepting = 0;
    bool is_rejected = false;

    if (certificate_check_dates(certificate, (uint64_t)now_ms, err) != GW_OK)
        return error_wrap(err, "by this node's clock");
    read_clocks(control, &readings);
    for (unsigned i = 0; i < readings.count; i++) {
        const bool accepts =
            certificate_check_dates(certificate, (uint64_t)(now_ms + readings.shifts_ms[i]),
                                    err) == GW_OK;
        accepting += accepts;
        is_rejected |= !accepts && !is_outlier(&readings, i);
    }
    if (is_rejected || 2 * accepting <= readings.count)
        return error_wrap(err, "by the clock of another node");
    *err = ERROR_NONE;
    return GW_OK;
}

/* ---- reporting ---- */

/* A node's clock minus the cluster's time. False: unknown. */
static bool skew_of(const struct control *control, uint64_t id, int64_t *ret_skew_ms)
{
    const struct peer_clock *clock = find_clock(clocks_state(control), id);

    *ret_skew_ms = (clock == NULL ? 0 : shift_of(clock)) - clocks_correction_ms(control);
    return clock != NULL || id == control->options.identity.node_id;
}

void clocks_check(struct findings *findings)
{
    const struct control *control = findings->control;

    for (size_t i = 0; i < control->nodes.count; i++) {
        const struct node_entry *node = &control->nodes.items[i];
        char object[80];
        int64_t skew_ms;
        if (!skew_of(control, node->id, &skew_ms) || llabs(skew_ms) < WARNING_MS)
            continue;
        snprintf(object, sizeof object, "node/%s", node->name);
        findings_add(findings,
                     llabs(skew_ms) < CRITICAL_MS ? SEVERITY_WARNING : SEVERITY_CRITICAL,
                     "clock_skew", object, "synchronize the clocks of the nodes (NTP)",
                     "its clock is %lld s %s the cluster's time, so it misjudges when "
                     "tokens and certificates expire",
                     (llabs(skew_ms) + 500) / 1000, skew_ms > 0 ? "ahead of" : "behind");
    }
}

void clocks_gauges(struct control *control)
{
    struct buffer labels;

    buffer_init(&labels, 256);
    metrics_hide(control->options.metrics, SKEW);
    for (size_t i = 0; i < control->nodes.count; i++) {
        const struct node_entry *node = &control->nodes.items[i];
        int64_t skew_ms;
        if (!skew_of(control, node->id, &skew_ms))
            continue;
        buffer_reset(&labels);
        metric_label(&labels, "peer", slice_from_string(node->name));
        metric_set(metrics_gauge_seconds(
                       control->options.metrics, SKEW,
                       "Distance of a node's clock from the median of the nodes' clocks.",
                       buffer_slice(&labels), -1),
                   (uint64_t)llabs(skew_ms) * 1000);
    }
    buffer_deinit(&labels);
}

static void on_view(struct control *control, const struct member_view *old)
{
    (void)old;
    clocks_observe(control);
}

static void pack_status(struct control *control, struct buffer *status)
{
    (void)control;
    clocks_pack(status);
}

static struct control_module clocks_module = {
    .name = "clocks",
    .order = ORDER_CLOCKS,
    .state_size = sizeof(struct clocks),
    .on_view = on_view,
    .pack_status = pack_status,
    .status_keys = 1,
};
CONTROL_MODULE(clocks_module);

struct clocks *clocks_state(const struct control *control)
{
    return control_module_state(control, &clocks_module);
}
