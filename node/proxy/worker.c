/* The worker's thread: its event loop, its mailbox, and starting and stopping it.
 *
 * A publish is a message with a runtime config and descriptors. The newest config wins, but
 * the descriptors of every message are taken, in order. The config is adopted here,
 * between requests, which takes microseconds for each Service that changed. */
#include "node/proxy/worker/worker.h"

#include "base/log.h"
#include "base/time.h"
#include "net/tls/tls_alloc_cache.h"
#include "node/observe/access_log.h"
#include "node/proxy/downstream/acceptor.h"
#include "node/proxy/downstream/client.h"
#include "node/proxy/downstream/drain.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/downstream/reclaim.h"
#include "node/proxy/downstream/revocation_scan.h"
#include "node/proxy/exchange/access_format.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/exchange/tracing.h"
#include "node/proxy/filters/filter_list.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/endpoint_drain.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/upload.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/service_cache.h"
#include "node/proxy/upstream/upstream_h2.h"
#include "node/proxy/worker/request_id.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

/* How far the loop's time may lag and still be used. Its clock may be coarse. */
#define STALE_MS 2u

enum command_type {
    COMMAND_PUBLISH,
    COMMAND_BANNED,
    COMMAND_RELAY,
    COMMAND_DRAIN,
    COMMAND_STOP
};

struct command {
    struct mail mail;
    enum command_type type;
    struct runtime_config *runtime; /* shares */
    struct ban_set *banned;         /* the same */
    uint32_t delay_ms, wait_ms;
    bool is_handed_over;
    size_t socket_count;
    struct worker_socket sockets[];
};

/* ---- on the worker's thread ---- */

static void report_revision(struct worker *worker)
{
    if (worker->control == NULL)
        return;
    struct worker_mail *mail = calloc(1, sizeof *mail);
    if (mail == NULL)
        return;
    mail->type = WORKER_SERVES;
    mail->worker = worker->number;
    mail->revision = worker->worker_config->revision;
    if (!mailbox_post(worker->control, &mail->mail))
        free(mail);
}

static void close_descriptors(const struct command *command)
{
    for (size_t i = 0; i < command->socket_count; i++)
        if (command->sockets[i].fd >= 0)
            close(command->sockets[i].fd);
}

static void publish(struct worker *worker, struct command *command)
{
    struct runtime_config *runtime = command->runtime;
    bool is_newer = worker->worker_config == NULL ||
                    runtime_config_revision(runtime) >= worker->worker_config->revision;
    if (worker->is_stopping) {
        runtime_config_unref(runtime);
        close_descriptors(command);
        return;
    }
    worker->count = atomic_load_explicit(&worker->next_count, memory_order_relaxed);
    if (is_newer) {
        struct worker_config *worker_config = worker_config_new(worker, runtime);
        if (worker_config == NULL) {
            log_event(LOG_ERROR, "proxy", "snapshot not adopted: out of memory",
                      LOG_U64("worker", worker->number),
                      LOG_MESSAGE(
                          "a worker could not apply the new configuration: out of memory"));
            close_descriptors(command);
            return;
        }
        struct worker_config *before = worker->worker_config;
        worker->worker_config = worker_config;
        service_cache_adopt(worker, before);
        worker->counts.endpoint_label = runtime_config_settings(runtime)->endpoint_label;
        if (worker->outcomes == NULL)
            worker->outcomes =
                health_state_shard(runtime_config_health_state(runtime), worker->number);
        acceptor_update_all(worker, command->sockets, command->socket_count);
        worker_config_unpin(before);
        revocation_request_scan(worker);
    } else {
        runtime_config_unref(runtime);
        acceptor_update_all(worker, command->sockets, command->socket_count);
    }
    memory_limit_update(worker, worker->worker_config->runtime);
    fd_limit_update(worker, worker->worker_config->runtime);
    worker->health_state = runtime_config_health_state(worker->worker_config->runtime);
    overload_set(worker, worker->worker_config->runtime);
    report_revision(worker);
}

static void on_prepare_closed(uv_handle_t *handle)
{
    (void)handle;
}

