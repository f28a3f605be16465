/* Each machine's equivalent of node/health in the product, run ten times a second. */
#include "tests/sim/health.h"

#include "raft/fsm/node_record.h"
#include "raft/fsm/verdicts.h"

#include <stdio.h>
#include <stdlib.h>

#define VAIN_MAX 10

/* Short times, so that a run sees whole lives of breakers. */
static const struct breaker_rules usual_rules = {.revision = 1,
                                                 .is_enabled = true,
                                                 .is_shared = true,
                                                 .window_ms = 10000,
                                                 .min_requests = 20,
                                                 .consecutive = 5,
                                                 .ratio = 5000,
                                                 .open_base_ms = 2000,
                                                 .open_max_ms = 16000,
                                                 .jitter = 2000,
                                                 .decay_ms = 4000,
                                                 .probes = 3,
                                                 .probe_timeout_ms = 500,
                                                 .step_count = 3,
                                                 .steps = {1000, 5000, 10000},
                                                 .step_ms = 1000,
                                                 .step_requests = 10,
                                                 .step_extend = 3,
                                                 .endpoints = HEALTH_ENDPOINTS,
                                                 .ejected_max = 5000,
                                                 .evidence_ms = 10000,
                                                 .confirm_ms = 2000,
                                                 .local_eject_ms = 10000,
                                                 .client_share = 5000};

struct breaker_rules health_rules;

/* One run in eight has the rules of stored format 6, and one has an open time that the user
 * has set. The lowest bit of the seed is for upstreams_has_checks(). */
void health_choose_rules(uint64_t seed)
{
    const uint64_t kind = seed / 2 % 8;

    health_rules = usual_rules;
    if (seed / 16 % 2 == 0) { /* the default thresholds; else the user has set them */
        health_rules.ratio = 9500;
        health_rules.ejected_max = GW_SHARE_ALL - 1;
        health_rules.trip = (struct trip_rules){true, true};
    }
    if (kind == 7)
        return;
    health_rules.has_series = health_rules.probes_down = 1;
    health_rules.is_open_set = kind == 6;
    if (!health_rules.is_open_set) {
        health_rules.open_base_ms = 500;
        health_rules.open_max_ms = 8000;
    }
}

/* ---- names ---- */

static const char *const names[HEALTH_NAMES] = {
    "s0",      "s0/e1:1", "s0/e2:1", "s1",      "s1/e1:1", "s1/e2:1", "s2",
    "s2/e1:1", "s2/e2:1", "s3",      "s3/e1:1", "s3/e2:1", "s4",      "s4/e1:1",
    "s4/e2:1", "s5",      "s5/e1:1", "s5/e2:1", "_path"};

struct slice health_name(int name)
{
    return slice_from_string(names[name]);
}

int health_name_of(struct slice name)
{
    for (int i = 0; i < HEALTH_NAMES; i++)
        if (slice_equal(name, health_name(i)))
            return i;
    return -1;
}

int health_names(const struct sim *sim)
{
    return sim->schedule->services == HEALTH_SERVICES
               ? HEALTH_NAMES
               : (int)sim->schedule->services * (1 + HEALTH_ENDPOINTS);
}

int health_region(const struct sim *sim, int slot)
{
    return (slot - 1) % (int)sim->schedule->regions;
}

struct slice health_region_name(int region)
{
    static const char *const regions[] = {"a", "b", "c"};

    return slice_from_string(regions[region]);
}

struct slice health_key(int key, char out[VERDICT_KEY_MAX])
{
    int size = snprintf(out, VERDICT_KEY_MAX, "%s@%.*s", names[key / HEALTH_REGIONS],
                        SLICE_ARG(health_region_name(key % HEALTH_REGIONS)));

    return slice_of(out, (size_t)size);
}

struct observer_time health_time(const struct sim_node *node)
{
    uint64_t now_ms = node_now_ms(node);

    return (struct observer_time){now_ms, now_ms, node->view.log_ms};
}

