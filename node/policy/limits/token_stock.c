/* Workers claim slots and only the health thread frees them, so no slot is evicted. A key
 * has at most one request to its owner under way. */
#include "node/policy/limits/token_stock.h"

#include "base/injected_bug.h"

#include <stdlib.h>
#include <unistd.h>

#define WAYS     8u
#define KEY_BUSY 1u /* while a slot is reassigned */

#define POLL_NS    (10 * NS_IN_MS)  /* between requests to an owner after TOKEN_PENDING */
#define TOP_UP_NS  (20 * NS_IN_MS)  /* between requests for spare tokens */
#define IDLE_NS    (100 * NS_IN_MS) /* without a request: spare tokens are returned */
#define DEMAND_NS  (200 * NS_IN_MS) /* spare tokens cover about this much time */
#define BUSY_COUNT 4u /* requests in that time, for a key to keep spare tokens */
/* Requests are refused without asking again for at most this long. */
#define EXHAUSTED_NS   NS_IN_SECOND
#define UNAVAILABLE_NS (100 * NS_IN_MS)

struct token_slot {
    _Atomic uint64_t tokens, until_ns, used_ns;
    _Atomic uint64_t needed; /* round << 32 | tokens */
    /* Requests that arrived up to `refused_ns`, or come before `closed_ns`, are refused. */
    _Atomic uint64_t refused_ns, closed_ns, retry_ns, remaining;
    _Atomic uint64_t interval_ns, own_interval_ns, revision, usage_key;
    _Atomic uint32_t burst, own_burst, cost, scope;
    _Atomic uint32_t next;     /* of the arrivals */
    _Atomic bool is_exhausted; /* the last refusal came from the owner's bucket */

    /* Health thread only. */
    struct token_lease {
        uint64_t serial, tokens;
        uint64_t asked_ns, valid_ns, kept, asked_rule;
        uint64_t demand[2], demand_ns; /* tokens used in this span and the one before */
        bool is_asking, is_pending;
    } lease;
};

#define GET(field)        atomic_load(&(field))
#define SET(field, value) atomic_store(&(field), value)

bool token_stock_init(struct token_stock *stock, unsigned set_bits, int wakeup)
{
    const size_t count = (size_t)WAYS << set_bits;

    *stock = (struct token_stock){.keys = calloc(count, sizeof *stock->keys),
                                  .slots = calloc(count, sizeof *stock->slots),
                                  .active = calloc(count, sizeof *stock->active),
                                  .set_bits = set_bits,
                                  .wakeup = wakeup};
    return stock->keys != NULL && stock->slots != NULL && stock->active != NULL;
}

void token_stock_deinit(struct token_stock *stock)
{
    free(stock->keys);
    free(stock->slots);
    free(stock->active);
    *stock = (struct token_stock){0};
}

/* ---- workers ---- */

static uint64_t stored(uint64_t key)
{
    return key <= KEY_BUSY ? key + 2 : key;
}

static uint32_t find(const struct token_stock *stock, uint64_t key, uint64_t content)
{
    const uint32_t first = (uint32_t)(key >> (64 - stock->set_bits)) * WAYS;

    for (uint32_t i = first; i < first + WAYS; i++) {
        if (GET(stock->keys[i]) == content)
            return i;
    }
    return UINT32_MAX;
}

static void set_rule(struct token_slot *slot, const struct token_rule *rule)
{
    SET(slot->interval_ns, rule->whole.interval_ns);
    SET(slot->burst, (uint32_t)rule->whole.burst);
    SET(slot->own_interval_ns, rule->own.rate.interval_ns);
    SET(slot->own_burst, (uint32_t)rule->own.rate.burst);
    SET(slot->cost, (uint32_t)rule->cost);
    SET(slot->revision, rule->revision);
    SET(slot->usage_key, rule->usage_key);
    SET(slot->scope, rule->own.scope);
    SET(slot->refused_ns, 0);
    SET(slot->closed_ns, 0);
}

static bool has_rule(const struct token_slot *slot, const struct token_rule *rule)
{
    return GET(slot->own_interval_ns) == rule->own.rate.interval_ns &&
           GET(slot->own_burst) == rule->own.rate.burst && GET(slot->cost) == rule->cost &&
           GET(slot->burst) == rule->whole.burst;
}

