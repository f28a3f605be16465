/* Compiles `addresses` sections: allow and deny lists of client addresses. Sections stack,
 * and a request must pass all of them. */
#include "model/formats/units.h"
#include "node/policy/policy.h"

#include <stdlib.h>

/* Reads the denyList and counts its entries. On failure, warns and returns false. */
static bool read_list(struct policy_compile *compile,
                      const struct effective_section *section, struct slice *ret_list,
                      size_t *ret_count)
{
    const struct addresses_policy *policy = section->section;
    const struct blob *blob = &policy->deny_list;
    struct error err = {.text = "this node cannot read files"};
    struct slice list = blob->form == BLOB_INLINE ? blob->value : SLICE("");

    if (blob->form == BLOB_NONE || blob->form == BLOB_INLINE ||
        (compile->open != NULL &&
         compile->open(compile->context, section->origin.resource,
                       "spec.addresses.denyList", blob, &list, &err) == GW_OK)) {
        size_t wrong = cidr_lines(list, NULL, ret_count);
        if (wrong == 0) {
            *ret_list = list;
            return true;
        }
        error_set(&err, GW_INVALID, "line %zu is neither an address nor a prefix", wrong);
    }
    error_wrap(&err, "addresses.denyList cannot be read, so it denies all addresses");
    if (compile->warn != NULL)
        compile->warn(compile->context, err.text);
    return false;
}

/* Both lists as one set. */
static const struct cidr_set *denied_set(struct arena *arena,
                                         const struct addresses_policy *policy,
                                         struct slice list, size_t count)
{
    struct cidr *all = calloc(count + policy->deny.count + 1, sizeof *all);
    if (all == NULL)
        return NULL;
    cidr_lines(list, all, &count);
    if (policy->deny.count > 0)
        memcpy(all + count, policy->deny.items, policy->deny.count * sizeof *all);
    const struct cidr_set *set = cidr_set_build(arena, all, count + policy->deny.count);
    free(all);
    return set;
}

static enum result compile_section(struct policy_compile *compile,
                                   const struct effective_section *section,
                                   const void **ret_value, struct error *err)
{
    const struct addresses_policy *policy = section->section;
    struct arena *arena = compile->arena;
    struct addresses_plan *plan = arena_zalloc(arena, sizeof *plan);
    struct slice list = SLICE("");
    size_t count = 0;

    if (plan == NULL)
        return error_set(err, GW_NO_MEMORY, "compile addresses");
    const bool denies_all = !read_list(compile, section, &list, &count);
    *plan = (struct addresses_plan){
        policy_section_name(arena, section),
        cidr_set_build(arena, policy->allow.items, policy->allow.count),
        denied_set(arena, policy, list, count), denies_all};
    if (plan->name.data == NULL || plan->allow == NULL || plan->deny == NULL ||
        (plan->allow->count > 0 && !policy_note(compile, NOTE_ALLOW_LIST, plan->name)))
        return error_set(err, GW_NO_MEMORY, "compile addresses");
    *ret_value = plan;
    return GW_OK;
}

static enum result compile_addresses(struct policy_compile *compile,
                                     const struct effective *effective,
                                     struct policy_set *ret_set, struct error *err)
{
    const struct effective_stack *stack = &effective->addresses;

    if (stack->count == 0)
        return GW_OK;
    const struct addresses_plan **plans =
        arena_zalloc(compile->arena, stack->count * sizeof(struct addresses_plan *));
    if (plans == NULL)
        return error_set(err, GW_NO_MEMORY, "compile addresses");
    ret_set->addresses = plans;
    for (size_t i = 0; i < stack->count; i++) {
        if (policy_is_repeated(stack, i))
            continue;
        const void *plan;
        if (policy_share(compile, &stack->items[i], compile_section, &plan, err) != GW_OK)
            return err->code;
        plans[ret_set->addresses_count++] = plan;
    }
    return GW_OK;
}

const struct policy_type policy_addresses = {.name = "addresses",
                                             .compile = compile_addresses};

const struct addresses_plan *
addresses_find_denying(const struct addresses_plan *const *plans, uint32_t count,
                       struct slice client_ip)
{
    for (uint32_t i = 0; i < count; i++)
        if (!cidr_set_has_text(plans[i]->allow, client_ip) &&
            (plans[i]->allow->count > 0 || plans[i]->denies_all ||
             cidr_set_has_text(plans[i]->deny, client_ip)))
            return plans[i];
    return NULL;
}

bool addresses_allow(const struct addresses_plan *const *plans, uint32_t count,
                     struct slice client_ip)
{
    for (uint32_t i = 0; i < count; i++)
        if (cidr_set_has_text(plans[i]->allow, client_ip))
            return true;
    return false;
}
