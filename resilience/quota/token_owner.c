/* A key of a region with a quotaShare has two buckets, the whole limit's and the region's,
 * and a grant needs tokens in both. So shares can change at any moment. */
#include "resilience/quota/token_owner.h"

#include "base/hash.h"
#include "base/injected_bug.h"
#include "base/list.h"
#include "base/table.h"

#include <stdlib.h>

#define LEASES_MAX    128u         /* of one key */
#define TIDY_KEYS     4u           /* examined by each token_owner_tidy */
#define AHEAD_NS      NS_IN_SECOND /* a reservation covers requests for at least this long */
#define AHEAD_PART    200u /* at most this part of the burst is reserved, or spare, ahead */
#define KNOWN_IDLE_NS (2 * NS_IN_SECOND)

struct lease {
    uint64_t serial, until_ns;
    uint64_t tokens;
    uint64_t spare; /* of these, the ones that no request was waiting for */
};

struct entry {
    struct list_link link;
    uint64_t key, tenure;
    struct bucket bucket; /* without the leased tokens */
    uint64_t asked_ns, lease_ns;
    uint64_t refilled_ns;               /* when a bucket that started empty is full */
    uint64_t reserved_ns, committed_ns; /* due times: queued for the log, and in it */
    uint64_t reserved_at_ns, ahead;
    struct lease *leases; /* owned */
    uint32_t lease_count, lease_room;
};

struct token_owner {
    struct token_owner_hooks hooks;
    struct table entries; /* by key; owned */
    struct list_link order;
    uint32_t most;
    uint64_t serial, overflows;
};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static struct slice name_of(const uint64_t *key)
{
    return slice_of((const char *)key, sizeof *key);
}

struct token_owner *token_owner_new(const struct token_owner_hooks *hooks, uint64_t seed,
                                    uint32_t most_keys)
{
    struct token_owner *owner = calloc(1, sizeof *owner);

    if (owner == NULL)
        return NULL;
    owner->hooks = *hooks;
    owner->serial = seed >> 1;
    owner->most = most_keys;
    table_init(&owner->entries);
    list_init(&owner->order);
    return owner;
}

static void forget(struct token_owner *owner, struct entry *entry)
{
    table_remove(&owner->entries, name_of(&entry->key));
    list_remove(&entry->link);
    free(entry->leases);
    free(entry);
}

void token_owner_free(struct token_owner *owner)
{
    if (owner == NULL)
        return;
    while (!list_is_empty(&owner->order))
        forget(owner, container_of(owner->order.next, struct entry, link));
    table_deinit(&owner->entries);
    free(owner);
}

/* ---- leases ---- */

static uint64_t room_ns(const struct entry *entry)
{
    return entry->bucket.burst * entry->bucket.interval_ns;
}

static bool is_logged(const struct entry *entry)
{
    return room_ns(entry) > TOKEN_LOGGED_NS && !GW_INJECTED_BUG("token-no-reservation");
}

static uint64_t price_ns(const struct entry *entry, uint64_t tokens)
{
    return least(tokens, entry->bucket.burst) * entry->bucket.interval_ns;
}

/* The tokens were used at `at_ns` or earlier. */
static void spend(struct entry *entry, uint64_t tokens, uint64_t at_ns)
{
    struct bucket *bucket = &entry->bucket;

    if (tokens == 0)
        return;
    bucket->due_ns = most(bucket->due_ns, at_ns) + price_ns(entry, tokens);
    bucket->touched_ns = most(bucket->touched_ns, at_ns);
}

static void end_leases(struct entry *entry, uint64_t now_ns)
{
    for (uint32_t i = entry->lease_count; i-- > 0;) {
        if (entry->leases[i].until_ns > now_ns)
            continue;
        if (!GW_INJECTED_BUG("token-lost-lease"))
            spend(entry, entry->leases[i].tokens, entry->leases[i].until_ns);
        entry->leases[i] = entry->leases[--entry->lease_count];
    }
}

/* Replaces the node's lease by what it used. False: the lease is not known. */
static bool settle(struct entry *entry, const struct token_ask *ask, uint64_t now_ns)
{
    for (uint32_t i = 0; i < entry->lease_count; i++) {
        const struct lease lease = entry->leases[i];
        if (lease.serial != ask->serial || ask->kept + ask->returned > lease.tokens)
            continue;
        entry->leases[i] = entry->leases[--entry->lease_count];
        spend(entry, lease.tokens - ask->kept - ask->returned,
              now_ns - least(ask->used_age_ns, entry->lease_ns));
        return true;
    }
    return false;
}

