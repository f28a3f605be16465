/* The caller's key, and what he is told; the counting is rate_table.c's, for all workers
 * together, or quota_table.c's, for all nodes. */
#include "node/proxy/rate.h"

#include "base/instant.h"
#include "node/proxy/rate_wait.h"

/* A call without the header is told apart by its address: leaving it out is no way
 * around the limit. So is who is no consumer. */
uint64_t rate_key(const struct rate_limit_plan *limit, const struct exchange *exchange,
                  const struct template_vars *vars)
{
    const struct quota_table *quotas = &exchange->worker->ledger->quotas;
    const struct http_header *header = NULL;

    if (limit->key == KEY_HEADER)
        header = route_query_header(vars->query, limit->header);
    if (header != NULL)
        return rate_limit_key(limit, KEY_HEADER, header->value, quotas);
    if (limit->key == KEY_ROUTE)
        return rate_limit_key(limit, KEY_ROUTE, exchange->plan->route, quotas);
    if (limit->key == KEY_CONSUMER && vars->consumer.size > 0)
        return rate_limit_key(limit, KEY_CONSUMER, vars->consumer, quotas);
    return rate_limit_key(limit, KEY_CLIENT_IP, vars->client_ip, quotas);
}

/* Whole seconds, upwards: earlier would be in vain. */
static uint64_t seconds_of(uint64_t ns)
{
    return (ns + 999999999u) / 1000000000u;
}

static void tell(struct exchange *exchange, uint64_t count,
                 const struct rate_answer *answer)
{
    struct rate_told *told = &exchange->rate_told;
    if (told->limit > 0 && told->remaining <= answer->remaining)
        return;
    *told = (struct rate_told){
        .limit = count,
        .remaining = answer->remaining,
        .reset_s = seconds_of(answer->reset_ns),
    };
}

static void count_evicted(struct worker *worker)
{
    struct ledger *ledger = worker->ledger;
    _Atomic uint64_t *evicted[] = {&ledger->rates.evicted, &ledger->quotas.evicted};

    for (unsigned i = 0; i < 2; i++) {
        if (atomic_load_explicit(evicted[i], memory_order_relaxed) > 0)
            counts_limit_evicted(&worker->counts, atomic_exchange_explicit(
                                                      evicted[i], 0, memory_order_relaxed));
    }
}

struct asked {
    uint64_t key;
    struct rate_rule rule; /* the limit's, or the Consumer's own */
    struct quota_rule shared;
    uint64_t count, cost;
    bool is_shared; /* else this node counts for itself */
    struct rate_answer answer;
    bool is_hopeful; /* refused, for want of a grant that may come */
};

/* Where nobody deals a shared limit out, each node counts for itself. A Consumer with a
 * limit of his own has that, wherever consumers are counted. */
static void prepare(struct exchange *exchange, const struct template_vars *vars,
                    const struct rate_limit_plan *limit, struct asked *asked)
{
    const struct consumer_rate *own = exchange->own_rate;

    *asked = (struct asked){
        .key = rate_key(limit, exchange, vars),
        .rule = limit->rule,
        .shared = limit->shared,
        .count = limit->count,
        .cost = limit->cost,
        .is_shared = limit->is_shared &&
                     atomic_load_explicit(&exchange->worker->ledger->quotas.is_on,
                                          memory_order_relaxed)};
    if (own == NULL || limit->key != KEY_CONSUMER)
        return;
    asked->rule = own->rule;
    asked->shared.rate = rate_rule_shared(&own->rule);
    asked->count = own->count;
    if (asked->cost > own->rule.burst) /* else nothing would ever pass */
        asked->cost = own->rule.burst;
}

static void ask(struct exchange *exchange, struct asked *asked)
{
    struct ledger *ledger = exchange->worker->ledger;

    if (asked->is_shared)
        asked->answer =
            quota_table_ask(&ledger->quotas, &asked->shared, asked->key, asked->cost,
                            instant_boot_ms() * 1000000, &asked->is_hopeful);
    else
        asked->answer = rate_table_ask(&ledger->rates, &asked->rule, asked->key,
                                       asked->cost, exchange->started_us * 1000);
}

