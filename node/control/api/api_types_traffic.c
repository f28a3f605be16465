/* Bodies of the routes about breakers, health, bans, limits, regions and drills. */
#include "node/control/core/api_macros.h"

/* clang-format off */

/* ---- breakers and health ---- */

static TYPE(vote, "BreakerVote", "What one node observed.",
     STRING("node"),
     STRING("vote", HELP("bad, well or idle.")),
     INTEGER("requests"),
     INTEGER("failures"),
     INTEGER("clients"),
     TIME("at", NULLABLE));

static PART(verdict,
     STRING("state"),
     TIME("since", NULLABLE),
     STRING("reason", NULLABLE),
     STRING("index", NULLABLE, HELP("The index of the Raft log entry that set the state.")),
     OBJECTS(vote, "evidence"),
     TIME("nextAt", NULLABLE));

static TYPE(breaker, "Breaker", NULL,
     STRING("service"),
     STRING("route", OPTIONAL),
     STRING("region"),
     INCLUDE(verdict));

TYPE(api_breaker_list, "BreakerList", "The breakers of each Service in each region.",
     INCLUDE(api_stamp),
     OBJECTS(breaker, "breakers"),
     OBJECTS(breaker, "routeBreakers", OPTIONAL));

static NULLABLE_TYPE(probe, "BreakerProbe", "The lease of the node that probes.",
     STRING("node"),
     STRING("epoch"),
     TIME("until", NULLABLE));

static TYPE(suspect, "PathSuspect", "A node that may have a network problem of its own.",
     STRING("node"),
     TIME("until", NULLABLE));

static NULLABLE_TYPE(local, "LocalBreaker",
     "The share of requests that this node lets through.",
     STRING("node"),
     INTEGER("passPercent"),
     STRING("by"));

static TYPE(ejected, "EjectedEndpoint", NULL, STRING("endpoint"), INCLUDE(verdict));

static TYPE(panic, "PanicStatus", NULL,
     OBJECTS(ejected, "out"),
     INTEGER("endpoints"),
     INTEGER("belowPercent"),
     STRING("mode"),
     BOOLEAN("active"));

static TYPE(breaker_rules, "BreakerRules", NULL,
     BOOLEAN("enabled"),
     INTEGER("windowMs"),
     INTEGER("minRequests"),
     INTEGER("failurePercent"),
     INTEGER("consecutive"),
     INTEGER("probes"),
     STRING("configRevision"));

TYPE(api_breaker_detail, "BreakerDetail", "One breaker, with its rules and evidence.",
     INCLUDE(api_stamp),
     INCLUDE(breaker),
     STRING("endpoint", NULLABLE),
     STRING("health", OPTIONAL),
     INTEGER("doublings", HELP("How often the open time has doubled.")),
     OBJECT(probe, "probe"),
     OBJECTS(suspect, "pathSuspects"),
     OBJECT(local, "local"),
     STRING("openIn", LIST, HELP("The regions in which it is open.")),
     BOOLEAN("everywhere"),
     OBJECT(panic, "panic", OPTIONAL),
     OBJECT(breaker_rules, "rules"),
     STRING("outlook", HELP("What would change the state.")));

FORM_TYPE(api_breaker_request, "BreakerRequest", breaker_form);

static TYPE(endpoint_health, "EndpointHealth", NULL,
     STRING("service"),
     STRING("endpoint"),
     STRING("address"),
     STRING("region"),
     STRING("labels", MAP),
     STRING("health", HELP("up, recovering, down or draining.")),
     STRING("seenFrom", NULLABLE, HELP("The region that made the verdict.")),
     INCLUDE(verdict));

TYPE(api_health_list, "EndpointHealthList", "The health of each endpoint.",
     INCLUDE(api_stamp),
     OBJECTS(endpoint_health, "items"));

FORM_TYPE(api_health_request, "EndpointHealthRequest", health_form);

/* ---- bans ---- */

static TYPE(ban_evidence, "BanEvidence", NULL, STRING("node"), INTEGER("failures"));

static TYPE(ban, "Ban", NULL,
     STRING("cidr"),
     STRING("by", HELP("cluster, operator or node.")),
     STRING("action", HELP("ban or throttle.")),
     TIME("since", NULLABLE),
     TIME("until", NULLABLE),
     STRING("reason"),
     STRING("actor", NULLABLE),
     OBJECTS(ban_evidence, "evidence"));

TYPE(api_ban_list, "BanList", "The banned clients.", INCLUDE(api_stamp), INTEGER("count"),
     OBJECTS(ban, "bans"));

FORM_TYPE(api_ban_request, "BanRequest", ban_form);

/* ---- rate limits and quotas ---- */

static TYPE(leases, "LimitLeases", NULL, INTEGER("ownershipMs"), INTEGER("grantMs"),
     BOOLEAN("changing"));

static TYPE(quota, "QuotaUsage", NULL,
     STRING("consumer"),
     STRING("per"),
     STRING("timeZone"),
     INTEGER("limit"),
     INTEGER("used"),
     INTEGER("remaining"),
     TIME("resetsAt"),
     STRING("warning", NULLABLE));

static TYPE(limit_part, "LimitPart", "A node's share of a limit.", STRING("name"),
     STRING("part", NULLABLE));

static TYPE(limit, "LimitUsage", NULL,
     STRING("policy"),
     STRING("rate"),
     INTEGER("burst"),
     STRING("scope"),
     BOOLEAN("strict"),
     STRING("mode"),
     STRING("by"),
     STRING("key", NULLABLE),
     STRING("owner", NULLABLE),
     INTEGER("used", OPTIONAL, HELP("Present if there is a key.")),
     INTEGER("remaining", OPTIONAL),
     OBJECTS(limit_part, "nodes"));