static struct lease sum_leases(const struct entry *entry)
{
    struct lease sum = {0};

    for (uint32_t i = 0; i < entry->lease_count; i++) {
        sum.tokens += entry->leases[i].tokens;
        sum.spare += entry->leases[i].spare;
    }
    return sum;
}

static bool make_lease_room(struct entry *entry)
{
    if (entry->lease_count < entry->lease_room)
        return true;
    const uint32_t room = entry->lease_room == 0 ? 2 : entry->lease_room * 2;
    struct lease *leases =
        room > LEASES_MAX ? NULL : realloc(entry->leases, room * sizeof *leases);
    if (leases == NULL)
        return false;
    entry->leases = leases;
    entry->lease_room = room;
    return true;
}

/* ---- keys ---- */

void token_owner_tidy(struct token_owner *owner, uint64_t now_ns)
{
    const bool is_crowded = owner->entries.count > owner->most - owner->most / 8;

    for (unsigned i = 0; i < TIDY_KEYS && !list_is_empty(&owner->order); i++) {
        struct entry *entry = container_of(owner->order.next, struct entry, link);
        end_leases(entry, now_ns);
        const bool is_full = entry->bucket.due_ns <= now_ns &&
                             entry->reserved_ns + entry->lease_ns <= now_ns;
        const bool is_in_log =
            is_logged(entry) && entry->committed_ns >= entry->bucket.due_ns;
        if (entry->lease_count == 0 && entry->asked_ns + KNOWN_IDLE_NS < now_ns &&
            (is_full || (is_crowded && is_in_log))) {
            forget(owner, entry);
        } else {
            list_remove(&entry->link);
            list_append(&owner->order, &entry->link);
        }
    }
}

/* A limit that needs no reservations would leave the last one in the log, and the key would
 * inherit that if the limit became slow again. If the queue is full, it stays. */
static void replace_reservation(struct token_owner *owner, const struct entry *entry,
                                uint64_t now_ns)
{
    const struct usage_item item = {.key = entry->key,
                                    .interval_ns = entry->bucket.interval_ns,
                                    .burst = entry->bucket.burst,
                                    .amount = room_ns(entry),
                                    .at_ns = now_ns,
                                    .type = USAGE_RESERVATION,
                                    .is_durable = true};

    owner->hooks.reserve(owner->hooks.owner, &item);
}

static void follow_rule(struct token_owner *owner, struct entry *entry,
                        uint64_t interval_ns, uint64_t burst, uint64_t now_ns)
{
    struct bucket *bucket = &entry->bucket;
    const bool was_logged = is_logged(entry);

    if (bucket->interval_ns == interval_ns && bucket->burst == burst)
        return;
    bucket_convert(bucket, interval_ns, burst,
                   owner->hooks.change(owner->hooks.owner, bucket->touched_ns));
    entry->reserved_ns = entry->committed_ns = 0;
    entry->asked_ns = 0; /* a smaller burst may have cut off usage: see take_known_usage */
    if (was_logged && !is_logged(entry))
        replace_reservation(owner, entry, now_ns);
}

/* The most that earlier owners can have left in the bucket. False: it cannot be read. */
static bool inherit(struct token_owner *owner, struct entry *entry,
                    const struct token_tenure *tenure, uint64_t now_ns)
{
    const struct bucket rule = entry->bucket;
    struct bucket reserved;

    if (!is_logged(entry)) {
        if (tenure->empty_ns != 0 && room_ns(entry) <= TOKEN_LOGGED_NS &&
            !GW_INJECTED_BUG("token-full-takeover"))
            entry->bucket.due_ns = entry->refilled_ns = tenure->empty_ns + room_ns(entry);
        return true;
    }
    if (!owner->hooks.find(owner->hooks.owner, entry->key, &reserved))
        return false;
    if (reserved.burst * reserved.interval_ns <= TOKEN_LOGGED_NS)
        return true; /* there is none, or it is from replace_reservation */
    entry->bucket = reserved;
    entry->bucket.due_ns =
        least(reserved.due_ns + tenure->lease_ns, now_ns + room_ns(entry));
    follow_rule(owner, entry, rule.interval_ns, rule.burst, now_ns);
    return true;
}

