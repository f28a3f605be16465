/* A node may be using its greatest unexpired grant, or its floor unless that is lent. Two
 * numbers per node and key track this: `held`, and `next`, the greatest later grant, which
 * applies once `held` expires. They never underestimate what is granted. */
#include "resilience/quota/quota_owner.h"

#include "base/injected_bug.h"
#include "base/list.h"
#include "base/table.h"

#include <stdlib.h>
#include <string.h>

#define DEMAND_MS        2000 /* a node's demand expires after this */
#define LEASE_REQUEST_MS 400

/* All nodes, including those that the record does not list. */
#define EVERYBODY ((struct quota_group){.parts = QUOTA_WHOLE})

struct pool {
    uint64_t tokens, at_ms; /* parts x us */
    uint64_t free;          /* parts that fill it */
};
struct part {
    uint64_t node;
    uint32_t held, next;
    uint64_t held_until_ms, next_until_ms;
    uint64_t issued_ms; /* of the last grant; also its identifier */
    uint64_t acked_ms;  /* grant of that time was acknowledged; 0: none */
    uint64_t demand, demand_ms;
    struct pool pool; /* its group's, if this is the group's first part */
};
struct entry {
    struct list_link link; /* ordered by last request */
    uint64_t key, region, burst, span_us, nonce;
    bool is_strict;
    struct pool pool;
    uint64_t empty_ms; /* when pools began to fill */
    uint64_t lease_request_ms;
    uint32_t count, room;
    struct part *parts; /* owned */
};
struct hold {
    uint64_t epoch, nonce;
    uint64_t open_ms;    /* it may grant from then on; 0: ownership is not confirmed yet */
    uint64_t until_ms;   /* of the lease */
    uint64_t version;    /* of the record that gave this node the range */
    uint64_t checkpoint; /* see struct quota_tenure */
    bool is_first;       /* there was no earlier owner */
};
struct quota_owner {
    struct quota_record record;
    struct quota_times times;
    struct quota_group groups[QUOTA_NODES]; /* by index in record.members */
    uint32_t least_parts;                   /* the smallest share above 0 of any group */
    struct hold holds[QUOTA_RANGES];
    struct table entries; /* owned; keys are the entries' own */
    struct list_link lined;
    uint32_t most;
    bool saw_none; /* the previous record was the empty one */
    uint64_t seed, rejected;
    uint64_t alone_ms; /* until then, nodes may count keys without an entry alone */
};

struct quota_owner *quota_owner_new(uint64_t seed, uint32_t most)
{
    struct quota_owner *owner = calloc(1, sizeof *owner);

    if (owner == NULL)
        return NULL;
    owner->seed = seed;
    owner->most = most;
    table_init(&owner->entries);
    list_init(&owner->lined);
    return owner;
}

static struct slice name_of(const uint64_t *key)
{
    return slice_of((const char *)key, sizeof *key);
}

static void forget(struct quota_owner *owner, struct entry *entry)
{
    table_remove(&owner->entries, name_of(&entry->key));
    list_remove(&entry->link);
    free(entry->parts);
    free(entry);
}

void quota_owner_free(struct quota_owner *owner)
{
    if (owner == NULL)
        return;
    while (!list_is_empty(&owner->lined))
        forget(owner, container_of(owner->lined.next, struct entry, link));
    table_deinit(&owner->entries);
    free(owner);
}

/* ---- ownership ---- */

void quota_owner_record(struct quota_owner *owner, const struct quota_record *record,
                        uint64_t node)
{
    for (uint32_t i = 0; i < record->range_count; i++) {
        struct hold *hold = &owner->holds[i];
        if (record->ranges[i].owner != node) {
            *hold = (struct hold){0};
        } else if (hold->epoch != record->ranges[i].epoch) {
            *hold = (struct hold){.epoch = record->ranges[i].epoch,
                                  .nonce = ++owner->seed,
                                  .is_first = owner->saw_none && record->version == 1,
                                  .version = record->version};
        }
    }
    owner->saw_none = record->version == 0;
    owner->record = *record;
    owner->times = quota_times_of(record);
    owner->least_parts = QUOTA_WHOLE;
    for (uint32_t i = 0; i < record->member_count; i++) {
        owner->groups[i] = quota_group_of(record, &record->members[i]);
        if (owner->groups[i].parts > 0 && owner->groups[i].parts < owner->least_parts)
            owner->least_parts = owner->groups[i].parts;
    }
}

