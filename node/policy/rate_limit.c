/* Compiles `rateLimit` sections. Sections stack. All routes that name a Policy share its
 * counts, and a Policy that reaches a route twice (by the Cluster's defaults and by the
 * route's list) counts once. All workers of a node share the limit.
 *
 * Usage is counted in the usage table (usage_table.h), under a key that depends only on the
 * section's name and the client. So no edit of a limit's numbers resets it. */
#include "node/policy/policy.h"

#include "base/hash.h"

#include <arpa/inet.h>
#include <string.h>

#define KIND_SHIFT 32u /* two key bits that all tables store and none uses as an index */

#define DURABLE_MS 3600000u /* usage of a window this long is checkpointed */

/* Other nodes and later processes must know a client by the same number, so its hash has no
 * secret. It has 62 bits: of a million clients, two share one with a chance of 1 in 10^7.
 */
static uint64_t digest(const struct rate_limit_plan *limit, struct slice text)
{
    return limit->has_stable_keys ? hash_stable_seeded(text, limit->id) : hash_keyed(text);
}

/* IPv6 clients are counted by prefix, because one client can use many addresses. */
static uint64_t address_key(const struct rate_limit_plan *limit, struct slice ip)
{
    unsigned ipv6_prefix = limit->ipv6_prefix;
    char text[INET6_ADDRSTRLEN + 1];
    uint8_t bytes[16];
    if (slice_find_byte(ip, ':') == SIZE_MAX || ip.size >= sizeof text)
        return digest(limit, ip);
    memcpy(text, ip.data, ip.size);
    text[ip.size] = '\0';
    if (inet_pton(AF_INET6, text, bytes) != 1)
        return digest(limit, ip);
    for (unsigned bit = ipv6_prefix; bit < 128; bit++)
        bytes[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
    return digest(limit, slice_of((const char *)bytes, sizeof bytes));
}

/* The key holds `by` unhashed, so that no header value can collide with an address. */
uint64_t rate_limit_key(const struct rate_limit_plan *limit, enum limit_key by,
                        struct slice client, const struct quota_table *quotas)
{
    uint64_t both[2] = {limit->id, by == KEY_CLIENT_IP ? address_key(limit, client)
                                                       : digest(limit, client)};

    if (quotas != NULL && (limit->shared.kind & QUOTA_REGIONAL) != 0)
        both[0] ^= atomic_load_explicit(&quotas->region, memory_order_relaxed);
    uint64_t key = digest(limit, slice_of((const char *)both, sizeof both));
    return (key & ~(UINT64_C(3) << KIND_SHIFT)) | (uint64_t)by << KIND_SHIFT;
}

static uint64_t interval_ns(const struct rate *rate)
{
    const unsigned __int128 span_ns = (unsigned __int128)rate->per_ms * 1000000u;
    const unsigned __int128 interval = (span_ns + rate->count - 1) / rate->count;

    return interval == 0                ? 1
           : interval > BUCKET_ROOM_MAX ? BUCKET_ROOM_MAX
                                        : (uint64_t)interval;
}

#define HELD_BACK 200u /* 1/200 of the rate */

struct rate_rule rate_rule_of(const struct rate *rate, int64_t burst)
{
    struct rate_rule rule = {.interval_ns = interval_ns(rate),
                             .burst =
                                 burst == GW_ABSENT_NUMBER ? rate->count : (uint64_t)burst};

    if (rule.burst > BUCKET_BURST_MAX)
        rule.burst = BUCKET_BURST_MAX;
    if (rule.interval_ns > BUCKET_ROOM_MAX / rule.burst)
        rule.interval_ns = BUCKET_ROOM_MAX / rule.burst;
    return rule;
}

struct usage_rule rate_limit_usage_rule(const struct rate_limit_plan *limit,
                                        const struct consumer_rate *own)
{
    const bool is_own = own != NULL && own->count > 0 && limit->key == KEY_CONSUMER;
    const struct rate_rule rate = is_own ? own->rule : limit->rule;

    return (struct usage_rule){
        .rate = rate,
        .scope = !limit->is_shared                            ? USAGE_NODE
                 : (limit->shared.kind & QUOTA_REGIONAL) != 0 ? USAGE_REGION
                                                              : USAGE_CLUSTER,
        .is_durable = (is_own ? own->per_ms : limit->per_ms) >= DURABLE_MS ||
                      rate.burst * rate.interval_ns >= DURABLE_MS * NS_IN_MS};
}

struct rate_rule rate_rule_shared(const struct rate_rule *rule)
{
    return (struct rate_rule){.interval_ns =
                                  rule->interval_ns + rule->interval_ns / HELD_BACK,
                              .burst = rule->burst};
}

static void share(const struct rate_limit_policy *policy, struct rate_limit_plan *limit)
{
    limit->is_shared = true;
    limit->shared.rate = rate_rule_shared(&limit->rule);
    limit->shared.kind = (policy->scope == SCOPE_REGION ? QUOTA_REGIONAL : 0) |
                         (policy->strict ? QUOTA_STRICT : 0);
}

static enum result compile_one(struct policy_compile *compile,
                               const struct effective_section *section,
                               struct rate_limit_plan *ret_limit, struct error *err)
{
    const struct rate_limit_policy *policy = section->section;

    *ret_limit = (struct rate_limit_plan){
        .name = policy_section_name(compile->arena, section),
        .rule = rate_rule_of(&policy->rate, policy->burst),
        .count = policy->rate.count,
        .per_ms = policy->rate.per_ms,
        .cost = (uint64_t)policy->cost,
        .revision = section->origin.resource->mod_revision,
        .key = (uint8_t)policy->key,
        .header = arena_copy(compile->arena, policy->header),
        .ipv6_prefix = (uint8_t)policy->ipv6_prefix,
        .has_stable_keys = true,
        .is_dry_run = policy->mode == MODE_DRY_RUN,
    };
    if (ret_limit->name.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile rateLimit");
    ret_limit->id = hash_stable(ret_limit->name);
    if (policy->scope == SCOPE_NODE)
        return GW_OK;
    share(policy, ret_limit);
    return policy_note(compile, NOTE_SHARED_RATE, ret_limit->name)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "compile rateLimit");
}

static enum result compile_rate_limit(struct policy_compile *compile,
                                      const struct effective *effective,
                                      struct policy_set *ret_set, struct error *err)
{
    const struct effective_stack *stack = &effective->rate_limit;
    if (stack->count == 0)
        return GW_OK;
    struct rate_limit_plan *limits =
        arena_zalloc(compile->arena, stack->count * sizeof *limits);
    if (limits == NULL)
        return error_set(err, GW_NO_MEMORY, "compile rateLimit");
    ret_set->rate_limits = limits;
    for (size_t i = 0; i < stack->count; i++) {
        if (policy_is_repeated(stack, i))
            continue;
        enum result result =
            compile_one(compile, &stack->items[i], &limits[ret_set->rate_limit_count], err);
        if (result != GW_OK)
            return result;
        ret_set->rate_limit_count++;
    }
    return GW_OK;
}

const struct policy_type policy_rate_limit = {.name = "rateLimit",
                                              .compile = compile_rate_limit};