/* ---- the observer's hands and eyes ---- */

static bool hook_service(void *owner, struct slice name,
                         struct observer_service *ret_service)
{
    struct health_node *health = owner;
    int number = routes_tag(health, name) != NULL ? 0 : health_name_of(name);

    if (number < 0 || number == HEALTH_WAY || !health->exists[health_service(number)])
        return false;
    bool has_checks = upstreams_has_checks(health->node->sim, health_service(number));
    *ret_service = (struct observer_service){.rules = &health_rules,
                                             .panic_below = 5000,
                                             .request_ms = 1000,
                                             .has_series = health_rules.has_series,
                                             .check = has_checks ? OBSERVER_CHECK_CONNECT
                                                                 : OBSERVER_CHECK_NONE};
    return true;
}

static void *hook_open(void *owner, struct slice name)
{
    struct health_node *health = owner;
    int number = health_name_of(name);

    return number < 0 ? routes_tag(health, name) : &health->tags[number];
}

static void hook_close(void *owner, void *tag)
{
    (void)owner;
    *(struct health_tag *)tag = (struct health_tag){.word = {.share = GW_SHARE_ALL}};
}

/* Routes have none: HEALTH_NAMES. */
static int number_of(const struct health_node *health, const void *tag)
{
    if (tag == &health->route_tags[0] || tag == &health->route_tags[1])
        return HEALTH_NAMES;
    return (int)((const struct health_tag *)tag - health->tags);
}

static void hook_say(void *owner, void *tag, const struct observer_decision *word)
{
    way_said(owner, number_of(owner, tag), word);
    ((struct health_tag *)tag)->word = *word;
}

static void hook_probe(void *owner, void *tag, const struct observer_probe *probe)
{
    struct health_node *health = owner;

    ((struct health_tag *)tag)->probe = *probe;
    if (number_of(health, tag) == HEALTH_WAY)
        health->way_at = way_choose(health);
}

static uint64_t hook_asked(void *owner, void *tag)
{
    return number_of(owner, tag) == HEALTH_WAY ? way_asked(owner)
                                               : ((struct health_tag *)tag)->asked_ms;
}

static bool hook_is_prober(void *owner, void *tag)
{
    (void)owner;
    (void)tag;
    return true;
}

static bool hook_is_live(void *owner, uint64_t id)
{
    const struct sim_node *node = ((struct health_node *)owner)->node;
    const struct sim_node *peer = sim_node_of(node->sim, id);

    /* In the product all nodes exchange heartbeats; here only the leader's are simulated.
     */
    return peer != NULL &&
           (node->sim->upstreams->turned_us[peer->slot] + ARBITER_SILENCE_MS * 1000 >
            node->sim->now_us);
}

static bool judge_rules(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    const struct health_node *health = owner;
    int name = health_name_of(slice_sub(key, 0, slice_find_byte(key, '@')));

    *ret_rules = name == HEALTH_WAY ? health->way_rules : health_rules;
    return name == HEALTH_WAY || (name >= 0 && health->exists[health_service(name)]);
}

void health_boot(struct sim_node *node)
{
    struct health_node *health;

    if (node->sim->upstreams == NULL)
        return;
    health = calloc(1, sizeof *health);
    if (health == NULL)
        abort();
    health->node = node;
    for (int i = 0; i < HEALTH_NAMES; i++)
        health->tags[i].word.share = GW_SHARE_ALL;
    for (int i = 0; i < HEALTH_ROUTES; i++)
        health->route_tags[i].word.share = GW_SHARE_ALL;
    health->observer = observer_new(
        &(struct observer_hooks){.owner = health,
                                 .service = hook_service,
                                 .path = way_hook,
                                 .open = hook_open,
                                 .close = hook_close,
                                 .say = hook_say,
                                 .probe = hook_probe,
                                 .asked_ms = hook_asked,
                                 .is_prober = hook_is_prober,
                                 .is_live = hook_is_live},
        node->id, health_region_name(health_region(node->sim, node->slot)), node->epoch);
    if (health->observer == NULL)
        abort();
    node->health = health;
    sim_push(node->sim, (struct sim_event){.at_us = node->sim->now_us + HEALTH_TURN_US,
                                           .type = SIM_HEALTH,
                                           .node = node->slot,
                                           .epoch = node->epoch});
}

