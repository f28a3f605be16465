/* Each ban is a separate record. The mark record holds the earliest expiry, so an unrelated
 * tick costs one lookup. */
#include "raft/fsm/bans.h"

#include "model/catalog/resource.h"
#include "model/formats/units.h"
#include "raft/fsm/events.h"
#include "raft/fsm/node_record.h"
#include "raft/fsm/refusal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Refusal and event texts in this file are replicated state: see raft/fsm/refusal.h. */

#define KEY_SIZE   (UNIT_TEXT_SIZE + 8)
#define ACTOR_SIZE 255
#define ACT_FIELDS 10
#define ENDED_MAX  1000 /* per tick; the rest expire in the next */

/* ---- packing ---- */

static void pack_cidr(struct buffer *out, const struct cidr *cidr)
{
    pack_bytes(out, slice_of((const char *)cidr->address, cidr->is_v6 ? 16 : 4));
    pack_u64(out, cidr->bits);
}

static void unpack_cidr(struct unpack *in, struct cidr *ret_cidr)
{
    struct slice address = unpack_bytes(in, 16);

    *ret_cidr = (struct cidr){.is_v6 = address.size == 16};
    ret_cidr->bits = (uint8_t)unpack_u64_max(in, address.size * 8);
    if (address.size != 4 && address.size != 16)
        in->failed = true;
    else
        memcpy(ret_cidr->address, address.data, address.size);
}

static void pack_evidence(struct buffer *out, const struct ban_evidence *evidence,
                          uint32_t count)
{
    pack_array(out, (size_t)count * 3);
    for (uint32_t i = 0; i < count; i++) {
        pack_u64(out, evidence[i].node);
        pack_u64(out, evidence[i].count);
        pack_u64(out, evidence[i].seen_ms);
    }
}

static uint32_t unpack_evidence(struct unpack *in, struct ban_evidence *evidence)
{
    uint32_t count = unpack_array_max(in, BAN_WITNESSES * 3);

    if (count % 3 != 0)
        in->failed = true;
    for (uint32_t i = 0; i < count / 3; i++) {
        evidence[i].node = unpack_u64(in);
        evidence[i].count = unpack_u64(in);
        evidence[i].seen_ms = unpack_u64(in);
    }
    return count / 3;
}

static void record_pack(struct buffer *out, const struct ban_record *record)
{
    pack_array(out, 9);
    pack_u64(out, 1);
    pack_cidr(out, &record->client);
    pack_u64(out, record->since_ms);
    pack_u64(out, record->until_ms);
    pack_text(out, record->why);
    pack_text(out, record->actor);
    pack_evidence(out, record->evidence, record->evidence_count);
    pack_bool(out, record->is_throttle);
}

bool ban_record_unpack(struct slice bytes, struct ban_record *ret_record)
{
    struct unpack in = unpack_init(bytes);
    struct ban_record record = {0};

    unpack_array(&in, 9);
    if (unpack_u64(&in) != 1)
        return false;
    unpack_cidr(&in, &record.client);
    record.since_ms = unpack_u64(&in);
    record.until_ms = unpack_u64(&in);
    record.why = unpack_text(&in, BAN_WHY_SIZE);
    record.actor = unpack_text(&in, ACTOR_SIZE);
    record.evidence_count = unpack_evidence(&in, record.evidence);
    record.is_throttle = unpack_bool(&in);
    if (!unpack_done(&in))
        return false;
    *ret_record = record;
    return true;
}

void bans_pack(struct buffer *out, const struct ban_act *acts, size_t count)
{
    pack_array(out, count * ACT_FIELDS);
    for (size_t i = 0; i < count; i++) {
        const struct ban_case *about = &acts[i].about;
        pack_u64(out, acts[i].type);
        pack_cidr(out, &about->client);
        pack_u64(out, about->rules.after);
        pack_u64(out, about->rules.window_ms);
        pack_u64(out, about->rules.local_ms);
        pack_u64(out, about->rules.for_ms);
        pack_text(out, slice_sub(acts[i].why, 0, BAN_WHY_SIZE - 1));
        pack_evidence(out, about->evidence, about->evidence_count);
        pack_bool(out, about->rules.is_throttle);
    }
}