void quota_owner_confirmed(struct quota_owner *owner, uint64_t version, uint64_t ranges,
                           uint64_t asked_ms, uint64_t now_ms)
{
    for (uint32_t i = 0; i < owner->record.range_count; i++) {
        struct hold *hold = &owner->holds[i];
        /* A response to an earlier request does not apply to this ownership. */
        if (hold->epoch == 0 || version < hold->version || (ranges >> i & 1) == 0)
            continue;
        if (hold->open_ms == 0)
            hold->open_ms = now_ms + (hold->is_first || GW_INJECTED_BUG("quota-no-hush")
                                          ? 0
                                          : owner->times.reserve_ms);
        if (asked_ms + owner->times.lease_ms > hold->until_ms)
            hold->until_ms = asked_ms + owner->times.lease_ms;
    }
}

void quota_owner_checkpoint(struct quota_owner *owner, uint64_t index, uint64_t now_ms)
{
    for (uint32_t i = 0; i < owner->record.range_count; i++) {
        struct hold *hold = &owner->holds[i];
        if (now_ms < hold->open_ms && index > hold->checkpoint)
            hold->checkpoint = index;
    }
}

struct quota_tenure quota_owner_tenure(const struct quota_owner *owner, uint64_t region,
                                       uint64_t key, uint64_t now_ms)
{
    const uint32_t range = quota_range_of(&owner->record, region, key);
    const struct hold *hold = range == UINT32_MAX ? NULL : &owner->holds[range];

    if (hold == NULL || hold->open_ms == 0)
        return (struct quota_tenure){0};
    return (struct quota_tenure){.id = hold->nonce,
                                 .open_ms = hold->open_ms,
                                 .checkpoint = hold->checkpoint,
                                 .is_first = hold->is_first,
                                 .is_open =
                                     now_ms >= hold->open_ms && now_ms < hold->until_ms,
                                 .has_lapsed = now_ms >= hold->until_ms};
}

/* ---- outstanding grants ---- */

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void age(struct part *part, uint64_t now_ms)
{
    if (part->held > 0 && now_ms >= part->held_until_ms) {
        part->held = part->next;
        part->held_until_ms = part->next_until_ms;
        part->next = 0;
        if (now_ms >= part->held_until_ms)
            part->held = 0;
    }
}

static struct part *part_of(struct entry *entry, uint64_t node)
{
    for (uint32_t i = 0; i < entry->count; i++) {
        if (entry->parts[i].node == node)
            return &entry->parts[i];
    }
    return NULL;
}

static uint32_t floor_of(const struct quota_member *member, const struct entry *entry)
{
    if (entry->region != 0 && entry->region != member->region)
        return 0;
    return quota_floor_for(entry->region != 0 ? member->regional.kept : member->shared.kept,
                           entry->burst, entry->is_strict);
}

static uint32_t in_use(struct quota_owner *owner, struct entry *entry, uint64_t node,
                       uint64_t now_ms)
{
    const struct quota_member *member = quota_member_of(&owner->record, node);
    struct part *part = part_of(entry, node);
    uint32_t floor = member == NULL ? 0 : floor_of(member, entry);

    if (part == NULL)
        return floor;
    age(part, now_ms);
    if (part->acked_ms != 0 && now_ms < part->acked_ms + owner->times.lend_ms)
        floor = 0;
    return part->held > floor ? part->held : floor;
}

/* A limit is divided by demand if a fixed share would not admit a single request. */
static struct quota_group group_of(const struct quota_owner *owner,
                                   const struct entry *entry, uint64_t node)
{
    const struct quota_member *member = quota_member_of(&owner->record, node);

    if (member == NULL || entry->region != 0 || GW_INJECTED_BUG("quota-no-share"))
        return EVERYBODY;
    const struct quota_group group = owner->groups[member - owner->record.members];
    const bool is_small = entry->burst * owner->least_parts < QUOTA_WHOLE;
    return group.parts == QUOTA_WHOLE || (is_small && group.parts > 0) ? EVERYBODY : group;
}