void health_crash(struct sim_node *node)
{
    if (node->health == NULL)
        return;
    observer_free(node->health->observer);
    arbiter_free(node->health->arbiter);
    free(node->health);
    node->health = NULL;
}

/* ---- what the log says ---- */

static void follow_services(struct health_node *health, struct txn *txn, uint64_t revision)
{
    if (revision == health->revision)
        return;
    health->revision = revision;
    for (int i = 0; i < (int)health->node->sim->schedule->services; i++) {
        struct record record;
        char key[32];
        int size = snprintf(key, sizeof key, "service/s%d", i);
        health->exists[i] = record_get(txn, slice_of(key, (size_t)size), &record) == GW_OK;
    }
    way_configure(health);
    observer_configured(health->observer);
    if (health->arbiter != NULL)
        arbiter_revise(health->arbiter);
}

/* Tells the observer, of its own region, and the judge. */
static void follow_key(struct health_node *health, struct txn *txn, int number, bool is_new)
{
    const struct observer_time time = health_time(health->node);
    char space[VERDICT_KEY_MAX], name[BREAKER_KEY_SIZE];
    struct slice key = health_key(number, space);
    struct record record = {0};
    struct breaker breaker;
    bool exists = record_get(txn, breaker_record_key(key, name), &record) == GW_OK;

    if (exists && !breaker_unpack(record.value, &breaker))
        sim_violation(health->node->sim, "the record of %.*s does not unpack",
                      SLICE_ARG(key));
    if (is_new && health->arbiter != NULL && exists)
        arbiter_record(health->arbiter, key, &breaker);
    if (record.mod_revision == health->known[number])
        return;
    health->known[number] = record.mod_revision;
    if (!is_new && health->arbiter != NULL)
        arbiter_record(health->arbiter, key, exists ? &breaker : NULL);
    health->node->sim->upstreams->keys[number].learnt_ms[health->node->slot] = time.log_ms;
    if (number % HEALTH_REGIONS != health_region(health->node->sim, health->node->slot))
        return;
    observer_record(health->observer, key, exists ? &breaker : NULL, &time);
}

/* `is_new`: the judge has heard nothing yet. */
static void follow(struct health_node *health, bool is_new)
{
    struct record_state state;
    struct txn *txn;
    uint64_t changed;

    if (env_begin_read(health->node->env, &txn) != GW_OK)
        return;
    if (record_state_get(txn, &state) == GW_OK &&
        verdicts_changed(txn, &changed) == GW_OK) {
        follow_services(health, txn, state.revision);
        if (changed != health->changed || is_new)
            for (int i = 0; i < health_names(health->node->sim) * HEALTH_REGIONS; i++)
                follow_key(health, txn, i, is_new);
        health->changed = changed;
    }
    txn_abort(txn);
}

/* ---- what is told ---- */

/* A liar says that all is ill, and that every probe fails. */
static void lie(struct health_node *health, struct message_item *items, size_t count)
{
    struct sim_node *node = health->node;

    node->sim->upstreams->lied_us[node->slot] = node->sim->now_us;
    for (size_t i = 0; i < count; i++) {
        items[i].is_good = false;
        items[i].vote.vote = VOTE_BAD;
        items[i].vote.check = CHECK_FAILS;
        items[i].vote.at_ms = UINT64_MAX;
        items[i].vote.decays = UINT32_MAX;
    }
}

