/* The simulated upstreams. A fault's amount selects the Service, its endpoints, whether
 * connections fail too, and whether requests hang. */
#include "tests/sim/health.h"

#include "resilience/breaker/observer_internal.h"

#include <stdlib.h>

#define LATENCY_US  20000
#define CHECK_TURNS 10 /* a check of each endpoint every second */
#define FALL        3
#define RISE        2
#define OUTCOMES    (OBSERVER_UNREACHABLE + 1)
#define CLIENTS     20

struct call {
    int name, slot;  /* of an endpoint */
    uint64_t client; /* 0: a check, which only connects */
};

/* All Services, or all but some: for a region, or one machine of it. */
static bool way_is_cut(const struct sim *sim, const struct fault *fault, int victim,
                       const struct call *call)
{
    const int spared = (int)(fault->amount % 3);
    const bool is_one = fault->amount / 4 % 4 == 0;

    return health_service(call->name) >= spared &&
           (is_one ? victim == call->slot
                   : health_region(sim, victim) == health_region(sim, call->slot));
}

bool upstreams_refuses_connections(const struct fault *fault)
{
    return fault->kind == FAULT_WAY ||
           (fault->kind != FAULT_POISON && fault->amount / 8 % 2 == 0);
}

static bool hits(const struct sim *sim, size_t index, const struct call *call)
{
    const struct fault *fault = &sim->schedule->faults[index];
    const int service = health_service(call->name);
    const int endpoint = call->name % (1 + HEALTH_ENDPOINTS) - 1;
    const unsigned which = fault->amount / 2 % 4;
    const int victim = sim->victims[index];

    if (!sim->active[index])
        return false;
    if (fault->kind == FAULT_POISON)
        return call->client >= HEALTH_POISON;
    if (fault->kind == FAULT_WAY)
        return way_is_cut(sim, fault, victim, call);
    if ((int)(fault->amount % sim->schedule->services) != service ||
        (which != 0 && which != 3 && (int)which - 1 != endpoint) ||
        (call->client == 0 && !upstreams_refuses_connections(fault)))
        return false;
    switch (fault->kind) {
    case FAULT_UPSTREAM:
        return true;
    case FAULT_UPSTREAM_FLAPS:
        return sim->now_us / 1000 / (200 + fault->amount % 4000) % 2 == 0;
    case FAULT_UPSTREAM_PATH:
        return victim == call->slot;
    case FAULT_UPSTREAM_REGION:
        return health_region(sim, victim) == health_region(sim, call->slot);
    default:
        return false;
    }
}

/* Whether the request succeeds. If not, *ret_hangs says that it gets no response. */
static bool succeeds(struct sim *sim, const struct call *call, bool *ret_hangs)
{
    struct upstreams *upstreams = sim->upstreams;
    const int service = health_service(call->name);
    bool is_well = true;

    *ret_hangs = false;
    for (size_t i = 0; i < sim->schedule->count; i++) {
        const struct fault *fault = &sim->schedule->faults[i];
        if (fault->kind < FAULT_UPSTREAM || !hits(sim, i, call))
            continue;
        is_well = false;
        *ret_hangs = *ret_hangs || fault->amount / 16 % 2 == 1;
        /* The failures of one client or one route are not the upstream's. */
        if (fault->kind != FAULT_POISON)
            upstreams->failed_us[service][call->slot] = sim->now_us;
    }
    return is_well;
}

static bool is_unreachable(const struct sim *sim, const struct call *call)
{
    const struct call check = {call->name, call->slot, 0};

    for (size_t i = 0; i < sim->schedule->count; i++)
        if (sim->schedule->faults[i].kind >= FAULT_UPSTREAM && hits(sim, i, &check))
            return true;
    return false;
}

bool upstreams_has_checks(const struct sim *sim, int service)
{
    return service == 0 || sim->schedule->seed % 2 == 0;
}

bool upstreams_lies(const struct sim *sim, int slot)
{
    for (size_t i = 0; i < sim->schedule->count; i++)
        if (sim->active[i] && sim->schedule->faults[i].kind == FAULT_LIAR &&
            sim->victims[i] == slot)
            return true;
    return false;
}

