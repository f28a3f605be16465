/* Detects that clients should prefer another node although this one is ready and has
 * capacity, because it cannot reach upstreams that other nodes reach. Evaluated once a
 * second. Breaker records are read only after a new log entry, or while a node is a
 * suspect. */
#include "node/control/traffic/steering_internal.h"

#include "node/control/publish/publish.h"
#include "raft/fsm/verdicts.h"
#include "resilience/breaker/observer.h"

#define DOUBT_EVERY_MS 1000

struct suspects {
    const struct nodes *nodes;
    struct slice region;
    uint64_t log_ms;
    bool is_one[PEER_MAX]; /* indexed like the node list */
};

static bool take_suspects(void *owner, struct slice key, const struct record *record)
{
    struct suspects *suspects = owner;
    struct verdict_key parts;
    struct breaker breaker;

    if (verdict_key_parse(slice_from(key, BREAKER_PREFIX.size), &parts) &&
        slice_equal(parts.region, suspects->region) &&
        breaker_unpack(record->value, &breaker))
        for (size_t i = 0; i < suspects->nodes->count; i++)
            suspects->is_one[i] |= breaker_is_suspect(
                &breaker, suspects->nodes->items[i].id, suspects->log_ms);
    return true;
}

/* Each breaker has its own suspects: together they must still be a minority. */
static void look_for_suspects(struct control *control)
{
    struct steering *steering = control->steering;
    struct suspects suspects = {.nodes = &control->nodes,
                                .region = slice_from_string(control->region),
                                .log_ms = log_clock_now_ms(control)};
    unsigned count = 0;
    bool is_self = false;
    struct txn *txn;

    if (steering->clear_index == control->visible_index ||
        env_begin_read(control->env, &txn) != GW_OK)
        return;
    record_walk(txn, BREAKER_PREFIX, take_suspects, &suspects);
    txn_abort(txn);
    for (size_t i = 0; i < control->nodes.count; i++) {
        count += suspects.is_one[i];
        is_self |= suspects.is_one[i] &&
                   control->nodes.items[i].id == control->options.identity.node_id;
    }
    steering->is_suspect =
        is_self && count * 2 < nodes_count_in(&control->nodes, suspects.region, false);
    if (count == 0)
        steering->clear_index = control->visible_index;
}

/* Half of the services are down, which is also the threshold for a failed region. */
static bool is_stranded(const struct control *control)
{
    const struct runtime_config *runtime = publish_state(control)->current;
    uint32_t out = 0;

    if (runtime == NULL || control_leader(control) != 0 ||
        control_lag_ms(control) < OBSERVER_ALONE_MS)
        return false;
    for (uint32_t i = 0; i < runtime_config_service_count(runtime); i++) {
        const struct target_service *service = runtime_config_service_at(runtime, i);
        out += health_slot_share(service->health_state) == 0 ||
               balance_is_down(&service->balance_set);
    }
    return out > 0 && out * 2 >= runtime_config_service_count(runtime);
}

void steering_penalty(struct control *control, uint64_t now_ms)
{
    struct steering *steering = control->steering;

    if (now_ms < steering->doubt_ms)
        return;
    steering->doubt_ms = now_ms + DOUBT_EVERY_MS;
    look_for_suspects(control);
    steering->is_stranded = is_stranded(control);
}