bool bans_encode(struct buffer *out, const struct command_header *header,
                 const struct ban_act *acts, size_t count)
{
    struct command_header numbered = *header;

    numbered.number = COMMAND_BAN;
    command_begin(out, &numbered);
    bans_pack(out, acts, count);
    return !out->failed && count > 0 && count <= BANS_BATCH;
}

static bool unpack_act(struct unpack *in, struct ban_act *ret_act)
{
    struct ban_case *about = &ret_act->about;

    *ret_act = (struct ban_act){.type = (enum ban_act_type)unpack_u64_max(in, BAN_LIFT)};
    unpack_cidr(in, &about->client);
    about->rules.after = unpack_u64(in);
    about->rules.window_ms = unpack_u64_max(in, BAN_FOR_MAX_MS);
    about->rules.local_ms = unpack_u64_max(in, BAN_FOR_MAX_MS);
    about->rules.for_ms = unpack_u64_max(in, BAN_FOR_MAX_MS);
    ret_act->why = unpack_text(in, BAN_WHY_SIZE);
    about->evidence_count = unpack_evidence(in, about->evidence);
    about->rules.is_throttle = unpack_bool(in);
    return !in->failed && ret_act->type != 0;
}

size_t bans_unpack(struct slice bytes, struct ban_act *acts)
{
    struct unpack in = unpack_init(bytes);
    const uint32_t fields = unpack_array_max(&in, BANS_BATCH * ACT_FIELDS);

    for (uint32_t i = 0; i < fields / ACT_FIELDS; i++)
        if (!unpack_act(&in, &acts[i]))
            return 0;
    return fields % ACT_FIELDS == 0 && unpack_done(&in) ? fields / ACT_FIELDS : 0;
}

/* ---- the mark ---- */

enum result bans_mark_get(struct txn *txn, struct bans_mark *ret_mark)
{
    struct record record;
    enum result result = record_get(txn, BANS_KEY, &record);

    *ret_mark = (struct bans_mark){0};
    if (result != GW_OK)
        return result == GW_NOT_FOUND ? GW_OK : result;
    struct unpack in = unpack_init(record.value);
    unpack_array(&in, 3);
    unpack_u64(&in);
    ret_mark->count = unpack_u64(&in);
    ret_mark->due_ms = unpack_u64(&in);
    ret_mark->changed = record.mod_revision;
    return unpack_done(&in) ? GW_OK : GW_DAMAGED;
}

static enum result mark_put(struct command_context *call, const struct bans_mark *mark)
{
    struct buffer out;
    enum result result = GW_NO_MEMORY;

    buffer_init(&out, 64);
    pack_array(&out, 3);
    pack_u64(&out, 1);
    pack_u64(&out, mark->count);
    pack_u64(&out, mark->count == 0 ? 0 : mark->due_ms);
    if (!out.failed)
        result = record_put(call->txn, BANS_KEY, buffer_slice(&out), call->index);
    buffer_deinit(&out);
    return result;
}

/* ---- inputs of an entry ---- */

struct input {
    struct command_context *call;
    struct bans_mark mark;
    uint64_t nodes[NODES_LIMIT];
    size_t node_count;
    struct resource *cluster; /* owned; NULL: none */
    size_t begun, lifted;
    struct cidr first;
    bool is_first_throttled;
};

static bool read_node(void *owner, struct slice key, const struct record *record)
{
    struct input *input = owner;
    struct node_record node;

    (void)key;
    if (node_record_unpack(record->value, &node) &&
        !slice_equal(node.role, SLICE("witness")) && input->node_count < NODES_LIMIT)
        input->nodes[input->node_count++] = node.id;
    return true;
}

static bool read_cluster(void *owner, struct slice key, const struct record *record)
{
    struct input *input = owner;
    struct error err;

    input->cluster = resource_unpack(key, record->value, record->create_revision,
                                     record->mod_revision, &err);
    return false;
}

static enum result input_read(struct input *input)
{
    struct txn *txn = input->call->txn;
    enum result result = bans_mark_get(txn, &input->mark);

    if (result == GW_OK)
        result = record_walk(txn, NODE_PREFIX, read_node, input);
    if (result == GW_OK || result == GW_NOT_FOUND)
        result = record_walk(txn, SLICE("cluster/"), read_cluster, input);
    return result == GW_NOT_FOUND ? GW_OK : result;
}

