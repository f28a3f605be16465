/* Keys depend only on the Consumer's name, so no other edit resets its usage. */
#include "node/policy/limits/calendar_quota.h"

#include "base/hash.h"

const struct calendar_quota *calendar_quota_in_zone(struct arena *arena,
                                                    const struct resource *consumer,
                                                    const struct time_zone *zone)
{
    const struct consumer_quota *spec = consumer->consumer->quota;
    struct calendar_quota *quota = arena_zalloc(arena, sizeof *quota);

    if (quota == NULL)
        return NULL;
    quota->name = arena_printf(arena, "Consumer/%.*s", SLICE_ARG(consumer->name));
    if (quota->name.data == NULL)
        return NULL;
    quota->limit = (uint64_t)spec->limit;
    quota->period = (enum quota_period)spec->per;
    for (unsigned i = 0; i < CALENDAR_PERIODS; i++)
        quota->keys[i] = hash_stable_seeded(quota->name, i + 1);
    quota->zone = zone;
    return quota;
}

const struct calendar_quota *calendar_quota_compile(struct arena *arena,
                                                    struct table *zones,
                                                    const struct resource *consumer,
                                                    struct error *warning)
{
    const struct slice name = consumer->consumer->quota->time_zone;
    const struct time_zone *zone = table_get(zones, name);

    if (zone == NULL && time_zone_load(arena, name, &zone, warning) == GW_OK &&
        zone != NULL && !table_put(zones, name, (void *)(uintptr_t)zone))
        return NULL;
    return calendar_quota_in_zone(arena, consumer, zone);
}

struct usage_rule calendar_quota_rule(const struct calendar_quota *quota,
                                      enum quota_period period, uint64_t wall_ms)
{
    const bool is_day = period == QUOTA_PER_DAY;

    return (struct usage_rule){
        .rate = {.interval_ns = is_day ? time_zone_day_end_ms(quota->zone, wall_ms)
                                       : time_zone_month_end_ms(quota->zone, wall_ms),
                 .burst = is_day ? PERIOD_DAY_HOURS : PERIOD_MONTH_HOURS},
        .quota = period == quota->period ? quota->limit : UINT64_MAX,
        .scope = USAGE_CLUSTER,
        .is_durable = true};
}
