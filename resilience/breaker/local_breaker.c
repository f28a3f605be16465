/* The states of resilience/breaker/breaker.c without consensus. Only this node probes, so a
 * probe needs no lease and a failure needs no confirmation. */
#include "resilience/breaker/local_breaker.h"

static uint64_t stretched(const struct local_breaker *alone, uint64_t ms)
{
    return alone->is_doubled ? 2 * ms : ms;
}

static void open_again(struct local_breaker *alone, const struct breaker_rules *rules,
                       struct rng *rng, uint64_t now_ms)
{
    uint64_t open_ms = (uint64_t)rules->open_base_ms << alone->level;

    if (open_ms > rules->open_max_ms)
        open_ms = rules->open_max_ms;
    open_ms = stretched(alone, open_ms);
    uint64_t spread_ms = open_ms * rules->jitter / GW_SHARE_ALL;
    alone->state = LOCAL_BREAKER_OPEN;
    alone->successes = 0;
    alone->next_ms = now_ms + rng_between(rng, open_ms - spread_ms, open_ms + spread_ms);
}

static void raise_level(struct local_breaker *alone, const struct breaker_rules *rules)
{
    if (alone->level < rules_level_max(rules))
        alone->level++;
}

static void begin_step(struct local_breaker *alone, uint32_t step, uint64_t now_ms)
{
    alone->state = LOCAL_BREAKER_RECOVERING;
    alone->step = step;
    alone->since_ms = now_ms;
    alone->requests = alone->good = 0;
}

void local_breaker_begin(struct local_breaker *alone, const struct breaker_rules *rules,
                         const struct breaker *verdict, uint64_t log_ms, struct rng *rng,
                         uint64_t now_ms)
{
    *alone = (struct local_breaker){.is_doubled = rules->is_shared, .since_ms = now_ms};
    if (verdict == NULL)
        return;
    uint32_t level_max = rules_level_max(rules);
    alone->level = verdict->level < level_max ? verdict->level : level_max;
    switch (verdict->state) {
    case BREAKER_CLOSED:
        return;
    case BREAKER_OPEN:
    case BREAKER_HALF_OPEN:
        open_again(alone, rules, rng, now_ms);
        return;
    case BREAKER_RECOVERING:
        begin_step(alone, verdict->step, now_ms);
        return;
    case BREAKER_FORCED_OPEN:
    case BREAKER_FORCED_CLOSED:
        alone->state = verdict->state == BREAKER_FORCED_OPEN ? LOCAL_BREAKER_FORCED_OPEN
                                                             : LOCAL_BREAKER_FORCED_CLOSED;
        alone->next_ms =
            now_ms + (verdict->next_ms > log_ms ? verdict->next_ms - log_ms : 0);
    }
}

uint32_t local_breaker_share(const struct local_breaker *alone,
                             const struct breaker_rules *rules)
{
    switch (alone->state) {
    case LOCAL_BREAKER_OPEN:
    case LOCAL_BREAKER_FORCED_OPEN:
        return 0;
    case LOCAL_BREAKER_RECOVERING:
        return alone->step < rules->step_count ? rules->steps[alone->step] : GW_SHARE_ALL;
    case LOCAL_BREAKER_CLOSED:
    case LOCAL_BREAKER_FORCED_CLOSED:
        break;
    }
    return GW_SHARE_ALL;
}

bool local_breaker_wants_probe(const struct local_breaker *alone, uint64_t now_ms)
{
    return alone->state == LOCAL_BREAKER_OPEN && now_ms >= alone->next_ms;
}

void local_breaker_probed(struct local_breaker *alone, const struct breaker_rules *rules,
                          bool is_good, struct rng *rng, uint64_t now_ms)
{
    if (alone->state != LOCAL_BREAKER_OPEN)
        return;
    if (!is_good) {
        raise_level(alone, rules);
        open_again(alone, rules, rng, now_ms);
    } else if (++alone->successes >= rules->probes) {
        begin_step(alone, 0, now_ms);
    }
}

void local_breaker_recover(struct local_breaker *alone, bool was_down, uint64_t now_ms)
{
    if (was_down)
        alone->level = 0;
    begin_step(alone, 0, now_ms);
}

void local_breaker_count(struct local_breaker *alone, uint32_t good, uint32_t bad)
{
    alone->requests += good + bad;
    alone->good += good;
}

/* A step ends after enough time and requests, or after a longer time and one success.
 * Without requests it ends only if rules->has_series is set. */
static bool is_step_over(const struct local_breaker *alone,
                         const struct breaker_rules *rules, uint64_t now_ms)
{
    uint64_t age_ms = now_ms - alone->since_ms;

    if (rules->has_series && age_ms >= breaker_step_max_ms(rules))
        return true;
    if (age_ms >= stretched(alone, rules->step_ms) &&
        alone->requests >= rules->step_requests)
        return true;
    return age_ms >= stretched(alone, (uint64_t)rules->step_ms * rules->step_extend) &&
           alone->good > 0;
}

void local_breaker_turn(struct local_breaker *alone, const struct breaker_rules *rules,
                        bool is_bad, struct rng *rng, uint64_t now_ms)
{
    switch (alone->state) {
    case LOCAL_BREAKER_CLOSED:
        if (is_bad) {
            open_again(alone, rules, rng, now_ms);
        } else if (now_ms - alone->since_ms >= rules->decay_ms) {
            if (alone->good > 0 && alone->level > 0)
                alone->level--;
            alone->since_ms = now_ms;
            alone->requests = alone->good = 0;
        }
        return;
    case LOCAL_BREAKER_RECOVERING:
        if (is_bad) {
            raise_level(alone, rules);
            open_again(alone, rules, rng, now_ms);
        } else if (is_step_over(alone, rules, now_ms)) {
            /* Without requests there is no load to protect the upstream from. */
            begin_step(alone, alone->requests > 0 ? alone->step + 1 : rules->step_count,
                       now_ms);
            if (alone->step >= rules->step_count)
                alone->state = LOCAL_BREAKER_CLOSED;
        }
        return;
    case LOCAL_BREAKER_FORCED_OPEN: /* a probe comes before traffic */
        if (now_ms >= alone->next_ms)
            alone->state = LOCAL_BREAKER_OPEN;
        return;
    case LOCAL_BREAKER_FORCED_CLOSED:
        if (now_ms >= alone->next_ms)
            *alone =
                (struct local_breaker){.is_doubled = alone->is_doubled, .since_ms = now_ms};
        return;
    case LOCAL_BREAKER_OPEN:
        return;
    }
}
