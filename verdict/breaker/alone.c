/* The states of verdict/breaker/breaker.c with nobody to agree with: a probe needs no
 * lease, since only this node sends one, and a failure no confirmation. */
#include "verdict/breaker/alone.h"

static uint64_t stretched(const struct alone *alone, uint64_t ms)
{
    return alone->is_doubled ? 2 * ms : ms;
}

static void open_again(struct alone *alone, const struct breaker_rules *rules,
                       struct rng *rng, uint64_t now_ms)
{
    uint64_t open_ms = (uint64_t)rules->open_base_ms << alone->level;

    if (open_ms > rules->open_max_ms)
        open_ms = rules->open_max_ms;
    open_ms = stretched(alone, open_ms);
    uint64_t spread_ms = open_ms * rules->jitter / GW_SHARE_ALL;
    alone->state = ALONE_OPEN;
    alone->successes = 0;
    alone->next_ms = now_ms + rng_between(rng, open_ms - spread_ms, open_ms + spread_ms);
}

static void raise_level(struct alone *alone, const struct breaker_rules *rules)
{
    if (alone->level < rules_level_max(rules))
        alone->level++;
}

static void begin_step(struct alone *alone, uint32_t step, uint64_t now_ms)
{
    alone->state = ALONE_RECOVERING;
    alone->step = step;
    alone->since_ms = now_ms;
    alone->requests = alone->good = 0;
}

void alone_begin(struct alone *alone, const struct breaker_rules *rules,
                 const struct breaker *verdict, uint64_t log_ms, struct rng *rng,
                 uint64_t now_ms)
{
    *alone = (struct alone){.is_doubled = rules->is_shared, .since_ms = now_ms};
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
        alone->state =
            verdict->state == BREAKER_FORCED_OPEN ? ALONE_FORCED_OPEN : ALONE_FORCED_CLOSED;
        alone->next_ms =
            now_ms + (verdict->next_ms > log_ms ? verdict->next_ms - log_ms : 0);
    }
}

uint32_t alone_share(const struct alone *alone, const struct breaker_rules *rules)
{
    switch (alone->state) {
    case ALONE_OPEN:
    case ALONE_FORCED_OPEN:
        return 0;
    case ALONE_RECOVERING:
        return alone->step < rules->step_count ? rules->steps[alone->step] : GW_SHARE_ALL;
    case ALONE_CLOSED:
    case ALONE_FORCED_CLOSED:
        break;
    }
    return GW_SHARE_ALL;
}

bool alone_wants_probe(const struct alone *alone, uint64_t now_ms)
{
    return alone->state == ALONE_OPEN && now_ms >= alone->next_ms;
}

void alone_probed(struct alone *alone, const struct breaker_rules *rules, bool is_good,
                  struct rng *rng, uint64_t now_ms)
{
    if (alone->state != ALONE_OPEN)
        return;
    if (!is_good) {
        raise_level(alone, rules);
        open_again(alone, rules, rng, now_ms);
    } else if (++alone->successes >= rules->probes) {
        begin_step(alone, 0, now_ms);
    }
}

void alone_recover(struct alone *alone, bool was_down, uint64_t now_ms)
{
    if (was_down)
        alone->level = 0;
    begin_step(alone, 0, now_ms);
}

void alone_count(struct alone *alone, uint32_t good, uint32_t bad)
{
    alone->requests += good + bad;
    alone->good += good;
}

/* Enough time and requests, or more time and one success; without requests the
 * step holds, except with series. */
static bool is_step_over(const struct alone *alone, const struct breaker_rules *rules,
                         uint64_t now_ms)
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

void alone_turn(struct alone *alone, const struct breaker_rules *rules, bool is_bad,
                struct rng *rng, uint64_t now_ms)
{
    switch (alone->state) {
    case ALONE_CLOSED:
        if (is_bad) {
            open_again(alone, rules, rng, now_ms);
        } else if (now_ms - alone->since_ms >= rules->decay_ms) {
            if (alone->good > 0 && alone->level > 0)
                alone->level--;
            alone->since_ms = now_ms;
            alone->requests = alone->good = 0;
        }
        return;
    case ALONE_RECOVERING:
        if (is_bad) {
            raise_level(alone, rules);
            open_again(alone, rules, rng, now_ms);
        } else if (is_step_over(alone, rules, now_ms)) {
            /* Without requests there is no load to protect the upstream from. */
            begin_step(alone, alone->requests > 0 ? alone->step + 1 : rules->step_count,
                       now_ms);
            if (alone->step >= rules->step_count)
                alone->state = ALONE_CLOSED;
        }
        return;
    case ALONE_FORCED_OPEN: /* a probe comes before traffic */
        if (now_ms >= alone->next_ms)
            alone->state = ALONE_OPEN;
        return;
    case ALONE_FORCED_CLOSED:
        if (now_ms >= alone->next_ms)
            *alone = (struct alone){.is_doubled = alone->is_doubled, .since_ms = now_ms};
        return;
    case ALONE_OPEN:
        return;
    }
}
