/* Nodes send their reports in batches, and again to a new leader, which starts without any.
 * Evidence is dated in log time, as estimated by this node. */
#include "node/control/traffic/bans.h"

#include "base/log.h"
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/core/control_internal.h"
#include "node/control/publish/publish.h"
#include "node/policy/ban_set.h"
#include "node/policy/limits/failure_table.h"
#include "raft/fsm/bans.h"

#include <stdlib.h>

#define LOCAL_MAX 1024
#define AGAIN_MS  1000
#define TELL_MAX  32

struct local_ban {
    struct ban_candidate strike;
    uint64_t seen_ms, until_ms; /* monotonic */
    uint64_t told_term;         /* term whose leader has the report; 0: none */
};

/* ---- local bans ---- */

/* False: the table is full. */
static bool keep(struct ban_state *state, const struct ban_candidate *strike,
                 uint64_t now_ms)
{
    struct local_ban *local = NULL;

    if (state->locals == NULL)
        state->locals = calloc(LOCAL_MAX, sizeof *state->locals);
    for (size_t i = 0; i < state->local_count && local == NULL; i++)
        if (memcmp(&state->locals[i].strike.client, &strike->client,
                   sizeof strike->client) == 0 &&
            strcmp(state->locals[i].strike.why, strike->why) == 0)
            local = &state->locals[i];
    if (local == NULL && state->locals != NULL && state->local_count < LOCAL_MAX)
        local = &state->locals[state->local_count++];
    if (local == NULL) {
        state->dropped++;
        return false;
    }
    *local = (struct local_ban){
        .strike = *strike, .seen_ms = now_ms, .until_ms = now_ms + strike->rules.local_ms};
    return true;
}

/* Ignores clients that the cluster has already banned, or will never ban. */
void bans_report(struct control *control, const struct ban_candidate *strike,
                 uint64_t now_ms)
{
    const struct cidr *client = &strike->client;
    const struct ban_set *decided = ban_state(control)->cluster;

    if (decided != NULL && strike->rules.is_throttle)
        decided = decided->throttled;
    if ((decided == NULL || !cidr_set_has(decided->set, client->address, client->is_v6)) &&
        !cidr_set_has(runtime_config_settings(publish_state(control)->current)->never_ban,
                      client->address, client->is_v6))
        keep(ban_state(control), strike, now_ms);
}

static void add(struct control *control, const struct ban_candidate *strike,
                uint64_t now_ms)
{
    char client[UNIT_TEXT_SIZE];

    if (!keep(ban_state(control), strike, now_ms))
        return;
    ban_state(control)->local_total++;
    cidr_print(&strike->client, client);
    log_event(LOG_INFO, "control", "banned here", LOG_STR("client", client),
              LOG_STR("by", strike->why), LOG_U64("failures", strike->count),
              LOG_U64("for_ms", strike->rules.local_ms),
              LOG_MESSAGE("this node banned a client"));
}

static bool take_strikes(struct control *control, uint64_t now_ms)
{
    struct ban_candidate strike;
    bool is_changed = false;

    while (control->has_side && failure_table_take(control->side.failures, &strike)) {
        add(control, &strike, now_ms);
        is_changed = true;
    }
    return is_changed;
}

static void drop(struct ban_state *state, size_t at)
{
    state->locals[at] = state->locals[--state->local_count];
}

/* Drops expired entries once the leader has them or they are too old to report. */
static bool drop_expired(struct ban_state *state, uint64_t now_ms)
{
    bool is_changed = false;

    for (size_t i = state->local_count; i-- > 0;) {
        const struct local_ban *local = &state->locals[i];
        if (local->until_ms > now_ms ||
            (local->told_term == 0 && local->seen_ms + AGAIN_MS * 5 > now_ms))
            continue;
        drop(state, i);
        is_changed = true;
    }
    return is_changed;
}

bool bans_lift_local(struct control *control, const struct cidr *client)
{
    struct ban_state *state = ban_state(control);
    bool is_changed = false;

    for (size_t i = state->local_count; i-- > 0;) {
        if (!ban_meets(client, &state->locals[i].strike.client))
            continue;
        drop(state, i);
        is_changed = true;
    }
    return is_changed;
}

