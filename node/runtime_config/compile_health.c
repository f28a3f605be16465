/* Compiles a Service's circuit breaker rules and health check settings. Most Services use
 * the defaults, so a Service shares the previous one's settings if they are equal. Each
 * then costs one pointer. */
#include "node/runtime_config/runtime_config_internal.h"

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

static bool is_same_trip(const struct trip_rules *a, const struct trip_rules *b)
{
    return a->has_default_ratio == b->has_default_ratio &&
           a->has_default_run == b->has_default_run;
}

static bool is_same(const struct target_health_settings *a,
                    const struct target_health_settings *b)
{
    return rules_equal(&a->rules, &b->rules) &&
           is_same_trip(&a->rules.trip, &b->rules.trip) &&
           a->panic_below == b->panic_below && a->request_ms == b->request_ms &&
           a->type == b->type && slice_equal(a->path, b->path) &&
           slice_equal(a->host, b->host) && slice_equal(a->method, b->method) &&
           a->port == b->port && a->expect_count == b->expect_count &&
           (a->expect_count == 0 ||
            memcmp(a->expect, b->expect, a->expect_count * sizeof *a->expect) == 0) &&
           a->interval_ms == b->interval_ms && a->timeout_ms == b->timeout_ms &&
           a->fall == b->fall && a->rise == b->rise && a->probers == b->probers &&
           a->is_interval_set == b->is_interval_set &&
           a->is_timeout_set == b->is_timeout_set;
}

static const struct target_health_settings *keep(struct arena *arena,
                                                 const struct target_health_settings *watch)
{
    struct target_health_settings *kept = arena_alloc(arena, sizeof *kept);
    uint16_t *expect = arena_alloc(arena, (watch->expect_count + 1) * sizeof *expect);

    if (kept == NULL || expect == NULL)
        return NULL;
    if (watch->expect_count > 0)
        memcpy(expect, watch->expect, watch->expect_count * sizeof *expect);
    *kept = *watch;
    kept->path = arena_copy(arena, watch->path);
    kept->host = arena_copy(arena, watch->host);
    kept->method = arena_copy(arena, watch->method);
    kept->expect = expect;
    return kept;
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
    if (compile->watch == NULL || !is_same(compile->watch, &watch))
        compile->watch = keep(&compile->runtime->arena, &watch);
    service->watch = compile->watch;
    return service->watch != NULL;
}