/* ---- the beginning, and the operator ---- */

void upstreams_begin(struct sim *sim)
{
    static const unsigned rates[] = {0, 1, 5, 30, 30};

    health_choose_rules(sim->schedule->seed);
    sim->upstreams = calloc(1, sizeof *sim->upstreams);
    if (sim->upstreams == NULL)
        abort();
    for (int service = 0; service < (int)sim->schedule->services; service++) {
        sim->upstreams->versions[service] = 1;
        for (int slot = 1; slot <= SCHEDULE_SLOTS; slot++)
            sim->upstreams->rates[service][slot] = rates[sim_between(sim, 0, 4)];
    }
}

void upstreams_fault(struct sim *sim, const struct fault *fault)
{
    struct upstreams *upstreams = sim->upstreams;

    if (upstreams == NULL)
        return;
    served_fault(sim, fault);
    const int service = (int)(fault->amount % sim->schedule->services);
    if (fault->kind == FAULT_SERVICE_EDIT)
        upstreams->versions[service]++;
    if (fault->kind == FAULT_SERVICE_GONE)
        upstreams->are_gone[service] = true;
    if (fault->kind == FAULT_REGION_ORDER) {
        upstreams->is_order_wanted = true;
        upstreams->order_amount = fault->amount;
    }
    if (fault->kind == FAULT_FORCE) {
        upstreams->is_force_wanted = true;
        upstreams->force_amount = fault->amount;
    }
}

void upstreams_fault_end(struct sim *sim, const struct fault *fault)
{
    if (sim->upstreams != NULL && fault->kind == FAULT_SERVICE_GONE)
        sim->upstreams->are_gone[fault->amount % sim->schedule->services] = false;
}

void upstreams_heal(struct sim *sim)
{
    if (sim->upstreams == NULL)
        return;
    sim->upstreams->is_order_wanted = false;
    for (int i = 0; i < (int)sim->schedule->services; i++)
        for (int slot = 1; slot <= SCHEDULE_SLOTS; slot++)
            sim->upstreams->rates[i][slot] = 10;
}

/* ---- probes ---- */

/* From now on one is under way, with this outcome. */
static void probe_goes(struct health_node *health, int name, const struct call *call,
                       bool is_good, bool hangs)
{
    struct sim_node *node = health->node;
    struct sim *sim = node->sim;
    struct health_tag *tag = &health->tags[name];
    struct health_key *key =
        &sim->upstreams->keys[name * HEALTH_REGIONS + health_region(sim, node->slot)];
    const struct observed *observed = observed_find(health->observer, health_name(name));
    uint64_t takes_us = sim_between(sim, LATENCY_US / 2, LATENCY_US * 10);
    uint64_t number = tag->probe.number;
    enum observer_outcome outcome = is_good ? OBSERVER_GOOD : OBSERVER_BAD;

    tag->probe.number = 0;
    if (observed == NULL || observed->probe.number != number)
        return;
    if (call->client == 0 && !is_good) {
        outcome = OBSERVER_UNREACHABLE;
        if (hangs) /* a check has a timeout of its own */
            takes_us =
                1000ull * (tag->probe.connect_ms != 0 ? tag->probe.connect_ms
                                                      : health_rules.probe_timeout_ms);
        hangs = false;
    }
    if (is_good)
        key->good_us[node->slot] = sim->now_us;
    if (observed->probe.kind == PROBE_LEASE) {
        uint64_t timeout_us = observed->probe.timeout_ms * 1000ull;

        sim->counts.probes++;
        /* A probe ends with the process that sent it. */
        if (sim->now_us < key->flight_until_us &&
            key->flight_node->epoch == key->flight_life)
            sim_violation(sim, "n%d probes %.*s while another probe is under way",
                          node->slot, SLICE_ARG(health_name(name)));
        key->flight_node = node;
        key->flight_life = node->epoch;
        key->flight_until_us =
            sim->now_us + (hangs || takes_us > timeout_us ? timeout_us : takes_us);
    }
    if (!hangs)
        sim_push(sim, (struct sim_event){.at_us = sim->now_us + takes_us,
                                         .type = SIM_PROBED,
                                         .node = node->slot,
                                         .from = name * OUTCOMES + (int)outcome,
                                         .epoch = node->epoch,
                                         .number = number,
                                         .size = call->client});
}

