/* The nodes, their messages and the faults. A step is 5 ms of true time. */
#include "base/rng.h"
#include "node/policy/limits/quota_client.h"
#include "resilience/quota/quota_owner.h"
#include "tests/sim/quota/fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STEP_MS    5u
#define NODES      8u
#define LETTERS    4096u
#define WAITS_MS   100u
#define WAITERS    64u
#define KEY        0x1234567890abcdefull
#define NOBODY     NODES
#define ELECTION_S 1
#define REGIONS    3u /* node i is in region i % REGIONS */

enum letter_type { ASK, GRANT, LEASE_REQUEST, PING, CONFIRM, PONG };
struct letter {
    enum letter_type type;
    unsigned from, to;
    uint64_t at_ms, asked_ms, version, ranges;
    struct quota_ask ask;
    struct quota_grant grant;
};

struct node {
    bool is_member, is_up, is_late;
    uint64_t paused_until_ms;
    uint64_t offset_ms, slept_ms; /* slept: CLOCK_MONOTONIC stood still */
    int drift;                    /* of ten thousand */
    struct quota_table table;
    struct quota_client *asker;
    struct quota_owner *owner;
    struct quota_lead lead;
    struct quota_record record; /* visible here */
    uint64_t pinged_ms, start_ms;
    uint64_t waiting[WAITERS]; /* until when; 0: free */
};

struct world {
    struct quota_run *run;
    struct rng rng;
    uint64_t now_ms; /* true */
    unsigned count;
    struct node nodes[NODES];
    bool is_cut[NODES][NODES];
    uint64_t heals_ms, slow_ms;
    struct quota_record log;
    unsigned leader;
    uint64_t lost_ms; /* when the last leader was lost */
    struct letter letters[LETTERS];
    unsigned letter_count;
    struct quota_rule rule;
    double limit_per_ms, level, load, owed[NODES];
    unsigned hot;
    struct quota_leases leases; /* as configured */
    uint32_t shares[REGIONS];
    uint64_t unsettled_ms; /* when some node last had other shares to allow for */
};

static uint64_t boot_ms(const struct world *world, const struct node *node)
{
    return node->offset_ms + world->now_ms +
           (uint64_t)((int64_t)world->now_ms * node->drift / 10000);
}

static uint64_t mono_ms(const struct world *world, const struct node *node)
{
    return boot_ms(world, node) - node->slept_ms;
}

static bool is_awake(const struct world *world, unsigned i)
{
    return world->nodes[i].is_up && world->now_ms >= world->nodes[i].paused_until_ms;
}

static bool is_heard(const struct world *world, unsigned from, unsigned to)
{
    return from == to || (!world->is_cut[from][to] && world->nodes[to].is_up);
}

/* Hears, and is heard by, more than half. */
static bool has_quorum(const struct world *world, unsigned i)
{
    unsigned members = 0, heard = 0;

    for (unsigned k = 0; k < world->count; k++) {
        members += world->nodes[k].is_member;
        heard += world->nodes[k].is_member && is_awake(world, k) && is_heard(world, i, k) &&
                 is_heard(world, k, i);
    }
    return is_awake(world, i) && world->nodes[i].is_member && heard * 2 > members;
}

static void send(struct world *world, struct letter *letter)
{
    uint64_t most_ms = world->now_ms < world->slow_ms ? 3000 : 6;

    if (world->letter_count == LETTERS || !is_heard(world, letter->from, letter->to) ||
        (world->now_ms < world->slow_ms && rng_chance(&world->rng, 100)))
        return;
    letter->at_ms =
        world->now_ms + (letter->from == letter->to ? 0 : rng_below(&world->rng, most_ms));
    world->letters[world->letter_count++] = *letter;
}

/* ---- nodes ---- */

static void node_die(struct node *node)
{
    if (!node->is_up)
        return;
    quota_table_deinit(&node->table);
    quota_client_free(node->asker);
    quota_owner_free(node->owner);
    node->is_up = false;
}

static void node_live(struct world *world, unsigned i)
{
    struct node *node = &world->nodes[i];

    node->is_up = quota_table_init(&node->table);
    node->start_ms = boot_ms(world, node) + quota_times_of(&world->log).floor_ms;
    node->table.start_ms = node->start_ms;
    node->table.has_owner = true;
    node->asker = quota_client_new(&node->table, i + 1);
    node->owner = quota_owner_new(rng_next(&world->rng), 1000);
    node->paused_until_ms = 0;
    memset(node->waiting, 0, sizeof node->waiting);
    if (node->asker == NULL || node->owner == NULL)
        abort();
}

