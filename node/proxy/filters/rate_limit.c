/* Checks a request against its rate limits and sets the RateLimit headers. Usage is counted
 * in the usage table. A strict limit is decided by its owner instead, and the table only
 * records it. */
#include "node/proxy/filters/rate_limit.h"

#include "base/time.h"
#include "node/policy/limits/calendar_quota.h"
#include "node/proxy/filters/in_flight.h"
#include "node/proxy/filters/rate_wait.h"

#define PARTS_WAIT_MS  150u
#define TOKENS_WAIT_MS 3000u /* outlasts an election and a new owner's first pause */
#define CHARGE_TRIES   64u
#define RATE_HEADERS   3u

/* What the response reports of the limit with the fewest requests left; limit 0: nothing.
 */
struct rate_headers {
    uint64_t limit, remaining, reset_s;
};

struct rate_state {
    struct rate_headers headers;
    struct rate_waiter waiter;
};

/* A request without the header, or without a consumer, is counted by its address. */
static uint64_t client_key(const struct rate_limit_plan *limit,
                           const struct exchange *exchange,
                           const struct template_vars *vars,
                           const struct quota_table *quotas)
{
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

uint64_t rate_limit_request_key(const struct rate_limit_plan *limit,
                                const struct exchange *exchange,
                                const struct template_vars *vars)
{
    return client_key(limit, exchange, vars, NULL);
}

/* Rounds up to whole seconds, because an earlier retry would be rejected. */
static uint64_t seconds_of(uint64_t ns)
{
    return (ns + 999999999u) / 1000000000u;
}

static void update_headers(struct rate_headers *headers, uint64_t count,
                           const struct rate_decision *outcome)
{
    if (headers->limit > 0 && headers->remaining <= outcome->remaining)
        return;
    *headers = (struct rate_headers){
        .limit = count,
        .remaining = outcome->remaining,
        .reset_s = seconds_of(outcome->reset_ns),
    };
}

static void count_evicted(struct worker *worker)
{
    struct shared_counters *shared_counters = worker->shared_counters;
    _Atomic uint64_t *evicted[] = {&shared_counters->usage.evicted,
                                   &shared_counters->rates.evicted,
                                   &shared_counters->quotas.evicted};

    for (unsigned i = 0; i < sizeof evicted / sizeof *evicted; i++) {
        if (atomic_load_explicit(evicted[i], memory_order_relaxed) > 0)
            worker_metrics_limit_evicted(
                &worker->counts,
                atomic_exchange_explicit(evicted[i], 0, memory_order_relaxed));
    }
}

/* One limit of a request. */
struct limit_check {
    struct slice name; /* empty: it is only counted */
    uint64_t key, owner_key;
    struct token_rule rule;
    uint32_t kind;  /* bits of enum quota_kind */
    uint64_t count; /* for RateLimit-Limit */
    enum token_mode mode;
    bool is_dry_run;
    bool has_no_share; /* the region's quotaShare is 0% */
    struct rate_decision outcome;
    bool should_wait; /* its owner has not replied yet */
};

struct decision {
    struct shared_counters *shared_counters;
    struct rate_headers *headers;
    struct usage_time time;
    struct limit_check *checks;
    uint32_t count;
    uint64_t retry_ns; /* until all limits would admit the request; 0: now */
    enum reason reason;
    uint32_t wait_ms;   /* 0: the refusal is final */
    bool is_over_limit; /* some limit refused the request because of the client's usage */
};

/* A Consumer's own rate replaces that of any limit that counts consumers. */
static void prepare_limit(struct exchange *exchange, const struct template_vars *vars,
                          const struct rate_limit_plan *limit, struct limit_check *check)
{
    const struct consumer_rate *own = exchange->own_rate;
    const struct shared_counters *shared_counters = exchange->worker->shared_counters;
    const struct usage_rule rule = rate_limit_usage_rule(limit, own);

    *check = (struct limit_check){
        .name = limit->name,
        .key = rate_limit_request_key(limit, exchange, vars),
        .rule = {.whole = rule.rate,
                 .own = rule,
                 .revision = limit->revision,
                 .cost = limit->cost < rule.rate.burst ? limit->cost : rule.rate.burst},
        .kind = limit->shared.kind,
        .count = own != NULL && own->count > 0 && limit->key == KEY_CONSUMER ? own->count
                                                                             : limit->count,
        .is_dry_run = limit->is_dry_run};
    check->has_no_share = !usage_table_apply_share(&shared_counters->usage,
                                                   &check->rule.own, check->rule.cost);
    if ((check->kind & QUOTA_STRICT) == 0 || limit->is_dry_run)
        return;
    check->rule.usage_key = check->key;
    check->mode = atomic_load_explicit(&shared_counters->tokens.mode, memory_order_relaxed);
    check->owner_key = (check->kind & QUOTA_REGIONAL) != 0
                           ? client_key(limit, exchange, vars, &shared_counters->quotas)
                           : check->key;
}

static void prepare_quota(const struct calendar_quota *quota, struct decision *decision)
{
    decision->time.wall_ms = time_wall_ms();
    for (unsigned period = 0; period < CALENDAR_PERIODS; period++)
        decision->checks[decision->count++] = (struct limit_check){
            .name = period == quota->period ? quota->name : SLICE(""),
            .key = quota->keys[period],
            .rule = {.own = calendar_quota_rule(quota, period, decision->time.wall_ms),
                     .cost = 1},
            .count = quota->limit};
}

static struct quota_rule parts_rule(const struct limit_check *check)
{
    return (struct quota_rule){rate_rule_shared(&check->rule.whole), check->kind};
}

static void check_limit(const struct exchange *exchange, const struct decision *decision,
                        struct limit_check *check)
{
    struct shared_counters *shared_counters = decision->shared_counters;
    const uint64_t now_ns = decision->time.now_ns;

    if (check->has_no_share) {
        check->outcome =
            (struct rate_decision){.is_undecided = true, .retry_ns = NS_IN_SECOND};
    } else if (check->mode == TOKENS_LOCAL) {
        check->outcome = usage_table_ask(&shared_counters->usage, &check->rule.own,
                                         check->key, check->rule.cost, decision->time);
    } else if (check->mode == TOKENS_PARTS) {
        const struct quota_rule rule = parts_rule(check);
        check->outcome = quota_table_ask(&shared_counters->quotas, &rule, check->owner_key,
                                         check->rule.cost, time_boot_ms() * NS_IN_MS,
                                         &check->should_wait);
        /* That protocol does not report why a node has no grant. */
        check->outcome.is_undecided =
            !check->outcome.is_admitted &&
            usage_table_ask(&shared_counters->usage, &check->rule.own, check->key,
                            check->rule.cost, decision->time)
                .is_admitted;
    } else {
        const uint64_t age_ns = (time_monotonic_us() - exchange->started_us) * 1000;
        check->outcome =
            token_stock_ask(&shared_counters->tokens, &check->rule, check->owner_key,
                            now_ns - age_ns, now_ns, &check->should_wait);
    }
}

static void check_all(struct exchange *exchange, struct decision *decision)
{
    bool is_final = false;

    decision->time.now_ns = usage_clock_ns();
    decision->retry_ns = decision->wait_ms = 0;
    decision->reason = REASON_NONE;
    decision->is_over_limit = false;
    decision->headers->limit = 0;
    for (struct limit_check *check = decision->checks;
         check < decision->checks + decision->count; check++) {
        const struct rate_decision *outcome = &check->outcome;
        check_limit(exchange, decision, check);
        if (check->is_dry_run || check->name.size == 0)
            continue;
        update_headers(decision->headers, check->count, outcome);
        if (outcome->is_admitted)
            continue;
        if (outcome->retry_ns >= decision->retry_ns) {
            decision->retry_ns = outcome->retry_ns;
            decision->reason =
                check->rule.own.quota > 0 ? REASON_QUOTA_EXCEEDED : REASON_RATE_LIMITED;
        }
        decision->is_over_limit |= !outcome->is_undecided;
        is_final |= !check->should_wait;
        decision->wait_ms = is_final                      ? 0
                            : check->mode == TOKENS_PARTS ? PARTS_WAIT_MS
                                                          : TOKENS_WAIT_MS;
    }
}

/* A grant may have ended since it was asked for, so the clock is read again. */
static bool take_grant(const struct decision *decision, const struct limit_check *check)
{
    struct shared_counters *shared_counters = decision->shared_counters;

    if (check->mode == TOKENS_LOCAL)
        return true;
    if (check->mode == TOKENS_LEASED)
        return token_stock_take(&shared_counters->tokens, check->owner_key,
                                check->rule.cost, usage_clock_ns());
    const struct quota_rule rule = parts_rule(check);
    return quota_table_take(&shared_counters->quotas, &rule, check->owner_key,
                            check->rule.cost, time_boot_ms() * NS_IN_MS);
}

/* False: another worker used up a limit meanwhile, and the table is unchanged. A dry run
 * that would have rejected the request is not charged. */
static bool charge_all(const struct decision *decision)
{
    struct usage_table *table = &decision->shared_counters->usage;
    struct limit_check *const first = decision->checks, *const end =
                                                            first + decision->count;
    struct limit_check *check;

    for (check = first; check < end; check++) {
        if (!take_grant(decision, check))
            return false;
    }
    for (check = first; check < end; check++) {
        if (check->outcome.is_admitted)
            check->outcome.is_admitted =
                usage_table_take(table, &check->rule.own, check->key, check->rule.cost,
                                 check->mode != TOKENS_LOCAL, decision->time);
        if (!check->outcome.is_admitted && !check->is_dry_run)
            break;
    }
    const bool is_charged = check == end;
    while (check > first) {
        check--;
        if (check->outcome.is_admitted && is_charged)
            usage_table_commit(table, &check->rule.own, check->key, check->rule.cost,
                               decision->time.now_ns);
        else if (check->outcome.is_admitted)
            usage_table_give(table, &check->rule.own, check->key, check->rule.cost);
    }
    return is_charged;
}

static void count_decisions(struct worker *worker, const struct decision *decision)
{
    for (uint32_t i = 0; i < decision->count; i++) {
        const struct limit_check *check = &decision->checks[i];
        if (check->name.size > 0)
            worker_metrics_limit(&worker->counts, check->name,
                                 check->outcome.is_admitted ? LIMIT_ADMITTED
                                 : check->is_dry_run        ? LIMIT_WOULD_REFUSE
                                                            : LIMIT_REFUSED);
    }
    count_evicted(worker);
}

/* Charging fails when another worker took the last tokens, and the next try then rejects
 * the request. Two limits of one request whose keys collide would fail every try. */
static void decide(struct exchange *exchange, struct decision *decision)
{
    for (unsigned i = 0; i < CHARGE_TRIES; i++) {
        check_all(exchange, decision);
        if (decision->reason != REASON_NONE || charge_all(decision))
            return;
    }
    decision->reason = REASON_RATE_LIMITED;
    decision->retry_ns = NS_IN_SECOND;
}

#define CHECKS_ON_STACK 8u

static enum filter_result admit(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    struct rate_state *state = ctx->state;
    const struct plan *plan = exchange->plan;
    const struct calendar_quota *quota =
        exchange->own_rate == NULL ? NULL : exchange->own_rate->quota;
    const uint32_t count =
        plan->policy->rate_limit_count + (quota == NULL ? 0 : CALENDAR_PERIODS);
    struct limit_check
        few[CHECKS_ON_STACK]; /* a request that waits comes here many times */

    if (count == 0)
        return FILTER_CONTINUE;
    struct decision decision = {
        .shared_counters = exchange->worker->shared_counters,
        .headers = &state->headers,
        .checks = count <= CHECKS_ON_STACK
                      ? few
                      : arena_alloc(&exchange->arena, count * sizeof *few),
        .count = plan->policy->rate_limit_count};
    if (decision.checks == NULL)
        return filter_reject(ctx, REASON_OVERLOADED);
    for (uint32_t i = 0; i < plan->policy->rate_limit_count; i++)
        prepare_limit(exchange, ctx->vars, &plan->policy->rate_limits[i],
                      &decision.checks[i]);
    if (quota != NULL)
        prepare_quota(quota, &decision);
    decide(exchange, &decision);
    if (decision.wait_ms > 0 &&
        rate_wait_begin(filter_worker_state(exchange->worker, &rate_limit_filter),
                        &state->waiter, exchange, decision.wait_ms))
        return FILTER_PAUSE;
    count_decisions(exchange->worker, &decision);
    exchange->is_rate_undecided = decision.reason != REASON_NONE && !decision.is_over_limit;
    exchange->retry_after_s = seconds_of(decision.retry_ns);
    return filter_result_of(ctx, decision.reason);
}

/* A request that waits or is rejected holds no in-flight slot. */
static enum filter_result on_request(struct filter_ctx *ctx)
{
    const enum filter_result result = admit(ctx);

    if (result != FILTER_CONTINUE)
        in_flight_leave(ctx->exchange);
    return result;
}

static bool add_number(struct exchange *exchange, struct slice name, uint64_t value)
{
    struct slice text = arena_printf(&exchange->arena, "%llu", (unsigned long long)value);
    if (text.data != NULL)
        exchange_add_change(exchange, name, text, false);
    return text.data != NULL;
}

static uint32_t count_headers(struct filter_ctx *ctx)
{
    const struct rate_state *state = ctx->state;

    return state->headers.limit == 0 ? 0 : RATE_HEADERS;
}

/* See draft-ietf-httpapi-ratelimit-headers-06. */
static bool add_headers(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    const struct rate_state *state = ctx->state;
    const struct rate_headers *headers = &state->headers;

    return headers->limit == 0 ||
           (add_number(exchange, SLICE("ratelimit-limit"), headers->limit) &&
            add_number(exchange, SLICE("ratelimit-remaining"), headers->remaining) &&
            add_number(exchange, SLICE("ratelimit-reset"), headers->reset_s));
}

static void on_release(struct filter_ctx *ctx)
{
    struct rate_state *state = ctx->state;

    rate_wait_drop(&state->waiter);
}

/* An authenticated Consumer may have a quota on any route. */
static bool is_used(const struct plan *plan)
{
    return plan->policy->rate_limit_count > 0 ||
           (plan->policy->auth != NULL && plan->policy->auth->auth != NULL);
}

static void worker_init(struct worker *worker, void *state)
{
    rate_wait_init(state, worker);
}

static void worker_wake(struct worker *worker, void *state)
{
    (void)worker;
    rate_wait_run(state);
}

const struct filter_type rate_limit_filter = {
    .name = "rateLimit",
    .stage = FILTER_STAGE_LIMITS,
    .tcp = FILTER_TCP_SKIP,
    .state_size = sizeof(struct rate_state),
    .is_used = is_used,
    .on_request = on_request,
    .count_headers = count_headers,
    .add_headers = add_headers,
    .on_release = on_release,
    .worker_state_size = sizeof(struct rate_wait_queue),
    .worker_init = worker_init,
    .worker_wake = worker_wake,
};
