/* Drives node/policy/limits/usage_sync.h. Workers signal an eventfd when usage should be
 * reported at once or a request waits for tokens. That runs only this module, not the
 * thread's whole turn. */
#include "node/health/usage_internal.h"

#include "base/time.h"

#include <stdlib.h>
#include <unistd.h>

#define TIMEOUT_MS    1000
#define TOKEN_TURN_MS 10

struct usage_time usage_now(void)
{
    return (struct usage_time){usage_clock_ns(), time_wall_ms()};
}

struct usage_call *usage_call_new(struct usage *usage, int type, uint64_t to,
                                  uint32_t slots)
{
    struct usage_call *call = calloc(1, sizeof *call + slots * sizeof *call->slots);

    if (call == NULL)
        return NULL;
    member_request_init(&call->call.member, MEMBER_FORWARD, &usage->health->mailbox);
    call->call.type = type;
    call->call.member.to = to;
    call->call.member.timeout_ms = TIMEOUT_MS;
    call->sent_ns = usage_clock_ns();
    return call;
}

static bool send_report(void *owner, uint64_t to, struct slice report)
{
    struct usage *usage = owner;
    struct usage_call *call = usage_call_new(usage, CALL_REPORT, to, 0);

    if (call == NULL)
        return false;
    call->size = report.size;
    buffer_append_slice(&call->call.member.payload, report);
    return health_call_post(usage->health, &call->call);
}

static void on_timer(uv_timer_t *timer)
{
    usage_turn(container_of(timer, struct usage, timer));
}

static void on_wakeup(uv_poll_t *poll, int status, int events)
{
    struct usage *usage = container_of(poll, struct usage, wakeup);
    uint64_t count;
    ssize_t size = read(usage->shared_counters->usage.wakeup, &count, sizeof count);

    (void)size;
    (void)status;
    (void)events;
    usage_turn(usage);
}

static void show_counts(struct usage *usage)
{
    const struct usage_counts counts = usage_sync_counts(usage->sync);

    metric_set(usage->reports, counts.reports);
    metric_set(usage->reports_dropped, counts.dropped);
    metric_set(usage->checkpoints, usage->checkpoint_count);
    metric_set(usage->checkpoints_dropped,
               usage->rows_dropped + usage_sync_backlog(usage->sync)->dropped);
}

void usage_turn(struct usage *usage)
{
    const struct usage_time time = usage_now();
    const uint64_t due_ns = usage_sync_turn(usage->sync, usage->cluster.is_shared, time);

    tokens_turn(usage);
    checkpoints_turn(usage);
    show_counts(usage);
    uint64_t wait_ms =
        usage->shared_counters->tokens.active_count > 0 ? TOKEN_TURN_MS : UINT64_MAX;
    if (due_ns != 0) {
        const uint64_t due_ms =
            due_ns > time.now_ns ? (due_ns - time.now_ns) / NS_IN_MS + 1 : 1;
        wait_ms = due_ms < wait_ms ? due_ms : wait_ms;
    }
    if (wait_ms != UINT64_MAX)
        uv_timer_start(&usage->timer, on_timer, wait_ms, 0);
}

void usage_follow(struct usage *usage, const struct usage_cluster *cluster,
                  const struct quota_node *nodes, uint32_t count)
{
    const struct health *health = usage->health;
    struct usage_member members[USAGE_NODES];

    usage->cluster = *cluster;
    usage->cluster.is_shared &= !health->is_witness;
    usage->nodes = count > 0 ? count : 1;
    for (uint32_t i = 0; i < count; i++) {
        members[i] = (struct usage_member){nodes[i].id, nodes[i].region, nodes[i].share};
        if (nodes[i].id == health->options.node)
            usage->region = nodes[i].region;
    }
    usage_sync_members(usage->sync, members, count);
    if (health->runtime != NULL &&
        runtime_config_revision(health->runtime) != usage->revision) {
        usage->revision = runtime_config_revision(health->runtime);
        usage_table_configured(&usage->shared_counters->usage, usage_clock_ns());
    }
    tokens_follow(usage, nodes, count);
}

