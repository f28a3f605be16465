/* One copy-on-write map for each kind of credential. A changed Consumer is removed and
 * added again, which replaces only the entries of its own credentials. The result does not
 * depend on the order of the changes, so all nodes have the same index.
 *
 * API keys are looked up by their SHA-256. Lookup time can reveal something about that
 * hash, but not about a key that has it. */
#include "node/policy/consumers.h"

#include "base/cow/cow_map.h"
#include "base/hash.h"
#include "base/list.h"
#include "node/policy/consumer_record.h"
#include "node/policy/consumer_zones.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define WARNING_BYTES    256u
#define DECOY_CANDIDATES 16u

struct consumers {
    struct cow_map records;                            /* struct consumer_record */
    struct cow_map fail_closed;                        /* those with failClosedAfter */
    struct cow_map credentials[CREDENTIAL_KIND_COUNT]; /* struct entry */
    /* struct zone. None is removed, so the records can borrow them. */
    struct cow_map zones;
    uint64_t zones_version;  /* `latest_zones_version` before they were read */
    struct cow_map warnings; /* struct warning */
    struct cow_set users;    /* those with a password, ordered by a hash of its hash */
    uint64_t decoy_seed;     /* derived from the hashes, so clients cannot know it */
    size_t tier_count, quota_count;
    /* No failClosedAfter lies above the first and below the second. */
    uint64_t valid_from_ms, valid_until_ms;
};

/* The credentials that have one text, by Consumer name. It borrows their Consumers: each
 * index that has the entry also has their records. */
struct entry {
    struct cow_item item;
    size_t count;
    struct credential credentials[]; /* followed by the key */
};

struct zone {
    struct cow_item item;
    struct arena arena;
    const struct time_zone *zone; /* NULL: UTC */
    struct error failure;
};

struct warning {
    struct cow_item item;
    char text[WARNING_BYTES];
    char key[];
};

struct build {
    struct consumers *consumers;
    const struct consumers_options *options;
};

static void free_item(struct cow_item *item)
{
    free(item);
}

/* Takes the reference. */
static bool put_and_release(struct cow_map *map, struct cow_item *item)
{
    const bool is_put = cow_map_put(map, item);

    cow_item_unref(item);
    return is_put;
}

/* --- warnings ------------------------------------------------------------- */

#define WARNING_OF_QUOTA CREDENTIAL_KIND_COUNT

/* A NULL `text` removes the warning. `topic` is a credential kind or WARNING_OF_QUOTA. */
static bool set_warning(struct consumers *consumers, unsigned topic, struct slice subject,
                        const char *text)
{
    if (text == NULL && consumers->warnings.count == 0)
        return true;
    struct warning *warning = malloc(sizeof *warning + 1 + subject.size);
    if (warning == NULL)
        return false;
    warning->key[0] = (char)topic;
    memcpy(warning->key + 1, subject.data, subject.size);
    cow_item_init(&warning->item, slice_of(warning->key, 1 + subject.size), free_item);
    if (text != NULL) {
        snprintf(warning->text, sizeof warning->text, "%.255s", text);
        return put_and_release(&consumers->warnings, &warning->item);
    }
    const bool is_removed = cow_map_remove(&consumers->warnings, warning->item.key);
    free(warning);
    return is_removed;
}

struct warning_list {
    const char **texts;
    size_t count, limit;
};

