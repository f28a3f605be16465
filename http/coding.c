/* Only a zero weight matters: the gateway offers one coding, so preferences between codings
 * are irrelevant. */
#include "http/coding.h"

#include "http/fields.h"

/* "0", "0." or "0.000". An invalid weight counts as 1. */
static bool is_zero(struct slice weight)
{
    if (weight.size == 0 || weight.data[0] != '0')
        return false;
    for (size_t i = 1; i < weight.size; i++)
        if (weight.data[i] != (i == 1 ? '.' : '0'))
            return false;
    return true;
}

bool coding_is_accepted(struct slice accepted, struct slice coding)
{
    struct slice item, weight;
    bool any = false;

    while (fields_list_next(&accepted, &item)) {
        struct slice name = fields_media(item);
        bool is_taken = !fields_parameter(item, SLICE("q"), &weight) || !is_zero(weight);
        if (slice_equal_nocase(name, coding))
            return is_taken; /* overrides "*" in any position */
        if (slice_equal(name, SLICE("*")))
            any = is_taken;
    }
    return any;
}