static bool is_within(const struct quota_owner *owner, struct quota_group group,
                      uint64_t node)
{
    if (group.parts == QUOTA_WHOLE)
        return true;
    const struct quota_member *member = quota_member_of(&owner->record, node);
    return member != NULL &&
           member_set_has(&group.members, (size_t)(member - owner->record.members));
}

/* The parts of a group that its nodes do not use, counting `besides` as unused. */
static uint64_t left_by(struct quota_owner *owner, struct entry *entry,
                        struct quota_group group, uint64_t besides, uint64_t now_ms)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < owner->record.member_count; i++) {
        if (group.parts == QUOTA_WHOLE || member_set_has(&group.members, i))
            sum += in_use(owner, entry, owner->record.members[i].node, now_ms);
    }
    for (uint32_t i = 0; group.parts == QUOTA_WHOLE && i < entry->count; i++) {
        if (quota_member_of(&owner->record, entry->parts[i].node) == NULL)
            sum += in_use(owner, entry, entry->parts[i].node, now_ms);
    }
    return sum - besides >= group.parts ? 0 : group.parts - (sum - besides);
}

static struct pool *pool_of(const struct quota_owner *owner, struct entry *entry,
                            struct quota_group group)
{
    for (uint32_t i = 0; group.parts < QUOTA_WHOLE && i < entry->count; i++) {
        if (is_within(owner, group, entry->parts[i].node))
            return &entry->parts[i].pool;
    }
    return &entry->pool;
}

/* Refills the pool at the rate that was ungranted at the last update, which is never more
 * than what was ungranted since. Returns true if it is full. */
static bool settle(struct quota_owner *owner, struct entry *entry, struct quota_group group,
                   uint64_t now_ms)
{
    struct pool *pool = pool_of(owner, entry, group);
    uint64_t free = left_by(owner, entry, group, 0, now_ms);
    uint64_t past_us = least((now_ms - pool->at_ms) * 1000, entry->span_us);

    pool->tokens =
        least(pool->tokens + least(pool->free, free) * past_us, free * entry->span_us);
    pool->at_ms = now_ms;
    pool->free = free;
    return pool->tokens == free * entry->span_us;
}

/* ---- keys ---- */

static bool is_done(struct quota_owner *owner, struct entry *entry, uint64_t now_ms)
{
    for (uint32_t i = 0; i < entry->count; i++) {
        age(&entry->parts[i], now_ms);
        if (entry->parts[i].held > 0 ||
            now_ms < entry->parts[i].acked_ms + owner->times.floor_ms)
            return false;
    }
    for (uint32_t i = 0; i < entry->count; i++) {
        if (!settle(owner, entry, group_of(owner, entry, entry->parts[i].node), now_ms))
            return false;
    }
    return settle(owner, entry, EVERYBODY, now_ms);
}

/* Drops entries that have no recent requests and are equivalent to having no entry. */
static void tidy(struct quota_owner *owner, uint64_t now_ms)
{
    for (unsigned i = 0; i < 4; i++) {
        struct list_link *link = owner->lined.next;
        if (list_is_empty(&owner->lined))
            return;
        struct entry *entry = container_of(link, struct entry, link);
        if (is_done(owner, entry, now_ms)) {
            forget(owner, entry);
        } else {
            list_remove(link);
            list_append(&owner->lined, link);
        }
    }
}

static struct entry *entry_new(struct quota_owner *owner, const struct quota_ask *ask,
                               const struct hold *hold, uint64_t now_ms)
{
    struct entry *entry =
        owner->entries.count >= owner->most ? NULL : calloc(1, sizeof *entry);

    if (entry == NULL)
        return NULL;
    entry->key = ask->key;
    entry->region = ask->region;
    entry->burst = ask->burst;
    entry->span_us = ask->span_us;
    entry->is_strict = ask->is_strict;
    entry->nonce = hold->nonce;
    if (!table_put(&owner->entries, name_of(&entry->key), entry)) {
        free(entry);
        return NULL;
    }
    list_append(&owner->lined, &entry->link);
    /* Nothing is outstanding for the key, or it would have an entry. */
    entry->empty_ms =
        least(hold->open_ms > owner->alone_ms ? hold->open_ms : owner->alone_ms, now_ms);
    entry->pool = (struct pool){.at_ms = entry->empty_ms, .free = QUOTA_WHOLE};
    return entry;
}

