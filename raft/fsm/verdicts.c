/* Supplies the rules in resilience/breaker with their inputs from the state: the region's
 * nodes, the number of ejected endpoints and the log time.
 *
 * The eligible voters are looked up rather than taken from the entry, so a leader with a
 * stale view cannot open a breaker with votes of removed nodes or of another region. This
 * costs a scan of the nodes per entry. */
#include "raft/fsm/verdicts.h"

#include "base/injected_bug.h"
#include "raft/fsm/events.h"
#include "raft/fsm/node_record.h"
#include "raft/fsm/refusal.h"
#include "resilience/breaker/egress_breaker.h"

#include <stdio.h>
#include <stdlib.h>

/* Refusal and event texts in this file are replicated state: see raft/fsm/refusal.h. */

bool verdicts_encode(struct buffer *out, const struct command_header *header,
                     const struct breaker_act *acts, size_t count)
{
    struct command_header numbered = *header;

    if (count == 0 || count > VERDICTS_MAX)
        return false;
    numbered.number = COMMAND_VERDICTS;
    command_begin(out, &numbered);
    pack_array(out, count);
    for (size_t i = 0; i < count; i++)
        breaker_act_pack(out, &acts[i]);
    return !out->failed;
}

struct slice breaker_record_key(struct slice key, char *out)
{
    int size = snprintf(out, BREAKER_KEY_SIZE, "_breaker/%.*s", SLICE_ARG(key));

    return slice_of(out, (size_t)size);
}

enum result verdicts_changed(struct txn *txn, uint64_t *ret_index)
{
    struct record record;
    enum result result = record_get(txn, VERDICTS_KEY, &record);

    *ret_index = result == GW_OK ? record.mod_revision : 0;
    return result == GW_NOT_FOUND ? GW_OK : result;
}

/* --- one record --- */

/* Reads the record of a key; all zero where there is none. */
static enum result load(struct command_context *call, struct slice key,
                        struct breaker *ret_breaker)
{
    char name[BREAKER_KEY_SIZE];
    struct record record;
    enum result result = record_get(call->txn, breaker_record_key(key, name), &record);

    *ret_breaker = (struct breaker){.state = BREAKER_CLOSED};
    if (result == GW_NOT_FOUND)
        return GW_OK;
    if (result == GW_OK && !breaker_unpack(record.value, ret_breaker))
        return GW_DAMAGED;
    return result;
}

static enum result save(struct command_context *call, struct slice key,
                        const struct breaker *breaker, enum breaker_outcome outcome)
{
    char name[BREAKER_KEY_SIZE];
    struct buffer out;
    enum result result = GW_NO_MEMORY;

    if (outcome == BREAKER_SAME)
        return GW_OK;
    if (outcome == BREAKER_GONE) {
        result = record_delete(call->txn, breaker_record_key(key, name), call->index);
        return result == GW_NOT_FOUND ? GW_OK : result;
    }
    buffer_init(&out, 0);
    breaker_pack(&out, breaker);
    if (!out.failed)
        result = record_put(call->txn, breaker_record_key(key, name), buffer_slice(&out),
                            call->index);
    buffer_deinit(&out);
    return result;
}

/* Readers use only the record's modRevision; the value is irrelevant. */
static enum result note_change(struct command_context *call)
{
    return record_put(call->txn, VERDICTS_KEY, SLICE("\x01"), call->index);
}

static bool is_closed(enum breaker_state state)
{
    return state == BREAKER_CLOSED || state == BREAKER_FORCED_CLOSED;
}

/* Records an event when the breaker starts to block requests or has fully closed, but not
 * for the steps in between. */
