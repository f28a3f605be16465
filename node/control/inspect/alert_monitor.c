/* A certificate alert ends when no node reports it any more. That needs the status of every
 * node, so no such alert ends while a node is unreachable. */
#include "node/control/inspect/alert_monitor.h"

#include "base/time.h"
#include "base/unpack.h"
#include "node/control/cluster/members.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/events/events.h"
#include "node/control/keys/expiry.h"

#include <stdio.h>

#define REPLAY_MAX 1000 /* events read by a new leader, in about 2 ms */
#define AGAIN_MS   10000
#define DAY_S      86400

static void recall(struct control *control)
{
    struct alert_monitor *alert_monitor = alert_monitor_state(control);
    uint64_t first, last;
    struct event event;
    struct txn *txn;

    if (env_begin_read(control->env, &txn) != GW_OK)
        return;
    alert_monitor->active_alerts.count = 0;
    alert_monitor->again_ms = 0;
    alert_monitor->term = control->view->replica.term;
    if (events_range(txn, &first, &last) == GW_OK && last != 0) {
        if (last - first >= REPLAY_MAX)
            first = last - REPLAY_MAX + 1;
        for (uint64_t id = first; id <= last; id++)
            if (event_get(txn, id, &event) == GW_OK)
                active_alerts_replay(&alert_monitor->active_alerts, &event);
    }
    txn_abort(txn);
}

static void report_alert(struct control *control, const struct event *event)
{
    struct alert_monitor *alert_monitor = alert_monitor_state(control);

    if (!active_alerts_has_changed(&alert_monitor->active_alerts, event->type,
                                   event->object, event->value) ||
        !events_record(control, event))
        return;
    active_alerts_replay(&alert_monitor->active_alerts, event);
    alert_monitor->again_ms = control_now_ms(control) + AGAIN_MS;
}

/* ---- nodes ---- */

static void look_at_node(struct control *control, const struct member_line *line)
{
    struct event event = {.region = slice_from_string(line->node->region)};
    char object[80];

    snprintf(object, sizeof object, "node/%s", line->node->name);
    event.object = slice_from_string(object);
    event.type = EVENT_DISK_LOW;
    event.value = line->is_low ? SLICE("low") : active_alerts_end(event.type);
    event.message = line->is_low ? SLICE("low disk space: it cannot be the leader")
                                 : SLICE("it has enough disk space again");
    report_alert(control, &event);
    event.type = EVENT_DIVERGENCE;
    event.value =
        line->is_quarantined ? SLICE("quarantined") : active_alerts_end(event.type);
    event.message =
        line->is_quarantined
            ? SLICE("its state differs from the majority's: it accepts no writes")
            : SLICE("its state matches the majority's");
    report_alert(control, &event);
}

static void look_at_states(struct control *control)
{
    bool is_split = control->divergence.is_split;

    report_alert(
        control,
        &(struct event){
            .type = EVENT_DIVERGENCE,
            .object = SLICE("cluster"),
            .value = is_split ? SLICE("split") : active_alerts_end(EVENT_DIVERGENCE),
            .message = is_split
                           ? SLICE("replica states have diverged and no majority agrees")
                           : SLICE("replica states agree again")});
}

/* ---- certificates ---- */

struct seen {
    size_t count;
    struct slice
        objects[ACTIVE_ALERTS_MAX]; /* borrowed from the view, or from `expiring` */
};

static void see_certificate(struct control *control, struct seen *seen, struct slice object,
                            uint64_t until_s)
{
    uint64_t now_s = time_wall_ms() / 1000;
    char message[64] = "has expired and is rejected";

    for (size_t i = 0; i < seen->count; i++)
        if (slice_equal(seen->objects[i], object))
            return;
    if (seen->count == ACTIVE_ALERTS_MAX)
        return;
    seen->objects[seen->count++] = object;
    if (until_s > now_s)
        snprintf(message, sizeof message, "expires in %llu days",
                 (unsigned long long)((until_s - now_s) / DAY_S));
    report_alert(control, &(struct event){.type = EVENT_CERTIFICATE_EXPIRING,
                                          .object = object,
                                          .value = until_s > now_s ? SLICE("expiring")
                                                                   : SLICE("expired"),
                                          .message = slice_from_string(message)});
}

/* False: the node's status has no certificate information. */
static bool see_certificates(struct control *control, uint64_t id, struct seen *seen)
{
    struct unpack_reader reader;
    struct slice object;
    uint64_t until_s;
    size_t count;

    if (id == control->options.identity.node_id) {
        for (unsigned i = 0; i < expiry_state(control)->count; i++)
            see_certificate(control, seen,
                            slice_from_string(expiry_state(control)->items[i].object),
                            expiry_state(control)->items[i].until_s);
        return true;
    }
    if (!peer_status_find(control, id, SLICE("expiring"), &reader) ||
        !unpack_read_array(&reader, &count))
        return false;
    for (; count > 1 && unpack_read_string(&reader, &object) &&
           unpack_read_u64(&reader, &until_s);
         count -= 2)
        see_certificate(control, seen, object, until_s);
    return true;
}

static void look_for_renewed(struct control *control, const struct seen *seen)
{
    const struct active_alerts active_alerts =
        alert_monitor_state(control)
            ->active_alerts; /* a copy, because the loop changes the original */

    for (size_t i = 0; i < active_alerts.count; i++) {
        const struct active_alert *trouble = &active_alerts.items[i];
        struct slice object = slice_from_string(trouble->object);
        bool is_seen = trouble->type != EVENT_CERTIFICATE_EXPIRING;
        for (size_t k = 0; k < seen->count && !is_seen; k++)
            is_seen = slice_equal(seen->objects[k], object);
        if (!is_seen)
            report_alert(control,
                         &(struct event){
                             .type = EVENT_CERTIFICATE_EXPIRING,
                             .object = object,
                             .value = active_alerts_end(EVENT_CERTIFICATE_EXPIRING),
                             .message = SLICE("it was replaced or is no longer in use")});
    }
}

static void alert_monitor_tick(struct control *control, uint64_t now_ms)
{
    struct alert_monitor *alert_monitor = alert_monitor_state(control);
    struct seen seen = {.count = 0};
    struct member_list list;
    bool is_whole = true;

    if (!control_is_leader(control) || !control->view->replica.is_ready ||
        control->nodes.format < 3)
        return;
    if (alert_monitor->term != control->view->replica.term ||
        (alert_monitor->again_ms != 0 && now_ms >= alert_monitor->again_ms))
        recall(control);
    members_gather(control, &list);
    for (size_t i = 0; i < list.count; i++) {
        const struct member_line *line = &list.lines[i];
        if (line->node == NULL || !line->is_reachable || !line->has_status) {
            is_whole = false;
            continue;
        }
        look_at_node(control, line);
        is_whole &= see_certificates(control, line->id, &seen);
    }
    look_at_states(control);
    if (is_whole)
        look_for_renewed(control, &seen);
}

static struct control_module alert_monitor_module = {
    .name = "alert_monitor",
    .order = ORDER_ALERT_MONITOR,
    .state_size = sizeof(struct alert_monitor),
    .tick_1s = alert_monitor_tick,
};
CONTROL_MODULE(alert_monitor_module);

struct alert_monitor *alert_monitor_state(const struct control *control)
{
    return control_module_state(control, &alert_monitor_module);
}
