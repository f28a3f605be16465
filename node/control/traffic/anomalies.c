/* A route's baseline is kept while the route is watched, across configuration changes.
 * After a restart it is learnt again. */
#include "node/control/traffic/anomalies.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/unpack.h"
#include "node/control/core/control_internal.h"
#include "node/control/events/events.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/bans.h"
#include "node/control/traffic/region.h"
#include "node/policy/limits/shared_counters.h"
#include "resilience/traffic/region.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT_ANOMALIES 5
#define AGAIN_MS         600000
#define EARLY_MS         500 /* tolerance, so that a step does not wait for one more tick */
#define LATE_MS          2500  /* a step that is this much longer contained a pause */
#define EVIDENCE_MS      30000 /* a second node must report the client within this time */
#define TEXT_SIZE        256

static void anomalies_close(struct control *control);

struct watched_route {
    uint64_t id;
    uint64_t seen_ms;
    struct anomaly_watch watch;
    /* State of the current step: */
    const struct plan *plan; /* borrowed; NULL: no request was seen */
    uint64_t busiest;
    struct anomaly_crowd crowd;
    unsigned reported; /* bit set of the client signals reported; one client stands
                                for many */
};
struct watched_client {
    uint64_t key;
    struct anomaly_watch watch;
    /* Of the current step: */
    struct watched_route *route; /* NULL: the client is not evaluated */
    struct route_stat_report report;
};

/* ---- the leader ---- */

static bool is_news(struct anomaly_state *state, struct slice object, struct slice signal,
                    uint64_t now_ms)
{
    const uint64_t what = hash_stable_seeded(object, hash_stable(signal));

    for (unsigned i = 0; i < ANOMALIES_RECENT; i++)
        if (state->told[i].what == what && state->told[i].at_ms + AGAIN_MS > now_ms)
            return false;
    state->told[state->next_told].what = what;
    state->told[state->next_told].at_ms = now_ms;
    state->next_told = (state->next_told + 1) % ANOMALIES_RECENT;
    return true;
}

static void note(struct control *control, struct slice object, struct slice signal,
                 struct slice message, uint64_t node)
{
    const struct node_entry *from = nodes_by_id(&control->nodes, node);

    if (from == NULL || control->nodes.format < FORMAT_ANOMALIES ||
        !is_news(anomaly_state(control), object, signal, control_now_ms(control)))
        return;
    events_record(control, &(struct event){.type = EVENT_ANOMALY,
                                           .object = object,
                                           .region = slice_from_string(from->region),
                                           .value = signal,
                                           .message = message});
}

/* Handles a report from another node ('E'). */
static void anomalies_receive(struct control *control, struct member_forwarded *forwarded)
{
    struct unpack in = unpack_init(slice_from(buffer_slice(&forwarded->payload), 1));

    unpack_array(&in, 3);
    struct slice object = unpack_text(&in, TEXT_SIZE), signal = unpack_text(&in, TEXT_SIZE),
                 message = unpack_text(&in, TEXT_SIZE);
    if (unpack_done(&in) && control_is_leader(control))
        note(control, object, signal, message, forwarded->from);
    control_respond(control, forwarded, (struct slice){"", 0});
}

/* ---- each node ---- */

static void on_report_done(struct control_call *call)
{
    anomaly_state(call->control)->dropped += call->member.result != GW_OK;
    control_call_free(call);
}

static void describe(const struct anomaly_finding *finding, const struct cidr *client,
                     const char *node, char *out)
{
    static const char *const units[] = {[ANOMALY_RATE] = "requests/s",
                                        [ANOMALY_ERRORS] = "% fail",
                                        [ANOMALY_DENIALS] = "% are denied",
                                        [ANOMALY_LATENCY] = "ms",
                                        [ANOMALY_CLIENT] = "% come from one client"};
    bool is_share = finding->signal != ANOMALY_RATE && finding->signal != ANOMALY_LATENCY;
    double factor = is_share ? 100 : 1;
    char client_text[UNIT_TEXT_SIZE] = "";

    if (client != NULL)
        cidr_print(client, client_text);
    snprintf(out, TEXT_SIZE, "%s%s%.1f %s at %s, where %.1f is usual", client_text,
             client == NULL ? "" : ": ", finding->value * factor, units[finding->signal],
             node, finding->usual * factor);
}

