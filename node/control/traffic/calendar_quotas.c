/* The "quotas" of /v1/limits: each Consumer's calendar quota and its usage.
 *
 * Every node knows the usage of the whole cluster, so this asks no other node. */
#include "node/control/traffic/calendar_quotas.h"

#include "base/time.h"
#include "node/policy/limits/calendar_quota.h"

#define QUOTAS_MAX 10000

static bool is_selected(const struct resource *consumer, const struct quota_filter *filter)
{
    const struct slice prefix = SLICE("Consumer/");
    const struct slice name = slice_starts_with(filter->policy, prefix)
                                  ? slice_from(filter->policy, prefix.size)
                                  : filter->policy;

    return consumer->consumer->quota != NULL &&
           (name.size == 0 || slice_equal(name, consumer->name)) &&
           (filter->key.size == 0 || slice_equal(filter->key, consumer->name));
}

size_t calendar_quotas_count(const struct catalog *catalog,
                             const struct quota_filter *filter)
{
    const struct resource *consumer;
    size_t count = 0;

    catalog_each(catalog, KIND_CONSUMER, consumer)
    {
        count += is_selected(consumer, filter);
    }
    return count;
}

static void emit_number(struct json_writer *writer, const char *key, uint64_t value)
{
    json_write_key(writer, key);
    json_write_u64(writer, value);
}

static void emit_quota(struct json_writer *writer, const struct resource *consumer,
                       const struct calendar_quota *quota, const struct usage_table *usage,
                       const struct error *warning)
{
    const struct usage_time time = {usage_clock_ns(), time_wall_ms()};
    const struct usage_rule rule = calendar_quota_rule(quota, quota->period, time.wall_ms);
    const uint64_t used =
        usage_table_get(usage, &rule, quota->keys[quota->period], time).due_ns;
    char text[TIME_TEXT_SIZE];

    json_write_object(writer);
    json_write_key(writer, "consumer");
    json_write_string(writer, consumer->name);
    json_write_key(writer, "per");
    json_write_cstring(writer, quota_periods[quota->period]);
    json_write_key(writer, "timeZone");
    json_write_string(writer, consumer->consumer->quota->time_zone);
    emit_number(writer, "limit", quota->limit);
    emit_number(writer, "used", used);
    emit_number(writer, "remaining", used < quota->limit ? quota->limit - used : 0);
    time_format(rule.rate.interval_ns, text);
    json_write_key(writer, "resetsAt");
    json_write_cstring(writer, text);
    json_write_key(writer, "warning");
    json_write_cstring(writer, warning->code == GW_OK ? NULL : warning->text);
    json_write_object_end(writer);
}

bool calendar_quotas_emit(struct json_writer *writer, const struct catalog *catalog,
                          const struct quota_filter *filter,
                          const struct usage_table *usage, struct arena *arena)
{
    const struct resource *consumer;
    struct table zones;
    size_t count = 0;
    bool is_complete = true;

    table_init(&zones);
    catalog_each(catalog, KIND_CONSUMER, consumer)
    {
        struct error warning = ERROR_NONE;
        if (!is_complete || !is_selected(consumer, filter))
            continue;
        const struct calendar_quota *quota =
            count++ == QUOTAS_MAX
                ? NULL
                : calendar_quota_compile(arena, &zones, consumer, &warning);
        is_complete = quota != NULL;
        if (is_complete)
            emit_quota(writer, consumer, quota, usage, &warning);
    }
    table_deinit(&zones);
    return is_complete;
}
