/* An open-addressing hash table, at most half full. Only the configuration inserts entries,
 * so the hash needs no secret.
 *
 * API keys are looked up by their SHA-256. Lookup time can reveal something about that
 * hash, but not about a key that has it. Entries are compared in constant time anyway. */
#include "node/policy/consumers.h"

#include "base/hash.h"
#include "base/time.h"
#include "node/policy/limits/calendar_quota.h"
#include "node/policy/policy.h"

#include <openssl/crypto.h>
#include <stdio.h>

struct building {
    struct arena *arena;
    struct consumers *consumers;
    void (*warn)(void *context, const char *text);
    void *context;
    struct table zones; /* see calendar_quota_compile */
};

static uint32_t first_slot(const struct consumers *consumers, enum credential_kind kind,
                           struct slice text)
{
    return (uint32_t)hash_stable_seeded(text, kind) & (consumers->capacity - 1);
}

static bool is_same(const struct credential *credential, enum credential_kind kind,
                    struct slice text)
{
    return credential->kind == (uint8_t)kind && credential->text.size == text.size &&
           CRYPTO_memcmp(credential->text.data, text.data, text.size) == 0;
}

static void put(struct building *building, const struct credential *credential)
{
    struct consumers *consumers = building->consumers;
    uint32_t at = first_slot(consumers, credential->kind, credential->text);
    bool is_ambiguous = false;

    for (; consumers->slots[at].text.data != NULL;
         at = (at + 1) & (consumers->capacity - 1)) {
        struct credential *other = &consumers->slots[at];
        if (other->consumer == credential->consumer ||
            !is_same(other, credential->kind, credential->text))
            continue;
        char text[200];
        snprintf(text, sizeof text,
                 "Consumers %.*s and %.*s have a credential in common, so it is rejected",
                 SLICE_ARG(other->consumer->name), SLICE_ARG(credential->consumer->name));
        if (building->warn != NULL && !other->is_ambiguous)
            building->warn(building->context, text);
        other->is_ambiguous = is_ambiguous = true;
    }
    consumers->slots[at] = *credential;
    consumers->slots[at].is_ambiguous = is_ambiguous;
}

static uint64_t time_of(struct slice text, uint64_t otherwise)
{
    uint64_t wall_ms;

    return text.size > 0 && time_parse(text, &wall_ms) ? wall_ms : otherwise;
}

static bool add_keys(struct building *building, const struct consumer_spec *spec,
                     const struct consumer *consumer)
{
    for (size_t i = 0; i < spec->api_keys.count; i++) {
        const struct consumer_api_key *key = &spec->api_keys.items[i];
        char *hash = arena_alloc(building->arena, CONSUMERS_SHA256);
        if (hash == NULL)
            return false;
        if (!slice_from_hex(key->sha256, hash, CONSUMERS_SHA256))
            continue;
        const struct credential credential = {
            .text = slice_of(hash, CONSUMERS_SHA256),
            .kind = CREDENTIAL_API_KEY,
            .consumer = consumer,
            .from_ms = time_of(key->not_before, 0),
            .until_ms = time_of(key->expires, UINT64_MAX),
        };
        put(building, &credential);
    }
    return true;
}

static bool add_user(struct building *building, const struct consumer_spec *spec,
                     const struct consumer *consumer)
{
    if (spec->basic == NULL)
        return true;
    const struct credential credential = {
        .text = arena_copy(building->arena, spec->basic->user),
        .password_hash =
            arena_copy(building->arena, spec->basic->bcrypt.size > 0 ? spec->basic->bcrypt
                                                                     : spec->basic->scrypt),
        .kind = CREDENTIAL_USER,
        .consumer = consumer,
        .until_ms = UINT64_MAX};
    struct consumers *consumers = building->consumers;
    struct slice *listed = arena_grow(building->arena, (void **)&consumers->password_hashes,
                                      &consumers->password_count,
                                      &consumers->password_capacity, sizeof *listed);
    if (credential.text.data == NULL || credential.password_hash.data == NULL ||
        listed == NULL)
        return false;
    *listed = credential.password_hash;
    consumers->decoy_seed = hash_stable_seeded(*listed, consumers->decoy_seed);
    put(building, &credential);
    return true;
}

static bool add_names(struct building *building, enum credential_kind kind,
                      const struct slice *names, size_t count,
                      const struct consumer *consumer)
{
    for (size_t i = 0; i < count; i++) {
        const struct credential credential = {.text = arena_copy(building->arena, names[i]),
                                              .kind = (uint8_t)kind,
                                              .consumer = consumer,
                                              .until_ms = UINT64_MAX};
        if (credential.text.data == NULL)
            return false;
        put(building, &credential);
    }
    return true;
}

/* "CN=ann,O=Shop", "spiffe://shop/ann" or "ann.example". */
static enum credential_kind kind_of_name(struct slice text)
{
    size_t equals = slice_find_byte(text, '='), slashes = slice_find(text, SLICE("://"));

    return equals < slashes      ? CREDENTIAL_CERT_SUBJECT
           : slashes != SIZE_MAX ? CREDENTIAL_CERT_URI
                                 : CREDENTIAL_CERT_DNS;
}

static bool add_certificates(struct building *building, const struct consumer_spec *spec,
                             const struct consumer *consumer)
{
    for (size_t i = 0; i < spec->certificates.count; i++)
        if (!add_names(building, kind_of_name(spec->certificates.items[i]),
                       &spec->certificates.items[i], 1, consumer))
            return false;
    return true;
}