static uint32_t members_of(const struct world *world, struct quota_node nodes[NODES])
{
    uint32_t count = 0;

    for (unsigned i = 0; i < world->count; i++) {
        if (world->nodes[i].is_member)
            nodes[count++] =
                (struct quota_node){i + 1, 7 + i % REGIONS, world->shares[i % REGIONS],
                                    world->nodes[i].is_late};
    }
    return count;
}

static void node_see(struct world *world, unsigned i)
{
    struct node *node = &world->nodes[i];
    const struct quota_member *member = quota_member_of(&world->log, i + 1);
    struct quota_node nodes[NODES];
    const uint32_t count = members_of(world, nodes);

    node->record = world->log;
    node->table.times = quota_times_of(&node->record);
    node->table.floor = world->log.version == 0
                            ? quota_first_part(nodes, count, i + 1, false)
                        : member == NULL ? 0
                                         : member->shared.used;
    node->table.start_ms = world->log.version == 0 ? 0 : node->start_ms;
    quota_owner_record(node->owner, &node->record, i + 1);
}

static unsigned owner_of(const struct node *node)
{
    uint32_t range = quota_range_of(&node->record, 0, KEY);
    return range == UINT32_MAX || node->record.ranges[range].owner == 0
               ? NOBODY
               : (unsigned)node->record.ranges[range].owner - 1;
}

static void node_turn(struct world *world, unsigned i)
{
    struct node *node = &world->nodes[i];
    uint64_t now_ms = boot_ms(world, node);
    struct quota_ask asks[4];

    if (node->record.version != world->log.version && world->leader != NOBODY &&
        is_heard(world, world->leader, i) && rng_chance(&world->rng, 100))
        node_see(world, i);
    if (now_ms >= node->pinged_ms + node->table.times.stand_ms && world->leader != NOBODY) {
        node->pinged_ms = now_ms;
        send(world, &(struct letter){.type = PING,
                                     .from = i,
                                     .to = world->leader,
                                     .asked_ms = now_ms,
                                     .version = node->record.version});
    }
    uint32_t count = quota_client_take(node->asker, now_ms, asks, 4);
    for (uint32_t k = 0; k < count; k++) {
        if (owner_of(node) != NOBODY)
            send(world, &(struct letter){.type = ASK,
                                         .from = i,
                                         .to = owner_of(node),
                                         .asked_ms = now_ms,
                                         .ask = asks[k]});
    }
}

static void leader_turn(struct world *world)
{
    struct node *node = &world->nodes[world->leader];
    struct quota_node nodes[NODES];
    struct quota_record next;
    const uint32_t count = members_of(world, nodes);

    if (node->record.version == world->log.version &&
        quota_lead_next(&node->lead, &node->record, nodes, count, world->leases,
                        mono_ms(world, node), &next)) {
        world->log = next;
        node_see(world, world->leader);
    }
    quota_lead_settled(&node->lead);
}

/* ---- letters ---- */

static void take_ask(struct world *world, const struct letter *letter)
{
    struct node *node = &world->nodes[letter->to];
    struct letter answer = {.type = GRANT,
                            .from = letter->to,
                            .to = letter->from,
                            .asked_ms = letter->asked_ms};
    struct quota_lease_request floor_requests[NODES];
    uint64_t now_ms = boot_ms(world, node);

    if (!quota_owner_ask(node->owner, &letter->ask, now_ms, &answer.grant))
        return;
    send(world, &answer);
    uint32_t count =
        quota_owner_floor_requests(node->owner, KEY, now_ms, floor_requests, NODES);
    for (uint32_t i = 0; i < count; i++)
        send(world, &(struct letter){.type = LEASE_REQUEST,
                                     .from = letter->to,
                                     .to = (unsigned)floor_requests[i].node - 1,
                                     .ask = floor_requests[i].ask});
}