static struct entry *entry_of(struct quota_owner *owner, const struct quota_ask *ask,
                              const struct hold *hold, uint64_t now_ms)
{
    struct entry *entry = table_get(&owner->entries, name_of(&ask->key));

    if (entry != NULL && entry->nonce != hold->nonce) { /* from an earlier tenure */
        forget(owner, entry);
        entry = NULL;
    }
    if (entry == NULL)
        return now_ms < owner->alone_ms ? NULL : entry_new(owner, ask, hold, now_ms);
    settle(owner, entry, EVERYBODY, now_ms);
    entry->burst = ask->burst;
    entry->span_us = ask->span_us;
    entry->is_strict = ask->is_strict;
    return entry;
}

static struct part *part_add(struct entry *entry, uint64_t node)
{
    struct part *part = part_of(entry, node);

    if (part != NULL)
        return part;
    if (entry->count == entry->room) {
        uint32_t room = entry->room == 0 ? 4 : entry->room * 2;
        struct part *parts = realloc(entry->parts, room * sizeof *parts);
        if (parts == NULL)
            return NULL;
        entry->parts = parts;
        entry->room = room;
    }
    part = &entry->parts[entry->count++];
    *part = (struct part){.node = node,
                          .pool = {.at_ms = entry->empty_ms, .free = QUOTA_WHOLE}};
    return part;
}

/* ---- granting ---- */

static uint64_t demand_of(const struct quota_owner *owner, const struct entry *entry,
                          struct quota_group group, uint64_t now_ms)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < entry->count; i++) {
        if (now_ms < entry->parts[i].demand_ms + DEMAND_MS &&
            is_within(owner, group, entry->parts[i].node))
            sum += entry->parts[i].demand;
    }
    return sum;
}

/* Grants twice the demand while there is enough, so that rising traffic need not wait for
 * the next grant. Otherwise it divides by demand. */
static uint64_t fair_part(uint64_t demand, uint64_t sum, uint64_t whole)
{
    if (sum * 2 <= whole)
        return demand * 2;
    return (uint64_t)((unsigned __int128)demand * whole / sum);
}

/* Rounds a part to whole requests, at least one, within what the other nodes leave. A small
 * reduction is skipped, because the freed part is unusable until the old grant expires. */
static uint64_t fit_part(const struct entry *entry, const struct part *part, uint64_t parts,
                         uint64_t free)
{
    uint64_t one = entry->burst >= QUOTA_WHOLE ? 1 : QUOTA_WHOLE / entry->burst;

    if (parts < part->held && parts > part->held - part->held / 3)
        parts = part->held;
    parts = (parts + one - 1) / one * one;
    if (parts > free)
        parts = free;
    return parts < one ? 0 : parts;
}

static void reserve(struct part *part, uint32_t parts, uint64_t until_ms)
{
    if (parts >= part->held) {
        part->held = parts;
        part->held_until_ms = until_ms;
        part->next = 0;
        return;
    }
    if (GW_INJECTED_BUG("quota-last-grant")) {
        part->held = parts;
        return;
    }
    part->next = parts > part->next ? parts : part->next;
    part->next_until_ms = until_ms;
}

/* A grant takes its share of the group's pool, which is also deducted from the common
 * pool. */
static uint64_t draw(struct entry *entry, struct pool *pool, uint64_t parts)
{
    uint64_t tokens =
        least((uint64_t)((unsigned __int128)pool->tokens * parts / pool->free),
              entry->pool.tokens);

    pool->tokens -= tokens;
    pool->free -= parts;
    if (pool != &entry->pool) {
        entry->pool.tokens -= tokens;
        entry->pool.free -= parts;
    }
    return tokens;
}

/* The table is full: each node gets an equal part and counts alone. */
static void grant_alone(struct quota_owner *owner, const struct quota_ask *ask,
                        uint64_t now_ms, struct quota_grant *grant)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < owner->record.member_count; i++)
        count += ask->region == 0 || owner->record.members[i].region == ask->region;
    owner->rejected++;
    if (owner->entries.count >= owner->most)
        owner->alone_ms = now_ms + owner->times.reserve_ms;
    if (count > 0 && quota_member_of(&owner->record, ask->node) != NULL) {
        grant->parts = QUOTA_WHOLE / count;
        grant->tokens = 0;
    }
}