/* ---- cluster bans ---- */

struct reading {
    struct cidr
        *clients; /* banned clients fill it from the start, throttled ones from the end */
    size_t count, throttled, capacity;
    uint64_t now_ms, until_ms;
};

static bool read_ban(void *owner, struct slice key, const struct record *record)
{
    struct reading *reading = owner;
    struct ban_record ban;

    (void)key;
    if (!ban_record_unpack(record->value, &ban) || ban.until_ms <= reading->now_ms ||
        reading->count + reading->throttled == reading->capacity)
        return true;
    if (ban.is_throttle)
        reading->clients[reading->capacity - ++reading->throttled] = ban.client;
    else
        reading->clients[reading->count++] = ban.client;
    if (ban.until_ms < reading->until_ms)
        reading->until_ms = ban.until_ms;
    return true;
}

/* When a cluster ban ends, the local ban of the same client ends too. */
static void follow_pardons(struct ban_state *state, const struct ban_set *before)
{
    for (size_t i = state->local_count; before != NULL && i-- > 0;) {
        const struct cidr *client = &state->locals[i].strike.client;
        if (cidr_set_has(before->set, client->address, client->is_v6) &&
            (state->cluster == NULL ||
             !cidr_set_has(state->cluster->set, client->address, client->is_v6)))
            drop(state, i);
    }
}

static void read_bans(struct control *control, struct txn *txn,
                      const struct bans_mark *mark)
{
    struct ban_state *state = ban_state(control);
    struct ban_set *before = state->cluster;
    struct reading reading = {.capacity = mark->count,
                              .now_ms = log_clock_now_ms(control),
                              .until_ms = UINT64_MAX};

    reading.clients = calloc(mark->count + 1, sizeof *reading.clients);
    if (reading.clients == NULL)
        return;
    record_walk(txn, BAN_PREFIX, read_ban, &reading);
    const bool is_empty = reading.count + reading.throttled == 0;
    struct ban_set *next =
        is_empty ? NULL : ban_set_new(NULL, reading.clients, reading.count);
    if (next != NULL && reading.throttled > 0)
        next->throttled =
            ban_set_new(NULL, reading.clients + reading.capacity - reading.throttled,
                        reading.throttled);
    free(reading.clients);
    if (!is_empty && next == NULL)
        return; /* out of memory: keep the previous set */
    state->cluster = next;
    state->changed = mark->changed;
    state->until_ms = reading.until_ms;
    state->due_ms = mark->due_ms;
    follow_pardons(state, before);
    ban_set_unref(before);
}

/* Reading costs a store lookup, so it is done only after a new entry or an expiry. */
static bool follow(struct control *control)
{
    struct ban_state *state = ban_state(control);
    bool is_over = state->cluster != NULL && log_clock_now_ms(control) >= state->until_ms;
    struct bans_mark mark;
    struct txn *txn;

    if ((control->visible_index == state->looked_index && !is_over) ||
        env_begin_read(control->env, &txn) != GW_OK)
        return false;
    uint64_t index = control->visible_index;
    enum result result = bans_mark_get(txn, &mark);
    bool is_changed = result == GW_OK && (mark.changed != state->changed || is_over);
    if (is_changed)
        read_bans(control, txn, &mark);
    if (result == GW_OK)
        state->looked_index = index;
    txn_abort(txn);
    return is_changed;
}

/* ---- the workers ---- */

/* Sends the current bans to the workers. Call it when there are new workers. */
static void bans_update_workers(struct control *control)
{
    for (unsigned i = 0; control->has_side && i < control->side.workers; i++)
        control->side.ban(control->side.owner, i, ban_state(control)->current);
}