static bool copy_groups(struct arena *arena, const struct consumer_spec *spec,
                        struct consumer *consumer)
{
    struct slice *groups = arena_alloc(arena, (spec->groups.count + 1) * sizeof *groups);
    struct slice list = SLICE("");

    for (size_t i = 0; groups != NULL && i < spec->groups.count; i++) {
        groups[i] = arena_copy(arena, spec->groups.items[i]);
        list = i == 0 ? groups[i]
                      : arena_printf(arena, "%.*s,%.*s", SLICE_ARG(list),
                                     SLICE_ARG(groups[i]));
        if (list.data == NULL)
            return false;
    }
    consumer->groups = groups;
    consumer->group_count = (uint32_t)spec->groups.count;
    consumer->group_list = list;
    return groups != NULL;
}

static bool copy_limits(struct building *building, const struct resource *resource,
                        struct consumer *consumer)
{
    const struct consumer_limit *limit = resource->consumer->rate_limit;
    const bool has_rate = limit != NULL && limit->rate.count > 0;
    struct error warning = ERROR_NONE;

    if (!has_rate && resource->consumer->quota == NULL)
        return true;
    struct consumer_rate *rate = arena_zalloc(building->arena, sizeof *rate);
    if (rate == NULL)
        return false;
    consumer->rate = rate;
    if (has_rate)
        *rate = (struct consumer_rate){.rule = rate_rule_of(&limit->rate, limit->burst),
                                       .count = limit->rate.count,
                                       .per_ms = limit->rate.per_ms};
    if (resource->consumer->quota == NULL)
        return true;
    rate->quota =
        calendar_quota_compile(building->arena, &building->zones, resource, &warning);
    if (warning.code != GW_OK && building->warn != NULL) {
        error_wrap(&warning, "this node counts the quota of Consumer '%.*s' in UTC",
                   SLICE_ARG(resource->name));
        building->warn(building->context, warning.text);
    }
    return rate->quota != NULL;
}

static size_t credentials_of(const struct consumer_spec *spec)
{
    return spec->api_keys.count + spec->jwt_subjects.count + spec->certificates.count +
           (spec->basic != NULL);
}

static bool add_consumer(struct building *building, const struct resource *resource,
                         uint64_t alone_ms)
{
    const struct consumer_spec *spec = resource->consumer;
    struct consumer *consumer = arena_zalloc(building->arena, sizeof *consumer);

    if (consumer == NULL)
        return false;
    consumer->name = arena_copy(building->arena, resource->name);
    consumer->is_disabled = spec->disabled || alone_ms >= spec->fail_closed_after_ms;
    if (spec->importance >= 0)
        consumer->own_tier = (uint8_t)(1 + policy_tier(spec->importance));
    building->consumers->has_tiers |= consumer->own_tier != 0;
    return consumer->name.data != NULL && copy_groups(building->arena, spec, consumer) &&
           copy_limits(building, resource, consumer) &&
           add_keys(building, spec, consumer) &&
           add_certificates(building, spec, consumer) &&
           add_user(building, spec, consumer) &&
           add_names(building, CREDENTIAL_SUBJECT, spec->jwt_subjects.items,
                     spec->jwt_subjects.count, consumer);
}

struct consumers *consumers_build(struct arena *arena, const struct catalog *catalog,
                                  uint64_t alone_ms,
                                  void (*warn)(void *context, const char *text),
                                  void *context)
{
    struct consumers *consumers = arena_zalloc(arena, sizeof *consumers);
    struct building building = {
        .arena = arena, .consumers = consumers, .warn = warn, .context = context};
    const struct resource *resource;
    size_t count = 0;

    catalog_each(catalog, KIND_CONSUMER, resource)
    {
        count += credentials_of(resource->consumer);
    }
    if (consumers == NULL)
        return NULL;
    consumers->capacity = 2;
    while (consumers->capacity < 2 * count)
        consumers->capacity *= 2;
    consumers->slots = arena_zalloc(arena, consumers->capacity * sizeof *consumers->slots);
    if (consumers->slots == NULL)
        return NULL;
    bool is_built = true;
    table_init(&building.zones);
    catalog_each(catalog, KIND_CONSUMER, resource)
    {
        is_built = is_built && add_consumer(&building, resource, alone_ms);
    }
    table_deinit(&building.zones);
    return is_built ? consumers : NULL;
}

bool consumers_have_tiers(const struct consumers *consumers)
{
    return consumers->has_tiers;
}

const struct credential *consumers_find(const struct consumers *consumers,
                                        enum credential_kind kind, struct slice text,
                                        uint64_t wall_ms)
{
    uint32_t at = first_slot(consumers, kind, text);

    for (; consumers->slots[at].text.data != NULL;
         at = (at + 1) & (consumers->capacity - 1)) {
        const struct credential *credential = &consumers->slots[at];
        if (is_same(credential, kind, text) && credential->from_ms <= wall_ms &&
            wall_ms < credential->until_ms)
            return credential;
    }
    return NULL;
}

struct slice consumers_decoy_hash(const struct consumers *consumers, struct slice user)
{
    if (consumers->password_count == 0)
        return SLICE("");
    return consumers->password_hashes[hash_stable_seeded(user, consumers->decoy_seed) %
                                      consumers->password_count];
}
