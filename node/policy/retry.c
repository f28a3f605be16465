/* Compiles a Policy's `retry`. Without one, a failed connect moves on through all
 * endpoints, and an idempotent request is retried once after a reset or when its endpoint
 * hangs. */
#include "node/policy/policy.h"

#include "model/formats/units.h"

#define IDEMPOTENT                                                                \
    (1u << HTTP_METHOD_GET | 1u << HTTP_METHOD_HEAD | 1u << HTTP_METHOD_OPTIONS | \
     1u << HTTP_METHOD_PUT | 1u << HTTP_METHOD_DELETE | 1u << HTTP_METHOD_TRACE)

static const struct retry_plan built_in = {
    .max = 1,
    .tries_all_endpoints = true,
    .resends_hung = true,
    .connect_failure = true,
    .reset = true,
    .methods = IDEMPOTENT,
    .backoff_ms = 25,
    .backoff_max_ms = 250,
    .retry_after = true,
    .buffer_bytes = 64 * 1024,
};

static void take_statuses(struct retry_plan *retry, const struct conditions *conditions)
{
    retry->status_5xx = true;
    for (unsigned status = 500; status < 600; status++)
        retry->status_5xx &= conditions_has_status(conditions, status);
    for (unsigned status = 100; status < 600; status++) {
        if (!conditions_has_status(conditions, status))
            continue;
        retry->status_bits[status / 64] |= UINT64_C(1) << status % 64;
        if (status >= 500 && retry->status_5xx)
            continue;
        if (retry->status_count < sizeof retry->statuses / sizeof retry->statuses[0])
            retry->statuses[retry->status_count++] = (uint16_t)status;
    }
}

static enum result take_methods(struct policy_compile *compile, struct retry_plan *retry,
                                const struct retry_policy *policy, struct error *err)
{
    struct slice *others =
        arena_alloc(compile->arena, (policy->methods.count + 1) * sizeof *others);

    if (others == NULL)
        return error_set(err, GW_NO_MEMORY, "compile retry");
    retry->methods = 0;
    retry->other_methods = others;
    for (size_t i = 0; i < policy->methods.count; i++) {
        struct slice name = policy->methods.items[i];
        enum http_method method = http_method_of(name);
        if (method != HTTP_METHOD_OTHER) {
            retry->methods |= 1u << method;
            continue;
        }
        others[retry->other_method_count] = arena_copy(compile->arena, name);
        if (others[retry->other_method_count++].data == NULL)
            return error_set(err, GW_NO_MEMORY, "compile retry");
    }
    return GW_OK;
}

bool retry_plan_has_method(const struct retry_plan *retry, enum http_method method,
                           struct slice name)
{
    if (method != HTTP_METHOD_OTHER)
        return (retry->methods & 1u << method) != 0;
    for (uint32_t i = 0; i < retry->other_method_count; i++)
        if (slice_equal(retry->other_methods[i], name))
            return true;
    return false;
}

static enum result compile_retry(struct policy_compile *compile,
                                 const struct effective *effective,
                                 struct policy_set *ret_set, struct error *err)
{
    const struct retry_policy *policy = effective->retry;
    struct retry_plan *retry = &ret_set->retry;

    *retry = built_in;
    if (policy == NULL)
        return GW_OK;

    struct conditions conditions = {0};
    for (size_t i = 0; i < policy->when.count; i++)
        if (!conditions_add(&conditions, policy->when.items[i]))
            return error_set(err, GW_INVALID, "unknown condition '%.*s'",
                             SLICE_ARG(policy->when.items[i]));
    retry->max = (uint8_t)(policy->max < 0 ? 0 : policy->max > 10 ? 10 : policy->max);
    retry->per_try_ms = policy->per_try_ms == GW_ABSENT ? 0 : policy_ms(policy->per_try_ms);
    retry->connect_failure = conditions.connect_failure;
    retry->reset = conditions.reset;
    retry->timeout = conditions.timeout;
    retry->grpc_unavailable = conditions.grpc_unavailable;
    retry->tries_all_endpoints = !field_is_set(policy, 1);
    retry->resends_hung = retry->max > 0 && (!field_is_set(policy, 2) || retry->timeout);
    retry->is_backoff_set = field_is_set(policy, 5);
    take_statuses(retry, &conditions);
    retry->backoff_ms = policy_ms(policy->backoff_ms);
    retry->backoff_max_ms = policy_ms(policy->backoff_max_ms);
    retry->retry_after = policy->retry_after;
    retry->buffer_bytes = policy->buffer_bytes;
    return take_methods(compile, retry, policy, err);
}

const struct policy_type policy_retry = {.name = "retry", .compile = compile_retry};