static void stop(struct worker *worker)
{
    if (worker->is_stopping)
        return;
    worker->is_stopping = true;
    list_each (&worker->clients, link) {
        struct client *client = container_of(link, struct client, link);
        if (client->state == CLIENT_EXCHANGE)
            limit_report_node(worker, LIMIT_KIND_NODE_DRAIN);
        client->peer.end_reason = REASON_DRAINED;
        client_close(client);
    }
    upload_close_all(worker);
    filter_list_stop_worker(worker);
    connection_pool_close_idle(worker);
    list_each (&worker->acceptors, link) {
        acceptor_close(container_of(link, struct acceptor, link));
    }
    service_cache_close(worker);
    worker_config_unpin(worker->worker_config);
    worker->worker_config = NULL;
    uv_close((uv_handle_t *)&worker->prepare, on_prepare_closed);
    io_batch_close(&worker->io);
    loop_close(&worker->loop, NULL, NULL);
    shared_zone_ignore(&worker->shared_counters->shared_zone, &worker->waker);
    mailbox_close(&worker->inbox, NULL);
}

static void deliver(struct mail *mail, void *owner)
{
    struct worker *worker = owner;
    struct command *command = container_of(mail, struct command, mail);
    switch (command->type) {
    case COMMAND_PUBLISH:
        publish(worker, command);
        break;
    case COMMAND_BANNED:
        ban_set_unref(worker->banned);
        worker->banned = command->banned;
        revocation_request_scan(worker);
        break;
    case COMMAND_RELAY:
        acceptor_relay(worker, command->sockets[0].fd);
        break;
    case COMMAND_DRAIN:
        if (!worker->is_stopping)
            drain_start(worker, command->delay_ms, command->wait_ms,
                        command->is_handed_over);
        break;
    case COMMAND_STOP:
        stop(worker);
        break;
    }
    free(command);
}

/* Runs deferred work. Each step may create work for the others, so they repeat until none
 * is left. */
static void settle(struct worker *worker)
{
    reclaim_excess_sockets(worker);
    backpressure_run(&worker->backpressure);
    overload_turn(worker, &worker->overload, worker_now_ms(worker));
    conn_tls_state_run(&worker->tls);
    do {
        bulkhead_queue_run(worker);
        h2_session_flush_all(worker);
        upstream_h2_flush_all(worker);
        conn_tls_state_run(&worker->tls);
    } while (!list_is_empty(&worker->queues.ready) ||
             !list_is_empty(&worker->h2_server.flushes) ||
             !list_is_empty(&worker->h2_client.flushes) ||
             !list_is_empty(&worker->h2_client.pending));
    memory_limit_publish(worker);
    headroom_update(worker, fd_limit_publish(worker));
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct worker *worker = prepare->data;
    const uint64_t now_ms = worker_now_ms(worker);

    settle(worker);
    /* Keeps serving until this millisecond ends. Timers, listeners and mail may wait that
     * long. */
    const uint64_t settled_ms = uv_hrtime() / 1000000;
    uint64_t done_ms = settled_ms;
    while (done_ms == settled_ms && done_ms <= now_ms + STALE_MS &&
           io_batch_poll(&worker->io)) {
        settle(worker);
        done_ms = uv_hrtime() / 1000000;
    }
    stall_detect_turn(worker, done_ms);
    /* Events that arrived since the last poll have waited for this whole turn. */
    if (done_ms > now_ms + worker->worst_lag_ms)
        worker->worst_lag_ms = done_ms - now_ms;
    atomic_store_explicit(&worker->published.turned_ms, now_ms, memory_order_relaxed);
    atomic_store_explicit(&worker->published.in_flight, worker->exchange_count,
                          memory_order_relaxed);
    atomic_store_explicit(&worker->published.rejected, worker->exchanges_turned_away,
                          memory_order_relaxed);
    atomic_store_explicit(&worker->published.begun, worker->exchanges_begun,
                          memory_order_relaxed);
    atomic_store_explicit(&worker->published.responded, worker->counts.responded,
                          memory_order_relaxed);
    atomic_store_explicit(&worker->published.failed, worker->counts.failed,
                          memory_order_relaxed);
}

/* The loop may be late without a long turn, if other threads occupy the core. */
static void publish_lag(struct worker *worker, uint64_t now_ms)
{
    uint64_t due_ms = worker->swept_ms + WORKER_SWEEP_MS;

    if (worker->swept_ms != 0 && now_ms > due_ms + worker->worst_lag_ms)
        worker->worst_lag_ms = now_ms - due_ms;
    atomic_store_explicit(&worker->published.lag_ms, worker->worst_lag_ms,
                          memory_order_relaxed);
    worker->worst_lag_ms = 0;
    worker->swept_ms = now_ms;
}

