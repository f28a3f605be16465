/* The node's lifecycle: starts the control plane and the workers, and handles hot restarts.
 * The control plane may stop and restart while the workers keep serving. */
#include "base/log.h"
#include "node/control/core/ports.h"
#include "node/node.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define MAX_SERIES 50000

static enum result open_control(struct node *node, struct error *err)
{
    const struct control_options options = node_control_options(node);

    if (control_open(&node->loop, &options, &node->control, err) != GW_OK ||
        node_workers_open(node, err) != GW_OK)
        return err->code;
    node->health_bridge.node = node->identity.node_id;
    node->health_bridge.data_dir = node->data_dir;
    node->health_bridge.metrics = node->metrics;
    node->health_bridge.shared_counters = node->worker_pool.shared_counters;
    const struct control_health health = health_bridge_hooks(&node->health_bridge);
    control_health_set(node->control, &health);
    control_inherit(node->control, node->kept, node->kept_count);
    node->kept_count = 0;
    node->phase = NODE_WHOLE;
    return GW_OK;
}

static void stop_files(struct node *node)
{
    files_applier_close(node->files);
    node->files = NULL;
}

/* ---- hot restart ---- */

static void on_time_limit(uv_timer_t *timer)
{
    struct node *node = timer->data;

    node->is_over = true;
}

/* Drains the workers after the control plane has stopped. The process then exits. */
static void drain_workers(struct node *node, uint32_t delay_ms, bool is_handed_over)
{
    uint32_t wait_ms = (uint32_t)node->settings.document.drain.wait_ms;

    node->phase = NODE_LEAVING;
    if (node->control != NULL)
        control_forget_listeners(node->control);
    ports_close_all(); /* still open if the new process failed before it got them */
    while (node->kept_count > 0)
        close(node->kept[--node->kept_count].fd);
    uv_timer_start(&node->limit, on_time_limit, (uint64_t)delay_ms + wait_ms + 1000, 0);
    worker_pool_drain(&node->worker_pool, delay_ms, wait_ms, is_handed_over);
    while (!node->is_worker_pool_gone && !node->is_over)
        uv_run(&node->loop, UV_RUN_ONCE);
    uv_timer_stop(&node->limit);
    log_event(LOG_INFO, "main",
              node->is_worker_pool_gone ? "drained" : "drain ran out of time",
              LOG_MESSAGE(node->is_worker_pool_gone ? "all workers have drained"
                                                    : "the drain timed out"));
}

/* Runs after the control plane has stopped for a hot restart. True: this process has
 * drained, because the new one is serving or a signal stopped this one. False: the restart
 * failed, and this process must take everything back. */
static bool finish_hot_restart(struct node *node)
{
    struct hot_restart *hot_restart = &node->hot_restart;

    node->phase = NODE_LET_GO;
    control_release(node->control);
    stop_files(node);
    if (hot_restart->state == HOT_RESTART_WAITING) {
        size_t count;
        struct control_listener *listeners = control_listeners(node->control, &count);
        if (listeners == NULL)
            hot_restart_cancel(hot_restart, "out of memory");
        hot_restart_give(hot_restart, listeners, count);
        free(listeners);
    }
    hot_restart_hold(hot_restart);
    while (hot_restart->state == HOT_RESTART_GIVEN)
        uv_run(&node->loop, UV_RUN_ONCE);
    if (hot_restart->state == HOT_RESTART_READY) {
        char text[64];
        snprintf(text, sizeof text, "MAINPID=%ld\nREADY=1", hot_restart_pid(hot_restart));
        node_notify(text);
        dns_cache_file_close(
            &node->dns_cache_file); /* the new process writes it from now on */
        log_event(LOG_INFO, "main", "handed over",
                  LOG_U64("pid", (uint64_t)hot_restart_pid(hot_restart)),
                  LOG_MESSAGE("the new process is serving; this process is draining"));
        drain_workers(node, (uint32_t)node->settings.document.drain.delay_ms, true);
        return true;
    }
    hot_restart_close(hot_restart);
    if (!node->is_told_to_end)
        return false;
    drain_workers(node, node->end_delay_ms, false);
    return true;
}

