/* The stored format of the access control sections of a policy. */
#include "model/kinds/policy_format.h"

#include "model/kinds/kind_policy.h"

uint64_t policy_format(const void *spec)
{
    const struct policy_spec *policy = spec;
    const int list =
        policy->addresses == NULL ? BLOB_NONE : policy->addresses->deny_list.form;

    if (list == BLOB_SEALED || list == BLOB_NODE_FILE)
        return 5;
    for (size_t i = 0; policy->authorize != NULL && i < policy->authorize->rules.count; i++)
        if (policy->authorize->rules.items[i].certificates.count > 0)
            return 5;
    return policy->auth != NULL || policy->authorize != NULL ? 4 : 1;
}
