/* Strict limits from stored format 7 on: the product's token stocks and owner.
 *
 *   greedy   asks for more, and never gets more than one bucket would give, whatever fails
 *   polite   uses up to 80 % of its limit, and is not refused while nothing fails
 *
 * The choice of the owner is an oracle here; run.c simulates it. */
#include "node/policy/limits/token_stock.h"
#include "resilience/quota/token_owner.h"
#include "resilience/quota/usage_backlog.h"
#include "tests/sim/quota/network.h"

#include <stdio.h>
#include <stdlib.h>

#define POLITE   UINT64_C(0x1234567890abcdef)
#define GREEDY   UINT64_C(0x5234567890abcdef)
#define GRANT_MS 2000u
#define LEASE_MS 2100u
#define WAIT_MS  3000u
#define WAITERS  2048u

struct waiter {
    uint64_t key, arrived_ns;
};

struct node {
    struct usage_table usage;
    struct token_stock stock;
    struct waiter waiters[WAITERS];
    unsigned waiter_count;
    bool is_woken;
};

struct world {
    struct network network;
    struct node nodes[NETWORK_NODES];
    unsigned owner;
    struct token_owner *tokens; /* NULL: there is no owner */
    struct token_tenure tenure;
    struct usage_backlog backlog;
    uint64_t sequence, alive_ms;
    struct token_rule rule;
    double rate_per_ms, load, owed;
    double level, polite_level;
    uint64_t admitted, offered;
    unsigned pattern, hot;
};

/* ---- the owner ---- */

static bool find_reservation(void *owner, uint64_t key, struct bucket *ret_bucket)
{
    const struct world *world = owner;
    const struct usage_page *log = &world->network.log;

    *ret_bucket = (struct bucket){0};
    for (uint32_t i = 0; i < log->count; i++) {
        if (log->rows[i].key == key)
            *ret_bucket = usage_row_bucket(&log->rows[i],
                                           network_time(&world->network, world->owner));
    }
    return true;
}

static bool queue_reservation(void *owner, const struct usage_item *item)
{
    struct world *world = owner;

    return usage_backlog_add(&world->backlog, item,
                             network_time(&world->network, world->owner));
}

static struct bucket_change no_change(void *owner, uint64_t touched_ns)
{
    (void)owner;
    return (struct bucket_change){touched_ns, touched_ns};
}

static void appoint(struct world *world, unsigned number)
{
    const struct token_owner_hooks hooks = {find_reservation, queue_reservation, no_change,
                                            world};
    const uint64_t open_ns =
        network_time(&world->network, number).now_ns + LEASE_MS * NS_IN_MS;

    world->owner = number;
    world->tokens = token_owner_new(&hooks, rng_next(&world->network.rng), 100);
    world->tenure = (struct token_tenure){.id = world->tenure.id + 1,
                                          .empty_ns = world->tenure.id == 0 ? 0 : open_ns,
                                          .lease_ns = LEASE_MS * NS_IN_MS,
                                          .nodes = world->network.count};
    usage_backlog_init(&world->backlog);
    world->alive_ms = world->network.now_ms;
    if (world->tokens == NULL)
        abort();
}

static void depose(struct world *world)
{
    if (world->tokens != NULL)
        usage_backlog_deinit(&world->backlog);
    token_owner_free(world->tokens);
    world->tokens = NULL;
}

static void owner_turn(struct world *world)
{
    struct network *network = &world->network;
    const unsigned successor = (unsigned)rng_below(&network->rng, network->count);

    if (world->tokens != NULL && network->now_ms > world->alive_ms + 2000)
        depose(world);
    if (world->tokens == NULL && network_has_quorum(network, successor))
        appoint(world, successor);
    if (world->tokens == NULL || !network_has_quorum(network, world->owner))
        return;
    world->alive_ms = network->now_ms;
    if (world->backlog.batch_count == 0)
        usage_backlog_seal(&world->backlog, ++world->sequence);
    const struct usage_batch *batch = usage_backlog_first(&world->backlog);
    if (batch == NULL || !rng_chance(&network->rng, 300) ||
        !network_commit(network, world->owner, batch->sequence, batch->items, batch->count))
        return;
    for (uint32_t i = 0; i < batch->count; i++)
        token_owner_committed(world->tokens, &batch->items[i]);
    usage_backlog_remove_first(&world->backlog);
}

