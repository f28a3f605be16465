/* Metrics of the health thread. With very many Services and endpoints, only those that have
 * been ejected at some time get a series. */
#include "node/health/health_internal.h"

#include "base/hash.h"

#define CLOSED_SERIES_MAX 2000u /* Services and endpoints together */

static struct metric_cell *
state_cell(struct health *health, const struct verdict_key *parts, enum breaker_state state)
{
    struct buffer labels;

    buffer_init(&labels, 1024);
    metric_label(&labels, "service", parts->service);
    if (parts->route.size > 0)
        metric_label(&labels, "route", parts->route);
    metric_label(&labels, "region", parts->region);
    metric_label(&labels, "state", slice_from_string(breaker_state_name(state)));
    struct metric_cell *cell =
        parts->route.size > 0
            ? metrics_gauge(
                  health->options.metrics, "gw_route_breaker_state",
                  "State of a route's breaker in a region: 1 for the current state.",
                  buffer_slice(&labels), -1)
            : metrics_gauge(
                  health->options.metrics, "gw_breaker_state",
                  "State of a Service's breaker in a region: 1 for the current state.",
                  buffer_slice(&labels), -1);
    buffer_deinit(&labels);
    return cell;
}

/* The same name as in the attempt series; empty: not in the runtime config. */
static struct slice name_of(const struct health *health, const struct verdict_key *parts)
{
    const struct target_service *service =
        health->runtime == NULL ? NULL
                                : runtime_config_service(health->runtime, parts->service);
    const struct target_endpoint *endpoint =
        runtime_config_endpoint(service, parts->endpoint);

    return endpoint == NULL ? SLICE("") : endpoint->name;
}

static void find_endpoint_cells(struct health *health, const struct verdict_key *parts,
                                struct slice name, struct figure *figure)
{
    struct buffer labels;

    buffer_init(&labels, 1024);
    metric_label(&labels, "service", parts->service);
    metric_label(&labels, "endpoint", name);
    metric_label(&labels, "region", parts->region);
    figure->state = metrics_gauge(health->options.metrics, "gw_endpoint_up",
                                  "0 while an endpoint is ejected in a region, else 1.",
                                  buffer_slice(&labels), -1);
    figure->ejections = metrics_counter(
        health->options.metrics, "gw_endpoint_ejections_total",
        "Times that an endpoint was ejected in a region.", buffer_slice(&labels), -1);
    figure->names = health->figures_names;
    buffer_deinit(&labels);
}

static void endpoint_state(struct health *health, const struct verdict_key *parts,
                           const struct breaker *breaker, struct figure *figure)
{
    const bool is_out = breaker != NULL && breaker_is_out(breaker);

    if (figure->state == NULL || figure->names != health->figures_names) {
        const struct slice name = name_of(health, parts);
        /* It was deleted, or its runtime config has not arrived yet and will publish it
         * again. */
        if (name.size == 0 && (breaker == NULL || health->runtime == NULL))
            return;
        find_endpoint_cells(health, parts, name.size > 0 ? name : parts->endpoint, figure);
    }
    metric_add(figure->ejections, is_out && !figure->is_out);
    metric_set(figure->state, !is_out);
    figure->is_out = is_out;
}

void health_metrics_state(struct health *health, struct slice key,
                          const struct breaker *breaker, struct figure *figure)
{
    struct verdict_key parts;

    if (!verdict_key_parse(key, &parts))
        return;
    if (parts.endpoint.size > 0) {
        endpoint_state(health, &parts, breaker, figure);
        return;
    }
    metric_set(figure->state != NULL ? figure->state
                                     : state_cell(health, &parts, BREAKER_CLOSED),
               0);
    figure->state =
        state_cell(health, &parts, breaker == NULL ? BREAKER_CLOSED : breaker->state);
    metric_set(figure->state, 1);
}

/* ---- keys without a verdict ---- */

/* Endpoints from DNS change constantly, so their series would grow without bound. */
static bool has_series(const struct runtime_config *runtime,
                       const struct target_endpoint *endpoint)
{
    return endpoint->dns.size == 0 && runtime_config_settings(runtime)->endpoint_label;
}

