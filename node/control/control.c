/* Start-up, timers and shutdown of the control plane. Features take part through their
 * hooks (core/module.h). The stored configuration is served before any peer is contacted,
 * so a node serves traffic without a quorum. */
#include "base/log.h"
#include "base/time.h"
#include "node/control/core/node_status.h"
#include "node/control/core/ports.h"
#include "node/control/drain.h"
#include "node/control/keys/cluster_ca.h"
#include "node/control/keys/keyring.h"
#include "node/control/raft_events.h"
#include "store/meta.h"

#include <signal.h>
#include <stdlib.h>

#define TICK_MS 200

/* Calls a start-up hook of every module, until one of them sets `err`. */
#define RUN_START_HOOK(hook, control, err)                    \
    do {                                                      \
        control_module_each (module) {                        \
            if (module->hook != NULL && (err)->code == GW_OK) \
                (err)->code = module->hook(control, err);     \
        }                                                     \
    } while (0)

/* Calls a shutdown hook of every module that was opened, in reverse order. */
#define RUN_SHUTDOWN_HOOK(hook, control)                                                   \
    do {                                                                                   \
        for (const struct control_module *module = (control)->last_opened; module != NULL; \
             module = module->previous)                                                    \
            if (module->hook != NULL)                                                      \
                module->hook(control);                                                     \
    } while (0)

static void on_tick(uv_timer_t *timer)
{
    struct control *control = timer->data;
    const uint64_t now_ms = control_now_ms(control);
    /* Periods are compared, not ticks counted, so that a late tick skips no work. */
    const uint64_t before_ms = control->ticked_ms, age_ms = now_ms - control->started_ms;

    control->ticked_ms = age_ms;
    CONTROL_NOTIFY(tick, control, now_ms);
    if (age_ms / 1000 != before_ms / 1000)
        CONTROL_NOTIFY(tick_1s, control, now_ms);
    if (age_ms / 2000 != before_ms / 2000)
        CONTROL_NOTIFY(tick_2s, control, now_ms);
}

/* ---- start-up ---- */

static enum result check_cluster(struct control *control, struct error *err)
{
    struct txn *txn;
    struct slice id;

    enum result result = env_begin_read(control->env, &txn);
    if (result != GW_OK)
        return error_set(err, result, "read the store: %s", result_text(result));
    result = meta_epoch_get(txn, &control->epoch);
    if (result == GW_OK)
        result = meta_cluster_get(txn, &id);
    if (result == GW_OK &&
        !slice_equal(id, slice_from_string(control->options.identity.cluster_id)))
        error_set(err, result = GW_FOREIGN,
                  "the data of '%s' belongs to cluster %.*s, but its identity belongs to "
                  "cluster %s: restore the directory's original files",
                  control->options.data_dir, SLICE_ARG(id),
                  control->options.identity.cluster_id);
    else if (result != GW_OK && result != GW_NOT_FOUND)
        error_set(err, result, "read the store: %s", result_text(result));
    else
        result = GW_OK;
    txn_abort(txn);
    return result;
}

static enum result open_handles(struct control *control, struct error *err)
{
    uv_loop_t *loop = control->loop;

    if (mailbox_open(&control->mailbox, loop, raft_events_deliver, control, err) != GW_OK)
        return err->code;
    uv_timer_init(loop, &control->tick_timer);
    uv_timer_init(loop, &control->drain_timer);
    uv_signal_init(loop, &control->term);
    uv_signal_init(loop, &control->interrupt);
    uv_signal_init(loop, &control->hangup);
    control->tick_timer.data = control->drain_timer.data = control->term.data =
        control->interrupt.data = control->hangup.data = control;
    control->has_handles = true;
    return GW_OK;
}

static enum result open_modules(struct control *control, struct error *err)
{
    control_module_each (module) {
        control->last_opened = module;
        if (module->open != NULL && module->open(control, err) != GW_OK)
            return err->code;
    }
    return GW_OK;
}

static enum result read_state(struct control *control, struct error *err)
{
    if (keyring_read(control, err) != GW_OK)
        return err->code;
    const struct env_options env = {.dir = control->options.data_dir,
                                    .map_size_bytes = control->options.map_size};
    if (env_open(&env, &control->env, err) == GW_NOT_FOUND)
        err->code = GW_DAMAGED; /* there is an identity, so there was data */
    if (err->code != GW_OK)
        return err->code;
    if (check_cluster(control, err) != GW_OK || cluster_ca_check_key(control, err) != GW_OK)
        return err->code;
    enum result result = nodes_read(control->env, &control->nodes);
    if (result != GW_OK)
        return error_set(err, result, "read the node records: %s", result_text(result));
    /* The node's downtime is unknown, so deadlines in log time expire late. */
    control->moment =
        (struct log_clock){control->nodes.state.now_ms, control_now_ms(control)};
    control->visible_index = control->nodes.state.applied;
    control->visible_revision = control->nodes.state.revision;
    control_update_location(control);
    CONTROL_NOTIFY(load, control);
    return catalog_version_read(control->env, NULL, false, &control->visible, err);
}

