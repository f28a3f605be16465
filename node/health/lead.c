/* The judge's hands, while this node leads: what it wants is proposed, one entry at a time,
 * and it hears of what came of it once that is visible here. */
#include "node/health/health_inner.h"

#include "base/instant.h"
#include "raft/fsm/verdicts.h"
#include "verdict/breaker/path.h"

#include <stdlib.h>

#define RATE_PER_S 200 /* where there is no Cluster object: its defaults */
#define BURST      2000

static size_t regions_of_nodes(const struct health *health,
                               struct slice regions[NODES_LIMIT])
{
    size_t count = 0;

    for (size_t i = 0; i < health->node_count; i++) {
        size_t known = 0;
        regions[count] = slice_from_string(health->nodes[i].region);
        while (!slice_equal(regions[known], regions[count]))
            known++;
        count += known == count;
    }
    return count;
}

/* By what DNS told the key's region. `count` becomes that of all regions' endpoints, as
 * those that are out are counted so. What cannot be read just now is no reason to forget a
 * verdict. */
static bool has_endpoint(const struct health *health, const struct target_service *service,
                         const struct verdict_key *key, uint32_t *count)
{
    const struct health_options *options = &health->options;
    struct slice regions[NODES_LIMIT];
    bool has = true, has_any;

    if (service->name_count == 0 || options->seen == NULL)
        return snapshot_endpoint(service, key->endpoint) != NULL;
    options->seen(options->env, service, &key->region, 1, key->endpoint, count, &has);
    options->seen(options->env, service, regions, regions_of_nodes(health, regions),
                  key->endpoint, count, &has_any);
    return has;
}

/* By the configuration that this node serves. */
static bool rules_of(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    struct verdict_key parts;

    if (!verdict_key_parse(key, &parts))
        return false;
    const struct health *health = owner;
    if (path_is_key(key)) {
        if (health->snapshot == NULL || !snapshot_path_rules(health->snapshot)->is_enabled)
            return false;
        *ret_rules = *snapshot_path_rules(health->snapshot);
        return true;
    }
    const struct target_service *service = scene_service(health, parts.service);
    if (service == NULL)
        return false;
    if (parts.route.size > 0 &&
        (health->format < RULES_ROUTE_FORMAT ||
         snapshot_route_board(health->snapshot, service, parts.route) == NULL))
        return false;
    uint32_t count = service->watch->rules.endpoints;
    if (parts.endpoint.size > 0 && !has_endpoint(health, service, &parts, &count))
        return false;
    *ret_rules = service->watch->rules;
    ret_rules->endpoints = count;
    ret_rules->revision = service->revision;
    rules_limit_to_format(ret_rules, health->format);
    return true;
}

static void on_time(struct wheel_timer *timer, uint64_t now_ms)
{
    struct health *health = container_of(timer, struct health, judge_timer);

    (void)now_ms;
    lead_turn(health);
}

bool lead_open(struct health *health)
{
    const struct judge_options options = {
        .rules = rules_of, .owner = health, .rate_per_s = RATE_PER_S, .burst = BURST};

    health->judge_timer.fire = on_time;
    health->judge = judge_new(&options);
    return health->judge != NULL;
}

void lead_close(struct health *health)
{
    judge_free(health->judge);
    health->judge = NULL;
}

static void tell_nodes(struct health *health)
{
    struct judge_node nodes[NODES_LIMIT];
    size_t count = 0;

    for (size_t i = 0; i < health->node_count; i++) {
        const struct health_node *node = &health->nodes[i];
        if (!node->is_witness) /* it serves nobody, so it sees nothing */
            nodes[count++] = (struct judge_node){.id = node->id,
                                                 .region = slice_from_string(node->region),
                                                 .is_live = scene_is_live(health, node)};
    }
    judge_nodes(health->judge, nodes, count);
}

static void propose(struct health *health, const struct judge_work *work)
{
    const struct command_header header = {.wall_ms = instant_wall_ms()};
    struct health_call *call = calloc(1, sizeof *call);

    if (call != NULL) {
        member_call_init(&call->member, MEMBER_PROPOSE, &health->mailbox);
        call->type = CALL_PROPOSE;
        call->term = health->led_term;
        if (work->is_tick ? tick_encode(&call->member.payload, &header)
                          : verdicts_encode(&call->member.payload, &header, work->acts,
                                            work->act_count)) {
            if (health_call_post(health, call))
                return;
        } else {
            member_call_deinit(&call->member);
            free(call);
        }
    }
    judge_settle(health->judge, health_time(health).log_ms);
}

void lead_returned(struct health *health, struct health_call *call)
{
    if (call->term != health->led_term)
        return;
    scene_read(health, false);
    judge_settle(health->judge, health_time(health).log_ms);
}

/* Elected anew, or not any more. */
static bool follow_term(struct health *health, uint64_t log_ms)
{
    bool is_leading = health->is_leading && health->has_format;

    if (!is_leading) {
        health->led_term = 0;
        return false;
    }
    if (health->led_term != health->term) {
        health->led_term = health->term;
        judge_lead(health->judge, log_ms);
        tell_nodes(health);
        scene_read(health, true);
    }
    tell_nodes(health);
    return true;
}

void lead_turn(struct health *health)
{
    struct judge_work work;
    uint64_t log_ms = health_time(health).log_ms;

    if (!follow_term(health, log_ms))
        return;
    judge_take(health->judge, log_ms, &work);
    for (size_t i = 0; i < work.ask_count; i++)
        tell_ask(health, work.asks[i].node, work.asks[i].key);
    if (work.is_tick || work.act_count > 0)
        propose(health, &work);
    uint64_t next_ms = judge_next_ms(health->judge, log_ms);
    if (next_ms == UINT64_MAX)
        loop_stop_timer(&health->loop, &health->judge_timer);
    else
        loop_start_timer(&health->loop, &health->judge_timer,
                         next_ms > log_ms ? next_ms - log_ms : 1);
}
