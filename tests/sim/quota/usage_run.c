/* Limits that are not strict, and calendar quotas: the product's usage tables, reports and
 * checkpoints. Three clients send requests to changing nodes:
 *
 *   polite   stays within its limit, and is never refused, whatever fails
 *   greedy   asks for more. No process admits more than one bucket would, and without
 *            faults all together admit rate x window + burst, within 2 % and a round trip
 *   metered  has a calendar quota. No node ever counts more than it used, and in the end
 * all count what it used, less the last seconds of nodes that were killed */
#include "node/policy/limits/usage_sync.h"
#include "resilience/quota/quota.h"
#include "tests/sim/quota/network.h"

#include <stdio.h>
#include <stdlib.h>

#define POLITE    UINT64_C(0x1234567890abcdef)
#define GREEDY    UINT64_C(0x5234567890abcdef)
#define METERED   UINT64_C(0x9234567890abcdef)
#define SETTLE_MS 5000u /* after the last fault, and after the start */
#define LAG_MS    520u  /* the most by which a node books a request early */

struct world;

struct node {
    struct world *world;
    unsigned number;
    struct usage_table table;
    struct usage_sync *sync;
    struct buffer file;        /* written at a clean stop */
    bool is_raised;            /* it goes by the raised limit */
    double level;              /* of what this process admitted of the greedy client */
    uint64_t unlogged, sealed; /* requests of the metered client: open, and in a batch */
    uint64_t checkpoint_ms;
};

struct world {
    struct network network;
    struct node nodes[NETWORK_NODES];
    struct usage_rule rule, raised, quota;
    bool has_changes, is_raised;
    double rate_per_ms, load;
    double polite_level, greedy_owed, greedy_level;
    uint64_t greedy_admitted, greedy_offered, metered, lost;
    unsigned pattern, hot;
};

static bool send_report(void *owner, uint64_t to, struct slice report)
{
    struct node *node = owner;

    network_ask(&node->world->network, node->number, (unsigned)to - 1, report, report.size);
    return true;
}

static void read_log(struct world *world, struct node *node)
{
    const struct network *network = &world->network;

    for (unsigned i = 0; i < network->count; i++)
        usage_sync_covered(node->sync, i + 1, network->sequences[i]);
    usage_sync_absorb(node->sync, &network->log, network_time(network, node->number));
}

static void start(struct world *world, unsigned number)
{
    const struct usage_time time = network_time(&world->network, number);
    struct node *node = &world->nodes[number];
    struct usage_member members[NETWORK_NODES];

    node->world = world;
    node->number = number;
    node->level = 0;
    node->sync = usage_sync_new(
        &(struct usage_sync_options){.table = &node->table,
                                     .node = number + 1,
                                     .life = world->network.hosts[number].life,
                                     .sequence = time.wall_ms * 1000,
                                     .send = send_report,
                                     .owner = node});
    if (node->sync == NULL || !usage_table_init(&node->table, 2))
        abort();
    for (unsigned i = 0; i < world->network.count; i++)
        members[i] = (struct usage_member){i + 1, 7, QUOTA_BY_DEMAND};
    usage_sync_members(node->sync, members, world->network.count);
    usage_table_configured(&node->table, time.now_ns);
    read_log(world, node);
    if (node->file.size > 0 &&
        !usage_sync_load(node->sync, buffer_slice(&node->file), time))
        abort();
}

static void stop(struct world *world, struct node *node, bool is_clean)
{
    if (is_clean) {
        buffer_deinit(&node->file);
        buffer_init(&node->file, 0);
        usage_sync_save(node->sync, network_time(&world->network, node->number),
                        &node->file);
    } else {
        world->lost += node->unlogged + node->sealed;
    }
    node->unlogged = node->sealed = 0;
    usage_sync_free(node->sync);
    usage_table_deinit(&node->table);
}

static void checkpoint(struct world *world, struct node *node)
{
    struct usage_backlog *backlog = usage_sync_backlog(node->sync);
    const bool is_new = backlog->batch_count == 0;
    const struct usage_batch *batch = usage_sync_checkpoint(node->sync);

    if (batch == NULL)
        return;
    if (is_new && atomic_load(&node->table.queue) == 0) {
        node->sealed = node->unlogged;
        node->unlogged = 0;
    }
    node->checkpoint_ms = world->network.now_ms + 1000;
    if (!network_commit(&world->network, node->number, batch->sequence, batch->items,
                        batch->count))
        return;
    usage_backlog_remove_first(backlog);
    node->sealed = 0;
}

static void turn(struct world *world, struct node *node)
{
    struct network *network = &world->network;
    const struct usage_time time = network_time(network, node->number);

    usage_sync_turn(node->sync, true, time);
    if (network->now_ms >= node->checkpoint_ms)
        checkpoint(world, node);
    if (!rng_chance(&network->rng, 100) || !network_has_quorum(network, node->number))
        return;
    read_log(world, node);
    if (node->is_raised != world->is_raised)
        usage_table_configured(&node->table, time.now_ns);
    node->is_raised = world->is_raised;
}