/* `client` is NULL for an anomaly of the whole route. */
static void report_anomaly(struct control *control, struct slice route,
                           const struct cidr *client, const struct anomaly_finding *finding)
{
    char word[32], object[TEXT_SIZE], message[TEXT_SIZE];
    struct buffer payload;

    snprintf(word, sizeof word, "%s%s", client == NULL ? "" : "client-",
             anomaly_signal_name(finding->signal));
    const struct slice signal = slice_from_string(word);
    snprintf(object, sizeof object, "route/%.*s", SLICE_ARG(route));
    describe(finding, client, control->options.identity.name, message);
    anomaly_state(control)->found++;
    log_event(LOG_WARN, "control", "anomaly", LOG_SLICE("route", route),
              LOG_SLICE("signal", signal), LOG_STR("what", message),
              LOG_MESSAGE("detected a traffic anomaly on a route"));
    if (control_is_leader(control)) {
        note(control, slice_from_string(object), signal, slice_from_string(message),
             control->options.identity.node_id);
        return;
    }
    buffer_init(&payload, 0);
    buffer_append_byte(&payload, PEER_RPC_ANOMALY);
    pack_array(&payload, 3);
    pack_text(&payload, slice_from_string(object));
    pack_text(&payload, signal);
    pack_text(&payload, slice_from_string(message));
    if (!control_call(control, MEMBER_FORWARD, buffer_slice(&payload), 0, CONTROL_WAIT_MS,
                      on_report_done, NULL))
        anomaly_state(control)->dropped++;
    buffer_deinit(&payload);
}

static struct slice key_of(const uint64_t *id)
{
    return slice_of((const char *)id, sizeof *id);
}

static struct watched_route *route_of(struct anomaly_state *state, uint64_t id)
{
    return table_get(&state->routes, key_of(&id));
}

/* NULL: out of memory. */
static struct watched_route *add_route(struct anomaly_state *state, uint64_t id)
{
    struct watched_route *route = calloc(1, sizeof *route);

    if (route == NULL)
        return NULL;
    route->id = id;
    if (table_put(&state->routes, key_of(&route->id), route))
        return route;
    free(route);
    return NULL;
}

/* Start with *position 0. The route that it returns may be removed. */
static struct watched_route *next_route(struct anomaly_state *state, size_t *position)
{
    const struct table_slot *slot = table_next(&state->routes, position);

    return slot == NULL ? NULL : slot->value;
}

static void check_route(struct control *control, const struct plan *plan, uint64_t now_ms)
{
    struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT];
    struct watched_route *route = route_of(anomaly_state(control), plan->route_stat);
    struct anomaly_sample sample;

    if (route == NULL)
        route = add_route(anomaly_state(control), plan->route_stat);
    if (route == NULL ||
        route->seen_ms == now_ms) /* the same route's plan for another Listener */
        return;
    route->seen_ms = now_ms;
    if (!route_stats_take(control->side.route_stats, plan->route_stat, &sample))
        return;
    route->plan = plan;
    route->crowd = (struct anomaly_crowd){.requests = sample.requests};
    unsigned count =
        anomaly_step(&route->watch, &sample, plan->policy->anomaly->warm_up, findings);
    for (unsigned i = 0; i < count; i++)
        report_anomaly(control, plan->route, NULL, &findings[i]);
}

/* Repeated at each step, so that the evidence is fresh when a second node reports the
 * client. */
static void report_for_ban(struct control *control, const struct plan *plan,
                           const struct route_stat_report *report, uint64_t now_ms)
{
    struct ban_candidate strike = {
        .client = report->client,
        .count = report->sample.requests,
        .rules = {.after =
                      plan->policy->anomaly->least == 0 ? 1 : plan->policy->anomaly->least,
                  .window_ms = EVIDENCE_MS,
                  .for_ms = plan->policy->anomaly->for_ms,
                  .is_throttle = plan->policy->anomaly->action == ANOMALY_THROTTLES}};

    snprintf(strike.why, sizeof strike.why, "anomaly on Route/%.*s",
             SLICE_ARG(plan->route));
    bans_report(control, &strike, now_ms);
}

static void count_client(struct control *control, uint32_t place)
{
    struct watched_client *client = &anomaly_state(control)->clients[place];
    struct route_stat_report report;

    client->route = NULL;
    if (!route_stats_take_client(control->side.route_stats, place, &report))
        return;
    struct watched_route *route = route_of(anomaly_state(control), report.route);
    if (client->key != report.key || route == NULL)
        *client = (struct watched_client){.key = report.key};
    if (route == NULL || route->plan == NULL)
        return;
    const struct anomaly_plan *rules = route->plan->policy->anomaly;
    if (report.sample.requests > route->busiest)
        route->busiest = report.sample.requests;
    client->route = route;
    client->report = report;
    anomaly_crowd_add(&route->crowd, &client->watch, &route->watch, &report.sample,
                      rules->warm_up, rules->least);
}

static void check_client(struct control *control, uint32_t place, uint64_t now_ms)
{
    struct watched_client *client = &anomaly_state(control)->clients[place];
    struct watched_route *route = client->route;
    const struct route_stat_report *report = &client->report;
    struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT];

    if (route == NULL)
        return;
    const struct anomaly_plan *rules = route->plan->policy->anomaly;
    unsigned count =
        anomaly_client_step(&client->watch, &route->watch, &route->crowd, &report->sample,
                            rules->warm_up, rules->least, findings);
    for (unsigned i = 0; i < count; i++) {
        if ((route->reported >> findings[i].signal & 1) == 0)
            report_anomaly(control, route->plan->route, &report->client, &findings[i]);
        route->reported |= 1u << findings[i].signal;
    }
    if (rules->action != ANOMALY_TELLS && anomaly_is_flooding(&client->watch))
        report_for_ban(control, route->plan, report, now_ms);
}

