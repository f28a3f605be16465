/* The health thread's event loop, mailbox and turns.
 *
 * A turn does all the work at once: it reads request outcomes, runs the observer, reports
 * to the leader and lets the arbiter propose. It runs 20 times a second, and after each
 * loop iteration that received mail. After a request fails it runs 100 times a second for a
 * while, because a cluster's vote waits for the slowest node. An idle node pays 20 wake-ups
 * a second. */
#include "node/health/health_internal.h"

#include "base/log.h"
#include "base/time.h"
#include "resilience/quota/quota_message.h"

#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#define TICK_MS   50
#define EAGER_MS  10
#define EAGER_FOR 1000

/* This module's own messages. Calls to the member come back as struct health_call. */
enum order_type { ORDER_RUNTIME_CONFIG = 200, ORDER_VIEW, ORDER_VISIBLE, ORDER_CLOSE };
struct order {
    struct member_mail head;        /* type: enum order_type */
    struct runtime_config *runtime; /* owned reference */
    struct {
        uint64_t at_ms, leader, term, log_ms;
        bool is_leading;
        size_t peer_count;
        struct {
            uint64_t id, seen_ms;
        } peers[PEER_MAX];
    } view;
};

struct observer_time health_time(const struct health *health)
{
    uint64_t now_ms = time_monotonic_ms();

    return (struct observer_time){.now_ms = now_ms,
                                  .boot_ms = time_boot_ms(),
                                  .log_ms = health->log_ms + now_ms - health->log_at_ms};
}

/* ---- the turn ---- */

static void turn(struct health *health)
{
    struct observer_time time;

    health->is_due = false;
    if (health->is_stale)
        cluster_view_read(health, false);
    if (health->observer != NULL) {
        observer_io_look(health); /* first, because it reports how a trial failed */
        observer_io_probes(health);
        time = health_time(health);
        observer_turn(health->observer, &time);
    }
    report_turn(health);
    leader_turn(health);
    quotas_turn(health);
    health_metrics_tick(health, time_monotonic_ms());
}

static void on_tick(uv_timer_t *timer)
{
    struct health *health = container_of(timer, struct health, tick);

    if (uv_timer_get_repeat(timer) == EAGER_MS &&
        time_monotonic_ms() >= health->eager_until_ms) {
        uv_timer_set_repeat(timer, TICK_MS);
        health_state_wakeup_arm(health->options.health_state);
    }
    turn(health);
}

/* A request has failed, the first since the wake-up was armed. */
static void on_alarm(uv_poll_t *poll, int status, int events)
{
    struct health *health = container_of(poll, struct health, alarm);
    uint64_t count;

    (void)status;
    (void)events;
    while (read(health_state_wakeup_fd(health->options.health_state), &count,
                sizeof count) < 0 &&
           errno == EINTR) {
    }
    health->eager_until_ms = time_monotonic_ms() + EAGER_FOR;
    uv_timer_start(&health->tick, on_tick, EAGER_MS, EAGER_MS);
    health_soon(health);
}

static void on_turn_end(uv_check_t *check)
{
    struct health *health = container_of(check, struct health, turn_end);

    if (health->is_due && !health->is_closing)
        turn(health);
}

/* ---- mail ---- */

/* Applies Cluster.verdicts: the rate limits on a node's votes and on the cluster's
 * verdicts. */
static void follow_pace(struct health *health)
{
    const struct runtime_config_settings *settings =
        runtime_config_settings(health->runtime);

    if (health->observer != NULL)
        observer_set_rate(health->observer, settings->vote_rate);
    arbiter_set_rate(health->arbiter, settings->verdict_rate, settings->verdict_burst);
}

static void follow_snapshot(struct health *health)
{
    struct slice region = runtime_config_node_region(health->runtime);
    struct observer_time time = health_time(health);

    if (health->observer != NULL &&
        (health->is_witness || !slice_equal(region, slice_from_string(health->region)))) {
        observer_free(health->observer);
        health->observer = NULL;
    }
    if (health->observer != NULL) {
        observer_routes_configured(health->observer);
    } else if (!health->is_witness && region.size < sizeof health->region) {
        struct observer_hooks hooks = observer_io_hooks;
        hooks.owner = health;
        memcpy(health->region, region.data, region.size);
        health->region[region.size] = '\0';
        health->observer =
            observer_new(&hooks, health->options.node, region, rng_next(&health->rng));
        if (health->observer != NULL)
            observer_led(health->observer, health->leader, health->term, &time);
    }
    follow_pace(health);
    arbiter_revise(health->arbiter);
    bool are_others = health_metrics_forget(health);
    cluster_view_read(health, true);
    if (are_others && !health->is_witness)
        health_metrics_calm(health);
    scheduler_follow(health);
}

static void on_service_changed(void *context, const struct target_service *before,
                               const struct target_service *after)
{
    struct health *health = context;

    health_metrics_service(health, before, after);
    if (health->observer != NULL && before != NULL)
        observer_service_configured(health->observer, before->name);
}