/* UINT32_MAX: the set is full. */
static uint32_t claim(struct token_stock *stock, const struct token_rule *rule,
                      uint64_t key, uint64_t now_ns)
{
    uint32_t number;

    while ((number = find(stock, key, stored(key))) == UINT32_MAX &&
           (number = find(stock, key, 0)) != UINT32_MAX) {
        struct token_slot *slot = &stock->slots[number];
        uint64_t none = 0;
        if (!atomic_compare_exchange_strong(&stock->keys[number], &none, KEY_BUSY))
            continue;
        set_rule(slot, rule);
        SET(slot->needed, 0);
        SET(slot->used_ns, now_ns);
        SET(stock->keys[number], stored(key));
        uint32_t first = GET(stock->arrivals);
        do
            SET(slot->next, first);
        while (!atomic_compare_exchange_weak(&stock->arrivals, &first, number + 1));
        break;
    }
    return number;
}

static void ring(struct token_stock *stock)
{
    const uint64_t one = 1;

    if (GET(stock->has_rung) || atomic_exchange(&stock->has_rung, true))
        return;
    ssize_t written = write(stock->wakeup, &one, sizeof one);
    (void)written; /* fails only if the eventfd is already readable */
}

static void add_need(struct token_stock *stock, struct token_slot *slot, uint64_t cost)
{
    const uint64_t round = GET(stock->round);
    uint64_t before = GET(slot->needed), count;

    do {
        count = (before >> 32 == round ? (uint32_t)before : 0) + cost;
        count = count > BUCKET_BURST_MAX ? BUCKET_BURST_MAX : count;
    } while (!atomic_compare_exchange_weak(&slot->needed, &before, round << 32 | count));
    ring(stock);
}

static uint64_t usable(const struct token_slot *slot, uint64_t now_ns)
{
    return now_ns < GET(slot->until_ns) || GW_INJECTED_BUG("token-no-expiry")
               ? GET(slot->tokens)
               : 0;
}

struct rate_decision token_stock_ask(struct token_stock *stock,
                                     const struct token_rule *rule, uint64_t key,
                                     uint64_t arrived_ns, uint64_t now_ns,
                                     bool *ret_should_wait)
{
    const struct rate_rule *own = &rule->own.rate;
    struct rate_decision response = {.retry_ns = NS_IN_SECOND};
    uint32_t number;

    while ((number = claim(stock, rule, key, now_ns)) != UINT32_MAX) {
        struct token_slot *slot = &stock->slots[number];
        if (!has_rule(slot, rule))
            set_rule(slot, rule);
        const uint64_t tokens = usable(slot, now_ns), retry_ns = GET(slot->retry_ns);
        response.is_admitted = tokens >= rule->cost;
        const bool is_refused =
            arrived_ns <= GET(slot->refused_ns) || now_ns < GET(slot->closed_ns);
        *ret_should_wait =
            !response.is_admitted && !is_refused && !GET(stock->is_unattended);
        if (*ret_should_wait)
            add_need(stock, slot, rule->cost);
        response.is_undecided =
            !response.is_admitted && !(is_refused && GET(slot->is_exhausted));
        if (GET(stock->keys[number]) != stored(key))
            continue; /* freed meanwhile */
        response.remaining =
            response.is_admitted ? GET(slot->remaining) + tokens - rule->cost : 0;
        if (response.remaining > own->burst)
            response.remaining = own->burst;
        response.reset_ns = (own->burst - response.remaining) * own->interval_ns;
        if (!*ret_should_wait)
            response.retry_ns = response.is_admitted ? 0
                                : retry_ns > now_ns  ? retry_ns - now_ns
                                                     : 1;
        return response;
    }
    *ret_should_wait = !GET(stock->is_unattended);
    return (struct rate_decision){.is_undecided = true, .retry_ns = NS_IN_SECOND};
}

bool token_stock_take(struct token_stock *stock, uint64_t key, uint64_t cost,
                      uint64_t now_ns)
{
    const uint32_t number = find(stock, key, stored(key));
    uint64_t tokens;

    if (number == UINT32_MAX)
        return false;
    struct token_slot *slot = &stock->slots[number];
    SET(slot->used_ns, now_ns);
    do {
        if ((tokens = usable(slot, now_ns)) < cost)
            return false;
    } while (!atomic_compare_exchange_weak(&slot->tokens, &tokens, tokens - cost));
    if (tokens == cost) /* they refill once the owner knows that they were used */
        ring(stock);
    return GET(stock->keys[number]) == stored(key);
}