static struct entry *entry_of(struct token_owner *owner, uint64_t key, uint64_t interval_ns,
                              uint64_t burst, const struct token_tenure *tenure,
                              uint64_t now_ns)
{
    struct entry *entry = table_get(&owner->entries, name_of(&key));

    if (entry != NULL && entry->tenure != tenure->id) {
        forget(owner, entry);
        entry = NULL;
    }
    if (entry == NULL) {
        entry = owner->entries.count >= owner->most ? NULL : malloc(sizeof *entry);
        if (entry == NULL)
            return NULL;
        *entry = (struct entry){.key = key,
                                .tenure = tenure->id,
                                .bucket = {.interval_ns = interval_ns, .burst = burst}};
        if (!inherit(owner, entry, tenure, now_ns) ||
            !table_put(&owner->entries, name_of(&entry->key), entry)) {
            free(entry);
            return NULL;
        }
        list_append(&owner->order, &entry->link);
    }
    entry->lease_ns = tenure->lease_ns;
    end_leases(entry, now_ns);
    follow_rule(owner, entry, interval_ns, burst, now_ns);
    return make_lease_room(entry) ? entry : NULL;
}

/* Usage from a time when the limit was not strict, had another scope or had a larger burst.
 * Only a key that was idle or whose limit changed takes it, since otherwise it includes
 * leased tokens. */
static void take_known_usage(struct entry *entry, const struct token_ask *ask,
                             uint64_t now_ns)
{
    if (entry->lease_count == 0 && entry->asked_ns + KNOWN_IDLE_NS < now_ns)
        entry->bucket.due_ns =
            most(entry->bucket.due_ns, now_ns + least(ask->level_ns, room_ns(entry)));
}

/* ---- reservations ---- */

/* Whether the committed reservation covers `tokens` more than the entry has leased. It
 * reserves more before the reservation runs out. A busy key reserves further ahead, so that
 * few requests wait for the log. */
static bool is_reserved(struct token_owner *owner, struct entry *entry, uint64_t tokens,
                        uint64_t now_ns)
{
    const uint64_t due_ns = most(entry->bucket.due_ns, now_ns) +
                            price_ns(entry, sum_leases(entry).tokens + tokens);

    if (!is_logged(entry))
        return true;
    const bool is_lost = entry->committed_ns < entry->reserved_ns &&
                         entry->reserved_at_ns + entry->lease_ns < now_ns;
    if (is_lost ||
        entry->reserved_ns < due_ns + (AHEAD_NS + price_ns(entry, entry->ahead)) / 2) {
        const bool is_busy = entry->reserved_at_ns + AHEAD_NS > now_ns;
        entry->ahead =
            is_busy ? least(entry->ahead * 2 + tokens, entry->bucket.burst / AHEAD_PART)
                    : 0;
        const uint64_t reserved_ns =
            most(entry->reserved_ns, due_ns + AHEAD_NS + price_ns(entry, entry->ahead));
        const struct usage_item item = {
            .key = entry->key,
            .interval_ns = entry->bucket.interval_ns,
            .burst = entry->bucket.burst,
            .amount = least(reserved_ns - now_ns, 2 * BUCKET_ROOM_MAX),
            .at_ns = now_ns,
            .type = USAGE_RESERVATION,
            .is_durable = true};
        if (owner->hooks.reserve(owner->hooks.owner, &item)) {
            entry->reserved_ns = reserved_ns;
            entry->reserved_at_ns = now_ns;
        }
    }
    return due_ns <= entry->committed_ns;
}

void token_owner_committed(struct token_owner *owner, const struct usage_item *item)
{
    struct entry *entry = table_get(&owner->entries, name_of(&item->key));

    if (entry != NULL && entry->bucket.interval_ns == item->interval_ns &&
        entry->bucket.burst == item->burst)
        entry->committed_ns = most(entry->committed_ns, item->at_ns + item->amount);
}

/* ---- granting ---- */

/* What one key's buckets allow, besides `kept` tokens that the node goes on holding. */
struct offer {
    uint64_t free;
    uint64_t unused;    /* free, if the other nodes return their spare tokens */
    uint64_t spare_max; /* for one node */
};

static void narrow_offer(struct offer *offer, const struct entry *entry, uint64_t kept,
                         uint64_t now_ns)
{
    const struct lease leased = sum_leases(entry);
    const uint64_t level_ns =
        least(bucket_level_ns(&entry->bucket, now_ns), room_ns(entry));
    const uint64_t tokens = (room_ns(entry) - level_ns) / entry->bucket.interval_ns;
    const uint64_t taken = leased.tokens + kept;

    offer->free = least(offer->free, tokens - least(tokens, taken));
    offer->unused = least(offer->unused, tokens - least(tokens, taken - leased.spare));
    if (is_logged(entry))
        offer->spare_max = least(offer->spare_max, entry->bucket.burst / AHEAD_PART);
}