static void hear(struct sim_node *node, uint64_t from, struct slice message)
{
    struct health_node *health = node->health;
    struct message_item items[MESSAGE_ITEMS];
    const struct observer_time time = health_time(node);
    size_t count;

    if (!message_unpack(message, from, items, &count)) {
        sim_violation(node->sim, "n%d cannot read what was told", node->slot);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        if (items[i].type == MESSAGE_ASK)
            observer_asked(health->observer, items[i].key, &time);
        else if (health->arbiter != NULL)
            arbiter_receive(health->arbiter, &items[i], time.log_ms);
    }
}

void health_told(struct sim_node *node, int from, struct slice message)
{
    if (node->health != NULL)
        hear(node, node->sim->nodes[from].id, message);
}

static void tell(struct health_node *health, uint64_t to, const struct message_item *items,
                 size_t count)
{
    struct buffer out;

    buffer_init(&out, 0);
    message_pack(&out, items, count);
    if (to == health->node->id)
        hear(health->node, to, buffer_slice(&out));
    else
        network_tell(health->node, to, buffer_slice(&out));
    buffer_deinit(&out);
}

static void tell_leader(struct health_node *health)
{
    char space[HEALTH_SERVICES][VERDICT_KEY_MAX]; /* of what a liar adds */
    struct message_item items[MESSAGE_ITEMS];
    struct sim_node *node = health->node;
    const struct observer_time time = health_time(node);
    size_t count = observer_batch(health->observer, items, &time);

    if (upstreams_lies(node->sim, node->slot)) {
        const int region = health_region(node->sim, node->slot);
        for (int i = 0; i < (int)node->sim->schedule->services && count < MESSAGE_ITEMS;
             i++)
            items[count++] = (struct message_item){
                .type = MESSAGE_VOTE,
                .key = health_key(i * (1 + HEALTH_ENDPOINTS) * HEALTH_REGIONS + region,
                                  space[i])};
        lie(health, items, count);
    }
    for (size_t i = 0; i < count; i++)
        if (items[i].type == MESSAGE_PROBED)
            health_probed(node, &items[i]);
    if (count > 0)
        tell(health, node->view.leader, items, count);
}

/* ---- decisions of the leader ---- */

void health_propose(struct health_node *health, enum health_proposal what,
                    const struct buffer *command)
{
    if (!client_propose(health->node, SIM_HEALTH_CLIENT, NO_OPERATION, what,
                        buffer_slice(command)))
        health_reply(health->node, what, &(struct replica_reply){.result = GW_NOT_LEADER});
}

void health_reply(struct sim_node *node, uint64_t what, const struct replica_reply *reply)
{
    struct health_node *health = node->health;

    if (health == NULL)
        return;
    if (reply->result == GW_MALFORMED)
        sim_violation(node->sim, "a command of health is malformed");
    if (what == PROPOSED_SERVICE)
        health->is_configuring = false;
    if (what == PROPOSED_FORCE) {
        health->is_forcing = false;
        if (reply->result == GW_OK || reply->result == GW_NOT_FOUND ||
            reply->result == GW_CONFLICT) /* there is nothing to reset */
            node->sim->upstreams->is_force_wanted = false;
    }
    if (what == PROPOSED_ORDER)
        node->sim->upstreams->is_order_wanted = false; /* or refused, with a reason */
    if (what == PROPOSED_ORDER || what == PROPOSED_REGIONS)
        health->is_moving = false;
    /* Now and then something has come between; but not all the time. */
    if (what == PROPOSED_ACTS)
        health->vain = reply->result == GW_CONFLICT ? health->vain + 1 : 0;
    if (health->vain == VAIN_MAX)
        sim_violation(node->sim, "n%d proposes what is refused, again and again",
                      node->slot);
    if (what == PROPOSED_ACTS && health->arbiter != NULL) {
        follow(health, false);
        arbiter_settle(health->arbiter, node->view.log_ms);
    }
}

