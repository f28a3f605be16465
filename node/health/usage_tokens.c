/* Strict limits: asks owners for the tokens that requests wait for, and grants tokens for
 * the keys that this node owns. The decision logic is in resilience/quota/token_owner.h and
 * node/policy/limits/token_stock.h.
 *
 * Requests wait only while a response is likely. Once an owner has not responded for a
 * second, requests for its keys are rejected at once, until it responds to an empty
 * message. */
#include "node/health/usage_internal.h"

#include "raft/fsm/quotas.h"
#include "raft/fsm/usage.h"

#define CALLS_MAX 256u
#define PROBE_NS  (100 * NS_IN_MS) /* between empty messages to an owner that is down */
/* Requests wait this long for an owner to restart, or for a leader to be known. */
#define GRACE_NS NS_IN_SECOND

/* ---- the owner ---- */

static bool find_reservation(void *owner, uint64_t key, struct bucket *ret_bucket)
{
    const struct usage *usage = owner;
    struct usage_page page;
    struct txn *txn;

    if (env_begin_read(usage->health->options.env, &txn) != GW_OK)
        return false;
    enum result result = usage_page_get(txn, usage_page_of(key), &page);
    txn_abort(txn);
    *ret_bucket = (struct bucket){0};
    for (uint32_t i = 0; result == GW_OK && i < page.count; i++) {
        if (page.rows[i].key == key && page.rows[i].type == USAGE_RESERVATION)
            *ret_bucket = usage_row_bucket(&page.rows[i], usage_now());
    }
    return result == GW_OK;
}

static bool queue_reservation(void *owner, const struct usage_item *item)
{
    const struct usage *usage = owner;

    return usage_backlog_add(usage_sync_backlog(usage->sync), item, usage_now());
}

static struct bucket_change find_change(void *owner, uint64_t touched_ns)
{
    const struct usage *usage = owner;

    return usage_table_change(&usage->shared_counters->usage, touched_ns, usage_clock_ns());
}

bool tokens_open(struct usage *usage)
{
    const struct token_owner_hooks hooks = {find_reservation, queue_reservation,
                                            find_change, usage};

    usage->tokens =
        token_owner_new(&hooks, rng_next(&usage->health->rng), TOKEN_OWNER_KEYS);
    usage->led_ns = usage_clock_ns();
    atomic_store(&usage->shared_counters->tokens.is_unattended, false);
    return usage->tokens != NULL;
}

static void wake(struct usage *usage)
{
    token_stock_wake(&usage->shared_counters->tokens);
    shared_zone_wake(&usage->shared_counters->shared_zone, NULL);
}

void tokens_close(struct usage *usage)
{
    token_stock_abandon(&usage->shared_counters->tokens, usage_clock_ns());
    atomic_store(&usage->shared_counters->tokens.is_unattended, true);
    wake(usage);
    token_owner_free(usage->tokens);
}

void tokens_follow(struct usage *usage, const struct quota_node *nodes, uint32_t count)
{
    const struct usage_cluster *cluster = &usage->cluster;
    struct token_stock *stock = &usage->shared_counters->tokens;
    const bool is_alone = count < 2 && cluster->record->version == 0;
    const enum token_mode mode = cluster->format < QUOTAS_FORMAT || is_alone ? TOKENS_LOCAL
                                 : cluster->format < USAGE_FORMAT            ? TOKENS_PARTS
                                                                  : TOKENS_LEASED;

    if (cluster->record->version == 0 && cluster->is_shared) {
        for (uint32_t i = 0; i < count; i++)
            usage->was_alone |= nodes[i].is_late;
    }
    if (atomic_load(&stock->mode) == TOKENS_PARTS && mode == TOKENS_LEASED &&
        cluster->is_shared) {
        usage->resume_ns =
            usage_clock_ns() + quota_times_of(cluster->record).reserve_ms * NS_IN_MS;
        /* A node's id is the index of the entry that added it. One that joined later is
         * only replaying the upgrade. */
        if (usage->health->options.node < cluster->format_index)
            token_stock_end_parts(stock, cluster->format_index, usage->resume_ns);
    }
    atomic_store(&stock->mode, mode);
}

