/* The shared counters live in the node's shared zone, under the kind and the name. */
#include "node/proxy/upstream/bulkhead_state.h"

#include "node/proxy/worker/worker_internal.h"

bool bulkhead_state_init(struct worker *worker, struct bulkhead_state *state, char kind,
                         struct slice name)
{
    struct bulkhead_state_node *node =
        shared_zone_ref(&worker->shared_counters->shared_zone, kind, name, sizeof *node);

    if (node == NULL)
        return false;
    *state = (struct bulkhead_state){.node = node, .bulkhead = {.node = &node->bulkhead}};
    list_init(&state->waiting);
    return true;
}

void bulkhead_state_settle(struct worker *worker, struct bulkhead_state *state)
{
    struct bulkhead *bulkhead = &state->bulkhead;

    if (bulkhead->queued == 0)
        list_remove(&state->in_queued);
    else if (!list_is_linked(&state->in_queued))
        list_append(&worker->queues.bulkheads, &state->in_queued);
    if (!bulkhead->has_news)
        return;
    bulkhead->has_news = false;
    shared_zone_wake(&worker->shared_counters->shared_zone, &worker->waker);
}

void bulkhead_state_deinit(struct worker *worker, struct bulkhead_state *state)
{
    bulkhead_deinit(&state->bulkhead);
    bulkhead_state_settle(worker, state);
    shared_zone_unref(&worker->shared_counters->shared_zone, state->node);
    state->node = NULL;
}
