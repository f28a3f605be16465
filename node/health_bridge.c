/* Each hook forwards its arguments to one function of the health thread. */
#include "node/health_bridge.h"

#include "node/control/discovery/discover_record.h"
#include "node/control/discovery/dns_remote.h"
#include "node/health/health.h"

static enum result on_open(void *owner, struct health_state *health_state, struct env *env,
                           struct error *err)
{
    struct health_bridge *health_bridge = owner;
    const struct health_options options = {.node = health_bridge->node,
                                           .health_state = health_state,
                                           .env = env,
                                           .data_dir = health_bridge->data_dir,
                                           .metrics = health_bridge->metrics,
                                           .shared_counters =
                                               health_bridge->shared_counters,
                                           .seen = dns_remote,
                                           .seen_key = DISCOVER_KEY};

    return health_open(&options, &health_bridge->health, err);
}

static void on_close(void *owner)
{
    struct health_bridge *health_bridge = owner;

    health_close(health_bridge->health);
    health_bridge->health = NULL;
}

static void on_member(void *owner, struct member *member, uint64_t life)
{
    health_member_set(((struct health_bridge *)owner)->health, member, life);
}

static void on_view(void *owner, const struct member_view *view)
{
    health_view(((struct health_bridge *)owner)->health, view);
}

static void on_visible(void *owner)
{
    health_visible(((struct health_bridge *)owner)->health);
}

static void on_publish(void *owner, struct runtime_config *runtime)
{
    health_set_runtime_config(((struct health_bridge *)owner)->health, runtime);
}

static void on_forwarded(void *owner, struct member_forwarded *forwarded)
{
    health_forwarded(((struct health_bridge *)owner)->health, forwarded);
}

struct control_health health_bridge_hooks(struct health_bridge *health_bridge)
{
    return (struct control_health){.owner = health_bridge,
                                   .open = on_open,
                                   .close = on_close,
                                   .member = on_member,
                                   .view = on_view,
                                   .visible = on_visible,
                                   .publish = on_publish,
                                   .forwarded = on_forwarded};
}