static void take_snapshot(struct health *health, struct runtime_config *runtime)
{
    struct runtime_config *old = health->runtime;

    health->runtime = runtime;
    runtime_config_diff_services(old, runtime, on_service_changed, health);
    follow_snapshot(health);
    runtime_config_unref(old);
}

static void take_view(struct health *health, const struct order *order)
{
    struct observer_time time;
    bool was_witness = health->is_witness;

    cluster_view_read_nodes(health);
    health->view_at_ms = order->view.at_ms;
    for (size_t i = 0; i < health->node_count; i++) {
        struct health_node *node = &health->nodes[i];
        for (size_t p = 0; p < order->view.peer_count; p++) {
            if (order->view.peers[p].id == node->id)
                node->seen_ms = order->view.peers[p].seen_ms;
        }
    }
    uint64_t guess_ms = health->log_ms + order->view.at_ms - health->log_at_ms;
    if (order->view.is_leading || order->view.log_ms > guess_ms)
        cluster_view_log_time(health, order->view.log_ms, order->view.at_ms);
    health->leader = order->view.leader;
    health->term = order->view.term;
    health->is_leading = order->view.is_leading;
    time = health_time(health);
    if (health->observer != NULL)
        observer_led(health->observer, health->leader, health->term, &time);
    scheduler_follow_nodes(health);
    if (was_witness != health->is_witness && health->runtime != NULL)
        follow_snapshot(health);
}

static void close_handle(void *handle)
{
    uv_close((uv_handle_t *)handle, NULL);
}

static void close_all(struct health *health)
{
    health->is_closing = true;
    scheduler_close(health);
    observer_free(health->observer); /* resets the health state to admit everything */
    health->observer = NULL;
    shared_checks_deinit(&health->probe_checks);
    leader_close(health);
    quotas_close(health);
    cluster_view_close(health);
    runtime_config_unref(health->runtime);
    health->runtime = NULL;
    loop_close(&health->loop, NULL, NULL);
    close_handle(&health->tick);
    close_handle(&health->turn_end);
    close_handle(&health->alarm);
    mailbox_close(&health->mailbox, NULL);
}

static void call_returned(struct health *health, struct health_call *call)
{
    if (!health->is_closing) {
        if (call->type == CALL_PROPOSE)
            leader_returned(health, call);
        else if (call->type >= CALL_STANDING)
            quotas_returned(health, call);
        else
            report_returned(health, call);
    }
    if (call->forwarded != NULL)
        report_respond(health, call->forwarded, (struct slice){NULL, 0});
    member_request_deinit(&call->member);
    free(call);
}

/* Messages about usage come hundreds of times a second, and affect no breaker, so they
 * start no turn. */
static bool needs_turn(struct member_mail *head)
{
    if (head->type == MEMBER_MAIL_REQUEST)
        return container_of(head, struct health_call, member.head)->type < CALL_REPORT;
    if (head->type != MEMBER_MAIL_FORWARDED)
        return true;
    const struct buffer *payload =
        &container_of(head, struct member_forwarded, head)->payload;
    return payload->size == 0 || payload->data[0] != QUOTA_FIRST_BYTE;
}

static void on_mail(struct mail *mail, void *owner)
{
    struct health *health = owner;
    struct member_mail *head = container_of(mail, struct member_mail, mail);

    if (needs_turn(head))
        health_soon(health);
    if (head->type == MEMBER_MAIL_REQUEST) {
        call_returned(health, container_of(head, struct health_call, member.head));
        return;
    }
    if (head->type == MEMBER_MAIL_FORWARDED) {
        struct member_forwarded *forwarded =
            container_of(head, struct member_forwarded, head);
        if (forwarded->payload.size > 0 && forwarded->payload.data[0] == QUOTA_FIRST_BYTE)
            quotas_heard(health, forwarded);
        else
            report_heard(health, forwarded);
        return;
    }
    struct order *order = container_of(head, struct order, head);
    switch ((enum order_type)head->type) {
    case ORDER_RUNTIME_CONFIG:
        if (health->is_closing)
            runtime_config_unref(order->runtime);
        else
            take_snapshot(health, order->runtime);
        break;
    case ORDER_VIEW:
        if (!health->is_closing)
            take_view(health, order);
        break;
    case ORDER_VISIBLE:
        health->is_stale = true;
        break;
    case ORDER_CLOSE:
        if (!health->is_closing)
            close_all(health);
        break;
    }
    free(order);
}

/* ---- from any thread ---- */

static struct order *order_new(enum order_type type)
{
    struct order *order = calloc(1, sizeof *order);

    if (order != NULL)
        order->head.type = (enum member_mail_type)type;
    return order;
}

static void order_post(struct health *health, struct order *order)
{
    if (order == NULL || mailbox_post(&health->mailbox, &order->head.mail))
        return;
    runtime_config_unref(order->runtime);
    free(order);
}