/* ---- the health thread ---- */

static void take_arrivals(struct token_stock *stock)
{
    SET(stock->has_rung, false);
    for (uint32_t number = atomic_exchange(&stock->arrivals, 0); number != 0;
         number = GET(stock->slots[number - 1].next)) {
        stock->slots[number - 1].lease = (struct token_lease){0};
        stock->active[stock->active_count++] = number - 1;
    }
}

static uint64_t rule_digest(const struct token_slot *slot)
{
    return GET(slot->own_interval_ns) * 31 + GET(slot->own_burst);
}

/* How many spare tokens the key should hold. */
static uint64_t wanted_spare(const struct token_slot *slot, uint64_t now_ns)
{
    const struct token_lease *lease = &slot->lease;
    const uint64_t used =
        lease->demand[0] > lease->demand[1] ? lease->demand[0] : lease->demand[1];

    if (now_ns >= GET(slot->used_ns) + IDLE_NS ||
        now_ns >= lease->demand_ns + 2 * DEMAND_NS || used < BUSY_COUNT * GET(slot->cost))
        return 0;
    return used > BUCKET_BURST_MAX ? BUCKET_BURST_MAX : used;
}

static void note_demand(struct token_lease *lease, uint64_t used, uint64_t now_ns)
{
    if (now_ns >= lease->demand_ns + DEMAND_NS) {
        lease->demand[1] =
            now_ns >= lease->demand_ns + 2 * DEMAND_NS ? 0 : lease->demand[0];
        lease->demand[0] = 0;
        lease->demand_ns = now_ns;
    }
    lease->demand[0] += used;
}

static bool is_due(const struct token_slot *slot, uint64_t now_ns)
{
    const struct token_lease *lease = &slot->lease;
    const uint64_t past_ns = now_ns - lease->asked_ns, tokens = GET(slot->tokens);

    if ((uint32_t)GET(slot->needed) > 0)
        return !lease->is_pending || past_ns >= POLL_NS;
    if (lease->serial == 0)
        return false;
    return tokens == 0 || past_ns >= IDLE_NS ||
           (past_ns >= TOP_UP_NS && tokens < lease->tokens / 2);
}

static void fill_ask(const struct token_stock *stock, struct token_slot *slot, uint64_t key,
                     const struct token_context *context, struct token_ask *ask)
{
    const uint64_t now_ns = context->time.now_ns;
    const struct usage_rule own = {
        .rate = {GET(slot->own_interval_ns), GET(slot->own_burst)}};
    const uint64_t usage_key = GET(slot->usage_key);
    struct bucket known = usage_table_get(context->usage, &own,
                                          usage_key != 0 ? usage_key : key, context->time);
    const uint64_t refilled_ns =
        stock->parts_end_ns + own.rate.burst * own.rate.interval_ns;
    struct token_lease *lease = &slot->lease;

    if (GET(slot->revision) < stock->parts_revision && known.due_ns < refilled_ns)
        known.due_ns = refilled_ns;
    *ask =
        (struct token_ask){.key = key,
                           .region = GET(slot->scope) == USAGE_REGION ? context->region : 0,
                           .interval_ns = GET(slot->interval_ns),
                           .burst = GET(slot->burst),
                           .share = GET(slot->scope) == USAGE_SHARE ? context->share : 0,
                           .share_interval_ns = own.rate.interval_ns,
                           .share_burst = own.rate.burst,
                           .level_ns = bucket_level_ns(&known, now_ns),
                           .cost = GET(slot->cost),
                           .needed = (uint32_t)GET(slot->needed),
                           .serial = lease->serial};
    if (now_ns >= GET(slot->until_ns) || now_ns >= GET(slot->used_ns) + IDLE_NS ||
        lease->asked_rule != rule_digest(slot))
        ask->returned = atomic_exchange(&slot->tokens, 0);
    ask->kept = GET(slot->tokens);
    const uint64_t used_ns = GET(slot->used_ns); /* read after the tokens */
    ask->used_age_ns = now_ns > used_ns ? now_ns - used_ns : 0;
    note_demand(lease, lease->tokens - ask->kept - ask->returned, now_ns);
    const uint64_t spare = wanted_spare(slot, now_ns);
    ask->spare = spare > ask->kept ? spare - ask->kept : 0;
    lease->kept = ask->kept;
    lease->asked_ns = now_ns;
    lease->valid_ns = now_ns + context->grant_ns;
    lease->asked_rule = rule_digest(slot);
    lease->is_asking = true;
}

