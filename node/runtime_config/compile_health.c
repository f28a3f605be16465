/* Compiles a Service's circuit breaker rules and health check settings. */
#include "node/runtime_config/runtime_config_internal.h"

#include "node/runtime_config/health_settings.h"

#define REQUEST_MS 15000 /* used if the Cluster's timeout is unlimited or too long */

/* Field numbers in model/kinds/kind_service_health.c. */
#define HEALTH_FIELD_INTERVAL 7
#define HEALTH_FIELD_TIMEOUT  8

static enum health_type type_of(const struct service_spec *spec)
{
    /* A plain-text check of a TLS upstream would always fail. */
    if (spec->health.type == HEALTH_HTTP && spec->tls != NULL && spec->health.port == 0)
        return HEALTH_HTTPS;
    if (spec->health.type != HEALTH_AUTO)
        return (enum health_type)spec->health.type;
    if (spec->health.path.size == 0)
        return HEALTH_TCP;
    return spec->tls != NULL ? HEALTH_HTTPS : HEALTH_HTTP;
}

bool compile_health_settings(struct compile *compile, const struct service_spec *spec,
                             uint64_t revision, struct target_service *service)
{
    const struct cluster_spec *cluster = catalog_settings(compile->catalog);
    const struct service_health *health = &spec->health;

    /* A trial request gets as long as any other, or a slow service would never recover. */
    uint64_t request_ms = cluster->defaults.timeout_ms == GW_ABSENT
                              ? EFFECTIVE_RESPONSE_HEADER_TIMEOUT_MS
                              : cluster->defaults.timeout_ms;
    struct target_health_settings watch = {
        .panic_below = spec->panic.below,
        .request_ms =
            policy_ms(request_ms == 0 || request_ms > BREAKER_TIMEOUT_MAX_MS ? REQUEST_MS
                                                                             : request_ms),
        .type = type_of(spec),
        .path = health->path.size == 0 ? SLICE("/") : health->path,
        .host = health->host,
        .method = health->method,
        .port = health->port,
        .expect = health->expect.items,
        .expect_count = (uint32_t)health->expect.count,
        .interval_ms = policy_ms(health->interval_ms),
        .timeout_ms = policy_ms(health->timeout_ms),
        .fall = (uint32_t)health->fall,
        .rise = (uint32_t)health->rise,
        .probers = (uint32_t)health->probers,
        .is_interval_set = field_is_set(health, HEALTH_FIELD_INTERVAL),
        .is_timeout_set = field_is_set(health, HEALTH_FIELD_TIMEOUT)};
    rules_of_service(&watch.rules, spec, &cluster->verdicts, service->endpoint_count, 0);
    service->revision = revision;
    service->watch = health_settings_share(&compile->health_settings, &watch);
    return service->watch != NULL;
}
