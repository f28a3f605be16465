/* The invariant "a healthy upstream is served within a bound after faults end": once the
 * bound of the last fault has passed, no node refuses a request to that Service. If the
 * Service has checks, no node keeps one of its endpoints out either. */
#include "tests/sim/health.h"

#include "resilience/breaker/observer_internal.h"

#define CONNECTION_BOUND_MS 1500
/* A hung trial and the pause after it, then the trials that have to pass. */
#define TRIALS_BOUND_MS 5000
/* The lease holder or the leader is noticed to be silent, and nodes probe by themselves. */
#define CLUSTER_BOUND_MS 6000
/* A holder whose own path is still broken keeps the lease to its end. */
#define LEASE_BOUND_MS 8000
/* Endpoints that failed requests are tried less often, since their siblings serve. */
#define ENDPOINT_EXTRA_MS 20000
/* Between a node's release of its lease and the result of its next probe, each message,
 * commit and probe waits for a simulated turn. The product handles them as they arrive. */
#define NEW_LEASE_EXTRA_US (3 * HEALTH_TURN_US)

static uint64_t longest_open_ms(void)
{
    return (uint64_t)health_rules.open_max_ms * (GW_SHARE_ALL + health_rules.jitter) /
           GW_SHARE_ALL;
}

static uint64_t requests_bound_ms(void)
{
    return longest_open_ms() + TRIALS_BOUND_MS;
}

/* A Service without checks stays open after an outage until a request succeeds, however
 * long it is idle. Meanwhile a node lets requests through only until one fails. */
static bool awaits_first_request(const struct sim *sim, int service)
{
    if (upstreams_has_checks(sim, service))
        return false;
    for (int slot = 1; slot <= SCHEDULE_SLOTS; slot++) {
        const struct health_node *health = sim->nodes[slot].health;
        if (health == NULL)
            continue;
        const struct observed *observed =
            observed_find(health->observer, health_name(service * (1 + HEALTH_ENDPOINTS)));
        if (observed != NULL && observed->series.is_in_doubt)
            return true;
    }
    return false;
}

/* 0: the fault does not concern the Service. */
static uint64_t bound_ms(const struct sim *sim, const struct fault *fault, int service)
{
    const bool is_hit = (int)(fault->amount % sim->schedule->services) == service;
    const uint64_t outage_ms =
        upstreams_refuses_connections(fault) && !health_rules.is_open_set
            ? CONNECTION_BOUND_MS
            : requests_bound_ms();

    switch (fault->kind) {
    case FAULT_UPSTREAM:
    case FAULT_UPSTREAM_FLAPS:
    case FAULT_UPSTREAM_REGION:
    case FAULT_UPSTREAM_PATH:
        return is_hit ? outage_ms : 0;
    case FAULT_WAY:
        return outage_ms;
    case FAULT_POISON:
        /* It opens nothing, but its requests may take the trials of another outage. */
        return is_hit && (sim->now_us <= sim->upstreams->endpoints_due_us[service] ||
                          awaits_first_request(sim, service))
                   ? requests_bound_ms()
                   : 0;
    case FAULT_LIAR: /* its votes count for a while, and it may hold the lease */
        return health_rules.evidence_ms + LEASE_BOUND_MS + requests_bound_ms();
    default:
        return 0;
    }
}

static void put_off(const struct sim *sim, uint64_t *due_us, uint64_t for_ms)
{
    if (*due_us < sim->now_us + for_ms * 1000)
        *due_us = sim->now_us + for_ms * 1000;
}

static void extend(struct sim *sim, int service, uint64_t for_ms)
{
    if (for_ms == 0)
        return;
    put_off(sim, &sim->upstreams->served_due_us[service], for_ms);
    put_off(sim, &sim->upstreams->endpoints_due_us[service],
            for_ms > CONNECTION_BOUND_MS ? for_ms + ENDPOINT_EXTRA_MS : for_ms);
}

static bool is_overdue(const struct health_node *health, int name, uint64_t due_us)
{
    const struct sim *sim = health->node->sim;
    const struct observed *observed = observed_find(health->observer, health_name(name));

    /* It holds a lease that it claimed less than OBSERVER_CLAIM_MS ago. */
    if (observed != NULL && observed->lease.epoch != 0 &&
        health_time(health->node).now_ms < observed->claim_ms)
        due_us += NEW_LEASE_EXTRA_US;
    return health_rules.has_series && sim->now_us > due_us &&
           sim->now_us > sim->upstreams->unsettled_us;
}

void served_fault(struct sim *sim, const struct fault *fault)
{
    if (fault->kind < FAULT_UPSTREAM)
        sim->upstreams->unsettled_us = sim->now_us + CLUSTER_BOUND_MS * 1000;
    for (int service = 0; service < (int)sim->schedule->services; service++)
        extend(sim, service, bound_ms(sim, fault, service));
}

void served_turn(struct health_node *health)
{
    struct sim *sim = health->node->sim;

    for (size_t i = 0; i < sim->schedule->count; i++)
        if (sim->active[i])
            served_fault(sim, &sim->schedule->faults[i]);
    for (int name = 0; name < (int)sim->schedule->services * (1 + HEALTH_ENDPOINTS);
         name++) {
        const struct observed *observed =
            observed_find(health->observer, health_name(name));
        const int service = health_service(name);
        if (observed != NULL &&
            (observed_state(observed) == BREAKER_FORCED_OPEN ||
             (observed->is_alone && observed->alone.state == LOCAL_BREAKER_FORCED_OPEN)))
            extend(sim, service, TRIALS_BOUND_MS);
        if (observed != NULL && observed_is_endpoint(observed) &&
            health->tags[name].word.share == 0 && upstreams_has_checks(sim, service) &&
            is_overdue(health, name, sim->upstreams->endpoints_due_us[service]))
            sim_violation(sim, "n%d keeps %.*s out, which is healthy", health->node->slot,
                          SLICE_ARG(health_name(name)));
    }
}

void served_refused(struct health_node *health, int service)
{
    struct sim *sim = health->node->sim;
    const uint64_t due_us = sim->upstreams->served_due_us[service];

    if (is_overdue(health, service * (1 + HEALTH_ENDPOINTS), due_us))
        sim_violation(
            sim, "n%d refuses a request to s%d, which is healthy, %llu ms after the bound",
            health->node->slot, service, (unsigned long long)(sim->now_us - due_us) / 1000);
}