static void answer_ask(struct world *world, const struct packet *packet)
{
    const uint64_t now_ns = network_time(&world->network, packet->to).now_ns;
    struct token_grant grant = {.status = TOKEN_PENDING};
    struct token_ask asks[TOKEN_ITEMS];
    struct buffer answer;
    uint32_t count;

    if (!token_asks_unpack(buffer_slice(&packet->payload), asks, &count))
        abort();
    if (world->tokens != NULL && packet->to == world->owner &&
        now_ns >= world->tenure.empty_ns)
        grant = token_owner_ask(world->tokens, &asks[0], &world->tenure, now_ns);
    buffer_init(&answer, 0);
    token_grants_pack(&answer, &grant, 1);
    network_answer(&world->network, packet, buffer_slice(&answer));
    buffer_deinit(&answer);
}

/* ---- nodes ---- */

static void start(struct node *node)
{
    node->waiter_count = 0;
    if (!usage_table_init(&node->usage, 1) || !token_stock_init(&node->stock, 1, -1))
        abort();
}

static void stop(struct node *node)
{
    token_stock_deinit(&node->stock);
    usage_table_deinit(&node->usage);
}

static void deliver(struct world *world)
{
    struct packet packet;
    struct token_grant grant;

    while (network_receive(&world->network, &packet)) {
        struct node *node = &world->nodes[packet.to];
        if (packet.is_answer) {
            if (!token_grants_unpack(buffer_slice(&packet.payload), &grant, 1))
                grant = (struct token_grant){0};
            token_stock_granted(&node->stock, (uint32_t)packet.tag, &grant,
                                network_time(&world->network, packet.to).now_ns);
            node->is_woken = true;
        } else {
            answer_ask(world, &packet);
        }
        buffer_deinit(&packet.payload);
    }
}

static void ask_owner(struct world *world, unsigned number)
{
    struct node *node = &world->nodes[number];
    const struct token_context context = {.usage = &node->usage,
                                          .grant_ns = GRANT_MS * NS_IN_MS,
                                          .time = network_time(&world->network, number)};
    struct token_ask ask;
    struct buffer payload;
    uint32_t slot;

    while (token_stock_next(&node->stock, &context, &ask, &slot)) {
        buffer_init(&payload, 0);
        token_asks_pack(&payload, &ask, 1);
        network_ask(&world->network, number, world->owner, buffer_slice(&payload), slot);
        buffer_deinit(&payload);
    }
}

static void request(struct world *world, unsigned number, struct waiter waiter)
{
    const uint64_t now_ns = network_time(&world->network, number).now_ns;
    struct node *node = &world->nodes[number];
    bool should_wait;

    if (token_stock_ask(&node->stock, &world->rule, waiter.key, waiter.arrived_ns, now_ns,
                        &should_wait)
            .is_admitted &&
        token_stock_take(&node->stock, waiter.key, 1, now_ns)) {
        world->level += waiter.key == GREEDY;
        world->admitted += waiter.key == GREEDY;
    } else if (should_wait && now_ns < waiter.arrived_ns + WAIT_MS * NS_IN_MS &&
               node->waiter_count < (waiter.key == POLITE ? WAITERS : WAITERS / 2)) {
        node->waiters[node->waiter_count++] = waiter;
    } else if (waiter.key == POLITE && world->network.faults_end_ms == 0) {
        network_fail(&world->network, "node %u refused a client under its strict limit",
                     number);
    }
}

static void wake(struct world *world, unsigned number)
{
    struct node *node = &world->nodes[number];
    const unsigned count = node->waiter_count;

    if (!node->is_woken)
        return;
    node->is_woken = false;
    node->waiter_count = 0;
    token_stock_wake(&node->stock);
    for (unsigned i = 0; i < count; i++)
        request(world, number, node->waiters[i]);
}

/* ---- clients ---- */

static void send_request(struct world *world, uint64_t key)
{
    struct network *network = &world->network;
    const unsigned number = world->pattern % 2 == 0
                                ? world->hot
                                : (unsigned)rng_below(&network->rng, network->count);

    if (network_is_awake(network, number))
        request(world, number, (struct waiter){key, network_time(network, number).now_ns});
}

/* Tokens on their way do not refill, so the burst must hold some round trips of requests.
 */
static double polite_burst(const struct world *world)
{
    return (double)world->rule.whole.burst * 0.8 -
           world->rate_per_ms * 4 * (double)(world->network.delay_ms + 2 * NETWORK_STEP_MS);
}