static enum result note_event(struct command_context *call, struct slice key,
                              const struct breaker *before, const struct breaker *after)
{
    const bool has_opened = breaker_is_out(after) && !breaker_is_out(before);
    const bool has_closed = is_closed(after->state) && !is_closed(before->state);
    struct verdict_key parts;
    char object[VERDICT_KEY_MAX + 16];

    if ((!has_opened && !has_closed) || !verdict_key_parse(key, &parts))
        return GW_OK;
    const bool is_service = parts.endpoint.size == 0, is_path = egress_breaker_is_key(key);
    int size =
        parts.route.size > 0 ? snprintf(object, sizeof object, "route/%.*s/%.*s",
                                        SLICE_ARG(parts.route), SLICE_ARG(parts.service))
        : is_path ? snprintf(object, sizeof object, "region/%.*s", SLICE_ARG(parts.region))
        : is_service
            ? snprintf(object, sizeof object, "service/%.*s", SLICE_ARG(parts.service))
            : snprintf(object, sizeof object, "endpoint/%.*s/%.*s",
                       SLICE_ARG(parts.service), SLICE_ARG(parts.endpoint));
    return events_note(
        call,
        &(struct event){
            .type = has_opened ? (is_service ? EVENT_BREAKER_OPEN : EVENT_ENDPOINT_DOWN)
                               : (is_service ? EVENT_BREAKER_CLOSED : EVENT_ENDPOINT_UP),
            .object = slice_of(object, (size_t)size),
            .region = parts.region,
            .value = slice_from_string(breaker_state_name(after->state)),
            .message = slice_from_string(after->note[0] != '\0' ? after->note
                                         : is_path              ? "region-path"
                                                   : breaker_reason_name(after->reason)),
            .actor = slice_from_string(after->actor)});
}

/* --- what the rules ask about the state --- */

struct voters {
    size_t count;
    struct {
        uint64_t id;
        char region[NODE_NAME_LIMIT + 1];
    } nodes[NODES_LIMIT];
};

static bool note_voter(void *owner, struct slice key, const struct record *record)
{
    struct voters *voters = owner;
    struct node_record node;

    (void)key;
    if (voters->count == NODES_LIMIT)
        return false;
    if (!node_record_unpack(record->value, &node) || node.region.size > NODE_NAME_LIMIT ||
        slice_equal(node.role, SLICE("witness"))) /* a witness serves no traffic */
        return true;
    voters->nodes[voters->count].id = node.id;
    memcpy(voters->nodes[voters->count].region, node.region.data, node.region.size);
    voters->nodes[voters->count++].region[node.region.size] = '\0';
    return true;
}

static bool may_vote(const struct voters *voters, uint64_t node, struct slice region)
{
    for (size_t i = 0; i < voters->count; i++)
        if (voters->nodes[i].id == node)
            return slice_equal(slice_from_string(voters->nodes[i].region), region);
    return false;
}

/* Whether every node that the action names belongs to its region. */
static bool is_of_region(const struct voters *voters, const struct breaker_act *act,
                         struct slice region)
{
    for (size_t i = 0; i < act->vote_count; i++)
        if (!may_vote(voters, act->votes[i].node, region))
            return false;
    return (act->type != ACT_CLAIM && act->type != ACT_PROBED) ||
           may_vote(voters, act->node, region);
}

/* Counts the ejected endpoints, except one. Keys are sorted, so an endpoint's keys for all
 * regions are adjacent. */
struct ejected {
    struct slice endpoint; /* besides this */
    char last[VERDICT_KEY_MAX];
    size_t last_size;
    unsigned count;
    bool is_damaged;
};

static bool count_ejected(void *owner, struct slice key, const struct record *record)
{
    struct ejected *ejected = owner;
    struct verdict_key parts;
    struct breaker breaker;

    if (!verdict_key_parse(slice_from(key, BREAKER_PREFIX.size), &parts) ||
        !breaker_unpack(record->value, &breaker)) {
        ejected->is_damaged = true;
        return false;
    }
    if (!breaker_is_out(&breaker) || slice_equal(parts.endpoint, ejected->endpoint) ||
        slice_equal(parts.endpoint, slice_of(ejected->last, ejected->last_size)))
        return true;
    memcpy(ejected->last, parts.endpoint.data, parts.endpoint.size);
    ejected->last_size = parts.endpoint.size;
    ejected->count++;
    return true;
}

static enum result ejected_besides(struct command_context *call,
                                   const struct verdict_key *parts, unsigned *ret_count)
{
    char prefix[BREAKER_KEY_SIZE];
    struct ejected ejected = {.endpoint = parts->endpoint};
    int size = snprintf(prefix, sizeof prefix, "_breaker/%.*s/", SLICE_ARG(parts->service));
    enum result result =
        record_walk(call->txn, slice_of(prefix, (size_t)size), count_ejected, &ejected);

    *ret_count = ejected.count;
    return ejected.is_damaged ? GW_DAMAGED : result;
}

