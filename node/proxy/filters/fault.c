/* Fault injection: delays or aborts a share of a route's requests, to test how clients
 * cope.
 *
 * It runs after authentication and limits, and before a Service is chosen. A delayed
 * request therefore holds no upstream connection, and an abort never reaches retries,
 * health checks or circuit breakers. */
#include "node/proxy/exchange/filter.h"

#include "base/hash.h"
#include "http/grpc.h"

#define SHARE_ALL 10000u

struct fault_config {
    struct slice name;                 /* "Policy/chaos" */
    struct slice delayed, not_delayed; /* details for the access log */
    uint64_t key;                      /* of its delayed requests in the in-flight table */
    uint32_t delay_share, abort_share; /* of SHARE_ALL */
    uint32_t delay_ms, max_active;
    uint16_t status;
};

struct fault_state {
    bool was_delayed;
    in_flight_table_place *slot; /* held during the delay */
};

static enum result compile_fault(const struct filter_compile *compile,
                                 const void **ret_config, struct error *err)
{
    const struct fault_policy *policy = compile->effective->fault;
    struct arena *arena = compile->arena;

    if (policy == NULL || (policy->delay == NULL && policy->abort == NULL))
        return GW_OK;
    struct fault_config *config = arena_zalloc(arena, sizeof *config);
    const struct slice name = policy_section_name(
        arena, &(struct effective_section){policy, compile->effective->fault_origin});
    if (config == NULL || name.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile");
    config->name = name;
    if (policy->delay != NULL) {
        config->delay_share = policy->delay->share;
        config->delay_ms = policy_ms(policy->delay->duration_ms);
        config->max_active = (uint32_t)policy->delay->max_active;
        config->delayed = arena_printf(arena, "delayed by %.*s", SLICE_ARG(name));
        config->not_delayed =
            arena_printf(arena, "not delayed: %.*s is at maxActive", SLICE_ARG(name));
        if (config->delayed.data == NULL || config->not_delayed.data == NULL)
            return error_set(err, GW_NO_MEMORY, "compile");
        config->key = hash_keyed(config->delayed);
    }
    if (policy->abort != NULL) {
        config->abort_share = policy->abort->share;
        config->status = (uint16_t)policy->abort->status;
    }
    *ret_config = config;
    return GW_OK;
}

static bool is_chosen(struct worker *worker, uint32_t share)
{
    return share > 0 && rng_below(&worker->rng, SHARE_ALL) < share;
}

static void release_slot(struct filter_ctx *ctx)
{
    struct fault_state *state = ctx->state;

    in_flight_table_leave(state->slot);
    state->slot = NULL;
}

/* Runs a second time when a delay is over. */
static enum filter_result on_request(struct filter_ctx *ctx)
{
    const struct fault_config *config = ctx->config;
    struct fault_state *state = ctx->state;
    struct exchange *exchange = ctx->exchange;
    struct worker *worker = exchange->worker;

    release_slot(ctx);
    if (!state->was_delayed && is_chosen(worker, config->delay_share)) {
        state->was_delayed =
            in_flight_table_enter(&worker->shared_counters->in_flight, config->key,
                                  config->max_active, &state->slot);
        exchange->reason_detail =
            state->was_delayed ? config->delayed : config->not_delayed;
        if (state->was_delayed)
            return filter_pause_for(ctx, config->delay_ms);
    }
    if (!is_chosen(worker, config->abort_share))
        return FILTER_CONTINUE;
    exchange->is_watched = false; /* the status must not count towards a ban */
    exchange->reason_detail = config->name;
    return filter_reject_with(ctx, config->status, REASON_FAULT_INJECTED);
}

/* The deadline that a delay counts against; 0: none. */
static uint64_t predict_timeout_ms(const struct filter_ctx *ctx)
{
    const struct http_message *message = ctx->dry_run->query->message;
    const uint64_t route_ms = ctx->plan->policy->timeout_ms;
    uint64_t client_ms;

    if (ctx->is_tcp)
        return 0;
    if (grpc_is_call(message_value(message, HTTP_HEADER_CONTENT_TYPE)) &&
        grpc_timeout(message_value(message, HTTP_HEADER_GRPC_TIMEOUT), &client_ms) &&
        client_ms > 0 && (route_ms == 0 || client_ms < route_ms))
        return client_ms;
    return route_ms;
}

static void describe_delay(struct filter_ctx *ctx, const char *subject)
{
    const struct fault_config *config = ctx->config;
    struct dry_run_result *dry_run = ctx->dry_run;
    char share[UNIT_TEXT_SIZE], duration[UNIT_TEXT_SIZE];

    share_print(config->delay_share, share);
    duration_print(config->delay_ms, duration);
    dry_run->conditions = arena_printf(dry_run->arena, "%.*s; %.*s delays %s of %s by %s",
                                       SLICE_ARG(dry_run->conditions),
                                       SLICE_ARG(config->name), share, subject, duration);
}

static void describe_timeout(struct dry_run_result *dry_run, uint64_t timeout_ms)
{
    char timeout[UNIT_TEXT_SIZE];

    duration_print(timeout_ms, timeout);
    dry_run->conditions = arena_printf(dry_run->arena, "%.*s (they time out after %s)",
                                       SLICE_ARG(dry_run->conditions), timeout);
}

static void describe_abort(struct filter_ctx *ctx, const char *subject)
{
    const struct fault_config *config = ctx->config;
    struct dry_run_result *dry_run = ctx->dry_run;
    char share[UNIT_TEXT_SIZE], status[UNIT_TEXT_SIZE];

    share_print(config->abort_share, share);
    status_print(config->status, status);
    const struct slice clause = config->delay_share > 0
                                    ? arena_printf(dry_run->arena, " and aborts %s", share)
                                    : arena_printf(dry_run->arena, "; %.*s aborts %s of %s",
                                                   SLICE_ARG(config->name), share, subject);
    dry_run->conditions = arena_printf(
        dry_run->arena, "%.*s%.*s%s%s", SLICE_ARG(dry_run->conditions), SLICE_ARG(clause),
        ctx->is_tcp ? "" : " with ", ctx->is_tcp ? "" : status);
}

/* Predicts a timeout or an abort only if its share is 100%, and otherwise states the share.
 * Assumes that the section is below `maxActive`. */
static enum filter_result explain(struct filter_ctx *ctx)
{
    const struct fault_config *config = ctx->config;
    const char *subject = ctx->is_tcp ? "connections" : "requests";
    const uint64_t timeout_ms = predict_timeout_ms(ctx);

    if (config->delay_share > 0) {
        describe_delay(ctx, subject);
        if (timeout_ms > 0 && config->delay_ms >= timeout_ms) {
            describe_timeout(ctx->dry_run, timeout_ms);
            if (config->delay_share == SHARE_ALL)
                return filter_reject_with(ctx, 504, REASON_REQUEST_TIMEOUT);
        }
    }
    if (config->abort_share == SHARE_ALL) {
        ctx->dry_run->by = config->name;
        return filter_reject_with(ctx, config->status, REASON_FAULT_INJECTED);
    }
    if (config->abort_share > 0)
        describe_abort(ctx, subject);
    return FILTER_CONTINUE;
}

const struct filter_type fault_filter = {
    .name = "fault",
    .stage = FILTER_STAGE_TRAFFIC,
    .tcp = FILTER_TCP_RUN,
    .state_size = sizeof(struct fault_state),
    .compile = compile_fault,
    .on_request = on_request,
    .explain = explain,
    .on_release = release_slot,
};