bool quota_owner_ask(struct quota_owner *owner, const struct quota_ask *ask,
                     uint64_t now_ms, struct quota_grant *ret_grant)
{
    uint32_t range = quota_range_of(&owner->record, ask->region, ask->key);
    const struct hold *hold = range == UINT32_MAX ? NULL : &owner->holds[range];

    if (hold == NULL || hold->open_ms == 0 || now_ms < hold->open_ms ||
        now_ms >= hold->until_ms || ask->span_us == 0 || ask->burst == 0)
        return false;
    tidy(owner, now_ms);
    *ret_grant =
        (struct quota_grant){.key = ask->key, .nonce = hold->nonce, .at_ms = now_ms};
    struct entry *entry = entry_of(owner, ask, hold, now_ms);
    struct part *part = entry == NULL ? NULL : part_add(entry, ask->node);
    if (part == NULL) {
        grant_alone(owner, ask, now_ms, ret_grant);
        return true;
    }
    if (ask->nonce == hold->nonce && ask->acked_ms > part->acked_ms)
        part->acked_ms = ask->acked_ms;
    const struct quota_group group = group_of(owner, entry, ask->node);
    struct pool *pool = pool_of(owner, entry, group);
    part->demand = group.parts == 0 ? 0 : ask->demand;
    part->demand_ms = now_ms;
    /* Only if it refers to the latest grant, because an old message may arrive late. */
    bool is_over =
        ask->is_over && ask->nonce == hold->nonce && ask->acked_ms == part->issued_ms;
    if (is_over) {
        if (part->held > 0)
            entry->pool.tokens += ask->back;
        if (part->held > 0 && pool != &entry->pool)
            pool->tokens += ask->back;
        part->held = part->next = 0;
    }
    settle(owner, entry, EVERYBODY, now_ms);
    if (pool != &entry->pool)
        settle(owner, entry, group, now_ms);
    if (ask->is_over)
        return true;
    /* A lent floor is returned in advance, so the total may briefly exceed the whole. No
     * node keeps its previous part then. */
    uint64_t before = in_use(owner, entry, ask->node, now_ms);
    uint64_t free = least(left_by(owner, entry, EVERYBODY, before, now_ms),
                          left_by(owner, entry, group, before, now_ms));
    uint64_t fair =
        fair_part(part->demand, demand_of(owner, entry, group, now_ms), group.parts);
    uint64_t parts = fit_part(entry, part, fair, free);
    if (parts > before)
        ret_grant->tokens = draw(entry, pool, parts - before);
    ret_grant->parts = (uint32_t)parts;
    part->issued_ms = now_ms > part->issued_ms ? now_ms : part->issued_ms + 1;
    ret_grant->at_ms = part->issued_ms;
    reserve(part, ret_grant->parts, now_ms + owner->times.reserve_ms);
    return true;
}

uint32_t quota_owner_floor_requests(struct quota_owner *owner, uint64_t key,
                                    uint64_t now_ms,
                                    struct quota_lease_request *floor_requests,
                                    uint32_t most)
{
    struct entry *entry = table_get(&owner->entries, name_of(&key));
    uint32_t count = 0;

    if (entry == NULL || now_ms < entry->lease_request_ms + LEASE_REQUEST_MS ||
        demand_of(owner, entry, EVERYBODY, now_ms) * 2 < owner->least_parts)
        return 0;
    for (uint32_t i = 0; i < owner->record.member_count && count < most; i++) {
        const struct quota_member *member = &owner->record.members[i];
        const struct part *part = part_of(entry, member->node);
        const struct quota_group group = group_of(owner, entry, member->node);
        if (floor_of(member, entry) == 0 ||
            demand_of(owner, entry, group, now_ms) * 2 < group.parts ||
            (part != NULL && part->demand > 0 && now_ms < part->demand_ms + DEMAND_MS))
            continue;
        floor_requests[count++] =
            (struct quota_lease_request){.node = member->node,
                                         .ask = {.key = key,
                                                 .region = entry->region,
                                                 .burst = entry->burst,
                                                 .span_us = entry->span_us,
                                                 .is_strict = entry->is_strict}};
    }
    entry->lease_request_ms = now_ms;
    return count;
}

uint32_t quota_owner_count(const struct quota_owner *owner)
{
    return (uint32_t)owner->entries.count;
}

uint64_t quota_owner_turned_away(const struct quota_owner *owner)
{
    return owner->rejected;
}
