/* A Consumer with only credentials takes one allocation. */
#include "node/policy/consumer_record.h"

#include "base/buffer.h"
#include "base/list.h"
#include "base/time.h"
#include "node/policy/limits/calendar_quota.h"
#include "node/policy/policy.h"

#include <stdlib.h>

#define BLOCK_BYTES 256u

static uint64_t time_of(struct slice text, uint64_t otherwise)
{
    uint64_t wall_ms;

    return text.size > 0 && time_parse(text, &wall_ms) ? wall_ms : otherwise;
}

/* "CN=ann,O=Shop", "spiffe://shop/ann" or "ann.example". */
static enum credential_kind kind_of_name(struct slice text)
{
    size_t equals = slice_find_byte(text, '='), slashes = slice_find(text, SLICE("://"));

    return equals < slashes      ? CREDENTIAL_CERT_SUBJECT
           : slashes != SIZE_MAX ? CREDENTIAL_CERT_URI
                                 : CREDENTIAL_CERT_DNS;
}

struct slice consumer_record_password_hash(const struct resource *resource)
{
    const struct consumer_basic *basic = resource->consumer->basic;

    return basic->bcrypt.size > 0 ? basic->bcrypt : basic->scrypt;
}

static struct credential *add(struct consumer_record *record, enum credential_kind kind,
                              struct slice text)
{
    struct credential *credential = &record->credentials[record->credential_count++];

    *credential = (struct credential){.text = text,
                                      .kind = (uint8_t)kind,
                                      .consumer = &record->consumer,
                                      .until_ms = UINT64_MAX};
    return credential;
}

static void add_credentials(struct consumer_record *record, char *hashes)
{
    const struct consumer_spec *spec = record->resource->consumer;

    for (size_t i = 0; i < spec->api_keys.count; i++) {
        const struct consumer_api_key *key = &spec->api_keys.items[i];
        char *hash = hashes + i * CONSUMERS_SHA256;
        if (!slice_from_hex(key->sha256, hash, CONSUMERS_SHA256))
            continue;
        struct credential *credential =
            add(record, CREDENTIAL_API_KEY, slice_of(hash, CONSUMERS_SHA256));
        credential->from_ms = time_of(key->not_before, 0);
        credential->until_ms = time_of(key->expires, UINT64_MAX);
    }
    for (size_t i = 0; i < spec->certificates.count; i++)
        add(record, kind_of_name(spec->certificates.items[i]), spec->certificates.items[i]);
    if (spec->basic != NULL)
        add(record, CREDENTIAL_USER, spec->basic->user)->password_hash =
            consumer_record_password_hash(record->resource);
    for (size_t i = 0; i < spec->jwt_subjects.count; i++)
        add(record, CREDENTIAL_SUBJECT, spec->jwt_subjects.items[i]);
}

static bool add_groups(struct consumer_record *record)
{
    const struct consumer_spec *spec = record->resource->consumer;
    struct consumer *consumer = &record->consumer;
    struct buffer list;

    consumer->groups = spec->groups.items;
    consumer->group_count = (uint32_t)spec->groups.count;
    consumer->group_list = spec->groups.count == 1 ? spec->groups.items[0] : SLICE("");
    if (spec->groups.count <= 1)
        return true;
    buffer_init(&list, 0);
    for (size_t i = 0; i < spec->groups.count; i++)
        buffer_printf(&list, "%s%.*s", i > 0 ? "," : "", SLICE_ARG(spec->groups.items[i]));
    consumer->group_list = arena_copy(&record->arena, buffer_slice(&list));
    const bool is_complete = !list.failed && consumer->group_list.data != NULL;
    buffer_deinit(&list);
    return is_complete;
}

static bool add_limits(struct consumer_record *record, const struct time_zone *zone)
{
    const struct consumer_spec *spec = record->resource->consumer;
    const struct consumer_limit *limit = spec->rate_limit;
    const bool has_rate = limit != NULL && limit->rate.count > 0;

    if (!has_rate && spec->quota == NULL)
        return true;
    struct consumer_rate *rate = arena_zalloc(&record->arena, sizeof *rate);
    if (rate == NULL)
        return false;
    record->consumer.rate = rate;
    if (has_rate)
        *rate = (struct consumer_rate){.rule = rate_rule_of(&limit->rate, limit->burst),
                                       .count = limit->rate.count,
                                       .per_ms = limit->rate.per_ms};
    if (spec->quota == NULL)
        return true;
    rate->quota = calendar_quota_in_zone(&record->arena, record->resource, zone);
    return rate->quota != NULL;
}

static void record_free(struct cow_item *item)
{
    struct consumer_record *record = container_of(item, struct consumer_record, item);

    resource_unref(record->resource);
    arena_deinit(&record->arena);
    free(record);
}

struct consumer_record *consumer_record_new(const struct resource *resource,
                                            const struct time_zone *zone,
                                            uint64_t no_quorum_ms)
{
    const struct consumer_spec *spec = resource->consumer;
    const size_t count = spec->api_keys.count + spec->jwt_subjects.count +
                         spec->certificates.count + (spec->basic != NULL);
    struct consumer_record *record =
        calloc(1, sizeof *record + count * sizeof(struct credential) +
                      spec->api_keys.count * CONSUMERS_SHA256);

    if (record == NULL)
        return NULL;
    cow_item_init(&record->item, resource->name, record_free);
    arena_init(&record->arena, BLOCK_BYTES, 0);
    record->resource = resource_ref(resource);
    record->consumer.name = resource->name;
    record->consumer.is_disabled =
        spec->disabled || no_quorum_ms >= spec->fail_closed_after_ms;
    if (spec->importance >= 0)
        record->consumer.own_tier = (uint8_t)(1 + policy_tier(spec->importance));
    add_credentials(record, (char *)&record->credentials[count]);
    if (add_groups(record) && add_limits(record, zone))
        return record;
    cow_item_unref(&record->item);
    return NULL;
}