TYPE(api_limit_list, "LimitList", "The rate limits and quotas in force.",
     INCLUDE(api_stamp),
     OBJECT(leases, "leases"),
     OBJECTS(quota, "quotas"),
     BOOLEAN("truncated"),
     OBJECTS(limit, "items"));

/* ---- key sets ---- */

static TYPE(jwks, "JwksStatus", NULL,
     STRING("name"),
     STRING("issuer", NULLABLE),
     STRING("state", HELP("own, none, stale or fresh.")),
     INTEGER("fetchedMs", NULLABLE, HELP("The time since the last successful fetch.")),
     TIME("fetchedAt", NULLABLE),
     STRING("why", NULLABLE, HELP("Why the last fetch failed.")),
     STRING("keys", LIST, HELP("The key IDs.")));

TYPE(api_jwks_list, "JwksStatusList", "The key sets that this node has.",
     INCLUDE(api_stamp),
     STRING("node"),
     OBJECTS(jwks, "items"));

/* ---- regions ---- */

static TYPE(region, "RegionStatus", NULL,
     STRING("name"),
     STRING("state"),
     STRING("reason", NULLABLE),
     BOOLEAN("orderSuspended"),
     TIME("since", NULLABLE),
     INTEGER("share", HELP("The percentage of its traffic that it receives.")),
     INTEGER("nodes"),
     INTEGER("live"),
     BOOLEAN("well", NULLABLE, HELP("Known only on the leader.")),
     INTEGER("load", NULLABLE, HELP("Known only on the leader.")),
     INTEGER("capacity", NULLABLE),
     INTEGER("busy", NULLABLE, HELP("Known only on the leader.")),
     INTEGER("desiredNodes", NULLABLE));

TYPE(api_region_list, "RegionStatusList", "The state of each region.",
     INCLUDE(api_stamp),
     BOOLEAN("changed", OPTIONAL, HELP("Present in the response to a write.")),
     OBJECTS(region, "regions"),
     INCLUDE(api_warnings));

static TYPE(region_evidence, "RegionEvidence", NULL,
     STRING("seenBy"),
     INTEGER("absentMs"),
     INTEGER("failingMs"),
     INTEGER("cleanMs"),
     INTEGER("servicesOut", NULLABLE),
     STRING("votes", MAP, HELP("By node: present, absent or unheard.")));

static TYPE(region_rules, "RegionRules", NULL,
     STRING("mode"),
     INTEGER("evacuateAfterMs"),
     STRING("failback"),
     INTEGER("cleanForMs"),
     INTEGER("stepTimeMs"),
     INTEGER("steps", LIST));

static TYPE(damping, "RegionDamping", NULL,
     INTEGER("penalty"),
     BOOLEAN("suppressed"),
     INTEGER("suppress"),
     INTEGER("reuse"),
     INTEGER("halfLifeMs"));

TYPE(api_region_detail, "RegionDetail", "One region, with its rules and evidence.",
     INCLUDE(api_stamp),
     INCLUDE(region),
     STRING("index", NULLABLE),
     INTEGER("reasonForMs", NULLABLE),
     OBJECT(region_evidence, "evidence"),
     OBJECT(region_rules, "rules"),
     OBJECT(damping, "damping"),
     TIME("nextAt", NULLABLE),
     STRING("outlook", HELP("What would change the state.")));

FORM_TYPE(api_region_request, "RegionRequest", region_form);

/* ---- drills ---- */

static NULLABLE_TYPE(report, "DrillReport",
     "What the drill measured. A figure is null if it was not measured.",
     BOOLEAN("met"),
     STRING("missed", NULLABLE),
     INTEGER("rtoMs", NULLABLE),
     INTEGER("rpo", NULLABLE),
     INTEGER("acknowledged", NULLABLE),
     INTEGER("silenceMs", NULLABLE),
     INTEGER("agreementMs", NULLABLE),
     INTEGER("requests", NULLABLE),
     INTEGER("lost", NULLABLE),
     INTEGER("probes", NULLABLE),
     INTEGER("restoreMs", NULLABLE));

TYPE(api_drill, "Drill", "One drill.",
     STRING("id"),
     STRING("kind"),
     STRING("target"),
     STRING("state"),
     STRING("end", NULLABLE),
     TIME("at"),
     INTEGER("forMs"),
     INTEGER("lastedMs", NULLABLE),
     STRING("by"),
     OBJECT(report, "report"));

TYPE(api_drill_starting, "StartingDrill", "The drill has no record yet.", STRING("id"),
     STRING("state"));

TYPE(api_drill_list, "DrillList", "Drills, newest first.", INCLUDE(api_stamp),
     OBJECTS(api_drill, "drills"));

FORM_TYPE(api_drill_request, "DrillRequest", drill_form);

TYPE(api_drill_plan, "DrillPlan", "The result of a dry run.",
     STRING("id", NULLABLE),
     STRING("kind"),
     STRING("target"),
     INTEGER("forMs"),
     INTEGER("faults"),
     BOOLEAN("handOver", HELP("This node must give up the leadership first.")),
     INCLUDE(api_warnings));

/* ---- traffic ---- */

static TYPE(counters, "TrafficCounters", NULL,
     STRING("name", NULLABLE),
     INTEGER("requests"),
     INTEGER("failed"),
     INTEGER("durations", LIST, HELP("The buckets of the latency histogram.")));

TYPE(api_traffic, "Traffic", "This node's counters since it started.",
     INCLUDE(api_stamp),
     STRING("node"),
     STRING("region", NULLABLE),
     INTEGER("atMs", HELP("The node's monotonic clock.")),
     OBJECTS(counters, "routes"),
     OBJECTS(counters, "services"));