static void take(struct world *world, struct letter *letter)
{
    struct node *node = &world->nodes[letter->to];
    uint64_t now_ms = boot_ms(world, node);

    switch (letter->type) {
    case ASK:
        take_ask(world, letter);
        break;
    case GRANT:
        quota_client_granted(node->asker, &letter->grant, letter->asked_ms, now_ms);
        break;
    case LEASE_REQUEST:
        quota_client_lend_floor(node->asker, &letter->ask, now_ms);
        break;
    case PING:
        if (letter->to != world->leader)
            break;
        quota_lead_heard(&node->lead, letter->from + 1, letter->version,
                         mono_ms(world, node));
        letter->type = CONFIRM; /* a round trip with a majority */
        letter->at_ms = world->now_ms + rng_below(&world->rng, 30);
        world->letters[world->letter_count++] = *letter;
        break;
    case CONFIRM:
        if (letter->to != world->leader || !has_quorum(world, letter->to))
            break;
        send(world, &(struct letter){.type = PONG,
                                     .from = letter->to,
                                     .to = letter->from,
                                     .asked_ms = letter->asked_ms,
                                     .version = node->record.version,
                                     .ranges = quota_lead_answer(&node->lead, &node->record,
                                                                 letter->from + 1,
                                                                 mono_ms(world, node))});
        break;
    case PONG:
        quota_owner_confirmed(node->owner, letter->version, letter->ranges,
                              letter->asked_ms, now_ms);
        break;
    }
}

static void deliver(struct world *world)
{
    for (unsigned i = 0; i < world->letter_count;) {
        struct letter letter = world->letters[i];
        if (world->now_ms < letter.at_ms ||
            (world->nodes[letter.to].is_up && !is_awake(world, letter.to))) {
            i++;
            continue;
        }
        world->letters[i] = world->letters[--world->letter_count];
        if (world->nodes[letter.to].is_up && world->letter_count < LETTERS)
            take(world, &letter);
    }
}

/* ---- troubles ---- */

static void elect(struct world *world)
{
    if (world->leader != NOBODY && has_quorum(world, world->leader)) {
        world->lost_ms = world->now_ms;
        if (!world->run->is_calm &&
            rng_chance(&world->rng, 0 + (world->now_ms % 7000 == 0)))
            world->leader = NOBODY;
        return;
    }
    if (world->now_ms < world->lost_ms + ELECTION_S * 1000)
        return;
    world->leader = NOBODY;
    unsigned first = (unsigned)rng_below(&world->rng, world->count);
    for (unsigned k = 0; k < world->count; k++) {
        unsigned i = (first + k) % world->count;
        if (!has_quorum(world, i))
            continue;
        world->leader = i;
        node_see(world, i);
        quota_lead_begin(&world->nodes[i].lead, mono_ms(world, &world->nodes[i]));
        return;
    }
}

static void trouble(struct world *world)
{
    struct rng *rng = &world->rng;
    unsigned i = (unsigned)rng_below(rng, world->count);
    struct node *node = &world->nodes[i];
    uint64_t for_ms = rng_between(rng, 100, 25000);

    switch (rng_below(rng, 8)) {
    case 0: /* alone */
        for (unsigned k = 0; k < world->count; k++)
            world->is_cut[i][k] = world->is_cut[k][i] = true;
        world->heals_ms = world->now_ms + for_ms;
        break;
    case 1: /* one way */
        for (unsigned k = 0; k < world->count; k++)
            world->is_cut[i][k] = rng_chance(rng, 700);
        world->heals_ms = world->now_ms + for_ms;
        break;
    case 2:
        world->is_cut[i][rng_below(rng, world->count)] = true;
        world->heals_ms = world->now_ms + for_ms;
        break;
    case 3: /* stopped; or the machine sleeps */
        if (!is_awake(world, i))
            break;
        node->paused_until_ms = world->now_ms + for_ms;
        if (rng_chance(rng, 300))
            node->slept_ms += for_ms * 98 / 100;
        break;
    case 4:
        if (node->is_up && rng_chance(rng, 500))
            node_die(node);
        break;
    case 5:
        world->slow_ms = world->now_ms + for_ms / 2;
        break;
    case 6: /* one more */
        if (world->count < NODES && world->leader != NOBODY) {
            world->nodes[world->count] =
                (struct node){.is_member = true,
                              .is_late = true,
                              .offset_ms = rng_between(rng, 10000, 1000000)};
            node_live(world, world->count++);
        }
        break;
    case 7: /* one is dead, and taken out */
        if (!node->is_up && node->is_member && world->leader != NOBODY)
            node->is_member = false;
        break;
    }
}