static void clients(struct world *world)
{
    const double refill = world->rate_per_ms * NETWORK_STEP_MS;

    world->level = world->level > refill * 1.001 ? world->level - refill * 1.001 : 0;
    world->polite_level =
        world->polite_level > refill * 0.8 ? world->polite_level - refill * 0.8 : 0;
    if (world->pattern < 2 || world->polite_level == 0) {
        for (; world->polite_level + 1 <= polite_burst(world); world->polite_level += 1)
            send_request(world, POLITE);
    }
    /* With pauses, in which it keeps tokens and its bucket fills. */
    if (world->network.faults_end_ms == 0 || world->network.now_ms % 8000 < 5000)
        world->owed += world->load * refill;
    if (world->network.now_ms % 8000 == NETWORK_STEP_MS)
        world->owed += (double)world->rule.whole.burst;
    for (; world->owed >= 1; world->owed -= 1) {
        world->offered++;
        send_request(world, GREEDY);
    }
}

static void begin(struct world *world)
{
    static const uint64_t bursts[] = {1, 5, 20, 100, 1000};
    static const uint64_t spans_ms[] = {1000, 1000, 4000, 10000, 60000, 86400000};
    struct rng *rng = &world->network.rng;
    const uint64_t burst = bursts[rng_below(rng, 5)], span_ms = spans_ms[rng_below(rng, 6)];

    world->rule.whole = (struct rate_rule){span_ms * NS_IN_MS / burst, burst};
    world->rule.own =
        (struct usage_rule){.rate = world->rule.whole, .scope = USAGE_CLUSTER};
    world->rule.cost = 1;
    world->rate_per_ms = (double)burst / (double)span_ms;
    world->load = (double)rng_between(rng, 5, 30) / 10;
    for (unsigned i = 0; i < world->network.count; i++)
        start(&world->nodes[i]);
    appoint(world, 0);
}

static void step(struct world *world)
{
    struct network *network = &world->network;
    unsigned number;
    const enum host_event event = network_step(network, &number);

    if (event == HOST_STARTED) {
        start(&world->nodes[number]);
    } else if (event != HOST_NONE) {
        stop(&world->nodes[number]);
        if (number == world->owner)
            depose(world);
    }
    if (network->now_ms % 8000 == NETWORK_STEP_MS) {
        world->pattern = (unsigned)rng_below(&network->rng, 4);
        world->hot = (unsigned)rng_below(&network->rng, network->count);
    }
    owner_turn(world);
    clients(world);
    deliver(world);
    for (unsigned i = 0; i < network->count; i++) {
        if (!network_is_awake(network, i))
            continue;
        wake(world, i);
        ask_owner(world, i);
    }
    if (world->level > (double)world->rule.whole.burst + 0.01)
        network_fail(network, "%.2f requests at once under a strict burst of %llu",
                     world->level, (unsigned long long)world->rule.whole.burst);
}

bool token_run(struct quota_run *run)
{
    struct world *world = calloc(1, sizeof *world);

    if (world == NULL)
        abort();
    network_init(&world->network, run, 2);
    begin(world);
    while (run->why[0] == '\0' && world->network.now_ms < run->seconds * 1000)
        step(world);
    const double allowed = world->rate_per_ms * (double)world->network.now_ms +
                           (double)world->rule.whole.burst;
    if (world->network.faults_end_ms == 0 && world->load > 1.2 &&
        world->rule.whole.burst >= 5 && (double)world->admitted + 2 < allowed * 0.98)
        network_fail(&world->network, "without faults, %llu admitted of a strict %.0f",
                     (unsigned long long)world->admitted, allowed);
    if (run->is_verbose)
        printf("  strict: %u nodes %llu ms apart, burst %llu at %.3f/s%s: %llu of %llu "
               "admitted, "
               "%.0f allowed\n",
               world->network.count, (unsigned long long)world->network.delay_ms,
               (unsigned long long)world->rule.whole.burst, world->rate_per_ms * 1000,
               world->network.faults_end_ms == 0 ? ", calm" : "",
               (unsigned long long)world->admitted, (unsigned long long)world->offered,
               allowed);
    depose(world);
    for (unsigned i = 0; i < world->network.count; i++) {
        if (world->network.hosts[i].is_up)
            stop(&world->nodes[i]);
    }
    network_deinit(&world->network);
    free(world);
    return run->why[0] == '\0';
}
