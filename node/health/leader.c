/* Runs the arbiter while this node leads. Its decisions are proposed one log entry at a
 * time, and it learns the result once the entry is visible on this node. */
#include "node/health/health_internal.h"

#include "base/time.h"
#include "raft/fsm/verdicts.h"
#include "resilience/breaker/egress_breaker.h"

#include <stdlib.h>

#define RATE_PER_S 200 /* the defaults if there is no Cluster resource */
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

/* Uses the addresses that DNS returned in the key's region. `count` becomes the number of
 * endpoints in all regions, because ejected endpoints are counted that way. A read failure
 * is no reason to drop a verdict. */
static bool has_endpoint(const struct health *health, const struct target_service *service,
                         const struct verdict_key *key, uint32_t *count)
{
    const struct health_options *options = &health->options;
    struct slice regions[NODES_LIMIT];
    bool has = true, has_any;

    if (service->name_count == 0 || options->seen == NULL)
        return runtime_config_endpoint(service, key->endpoint) != NULL;
    options->seen(options->env, service, &key->region, 1, key->endpoint, count, &has);
    options->seen(options->env, service, regions, regions_of_nodes(health, regions),
                  key->endpoint, count, &has_any);
    return has;
}

/* Uses the configuration that this node serves. */
static bool rules_of(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    struct verdict_key parts;

    if (!verdict_key_parse(key, &parts))
        return false;
    const struct health *health = owner;
    if (egress_breaker_is_key(key)) {
        if (health->runtime == NULL ||
            !runtime_config_egress_rules(health->runtime)->is_enabled)
            return false;
        *ret_rules = *runtime_config_egress_rules(health->runtime);
        return true;
    }
    const struct target_service *service = cluster_view_service(health, parts.service);
    if (service == NULL)
        return false;
    if (parts.route.size > 0 &&
        (health->format < RULES_ROUTE_FORMAT ||
         runtime_config_route_health_state(health->runtime, service, parts.route) == NULL))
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
    struct health *health = container_of(timer, struct health, arbiter_timer);

    (void)now_ms;
    leader_turn(health);
}

bool leader_open(struct health *health)
{
    const struct arbiter_options options = {
        .rules = rules_of, .owner = health, .rate_per_s = RATE_PER_S, .burst = BURST};

    health->arbiter_timer.fire = on_time;
    health->arbiter = arbiter_new(&options);
    return health->arbiter != NULL;
}

void leader_close(struct health *health)
{
    arbiter_free(health->arbiter);
    health->arbiter = NULL;
}

static void update_nodes(struct health *health)
{
    struct arbiter_node nodes[NODES_LIMIT];
    size_t count = 0;

    for (size_t i = 0; i < health->node_count; i++) {
        const struct health_node *node = &health->nodes[i];
        if (!node->is_witness) /* it serves no traffic, so it observes nothing */
            nodes[count++] =
                (struct arbiter_node){.id = node->id,
                                      .region = slice_from_string(node->region),
                                      .is_live = cluster_view_is_live(health, node)};
    }
    arbiter_nodes(health->arbiter, nodes, count);
}

static void propose(struct health *health, const struct arbiter_work *work)
{
    const struct command_header header = {.wall_ms = time_wall_ms()};
    struct health_call *call = calloc(1, sizeof *call);

    if (call != NULL) {
        member_request_init(&call->member, MEMBER_PROPOSE, &health->mailbox);
        call->type = CALL_PROPOSE;
        call->term = health->led_term;
        if (work->is_tick ? tick_encode(&call->member.payload, &header)
                          : verdicts_encode(&call->member.payload, &header, work->acts,
                                            work->act_count)) {
            if (health_call_post(health, call))
                return;
        } else {
            member_request_deinit(&call->member);
            free(call);
        }
    }
    arbiter_settle(health->arbiter, health_time(health).log_ms);
}

void leader_returned(struct health *health, struct health_call *call)
{
    if (call->term != health->led_term)
        return;
    cluster_view_read(health, false);
    arbiter_settle(health->arbiter, health_time(health).log_ms);
}

/* Handles winning an election or losing leadership. */
static bool follow_term(struct health *health, uint64_t log_ms)
{
    bool is_leading = health->is_leading && health->has_format;

    if (!is_leading) {
        health->led_term = 0;
        return false;
    }
    if (health->led_term != health->term) {
        health->led_term = health->term;
        arbiter_lead(health->arbiter, log_ms);
        update_nodes(health);
        cluster_view_read(health, true);
    }
    update_nodes(health);
    return true;
}

void leader_turn(struct health *health)
{
    struct arbiter_work work;
    uint64_t log_ms = health_time(health).log_ms;

    if (!follow_term(health, log_ms))
        return;
    arbiter_take(health->arbiter, log_ms, &work);
    for (size_t i = 0; i < work.ask_count; i++)
        report_ask(health, work.asks[i].node, work.asks[i].key);
    if (work.is_tick || work.act_count > 0)
        propose(health, &work);
    uint64_t next_ms = arbiter_next_ms(health->arbiter, log_ms);
    if (next_ms == UINT64_MAX)
        loop_stop_timer(&health->loop, &health->arbiter_timer);
    else
        loop_start_timer(&health->loop, &health->arbiter_timer,
                         next_ms > log_ms ? next_ms - log_ms : 1);
}
