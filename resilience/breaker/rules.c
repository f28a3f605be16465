/* One list of fields drives packing, unpacking and comparison. Its order is part of the
 * stored format, so add new fields at the end.
 *
 * The numbers after the first BASIC_NUMBERS are packed only if one of them is not 0, so the
 * rules of an older format keep their bytes. */
#include "resilience/breaker/rules.h"

#include "base/hash.h"
#include "model/schema/schema.h"

#define FIELD(name) offsetof(struct breaker_rules, name)
static const size_t numbers[] = {
    FIELD(window_ms),    FIELD(min_requests),     FIELD(consecutive),
    FIELD(ratio),        FIELD(open_base_ms),     FIELD(open_max_ms),
    FIELD(jitter),       FIELD(decay_ms),         FIELD(probes),
    FIELD(step_ms),      FIELD(probe_timeout_ms), FIELD(step_requests),
    FIELD(step_extend),  FIELD(endpoints),        FIELD(ejected_max),
    FIELD(evidence_ms),  FIELD(confirm_ms),       FIELD(local_eject_ms),
    FIELD(client_share), FIELD(has_series),       FIELD(probes_down),
    FIELD(is_open_set),
};
#undef FIELD
#define NUMBERS       (sizeof numbers / sizeof numbers[0])
#define OPEN_MAX_MS   300000 /* unless breaker.open.max is set */
#define BASIC_NUMBERS 19

/* Field numbers in model/kinds/kind_service_health.c. */
#define BREAKER_FIELD_MIN_REQUESTS 4
#define BREAKER_FIELD_RATIO        5
#define BREAKER_FIELD_CONSECUTIVE  6
#define BREAKER_FIELD_FAILURES     7
#define OUTLIER_FIELD_MAX_EJECTED  2
#define BREAKER_FIELD_PROBES       9
#define OPEN_FIELD_BASE            1
#define OPEN_FIELD_MAX             2
#define HEALTH_FIELD_RISE          10

static uint32_t number_of(const struct breaker_rules *rules, size_t i)
{
    return *(const uint32_t *)(const void *)((const char *)rules + numbers[i]);
}

static uint32_t fit(uint64_t value)
{
    return value < UINT32_MAX ? (uint32_t)value : UINT32_MAX;
}

/* The default maximum must not cut short a base that the user has set. */
static uint32_t longest_open_ms(const struct breaker_open *open)
{
    const uint64_t doubled_ms = 16 * open->base_ms;
    const uint64_t max_ms = doubled_ms < OPEN_MAX_MS ? doubled_ms : OPEN_MAX_MS;

    return fit(field_is_set(open, OPEN_FIELD_MAX) || max_ms < open->max_ms ? open->max_ms
                                                                           : max_ms);
}

/* One accepted connection or passed check is proof enough, unless the user wants more. */
static uint32_t probes_when_down(const struct service_spec *service)
{
    if (field_is_set(&service->breaker, BREAKER_FIELD_PROBES))
        return fit((uint64_t)service->breaker.probes);
    return field_is_set(&service->health, HEALTH_FIELD_RISE)
               ? fit((uint64_t)service->health.rise)
               : 1;
}

/* By default all endpoints but one may be ejected, so that traffic can leave a region that
 * has most of them. */
static uint32_t ejected_max_of(const struct service_outlier *outlier)
{
    if (!outlier->enabled)
        return 0;
    if (field_is_set(outlier, OUTLIER_FIELD_MAX_EJECTED))
        return outlier->max_ejected;
    return GW_SHARE_ALL - 1;
}

void rules_of_service(struct breaker_rules *ret_rules, const struct service_spec *service,
                      const struct cluster_verdicts *verdicts, size_t endpoints,
                      uint64_t revision)
{
    const struct service_breaker *breaker = &service->breaker;
    const struct breaker_ramp *ramp = &breaker->ramp;

    *ret_rules = (struct breaker_rules){
        .revision = revision,
        .is_enabled = breaker->enabled,
        .is_shared = breaker->scope == BREAKER_CLUSTER,
        .window_ms = fit(breaker->window_ms),
        .min_requests = fit((uint64_t)breaker->min_requests),
        .consecutive = fit((uint64_t)breaker->consecutive),
        .ratio = breaker->failure_ratio,
        .open_base_ms = fit(breaker->open.base_ms),
        .open_max_ms = longest_open_ms(&breaker->open),
        .jitter = breaker->open.jitter,
        .decay_ms = fit(breaker->open.decay_ms),
        .probes = fit((uint64_t)breaker->probes),
        .probe_timeout_ms = fit(service->health.timeout_ms),
        .step_ms = fit(ramp->step_time_ms),
        .step_requests = fit((uint64_t)ramp->min_requests),
        .step_extend = fit((uint64_t)ramp->extend),
        .endpoints = fit(endpoints),
        .ejected_max = ejected_max_of(&service->outlier),
        .evidence_ms = fit(verdicts->evidence_ms),
        .confirm_ms = fit(verdicts->confirm_ms),
        .local_eject_ms = fit(verdicts->local_eject_ms),
        .client_share = verdicts->client_share,
        .trip = {.has_default_ratio = !field_is_set(breaker, BREAKER_FIELD_RATIO) &&
                                      !field_is_set(breaker, BREAKER_FIELD_MIN_REQUESTS),
                 .has_default_run = !field_is_set(breaker, BREAKER_FIELD_CONSECUTIVE) &&
                                    !field_is_set(breaker, BREAKER_FIELD_FAILURES)},
        .has_series = 1,
        .probes_down = probes_when_down(service),
        .is_open_set = field_is_set(&breaker->open, OPEN_FIELD_BASE)};
    for (size_t i = 0; i < ramp->steps.count; i++) {
        if (ret_rules->step_count == RULES_STEPS_MAX)
            ret_rules->step_count--;
        ret_rules->steps[ret_rules->step_count++] = ramp->steps.items[i];
    }
}