static uint64_t retry_ns(const struct entry *entry, uint64_t cost, uint64_t now_ns)
{
    const struct lease leased = sum_leases(entry);
    const uint64_t level_ns = bucket_level_ns(&entry->bucket, now_ns) +
                              price_ns(entry, leased.tokens - leased.spare) +
                              price_ns(entry, cost);

    return level_ns - least(level_ns, room_ns(entry));
}

static struct token_grant grant_from(struct token_owner *owner, struct entry **entries,
                                     unsigned count, const struct token_ask *ask,
                                     uint32_t nodes, uint64_t now_ns)
{
    struct token_grant grant = {.status = TOKEN_GRANTED, .is_renewal = true};
    struct offer offer = {UINT64_MAX, UINT64_MAX, UINT64_MAX};
    const uint64_t cost = ask->cost;
    bool is_covered = true;

    for (unsigned i = 0; i < count; i++)
        grant.is_renewal &= settle(entries[i], ask, now_ns);
    const uint64_t kept = grant.is_renewal ? ask->kept : 0;
    for (unsigned i = 0; i < count; i++)
        narrow_offer(&offer, entries[i], kept, now_ns);
    const uint64_t needed = least(ask->needed, offer.free) / cost * cost;
    const uint64_t spare_max = least(offer.spare_max, (offer.free - needed) / (4 * nodes));
    const uint64_t spare =
        least(ask->spare, spare_max - least(spare_max, kept)) / cost * cost;
    for (unsigned i = 0; i < count && needed + spare > 0; i++)
        is_covered &= is_reserved(owner, entries[i], kept + needed + spare, now_ns);
    /* A bucket that started empty may refuse a client that used nothing, so requests wait.
     */
    const bool may_follow =
        !is_covered || offer.unused >= needed + cost || now_ns < entries[0]->refilled_ns;
    grant.tokens = is_covered ? needed + spare : 0;
    if (least(grant.tokens, needed) < ask->needed)
        grant.status = may_follow ? TOKEN_PENDING : TOKEN_EXHAUSTED;
    grant.remaining = offer.unused - grant.tokens;
    /* The node uses kept tokens until the response arrives, and then returns the rest. */
    const uint64_t held = ask->kept + grant.tokens;
    grant.serial = held > 0 ? ++owner->serial : 0;
    for (unsigned i = 0; i < count; i++) {
        struct entry *entry = entries[i];
        if (held > 0)
            entry->leases[entry->lease_count++] =
                (struct lease){.serial = grant.serial,
                               .until_ns = now_ns + entry->lease_ns,
                               .tokens = held,
                               .spare = ask->kept + (is_covered ? spare : 0)};
        entry->asked_ns = now_ns;
        grant.retry_ns = most(grant.retry_ns, retry_ns(entry, cost, now_ns));
    }
    return grant;
}

struct token_grant token_owner_ask(struct token_owner *owner, const struct token_ask *ask,
                                   const struct token_tenure *tenure, uint64_t now_ns)
{
    const unsigned count = ask->share == 0 ? 1 : 2;
    struct entry *entries[2];

    if (ask->cost == 0 || !usage_rule_is_valid(ask->interval_ns, ask->burst) ||
        (count == 2 && !usage_rule_is_valid(ask->share_interval_ns, ask->share_burst)))
        return (struct token_grant){.status = TOKEN_UNAVAILABLE};
    if (tenure->is_behind &&
        (ask->burst * ask->interval_ns > TOKEN_LOGGED_NS ||
         (count == 2 && ask->share_burst * ask->share_interval_ns > TOKEN_LOGGED_NS)))
        return (struct token_grant){.status = TOKEN_PENDING};
    token_owner_tidy(owner, now_ns);
    entries[0] = entry_of(owner, ask->key, ask->interval_ns, ask->burst, tenure, now_ns);
    if (count == 2)
        entries[1] = entry_of(owner, hash_stable_seeded(name_of(&ask->key), ask->share),
                              ask->share_interval_ns, ask->share_burst, tenure, now_ns);
    if (entries[0] == NULL || entries[count - 1] == NULL) {
        owner->overflows++;
        return (struct token_grant){.status = TOKEN_UNAVAILABLE};
    }
    take_known_usage(entries[count - 1], ask, now_ns);
    return grant_from(owner, entries, count, ask, tenure->nodes, now_ns);
}

uint32_t token_owner_count(const struct token_owner *owner)
{
    return (uint32_t)owner->entries.count;
}

uint64_t token_owner_overflows(const struct token_owner *owner)
{
    return owner->overflows;
}