static void end_step(struct control *control, struct watched_route *route, uint64_t now_ms)
{
    if (route->plan != NULL) {
        const uint32_t warm_up = route->plan->policy->anomaly->warm_up;
        anomaly_note_busiest(&route->watch, route->busiest, warm_up);
        anomaly_state(control)->learnt += route->watch.busiest.steps >= warm_up;
        route->plan = NULL;
        route->busiest = route->reported = 0;
    } else if (route->seen_ms != now_ms) {
        route_stats_drop(control->side.route_stats, route->id);
        table_remove(&anomaly_state(control)->routes, key_of(&route->id));
        free(route);
    }
}

/* When a region is evacuated, its heavy clients would look like new clients that flood the
 * other regions, and later their own. An absent region counts too, because clients move
 * before the evacuation is decided. */
static void follow_regions(struct control *control)
{
    struct anomaly_state *state = anomaly_state(control);
    const struct reachability *reachability = &region_state(control)->reachability;
    uint64_t away = 0;

    for (uint32_t i = 0; i < reachability->count; i++) {
        const struct slice name = slice_from_string(reachability->items[i].name);
        const enum region_phase phase =
            regions_phase(&region_state(control)->decided, name);
        if (phase != REGION_ACTIVE || reachability->items[i].absent_ms != 0)
            away += hash_stable_seeded(name, phase);
    }
    if (away == state->away)
        return;
    state->away = away;
    struct watched_route *route;
    for (size_t at = 0; (route = next_route(state, &at)) != NULL;)
        anomaly_route_moved(&route->watch);
    for (uint32_t i = 0; i < ROUTE_STAT_CLIENTS; i++)
        anomaly_client_moved(&state->clients[i].watch);
}

/* The counts of a step in which the node was paused say nothing about the traffic. */
static void discard_step(struct control *control)
{
    struct anomaly_sample sample;
    struct route_stat_report report;
    struct watched_route *route;

    for (size_t at = 0; (route = next_route(anomaly_state(control), &at)) != NULL;)
        route_stats_take(control->side.route_stats, route->id, &sample);
    for (uint32_t i = 0; i < ROUTE_STAT_CLIENTS; i++)
        route_stats_take_client(control->side.route_stats, i, &report);
}

static bool check_plan(void *control, const struct plan *plan)
{
    check_route(control, plan, anomaly_state(control)->looked_ms);
    return true;
}

static void anomalies_tick(struct control *control, uint64_t now_ms)
{
    struct anomaly_state *state = anomaly_state(control);
    const struct runtime_config *runtime = publish_state(control)->current;

    if (now_ms < state->looked_ms + ANOMALY_STEP_MS - EARLY_MS || runtime == NULL ||
        !control->has_side || control->side.route_stats == NULL)
        return;
    const bool was_paused =
        state->clients != NULL && now_ms > state->looked_ms + ANOMALY_STEP_MS + LATE_MS;
    state->looked_ms = now_ms;
    if (!runtime_config_settings(runtime)->watches_routes && state->clients == NULL)
        return;
    if (state->clients == NULL)
        state->clients = calloc(ROUTE_STAT_CLIENTS, sizeof *state->clients);
    if (state->clients == NULL)
        return;
    follow_regions(control);
    if (was_paused) {
        discard_step(control);
        return;
    }
    runtime_config_each_watched_plan(runtime, check_plan, control);
    for (uint32_t i = 0; i < ROUTE_STAT_CLIENTS; i++)
        count_client(control, i);
    for (uint32_t i = 0; i < ROUTE_STAT_CLIENTS; i++)
        check_client(control, i, now_ms);
    state->learnt = 0;
    struct watched_route *route;
    for (size_t at = 0; (route = next_route(state, &at)) != NULL;)
        end_step(control, route, now_ms);
    if (!runtime_config_settings(runtime)->watches_routes)
        anomalies_close(control);
}

static void anomalies_close(struct control *control)
{
    struct watched_route *route;

    for (size_t at = 0; (route = next_route(anomaly_state(control), &at)) != NULL;)
        free(route);
    table_deinit(&anomaly_state(control)->routes);
    table_init(&anomaly_state(control)->routes);
    free(anomaly_state(control)->clients);
    anomaly_state(control)->clients = NULL;
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_ANOMALY, anomalies_receive},
    {0},
};

static struct control_module anomalies_module = {
    .name = "anomalies",
    .order = ORDER_ANOMALIES,
    .state_size = sizeof(struct anomaly_state),
    .tick_1s = anomalies_tick,
    .close = anomalies_close,
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(anomalies_module);

struct anomaly_state *anomaly_state(const struct control *control)
{
    return control_module_state(control, &anomalies_module);
}
