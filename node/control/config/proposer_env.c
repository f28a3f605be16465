/* The hooks that connect the proposer (node/control/config/proposer.h) to the node. */
#include "node/control/config/proposer_env.h"

#include "base/time.h"
#include "node/control/core/request.h"
#include "node/control/storage/map_space.h"
#include "raft/fsm/session.h"

#include <stdlib.h>

struct proposer_env {
    struct proposer proposer;
    uint64_t term;  /* the last term in which this node was the leader */
    uv_idle_t idle; /* active while writes wait for the next loop iteration */
};

static struct proposer_env *proposer_env(const struct control *control);

/* An idle handle keeps the loop from blocking, so the next iteration starts at once. */
static void on_idle(uv_idle_t *idle)
{
    struct control *control = idle->data;

    uv_idle_stop(idle);
    proposer_turn(proposer_of(control));
}

static void hook_soon(void *owner)
{
    struct control *control = owner;

    if (!control->is_ending)
        uv_idle_start(&proposer_env(control)->idle, on_idle);
}

/* Other changes that are proposed but may not be in the measurement yet. */
static uint64_t in_flight_bytes(struct control *control, const struct member_request *call)
{
    uint64_t bytes = 0;

    list_each (&proposer_of(control)->in_flight, link) {
        const struct write *write = container_of(link, struct write, link);
        if (&write->call != call)
            bytes += 2 * write->body.size;
    }
    return bytes;
}

static void hook_post(void *owner, struct member_request *call)
{
    struct control *control = owner;

    if (control->member != NULL) {
        if (!control_rejects_call(control, call) &&
            !map_space_refuses(control, call, in_flight_bytes))
            member_post(control->member, call);
        return;
    }
    call->result = GW_CLOSED;
    mailbox_post(&control->mailbox, &call->head.mail);
}

static struct catalog_version *hook_visible(void *owner)
{
    struct control *control = owner;
    return control->visible;
}

static void hook_regions(void *owner, struct write *write)
{
    struct control *control = owner;
    write->region_count = nodes_regions(&control->nodes, control->view, NODES_WILLING,
                                        write->regions, WRITE_REGIONS_MAX);
    for (size_t i = 0; i < write->region_count; i++) {
        write->regions[i].node = arena_copy(&write->arena, write->regions[i].node);
        write->regions[i].region = arena_copy(&write->arena, write->regions[i].region);
    }
    write->format = control->nodes.format;
    write->keys =
        (struct secret_keys){control->key, control->other_key, control->has_other_key};
    write->has_keys = true;
    write->cluster_name =
        arena_copy(&write->arena, slice_from_string(control->nodes.cluster_name));
}

static uint64_t hook_wall_ms(void *owner)
{
    (void)owner;
    return time_wall_ms();
}

/* Runs on the thread pool. */
static bool hook_session_answer(void *owner, struct write *write)
{
    struct control *control = owner;
    struct store_apply_result response = {0};
    enum session_verdict verdict = SESSION_RUN;
    struct record_state state;
    struct txn *txn;

    if (env_begin_read(control->env, &txn) != GW_OK)
        return false;
    if (record_state_get(txn, &state) != GW_OK ||
        session_check(txn, slice_of(write->client, sizeof write->client), 1, state.now_ms,
                      &verdict, &response) != GW_OK)
        verdict = SESSION_RUN;
    txn_abort(txn);
    if (verdict != SESSION_REPEAT)
        return false;
    write->result = response.result;
    write->revision = response.revision;
    buffer_append_slice(&write->detail, response.detail);
    free((void *)(uintptr_t)response.detail.data);
    return true;
}

static enum result open_proposer(struct control *control, struct error *err)
{
    const struct proposer_hooks hooks = {.owner = control,
                                         .loop = control->loop,
                                         .mailbox = &control->mailbox,
                                         .soon = hook_soon,
                                         .post = hook_post,
                                         .visible = hook_visible,
                                         .regions = hook_regions,
                                         .wall_ms = hook_wall_ms,
                                         .session_answer = hook_session_answer};

    (void)err;
    proposer_init(proposer_of(control), &hooks);
    uv_idle_init(control->loop, &proposer_env(control)->idle);
    proposer_env(control)->idle.data = control;
    return GW_OK;
}

static bool claims_call(struct control *control, struct member_request *call)
{
    return proposer_called(proposer_of(control), call);
}

static void on_view(struct control *control, const struct member_view *old)
{
    const bool was_leader = old != NULL && old->replica.state == REPLICA_LEADER;
    const uint64_t term = control->view->replica.term;

    if (was_leader && (!control_is_leader(control) || term != proposer_env(control)->term))
        proposer_lost(proposer_of(control));
    if (control_is_leader(control))
        proposer_env(control)->term = term;
}

static void on_catalog_advanced(struct control *control)
{
    proposer_visible(proposer_of(control));
}

static void on_stop(struct control *control)
{
    uv_close((uv_handle_t *)&proposer_env(control)->idle, NULL);
}

static void on_close(struct control *control)
{
    proposer_deinit(proposer_of(control));
}

static struct control_module proposer_env_module = {
    .name = "proposer_env",
    .order = ORDER_PROPOSER,
    .state_size = sizeof(struct proposer_env),
    .open = open_proposer,
    .claims_call = claims_call,
    .on_view = on_view,
    .on_catalog_advanced = on_catalog_advanced,
    .stop = on_stop,
    .close = on_close,
};
CONTROL_MODULE(proposer_env_module);

static struct proposer_env *proposer_env(const struct control *control)
{
    return control_module_state(control, &proposer_env_module);
}

struct proposer *proposer_of(const struct control *control)
{
    return &proposer_env(control)->proposer;
}