/* The result for a key that has had no reachable owner since `since_ns`. */
static struct token_grant wait_or_refuse(uint64_t since_ns)
{
    return (struct token_grant){.status = usage_clock_ns() < since_ns + GRACE_NS
                                              ? TOKEN_PENDING
                                              : TOKEN_UNAVAILABLE};
}

/* The result for a key without an owner. It gets one soon, unless the cluster has no
 * leader. */
static struct token_grant without_owner(const struct usage *usage)
{
    return usage->health->leader != 0 ? (struct token_grant){.status = TOKEN_PENDING}
                                      : wait_or_refuse(usage->led_ns);
}

static struct token_grant grant_one(struct usage *usage, const struct token_ask *ask)
{
    const uint64_t now_ns = usage_clock_ns();
    const struct quota_tenure held =
        quota_owner_tenure(usage->cluster.ranges, ask->region, ask->key,
                           (now_ns - USAGE_CLOCK_BASE_NS) / NS_IN_MS);
    struct token_tenure tenure = {
        .id = held.id,
        .empty_ns = held.is_first && !usage->was_alone
                        ? 0
                        : USAGE_CLOCK_BASE_NS + held.open_ms * NS_IN_MS,
        .lease_ns = quota_times_of(usage->cluster.record).reserve_ms * NS_IN_MS,
        .nodes = usage->nodes,
        .is_behind = usage->absorbed < held.checkpoint};

    if (held.has_lapsed)
        return (struct token_grant){.status = TOKEN_UNAVAILABLE};
    if (!held.is_open || usage->cluster.format < USAGE_FORMAT || now_ns < usage->resume_ns)
        return without_owner(usage);
    if (usage->resume_ns > tenure.empty_ns)
        tenure.empty_ns = usage->resume_ns;
    return token_owner_ask(usage->tokens, ask, &tenure, now_ns);
}

void tokens_heard(struct usage *usage, struct member_forwarded *forwarded)
{
    struct token_ask asks[TOKEN_ITEMS];
    struct token_grant grants[TOKEN_ITEMS];
    struct buffer answer;
    uint32_t count;

    buffer_init(&answer, 0);
    if (token_asks_unpack(buffer_slice(&forwarded->payload), asks, &count)) {
        for (uint32_t i = 0; i < count; i++)
            grants[i] = grant_one(usage, &asks[i]);
        token_grants_pack(&answer, grants, count);
    }
    report_respond(usage->health, forwarded, buffer_slice(&answer));
    buffer_deinit(&answer);
    checkpoints_turn(usage);
}

/* ---- asking ---- */

struct batch {
    uint32_t count;
    struct token_ask asks[TOKEN_ITEMS];
    uint32_t slots[TOKEN_ITEMS];
};

/* Only owners that are down keep their entry. */
static struct usage_owner *state_of(struct usage *usage, uint64_t node)
{
    struct usage_owner *spare = &usage->owners[node % USAGE_NODES];

    for (unsigned i = 0; i < USAGE_NODES; i++) {
        if (usage->owners[i].node == node)
            return &usage->owners[i];
        if (!usage->owners[i].is_down)
            spare = &usage->owners[i];
    }
    *spare = (struct usage_owner){.node = node};
    return spare;
}

static bool post(struct usage *usage, uint64_t owner, const struct batch *batch)
{
    const uint32_t count = batch->count;
    struct usage_call *call = usage->token_calls >= CALLS_MAX
                                  ? NULL
                                  : usage_call_new(usage, CALL_TOKENS, owner, count);

    if (call == NULL)
        return false;
    for (call->count = 0; call->count < count; call->count++)
        call->slots[call->count] = batch->slots[call->count];
    token_asks_pack(&call->call.member.payload, batch->asks, count);
    const bool is_posted = health_call_post(usage->health, &call->call);
    usage->token_calls += is_posted;
    return is_posted;
}

