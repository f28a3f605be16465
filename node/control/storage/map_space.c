#include "node/control/storage/map_space.h"

#include "base/log.h"
#include "base/time.h"
#include "base/unpack.h"
#include "node/control/cluster/finding_list.h"
#include "node/control/core/control_internal.h"
#include "node/control/core/node_status.h"
#include "raft/fsm/history_trim.h"

#include <stdio.h>
#include <stdlib.h>

#define RESERVE_MAX_BYTES (512ull << 20)
#define PLENTY_BYTES      (2ull << 30) /* more than all changes in flight can take */
#define TRIM_EVERY_MS     200
#define SMALL_EDIT_BYTES  1024 /* an edit that adds no more may use half of the reserve */
#define NEXT_STEP \
    "raise store.mapSize in gwd.yaml and restart the node, or delete resources"

static unsigned long long mib(uint64_t bytes)
{
    return (bytes + (1u << 19)) >> 20;
}

static uint64_t reserve_of(uint64_t limit_bytes)
{
    return limit_bytes / 4 < RESERVE_MAX_BYTES ? limit_bytes / 4 : RESERVE_MAX_BYTES;
}

static uint64_t usable_of(uint64_t limit_bytes)
{
    return limit_bytes - reserve_of(limit_bytes);
}

static bool is_nearly_full(uint64_t data_bytes, uint64_t limit_bytes)
{
    return data_bytes >= usable_of(limit_bytes) / 5 * 4;
}

/* ---- what the members report ---- */

struct report {
    uint64_t limit_bytes, level;
};

static void map_space_pack(struct control *control, struct buffer *status)
{
    pack_text(status, SLICE("mapSize"));
    pack_u64(status, map_space_state(control)->usage.map_bytes);
    pack_text(status, SLICE("mapLevel"));
    pack_u64(status, map_space_state(control)->level);
}

/* Returns false for an older version, and before the first measurement. */
static bool report_of(const struct control *control, uint64_t id, struct report *ret_report)
{
    struct unpack_reader reader;

    *ret_report = (struct report){map_space_state(control)->usage.map_bytes,
                                  map_space_state(control)->level};
    if (id == control->options.identity.node_id)
        return ret_report->limit_bytes != 0;
    return peer_status_find(control, id, SLICE("mapSize"), &reader) &&
           unpack_read_u64(&reader, &ret_report->limit_bytes) &&
           ret_report->limit_bytes != 0 &&
           peer_status_find(control, id, SLICE("mapLevel"), &reader) &&
           unpack_read_u64(&reader, &ret_report->level);
}

/* The size that this node and a majority of the available voters can hold. A minority with
 * a smaller setting halts on its own and does not block changes. */
static uint64_t cluster_limit(const struct control *control)
{
    uint64_t limits[PEER_MAX], limit = map_space_state(control)->usage.map_bytes;
    struct member_list list;
    struct report report;
    unsigned count = 0;

    members_gather(control, &list);
    for (size_t i = 0; i < list.count; i++) {
        const struct member_line *line = &list.lines[i];
        if (!line->is_voter || !line->is_reachable)
            continue;
        const uint64_t value =
            report_of(control, line->id, &report) ? report.limit_bytes : UINT64_MAX;
        unsigned at = count++;
        for (; at > 0 && limits[at - 1] < value; at--) /* largest first */
            limits[at] = limits[at - 1];
        limits[at] = value;
    }
    if (count > list.voters / 2 && limits[list.voters / 2] < limit)
        limit = limits[list.voters / 2];
    return limit;
}

/* ---- the level ---- */

static enum map_level level_of(const struct control *control)
{
    const struct map_space *space = map_space_state(control);
    const uint64_t data = space->usage.data_bytes, limit = space->usage.map_bytes;

    if (data >= usable_of(limit) ||
        (control->view != NULL && control->view->halt_cause == GW_MAP_FULL) ||
        (space->refused_at_bytes != 0 && is_nearly_full(data, limit)))
        return MAP_LEVEL_FULL;
    /* The log shrinks at each snapshot; the margin keeps the warning from flapping. */
    const uint64_t margin = space->level != MAP_LEVEL_OK ? data / 8 : 0;
    return is_nearly_full(data + margin, limit) ? MAP_LEVEL_NEARLY_FULL : MAP_LEVEL_OK;
}