static void tell_nodes(struct health_node *health)
{
    struct arbiter_node nodes[MEMBERSHIP_PLAN_NODES];
    struct sim_node *node = health->node;
    size_t count = 0;

    for (size_t i = 0; i < node->record_count; i++) {
        const struct sim_node *peer = sim_node_of(node->sim, node->records[i].id);
        if (peer == NULL)
            continue;
        nodes[count++] = (struct arbiter_node){
            .id = peer->id,
            .region = health_region_name(health_region(node->sim, peer->slot)),
            .is_live =
                peer == node ||
                node->heard_us[peer->slot] + ARBITER_SILENCE_MS * 1000 > node->sim->now_us};
    }
    arbiter_nodes(health->arbiter, nodes, count);
}

/* A liar that leads wants something opened on its own word, in any region. */
static void accuse(struct health_node *health)
{
    struct sim_node *node = health->node;
    struct sim *sim = node->sim;
    const int name = (int)sim_between(sim, 0, (uint64_t)health_names(sim) - 1);
    const int region = (int)sim_between(sim, 0, sim->schedule->regions - 1);
    const int key = name * HEALTH_REGIONS + region;
    const struct node_vote vote = {.node = node->id,
                                   .vote = VOTE_BAD,
                                   .check = CHECK_FAILS,
                                   .at_ms = node->view.log_ms};
    char space[VERDICT_KEY_MAX];
    const struct breaker_act act = {.type = ACT_TRIP,
                                    .key = health_key(key, space),
                                    .basis = sim->upstreams->keys[key].seen.index,
                                    .rules = name == HEALTH_WAY ? &health->way_rules
                                                                : &health_rules,
                                    .votes = &vote,
                                    .vote_count = 1};
    struct buffer command;

    sim->upstreams->lied_us[node->slot] = sim->now_us;
    buffer_init(&command, 0);
    if (!verdicts_encode(&command, &(struct command_header){.actor = SLICE("judge")}, &act,
                         1))
        abort();
    health_propose(health, PROPOSED_LIE, &command);
    buffer_deinit(&command);
}

static void arbiter(struct health_node *health)
{
    struct sim_node *node = health->node;
    static struct arbiter_work work;
    struct buffer command;

    tell_nodes(health);
    arbiter_take(health->arbiter, node->view.log_ms, &work);
    for (size_t i = 0; i < work.ask_count; i++)
        tell(health, work.asks[i].node,
             &(struct message_item){.type = MESSAGE_ASK, .key = work.asks[i].key}, 1);
    if (work.act_count == 0 && !work.is_tick)
        return;
    const struct command_header header = {.actor = SLICE("judge")};
    buffer_init(&command, 0);
    if (!(work.is_tick ? tick_encode(&command, &header)
                       : verdicts_encode(&command, &header, work.acts, work.act_count)))
        abort();
    node->sim->counts.verdicts++;
    sim_say(node->sim, "n%d proposes %zu acts, the first %d for %.*s", node->slot,
            work.act_count, work.act_count > 0 ? (int)work.acts[0].type : 0,
            SLICE_ARG(work.act_count > 0 ? work.acts[0].key : SLICE("a tick")));
    health_propose(health, PROPOSED_ACTS, &command);
    buffer_deinit(&command);
}