/* Reopens the control plane with the existing sockets. */
static enum result reopen_control(struct node *node, struct error *err)
{
    struct control *old = node->control;

    *err = ERROR_NONE;
    if (old != NULL) {
        free(node->kept);
        node->kept = control_listeners(old, &node->kept_count);
        if (node->kept == NULL)
            return error_set(err, GW_NO_MEMORY, "open the control plane");
        for (size_t i = 0; i < node->kept_count; i++)
            node->kept[i].fd = fcntl(node->kept[i].fd, F_DUPFD_CLOEXEC, 3);
        node->phase = NODE_LET_GO;
        control_release(old);
        control_forget_listeners(old);
        struct control **more =
            realloc(node->before, (node->before_count + 1) * sizeof(struct control *));
        if (more == NULL)
            return error_set(err, GW_NO_MEMORY, "open the control plane");
        node->before = more;
        node->before[node->before_count++] = old;
        node->control = NULL;
    }
    return open_control(node, err);
}

/* Waits between two attempts. False: a signal stopped the node meanwhile. */
static bool wait_for_retry(struct node *node, uint64_t ms)
{
    node->is_over = false;
    uv_timer_start(&node->limit, on_time_limit, ms, 0);
    while (!node->is_over && !node->is_told_to_end)
        uv_run(&node->loop, UV_RUN_ONCE);
    uv_timer_stop(&node->limit);
    node->is_over = false;
    if (node->is_told_to_end)
        drain_workers(node, node->end_delay_ms, false);
    return !node->is_told_to_end;
}

static enum result serve(struct node *node, struct error *err)
{
    uint64_t pause_ms = 1000;

    if (open_control(node, err) != GW_OK)
        return err->code;
    for (;;) {
        enum result result = control_run(node->control, err);
        bool has_begun = control_has_started(node->control);
        if (control_hands_over(node->control)) {
            *err = ERROR_NONE;
            if (finish_hot_restart(node))
                return GW_OK;
        } else if (has_begun || node->before_count == 0) {
            return result;
        }
        if (has_begun)
            pause_ms = 1000;
        bool is_back = has_begun && reopen_control(node, err) == GW_OK;
        /* The workers serve from memory, and the cause may be gone at the next attempt, so
         * the node does not exit. */
        while (!is_back) {
            log_event(
                LOG_ERROR, "main", "the control side does not come back yet",
                LOG_STR("why", err->text),
                LOG_STR("effect",
                        "traffic is served with the last configuration; the admin API, the "
                        "health port and Raft voting are unavailable"),
                LOG_MESSAGE("the control plane could not be restarted yet; retrying"));
            *err = ERROR_NONE;
            if (!wait_for_retry(node, pause_ms))
                return GW_OK;
            pause_ms = pause_ms < 30000 ? pause_ms * 2 : 60000;
            is_back = reopen_control(node, err) == GW_OK;
        }
    }
}

static void hot_restart_changed(struct hot_restart *hot_restart)
{
    struct node *node = hot_restart->owner;

    if (hot_restart->state == HOT_RESTART_WAITING)
        control_hand_over(node->control);
    if (hot_restart->state != HOT_RESTART_FAILED)
        return;
    log_event(LOG_ERROR, "main", "the program started anew did not take over",
              LOG_STR("program", node->program), LOG_STR("why", hot_restart->why),
              LOG_MESSAGE("hot restart failed: the new process did not take over"));
    if (node->phase == NODE_WHOLE)
        hot_restart_close(hot_restart);
}