static void set_wall_clock(struct worker *worker)
{
    worker->wall_offset_ms = time_wall_ms() - uv_now(&worker->uv);
}

static void on_sweep(struct wheel_timer *timer, uint64_t now_ms)
{
    struct worker *worker = container_of(timer, struct worker, sweep);
    set_wall_clock(worker);
    publish_lag(worker, now_ms);
    access_sweep(worker);
    tracing_sweep(worker);
    reclaim_memory(worker);
    memory_limit_sweep(worker);
    fd_limit_sweep(worker);
    metric_add(worker->slow_lane, worker->io.lane_total);
    worker->io.lane_total = 0;
    overload_sweep(worker);
    atomic_store_explicit(&worker->published.buffers, overload_buffers(worker),
                          memory_order_relaxed);
    connection_pool_sweep(worker);
    service_cache_sweep(worker);
    endpoint_drain_sweep(worker);
    revocation_sweep(worker);
    limit_report_flush(worker);
    wheel_start(&worker->loop.wheel, timer, now_ms + WORKER_SWEEP_MS);
}

static void run(void *argument)
{
    struct worker *worker = argument;
    sigset_t pipe;
    if (worker->confine != NULL)
        worker->confine();
    prctl(PR_SET_NAME, "gw-worker");
    /* A write to a closed connection is an error of that connection only. */
    sigemptyset(&pipe);
    sigaddset(&pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe, NULL);
    shared_zone_listen(&worker->shared_counters->shared_zone, &worker->waker);
    tls_alloc_cache_use(true);
    uv_run(&worker->uv, UV_RUN_DEFAULT);
    tls_alloc_cache_end();
}

/* ---- any thread ---- */

/* Wakes the loop, which runs bulkhead_queue_run before it sleeps again. */
static void on_woken(struct zone_waiter *waker)
{
    struct worker *worker = container_of(waker, struct worker, waker);

    atomic_store(&worker->is_woken, true);
    wakeup_signal(&worker->inbox.wakeup);
}

static void worker_free(struct worker *worker)
{
    memory_limit_deinit(worker);
    fd_limit_deinit(worker);
    headroom_deinit(worker);
    connection_pool_deinit(worker);
    table_deinit(&worker->queues.route_bulkheads);
    exchange_free_all(worker);
    filter_list_deinit_worker(worker);
    client_free_all(worker);
    h2_session_stop_worker(worker);
    worker_metrics_deinit(&worker->counts);
    tracing_stop(worker);
    shared_counters_free(worker->own_shared_counters);
    ban_set_unref(worker->banned);
    revocation_deinit(&worker->revocation);
    buffer_pool_deinit(&worker->blocks);
    conn_tls_state_deinit(&worker->tls);
    conn_limit_free_all(worker);
    io_batch_deinit(&worker->io);
    free(worker->request);
    free(worker->response);
    free(worker->head);
    free(worker);
}

