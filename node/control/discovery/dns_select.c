/* There are three sets: found, agreed and served. The served set is one of the other two,
 * or keeps its earlier value. */
#include "node/control/discovery/dns_select.h"

static bool serve(struct dns_select *accord, const struct discover_set *set, bool is_own)
{
    bool is_other = !discover_set_equal(&accord->set, set);

    accord->is_own = is_own;
    accord->set = *set; /* even if equal: the SRV targets may differ */
    return is_other;
}

bool dns_select_find(struct dns_select *accord, enum discover_role role,
                     const struct discover_set *found)
{
    accord->found = *found;
    accord->has_found = true;
    return role == DISCOVER_ALONE && serve(accord, found, true);
}

bool dns_select_agree(struct dns_select *accord, enum discover_role role,
                      const struct discover_set *agreed, uint64_t index)
{
    if (index == accord->index)
        return false;
    accord->index = index;
    if (index == 0)
        return false;
    accord->agreed = *agreed;
    if (role == DISCOVER_ALONE && accord->is_own)
        return false;
    return serve(accord, agreed, false);
}

bool dns_select_update(struct dns_select *accord, enum discover_role role, uint64_t now_ms)
{
    return role != DISCOVER_ALONE && accord->is_own && accord->index != 0 &&
           now_ms >= accord->own_until_ms && serve(accord, &accord->agreed, false);
}

void dns_select_turn(struct dns_select *accord, enum discover_role before,
                     enum discover_role role, uint64_t now_ms)
{
    if (before == DISCOVER_ALONE)
        accord->own_until_ms = now_ms + DNS_SELECT_KEEP_MS;
    if (before != DISCOVER_ALONE || role == DISCOVER_FOLLOWS)
        accord->has_found = false;
}

bool dns_select_has_unrecorded(const struct dns_select *accord, enum discover_role role)
{
    return role == DISCOVER_RESOLVES && accord->has_found &&
           (accord->index == 0 || !discover_set_equal(&accord->found, &accord->agreed));
}