void rules_limit_to_format(struct breaker_rules *rules, uint64_t format)
{
    for (size_t i = BASIC_NUMBERS; i < NUMBERS && format < RULES_SERIES_FORMAT; i++)
        *(uint32_t *)(void *)((char *)rules + numbers[i]) = 0;
}

bool rules_are_extended(const struct breaker_rules *rules)
{
    for (size_t i = BASIC_NUMBERS; i < NUMBERS; i++)
        if (number_of(rules, i) != 0)
            return true;
    return false;
}

bool rules_equal(const struct breaker_rules *a, const struct breaker_rules *b)
{
    for (size_t i = 0; i < NUMBERS; i++)
        if (number_of(a, i) != number_of(b, i))
            return false;
    return a->is_enabled == b->is_enabled && a->is_shared == b->is_shared &&
           a->step_count == b->step_count &&
           memcmp(a->steps, b->steps, a->step_count * sizeof a->steps[0]) == 0;
}

uint32_t rules_level_max(const struct breaker_rules *rules)
{
    uint32_t level = 0;

    while (level < 31 && (uint64_t)rules->open_base_ms << level < rules->open_max_ms)
        level++;
    return level;
}

uint64_t rules_open_ms(const struct breaker_rules *rules, uint32_t level, struct slice key,
                       uint64_t index)
{
    uint64_t open_ms = (uint64_t)rules->open_base_ms << (level < 31 ? level : 31);

    if (open_ms > rules->open_max_ms)
        open_ms = rules->open_max_ms;
    uint64_t spread = open_ms * rules->jitter / GW_SHARE_ALL;
    return open_ms - spread + hash_stable_seeded(key, index) % (2 * spread + 1);
}

void rules_pack(struct buffer *out, const struct breaker_rules *rules)
{
    const size_t count = rules_are_extended(rules) ? NUMBERS : BASIC_NUMBERS;

    pack_array(out, 3 + count + 1);
    pack_u64(out, rules->revision);
    pack_bool(out, rules->is_enabled);
    pack_bool(out, rules->is_shared);
    for (size_t i = 0; i < count; i++)
        pack_u64(out, number_of(rules, i));
    pack_array(out, rules->step_count);
    for (uint32_t i = 0; i < rules->step_count; i++)
        pack_u64(out, rules->steps[i]);
}

bool rules_unpack(struct unpack_reader *in, struct breaker_rules *ret_rules)
{
    struct breaker_rules rules = {0};
    size_t count = 0;

    if (!unpack_read_array(in, &count) ||
        (count != 3 + NUMBERS + 1 && count != 3 + BASIC_NUMBERS + 1) ||
        !unpack_read_u64(in, &rules.revision) || !unpack_read_bool(in, &rules.is_enabled) ||
        !unpack_read_bool(in, &rules.is_shared))
        return false;
    for (size_t i = 0; i < count - 3 - 1; i++)
        if (!unpack_read_u32(in, (uint32_t *)(void *)((char *)&rules + numbers[i])))
            return false;
    if (rules_are_extended(&rules) != (count > 3 + BASIC_NUMBERS + 1))
        return false;
    if (!unpack_read_array(in, &count) || count > RULES_STEPS_MAX)
        return false;
    rules.step_count = (uint32_t)count;
    for (size_t i = 0; i < count; i++)
        if (!unpack_read_u32(in, &rules.steps[i]) || rules.steps[i] > GW_SHARE_ALL)
            return false;
    if (rules.jitter > GW_SHARE_ALL)
        return false;
    *ret_rules = rules;
    return true;
}
