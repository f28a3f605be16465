/* Three components enforce faults: the Raft member drops frames, its store delays writes,
 * and the health state marks endpoints that never respond. Each checks the expiry time
 * itself, so a fault ends even if this loop is blocked. */
#include "node/control/drill/faults.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/time.h"
#include "node/control/publish/publish.h"
#include "raft/fsm/system.h"

/* ---- arming ---- */

/* Sets the blackhole expiry of each endpoint: 0 for those without a fault. */
static void update_health_state(struct control *control)
{
    const struct runtime_config *runtime = publish_state(control)->current;
    bool has_holes = faults_armed(&faults_state(control)->faults, FAULT_UPSTREAM) != 0;

    if ((!has_holes && !faults_state(control)->has_holes) || runtime == NULL)
        return;
    for (uint32_t i = 0; i < runtime_config_service_count(runtime); i++) {
        const struct target_service *service = runtime_config_service_at(runtime, i);
        for (uint32_t k = 0; k < service->endpoint_count; k++) {
            const struct target_endpoint *endpoint = &service->endpoints[k];
            health_slot_hole_set(
                endpoint->health_state,
                faults_hole(&faults_state(control)->faults, service->name, endpoint->name));
        }
    }
    faults_state(control)->has_holes = has_holes;
}

/* Passes the armed faults to the member and the health state. A new member starts with
 * none. */
static void faults_publish(struct control *control)
{
    struct fault_orders orders;

    faults_orders(&faults_state(control)->faults, &orders);
    if (control->member != NULL)
        member_faults_set(control->member, &orders);
    update_health_state(control);
}

struct scan {
    struct control *control;
    bool is_start, is_news;
};

static bool visit_fault(void *owner, struct slice key, const struct record *record)
{
    struct scan *scan = owner;
    struct control *control = scan->control;
    struct fault_record fault;

    if (!fault_record_unpack(record->value, &fault))
        return true;
    /* One entry creates all faults of a drill, so its index alone does not identify a
     * fault. */
    uint64_t id = hash_stable_seeded(key, record->create_revision);
    const struct fault *armed =
        faults_see(&faults_state(control)->faults, id, &fault, control_now_ms(control),
                   time_wall_ms(), scan->is_start);
    if (armed == NULL)
        return true;
    scan->is_news = true;
    log_event(LOG_WARN, "faults", "fault armed",
              LOG_SLICE("id", slice_from(key, FAULT_PREFIX.size)),
              LOG_STR("kind", fault_kind_name(fault.kind)), LOG_U64("for_ms", fault.for_ms),
              LOG_SLICE("by", fault.actor), LOG_SLICE("reason", fault.reason),
              LOG_MESSAGE("an injected fault is now active"));
    return true;
}

/* Reads the fault records and arms new ones, except at startup. */
static void faults_follow(struct control *control, bool is_start)
{
    struct scan scan = {.control = control, .is_start = is_start};
    struct txn *txn;

    faults_state(control)->faults.node = control->options.identity.node_id;
    if (env_begin_read(control->env, &txn) != GW_OK)
        return;
    faults_begin(&faults_state(control)->faults);
    record_walk(txn, FAULT_PREFIX, visit_fault, &scan);
    txn_abort(txn);
    bool has_gone = faults_end(&faults_state(control)->faults);
    if (has_gone)
        log_event(LOG_WARN, "faults", "fault revoked",
                  LOG_MESSAGE("an injected fault was removed"));
    if (scan.is_news || has_gone)
        faults_publish(control);
}

/* ---- expired records ---- */

struct over {
    uint64_t wall_ms, revision;
    struct buffer key;
};

static bool find_over(void *owner, struct slice key, const struct record *record)
{
    struct over *over = owner;
    struct fault_record fault;

    if (fault_record_unpack(record->value, &fault) &&
        over->wall_ms < fault.at_ms + fault.for_ms + 1000)
        return true;
    buffer_append_slice(&over->key, key);
    over->revision = record->mod_revision;
    return false;
}

/* The result is ignored: the next tick checks again. */
static void tidied(struct control_call *call)
{
    faults_state(call->control)->is_tidying = false;
    control_call_free(call);
}

bool faults_propose_delete(struct control *control, struct slice key, uint64_t revision,
                           struct slice actor, control_call_fn done, void *owner)
{
    const struct command_header header = {.wall_ms = time_wall_ms(), .actor = actor};
    const struct system_item item = {
        .key = key, .expected_mod_revision = revision, .is_delete = true};
    struct buffer command;

    buffer_init(&command, 4096);
    bool is_sent =
        system_encode(&command, &header, &item, 1) &&
        control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, done, owner);
    buffer_deinit(&command);
    return is_sent;
}

/* Uses wall clocks. A fault ends by each node's own clock or with its record, whichever is
 * first, so clock skew never prolongs it. */
static void tidy(struct control *control)
{
    struct over over = {.wall_ms = time_wall_ms()};
    struct txn *txn;

    if (faults_state(control)->is_tidying || env_begin_read(control->env, &txn) != GW_OK)
        return;
    buffer_init(&over.key, 1024);
    record_walk(txn, FAULT_PREFIX, find_over, &over);
    txn_abort(txn);
    if (over.key.size != 0)
        faults_state(control)->is_tidying =
            faults_propose_delete(control, buffer_slice(&over.key), over.revision,
                                  (struct slice){"", 0}, tidied, NULL);
    buffer_deinit(&over.key);
}

/* Disarms expired faults. The leader also deletes their records. */
static void faults_tick(struct control *control)
{
    if (faults_lapse(&faults_state(control)->faults, control_now_ms(control))) {
        log_event(LOG_WARN, "faults", "fault lapsed",
                  LOG_MESSAGE("an injected fault expired"));
        faults_publish(control);
    } else {
        update_health_state(control); /* a new configuration has new endpoints */
    }
    if (control_is_leader(control))
        tidy(control);
}

static void on_load(struct control *control)
{
    faults_follow(control, true);
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    faults_tick(control);
}

static void on_commit(struct control *control)
{
    faults_follow(control, false);
}

static struct control_module faults_module = {
    .name = "faults",
    .order = ORDER_FAULTS,
    .state_size = sizeof(struct faults_state),
    .load = on_load,
    .tick = on_tick,
    .on_member_open = faults_publish,
    .on_commit = on_commit,
};
CONTROL_MODULE(faults_module);

struct faults_state *faults_state(const struct control *control)
{
    return control_module_state(control, &faults_module);
}