static void hand_over(struct node *node)
{
    struct error err = ERROR_NONE;

    if (node->phase != NODE_WHOLE || node->control == NULL || node->worker_pool.is_ending ||
        node->hot_restart.state != HOT_RESTART_NONE ||
        !control_has_started(node->control)) {
        log_event(LOG_WARN, "main",
                  "USR2 without effect: the node starts, ends, or hands "
                  "over already",
                  LOG_MESSAGE("SIGUSR2 ignored: the node is starting, stopping or already "
                              "in a hot restart"));
        return;
    }
    if (getpid() == 1) {
        log_event(
            LOG_ERROR, "main", "USR2 without effect",
            LOG_STR(
                "why",
                "gwd is the first process of a container, which would stop when it exits"),
            LOG_STR("next", "replace the container; SIGTERM drains the node"),
            LOG_MESSAGE("SIGUSR2 ignored: hot restart is not possible as process 1"));
        return;
    }
    dns_cache_file_flush(&node->dns_cache_file);
    if (hot_restart_start(&node->hot_restart, node->program, node->argv, &err) != GW_OK)
        log_event(LOG_ERROR, "main", "USR2 without effect", LOG_STR("why", err.text),
                  LOG_MESSAGE("hot restart failed: the new process could not be started"));
    else
        log_event(LOG_INFO, "main", "started anew", LOG_STR("program", node->program),
                  LOG_U64("pid", (uint64_t)hot_restart_pid(&node->hot_restart)),
                  LOG_MESSAGE("a new process was started for a hot restart"));
}

/* The control plane handles SIGTERM, SIGINT and SIGHUP while it is running. */
static void on_signal(uv_signal_t *handle, int number)
{
    struct node *node = handle->data;

    if (number == SIGUSR2) {
        hand_over(node);
    } else if (node->phase == NODE_WHOLE) {
        return;
    } else if (number == SIGHUP) {
        log_event(LOG_WARN, "main", "HUP without effect while the node hands over",
                  LOG_MESSAGE("SIGHUP ignored during a hot restart"));
    } else if (node->phase == NODE_LEAVING) {
        node->is_over = true;
    } else {
        node->is_told_to_end = true;
        node->end_delay_ms =
            number == SIGINT ? 0 : (uint32_t)node->settings.document.drain.delay_ms;
        hot_restart_cancel(&node->hot_restart, "this process received a signal to stop");
    }
}

static void listen_to_signals(struct node *node)
{
    static const int numbers[] = {SIGUSR2, SIGTERM, SIGINT, SIGHUP};

    uv_timer_init(&node->loop, &node->limit);
    node->limit.data = node;
    for (size_t i = 0; i < 4; i++) {
        uv_signal_init(&node->loop, &node->signals[i]);
        node->signals[i].data = node;
        uv_signal_start(&node->signals[i], on_signal, numbers[i]);
        uv_unref((uv_handle_t *)&node->signals[i]);
    }
}

enum result node_run(struct node *node, struct error *err)
{
    if (uv_loop_init(&node->loop) != 0)
        return error_set(err, GW_NO_MEMORY, "create the event loop");
    node->metrics = metrics_new(MAX_SERIES);
    if (node->metrics == NULL)
        return error_set(err, GW_NO_MEMORY, "create the metrics registry");
    node->hot_restart = (struct hot_restart){
        .loop = &node->loop, .fd = -1, .changed = hot_restart_changed, .owner = node};
    listen_to_signals(node);
    dns_cache_file_open(&node->dns_cache_file, &node->loop, node->data_dir);
    serve(node, err);
    dns_cache_file_close(&node->dns_cache_file);
    worker_pool_close(&node->worker_pool);
    hot_restart_close(&node->hot_restart);
    for (size_t i = 0; i < 4; i++)
        uv_close((uv_handle_t *)&node->signals[i], NULL);
    uv_close((uv_handle_t *)&node->limit, NULL);
    struct control *control = node->control;
    node->control = NULL;
    control_close(control);
    stop_files(node);
    /* Newest first, because later control planes borrow the first one's TLS contexts. */
    for (size_t i = node->before_count; i > 0; i--)
        control_close(node->before[i - 1]);
    uv_run(&node->loop, UV_RUN_DEFAULT);
    worker_pool_free_shared_counters(&node->worker_pool);
    uv_loop_close(&node->loop);
    metrics_free(node->metrics);
    free(node->before);
    return err->code;
}