static enum result service_exists(struct command_context *call, struct slice service,
                                  bool *ret_exists)
{
    char key[VERDICT_KEY_MAX + 8];
    struct record record;
    *ret_exists = egress_breaker_is_key(service); /* every region has an egress key */
    if (*ret_exists)
        return GW_OK;
    int size = snprintf(key, sizeof key, "service/%.*s", SLICE_ARG(service));
    enum result result = record_get(call->txn, slice_of(key, (size_t)size), &record);

    *ret_exists = result == GW_OK;
    return result == GW_NOT_FOUND ? GW_OK : result;
}

/* --- the command --- */

static enum result service_opened(struct command_context *call,
                                  const struct verdict_key *parts);

static enum result apply_act(struct command_context *call, const struct breaker_act *act,
                             const struct voters *voters, bool *ret_exists,
                             bool *ret_changed)
{
    struct breaker_input input = {
        .key = act->key, .now_ms = call->state->now_ms, .index = call->index};
    struct verdict_key parts;
    struct breaker breaker;
    enum result result;

    *ret_changed = false;
    if (!verdict_key_parse(act->key, &parts))
        return GW_DAMAGED; /* it was validated before */
    /* An older program takes a route's key for that of a Service that does not exist. */
    if (parts.route.size > 0 && call->format < RULES_ROUTE_FORMAT) {
        *ret_exists = false;
        return GW_OK;
    }
    result = service_exists(call, parts.service, ret_exists);
    /* For a deleted Service, only the result of a probe in flight matters. */
    if (result != GW_OK || (!*ret_exists && act->type != ACT_PROBED))
        return result;
    if (!is_of_region(voters, act, parts.region) && !GW_INJECTED_BUG("verdict-unproven"))
        return GW_OK;
    for (size_t i = 0; i < voters->count; i++)
        input.region_nodes += may_vote(voters, voters->nodes[i].id, parts.region);
    if (act->type == ACT_TRIP && parts.endpoint.size > 0)
        result = ejected_besides(call, &parts, &input.ejected);
    if (result == GW_OK)
        result = load(call, act->key, &breaker);
    if (result != GW_OK)
        return result;
    const struct breaker before = breaker;
    enum breaker_outcome outcome = breaker_apply(&breaker, act, &input);
    *ret_changed = outcome != BREAKER_SAME;
    result = save(call, act->key, &breaker, outcome);
    if (result == GW_OK && *ret_changed && act->type == ACT_TRIP &&
        act->rules->has_series && verdict_key_is_service(&parts))
        result = service_opened(call, &parts);
    return result == GW_OK ? note_event(call, act->key, &before, &breaker) : result;
}

enum result verdicts_apply(struct command_context *call)
{
    struct voters voters = {.count = 0};
    struct breaker_rules rules;
    struct node_vote votes[VOTES_MAX];
    struct breaker_act act;
    struct unpack_reader in, again;
    size_t count = 0;
    bool exists = true, changed, is_any = false;
    enum result result;

    unpack_reader_init(&in, call->body);
    if (!unpack_read_array(&in, &count) || count == 0 || count > VERDICTS_MAX)
        return command_malformed(call);
    again = in;
    /* An older program rejects an act of a newer format as malformed. While such a program
     * may be a member, all nodes do. */
    for (size_t i = 0; i < count; i++)
        if (!breaker_act_unpack(&again, &act, &rules, votes) ||
            (act.type == ACT_DRAIN && call->format < DRAIN_FORMAT) ||
            (breaker_act_is_extended(&act) && call->format < RULES_SERIES_FORMAT))
            return command_malformed(call);
    if (again.rest.size > 0)
        return command_malformed(call);
    result = record_walk(call->txn, NODE_PREFIX, note_voter, &voters);
    for (size_t i = 0; result == GW_OK && i < count; i++) {
        breaker_act_unpack(&in, &act, &rules, votes); /* it decoded before */
        result = apply_act(call, &act, &voters, &exists, &changed);
        is_any |= changed;
    }
    if (result != GW_OK)
        return result;
    if (is_any)
        return note_change(call);
    if (count > 1)
        return GW_OK;
    return exists ? command_refuse(call, GW_CONFLICT,
                                   "nothing changes: '%.*s' is not in "
                                   "a state for this, or the evidence "
                                   "does not bear it out",
                                   SLICE_ARG(act.key))
                  : command_refuse(call, GW_NOT_FOUND, "there is no service for '%.*s'",
                                   SLICE_ARG(act.key));
}

/* --- ticks and Service changes --- */