enum result worker_start(const struct worker_options *options, struct worker **ret_worker,
                         struct error *err)
{
    struct worker *worker = calloc(1, sizeof *worker);
    if (worker == NULL) {
        io_ring_close(options->ring);
        return error_set(err, GW_NO_MEMORY, "start worker %u", options->number);
    }
    worker->confine = options->confine;
    worker->number = options->number;
    worker->count = options->count == 0 ? 1 : options->count;
    atomic_init(&worker->next_count, worker->count);
    worker->control = options->control;
    worker->access_log = options->access_log;
    worker->recent_errors = options->recent_errors;
    worker->tracing.spans = options->spans;
    worker->own_shared_counters =
        options->shared_counters == NULL ? shared_counters_new() : NULL;
    worker->shared_counters = options->shared_counters == NULL ? worker->own_shared_counters
                                                               : options->shared_counters;
    struct slice name = slice_sub(options->node_name, 0, sizeof worker->node_name - 1);
    if (name.size > 0)
        memcpy(worker->node_name, name.data, name.size);
    rng_init_random(&worker->rng);
    buffer_pool_init(&worker->blocks);
    connection_pool_init(worker);
    table_init(&worker->queues.route_bulkheads);
    list_init(&worker->pool.with_idle);
    list_init(&worker->pool.unused);
    list_init(&worker->pool.unused_services);
    list_init(&worker->queues.ready);
    list_init(&worker->queues.bulkheads);
    list_init(&worker->queues.for_connection);
    list_init(&worker->queues.slot_holders);
    worker->waker.called = on_woken;
    revocation_init(&worker->revocation);
    list_init(&worker->acceptors);
    list_init(&worker->clients);
    list_init(&worker->detached_uploads);
    request_id_start(worker);
    worker->request = malloc(sizeof *worker->request);
    worker->response = malloc(sizeof *worker->response);
    worker->head = malloc(WORKER_HEAD_BYTES);
    bool has_log =
        options->access_log == NULL || access_log_add(options->access_log, options->number);
    if (!io_batch_init(&worker->io, &worker->blocks, &worker->backpressure,
                       options->ring) ||
        !has_log || !filter_list_init_worker(worker) || worker->request == NULL ||
        worker->response == NULL || worker->head == NULL ||
        worker->shared_counters == NULL || !h2_session_start_worker(worker) ||
        !upstream_h2_start_worker(worker) ||
        !conn_tls_state_init(&worker->tls, &worker->uv) ||
        !worker_metrics_init(&worker->counts, options->metrics, (int)options->number)) {
        worker_free(worker);
        return error_set(err, GW_NO_MEMORY, "start worker %u", options->number);
    }
    memory_limit_init(
        worker, options->metrics, options->memory_bytes,
        (struct memory_limit_sizes){.client_bytes = sizeof(struct client),
                                    .exchange_bytes = sizeof(struct exchange)});
    service_cache_init(worker, options->metrics);
    fd_limit_init(worker, options->metrics, options->descriptors);
    overload_init(worker, options->metrics, options->memory_used_bytes);
    worker->log_written = metrics_counter(options->metrics, "gw_access_log_lines_total",
                                          "Access log lines written.",
                                          (struct slice){NULL, 0}, (int)options->number);
    worker->log_lost = metrics_counter(
        options->metrics, "gw_access_log_lost_lines_total",
        "Access log lines lost because the reader was too slow or a write failed.",
        (struct slice){NULL, 0}, (int)options->number);
    tracing_start(worker, options->metrics);
    worker->slow_lane = metrics_counter(
        options->metrics, "gw_slow_lane_total",
        "Times that a connection was deferred until all others had been served.",
        (struct slice){NULL, 0}, (int)options->number);
    int rc = uv_loop_init(&worker->uv);
    if (rc == 0 && (rc = io_batch_open(&worker->io, &worker->uv)) != 0)
        uv_loop_close(&worker->uv);
    if (rc != 0) {
        worker_free(worker);
        return error_set(err, GW_IO, "start worker %u: %s", options->number,
                         uv_strerror(rc));
    }
    uv_prepare_init(&worker->uv, &worker->prepare);
    worker->prepare.data = worker;
    uv_prepare_start(&worker->prepare, on_prepare);
    uv_unref((uv_handle_t *)&worker->prepare);
    if (loop_open(&worker->loop, &worker->uv, err) != GW_OK ||
        mailbox_open(&worker->inbox, &worker->uv, deliver, worker, err) != GW_OK)
        goto fail;
    stall_detect_init(worker);
    set_wall_clock(worker);
    atomic_store(&worker->published.turned_ms, uv_now(&worker->uv));
    worker->sweep.fire = on_sweep;
    loop_start_timer(&worker->loop, &worker->sweep, WORKER_SWEEP_MS);
    rc = uv_thread_create(&worker->thread, run, worker);
    if (rc != 0) {
        error_set(err, GW_IO, "start worker %u: %s", options->number, uv_strerror(rc));
        goto fail;
    }
    *ret_worker = worker;
    return GW_OK;

fail:
    stop(worker);
    uv_run(&worker->uv, UV_RUN_DEFAULT);
    uv_loop_close(&worker->uv);
    worker_free(worker);
    return err->code;
}

/* Takes the command. */
static void post(struct worker *worker, struct command *command)
{
    if (mailbox_post(&worker->inbox, &command->mail))
        return;
    runtime_config_unref(command->runtime);
    ban_set_unref(command->banned);
    close_descriptors(command);
    free(command);
}

