/* Sorted arrays. With at most 64 entries, insertion sort is fast enough. */
#include "node/control/discovery/discover_set.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define WEIGHT_MAX 1000u /* of an endpoint */

static int compare_addresses(const struct discover_address *a,
                             const struct discover_address *b)
{
    if (a->is_ip6 != b->is_ip6)
        return a->is_ip6 ? 1 : -1;
    int order = memcmp(a->bytes, b->bytes, sizeof a->bytes);
    return order != 0 ? order : (int)a->port - (int)b->port;
}

static void merge(struct discover_address *into, const struct discover_address *address)
{
    if (address->tier < into->tier ||
        (address->tier == into->tier && address->weight > into->weight))
        *into = *address;
}

static unsigned last_of_last_tier(const struct discover_set *set)
{
    unsigned worst = 0;

    for (unsigned i = 1; i < set->count; i++)
        if (set->items[i].tier >= set->items[worst].tier)
            worst = i;
    return worst;
}

void discover_set_add(struct discover_set *set, const struct discover_address *address)
{
    unsigned at = 0;
    int order = -1;

    while (at < set->count && (order = compare_addresses(&set->items[at], address)) < 0)
        at++;
    if (at < set->count && order == 0) {
        merge(&set->items[at], address);
        return;
    }
    if (set->count == DISCOVER_ADDRESSES_MAX) {
        unsigned worst = last_of_last_tier(set);
        uint8_t tier = set->items[worst].tier;
        set->dropped++;
        if (address->tier > tier || (address->tier == tier && at > worst))
            return;
        set->count--;
        memmove(&set->items[worst], &set->items[worst + 1],
                (set->count - worst) * sizeof set->items[0]);
        at -= worst < at;
    }
    memmove(&set->items[at + 1], &set->items[at], (set->count - at) * sizeof set->items[0]);
    set->items[at] = *address;
    set->count++;
}

void discover_set_keep(struct discover_set *set, const struct discover_set *before,
                       uint64_t target, bool is_ip6)
{
    for (unsigned i = 0; i < before->count; i++)
        if (before->items[i].target == target && before->items[i].is_ip6 == is_ip6)
            discover_set_add(set, &before->items[i]);
}

bool discover_set_follows(const struct discover_set *set,
                          const struct discover_address *address)
{
    return set->count == 0 || compare_addresses(&set->items[set->count - 1], address) < 0;
}

bool discover_set_equal(const struct discover_set *a, const struct discover_set *b)
{
    if (a->count != b->count)
        return false;
    for (unsigned i = 0; i < a->count; i++)
        if (compare_addresses(&a->items[i], &b->items[i]) != 0 ||
            a->items[i].weight != b->items[i].weight ||
            a->items[i].tier != b->items[i].tier)
            return false;
    return true;
}

static unsigned count_addresses_of_target(const struct discover_set *set,
                                          const struct discover_address *address)
{
    unsigned count = 1;

    /* The addresses of a name without SRV records have no port, and equal weights. */
    for (unsigned i = 0; address->port != 0 && i < set->count; i++)
        count += &set->items[i] != address && set->items[i].target == address->target &&
                 set->items[i].port == address->port;
    return count;
}

static bool tier_has_weight(const struct discover_set *set, uint8_t tier)
{
    for (unsigned i = 0; i < set->count; i++)
        if (set->items[i].tier == tier && set->items[i].weight > 0)
            return true;
    return false;
}

void discover_set_write(const struct discover_set *set, struct discovered_address *out)
{
    uint64_t weights[DISCOVER_ADDRESSES_MAX], multiple = 1, most = 1;
    bool has_idle_target = false;

    /* A common multiple of the targets' address counts keeps the shares whole. The counts
     * add up to at most 64, so it stays below 2^22. */
    for (unsigned i = 0; i < set->count; i++) {
        const unsigned count = count_addresses_of_target(set, &set->items[i]);
        for (const uint64_t step = multiple; multiple % count != 0;)
            multiple += step;
    }
    for (unsigned i = 0; i < set->count; i++) {
        const struct discover_address *from = &set->items[i];
        const unsigned weight = tier_has_weight(set, from->tier) ? from->weight : 1;
        weights[i] = weight * multiple / count_addresses_of_target(set, from);
        has_idle_target |= weight == 0;
        if (weights[i] > most)
            most = weights[i];
    }
    for (unsigned i = 0; i < set->count; i++) {
        const struct discover_address *from = &set->items[i];
        uint64_t weight = weights[i];
        /* Beside positive weights, weight 0 has "a very small chance" (RFC 2782). */
        if (most > WEIGHT_MAX || has_idle_target)
            weight = weight * WEIGHT_MAX / most;
        out[i].port = from->port;
        out[i].weight = (uint16_t)(weight == 0 ? 1 : weight);
        out[i].tier = from->tier;
        inet_ntop(from->is_ip6 ? AF_INET6 : AF_INET, from->bytes, out[i].host,
                  sizeof out[i].host);
    }
}

static int compare_targets(const struct discover_target *a, const struct discover_target *b)
{
    if (a->priority != b->priority)
        return (int)a->priority - (int)b->priority;
    int order = strcasecmp(a->name, b->name);
    return order != 0 ? order : (int)a->port - (int)b->port;
}

void discover_targets_add(struct discover_targets *targets, const struct dns_record *record)
{
    struct discover_target target = {
        .priority = record->priority, .weight = record->weight, .port = record->port};
    unsigned at = 0;

    memcpy(target.name, record->target, sizeof target.name);
    while (at < targets->count && compare_targets(&targets->items[at], &target) < 0)
        at++;
    if (targets->count == DISCOVER_TARGETS_MAX) {
        targets->dropped++;
        if (at == targets->count)
            return;
        targets->count--;
    }
    memmove(&targets->items[at + 1], &targets->items[at],
            (targets->count - at) * sizeof targets->items[0]);
    targets->items[at] = target;
    targets->count++;
}

uint8_t discover_targets_tier(const struct discover_targets *targets, unsigned number)
{
    uint8_t tier = 0;

    for (unsigned i = 1; i <= number; i++)
        tier += targets->items[i].priority != targets->items[i - 1].priority;
    return tier;
}

uint64_t discover_wait_ms(uint64_t min_ms, uint64_t max_ms, uint32_t ttl_s,
                          unsigned failures)
{
    uint64_t wait_ms = (uint64_t)ttl_s * 1000;

    if (failures > 0)
        wait_ms = min_ms << (failures > 16 ? 16 : failures - 1);
    return wait_ms < min_ms ? min_ms : wait_ms > max_ms ? max_ms : wait_ms;
}