static void configure(struct world *world)
{
    static const uint32_t ownerships_ms[] = {500, 1500, 5000, 15000};
    static const uint32_t grants_ms[] = {100, 500, 2000, 6000};
    struct rng *rng = &world->rng;
    uint32_t left = 10; /* tenths */

    if (rng_chance(rng, 600)) {
        world->leases.ownership_ms = ownerships_ms[rng_below(rng, 4)];
        world->leases.grant_ms = grants_ms[rng_below(rng, 4)];
        return;
    }
    for (unsigned i = 0; i < REGIONS; i++) {
        uint32_t tenths = (uint32_t)rng_below(rng, left + 1);
        world->shares[i] =
            rng_chance(rng, 500) ? QUOTA_BY_DEMAND : tenths * (QUOTA_WHOLE / 10);
        left -= tenths;
    }
    world->unsettled_ms = world->now_ms;
}

static void active_alerts(struct world *world)
{
    if (world->run->seed % 2 == 0 && !world->run->is_calm &&
        world->now_ms % 1000 == STEP_MS &&
        rng_chance(&world->rng, world->now_ms < 1000 ? 700 : 70))
        configure(world);
    if (world->now_ms % 100 == 0 && !world->run->is_calm && rng_chance(&world->rng, 25))
        trouble(world);
    if (world->now_ms >= world->heals_ms)
        memset(world->is_cut, 0, sizeof world->is_cut);
    for (unsigned i = 0; i < world->count; i++) {
        if (!world->nodes[i].is_up && world->nodes[i].is_member &&
            rng_chance(&world->rng, 2))
            node_live(world, i), node_see(world, i);
    }
}

/* ---- calls ---- */

static bool call(struct world *world, struct node *node, bool *ret_is_hopeful)
{
    uint64_t now_ns = boot_ms(world, node) * 1000000;
    struct rate_decision answer =
        quota_table_ask(&node->table, &world->rule, KEY, 1, now_ns, ret_is_hopeful);

    if (!answer.is_admitted ||
        !quota_table_take(&node->table, &world->rule, KEY, 1, now_ns))
        return false;
    world->level += 1;
    world->run->admitted += 1;
    return true;
}

static void calls(struct world *world, unsigned i, double share)
{
    struct node *node = &world->nodes[i];
    bool is_hopeful;

    for (unsigned k = 0; k < WAITERS; k++) {
        if (node->waiting[k] == 0)
            continue;
        if (call(world, node, &is_hopeful) || world->now_ms >= node->waiting[k])
            node->waiting[k] = 0;
    }
    world->owed[i] += world->load * world->limit_per_ms * STEP_MS * share * 2 *
                      (double)rng_below(&world->rng, 1000) / 1000;
    for (; world->owed[i] >= 1; world->owed[i] -= 1) {
        if (call(world, node, &is_hopeful) || !is_hopeful)
            continue;
        for (unsigned k = 0; k < WAITERS; k++) {
            if (node->waiting[k] == 0) {
                node->waiting[k] = world->now_ms + WAITS_MS;
                break;
            }
        }
    }
}

static void traffic(struct world *world)
{
    double sum = 0, load = world->load < 1 ? world->load : 1;

    if (world->now_ms % 10000 == 0)
        world->hot = (unsigned)rng_below(&world->rng, world->count);
    for (unsigned i = 0; i < world->count; i++)
        sum += 1.0 / ((i + 1) * (i + 1));
    for (unsigned i = 0; i < world->count; i++) {
        unsigned k = (i + world->hot) % world->count;
        if (is_awake(world, k))
            calls(world, k, 1.0 / ((i + 1) * (i + 1)) / sum);
    }
    world->run->possible += load * world->limit_per_ms * STEP_MS;
}

/* ---- what must hold ---- */

/* Once all have gone by the same shares for longer than any grant lasts. */
static bool check_shares(struct world *world)
{
    uint64_t sums[REGIONS] = {0};

    for (unsigned i = 0; i < world->count; i++) {
        const struct node *node = &world->nodes[i];
        const struct quota_member *member = quota_member_of(&node->record, i + 1);
        if (!node->is_up)
            continue;
        if (member == NULL || node->record.version != world->log.version ||
            member->share != world->shares[i % REGIONS])
            world->unsettled_ms = world->now_ms;
        sums[i % REGIONS] += quota_table_usable(&node->table, &world->rule, KEY,
                                                boot_ms(world, node) * 1000000);
    }
    if (world->now_ms < world->unsettled_ms + 7000 || world->rule.rate.burst < 10)
        return true;
    for (unsigned i = 0; i < REGIONS; i++) {
        if (sums[i] <= world->shares[i])
            continue;
        snprintf(world->run->why, sizeof world->run->why,
                 "a region uses %.1f %% for its %u %% at %llu ms", (double)sums[i] / 10000,
                 world->shares[i] / 10000, (unsigned long long)world->now_ms);
        return false;
    }
    return true;
}