/* Keys and deadlines of records, copied: a walk must not write. */
struct found {
    uint64_t due_ms;
    size_t size;
    char key[VERDICT_KEY_MAX];
};
struct search {
    struct found *items; /* owned */
    size_t count, capacity;
    uint64_t now_ms;      /* only records due by then; 0: all */
    struct slice service; /* only this Service's records; empty: all */
    struct slice region;  /* only this region's records; empty: all */
    enum result result;
};

static bool find(void *owner, struct slice key, const struct record *record)
{
    struct search *search = owner;
    struct verdict_key parts;
    struct breaker breaker;

    key = slice_from(key, BREAKER_PREFIX.size);
    if (!verdict_key_parse(key, &parts) || !breaker_unpack(record->value, &breaker)) {
        search->result = GW_DAMAGED;
        return false;
    }
    const uint64_t due_ms = breaker_due_ms(&breaker);
    if ((search->now_ms > 0 && (due_ms == 0 || due_ms > search->now_ms)) ||
        (search->service.size > 0 && !slice_equal(parts.service, search->service)) ||
        (search->region.size > 0 && !slice_equal(parts.region, search->region)))
        return true;
    if (search->count == search->capacity) {
        size_t capacity = search->capacity > 0 ? search->capacity * 2 : 16;
        struct found *items = realloc(search->items, capacity * sizeof *items);

        if (items == NULL) {
            search->result = GW_NO_MEMORY;
            return false;
        }
        search->items = items;
        search->capacity = capacity;
    }
    struct found *item = &search->items[search->count++];
    item->due_ms = due_ms;
    item->size = key.size;
    memcpy(item->key, key.data, key.size);
    return true;
}

static int by_deadline(const void *a, const void *b)
{
    const struct found *left = a, *right = b;

    if (left->due_ms != right->due_ms)
        return left->due_ms < right->due_ms ? -1 : 1;
    return slice_compare(slice_of(left->key, left->size),
                         slice_of(right->key, right->size));
}

typedef enum breaker_outcome (*change_fn)(struct breaker *breaker,
                                          const struct breaker_input *input);

static enum result change_found(struct command_context *call, struct search *search,
                                change_fn change)
{
    struct breaker_input input = {.now_ms = call->state->now_ms, .index = call->index};
    enum result result = search->result;
    bool is_any = false;

    for (size_t i = 0; result == GW_OK && i < search->count; i++) {
        struct breaker breaker;

        input.key = slice_of(search->items[i].key, search->items[i].size);
        result = load(call, input.key, &breaker);
        if (result != GW_OK)
            break;
        const struct breaker before = breaker;
        enum breaker_outcome outcome = change(&breaker, &input);
        is_any |= outcome != BREAKER_SAME;
        result = save(call, input.key, &breaker, outcome);
        if (result == GW_OK)
            result = note_event(call, input.key, &before, &breaker);
    }
    free(search->items);
    return result == GW_OK && is_any ? note_change(call) : result;
}

enum result verdicts_tick(struct command_context *call)
{
    struct search search = {.now_ms = call->state->now_ms};
    enum result result = record_walk(call->txn, BREAKER_PREFIX, find, &search);

    if (result != GW_OK)
        search.result = result;
    if (search.count > 1)
        qsort(search.items, search.count, sizeof search.items[0], by_deadline);
    return change_found(call, &search, breaker_expire);
}

/* Changes the records of a Service, its endpoints and its routes; in all regions if
 * `region` is empty. */
static enum result change_service(struct command_context *call, struct slice service,
                                  struct slice region, change_fn change)
{
    char prefix[BREAKER_KEY_SIZE];
    struct search search = {.service = service, .region = region};
    /* The prefix also matches longer Service names, which `find` skips. */
    int size = snprintf(prefix, sizeof prefix, "_breaker/%.*s", SLICE_ARG(service));
    enum result result =
        record_walk(call->txn, slice_of(prefix, (size_t)size), find, &search);

    if (result != GW_OK)
        search.result = result;
    return change_found(call, &search, change);
}

static enum result service_opened(struct command_context *call,
                                  const struct verdict_key *parts)
{
    return change_service(call, parts->service, parts->region, breaker_service_opened);
}

enum result verdicts_service_changed(struct command_context *call, struct slice service,
                                     bool is_deleted)
{
    return change_service(call, service, SLICE(""),
                          is_deleted ? breaker_delete : breaker_edit);
}