void upstreams_answer(struct sim_node *node, const struct sim_event *event)
{
    const struct observer_time time = health_time(node);

    observer_probed(node->health->observer, health_name(event->from / OUTCOMES),
                    event->number, (enum observer_outcome)(event->from % OUTCOMES),
                    event->size, &time);
}

/* As in the product, an offer stands until the turn that withdraws it. */
static bool may_take(const struct health_tag *tag, uint64_t client, uint64_t now_ms)
{
    return tag->probe.number != 0 && now_ms < tag->probe.call_ms + HEALTH_TURN_US / 1000 &&
           client != tag->probe.barred;
}

/* ---- calls ---- */

/* Picks an endpoint that accepts the request or offers a trial, or else any. Endpoints
 * that refuse it record the demand. */
static int pick(struct health_node *health, int service, uint64_t client, uint64_t now_ms)
{
    struct sim *sim = health->node->sim;
    const int first = (int)sim_between(sim, 0, HEALTH_ENDPOINTS - 1);

    for (int i = 0; i < HEALTH_ENDPOINTS; i++) {
        int name = service * (1 + HEALTH_ENDPOINTS) + 1 + (first + i) % HEALTH_ENDPOINTS;
        struct health_tag *tag = &health->tags[name];
        if (may_take(tag, client, now_ms) ||
            sim_between(sim, 1, GW_SHARE_ALL) <= tag->word.share)
            return name;
        tag->asked_ms = now_ms;
    }
    return service * (1 + HEALTH_ENDPOINTS) + 1 + first;
}

static void call_once(struct health_node *health, int service, uint64_t client)
{
    struct sim_node *node = health->node;
    struct sim *sim = node->sim;
    const int own = service * (1 + HEALTH_ENDPOINTS);
    struct health_tag *tag = &health->tags[own];
    const struct observer_time time = health_time(node);
    const int region = health_region(sim, node->slot);
    bool is_let = tag->word.share > 0, hangs; /* a ramp refuses nothing */
    bool is_trial = tag->word.share < GW_SHARE_ALL && may_take(tag, client, time.now_ms);
    bool is_way = !is_let && !is_trial && health->way_at == service &&
                  may_take(&health->tags[HEALTH_WAY], client, time.now_ms);

    sim->upstreams->called_us[service][region] = sim->now_us;
    if (tag->word.share < GW_SHARE_ALL)
        tag->asked_ms = time.now_ms;
    if (!is_let && !is_trial && !is_way) {
        served_refused(health, service);
        return;
    }
    if (!routes_admit(health, service, client))
        return;
    const struct call call = {pick(health, service, client, time.now_ms), node->slot,
                              client};
    bool is_good = succeeds(sim, &call, &hangs);
    health_outcome(sim, own * HEALTH_REGIONS + region, node->slot, is_good);
    health_outcome(sim, call.name * HEALTH_REGIONS + region, node->slot, is_good);
    health_outcome(sim, HEALTH_WAY * HEALTH_REGIONS + region, node->slot, is_good);
    if (is_trial)
        probe_goes(health, own, &call, is_good, hangs);
    if (is_way)
        probe_goes(health, HEALTH_WAY, &call, is_good, hangs);
    if (may_take(&health->tags[call.name], client, time.now_ms))
        probe_goes(health, call.name, &call, is_good, hangs);
    struct observer_outcomes news = {
        .name = health_name(call.name),
        .good = is_good,
        .bad = !is_good,
        .client = client,
        .well = is_good ? client : 0,
        .kind = is_good || is_unreachable(sim, &call) ? FAILURE_CONNECT : FAILURE_REQUEST};
    routes_hear(health, service, &news);
    observer_hear(health->observer, &news, &time);
}