static struct command *command_new(enum command_type type, size_t socket_count)
{
    struct command *command =
        calloc(1, sizeof *command + socket_count * sizeof command->sockets[0]);
    if (command != NULL) {
        command->type = type;
        command->socket_count = socket_count;
    }
    return command;
}

void worker_stop(struct worker *worker)
{
    if (worker == NULL)
        return;
    struct command *command;
    while ((command = command_new(COMMAND_STOP, 0)) == NULL)
        usleep(1000); /* without it the thread cannot end */
    post(worker, command);
    uv_thread_join(&worker->thread);
    uv_loop_close(&worker->uv);
    worker_free(worker);
}

void worker_publish(struct worker *worker, struct runtime_config *runtime,
                    const struct worker_socket *sockets, size_t socket_count)
{
    struct command *command = command_new(COMMAND_PUBLISH, socket_count);
    if (command == NULL) {
        runtime_config_unref(runtime);
        for (size_t i = 0; i < socket_count; i++)
            if (sockets[i].fd >= 0)
                close(sockets[i].fd);
        return;
    }
    command->runtime = runtime;
    if (socket_count > 0)
        memcpy(command->sockets, sockets, socket_count * sizeof sockets[0]);
    post(worker, command);
}

void worker_relay(struct worker *worker, int fd)
{
    struct command *command = command_new(COMMAND_RELAY, 1);
    if (command == NULL) {
        close(fd);
        return;
    }
    command->sockets[0].fd = fd;
    post(worker, command);
}

void worker_ban(struct worker *worker, struct ban_set *banned)
{
    struct command *command = command_new(COMMAND_BANNED, 0);
    if (command == NULL)
        return;
    command->banned = banned == NULL ? NULL : ban_set_ref(banned);
    post(worker, command);
}

static void drain(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms,
                  bool is_handed_over)
{
    struct command *command = command_new(COMMAND_DRAIN, 0);
    if (command == NULL)
        return;
    command->delay_ms = delay_ms;
    command->wait_ms = wait_ms;
    command->is_handed_over = is_handed_over;
    post(worker, command);
}

void worker_leave(struct worker *worker, bool is_on)
{
    worker->is_on_leave = is_on;
}

void worker_drain(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms)
{
    drain(worker, delay_ms, wait_ms, false);
}

void worker_hand_over(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms)
{
    drain(worker, delay_ms, wait_ms, true);
}

void worker_count_set(struct worker *worker, unsigned count)
{
    atomic_store_explicit(&worker->next_count, count == 0 ? 1 : count,
                          memory_order_relaxed);
}

uint64_t worker_turned_ms(const struct worker *worker)
{
    uint64_t turned_ms =
        atomic_load_explicit(&worker->published.turned_ms, memory_order_relaxed);
    uint64_t now_ms = time_monotonic_ms();
    return now_ms > turned_ms ? now_ms - turned_ms : 0;
}

void worker_load(const struct worker *worker, struct worker_load *ret_load)
{
    uint64_t late_ms = worker_turned_ms(worker);
    clockid_t clock;
    struct timespec taken = {0};

    if (pthread_getcpuclockid(worker->thread, &clock) == 0)
        clock_gettime(clock, &taken);
    *ret_load = (struct worker_load){
        .in_flight =
            atomic_load_explicit(&worker->published.in_flight, memory_order_relaxed),
        .rejected = atomic_load_explicit(&worker->published.rejected, memory_order_relaxed),
        .begun = atomic_load_explicit(&worker->published.begun, memory_order_relaxed),
        .responded =
            atomic_load_explicit(&worker->published.responded, memory_order_relaxed),
        .failed = atomic_load_explicit(&worker->published.failed, memory_order_relaxed),
        .lag_ms = atomic_load_explicit(&worker->published.lag_ms, memory_order_relaxed),
        .processor_us = (uint64_t)taken.tv_sec * 1000000 + (uint64_t)taken.tv_nsec / 1000,
        .buffers = (unsigned)atomic_load_explicit(&worker->published.buffers,
                                                  memory_order_relaxed)};
    /* An idle loop turns once a second. A longer gap means that a turn is still running. */
    if (late_ms > WORKER_SWEEP_MS + ret_load->lag_ms)
        ret_load->lag_ms = late_ms - WORKER_SWEEP_MS;
}