bool usage_heard(struct usage *usage, struct member_forwarded *forwarded)
{
    const struct slice payload = buffer_slice(&forwarded->payload);
    struct buffer answer;

    if (slice_starts_with(payload, USAGE_CHECKPOINT_PREFIX)) {
        checkpoints_heard(usage, forwarded);
    } else if (slice_starts_with(payload, TOKEN_MESSAGE_PREFIX)) {
        tokens_heard(usage, forwarded);
    } else if (slice_starts_with(payload, USAGE_REPORT_PREFIX)) {
        buffer_init(&answer, 64);
        usage_sync_heard(usage->sync, forwarded->from, payload, usage_now(), &answer);
        report_respond(usage->health, forwarded, buffer_slice(&answer));
        buffer_deinit(&answer);
    } else {
        return false;
    }
    return true;
}

void usage_returned(struct usage *usage, struct health_call *call)
{
    struct usage_call *own = container_of(call, struct usage_call, call);

    if (call->type == CALL_CHECKPOINT)
        checkpoints_returned(usage, own);
    else if (call->type == CALL_TOKENS)
        tokens_returned(usage, own);
    else
        usage_sync_answered(usage->sync, call->member.to, own->sent_ns, own->size,
                            call->member.result == GW_OK ? buffer_slice(&call->member.reply)
                                                         : SLICE(""),
                            usage_clock_ns());
}

static struct metric_cell *counter(struct health *health, const char *name,
                                   const char *help)
{
    return metrics_counter(health->options.metrics, name, help, (struct slice){NULL, 0},
                           -1);
}

struct usage *usage_open(struct health *health)
{
    static const struct quota_record none;
    struct usage *usage = calloc(1, sizeof *usage);

    if (usage == NULL)
        return NULL;
    usage->health = health;
    usage->shared_counters = health->options.shared_counters;
    usage->cluster.record = &none;
    usage->nodes = 1;
    usage->sync =
        usage_sync_new(&(struct usage_sync_options){.table = &usage->shared_counters->usage,
                                                    .node = health->options.node,
                                                    .life = rng_next(&health->rng),
                                                    .sequence = time_wall_ms() * 1000,
                                                    .send = send_report,
                                                    .owner = usage});
    if (usage->sync == NULL || !tokens_open(usage) ||
        uv_poll_init(&health->uv, &usage->wakeup, usage->shared_counters->usage.wakeup) !=
            0) {
        tokens_close(usage);
        usage_sync_free(usage->sync);
        free(usage);
        return NULL;
    }
    uv_poll_start(&usage->wakeup, UV_READABLE, on_wakeup);
    uv_timer_init(&health->uv, &usage->timer);
    usage->reports = counter(health, "gw_usage_reports_total",
                             "Reports of rate limit and quota usage sent to other nodes.");
    usage->reports_dropped =
        counter(health, "gw_usage_reports_dropped_total",
                "Keys left out of reports because a node did not respond or keep up.");
    usage->checkpoints = counter(health, "gw_usage_checkpoints_total",
                                 "Checkpoints of usage that this node wrote to the log.");
    usage->checkpoints_dropped =
        counter(health, "gw_usage_checkpoints_dropped_total",
                "Keys whose usage was not checkpointed for lack of capacity.");
    return usage;
}

static void on_timer_closed(uv_handle_t *handle)
{
    free(container_of((uv_timer_t *)handle, struct usage, timer));
}

static void on_wakeup_closed(uv_handle_t *handle)
{
    struct usage *usage = container_of((uv_poll_t *)handle, struct usage, wakeup);

    uv_close((uv_handle_t *)&usage->timer, on_timer_closed);
}

void usage_close(struct usage *usage)
{
    if (usage == NULL)
        return;
    checkpoints_save(usage);
    tokens_close(usage);
    usage_sync_free(usage->sync);
    uv_timer_stop(&usage->timer);
    uv_close((uv_handle_t *)&usage->wakeup, on_wakeup_closed);
}
