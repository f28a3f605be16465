/* SIGTERM and SIGINT start a drain, and a second one ends it early. SIGHUP reloads
 * gwd.yaml. A draining node reports not ready, transfers leadership and lets the
 * workers finish their requests. Then the loop ends. */
#include "node/control/drain.h"

#include "base/log.h"
#include "node/control/core/control_internal.h"
#include "node/control/core/node_status.h"

#include <signal.h>

#define HANDOVER_MS 2000
#define LINGER_MS   100 /* for responses to accepted requests */
/* The time for peers to learn of a hot restart before the links close. */
#define ANNOUNCE_MS 300

static void drain_over(uv_timer_t *timer)
{
    struct control *control = timer->data;

    log_event(LOG_WARN, "control", "drain ran out of time",
              LOG_MESSAGE("the drain timed out before all requests had completed"));
    control_end(control, GW_OK, "");
}

static bool has_successors(const struct control *control)
{
    unsigned voters = 0;

    for (unsigned i = 0; control->view != NULL && i < control->view->replica.server_count;
         i++)
        voters += control->view->replica.servers[i].role == REPLICA_VOTER;
    return voters > 1;
}

static void pause_servers(struct control *control, bool is_paused)
{
    http_server_set_paused(control->admin, is_paused);
    http_server_set_paused(control->status, is_paused);
}

static void linger_over(uv_timer_t *timer)
{
    control_end(timer->data, GW_OK, "");
}

static void await_handover(uv_timer_t *timer)
{
    struct control *control = timer->data;

    if (control_is_leader(control) && has_successors(control) &&
        control_now_ms(control) < control->drain_until_ms)
        return;
    if (!control->is_handing_over) {
        control_end(control, GW_OK, "");
        return;
    }
    pause_servers(control, true); /* new connections are left to the next process */
    uv_timer_start(timer, linger_over, LINGER_MS, 0);
}

/* Traffic has drained. Leadership is transferred before the node stops. */
static void drain_finish(struct control *control)
{
    control->drain_until_ms = control_now_ms(control) + HANDOVER_MS;
    uv_timer_start(&control->drain_timer, await_handover,
                   control->is_handing_over ? ANNOUNCE_MS : 0, 20);
}

void drain_on_signal(uv_signal_t *handle, int number)
{
    struct control *control = handle->data;
    uint32_t delay_ms = number == SIGINT ? 0 : control->options.drain_delay_ms;

    if (control->is_draining) {
        log_event(LOG_WARN, "control", "drain cut short",
                  LOG_MESSAGE("another signal ended the drain early"));
        control_end(control, GW_OK, "");
        return;
    }
    log_event(LOG_INFO, "control", "draining", LOG_U64("delay_ms", delay_ms),
              LOG_U64("wait_ms", control->options.drain_wait_ms),
              LOG_MESSAGE("the node is draining before it shuts down"));
    control->is_draining = true;
    if (control->is_handing_over)
        pause_servers(control, false);
    control->is_handing_over = false;
    control_forget_listeners(control);
    if (control->options.stopping != NULL)
        control->options.stopping(control->options.owner);
    CONTROL_NOTIFY(on_drain, control);
    control_status_send(control);
    if (control->member != NULL)
        member_stopping(control->member);
    if (!control->has_side) {
        drain_finish(control);
        return;
    }
    control->side.drain(control->side.owner, delay_ms, control->options.drain_wait_ms);
    uv_timer_start(&control->drain_timer, drain_over,
                   (uint64_t)delay_ms + control->options.drain_wait_ms + 1000, 0);
}

/* To Raft, a handover is a restart. It does not affect readiness, traffic or the DNS
 * responses of any node. */
void control_hand_over(struct control *control)
{
    if (control->is_draining || control->is_ending || control->is_handing_over)
        return;
    CONTROL_NOTIFY(on_hand_over, control);
    control->is_handing_over = true;
    control_status_send(control);
    if (control->member != NULL)
        member_stopping(control->member);
    drain_finish(control);
}

bool control_hands_over(const struct control *control)
{
    return control->is_handing_over && control->end.code == GW_OK;
}

bool control_has_started(const struct control *control)
{
    return control->is_started;
}

void drain_on_hangup(uv_signal_t *handle, int number)
{
    struct control *control = handle->data;
    struct control_reload fresh;

    (void)number;
    log_event(LOG_INFO, "control", "reading gwd.yaml again",
              LOG_MESSAGE("reloading gwd.yaml"));
    if (control->options.reload == NULL ||
        !control->options.reload(control->options.owner, &fresh))
        return;
    control->options.binds = fresh.binds;
    control->options.bind_count = fresh.bind_count;
    control->options.entry = fresh.entry;
    CONTROL_NOTIFY(on_reload, control);
}

void control_drained(struct control *control)
{
    if (control->is_draining)
        drain_finish(control);
}