static bool collect_warning(void *context, struct cow_item *item)
{
    struct warning_list *list = context;

    list->texts[list->count++] = container_of(item, struct warning, item)->text;
    return list->count < list->limit;
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void consumers_each_warning(const struct consumers *consumers, size_t limit,
                            void (*warn)(void *context, const char *text), void *context)
{
    if (consumers->warnings.count == 0 || limit == 0)
        return;
    struct warning_list list = {(const char **)calloc(limit, sizeof(const char *)), 0,
                                limit};
    if (list.texts == NULL)
        return;
    cow_map_each(&consumers->warnings, collect_warning, &list);
    qsort((void *)list.texts, list.count, sizeof(const char *), compare_texts);
    for (size_t i = 0; i < list.count; i++)
        warn(context, list.texts[i]);
    free((void *)list.texts);
}

/* --- credentials ---------------------------------------------------------- */

static const struct entry *entry_of(const struct consumers *consumers,
                                    enum credential_kind kind, struct slice text)
{
    struct cow_item *item = cow_map_get(&consumers->credentials[kind], text);

    return item == NULL ? NULL : container_of(item, struct entry, item);
}

/* Marks the entry's credentials if they belong to more than one Consumer. */
static bool settle_ambiguity(struct consumers *consumers, enum credential_kind kind,
                             struct entry *entry)
{
    const struct consumer *first = entry->credentials[0].consumer, *second = NULL;
    char text[WARNING_BYTES];

    for (size_t i = 1; second == NULL && i < entry->count; i++)
        if (entry->credentials[i].consumer != first)
            second = entry->credentials[i].consumer;
    for (size_t i = 0; i < entry->count; i++)
        entry->credentials[i].is_ambiguous = second != NULL;
    if (second == NULL)
        return set_warning(consumers, kind, entry->item.key, NULL);
    snprintf(text, sizeof text,
             "Consumers %.*s and %.*s have a credential in common, so it is rejected",
             SLICE_ARG(first->name), SLICE_ARG(second->name));
    return set_warning(consumers, kind, entry->item.key, text);
}

/* Adds the credential to its entry, or removes its Consumer from that entry. */
static bool change_entry(struct consumers *consumers, const struct credential *credential,
                         bool is_added)
{
    const struct slice text = credential->text;
    const struct entry *old = entry_of(consumers, credential->kind, text);
    const size_t old_count = old == NULL ? 0 : old->count;
    struct entry *entry =
        calloc(1, sizeof *entry + (old_count + 1) * sizeof *credential + text.size);
    bool must_insert = is_added;

    if (entry == NULL)
        return false;
    for (size_t i = 0; i < old_count; i++) {
        const struct consumer *owner = old->credentials[i].consumer;
        if (must_insert && slice_compare(owner->name, credential->consumer->name) > 0) {
            entry->credentials[entry->count++] = *credential;
            must_insert = false;
        }
        if (is_added || owner != credential->consumer)
            entry->credentials[entry->count++] = old->credentials[i];
    }
    if (must_insert)
        entry->credentials[entry->count++] = *credential;
    if (entry->count == 0) {
        free(entry);
        return cow_map_remove(&consumers->credentials[credential->kind], text);
    }
    void *key = memcpy(&entry->credentials[entry->count], text.data, text.size);
    cow_item_init(&entry->item, slice_of(key, text.size), free_item);
    const bool is_settled = settle_ambiguity(consumers, credential->kind, entry);
    return put_and_release(&consumers->credentials[credential->kind], &entry->item) &&
           is_settled;
}

/* --- time zones ----------------------------------------------------------- */

static void zone_free(struct cow_item *item)
{
    struct zone *zone = container_of(item, struct zone, item);

    arena_deinit(&zone->arena);
    free(zone);
}

/* NULL: out of memory. */
static struct zone *zone_read(struct slice name)
{
    struct zone *zone = calloc(1, sizeof *zone);

    if (zone == NULL)
        return NULL;
    arena_init(&zone->arena, 0, 0);
    cow_item_init(&zone->item, arena_copy(&zone->arena, name), zone_free);
    if (zone->item.key.data == NULL) {
        zone_free(&zone->item);
        return NULL;
    }
    time_zone_load(&zone->arena, name, &zone->zone, &zone->failure);
    return zone;
}

/* Borrowed from the index. NULL: out of memory. */
static const struct zone *zone_of(struct consumers *consumers, struct slice name)
{
    struct cow_item *item = cow_map_get(&consumers->zones, name);

    if (item != NULL)
        return container_of(item, struct zone, item);
    struct zone *zone = zone_read(name);
    if (zone == NULL || !put_and_release(&consumers->zones, &zone->item))
        return NULL;
    return container_of(cow_map_get(&consumers->zones, name), struct zone, item);
}

static _Atomic uint64_t latest_zones_version;

void consumer_zones_invalidate(void)
{
    atomic_fetch_add(&latest_zones_version, 1);
}

bool consumer_zones_are_outdated(const struct consumers *consumers)
{
    return consumers->zones_version != atomic_load(&latest_zones_version);
}

static bool is_zone_current(void *context, struct cow_item *item)
{
    const struct build *build = context;
    const struct zone *known = container_of(item, struct zone, item);

    if (known->failure.code == GW_OK && !build->options->rereads_zones)
        return true;
    struct zone *fresh = zone_read(item->key);
    if (fresh == NULL)
        return false;
    const bool is_current = fresh->failure.code == known->failure.code &&
                            time_zone_equal(fresh->zone, known->zone);
    cow_item_unref(&fresh->item);
    return is_current;
}

/* --- Consumers ------------------------------------------------------------ */

static uint64_t user_order(const struct resource *resource)
{
    return hash_stable(consumer_record_password_hash(resource));
}

static void narrow_validity(const struct build *build, uint64_t fail_closed_after_ms)
{
    struct consumers *consumers = build->consumers;

    if (fail_closed_after_ms > build->options->no_quorum_ms) {
        if (fail_closed_after_ms < consumers->valid_until_ms)
            consumers->valid_until_ms = fail_closed_after_ms;
    } else if (fail_closed_after_ms > consumers->valid_from_ms) {
        consumers->valid_from_ms = fail_closed_after_ms;
    }
}

static bool warn_of_zone(struct consumers *consumers, struct slice name,
                         struct error failure)
{
    error_wrap(&failure, "this node counts the quota of Consumer '%.*s' in UTC",
               SLICE_ARG(name));
    return set_warning(consumers, WARNING_OF_QUOTA, name, failure.text);
}

static bool index_record(const struct build *build, struct consumer_record *record)
{
    struct consumers *consumers = build->consumers;
    const struct resource *resource = record->resource;
    const struct consumer_spec *spec = resource->consumer;

    consumers->tier_count += record->consumer.own_tier != 0;
    consumers->quota_count += spec->quota != NULL;
    if (!cow_map_put(&consumers->records, &record->item))
        return false;
    for (size_t i = 0; i < record->credential_count; i++)
        if (!change_entry(consumers, &record->credentials[i], true))
            return false;
    if (spec->fail_closed_after_ms != GW_ABSENT) {
        narrow_validity(build, spec->fail_closed_after_ms);
        if (!cow_map_put(&consumers->fail_closed, &record->item))
            return false;
    }
    if (spec->basic == NULL)
        return true;
    consumers->decoy_seed += user_order(resource);
    return cow_set_put(&consumers->users, user_order(resource), resource);
}

static bool add_consumer(const struct build *build, const struct resource *resource)
{
    const struct consumer_quota *quota = resource->consumer->quota;
    const struct zone *zone =
        quota == NULL ? NULL : zone_of(build->consumers, quota->time_zone);

    if (quota != NULL &&
        (zone == NULL || (zone->failure.code != GW_OK &&
                          !warn_of_zone(build->consumers, resource->name, zone->failure))))
        return false;
    struct consumer_record *record = consumer_record_new(
        resource, zone == NULL ? NULL : zone->zone, build->options->no_quorum_ms);
    if (record == NULL)
        return false;
    const bool is_indexed = index_record(build, record);
    cow_item_unref(&record->item);
    return is_indexed;
}

/* The previous index keeps the record alive. */
static bool remove_consumer(struct consumers *consumers, struct slice name)
{
    const struct consumer_record *record =
        container_of(cow_map_get(&consumers->records, name), struct consumer_record, item);
    const struct resource *resource = record->resource;
    bool is_found;

    consumers->tier_count -= record->consumer.own_tier != 0;
    consumers->quota_count -= resource->consumer->quota != NULL;
    for (size_t i = 0; i < record->credential_count; i++)
        if (!change_entry(consumers, &record->credentials[i], false))
            return false;
    if (resource->consumer->basic != NULL) {
        consumers->decoy_seed -= user_order(resource);
        if (!cow_set_remove(&consumers->users, user_order(resource), KIND_CONSUMER, name,
                            &is_found))
            return false;
    }
    return set_warning(consumers, WARNING_OF_QUOTA, name, NULL) &&
           cow_map_remove(&consumers->fail_closed, name) &&
           cow_map_remove(&consumers->records, name);
}

static bool on_changed(void *context, const struct resource *before,
                       const struct resource *after)
{
    const struct build *build = context;

    return (before == NULL || remove_consumer(build->consumers, before->name)) &&
           (after == NULL || add_consumer(build, after));
}

static bool follow_quorum(void *context, struct cow_item *item)
{
    const struct build *build = context;
    const struct consumer_record *record = container_of(item, struct consumer_record, item);
    const struct consumer_spec *spec = record->resource->consumer;
    const bool is_disabled =
        spec->disabled || build->options->no_quorum_ms >= spec->fail_closed_after_ms;

    narrow_validity(build, spec->fail_closed_after_ms);
    return is_disabled == record->consumer.is_disabled ||
           on_changed(context, record->resource, record->resource);
}

static bool derive(struct build *build, const struct consumers *previous)
{
    struct consumers *consumers = build->consumers;

    *consumers = *previous;
    cow_map_share(&previous->records, &consumers->records);
    cow_map_share(&previous->fail_closed, &consumers->fail_closed);
    for (unsigned kind = 0; kind < CREDENTIAL_KIND_COUNT; kind++)
        cow_map_share(&previous->credentials[kind], &consumers->credentials[kind]);
    cow_map_share(&previous->zones, &consumers->zones);
    cow_map_share(&previous->warnings, &consumers->warnings);
    cow_set_share(&previous->users, &consumers->users);
    if (consumers_are_valid_for(previous, build->options->no_quorum_ms))
        return true;
    consumers->valid_from_ms = 0;
    consumers->valid_until_ms = UINT64_MAX;
    return cow_map_each(&previous->fail_closed, follow_quorum, build);
}

struct consumers *consumers_new(const struct consumers *previous,
                                const struct catalog *previous_catalog,
                                const struct catalog *catalog,
                                const struct consumers_options *options)
{
    struct build build = {calloc(1, sizeof(struct consumers)), options};

    if (build.consumers == NULL)
        return NULL;
    build.consumers->valid_until_ms = UINT64_MAX;
    build.consumers->zones_version = previous == NULL || options->rereads_zones
                                         ? atomic_load(&latest_zones_version)
                                         : previous->zones_version;
    if (previous != NULL && !cow_map_each(&previous->zones, is_zone_current, &build))
        previous = NULL;
    if ((previous == NULL || derive(&build, previous)) &&
        catalog_diff(previous == NULL ? NULL : previous_catalog, catalog, KIND_CONSUMER,
                     on_changed, &build))
        return build.consumers;
    consumers_free(build.consumers);
    return NULL;
}

void consumers_free(struct consumers *consumers)
{
    if (consumers == NULL)
        return;
    for (unsigned kind = 0; kind < CREDENTIAL_KIND_COUNT; kind++)
        cow_map_deinit(&consumers->credentials[kind]);
    cow_map_deinit(&consumers->fail_closed);
    cow_map_deinit(&consumers->records);
    cow_map_deinit(&consumers->zones);
    cow_map_deinit(&consumers->warnings);
    cow_set_deinit(&consumers->users);
    free(consumers);
}

/* --- queries -------------------------------------------------------------- */

bool consumers_are_valid_for(const struct consumers *consumers, uint64_t no_quorum_ms)
{
    return consumers->valid_from_ms <= no_quorum_ms &&
           (no_quorum_ms < consumers->valid_until_ms || consumers->fail_closed.count == 0);
}

bool consumers_have_quotas(const struct consumers *consumers)
{
    return consumers->quota_count > 0;
}

bool consumers_have_tiers(const struct consumers *consumers)
{
    return consumers->tier_count > 0;
}

const struct credential *consumers_find(const struct consumers *consumers,
                                        enum credential_kind kind, struct slice text,
                                        uint64_t wall_ms)
{
    const struct entry *entry = entry_of(consumers, kind, text);

    for (size_t i = 0; entry != NULL && i < entry->count; i++) {
        const struct credential *credential = &entry->credentials[i];
        if (credential->from_ms <= wall_ms && wall_ms < credential->until_ms)
            return credential;
    }
    return NULL;
}

/* The users form a hash ring. Their gaps are uneven, so the name selects one of the next
 * few, which makes all users about equally likely. */
struct slice consumers_decoy_hash(const struct consumers *consumers, struct slice user)
{
    const size_t count = cow_set_count(&consumers->users);
    const uint64_t place = hash_stable_seeded(user, consumers->decoy_seed);
    const struct resource *decoy = NULL;

    if (count == 0)
        return SLICE("");
    struct cow_set_cursor cursor = cow_set_seek(&consumers->users, place);
    const uint64_t skipped = hash_stable_seeded(user, place) %
                             (count < DECOY_CANDIDATES ? count : DECOY_CANDIDATES);
    for (uint64_t i = 0; i <= skipped; i++) {
        if ((decoy = cow_set_next(&cursor)) != NULL)
            continue;
        cursor = cow_set_first(&consumers->users);
        decoy = cow_set_next(&cursor);
    }
    return consumer_record_password_hash(decoy);
}