static const struct cidr *spared(const struct input *input, const struct cidr *client)
{
    if (input->cluster == NULL)
        return NULL;
    for (size_t i = 0; i < input->cluster->cluster->never_ban.count; i++)
        if (ban_meets(&input->cluster->cluster->never_ban.items[i], client))
            return &input->cluster->cluster->never_ban.items[i];
    return NULL;
}

/* ---- actions ---- */

/* Reports the rejection only for an entry with a single action. In a batch, the other
 * actions still apply. */
#define REFUSE(input, is_alone, ...) \
    ((is_alone) ? command_refuse((input)->call, __VA_ARGS__) : GW_OK)

/* Evidence from nodes never makes a ban milder or shorter. */
static bool is_milder(const struct ban_act *act, const struct record *old, uint64_t now_ms)
{
    const struct ban_rules *rules = &act->about.rules;
    struct ban_record ban;

    return act->type == BAN_ON_EVIDENCE && ban_record_unpack(old->value, &ban) &&
           !ban.is_throttle &&
           ban.until_ms > now_ms + (rules->is_throttle ? 0 : rules->for_ms);
}

static enum result begin(struct input *input, const struct ban_act *act, struct slice key,
                         bool is_alone)
{
    struct command_context *call = input->call;
    const uint64_t now_ms = call->state->now_ms;
    const struct cidr *never = spared(input, &act->about.client);
    struct record old;
    struct buffer out;
    char text[UNIT_TEXT_SIZE];

    if (never != NULL) {
        cidr_print(never, text);
        return REFUSE(input, is_alone, GW_CONFLICT,
                      "the Cluster's neverBan has %s; next: ban less, or change it there",
                      text);
    }
    if (act->type == BAN_ON_EVIDENCE &&
        !ban_has_evidence(&act->about, input->nodes, input->node_count, now_ms))
        return REFUSE(input, is_alone, GW_CONFLICT, "%s",
                      "too few nodes have seen enough for a ban");
    enum result result = record_get(call->txn, key, &old);
    if (result != GW_OK && result != GW_NOT_FOUND)
        return result;
    if (result == GW_OK && is_milder(act, &old, now_ms))
        return REFUSE(input, is_alone, GW_CONFLICT, "%s", "he is banned already");
    if (result == GW_NOT_FOUND && input->mark.count >= BANS_MAX)
        return REFUSE(input, is_alone, GW_LIMIT,
                      "there are %d bans already; next: ban whole networks", BANS_MAX);
    const struct ban_record record = {
        .client = act->about.client,
        .since_ms = now_ms,
        .until_ms = now_ms + act->about.rules.for_ms,
        .why = act->why,
        .is_throttle = act->about.rules.is_throttle,
        .actor = act->type == BAN_BY_ORDER ? slice_sub(call->header->actor, 0, ACTOR_SIZE)
                                           : (struct slice){"", 0},
        .evidence_count = act->about.evidence_count};
    struct ban_record whole = record;
    memcpy(whole.evidence, act->about.evidence, sizeof whole.evidence);
    bool is_new = result == GW_NOT_FOUND;
    buffer_init(&out, 0);
    record_pack(&out, &whole);
    result = out.failed ? GW_NO_MEMORY
                        : record_put(call->txn, key, buffer_slice(&out), call->index);
    buffer_deinit(&out);
    if (input->mark.count == 0 || whole.until_ms < input->mark.due_ms)
        input->mark.due_ms = whole.until_ms;
    input->mark.count += is_new;
    if (input->begun++ == 0) {
        input->first = whole.client;
        input->is_first_throttled = whole.is_throttle;
    }
    return result;
}

static enum result lift(struct input *input, const struct ban_act *act, struct slice key,
                        bool is_alone)
{
    struct record old;
    enum result result = record_get(input->call->txn, key, &old);

    if (result == GW_NOT_FOUND)
        return REFUSE(input, is_alone, GW_NOT_FOUND, "%.*s is not banned; next: gwctl bans",
                      SLICE_ARG(slice_from(key, BAN_PREFIX.size)));
    if (result == GW_OK)
        result = record_delete(input->call->txn, key, input->call->index);
    input->mark.count -= input->mark.count > 0;
    if (input->lifted++ == 0)
        input->first = act->about.client;
    return result;
}

