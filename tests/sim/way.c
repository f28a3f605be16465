/* A region's egress path: one verdict covers the Services that fail together. The
 * simulator knows the true reachability, so it detects a path that is blamed for a
 * single Service, and a Service that is blocked on a machine that can reach it. */
#include "tests/sim/health.h"

#include "model/kinds/kind_cluster.h"
#include "resilience/breaker/egress_breaker.h"

#define AGREED_MS 500 /* until all, and the judge, go by the verdict on the way */
/* A vote is for 10 s, on failures of the 10 s before, or of a check of a second before. */
#define BLAMED_US 21000000

/* Short times, as for other breakers. */
void way_configure(struct health_node *health)
{
    static const struct cluster_verdicts usual = {.evidence_ms = 10000,
                                                  .confirm_ms = 2000,
                                                  .local_eject_ms = 10000,
                                                  .region_path = 2000,
                                                  .client_share = 5000};
    size_t count = 0;

    for (int i = 0; i < HEALTH_SERVICES; i++)
        count += health->exists[i];
    egress_breaker_rules(&health->way_rules, &usual, count, 0);
    health->way_rules.decay_ms = health_rules.decay_ms;
    health->way_rules.probe_timeout_ms = health_rules.probe_timeout_ms;
}

bool way_hook(void *owner, struct observer_service *ret_path)
{
    const struct health_node *health = owner;

    if (health->node->sim->schedule->services < HEALTH_SERVICES)
        return false;
    *ret_path = (struct observer_service){
        .rules = &health->way_rules, .request_ms = 1000, .check = OBSERVER_CHECK_CONNECT};
    return true;
}

/* ---- its probe ---- */

uint64_t way_asked(const struct health_node *health)
{
    uint64_t asked_ms = 0;

    for (int i = 0; i < HEALTH_SERVICES; i++) {
        const int name = i * (1 + HEALTH_ENDPOINTS);
        if (health->exists[i] &&
            observer_egress_may_probe(health->observer, health_name(name)) &&
            health->tags[name].asked_ms > asked_ms)
            asked_ms = health->tags[name].asked_ms;
    }
    return asked_ms;
}

int way_choose(struct health_node *health)
{
    const int first = (int)sim_between(health->node->sim, 0, HEALTH_SERVICES - 1);
    uint64_t asked_ms = 0;
    int chosen = -1;

    for (int i = 0; i < HEALTH_SERVICES; i++) {
        const int service = (first + i) % HEALTH_SERVICES;
        const int name = service * (1 + HEALTH_ENDPOINTS);
        if (!health->exists[service] ||
            !observer_egress_may_probe(health->observer, health_name(name)))
            continue;
        if (chosen < 0 || health->tags[name].asked_ms > asked_ms) {
            chosen = service;
            asked_ms = health->tags[name].asked_ms;
        }
    }
    return chosen;
}

/* ---- what must hold ---- */

/* By verdicts on its endpoints, be they lies. */
static bool has_endpoint(const struct sim *sim, int name, int region)
{
    for (int i = 1; i <= HEALTH_ENDPOINTS; i++)
        if (breaker_is_out(
                &sim->upstreams->keys[(name + i) * HEALTH_REGIONS + region].seen))
            return false;
    return true;
}

void way_said(struct health_node *health, int name, const struct observer_decision *word)
{
    struct sim *sim = health->node->sim;
    const int slot = health->node->slot;

    if (name >= HEALTH_WAY || name % (1 + HEALTH_ENDPOINTS) != 0)
        return;
    const int service = health_service(name);
    const bool is_cut =
        word->share == 0 && observer_is_cut(health->observer, health_name(name));
    const uint64_t failed_us = sim->upstreams->failed_us[service][slot];
    if (is_cut && !health->are_cut[service] &&
        has_endpoint(sim, name, health_region(sim, slot)) &&
        (failed_us == 0 || failed_us + HEALTH_LATE_US < sim->now_us))
        sim_violation(sim, "n%d reaches %.*s, and keeps its calls away as if it did not",
                      slot, SLICE_ARG(health_name(name)));
    health->are_cut[service] = is_cut;
}

/* Lately as many Services failed for it as the rule wants, or it knew them to be out. */
void way_check_vote(struct sim *sim, int region, const struct node_vote *vote)
{
    const struct sim_node *node = sim_node_of(sim, vote->node);
    const struct upstreams *upstreams = sim->upstreams;
    unsigned failed = 0;

    if (node == NULL || upstreams->lied_us[node->slot] + BLAMED_US > sim->now_us)
        return;
    for (int i = 0; i < HEALTH_SERVICES; i++) {
        const int name = i * (1 + HEALTH_ENDPOINTS);
        const uint64_t failed_us = upstreams->failed_us[i][node->slot];
        failed += (failed_us > 0 && failed_us + BLAMED_US > sim->now_us) ||
                  breaker_is_out(&upstreams->keys[name * HEALTH_REGIONS + region].seen) ||
                  !has_endpoint(sim, name, region);
    }
    if (failed < EGRESS_BREAKER_LEAST)
        sim_violation(sim, "n%d blames the way for %u services", node->slot, failed);
}

void way_check_other(struct sim *sim, int number, const struct breaker *after)
{
    const int region = number % HEALTH_REGIONS;
    const struct breaker *way =
        &sim->upstreams->keys[HEALTH_WAY * HEALTH_REGIONS + region].seen;
    char space[VERDICT_KEY_MAX];

    for (int i = 1; i <= SCHEDULE_SLOTS; i++)
        if (sim->upstreams->lied_us[i] > 0 &&
            sim->upstreams->lied_us[i] + HEALTH_LATE_US > sim->now_us)
            return;
    if (breaker_is_out(way) && after->since_ms > way->since_ms + AGREED_MS)
        sim_violation(sim, "%.*s opens, though it is the way that is broken",
                      SLICE_ARG(health_key(number, space)));
}