static void update_level(struct control *control)
{
    static const char *const texts[] = {
        [MAP_LEVEL_OK] = "the database is well below store.mapSize again",
        [MAP_LEVEL_NEARLY_FULL] = "the database is close to store.mapSize",
        [MAP_LEVEL_FULL] = "the database has reached store.mapSize"};
    static const enum log_level severities[] = {LOG_INFO, LOG_WARN, LOG_ERROR};
    struct map_space *space = map_space_state(control);

    if (space->usage.data_bytes < space->refused_at_bytes / 8 * 7)
        space->refused_at_bytes = 0;
    const enum map_level level = level_of(control);
    if (level == space->level)
        return;
    space->level = level;
    control->is_map_full = level == MAP_LEVEL_FULL;
    log_event(severities[level], "disk", texts[level],
              LOG_U64("data_bytes", space->usage.data_bytes),
              LOG_U64("map_size_bytes", space->usage.map_bytes),
              LOG_STR("next", level == MAP_LEVEL_OK ? "" : NEXT_STEP),
              LOG_MESSAGE("the database's usage of store.mapSize has crossed a threshold"));
    control_status_send(control);
}

/* ---- the history ---- */

static void trimmed(struct control_call *call)
{
    map_space_state(call->control)->is_trimming = false;
    control_call_free(call);
}

static void trim_history(struct control *control, uint64_t limit_bytes)
{
    struct map_space *space = map_space_state(control);
    const struct command_header header = {.wall_ms = time_wall_ms()};
    const uint64_t now_ms = control_now_ms(control);
    struct buffer command;

    if (space->is_trimming || now_ms - space->trimmed_ms < TRIM_EVERY_MS ||
        control->nodes.format < HISTORY_TRIM_FORMAT ||
        !is_nearly_full(space->usage.data_bytes + space->usage.data_bytes / 8,
                        limit_bytes) ||
        !history_trim_is_useful(control->env, limit_bytes / 16))
        return;
    space->trimmed_ms = now_ms;
    buffer_init(&command, 0);
    space->is_trimming =
        history_trim_encode(&command, &header, limit_bytes / 32) &&
        control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, trimmed, NULL);
    buffer_deinit(&command);
    log_event(LOG_WARN, "disk", "trimming the history to stay below store.mapSize",
              LOG_U64("keep_bytes", limit_bytes / 32),
              LOG_MESSAGE("deleting old revisions because the database is short of space"));
}

/* Measures the database and acts on the result. Call it on every tick. */
static void map_space_tick(struct control *control)
{
    struct map_space *space = map_space_state(control);

    env_usage(control->env, &space->usage);
    space->cluster_limit_bytes = cluster_limit(control);
    update_level(control);
    if (control_is_leader(control))
        trim_history(control, space->cluster_limit_bytes);
}

/* ---- changes ---- */

struct cost {
    uint64_t new_bytes, old_bytes; /* of the values that a change writes and replaces */
};

/* Returns false if the call is not a change of the configuration. */
static bool cost_of(struct control *control, const struct member_request *call,
                    struct cost *ret_cost)
{
    struct transaction_item *items;
    struct transaction transaction;
    struct command_header header;
    struct record record;
    struct slice body;
    struct txn *txn = NULL;

    if (!command_decode(buffer_slice(&call->payload), &header, &body) ||
        header.number != COMMAND_TRANSACTION ||
        !transaction_decode(body, &transaction, &items))
        return false;
    const bool can_read = env_begin_read(control->env, &txn) == GW_OK;
    *ret_cost = (struct cost){0};
    for (size_t i = 0; i < transaction.item_count; i++) {
        ret_cost->new_bytes += items[i].is_delete ? 0 : items[i].value.size;
        if (can_read && record_get(txn, items[i].key, &record) == GW_OK)
            ret_cost->old_bytes += record.value.size;
    }
    txn_abort(txn);
    free(items);
    return true;
}

/* A new value is stored in the log and in its record, and an old one in the history. The
 * pages of the old record are not free before the commit. */