void health_set_runtime_config(struct health *health, struct runtime_config *runtime)
{
    struct order *order = order_new(ORDER_RUNTIME_CONFIG);

    if (order == NULL)
        runtime_config_unref(runtime);
    else
        order->runtime = runtime;
    order_post(health, order);
}

void health_visible(struct health *health)
{
    order_post(health, order_new(ORDER_VISIBLE));
}

void health_view(struct health *health, const struct member_view *view)
{
    struct order *order = order_new(ORDER_VIEW);

    if (order == NULL)
        return;
    order->view.at_ms = view->at_ms;
    order->view.leader = view->replica.leader;
    order->view.term = view->replica.term;
    order->view.log_ms = view->replica.log_ms;
    order->view.is_leading =
        view->replica.state == REPLICA_LEADER && view->replica.is_ready;
    order->view.peer_count = view->peer_count;
    for (size_t i = 0; i < view->peer_count; i++) {
        order->view.peers[i].id = view->peers[i].id;
        order->view.peers[i].seen_ms = view->peers[i].seen_ms;
    }
    order_post(health, order);
}

void health_forwarded(struct health *health, struct member_forwarded *forwarded)
{
    if (mailbox_post(&health->mailbox, &forwarded->head.mail))
        return;
    buffer_deinit(&forwarded->payload);
    free(forwarded);
}

void health_member_set(struct health *health, struct member *member, uint64_t life)
{
    pthread_mutex_lock(&health->member_lock);
    health->member = member;
    health->life = life;
    pthread_mutex_unlock(&health->member_lock);
}

bool health_call_post(struct health *health, struct health_call *call)
{
    bool has_member;

    pthread_mutex_lock(&health->member_lock);
    has_member = health->member != NULL;
    if (has_member)
        member_post(health->member, &call->member);
    pthread_mutex_unlock(&health->member_lock);
    if (!has_member) {
        member_request_deinit(&call->member);
        free(call);
    }
    return has_member;
}

/* ---- start and stop ---- */

static void run(void *argument)
{
    struct health *health = argument;

    prctl(PR_SET_NAME, "gw-health");
    uv_run(&health->uv, UV_RUN_DEFAULT);
}

static void health_free(struct health *health)
{
    uv_run(&health->uv, UV_RUN_DEFAULT); /* runs the close callbacks of a partial open */
    uv_loop_close(&health->uv);
    pthread_mutex_destroy(&health->member_lock);
    buffer_deinit(&health->news_text);
    free(health->news);
    free(health->last);
    free(health);
}

static enum result open_modules(struct health *health, struct error *err)
{
    if (loop_open(&health->loop, &health->uv, err) != GW_OK)
        return err->code;
    if (mailbox_open(&health->mailbox, &health->uv, on_mail, health, err) != GW_OK) {
        loop_close(&health->loop, NULL, NULL);
        return err->code;
    }
    uv_timer_init(&health->uv, &health->tick);
    uv_check_init(&health->uv, &health->turn_end);
    cluster_view_open(health);
    bool has_alarm =
        uv_poll_init(&health->uv, &health->alarm,
                     health_state_wakeup_fd(health->options.health_state)) == 0;
    if (has_alarm && leader_open(health) && scheduler_open(health) && quotas_open(health))
        return GW_OK;
    leader_close(health);
    cluster_view_close(health);
    loop_close(&health->loop, NULL, NULL);
    mailbox_close(&health->mailbox, NULL);
    close_handle(&health->tick);
    close_handle(&health->turn_end);
    if (has_alarm)
        close_handle(&health->alarm);
    return error_set(err, GW_NO_MEMORY, "start the health checker");
}

enum result health_open(const struct health_options *options, struct health **ret_health,
                        struct error *err)
{
    struct health *health = calloc(1, sizeof *health);

    if (health == NULL || (health->last = order_new(ORDER_CLOSE)) == NULL ||
        uv_loop_init(&health->uv) != 0) {
        free(health == NULL ? NULL : health->last);
        free(health);
        return error_set(err, GW_NO_MEMORY, "start the health checker");
    }
    health->options = *options;
    pthread_mutex_init(&health->member_lock, NULL);
    rng_init_random(&health->rng);
    list_init(&health->probing);
    shared_checks_init(&health->probe_checks, &health->loop);
    buffer_init(&health->news_text, 64u << 20);
    if (open_modules(health, err) == GW_OK) {
        uv_timer_start(&health->tick, on_tick, TICK_MS, TICK_MS);
        uv_check_start(&health->turn_end, on_turn_end);
        uv_poll_start(&health->alarm, UV_READABLE, on_alarm);
        health_state_wakeup_arm(options->health_state);
        if (uv_thread_create(&health->thread, run, health) == 0) {
            *ret_health = health;
            return GW_OK;
        }
        close_all(health);
        error_set(err, GW_NO_MEMORY, "start the health thread");
    }
    health_free(health);
    return err->code;
}

void health_close(struct health *health)
{
    if (health == NULL)
        return;
    order_post(health, health->last);
    health->last = NULL;
    uv_thread_join(&health->thread);
    health_free(health);
}