static void deliver(struct world *world)
{
    struct packet packet;
    struct buffer answer;

    while (network_receive(&world->network, &packet)) {
        const struct usage_time time = network_time(&world->network, packet.to);
        struct usage_sync *sync = world->nodes[packet.to].sync;
        const struct slice payload = buffer_slice(&packet.payload);
        buffer_init(&answer, 64);
        if (packet.is_answer) {
            usage_sync_answered(sync, packet.from + 1, packet.sent_ns, packet.tag, payload,
                                time.now_ns);
        } else {
            usage_sync_heard(sync, packet.from + 1, payload, time, &answer);
            network_answer(&world->network, &packet, buffer_slice(&answer));
        }
        buffer_deinit(&answer);
        buffer_deinit(&packet.payload);
    }
}

/* ---- clients ---- */

/* NULL: the node that the client chose does not run. */
static struct node *choose(struct world *world)
{
    struct network *network = &world->network;
    const unsigned number = world->pattern % 2 == 0
                                ? world->hot
                                : (unsigned)rng_below(&network->rng, network->count);

    return network_is_awake(network, number) ? &world->nodes[number] : NULL;
}

static bool request(struct world *world, struct node *node, uint64_t key)
{
    const struct usage_time time = network_time(&world->network, node->number);
    const struct usage_rule *rule = key == METERED    ? &world->quota
                                    : node->is_raised ? &world->raised
                                                      : &world->rule;

    if (!usage_table_ask(&node->table, rule, key, 1, time).is_admitted ||
        !usage_table_take(&node->table, rule, key, 1, false, time))
        return false;
    usage_table_commit(&node->table, rule, key, 1, time.now_ns);
    return true;
}

/* It sends all that its limit allows, steadily or in bursts after a pause. Its clock is the
 * slowest that the nodes allow for. */
static bool polite_client(struct world *world)
{
    const double burst = (double)world->rule.rate.burst;
    struct node *node;

    world->polite_level -= world->rate_per_ms * NETWORK_STEP_MS * 0.999;
    if (world->polite_level < 0)
        world->polite_level = 0;
    if (world->pattern >= 2 &&
        (world->polite_level > 0 || !rng_chance(&world->network.rng, 200)))
        return true;
    while (world->polite_level + 1 <= burst && (node = choose(world)) != NULL) {
        world->polite_level += 1;
        if (!request(world, node, POLITE))
            return network_fail(&world->network,
                                "node %u refused a client that had used %.1f of %.0f",
                                node->number, world->polite_level - 1, burst);
    }
    return true;
}

static bool is_settled(const struct world *world)
{
    return world->network.now_ms > world->network.faults_end_ms + SETTLE_MS &&
           !world->has_changes;
}

/* What can be admitted before the other nodes know: in one round trip and a batch. */
static double in_flight(const struct world *world)
{
    const uint64_t round_trip_ms = 2 * (world->network.delay_ms + 2 * NETWORK_STEP_MS);

    return world->load * world->rate_per_ms * (double)round_trip_ms + world->network.count;
}

static bool greedy_client(struct world *world)
{
    struct network *network = &world->network;
    const double factor = world->has_changes ? 2 : 1;
    const double burst = (double)world->rule.rate.burst * factor;
    const double refill = world->rate_per_ms * factor * NETWORK_STEP_MS;

    for (unsigned i = 0; i < network->count; i++)
        world->nodes[i].level = world->nodes[i].level > refill * 1.001
                                    ? world->nodes[i].level - refill * 1.001
                                    : 0;
    world->greedy_level =
        world->greedy_level > refill * 1.02 ? world->greedy_level - refill * 1.02 : 0;
    for (world->greedy_owed += world->load * world->rate_per_ms * NETWORK_STEP_MS;
         world->greedy_owed >= 1; world->greedy_owed -= 1) {
        struct node *node = choose(world);
        world->greedy_offered++;
        if (node == NULL || !request(world, node, GREEDY))
            continue;
        world->greedy_admitted++;
        node->level += 1;
        world->greedy_level += is_settled(world);
        if (!world->has_changes && node->level > burst + 1 + world->rate_per_ms * LAG_MS)
            return network_fail(network,
                                "node %u alone admitted %.0f beyond the rate, of %.0f",
                                node->number, node->level, burst);
    }
    if (world->greedy_level > burst * 1.02 + in_flight(world))
        return network_fail(network,
                            "without faults, %.0f admitted beyond the rate, of %.0f",
                            world->greedy_level, burst);
    return true;
}

static uint64_t counted(const struct world *world, unsigned number)
{
    return usage_table_get(&world->nodes[number].table, &world->quota, METERED,
                           network_time(&world->network, number))
        .due_ns;
}

