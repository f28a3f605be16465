/* The health thread's view of replicated state, read from the store whenever new entries
 * become visible.
 *
 * An entry that changed no verdict costs one lookup. One that did costs a scan of the
 * records, of which only the changed ones are decoded. */
#include "node/health/health_internal.h"

#include "base/hash.h"
#include "base/log.h"
#include "raft/fsm/verdicts.h"
#include "store/format.h"

#include <stdio.h>
#include <stdlib.h>

#define VERDICTS_FORMAT 3 /* older formats have no verdicts: each node decides alone */

struct known_record {
    struct slice key; /* allocated after this struct */
    uint64_t changed; /* index of the entry */
    struct figure figure;
    bool is_there;
    char text[];
};

void cluster_view_open(struct health *health)
{
    table_init(&health->records);
}

void cluster_view_close(struct health *health)
{
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&health->records, &position)) != NULL)
        free(slot->value);
    table_deinit(&health->records);
    table_init(&health->records);
}

/* ---- verdicts ---- */

/* Workers relay requests only to regions where their Service and route are closed. */
static void publish_remote(struct health *health, struct slice key,
                           const struct breaker *breaker)
{
    struct health_state *health_state = health->options.health_state;
    struct verdict_key parts;

    if (!verdict_key_parse(key, &parts) || parts.endpoint.size > 0)
        return;
    struct health_slot *slot =
        health_slot_find(health_state, slice_sub(key, 0, key.size - parts.region.size - 1));
    if (slot != NULL)
        health_slot_publish_remote(slot, health_state_region(health_state, parts.region),
                                   breaker == NULL ||
                                       breaker_share(breaker) == HEALTH_STATE_ALL);
    health_slot_unref(health_state, slot);
}

static void apply_record(struct health *health, struct known_record *record,
                         const struct breaker *breaker)
{
    struct observer_time time = health_time(health);
    struct slice key = record->key;

    health_metrics_state(health, key, breaker, &record->figure);
    publish_remote(health, key, breaker);
    if (health->observer != NULL)
        observer_record(health->observer, key, breaker, &time);
    if (health->led_term != 0)
        arbiter_record(health->arbiter, key, breaker);
}

static struct known_record *known(struct health *health, struct slice key)
{
    struct known_record *record = table_get(&health->records, key);

    if (record != NULL || (record = calloc(1, sizeof *record + key.size)) == NULL)
        return record;
    memcpy(record->text, key.data, key.size);
    record->key = slice_of(record->text, key.size);
    if (table_put(&health->records, record->key, record))
        return record;
    free(record);
    return NULL;
}

struct reading {
    struct health *health;
    bool is_all;
};

static bool read_record(void *owner, struct slice key, const struct record *record)
{
    const struct reading *reading = owner;
    struct slice name = slice_from(key, BREAKER_PREFIX.size);
    struct known_record *known_record = known(reading->health, name);
    struct breaker breaker;

    if (known_record == NULL)
        return true;
    known_record->is_there = true;
    if (known_record->changed == record->mod_revision && !reading->is_all)
        return true;
    if (breaker_unpack(record->value, &breaker)) {
        known_record->changed = record->mod_revision;
        apply_record(reading->health, known_record, &breaker);
    }
    return true;
}

static void forget_gone(struct health *health)
{
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&health->records, &position)) != NULL) {
        struct known_record *record = slot->value;
        if (record->is_there) {
            record->is_there = false; /* the next scan sets it again */
            continue;
        }
        apply_record(health, record, NULL);
        table_remove(&health->records, record->key);
        free(record);
    }
}

/* Another region's addresses change without a new runtime config on this node. */
static void read_seen(struct health *health, struct txn *txn)
{
    struct record mark;

    if (health->options.seen == NULL ||
        record_get(txn, health->options.seen_key, &mark) != GW_OK ||
        mark.mod_revision == health->seen_index)
        return;
    health->seen_index = mark.mod_revision;
    arbiter_revise(health->arbiter);
}