/* True: the batch already has its results. */
static bool ask_owner(struct usage *usage, uint64_t owner, const struct batch *batch)
{
    const bool is_here = owner == usage->health->options.node;

    if (owner != 0 && !is_here && !state_of(usage, owner)->is_down &&
        post(usage, owner, batch))
        return false;
    for (uint32_t i = 0; i < batch->count; i++) {
        const struct token_grant grant =
            is_here      ? grant_one(usage, &batch->asks[i])
            : owner == 0 ? without_owner(usage)
                         : wait_or_refuse(state_of(usage, owner)->down_ns);
        token_stock_granted(&usage->shared_counters->tokens, batch->slots[i], &grant,
                            usage_clock_ns());
    }
    return true;
}

static uint64_t owner_of(const struct usage *usage, const struct token_ask *ask)
{
    const struct quota_record *record = usage->cluster.record;
    const uint32_t range = quota_range_of(record, ask->region, ask->key);

    return range == UINT32_MAX ? 0 : record->ranges[range].owner;
}

/* Sends one message to each owner, and empties `all`. True: some results are already in. */
static bool ask_owners(struct usage *usage, struct batch *all)
{
    bool has_answers = false;
    struct batch same;

    usage->token_asks += all->count;
    while (all->count > 0) {
        const uint64_t owner = owner_of(usage, &all->asks[0]);
        const uint32_t count = all->count;
        all->count = same.count = 0;
        for (uint32_t i = 0; i < count; i++) {
            struct batch *to = owner_of(usage, &all->asks[i]) == owner ? &same : all;
            to->slots[to->count] = all->slots[i];
            to->asks[to->count++] = all->asks[i];
        }
        has_answers |= ask_owner(usage, owner, &same);
    }
    return has_answers;
}

/* Detects that an owner has recovered before a request needs it. */
static void probe_owners(struct usage *usage)
{
    static const struct batch empty;

    for (unsigned i = 0; i < USAGE_NODES; i++) {
        struct usage_owner *state = &usage->owners[i];
        if (state->is_down && quota_member_of(usage->cluster.record, state->node) == NULL)
            state->is_down = false;
        if (state->is_down && !state->is_probed && usage_clock_ns() >= state->probe_ns)
            state->is_probed = post(usage, state->node, &empty);
    }
}

void tokens_turn(struct usage *usage)
{
    struct token_stock *stock = &usage->shared_counters->tokens;
    const struct token_context context = {
        .usage = &usage->shared_counters->usage,
        .region = usage->region,
        .share = usage_sync_domain(usage->sync, USAGE_SHARE),
        .grant_ns = quota_times_of(usage->cluster.record).grant_ms * NS_IN_MS,
        .time = usage_now()};
    bool has_answers = false;
    struct batch batch;

    if (usage->health->leader != 0)
        usage->led_ns = context.time.now_ns;
    batch.count = 0;
    while (token_stock_next(stock, &context, &batch.asks[batch.count],
                            &batch.slots[batch.count])) {
        if (++batch.count == TOKEN_ITEMS)
            has_answers |= ask_owners(usage, &batch);
    }
    if (ask_owners(usage, &batch) || has_answers)
        wake(usage);
    probe_owners(usage);
    token_owner_tidy(usage->tokens, context.time.now_ns);
}

void tokens_returned(struct usage *usage, struct usage_call *call)
{
    const struct member_request *member = &call->call.member;
    struct usage_owner *state = state_of(usage, member->to);
    struct token_grant grants[TOKEN_ITEMS];

    usage->token_calls--;
    if (!state->is_down)
        state->down_ns = call->sent_ns;
    state->is_down =
        member->result != GW_OK ||
        !token_grants_unpack(buffer_slice(&member->reply), grants, call->count);
    if (call->count == 0) {
        state->is_probed = false;
        state->probe_ns = call->sent_ns + PROBE_NS;
        return;
    }
    const struct token_grant unanswered = wait_or_refuse(state->down_ns);
    for (uint32_t i = 0; i < call->count; i++)
        token_stock_granted(&usage->shared_counters->tokens, call->slots[i],
                            state->is_down ? &unanswered : &grants[i], usage_clock_ns());
    wake(usage);
}