static bool metered_client(struct world *world)
{
    struct network *network = &world->network;
    struct node *node = choose(world);

    if (node == NULL || network->now_ms + 2 * SETTLE_MS > network->run->seconds * 1000 ||
        !rng_chance(&network->rng, 100))
        return true;
    if (counted(world, node->number) > world->metered)
        return network_fail(network, "node %u counts %llu requests of a quota, of %llu",
                            node->number, (unsigned long long)counted(world, node->number),
                            (unsigned long long)world->metered);
    world->metered += request(world, node, METERED);
    node->unlogged++;
    return true;
}

static bool check_end(struct world *world)
{
    struct network *network = &world->network;
    const double allowed =
        world->rate_per_ms * (double)network->now_ms + (double)world->rule.rate.burst;
    const double offered = (double)world->greedy_offered;

    for (unsigned i = 0; network->run->seconds >= 60 && i < network->count; i++) {
        if (counted(world, i) + world->lost < world->metered)
            return network_fail(
                network, "node %u counts %llu of %llu requests; %llu may be lost", i,
                (unsigned long long)counted(world, i), (unsigned long long)world->metered,
                (unsigned long long)world->lost);
    }
    /* A bucket that fills between two steps cannot be kept busy. */
    if (network->faults_end_ms == 0 && world->rule.rate.burst > 1 &&
        (double)world->greedy_admitted + 2 < (allowed < offered ? allowed : offered) * 0.98)
        return network_fail(network, "without faults, %llu admitted of %.0f",
                            (unsigned long long)world->greedy_admitted, allowed);
    return true;
}

static void begin(struct world *world)
{
    static const uint64_t bursts[] = {1, 5, 20, 100, 1000};
    static const uint64_t spans_ms[] = {200, 1000, 1000, 5000, 60000, 3600000};
    struct network *network = &world->network;
    struct rng *rng = &network->rng;
    const uint64_t burst = bursts[rng_below(rng, 5)], span_ms = spans_ms[rng_below(rng, 6)];

    world->rule =
        (struct usage_rule){.rate = {span_ms * NS_IN_MS / burst, burst},
                            .scope = USAGE_CLUSTER,
                            .is_durable = span_ms >= 60000 || rng_chance(rng, 200)};
    world->raised = world->rule;
    world->raised.rate = (struct rate_rule){world->rule.rate.interval_ns / 2, burst * 2};
    world->quota = (struct usage_rule){
        .rate = {network_time(network, 0).wall_ms + 12 * UINT64_C(3600000),
                 PERIOD_DAY_HOURS},
        .quota = UINT64_MAX,
        .scope = USAGE_CLUSTER,
        .is_durable = true};
    world->has_changes = rng_chance(rng, 250);
    world->rate_per_ms = (double)burst / (double)span_ms;
    world->load = (double)rng_between(rng, 12, 40) / 10;
    for (unsigned i = 0; i < network->count; i++) {
        network->hosts[i].skew_ms = (int64_t)rng_below(rng, 4000) - 2000;
        start(world, i);
    }
}

static bool step(struct world *world)
{
    struct network *network = &world->network;
    unsigned number;
    const enum host_event event = network_step(network, &number);

    if (event == HOST_STARTED)
        start(world, number);
    else if (event != HOST_NONE)
        stop(world, &world->nodes[number], event == HOST_STOPPED);
    if (network->now_ms % 8000 == NETWORK_STEP_MS) {
        world->pattern = (unsigned)rng_below(&network->rng, 4);
        world->hot = (unsigned)rng_below(&network->rng, network->count);
        world->is_raised = world->has_changes && rng_chance(&network->rng, 500);
    }
    deliver(world);
    const bool is_good =
        polite_client(world) && greedy_client(world) && metered_client(world);
    for (unsigned i = 0; i < network->count; i++) {
        if (network_is_awake(network, i))
            turn(world, &world->nodes[i]);
    }
    return is_good;
}

bool usage_run(struct quota_run *run)
{
    struct world *world = calloc(1, sizeof *world);
    bool is_good = true;

    if (world == NULL)
        abort();
    network_init(&world->network, run, 1);
    begin(world);
    while (is_good && world->network.now_ms < run->seconds * 1000)
        is_good = step(world);
    is_good = is_good && check_end(world);
    if (run->is_verbose)
        printf("  usage: %u nodes %llu ms apart, burst %llu at %.3f/s%s: %llu of %llu "
               "admitted\n",
               world->network.count, (unsigned long long)world->network.delay_ms,
               (unsigned long long)world->rule.rate.burst, world->rate_per_ms * 1000,
               world->network.faults_end_ms == 0 ? ", calm" : "",
               (unsigned long long)world->greedy_admitted,
               (unsigned long long)world->greedy_offered);
    for (unsigned i = 0; i < world->network.count; i++) {
        if (world->network.hosts[i].is_up)
            stop(world, &world->nodes[i], false);
        buffer_deinit(&world->nodes[i].file);
    }
    network_deinit(&world->network);
    free(world);
    return is_good;
}