static void follow_format(struct health *health, uint64_t format)
{
    if (format == health->format)
        return;
    health->format = format;
    health->has_format = format >= VERDICTS_FORMAT;
    if (health->observer != NULL)
        observer_configured(health->observer);
    if (health->scheduler != NULL)
        scheduler_follow_nodes(health);
    arbiter_revise(health->arbiter);
}

void cluster_view_read(struct health *health, bool is_all)
{
    struct reading reading = {health, is_all};
    uint64_t verdicts, format;
    struct txn *txn;

    health->is_stale = false;
    if (env_begin_read(health->options.env, &txn) != GW_OK)
        return;
    enum result result = verdicts_changed(txn, &verdicts);
    if (result == GW_OK && format_get(txn, &format) == GW_OK)
        follow_format(health, format);
    if (result == GW_OK && (is_all || verdicts != health->verdicts)) {
        result = record_walk(txn, BREAKER_PREFIX, read_record, &reading);
        if (result == GW_OK || result == GW_NOT_FOUND) {
            forget_gone(health);
            health->verdicts = verdicts;
        }
    }
    read_seen(health, txn);
    quotas_read(health, txn);
    txn_abort(txn);
    if (result != GW_OK && result != GW_NOT_FOUND)
        log_event(LOG_ERROR, "health", "verdicts unreadable",
                  LOG_STR("why", result_text(result)),
                  LOG_MESSAGE("the stored breaker verdicts could not be read"));
}

/* ---- nodes ---- */

static bool read_node(void *owner, struct slice key, const struct record *record)
{
    struct health *health = owner;
    struct node_record node;

    (void)key;
    if (health->node_count == NODES_LIMIT)
        return false;
    if (!node_record_unpack(record->value, &node))
        return true;
    struct health_node *out = &health->nodes[health->node_count++];
    *out = (struct health_node){.id = node.id,
                                .is_witness = slice_equal(node.role, SLICE("witness"))};
    snprintf(out->region, sizeof out->region, "%.*s", SLICE_ARG(node.region));
    if (out->id == health->options.node)
        health->is_witness = out->is_witness;
    return true;
}

void cluster_view_read_nodes(struct health *health)
{
    struct txn *txn;

    if (env_begin_read(health->options.env, &txn) != GW_OK)
        return;
    health->node_count = 0;
    record_walk(txn, NODE_PREFIX, read_node, health);
    txn_abort(txn);
}

/* Evaluated at the time of the member's last report, so that a slow control thread does not
 * make nodes look dead. */
bool cluster_view_is_live(const struct health *health, const struct health_node *node)
{
    return node->id == health->options.node ||
           (node->seen_ms != 0 && node->seen_ms + ARBITER_SILENCE_MS > health->view_at_ms);
}

/* Rendezvous hashing: the nodes with the lowest hashes probe, so adding or removing a node
 * moves few assignments. */
bool cluster_view_is_prober(const struct health *health, struct slice name,
                            uint32_t probers)
{
    uint64_t ours = hash_stable_seeded(name, health->options.node);
    uint32_t before = 0;

    for (size_t i = 0; i < health->node_count && before < probers; i++) {
        const struct health_node *node = &health->nodes[i];
        before += !node->is_witness && node->id != health->options.node &&
                  strcmp(node->region, health->region) == 0 &&
                  cluster_view_is_live(health, node) &&
                  hash_stable_seeded(name, node->id) < ours;
    }
    return before < probers;
}

const struct target_service *cluster_view_service(const struct health *health,
                                                  struct slice name)
{
    const struct target_service *service =
        health->runtime == NULL
            ? NULL
            : runtime_config_service(health->runtime, verdict_name_service(name));

    if (service == NULL || service->name.size == name.size)
        return service;
    if (verdict_name_is_route(name)) {
        const struct slice route = slice_from(name, service->name.size + 1);
        return runtime_config_route_health_state(health->runtime, service, route) != NULL
                   ? service
                   : NULL;
    }
    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        if (slice_equal(service->endpoints[i].key, name))
            return service;
    }
    return NULL;
}

void cluster_view_log_time(struct health *health, uint64_t log_ms, uint64_t at_ms)
{
    health->log_ms = log_ms;
    health->log_at_ms = at_ms;
}
