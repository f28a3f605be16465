/* Starts the health thread, and passes it the peer messages about verdicts and shared
 * rate limits. */
#include "base/log.h"
#include "node/control/core/control_internal.h"
#include "resilience/breaker/message.h"
#include "resilience/quota/quota_message.h"

void control_health_set(struct control *control, const struct control_health *health)
{
    control->health = *health;
    control->has_health = true;
}

/* Traffic does not depend on it, so the node starts without. */
static void start_health(struct control *control)
{
    struct error err = ERROR_NONE;

    if (!control->has_health)
        return;
    control->is_health_up =
        control->health.open(control->health.owner, control->health_state, control->env,
                             &err) == GW_OK;
    if (control->is_health_up)
        return;
    log_event(
        LOG_ERROR, "control", "no health: all upstreams are taken for well",
        LOG_STR("why", err.text),
        LOG_MESSAGE(
            "could not start the health thread; all upstreams are treated as healthy"));
}

static void pass_to_health(struct control *control, struct member_forwarded *forwarded)
{
    if (control->is_health_up)
        control->health.forwarded(control->health.owner, forwarded);
    else
        control_respond(control, forwarded, (struct slice){NULL, 0});
}

static enum result on_prepare(struct control *control, struct error *err)
{
    (void)err;
    start_health(control);
    return GW_OK;
}

static const struct peer_handler peer_handlers[] = {
    {MESSAGE_FIRST_BYTE, pass_to_health},
    {QUOTA_FIRST_BYTE, pass_to_health},
    {0},
};

static struct control_module health_link_module = {
    .name = "health_link",
    .order = ORDER_HEALTH,
    .prepare = on_prepare,
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(health_link_module);