/* `sign` is 1 or UINT64_MAX, which subtracts. */
static void add_names(struct health *health, const struct target_service *service,
                      uint64_t sign)
{
    if (service == NULL)
        return;
    health->configured.count += sign * (1 + service->endpoint_count);
    health->configured.services += sign * hash_stable(service->name);
    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[i];
        if (endpoint->dns.size == 0)
            health->configured.endpoints +=
                sign * (endpoint->id ^ hash_stable(endpoint->name));
    }
}

void health_metrics_service(struct health *health, const struct target_service *before,
                            const struct target_service *after)
{
    add_names(health, before, UINT64_MAX);
    add_names(health, after, 1);
}

bool health_metrics_forget(struct health *health)
{
    const struct runtime_config *runtime = health->runtime;
    uint64_t names =
        hash_stable(runtime_config_node_region(runtime)) + health->configured.services;

    if (runtime_config_settings(runtime)->endpoint_label)
        names += health->configured.endpoints;
    if (health->configured.count > CLOSED_SERIES_MAX)
        names = 0;
    if (names == health->figures_names)
        return false;
    health->figures_names = names;
    metrics_hide(health->options.metrics, "gw_breaker_state");
    metrics_hide(health->options.metrics, "gw_endpoint_up");
    return names != 0;
}

static void publish_closed(struct health *health, struct slice service,
                           struct slice endpoint)
{
    char text[VERDICT_KEY_MAX];
    struct slice key = verdict_key_make(service, endpoint,
                                        runtime_config_node_region(health->runtime), text);
    struct figure figure = {0};

    if (table_get(&health->records, key) == NULL)
        health_metrics_state(health, key, NULL, &figure);
}

void health_metrics_calm(struct health *health)
{
    const struct runtime_config *runtime = health->runtime;

    for (uint32_t i = 0; i < runtime_config_service_count(runtime); i++) {
        const struct target_service *service = runtime_config_service_at(runtime, i);
        publish_closed(health, service->name, SLICE(""));
        for (uint32_t k = 0; k < service->endpoint_count; k++)
            if (has_series(runtime, &service->endpoints[k]))
                publish_closed(
                    health, service->name,
                    slice_from(service->endpoints[k].key, service->name.size + 1));
    }
}

/* ---- counts ---- */

static void count(struct health *health, const char *name, const char *help, uint64_t value)
{
    metric_set(
        metrics_counter(health->options.metrics, name, help, (struct slice){NULL, 0}, -1),
        value);
}

void health_metrics_tick(struct health *health, uint64_t now_ms)
{
    if (now_ms < health->figures_ms + 1000)
        return;
    health->figures_ms = now_ms;
    count(health, "gw_health_checks_total",
          "Periodic health checks of endpoints run by this node.", health->checks);
    count(health, "gw_health_checks_failed_total", "Periodic health checks that failed.",
          health->checks_failed);
    count(
        health, "gw_health_checks_late_total",
        "Periodic health checks delayed by other checks or by a lack of file descriptors.",
        health->checks_late);
    count(health, "gw_health_checks_skipped_total",
          "Periodic TCP checks skipped because a request had just opened a connection.",
          health->checks_skipped);
    metric_set(metrics_gauge(
                   health->options.metrics, "gw_health_checks_configured",
                   "Distinct periodic health checks, including those that other nodes run.",
                   (struct slice){NULL, 0}, -1),
               scheduler_check_count(health));
    if (health->observer != NULL) {
        struct observer_counters seen = observer_counters(health->observer);
        count(health, "gw_breaker_votes_total",
              "Breaker votes that this node sent to the leader.", seen.votes);
        count(health, "gw_breaker_probes_total",
              "Trial requests and health checks sent to upstreams whose breaker is open.",
              seen.probes);
    }
    struct arbiter_counters judged = arbiter_counters(health->arbiter);
    count(health, "gw_verdicts_proposed_total",
          "Breaker state changes that this node proposed.", judged.proposed);
    count(health, "gw_verdicts_delayed_total",
          "Times that verdicts were delayed by the cluster's rate limit on verdicts.",
          judged.delayed);
}
