/* Operator overrides of breakers and endpoints: force one open or closed for a limited
 * time, or return it to automatic control. One log entry covers all selected regions. */
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/cluster/upgrade.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/discovery/dns_remote.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/breaker_rules.h"
#include "node/control/traffic/region.h"
#include "node/control/traffic/traffic_api_types.h"
#include "raft/fsm/verdicts.h"
#include "resilience/traffic/region.h"

#define FOR_MAX "24h"

static const struct body_fields breaker_form = {
    .fields = {{"reason", BODY_FIELD_TEXT, "Required for trip and close."},
               {"for", BODY_FIELD_TEXT,
                "Required for trip and close: how long, 24h at most."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

static const struct body_fields health_form = {
    .fields = {{"service", BODY_FIELD_TEXT, .is_required = true},
               {"endpoint", BODY_FIELD_TEXT, .is_required = true},
               {"state", BODY_FIELD_TEXT, .is_required = true,
                .values = "up down drain auto"},
               {"reason", BODY_FIELD_TEXT, "Required unless the state is auto."},
               {"for", BODY_FIELD_TEXT, "How long the state is held (default: 24h)."}},
    .refusal = GW_INVALID};

struct order {
    enum breaker_act_type type;
    bool is_closed;
    uint64_t for_ms;
    struct slice reason;
    struct slice service, endpoint, region; /* endpoint, region may be empty */
};

/* `name`: "SERVICE:ROUTE". */
static bool has_route_breaker(const struct control *control, struct slice name)
{
    const struct runtime_config *runtime = publish_state(control)->current;
    const struct slice service = verdict_name_service(name);

    return runtime != NULL && runtime_config_route_health_state(
                                  runtime, runtime_config_service(runtime, service),
                                  slice_from(name, service.size + 1)) != NULL;
}

static void propose(struct request *request, const struct order *order)
{
    struct control *control = request->control;
    struct slice regions[REGIONS_MAX];
    struct breaker_act acts[REGIONS_MAX];
    struct breaker_rules rules;
    struct buffer command;
    size_t count = 0;

    if (!breaker_rules_find(control, verdict_name_service(order->service), &rules) ||
        (verdict_name_is_route(order->service) &&
         !has_route_breaker(control, order->service))) {
        request_fail(request, GW_NOT_FOUND,
                     "there is no service '%.*s'; next: gwctl breakers",
                     SLICE_ARG(order->service));
        return;
    }
    uint32_t region_count = region_names(control, regions);
    for (uint32_t i = 0; i < region_count; i++) {
        char *key = arena_alloc(&request->arena, VERDICT_KEY_MAX);
        if (key == NULL ||
            (order->region.size > 0 && !slice_equal(order->region, regions[i])))
            continue;
        acts[count++] = (struct breaker_act){
            .type = order->type,
            .key = verdict_key_make(order->service, order->endpoint, regions[i], key),
            .is_good = order->is_closed,
            .for_ms = order->for_ms,
            .rules = &rules,
            .actor = request->actor,
            .note = order->reason};
    }
    if (count == 0) {
        request_fail(request, GW_NOT_FOUND, "there is no region '%.*s'; next: gwctl region",
                     SLICE_ARG(order->region));
        return;
    }
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    buffer_init(&command, 0);
    if (!verdicts_encode(&command, &header, acts, count))
        request_fail(request, GW_INVALID, "the reason or the key is too long");
    else if (!control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                           request_changed, request))
        request_fail(request, GW_NO_MEMORY, "change the breaker");
    buffer_deinit(&command);
}

/* An override needs a reason and a duration. False: the request has already been failed. */
static bool read_hold(struct request *request, const struct value *body,
                      struct order *order, bool needs_end)
{
    struct slice text = value_text(body, "for");

    order->reason = value_text(body, "reason");
    if (order->reason.size == 0 || order->reason.size >= BREAKER_NOTE_SIZE) {
        request_fail(request, GW_INVALID, "reason: expected a text of 1 to 255 bytes");
        return false;
    }
    order->for_ms = BREAKER_FORCE_MAX_MS;
    if ((text.size > 0 || needs_end) &&
        (!duration_parse(text, &order->for_ms) || order->for_ms == 0 ||
         order->for_ms > BREAKER_FORCE_MAX_MS)) {
        request_fail(request, GW_INVALID,
                     "for: expected a duration of " FOR_MAX " at most");
        return false;
    }
    return true;
}

static void give_order(struct request *request)
{
    const struct value *body = request_form(request, &breaker_form);
    struct order order = {.type = ACT_FORCE};
    struct slice rest = request->parts[2];

    if (body == NULL || !upgrade_allows(request, 3, "breakers"))
        return;
    slice_next(&rest, '@', &order.service);
    if (verdict_name_is_route(order.service) &&
        !upgrade_allows(request, RULES_ROUTE_FORMAT, "breakers of routes"))
        return;
    order.region = rest;
    order.is_closed = slice_equal(request->parts[3], SLICE("close"));
    if (slice_equal(request->parts[3], SLICE("reset")))
        order.type = ACT_RESET;
    else if (!read_hold(request, body, &order, true))
        return;
    propose(request, &order);
}

static void breakers_trip(struct request *request)
{
    request_at_leader(request, give_order);
}

static void breakers_close(struct request *request)
{
    request_at_leader(request, give_order);
}

static void breakers_reset(struct request *request)
{
    request_at_leader(request, give_order);
}

/* ---- endpoints ---- */

static bool is_found_anywhere(const struct control *control,
                              const struct target_service *service, struct slice address)
{
    struct slice regions[REGIONS_MAX];
    uint32_t count;
    bool has = false;

    dns_remote(control->env, service, regions, region_names(control, regions), address,
               &count, &has);
    return has;
}

struct slice breaker_address(const struct control *control, struct slice service,
                             struct slice name)
{
    const struct target_service *target =
        publish_state(control)->current == NULL
            ? NULL
            : runtime_config_service(publish_state(control)->current, service);

    for (uint32_t i = 0; target != NULL && i < target->endpoint_count; i++) {
        if (slice_equal(target->endpoints[i].name, name))
            return slice_from(target->endpoints[i].key, service.size + 1);
    }
    /* An endpoint from DNS is named by its address. */
    return target != NULL && is_found_anywhere(control, target, name) ? name : SLICE("");
}

/* Both down and drain stop new requests. Drain also applies in panic mode, and sets a
 * deadline for requests in flight. */
static void set_health(struct request *request)
{
    const struct value *body = request_form(request, &health_form);

    if (body == NULL || !upgrade_allows(request, 3, "health of endpoints"))
        return;
    struct slice state = value_text(body, "state"), name = value_text(body, "endpoint");
    struct order order = {.type = ACT_FORCE, .service = value_text(body, "service")};
    order.endpoint = breaker_address(request->control, order.service, name);
    order.is_closed = slice_equal(state, SLICE("up"));
    if (order.endpoint.size == 0) {
        request_fail(request, GW_NOT_FOUND,
                     "there is no endpoint '%.*s/%.*s'; next: gwctl health",
                     SLICE_ARG(order.service), SLICE_ARG(name));
        return;
    }
    if (slice_equal(state, SLICE("drain"))) {
        if (!upgrade_allows(request, DRAIN_FORMAT, "a drain, unlike 'down',"))
            return;
        order.type = ACT_DRAIN;
    }
    if (slice_equal(state, SLICE("auto"))) {
        order.type = ACT_RESET;
    } else if (!order.is_closed && !slice_equal(state, SLICE("down")) &&
               order.type != ACT_DRAIN) {
        request_fail(request, GW_INVALID, "state: expected up, down, drain or auto");
        return;
    } else if (!read_hold(request, body, &order, false)) {
        return;
    }
    propose(request, &order);
}

static void health_set(struct request *request)
{
    request_at_leader(request, set_health);
}

/* ---- admin routes ---- */

/* clang-format off */
static FORM_TYPE(api_breaker_request, "BreakerRequest", breaker_form);

static FORM_TYPE(api_health_request, "EndpointHealthRequest", health_form);

static const struct admin_route admin_routes[] = {
    {"POST", "v1/breakers/*/trip", LEAST_OPERATOR, breakers_trip,
     "tripBreaker", "Hold a circuit breaker open.",
     .path_parameter = &param_breaker,
     .body = &api_breaker_request, .responses = {{200, &api_changed}}},
    {"POST", "v1/breakers/*/close", LEAST_OPERATOR, breakers_close,
     "closeBreaker", "Hold a circuit breaker closed.",
     .path_parameter = &param_breaker,
     .body = &api_breaker_request, .responses = {{200, &api_changed}}},
    {"POST", "v1/breakers/*/reset", LEAST_OPERATOR, breakers_reset,
     "resetBreaker", "Return a circuit breaker to automatic control.",
     .path_parameter = &param_breaker,
     .body = &api_breaker_request, .responses = {{200, &api_changed}}},
    {"POST", "v1/health", LEAST_OPERATOR, health_set,
     "setEndpointHealth", "Override the health of an endpoint.",
     .body = &api_health_request, .responses = {{200, &api_changed}}},
    {0},
};
/* clang-format on */

static struct control_module breaker_override_module = {
    .name = "breaker_override",
    .routes = admin_routes,
};
CONTROL_MODULE(breaker_override_module);