static void publish(struct control *control, uint64_t now_ms)
{
    struct ban_state *state = ban_state(control);
    struct cidr *clients = calloc(state->local_count + 1, sizeof *clients);
    struct ban_set *next = NULL;
    size_t count = 0;

    for (size_t i = 0; clients != NULL && i < state->local_count; i++)
        if (state->locals[i].until_ms > now_ms)
            clients[count++] = state->locals[i].strike.client;
    const bool is_empty = count == 0 && state->cluster == NULL;
    if (clients != NULL && !is_empty)
        next = ban_set_new(state->cluster, clients, count);
    free(clients);
    if (next == NULL && !is_empty)
        return; /* out of memory: keep the previous set */
    ban_set_unref(state->current);
    state->current = next;
    bans_update_workers(control);
}

/* ---- the leader ---- */

static void receive_reports(struct control *control, const struct ban_act *acts,
                            size_t count)
{
    struct ban_state *state = ban_state(control);

    if (state->reports == NULL)
        state->reports = calloc(1, sizeof *state->reports);
    for (size_t i = 0; state->reports != NULL && i < count; i++)
        ban_hear(state->reports, &acts[i].about, acts[i].why, log_clock_now_ms(control));
}

/* Handles a report from another node ('A'). */
static void bans_receive(struct control *control, struct member_forwarded *forwarded)
{
    struct slice payload = slice_from(buffer_slice(&forwarded->payload), 1);
    struct ban_act acts[BANS_BATCH];
    size_t count = control_is_leader(control) ? bans_unpack(payload, acts) : 0;

    for (size_t i = 0; i < count; i++) /* a node may report only for itself */
        if (acts[i].type != BAN_ON_EVIDENCE || acts[i].about.evidence_count != 1 ||
            acts[i].about.evidence[0].node != forwarded->from)
            count = 0;
    receive_reports(control, acts, count);
    control_respond(control, forwarded, count > 0 ? SLICE("\x01") : SLICE(""));
}

static void proposed(struct control_call *call)
{
    ban_state(call->control)->is_out = false;
    control_call_free(call);
}

static void propose(struct control *control, struct buffer *command, bool is_sound)
{
    ban_state(control)->is_out =
        is_sound &&
        control_call(control, MEMBER_PROPOSE, buffer_slice(command), 0, 0, proposed, NULL);
    buffer_deinit(command);
}

static size_t serving_nodes(const struct control *control, uint64_t ids[PEER_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < control->nodes.count; i++)
        if (!nodes_is_witness(&control->nodes.items[i]))
            ids[count++] = control->nodes.items[i].id;
    return count;
}

static void lead(struct control *control)
{
    const struct command_header header = {.wall_ms = time_wall_ms()};
    struct ban_state *state = ban_state(control);
    struct ban_pending ready[TELL_MAX];
    struct ban_act acts[TELL_MAX];
    uint64_t nodes[PEER_MAX];
    struct buffer command;
    size_t count = 0;

    if (!control_is_leader(control) || !control->view->replica.is_ready || state->is_out)
        return;
    buffer_init(&command, 0);
    if (state->reports != NULL)
        count = ban_take(state->reports, nodes, serving_nodes(control, nodes),
                         log_clock_now_ms(control), ready, TELL_MAX);
    for (size_t i = 0; i < count; i++)
        acts[i] = (struct ban_act){BAN_ON_EVIDENCE, ready[i].about,
                                   slice_from_string(ready[i].why)};
    if (count > 0)
        propose(control, &command, bans_encode(&command, &header, acts, count));
    else if (state->due_ms != 0 && log_clock_now_ms(control) >= state->due_ms)
        propose(control, &command, tick_encode(&command, &header));
    else
        buffer_deinit(&command);
}

/* ---- reporting to the leader ---- */

static void on_report_done(struct control_call *call)
{
    struct ban_state *state = ban_state(call->control);
    bool is_heard =
        call->member.result == GW_OK && buffer_slice(&call->member.reply).size == 1;

    state->is_telling = false;
    for (size_t i = 0; !is_heard && i < state->local_count; i++)
        state->locals[i].told_term = 0;
    if (!is_heard)
        state->again_ms = control_now_ms(call->control) + AGAIN_MS;
    control_call_free(call);
}