/* Runs a probe that no request has taken as a health check. The probe is void if it has no
 * endpoint (-1) or its deadline has passed. */
static void probe_by_check(struct health_node *health, int name, int endpoint)
{
    struct sim_node *node = health->node;
    struct health_tag *tag = &health->tags[name];
    const struct observer_time time = health_time(node);
    struct call call = {endpoint, node->slot, 0};
    bool hangs;

    if (endpoint >= 0 && time.now_ms < tag->probe.check_ms) {
        bool is_good = succeeds(node->sim, &call, &hangs);
        while (!is_good && tag->probe.checks_all && name != endpoint &&
               call.name < name + HEALTH_ENDPOINTS) {
            call.name++;
            is_good = succeeds(node->sim, &call, &hangs);
        }
        probe_goes(health, name, &call, is_good, hangs);
    } else {
        observer_probed(health->observer, health_name(name), tag->probe.number,
                        OBSERVER_VOID, 0, &time);
        tag->probe.number = 0;
    }
}

static void check_way(struct health_node *health)
{
    if (health->way_at >= 0 &&
        health_time(health->node).now_ms < health->tags[HEALTH_WAY].probe.call_ms)
        return;
    const int service = health->way_at < 0 ? -1 : way_choose(health);
    probe_by_check(health, HEALTH_WAY,
                   service < 0
                       ? -1
                       : service * (1 + HEALTH_ENDPOINTS) +
                             (int)sim_between(health->node->sim, 1, HEALTH_ENDPOINTS));
}

/* Regular checks, and probes that no call has taken. */
static void check(struct health_node *health, int name)
{
    struct sim_node *node = health->node;
    struct health_tag *tag = &health->tags[name];
    const bool is_service = name % (1 + HEALTH_ENDPOINTS) == 0;
    const struct observer_time time = health_time(node);
    struct call call = {name + is_service, node->slot, 0};
    bool hangs;

    if (tag->probe.number != 0 && time.now_ms >= tag->probe.call_ms)
        probe_by_check(health, name, call.name);
    if (is_service || !upstreams_has_checks(node->sim, health_service(name)) ||
        health->turns % CHECK_TURNS != 0 ||
        !observer_may_check(health->observer, health_name(name)))
        return;
    bool is_good = succeeds(node->sim, &call, &hangs);
    tag->succeeded = is_good ? tag->succeeded + 1 : 0;
    tag->failed = is_good ? 0 : tag->failed + 1;
    if (tag->failed >= FALL || tag->succeeded >= RISE)
        observer_checked(health->observer, health_name(name),
                         is_good ? CHECK_WELL : CHECK_FAILS, &time);
    if (!is_good)
        observer_check_failed(health->observer, health_name(name), true);
}

static bool is_on(const struct sim *sim, enum fault_kind kind, int service)
{
    for (size_t i = 0; i < sim->schedule->count; i++)
        if (sim->active[i] && sim->schedule->faults[i].kind == kind &&
            (int)(sim->schedule->faults[i].amount % sim->schedule->services) == service)
            return true;
    return false;
}

void upstreams_call(struct health_node *health)
{
    struct sim *sim = health->node->sim;

    for (int service = 0; service < (int)sim->schedule->services; service++) {
        unsigned rate = sim->upstreams->rates[service][health->node->slot];
        unsigned calls = rate / 10 + sim_chance(sim, rate % 10 * 100);

        if (!health->exists[service] || is_on(sim, FAULT_SILENCE, service))
            continue;
        for (unsigned i = 0; i < calls; i++)
            call_once(health, service, sim_between(sim, 1, CLIENTS));
        for (int i = 0; i < 4 && is_on(sim, FAULT_POISON, service); i++)
            call_once(health, service,
                      HEALTH_POISON + (service == 0 && sim->schedule->seed % 3 != 0
                                           ? sim_between(sim, 1, CLIENTS)
                                           : 0));
    }
    for (int name = 0; name < HEALTH_WAY; name++)
        if (health->exists[health_service(name)])
            check(health, name);
    if (health->tags[HEALTH_WAY].probe.number != 0)
        check_way(health);
}