/* One event per entry, so that an attack from thousands of addresses does not evict all
 * other events. */
static enum result note(struct input *input, struct slice why)
{
    char object[KEY_SIZE], client[UNIT_TEXT_SIZE], text[BAN_WHY_SIZE + 64];
    size_t count = input->begun + input->lifted;

    cidr_print(&input->first, client);
    snprintf(object, sizeof object, "address/%s", client);
    if (count > 1)
        snprintf(text, sizeof text, "%.*s; and %zu more", SLICE_ARG(why), count - 1);
    else
        snprintf(text, sizeof text, "%.*s", SLICE_ARG(why));
    return events_note(input->call,
                       &(struct event){.type = EVENT_BAN,
                                       .object = slice_from_string(object),
                                       .value = input->begun == 0 ? SLICE("lifted")
                                                : input->is_first_throttled
                                                    ? SLICE("throttled")
                                                    : SLICE("banned"),
                                       .message = slice_from_string(text),
                                       .actor = input->call->header->actor});
}

static enum result act_all(struct input *input, const struct ban_act *acts, size_t count)
{
    enum result result = input_read(input);

    for (size_t i = 0; result == GW_OK && i < count; i++) {
        char text[UNIT_TEXT_SIZE], key[KEY_SIZE];
        cidr_print(&acts[i].about.client, text);
        int size = snprintf(key, sizeof key, "_ban/%s", text);
        result = (acts[i].type == BAN_LIFT ? lift : begin)(
            input, &acts[i], slice_of(key, (size_t)size), count == 1);
    }
    if (result != GW_OK || input->begun + input->lifted == 0)
        return result;
    result = mark_put(input->call, &input->mark);
    return result == GW_OK ? note(input, acts[0].why) : result;
}

enum result bans_apply(struct command_context *call)
{
    struct ban_act *acts = calloc(BANS_BATCH, sizeof *acts);
    struct input input = {.call = call};

    if (acts == NULL)
        return GW_NO_MEMORY;
    size_t count = bans_unpack(call->body, acts);
    enum result result = count > 0 ? act_all(&input, acts, count) : command_malformed(call);
    resource_unref(input.cluster);
    free(acts);
    return result;
}

/* ---- time ---- */

struct ending {
    uint64_t now_ms, next_ms;
    size_t count;
    struct buffer keys; /* one after the other, with their NUL */
};

static bool find_due(void *owner, struct slice key, const struct record *record)
{
    struct ending *ending = owner;
    struct ban_record ban;

    if (!ban_record_unpack(record->value, &ban))
        return true;
    if (ban.until_ms <= ending->now_ms && ending->count < ENDED_MAX) {
        ending->count++;
        buffer_append_slice(&ending->keys, key);
        buffer_append_slice(&ending->keys, slice_of("", 1));
    } else if (ending->next_ms == 0 || ban.until_ms < ending->next_ms) {
        ending->next_ms = ban.until_ms;
    }
    return true;
}

enum result bans_tick(struct command_context *call)
{
    struct ending ending = {.now_ms = call->state->now_ms};
    struct bans_mark mark;
    struct slice rest, key;
    enum result result = bans_mark_get(call->txn, &mark);

    if (result != GW_OK || mark.count == 0 || mark.due_ms > ending.now_ms)
        return result;
    buffer_init(&ending.keys, 0);
    result = record_walk(call->txn, BAN_PREFIX, find_due, &ending);
    if (ending.keys.failed)
        result = GW_NO_MEMORY;
    rest = buffer_slice(&ending.keys);
    while ((result == GW_OK || result == GW_NOT_FOUND) && rest.size > 0) {
        slice_next(&rest, '\0', &key);
        result = record_delete(call->txn, key, call->index);
    }
    buffer_deinit(&ending.keys);
    if (result != GW_OK && result != GW_NOT_FOUND)
        return result;
    mark.count -= ending.count < mark.count ? ending.count : mark.count;
    mark.due_ms = ending.next_ms;
    return mark_put(call, &mark);
}
