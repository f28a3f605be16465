/* Checkpoints of durable usage: sends this node's to the leader, and reads those of all
 * nodes into the usage table.
 *
 * A node that stops cannot count on a quorum, since all nodes may stop together. It writes
 * what the log lacks to a file instead, and its next process sends that. */
#include "node/health/usage_internal.h"

#include "base/log.h"
#include "base/time.h"
#include "pki/keyfile.h"
#include "raft/fsm/usage.h"

#include <stdio.h>
#include <unistd.h>

#define FILE_NAME  "usage.pending"
#define FILE_LIMIT (32u << 20)
#define PATH_SIZE  4200

/* Each node writes a checkpoint once a second. With five or more nodes, the cluster as a
 * whole writes four a second. */
#define INTERVAL_NS      NS_IN_SECOND
#define NODE_INTERVAL_NS (250 * NS_IN_MS)
#define RETRY_NS         (100 * NS_IN_MS)
/* Requests wait for a reservation, so checkpoints with reservations are sent sooner: a
 * burst, then 20 a second in the whole cluster. */
#define EXPEDITE_NODE_NS (50 * NS_IN_MS)
#define EXPEDITE_BURST   100u

/* ---- the file ---- */

static bool path_of(const struct usage *usage, char path[PATH_SIZE])
{
    const char *directory = usage->health->options.data_dir;

    return directory != NULL &&
           snprintf(path, PATH_SIZE, "%s/" FILE_NAME, directory) < PATH_SIZE;
}

static void load_file(struct usage *usage)
{
    struct error err = ERROR_NONE;
    char path[PATH_SIZE];
    struct buffer content;

    usage->has_loaded = true;
    if (!path_of(usage, path))
        return;
    buffer_init(&content, FILE_LIMIT);
    if (keyfile_read(path, FILE_LIMIT, &content, &err) == GW_OK &&
        !usage_sync_load(usage->sync, buffer_slice(&content), usage_now()))
        error_set(&err, GW_MALFORMED, "'%s' is damaged", path);
    if (err.code != GW_OK && err.code != GW_NOT_FOUND)
        log_event(
            LOG_WARN, "health", "usage from before the restart is lost",
            LOG_STR("why", err.text),
            LOG_MESSAGE(
                "the usage saved before the restart could not be loaded and is lost"));
    buffer_deinit(&content);
}

void checkpoints_save(struct usage *usage)
{
    struct error err = ERROR_NONE;
    char path[PATH_SIZE];
    struct buffer content;

    if (!usage->has_loaded || !path_of(usage, path))
        return;
    buffer_init(&content, FILE_LIMIT);
    if (!usage_sync_save(usage->sync, usage_now(), &content))
        unlink(path);
    else if (content.failed ||
             keyfile_write(path, buffer_slice(&content), 0600, &err) != GW_OK)
        log_event(
            LOG_WARN, "health", "usage since the last checkpoint is lost",
            LOG_STR("why", content.failed ? "out of memory" : err.text),
            LOG_MESSAGE(
                "the usage since the last checkpoint could not be saved and is lost"));
    buffer_deinit(&content);
}

/* ---- reading ---- */

/* Rows are dated by the leader's clock. If that is ahead, this node's clock would make old
 * rows look recent, and bring back usage that has refilled. */
static struct usage_time reading_time(const struct usage *usage)
{
    struct usage_time time = usage_now();

    if (usage->written_ms > time.wall_ms)
        time.wall_ms = usage->written_ms;
    return time;
}

static bool absorb_page(void *owner, struct slice key, const struct record *record)
{
    struct usage *usage = owner;
    struct usage_page page;

    if (record->mod_revision <= usage->absorbed)
        return true;
    if (usage_page_unpack(record->value, &page))
        usage_sync_absorb(usage->sync, &page, reading_time(usage));
    else
        log_event(LOG_ERROR, "health", "checkpoint of usage unreadable",
                  LOG_SLICE("key", key),
                  LOG_MESSAGE("a usage checkpoint could not be decoded"));
    return true;
}

void checkpoints_read(struct usage *usage, struct txn *txn)
{
    const uint64_t domains = usage_sync_domain(usage->sync, USAGE_REGION) * 31 +
                             usage_sync_domain(usage->sync, USAGE_SHARE);
    struct usage_mark mark;
    enum result result = usage_mark_get(txn, &mark);

    if (domains != usage->absorbed_domains)
        usage->absorbed = 0;
    usage->absorbed_domains = domains;
    usage->written_ms = mark.wall_ms;
    for (uint32_t i = 0; result == GW_OK && i < mark.writer_count; i++)
        usage_sync_covered(usage->sync, mark.writers[i].node, mark.writers[i].sequence);
    if (result == GW_OK && mark.changed != usage->absorbed)
        result = record_walk(txn, USAGE_PREFIX, absorb_page, usage);
    if (result != GW_OK && result != GW_NOT_FOUND) {
        log_event(LOG_ERROR, "health", "checkpoints of usage unreadable",
                  LOG_STR("why", result_text(result)),
                  LOG_MESSAGE("the usage checkpoints could not be read"));
        return;
    }
    usage->absorbed = mark.changed;
    usage->rows_dropped = mark.dropped;
    if (!usage->has_loaded)
        load_file(usage);
}

