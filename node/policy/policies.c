/* The list of policy compilers, and helpers that they share. */
#include "node/policy/policy.h"

bool policy_is_repeated(const struct effective_stack *stack, size_t at)
{
    for (size_t i = 0; i < at; i++)
        if (stack->items[i].section == stack->items[at].section)
            return true;
    return false;
}

bool texts_copy(struct arena *arena, const struct slice *items, size_t count,
                struct texts *ret_texts)
{
    struct slice *copies = count == 0 ? NULL : arena_alloc(arena, count * sizeof *copies);

    if (count > 0 && copies == NULL)
        return false;
    for (size_t i = 0; i < count; i++) {
        copies[i] = arena_copy(arena, items[i]);
        if (copies[i].data == NULL)
            return false;
    }
    *ret_texts = (struct texts){copies, (uint32_t)count};
    return true;
}

struct slice policy_section_name(struct arena *arena,
                                 const struct effective_section *section)
{
    const struct resource *resource = section->origin.resource;
    return arena_printf(arena, "%s/%.*s", kind_name(resource->kind),
                        SLICE_ARG(resource->name));
}

const struct policy_type *const policy_list[] = {
    &policy_addresses,  &policy_limits,    &policy_auth,
    &policy_authorize,  &policy_retry,     &policy_hedge,
    &policy_headers,    &policy_cors,      &policy_compress,
    &policy_rate_limit, &policy_in_flight, &policy_ban,
    &policy_sample,     &policy_anomaly,   NULL,
};

enum result policies_compile(struct policy_compile *compile,
                             const struct effective *effective, struct policy_set *ret_set,
                             struct error *err)
{
    *ret_set = (struct policy_set){0};
    for (unsigned i = 0; policy_list[i] != NULL; i++) {
        enum result result = policy_list[i]->compile(compile, effective, ret_set, err);
        if (result != GW_OK)
            return error_wrap(err, "%s", policy_list[i]->name);
    }
    return GW_OK;
}