static void send_reports(struct control *control, uint64_t now_ms)
{
    struct ban_state *state = ban_state(control);
    const uint64_t term = control->view == NULL ? 0 : control->view->replica.term;
    struct ban_act acts[TELL_MAX];
    struct buffer payload;
    size_t count = 0;

    if (state->is_telling || now_ms < state->again_ms || control_leader(control) == 0)
        return;
    for (size_t i = 0; i < state->local_count && count < TELL_MAX; i++) {
        struct local_ban *local = &state->locals[i];
        if (local->told_term == term)
            continue;
        local->told_term = term;
        const uint64_t log_ms = log_clock_now_ms(control), age_ms = now_ms - local->seen_ms;
        acts[count++] = (struct ban_act){
            .type = BAN_ON_EVIDENCE,
            .about = {.client = local->strike.client,
                      .rules = local->strike.rules,
                      .evidence = {{control->options.identity.node_id, local->strike.count,
                                    log_ms > age_ms ? log_ms - age_ms : 0}},
                      .evidence_count = 1},
            .why = slice_from_string(local->strike.why)};
    }
    if (count == 0)
        return;
    if (control_is_leader(control)) {
        receive_reports(control, acts, count);
        return;
    }
    buffer_init(&payload, 0);
    buffer_append_byte(&payload, PEER_RPC_BAN_EVIDENCE);
    bans_pack(&payload, acts, count);
    state->is_telling = control_call(control, MEMBER_FORWARD, buffer_slice(&payload), 0,
                                     CONTROL_WAIT_MS, on_report_done, NULL);
    buffer_deinit(&payload);
}

/* ---- tick ---- */

static void bans_tick_node(struct control *control, uint64_t now_ms)
{
    struct ban_state *state = ban_state(control);
    bool is_changed = take_strikes(control, now_ms);

    is_changed |= drop_expired(state, now_ms);
    is_changed |= follow(control);
    if (is_changed)
        publish(control, now_ms);
    if (control->nodes.format < BANS_FORMAT)
        return; /* a ban could not be recorded */
    send_reports(control, now_ms);
    lead(control);
}

static void bans_close(struct control *control)
{
    struct ban_state *state = ban_state(control);

    ban_set_unref(state->cluster);
    ban_set_unref(state->current);
    free(state->locals);
    free(state->reports);
    *state = (struct ban_state){0};
}

/* ---- admin API ---- */

void bans_emit_local(struct json_writer *writer, const struct control *control)
{
    const uint64_t now_ms = control_now_ms(control), log_ms = log_clock_now_ms(control);

    for (size_t i = 0; i < ban_state(control)->local_count; i++) {
        const struct local_ban *local = &ban_state(control)->locals[i];
        char client[UNIT_TEXT_SIZE];
        if (local->until_ms <= now_ms)
            continue;
        const uint64_t age_ms = now_ms - local->seen_ms;
        cidr_print(&local->strike.client, client);
        json_write_object(writer);
        json_write_key(writer, "cidr");
        json_write_cstring(writer, client);
        json_write_key(writer, "by");
        json_write_cstring(writer, "node");
        json_write_text(writer, "action", SLICE("ban"));
        log_clock_emit(writer, control, "since", log_ms > age_ms ? log_ms - age_ms : 1);
        log_clock_emit(writer, control, "until", log_ms + local->until_ms - now_ms);
        json_write_key(writer, "reason");
        json_write_cstring(writer, local->strike.why);
        json_write_key(writer, "actor");
        json_write_null(writer);
        json_write_key(writer, "evidence");
        json_write_array(writer);
        json_write_object(writer);
        json_write_key(writer, "node");
        json_write_cstring(writer, control->options.identity.name);
        json_write_key(writer, "failures");
        json_write_u64(writer, local->strike.count);
        json_write_object_end(writer);
        json_write_array_end(writer);
        json_write_object_end(writer);
    }
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_BAN_EVIDENCE, bans_receive},
    {0},
};

static struct control_module bans_module = {
    .name = "bans",
    .order = ORDER_BANS,
    .state_size = sizeof(struct ban_state),
    .tick = bans_tick_node,
    .on_workers_changed = bans_update_workers,
    .close = bans_close,
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(bans_module);

struct ban_state *ban_state(const struct control *control)
{
    return control_module_state(control, &bans_module);
}