/* ---- writing ---- */

/* False: it was not posted. */
static bool propose(struct usage *usage, struct slice body,
                    struct member_forwarded *forwarded)
{
    const struct command_header header = {.wall_ms = time_wall_ms()};
    struct usage_call *call = usage_call_new(usage, CALL_CHECKPOINT, 0, 0);

    if (call == NULL)
        return false;
    call->call.member.type = MEMBER_PROPOSE;
    call->call.forwarded = forwarded;
    usage_encode(&call->call.member.payload, &header, body);
    return health_call_post(usage->health, &call->call);
}

static bool forward(struct usage *usage, struct slice body)
{
    struct usage_call *call = usage_call_new(usage, CALL_CHECKPOINT, 0, 0);

    if (call == NULL)
        return false;
    buffer_append_slice(&call->call.member.payload, USAGE_CHECKPOINT_PREFIX);
    buffer_append_slice(&call->call.member.payload, body);
    return health_call_post(usage->health, &call->call);
}

/* `expedite_ns` is the due time of a token bucket for checkpoints ahead of the interval. */
static bool is_due(struct usage *usage, uint64_t now_ns)
{
    const struct usage_backlog *backlog = usage_sync_backlog(usage->sync);
    const uint64_t price_ns = usage->nodes * EXPEDITE_NODE_NS;

    if (now_ns >= usage->checkpoint_ns)
        return true;
    if (backlog->reservations == 0 || backlog->batch_count > 0 ||
        usage->expedite_ns > now_ns + EXPEDITE_BURST * price_ns)
        return false;
    usage->expedite_ns =
        (usage->expedite_ns > now_ns ? usage->expedite_ns : now_ns) + price_ns;
    return true;
}

void checkpoints_turn(struct usage *usage)
{
    const struct health *health = usage->health;
    const uint64_t now_ns = usage_clock_ns(), spread_ns = usage->nodes * NODE_INTERVAL_NS;
    const struct usage_batch *batch;
    struct buffer body;

    if (usage->is_checkpointing || !usage->has_loaded || health->leader == 0 ||
        usage->cluster.format < USAGE_FORMAT || !is_due(usage, now_ns) ||
        (batch = usage_sync_checkpoint(usage->sync)) == NULL)
        return;
    usage->checkpoint_ns = now_ns + (spread_ns > INTERVAL_NS ? spread_ns : INTERVAL_NS);
    buffer_init(&body, 0);
    usage_body_pack(&body, health->options.node, batch->sequence, usage->nodes,
                    batch->items, batch->count, now_ns);
    if (!body.failed)
        usage->is_checkpointing = health->leader == health->options.node
                                      ? propose(usage, buffer_slice(&body), NULL)
                                      : forward(usage, buffer_slice(&body));
    buffer_deinit(&body);
}

/* A node may write only its own usage. */
void checkpoints_heard(struct usage *usage, struct member_forwarded *forwarded)
{
    const struct slice body =
        slice_from(buffer_slice(&forwarded->payload), USAGE_CHECKPOINT_PREFIX.size);

    if (usage->cluster.format < USAGE_FORMAT || usage_body_node(body) != forwarded->from ||
        !propose(usage, body, forwarded))
        report_respond(usage->health, forwarded, SLICE(""));
}

static void acknowledge(struct usage *usage)
{
    struct usage_backlog *backlog = usage_sync_backlog(usage->sync);
    const struct usage_batch *batch = usage_backlog_first(backlog);

    for (uint32_t i = 0; i < batch->count; i++) {
        if (batch->items[i].type == USAGE_RESERVATION)
            token_owner_committed(usage->tokens, &batch->items[i]);
    }
    usage_backlog_remove_first(backlog);
    usage->checkpoint_count++;
}

/* The leader responds with one byte once the entry is applied. */
void checkpoints_returned(struct usage *usage, struct usage_call *call)
{
    const struct member_request *member = &call->call.member;

    if (call->call.forwarded != NULL) {
        report_respond(usage->health, call->call.forwarded,
                       member->result == GW_OK ? SLICE("y") : SLICE(""));
        call->call.forwarded = NULL;
        return;
    }
    usage->is_checkpointing = false;
    if (member->result == GW_OK && (member->type == MEMBER_PROPOSE ||
                                    slice_equal(buffer_slice(&member->reply), SLICE("y"))))
        acknowledge(usage);
    else
        usage->checkpoint_ns = usage_clock_ns() + RETRY_NS;
    checkpoints_turn(usage);
}