/* A grant may have run out since it was asked: the clock is read again. */
static bool book(struct exchange *exchange, const struct asked *asked)
{
    struct ledger *ledger = exchange->worker->ledger;

    return asked->is_shared ? quota_table_take(&ledger->quotas, &asked->shared, asked->key,
                                               asked->cost, instant_boot_ms() * 1000000)
                            : rate_table_take(&ledger->rates, &asked->rule, asked->key,
                                              asked->cost, exchange->started_us * 1000);
}

static void give_back(struct exchange *exchange, const struct asked *asked)
{
    struct ledger *ledger = exchange->worker->ledger;

    if (asked->is_shared)
        quota_table_give(&ledger->quotas, &asked->shared, asked->key, asked->cost,
                         instant_boot_ms() * 1000000);
    else
        rate_table_give(&ledger->rates, &asked->rule, asked->key, asked->cost);
}

/* How long until all limits would let the call pass; 0: now. `ret_is_hopeful`: it may be
 * sooner, since what refuses is but a grant that did not come yet. */
static uint64_t ask_all(struct exchange *exchange, struct asked *asked,
                        bool *ret_is_hopeful)
{
    const struct rate_limit_plan *limits = exchange->plan->rate_limits;
    uint64_t retry_ns = 0;

    *ret_is_hopeful = true;
    exchange->rate_told.limit = 0;
    for (uint32_t i = 0; i < exchange->plan->rate_limit_count; i++) {
        struct rate_answer *answer = &asked[i].answer;
        ask(exchange, &asked[i]);
        if (limits[i].is_dry_run)
            continue;
        tell(exchange, asked[i].count, answer);
        if (!answer->is_admitted && answer->retry_ns > retry_ns)
            retry_ns = answer->retry_ns;
        *ret_is_hopeful &= answer->is_admitted || asked[i].is_hopeful;
    }
    return retry_ns;
}

/* What was admitted. False: another worker used a limit up meanwhile, and nothing is
 * booked. A dry run that would have refused books nothing, as if it had. */
static bool book_all(struct exchange *exchange, const struct asked *asked)
{
    const struct rate_limit_plan *limits = exchange->plan->rate_limits;

    for (uint32_t i = 0; i < exchange->plan->rate_limit_count; i++) {
        if (book(exchange, &asked[i]) || limits[i].is_dry_run)
            continue;
        while (i-- > 0)
            if (!limits[i].is_dry_run || asked[i].answer.is_admitted)
                give_back(exchange, &asked[i]);
        return false;
    }
    return true;
}

bool rate_admit(struct exchange *exchange, const struct template_vars *vars)
{
    struct worker *worker = exchange->worker;
    uint32_t count = exchange->plan->rate_limit_count;
    const struct rate_limit_plan *limits = exchange->plan->rate_limits;
    uint64_t retry_ns;
    bool is_hopeful;

    if (count == 0)
        return true;
    struct asked *asked = arena_alloc(&exchange->arena, count * sizeof *asked);
    if (asked == NULL)
        return true; /* no memory to count in is no reason to refuse everybody */
    for (uint32_t i = 0; i < count; i++)
        prepare(exchange, vars, &limits[i], &asked[i]);
    do /* who was slower than another worker sees what that one took */
        retry_ns = ask_all(exchange, asked, &is_hopeful);
    while (retry_ns == 0 && !book_all(exchange, asked));
    if (retry_ns > 0 && is_hopeful && rate_wait_begin(exchange))
        return false;
    for (uint32_t i = 0; i < count; i++)
        counts_limit(&worker->counts, limits[i].name,
                     asked[i].answer.is_admitted ? LIMIT_ADMITTED
                     : limits[i].is_dry_run      ? LIMIT_WOULD_REFUSE
                                                 : LIMIT_REFUSED);
    count_evicted(worker);
    exchange->retry_after_s = seconds_of(retry_ns);
    return retry_ns == 0;
}

static bool add_number(struct exchange *exchange, struct slice name, uint64_t value)
{
    struct slice text = arena_printf(&exchange->arena, "%llu", (unsigned long long)value);
    if (text.data != NULL)
        exchange_add_change(exchange, name, text, false);
    return text.data != NULL;
}

bool rate_add(struct exchange *exchange)
{
    const struct rate_told *told = &exchange->rate_told;
    return told->limit == 0 ||
           (add_number(exchange, SLICE("ratelimit-limit"), told->limit) &&
            add_number(exchange, SLICE("ratelimit-remaining"), told->remaining) &&
            add_number(exchange, SLICE("ratelimit-reset"), told->reset_s));
}