/* The operator's Service is not as it stands in the log: it is written, or deleted. */
static void configure(struct health_node *health, int service)
{
    struct sim *sim = health->node->sim;
    const uint64_t version = sim->upstreams->versions[service];
    struct buffer value, command;
    struct record record;
    struct txn *txn;
    char key[32];
    uint64_t sequence;

    int size = snprintf(key, sizeof key, "service/s%d", service);
    struct transaction_item item = {.key = slice_of(key, (size_t)size),
                                    .is_delete = sim->upstreams->are_gone[service]};
    if (health->is_configuring || env_begin_read(health->node->env, &txn) != GW_OK)
        return;
    buffer_init(&value, 0);
    pack_array(&value, 7); /* as model/catalog/resource.h has it: the last is the spec */
    for (int i = 0; i < 6; i++)
        pack_u64(&value, 1);
    pack_u64(&value, version);
    item.value = buffer_slice(&value);
    bool exists = record_get(txn, item.key, &record) == GW_OK;
    bool is_so = item.is_delete ? !exists : exists && slice_equal(record.value, item.value);
    txn_abort(txn);
    if (!is_so && client_sequence(health->node, &sequence)) {
        const struct transaction transaction = {
            .conf_sequence = sequence, .items = &item, .item_count = 1};
        buffer_init(&command, 0);
        if (!transaction_encode(&command, &(struct command_header){.actor = SLICE("ann")},
                                &transaction))
            abort();
        health->is_configuring = true;
        health->node->next_sequence++;
        health_propose(health, PROPOSED_SERVICE, &command);
        buffer_deinit(&command);
    }
    buffer_deinit(&value);
}

static void force(struct health_node *health)
{
    struct sim *sim = health->node->sim;
    const uint64_t amount = sim->upstreams->force_amount;
    char space[VERDICT_KEY_MAX];
    const int regions = (int)sim->schedule->regions;
    const int key = (int)(amount % (sim->schedule->services * (1 + HEALTH_ENDPOINTS))) *
                        HEALTH_REGIONS +
                    (int)(amount / 8) % regions;
    static const enum breaker_act_type types[] = {ACT_RESET, ACT_FORCE, ACT_FORCE,
                                                  ACT_DRAIN};
    struct breaker_act act = {.type = types[amount / 64 % 4],
                              .key = health_key(key, space),
                              .is_good = amount / 256 % 2 == 1,
                              .for_ms = 100 + amount % 8000,
                              .rules = &health_rules,
                              .actor = SLICE("ann")};
    struct buffer command;

    if (!sim->upstreams->is_force_wanted || health->is_forcing)
        return;
    if (act.type == ACT_DRAIN && (act.is_good || slice_find_byte(act.key, '/') == SIZE_MAX))
        act.type = ACT_FORCE;
    buffer_init(&command, 0);
    if (!verdicts_encode(&command, &(struct command_header){.actor = SLICE("ann")}, &act,
                         1))
        abort();
    health->is_forcing = true;
    health_propose(health, PROPOSED_FORCE, &command);
    buffer_deinit(&command);
}

static void lead(struct health_node *health)
{
    struct sim_node *node = health->node;
    const struct arbiter_options options = {
        .rules = judge_rules, .owner = health, .rate_per_s = 200, .burst = 2000};

    if (node->view.state != REPLICA_LEADER || !node->view.is_ready) {
        arbiter_free(health->arbiter);
        health->arbiter = NULL;
        return;
    }
    if (health->arbiter == NULL || health->arbiter_term != node->view.term) {
        arbiter_free(health->arbiter);
        health->arbiter = arbiter_new(&options);
        if (health->arbiter == NULL)
            abort();
        health->arbiter_term = node->view.term;
        arbiter_lead(health->arbiter, node->view.log_ms);
        tell_nodes(health);
        follow(health, true);
    }
    for (int i = 0; i < (int)node->sim->schedule->services; i++)
        configure(health, i);
    force(health);
    regions_turn(health);
    if (upstreams_lies(node->sim, node->slot) && sim_chance(node->sim, 100))
        accuse(health);
    arbiter(health);
}

void health_turn(struct sim_node *node)
{
    struct health_node *health = node->health;

    if (health == NULL)
        return;
    health->turns++;
    replica_view(node->replica, &node->view);
    const struct observer_time time = health_time(node);
    observer_led(health->observer, node->view.leader, node->view.term, &time);
    follow(health, false);
    node->sim->upstreams->turned_us[node->slot] = node->sim->now_us;
    served_turn(health);
    routes_turn(health);
    upstreams_call(health);
    observer_turn(health->observer, &time);
    if (node->view.leader != 0)
        tell_leader(health);
    lead(health);
}
