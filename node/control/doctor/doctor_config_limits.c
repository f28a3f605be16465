/* Findings about a stored configuration that exceeds a cluster-wide limit, which an older
 * version, a rollback or a restore can leave behind. `apply` rejects such a change.
 *
 * The assertions tie the limits that `apply` checks to the tables that they protect. */
#include "model/catalog/config_limits.h"
#include "node/control/discovery/discover.h"
#include "node/control/discovery/discover_set.h"
#include "node/control/doctor/findings.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/anomalies.h"
#include "node/policy/limits/route_stats.h"
#include "node/steer/pick.h"
#include "resilience/breaker/rules.h"
#include "resilience/traffic/region.h"

#include <assert.h>
#include <stdio.h>

static_assert(CONFIG_REGIONS_MAX == REGIONS_MAX, "every Region has a record");
static_assert(CONFIG_RAMP_STEPS_MAX == RULES_STEPS_MAX, "every step of a ramp is used");
static_assert(CONFIG_SRV_LISTENERS_MAX == NODE_TABLE_PORTS,
              "the warning names the real limit");
static_assert(3 * CONFIG_ANOMALY_ROUTES_MAX <= ROUTE_STATS_MAX,
              "probe sequences stay short");

static void report_excess(struct findings *findings, const struct catalog *catalog,
                          enum kind kind, size_t max, const char *effect)
{
    const struct resource *first = config_limits_first_excess(catalog, kind, max);
    const struct resource *resource;
    char next[100];

    if (first == NULL)
        return;
    snprintf(next, sizeof next, "delete %ss until %zu are left", kind_name(kind), max);
    catalog_each(catalog, kind, resource)
    {
        char object[RESOURCE_KEY_MAX];
        if (!config_limits_is_excess(resource, first))
            continue;
        snprintf(object, sizeof object, "%.*s", SLICE_ARG(resource->key));
        findings_add(findings, SEVERITY_WARNING, "config_over_limit", object, next,
                     "%zu %ss exceed the limit of %zu, so this one %s",
                     catalog_count(catalog, kind), kind_name(kind), max, effect);
    }
}

void doctor_check_config_limits(struct findings *findings)
{
    const struct catalog_version *visible = findings->control->visible;

    if (visible == NULL)
        return;
    report_excess(findings, &visible->catalog, KIND_REGION, CONFIG_REGIONS_MAX,
                  "may take no part in failover");
    report_excess(findings, &visible->catalog, KIND_WEBHOOK, CONFIG_WEBHOOKS_MAX,
                  "gets no events");
}

static void check_dns(struct findings *findings)
{
    const struct discover_counts *counts = discover_counts(findings->control->discover);

    if (counts->names > CONFIG_DNS_NAMES_MAX)
        findings_add(
            findings, SEVERITY_WARNING, "config_over_limit", "dns",
            "remove names from the Services' dns lists",
            "%zu DNS names in Services exceed the limit of %d, so lookups may be late",
            counts->names, CONFIG_DNS_NAMES_MAX);
    if (counts->truncated > 0)
        findings_add(
            findings, SEVERITY_WARNING, "dns_addresses_dropped", "dns",
            "split the name into several, or list the addresses in spec.endpoints",
            "'%.200s' has more addresses than the limit of %d, and the rest get no "
            "requests (names over the limit: %zu)",
            counts->truncated_name, DISCOVER_ADDRESSES_MAX, counts->truncated);
}

static void check_entry_addresses(struct findings *findings)
{
    const struct control_entry *entry = &findings->control->options.entry;
    size_t ip6_count = 0;

    for (size_t i = 0; i < entry->address_count; i++)
        ip6_count += slice_find_byte(entry->addresses[i], ':') != SIZE_MAX;
    if (ip6_count > NODE_TABLE_ADDRESSES ||
        entry->address_count - ip6_count > NODE_TABLE_ADDRESSES)
        findings_add(findings, SEVERITY_WARNING, "config_over_limit", "entry.addresses",
                     "shorten the list in gwd.yaml",
                     "only the first %d addresses of each family are announced",
                     NODE_TABLE_ADDRESSES);
}

static void check_region_names(struct findings *findings)
{
    struct health_state *health_state = findings->control->health_state;
    char name[HEALTH_STATE_REGION_NAME_SIZE];

    if (health_state != NULL && health_state_excess_region(health_state, name))
        findings_add(findings, SEVERITY_WARNING, "config_over_limit", "regions",
                     "use fewer region names in endpoints, then restart or reload this "
                     "node with USR2",
                     "this node has seen more than %u region names since it started: it "
                     "relays no requests to '%s', and does not avoid that region's "
                     "endpoints when it is evacuated",
                     HEALTH_STATE_REGIONS, name);
}

void doctor_check_node_limits(struct findings *findings)
{
    const struct control *control = findings->control;
    const struct cluster_dns *dns =
        control->visible == NULL ? NULL : catalog_settings(&control->visible->catalog)->dns;

    if (control->discover != NULL)
        check_dns(findings);
    check_entry_addresses(findings);
    check_region_names(findings);
    if (anomaly_state(control)->routes.count > CONFIG_ANOMALY_ROUTES_MAX)
        findings_add(
            findings, SEVERITY_WARNING, "config_over_limit", "anomaly",
            "set anomaly on single Routes instead of a Listener or the Cluster",
            "%zu Routes with anomaly detection exceed the limit of %d, so some may "
            "not be watched",
            anomaly_state(control)->routes.count, CONFIG_ANOMALY_ROUTES_MAX);
    if (dns != NULL && dns->zone.size > 0 &&
        publish_state(control)->listener_count > CONFIG_SRV_LISTENERS_MAX)
        findings_add(findings, SEVERITY_NOTICE, "listeners_without_srv", "listeners",
                     "use the zone's A and AAAA records for the newer Listeners",
                     "only the oldest %d of %zu Listeners have SRV records",
                     CONFIG_SRV_LISTENERS_MAX, publish_state(control)->listener_count);
}
