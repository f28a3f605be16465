/* Comparisons of the lists of names in a spec, such as Policies, Regions or methods. The
 * macros take an ARRAY(struct slice). The searches are linear. Any thread. */
#ifndef GW_MODEL_FORMATS_NAME_LIST_H
#define GW_MODEL_FORMATS_NAME_LIST_H

#include "base/slice.h"

static inline bool name_list_has(const struct slice *names, size_t count, struct slice name)
{
    for (size_t i = 0; i < count; i++)
        if (slice_equal(names[i], name))
            return true;
    return false;
}
#define NAME_LIST_HAS(list, name) name_list_has((list).items, (list).count, name)

static inline bool name_list_has_all(const struct slice *names, size_t count,
                                     const struct slice *wanted, size_t wanted_count)
{
    for (size_t i = 0; i < wanted_count; i++)
        if (!name_list_has(names, count, wanted[i]))
            return false;
    return true;
}
#define NAME_LIST_HAS_ALL(list, wanted) \
    name_list_has_all((list).items, (list).count, (wanted).items, (wanted).count)

static inline bool name_list_has_any(const struct slice *names, size_t count,
                                     const struct slice *wanted, size_t wanted_count)
{
    for (size_t i = 0; i < wanted_count; i++)
        if (name_list_has(names, count, wanted[i]))
            return true;
    return false;
}
#define NAME_LIST_HAS_ANY(list, wanted) \
    name_list_has_any((list).items, (list).count, (wanted).items, (wanted).count)

#endif
