/* Accessors of struct control (control_internal.h). */
#include "base/time.h"
#include "node/control/core/control_internal.h"

#include <stdio.h>

uint64_t control_now_ms(const struct control *control)
{
    (void)control;
    return time_monotonic_ms();
}

bool control_is_leader(const struct control *control)
{
    return control->view != NULL && control->view->replica.state == REPLICA_LEADER;
}

uint64_t control_leader(const struct control *control)
{
    return control->view == NULL ? 0 : control->view->replica.leader;
}

const struct node_entry *control_self(const struct control *control)
{
    return nodes_by_id(&control->nodes, control->options.identity.node_id);
}

bool control_is_witness(const struct control *control)
{
    const struct node_entry *self = control_self(control);
    return self != NULL && nodes_is_witness(self);
}

/* A view can be a second old. While there is a leader, the lag is measured up to the time
 * of the view, so that the view's age does not count as lag. */
uint64_t control_lag_ms(const struct control *control)
{
    const struct member_view *view = control->view;
    uint64_t now_ms = control_now_ms(control);

    if (view == NULL)
        return now_ms - control->started_ms;
    if (control_is_leader(control))
        return 0;
    uint64_t heard_ms = view->replica.leader_heard_ms;
    uint64_t until_ms = view->replica.leader != 0 ? view->at_ms : now_ms;
    if (heard_ms == 0)
        heard_ms = control->started_ms;
    return until_ms > heard_ms ? until_ms - heard_ms : 0;
}

void control_update_location(struct control *control)
{
    const struct node_entry *self = control_self(control);
    struct slice region = control->options.region, zone = control->options.zone;

    if (region.size == 0 && self != NULL)
        region = slice_from_string(self->region);
    if (zone.size == 0 && self != NULL)
        zone = slice_from_string(self->zone);
    snprintf(control->region, sizeof control->region, "%.*s", SLICE_ARG(region));
    snprintf(control->zone, sizeof control->zone, "%.*s", SLICE_ARG(zone));
}

void control_end(struct control *control, enum result result, const char *why)
{
    if (control->is_ending)
        return;
    control->is_ending = true;
    if (result == GW_OK)
        control->end = ERROR_NONE;
    else
        error_set(&control->end, result, "%s", why);
    uv_stop(control->loop);
}