static bool fits(const struct env_usage *usage, uint64_t limit_bytes, struct cost cost,
                 uint64_t other_bytes)
{
    const uint64_t bytes = 2 * cost.new_bytes + cost.old_bytes + other_bytes;
    const uint64_t reserve = reserve_of(limit_bytes);

    if (cost.new_bytes == 0)
        return usage->data_bytes + 2 * bytes <= limit_bytes;
    if (cost.new_bytes <= cost.old_bytes + SMALL_EDIT_BYTES && cost.old_bytes > 0)
        return usage->data_bytes + bytes <= limit_bytes - reserve / 2;
    /* A large value needs contiguous pages, which a fragmented free list may not have. */
    const bool can_reuse = usage->used_bytes - usage->data_bytes >= 4 * bytes;
    return usage->data_bytes + bytes <= limit_bytes - reserve &&
           (can_reuse || usage->used_bytes + bytes <= limit_bytes - reserve / 4);
}

bool map_space_refuses(struct control *control, struct member_request *call,
                       map_space_pending_fn *in_flight_bytes)
{
    struct map_space *space = map_space_state(control);
    struct cost cost;
    char text[400];

    if (call->type != MEMBER_PROPOSE || space->cluster_limit_bytes == 0 ||
        space->cluster_limit_bytes >= 2 * space->usage.used_bytes + PLENTY_BYTES ||
        !control_is_leader(control) || !cost_of(control, call, &cost))
        return false;
    env_usage(control->env, &space->usage);
    const uint64_t limit = space->cluster_limit_bytes;
    if (fits(&space->usage, limit, cost, in_flight_bytes(control, call)))
        return false;
    snprintf(text, sizeof text,
             "the change does not fit into the database, which holds %llu MiB: "
             "store.mapSize is %llu MiB, of which %llu MiB are reserved; next: raise "
             "store.mapSize in gwd.yaml and restart the nodes one by one, or delete %s",
             mib(space->usage.data_bytes), mib(limit), mib(reserve_of(limit)),
             cost.new_bytes == 0 ? "fewer resources at a time" : "resources");
    call->result = GW_MAP_FULL;
    command_detail_pack(&call->reply,
                        &(struct command_detail){.text = slice_from_string(text)});
    if (is_nearly_full(space->usage.data_bytes, space->usage.map_bytes))
        space->refused_at_bytes = space->usage.data_bytes;
    update_level(control);
    return mailbox_post(&control->mailbox, &call->head.mail);
}

/* ---- findings ---- */

/* A member that halts closes its links, so its last report counts while it is away. */
void map_space_check(struct findings *findings)
{
    const struct control *control = findings->control;

    for (size_t i = 0; i < findings->members.count; i++) {
        const struct member_line *line = &findings->members.lines[i];
        struct report report;
        char object[80];

        if (line->node == NULL || !report_of(control, line->id, &report))
            continue;
        snprintf(object, sizeof object, "node/%s", line->node->name);
        if (report.level >= MAP_LEVEL_FULL ||
            map_space_state(control)->usage.data_bytes >= usable_of(report.limit_bytes))
            findings_add(findings, SEVERITY_CRITICAL, "map_full", object, NEXT_STEP,
                         "its database has reached store.mapSize (%llu MiB, of which %llu "
                         "MiB are reserved): changes that add data are rejected or halt it",
                         mib(report.limit_bytes), mib(reserve_of(report.limit_bytes)));
        else if (report.level == MAP_LEVEL_NEARLY_FULL)
            findings_add(findings, SEVERITY_WARNING, "map_nearly_full", object, NEXT_STEP,
                         "its database is close to store.mapSize (%llu MiB): changes that "
                         "add data will be rejected at %llu MiB",
                         mib(report.limit_bytes), mib(usable_of(report.limit_bytes)));
    }
}

static enum result on_start(struct control *control, struct error *err)
{
    (void)err;
    map_space_tick(control);
    return GW_OK;
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    map_space_tick(control);
}

static void on_commit(struct control *control)
{
    if (map_space_state(control)->level != MAP_LEVEL_OK)
        map_space_tick(control);
}

static struct control_module map_space_module = {
    .name = "map_space",
    .order = ORDER_MAP_SPACE,
    .state_size = sizeof(struct map_space),
    .start = on_start,
    .tick = on_tick,
    .on_commit = on_commit,
    .pack_status = map_space_pack,
    .status_keys = 2,
};
CONTROL_MODULE(map_space_module);

struct map_space *map_space_state(const struct control *control)
{
    return control_module_state(control, &map_space_module);
}