static bool check(struct world *world)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < world->count; i++) {
        const struct node *node = &world->nodes[i];
        if (node->is_up)
            sum += quota_table_usable(&node->table, &world->rule, KEY,
                                      boot_ms(world, node) * 1000000);
    }
    if (sum > QUOTA_WHOLE) {
        snprintf(world->run->why, sizeof world->run->why,
                 "%.1f %% of the limit in use at %llu ms", (double)sum / 10000,
                 (unsigned long long)world->now_ms);
        return false;
    }
    if (world->level > (double)world->rule.rate.burst + 0.5) {
        snprintf(world->run->why, sizeof world->run->why,
                 "%.2f calls of %llu at once, at %llu ms", world->level,
                 (unsigned long long)world->rule.rate.burst,
                 (unsigned long long)world->now_ms);
        return false;
    }
    return true;
}

static void begin(struct world *world)
{
    static const uint64_t bursts[] = {1, 5, 20, 100, 1000};
    static const uint64_t spans_ms[] = {200, 1000, 1000, 5000, 60000};
    struct rng *rng = &world->rng;

    rng_init(rng, world->run->seed);
    world->leases = QUOTA_LEASES;
    for (unsigned i = 0; i < REGIONS; i++)
        world->shares[i] = QUOTA_BY_DEMAND;
    world->run->is_calm = rng_chance(rng, 150);
    world->count = (unsigned)rng_between(rng, 2, 6);
    uint64_t burst = bursts[rng_below(rng, 5)], span_ms = spans_ms[rng_below(rng, 5)];
    world->rule = (struct quota_rule){
        .rate = {.burst = burst, .interval_ns = span_ms * 1005000 / burst},
        .kind = rng_chance(rng, 200) ? QUOTA_STRICT : 0};
    world->limit_per_ms = (double)burst / (double)span_ms;
    world->load = (double)rng_between(rng, 3, 30) / 10;
    for (unsigned i = 0; i < world->count; i++) {
        world->nodes[i].is_member = true;
        world->nodes[i].offset_ms = rng_between(rng, 10000, 1000000);
        world->nodes[i].drift = (int)rng_between(rng, 0, 200) - 100;
        node_live(world, i);
    }
    for (unsigned i = 0; i < world->count; i++)
        node_see(world, i);
    world->leader = NOBODY;
}

bool quota_run(struct quota_run *run)
{
    struct world *world = calloc(1, sizeof *world);
    bool is_good = true;

    if (world == NULL)
        abort();
    world->run = run;
    begin(world);
    while (is_good && world->now_ms < run->seconds * 1000) {
        world->now_ms += STEP_MS;
        /* The fastest clock that is allowed for, less what the rule holds back. */
        world->level -= world->limit_per_ms * STEP_MS * 1.006;
        if (world->level < 0)
            world->level = 0;
        active_alerts(world);
        elect(world);
        deliver(world);
        if (world->leader != NOBODY && is_awake(world, world->leader))
            leader_turn(world);
        for (unsigned i = 0; i < world->count; i++) {
            if (is_awake(world, i))
                node_turn(world, i);
        }
        traffic(world);
        is_good = check(world) && check_shares(world);
    }
    if (run->is_verbose)
        printf("seed %llu: %u nodes, burst %llu in %llu ms%s, load %.1f%s: %.1f %%\n",
               (unsigned long long)run->seed, world->count,
               (unsigned long long)world->rule.rate.burst,
               (unsigned long long)(world->rule.rate.burst * world->rule.rate.interval_ns /
                                    1005000),
               world->rule.kind != 0 ? " strict" : "", world->load,
               run->is_calm ? ", calm" : "", run->admitted * 100 / run->possible);
    for (unsigned i = 0; i < world->count; i++)
        node_die(&world->nodes[i]);
    free(world);
    return is_good;
}