/* False: the slot is still in use. */
static bool release(struct token_stock *stock, uint32_t number, uint64_t now_ns)
{
    struct token_slot *slot = &stock->slots[number];

    if (slot->lease.serial != 0 || now_ns < GET(slot->closed_ns) ||
        now_ns < GET(slot->used_ns) + DEMAND_NS ||
        now_ns < slot->lease.asked_ns + DEMAND_NS)
        return false;
    const uint64_t key = atomic_exchange(&stock->keys[number], KEY_BUSY);
    const bool is_needed = (uint32_t)GET(slot->needed) > 0;
    SET(stock->keys[number], is_needed ? key : 0);
    return !is_needed;
}

bool token_stock_next(struct token_stock *stock, const struct token_context *context,
                      struct token_ask *ret_ask, uint32_t *ret_slot)
{
    const uint64_t now_ns = context->time.now_ns;

    if (stock->position == 0)
        take_arrivals(stock);
    while (stock->position < stock->active_count) {
        const uint32_t number = stock->active[stock->position++];
        struct token_slot *slot = &stock->slots[number];
        if (slot->lease.is_asking)
            continue;
        if (is_due(slot, now_ns)) {
            fill_ask(stock, slot, GET(stock->keys[number]), context, ret_ask);
            *ret_slot = number;
            return true;
        }
        if (release(stock, number, now_ns))
            stock->active[--stock->position] = stock->active[--stock->active_count];
    }
    stock->position = 0;
    return false;
}

void token_stock_granted(struct token_stock *stock, uint32_t number,
                         const struct token_grant *grant, uint64_t now_ns)
{
    struct token_slot *slot = &stock->slots[number];
    struct token_lease *lease = &slot->lease;
    const bool is_unavailable = grant->status == TOKEN_UNAVAILABLE;
    const uint64_t retry_ns = is_unavailable ? NS_IN_SECOND : grant->retry_ns;

    lease->is_asking = false;
    lease->is_pending = grant->status == TOKEN_PENDING;
    lease->serial = grant->serial;
    lease->tokens = grant->serial == 0 ? 0 : lease->kept + grant->tokens;
    if (!grant->is_renewal || grant->serial == 0)
        SET(slot->tokens, 0);
    if (grant->serial != 0 && grant->tokens > 0) {
        SET(slot->until_ns, lease->valid_ns);
        SET(slot->used_ns, now_ns);
        atomic_fetch_add(&slot->tokens, grant->tokens);
    }
    SET(slot->remaining, grant->remaining);
    SET(slot->needed, 0);
    SET(stock->is_cut_off, is_unavailable);
    if ((!is_unavailable && grant->status != TOKEN_EXHAUSTED) ||
        lease->asked_rule != rule_digest(slot))
        return;
    const uint64_t closed_ns = is_unavailable ? UNAVAILABLE_NS : EXHAUSTED_NS;
    SET(slot->is_exhausted, !is_unavailable);
    SET(slot->retry_ns, now_ns + retry_ns);
    SET(slot->refused_ns, lease->asked_ns);
    SET(slot->closed_ns, (is_unavailable ? now_ns : lease->asked_ns) +
                             (retry_ns < closed_ns ? retry_ns : closed_ns));
}

void token_stock_end_parts(struct token_stock *stock, uint64_t revision, uint64_t end_ns)
{
    stock->parts_end_ns = end_ns;
    stock->parts_revision = revision;
}

void token_stock_wake(struct token_stock *stock)
{
    atomic_fetch_add(&stock->round, 1);
}

void token_stock_abandon(struct token_stock *stock, uint64_t now_ns)
{
    for (uint32_t i = 0; i < stock->active_count; i++) {
        if (stock->slots[stock->active[i]].lease.is_asking)
            token_stock_granted(stock, stock->active[i], &(struct token_grant){0}, now_ns);
    }
}
