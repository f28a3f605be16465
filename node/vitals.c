/* Each hook is one call: what control hands over is what health takes. */
#include "node/vitals.h"

#include "node/control/discovery/discover_record.h"
#include "node/control/discovery/discover_seen.h"
#include "node/health/health.h"

static enum result on_open(void *owner, struct board *board, struct env *env,
                           struct error *err)
{
    struct vitals *vitals = owner;
    const struct health_options options = {.node = vitals->node,
                                           .board = board,
                                           .env = env,
                                           .data_dir = vitals->data_dir,
                                           .metrics = vitals->metrics,
                                           .ledger = vitals->ledger,
                                           .seen = discover_seen,
                                           .seen_key = DISCOVER_KEY};

    return health_open(&options, &vitals->health, err);
}

static void on_close(void *owner)
{
    struct vitals *vitals = owner;

    health_close(vitals->health);
    vitals->health = NULL;
}

static void on_member(void *owner, struct member *member, uint64_t life)
{
    health_member_set(((struct vitals *)owner)->health, member, life);
}

static void on_view(void *owner, const struct member_view *view)
{
    health_view(((struct vitals *)owner)->health, view);
}

static void on_visible(void *owner)
{
    health_visible(((struct vitals *)owner)->health);
}

static void on_publish(void *owner, struct snapshot *snapshot)
{
    health_snapshot(((struct vitals *)owner)->health, snapshot);
}

static void on_forwarded(void *owner, struct member_forwarded *forwarded)
{
    health_forwarded(((struct vitals *)owner)->health, forwarded);
}

struct control_health vitals_hooks(struct vitals *vitals)
{
    return (struct control_health){.owner = vitals,
                                   .open = on_open,
                                   .close = on_close,
                                   .member = on_member,
                                   .view = on_view,
                                   .visible = on_visible,
                                   .publish = on_publish,
                                   .forwarded = on_forwarded};
}