enum result control_open(uv_loop_t *loop, const struct control_options *options,
                         struct control **ret_control, struct error *err)
{
    if (module_registry_check(&control_modules, err) != GW_OK)
        return err->code;
    struct control *control = calloc(1, sizeof *control);
    if (control == NULL)
        return error_set(err, GW_NO_MEMORY, "open control");
    control->loop = loop;
    control->options = *options;
    rng_init_random(&control->rng);
    control->started_ms = time_monotonic_ms();
    list_init(&control->waiting);
    list_init(&control->requests);
    control->health_state = health_state_new();
    if (control->health_state == NULL || !control_module_states_init(control)) {
        error_set(err, GW_NO_MEMORY, "open control");
    } else if (open_handles(control, err) == GW_OK && open_modules(control, err) == GW_OK &&
               read_state(control, err) == GW_OK) {
        *ret_control = control;
        return GW_OK;
    }
    enum result result = err->code;
    control_close(control);
    return result;
}

void control_side_set(struct control *control, const struct control_data_plane *side)
{
    control->side = *side;
    control->has_side = true;
}

static enum result start_all(struct control *control, struct error *err)
{
    *err = ERROR_NONE;
    ports_close_changed(&control->options);
    RUN_START_HOOK(prepare, control, err);
    if (err->code != GW_OK)
        return err->code;
    RUN_START_HOOK(start, control, err);
    if (err->code == GW_OK)
        control_start_member(control, err);
    RUN_START_HOOK(listen, control, err);
    /* This process holds the data directory's lock, so what is in use is a port. */
    if (err->code == GW_LOCKED)
        err->code = GW_FAILED;
    if (err->code != GW_OK)
        return err->code;
    CONTROL_NOTIFY(take_over, control);
    uv_signal_start(&control->term, drain_on_signal, SIGTERM);
    uv_signal_start(&control->interrupt, drain_on_signal, SIGINT);
    uv_signal_start(&control->hangup, drain_on_hangup, SIGHUP);
    uv_timer_start(&control->tick_timer, on_tick, TICK_MS, TICK_MS);
    control->is_started = true;
    CONTROL_NOTIFY(on_started, control);
    control_status_send(control);
    log_event(LOG_INFO, "control", "started", LOG_STR("region", control->region),
              LOG_U64("revision", control->visible->catalog.revision),
              LOG_U64("took_ms", time_monotonic_ms() - control->started_ms),
              LOG_MESSAGE("the node has started"));
    if (control->options.started != NULL)
        control->options.started(control->options.owner);
    return GW_OK;
}

enum result control_run(struct control *control, struct error *err)
{
    if (start_all(control, err) != GW_OK)
        return err->code;
    while (!control->is_ending)
        uv_run(control->loop, UV_RUN_DEFAULT);
    if (control->end.code != GW_OK)
        *err = control->end;
    return control->end.code;
}

/* ---- shutdown ---- */

static void close_handle(void *handle)
{
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

/* Pending calls return while the member closes. Their responses are written before the
 * mailbox closes. */
static void close_member(struct control *control)
{
    if (control->is_health_up)
        control->health.member(control->health.owner, NULL, 0);
    member_close(control->member);
    if (control->is_health_up)
        control->health.close(control->health.owner);
    control->is_health_up = false;
    control->member = NULL;
    uv_run(control->loop, UV_RUN_NOWAIT);
    mailbox_close(&control->mailbox, NULL);
}

void control_release(struct control *control)
{
    if (control == NULL || control->has_let_go)
        return;
    control->has_let_go = true;
    control->is_ending = true;
    RUN_SHUTDOWN_HOOK(stop, control);
    if (control->has_handles) {
        close_handle(&control->tick_timer);
        close_handle(&control->drain_timer);
        close_handle(&control->term);
        close_handle(&control->interrupt);
        close_handle(&control->hangup);
        close_member(control);
        RUN_SHUTDOWN_HOOK(on_member_closed, control);
        uv_run(control->loop, UV_RUN_DEFAULT);
    }
    control->admin = control->status = NULL;
    RUN_SHUTDOWN_HOOK(close, control);
    catalog_version_unref(control->visible);
    control->visible = NULL;
    member_view_free(control->view);
    control->view = NULL;
    env_close(control->env);
    control->env = NULL;
    seal_key_wipe(&control->key);
    seal_key_wipe(&control->other_key);
}

void control_close(struct control *control)
{
    if (control == NULL)
        return;
    control_release(control);
    RUN_SHUTDOWN_HOOK(deinit, control);
    ports_close_all();
    health_state_free(control->health_state);
    control_module_states_deinit(control);
    free(control);
}
