/* The record changes one version at a time. A proposal based on an old version is
 * rejected. */
#include "resilience/quota/quota.h"

#include "base/hash.h"
#include "base/injected_bug.h"
#include "base/unpack.h"

#include <string.h>

#define FORMAT       1
#define LEASE_MAX_MS 600000 /* as the schema allows */

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static void pack_bounds(struct buffer *out, struct quota_bounds bounds)
{
    pack_u64(out, bounds.used);
    pack_u64(out, bounds.kept);
}

void quota_record_pack(struct buffer *out, const struct quota_record *record)
{
    pack_array(out, 8);
    pack_u64(out, FORMAT);
    pack_u64(out, record->version);
    pack_bounds(out, record->ownership_ms);
    pack_bounds(out, record->grant_ms);
    pack_array(out, record->range_count);
    for (uint32_t i = 0; i < record->range_count; i++) {
        pack_array(out, 3);
        pack_u64(out, record->ranges[i].region);
        pack_u64(out, record->ranges[i].owner);
        pack_u64(out, record->ranges[i].epoch);
    }
    pack_array(out, record->member_count);
    for (uint32_t i = 0; i < record->member_count; i++) {
        const struct quota_member *member = &record->members[i];
        pack_array(out, 7);
        pack_u64(out, member->node);
        pack_u64(out, member->region);
        pack_bounds(out, member->shared);
        pack_bounds(out, member->regional);
        pack_u64(out, member->share);
    }
}

static bool read_bounds(struct unpack_reader *in, uint32_t most,
                        struct quota_bounds *bounds)
{
    return unpack_read_u32(in, &bounds->used) && unpack_read_u32(in, &bounds->kept) &&
           bounds->used <= bounds->kept && bounds->kept <= most;
}

static bool read_member(struct unpack_reader *in, struct quota_member *member)
{
    return unpack_open_array(in, 7) && unpack_read_u64(in, &member->node) &&
           unpack_read_u64(in, &member->region) &&
           read_bounds(in, QUOTA_WHOLE, &member->shared) &&
           read_bounds(in, QUOTA_WHOLE, &member->regional) &&
           unpack_read_u32(in, &member->share) &&
           (member->share <= QUOTA_WHOLE || member->share == QUOTA_BY_DEMAND);
}

bool quota_record_unpack(struct slice bytes, struct quota_record *ret_record)
{
    struct quota_record record = {0};
    struct unpack_reader in;
    uint64_t format;
    size_t ranges, members;

    unpack_reader_init(&in, bytes);
    if (!unpack_open_array(&in, 8) || !unpack_read_u64(&in, &format) || format != FORMAT ||
        !unpack_read_u64(&in, &record.version) ||
        !read_bounds(&in, LEASE_MAX_MS, &record.ownership_ms) ||
        !read_bounds(&in, LEASE_MAX_MS, &record.grant_ms) ||
        !unpack_read_array(&in, &ranges) || ranges > QUOTA_RANGES ||
        (ranges > 0 && ranges < QUOTA_SPREAD))
        return false;
    for (; record.range_count < ranges; record.range_count++) {
        struct quota_range *range = &record.ranges[record.range_count];
        if (!unpack_open_array(&in, 3) || !unpack_read_u64(&in, &range->region) ||
            !unpack_read_u64(&in, &range->owner) || !unpack_read_u64(&in, &range->epoch))
            return false;
    }
    if (!unpack_read_array(&in, &members) || members > QUOTA_NODES)
        return false;
    for (; record.member_count < members; record.member_count++) {
        if (!read_member(&in, &record.members[record.member_count]))
            return false;
    }
    if (in.rest.size > 0)
        return false;
    *ret_record = record;
    return true;
}

uint32_t quota_range_of(const struct quota_record *record, uint64_t region, uint64_t key)
{
    if (region == 0)
        return record->range_count == 0 ? UINT32_MAX : (uint32_t)(key % QUOTA_SPREAD);
    for (uint32_t i = QUOTA_SPREAD; i < record->range_count; i++) {
        if (record->ranges[i].region == region)
            return i;
    }
    return UINT32_MAX;
}

const struct quota_member *quota_member_of(const struct quota_record *record, uint64_t node)
{
    for (uint32_t i = 0; i < record->member_count; i++) {
        if (record->members[i].node == node)
            return &record->members[i];
    }
    return NULL;
}

static struct quota_bounds exactly(uint32_t value)
{
    return (struct quota_bounds){value, value};
}

/* All times scale with the leases, except that long leases are renewed as often as the
 * default ones. They survive longer outages, and demand is known just as soon. */
struct quota_times quota_times_of(const struct quota_record *record)
{
    const bool is_there = record->version != 0;
    const struct quota_bounds ownership =
        is_there ? record->ownership_ms : exactly(QUOTA_LEASES.ownership_ms);
    const struct quota_bounds grant =
        is_there ? record->grant_ms : exactly(QUOTA_LEASES.grant_ms);

    return (struct quota_times){
        .lease_ms = ownership.used,
        .move_ms = ownership.kept * 105 / 100,
        .stand_ms = least(ownership.used, QUOTA_LEASES.ownership_ms) / 5,
        .silent_ms = least(ownership.kept, QUOTA_LEASES.ownership_ms) * 3 / 5,
        .grant_ms = grant.used,
        .renew_ms = least(grant.used, QUOTA_LEASES.grant_ms) / 5,
        .reserve_ms = grant.kept * 105 / 100,
        .lend_ms = grant.used * 87 / 100,
        .floor_ms = grant.kept * 2,
    };
}

static bool is_first_of_region(const struct quota_record *record, uint32_t place)
{
    for (uint32_t i = 0; i < place; i++) {
        if (record->members[i].region == record->members[place].region)
            return false;
    }
    return true;
}

struct quota_group quota_group_of(const struct quota_record *record,
                                  const struct quota_member *member)
{
    const bool is_fixed = member->share != QUOTA_BY_DEMAND;
    struct quota_group group = {.parts = is_fixed ? member->share : QUOTA_WHOLE};

    for (uint32_t i = 0; i < record->member_count; i++) {
        const struct quota_member *other = &record->members[i];
        if (is_fixed ? other->region == member->region : other->share == QUOTA_BY_DEMAND) {
            member_set_add(&group.members, i);
            group.member_count++;
        } else if (!is_fixed && is_first_of_region(record, i)) {
            group.parts -= least(group.parts, other->share);
        }
    }
    return group;
}

/* ---- the leader ---- */

void quota_lead_begin(struct quota_lead *lead, uint64_t now_ms)
{
    *lead = (struct quota_lead){.began_ms = now_ms};
}

static struct quota_heard *heard_of(struct quota_lead *lead, uint64_t node)
{
    for (uint32_t i = 0; i < lead->heard_count; i++) {
        if (lead->heard[i].node == node)
            return &lead->heard[i];
    }
    return NULL;
}

void quota_lead_heard(struct quota_lead *lead, uint64_t node, uint64_t version,
                      uint64_t now_ms)
{
    struct quota_heard *heard = heard_of(lead, node);

    if (heard == NULL) {
        if (lead->heard_count == QUOTA_NODES) { /* evict the node least recently heard */
            heard = &lead->heard[0];
            for (uint32_t i = 1; i < QUOTA_NODES; i++)
                if (lead->heard[i].asked_ms < heard->asked_ms)
                    heard = &lead->heard[i];
            if (heard->answered_ms > lead->began_ms) /* it may still own a range */
                lead->began_ms = heard->answered_ms;
        } else {
            heard = &lead->heard[lead->heard_count++];
        }
        *heard = (struct quota_heard){.node = node};
    }
    if (lead->heard_ms == 0)
        lead->heard_ms = now_ms;
    heard->asked_ms = now_ms;
    if (heard->version != version)
        heard->version_ms = now_ms;
    heard->version = version;
}

uint64_t quota_lead_answer(struct quota_lead *lead, const struct quota_record *record,
                           uint64_t node, uint64_t now_ms)
{
    struct quota_heard *heard = heard_of(lead, node);
    uint64_t bits = 0;

    if (heard == NULL)
        return 0;
    heard->answered_ms = now_ms;
    for (uint32_t i = 0; i < record->range_count; i++) {
        if (record->ranges[i].owner == node)
            bits |= 1ull << i;
    }
    return bits & ~lead->moving;
}

static bool is_awake(struct quota_lead *lead, uint64_t node, uint64_t now_ms)
{
    const struct quota_heard *heard = heard_of(lead, node);
    return heard != NULL && now_ms < heard->asked_ms + lead->times.silent_ms;
}

/* Whether the previous owner has certainly stopped granting. */
static bool is_free(struct quota_lead *lead, uint64_t owner, uint64_t now_ms)
{
    const struct quota_heard *heard = heard_of(lead, owner);
    uint64_t last_ms = heard != NULL && heard->answered_ms > lead->began_ms
                           ? heard->answered_ms
                           : lead->began_ms;

    return owner == 0 || GW_INJECTED_BUG("quota-early-move") ||
           now_ms >= last_ms + lead->times.move_ms;
}

/* Rendezvous hashing over the live nodes; for a region's range, over those in the region.
 * 0: none. */
static uint64_t successor_of(struct quota_lead *lead, const struct quota_node *nodes,
                             uint32_t count, const struct quota_range *range,
                             uint32_t number, uint64_t now_ms)
{
    uint64_t best = 0, best_hash = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t words[2] = {nodes[i].id, number};
        uint64_t hash = hash_stable(slice_of((const char *)words, sizeof words));
        if ((range->region == 0 || range->region == nodes[i].region) &&
            is_awake(lead, nodes[i].id, now_ms) && (best == 0 || hash > best_hash)) {
            best = nodes[i].id;
            best_hash = hash;
        }
    }
    return best;
}

static bool is_member(const struct quota_node *nodes, uint32_t count, uint64_t id)
{
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i].id == id)
            return true;
    }
    return false;
}

/* Adds a range for each region that has nodes. A region that loses its nodes keeps its
 * range. */
static bool add_ranges(struct quota_record *next, const struct quota_node *nodes,
                       uint32_t count)
{
    uint32_t before = next->range_count;

    if (next->range_count == 0)
        next->range_count = QUOTA_SPREAD;
    for (uint32_t i = 0; i < count; i++) {
        if (quota_range_of(next, nodes[i].region, 0) == UINT32_MAX &&
            next->range_count < QUOTA_RANGES)
            next->ranges[next->range_count++] =
                (struct quota_range){.region = nodes[i].region};
    }
    return next->range_count != before;
}

static bool move_ranges(struct quota_lead *lead, struct quota_record *next,
                        const struct quota_node *nodes, uint32_t count, uint64_t now_ms)
{
    bool is_changed = false;

    for (uint32_t i = 0; i < next->range_count; i++) {
        struct quota_range *range = &next->ranges[i];
        if (range->owner != 0 && is_member(nodes, count, range->owner) &&
            is_awake(lead, range->owner, now_ms))
            continue;
        uint64_t successor = is_free(lead, range->owner, now_ms)
                                 ? successor_of(lead, nodes, count, range, i, now_ms)
                                 : 0;
        if (successor == 0 || successor == range->owner)
            continue;
        range->owner = successor;
        range->epoch = next->version + 1;
        lead->moving |= 1ull << i;
        is_changed = true;
    }
    return is_changed;
}

/* Whether every member has used the current record for this long. */
static bool is_agreed(struct quota_lead *lead, const struct quota_record *record,
                      uint64_t for_ms, uint64_t now_ms)
{
    for (uint32_t i = 0; i < record->member_count; i++) {
        const struct quota_heard *heard = heard_of(lead, record->members[i].node);
        if (heard == NULL || heard->version < record->version ||
            now_ms < heard->version_ms + for_ms)
            return false;
    }
    return true;
}

/* One step towards the target. Returns true if it changed something. */
typedef bool (*step_fn)(struct quota_bounds *bounds, uint32_t wanted);

/* The first phase, applied at once: use less and reserve more. */
static bool brace(struct quota_bounds *bounds, uint32_t wanted)
{
    struct quota_bounds before = *bounds;

    if (bounds->used > wanted)
        bounds->used = wanted;
    if (bounds->kept < wanted)
        bounds->kept = wanted;
    return bounds->used != before.used || bounds->kept != before.kept;
}

/* The second phase, once all use that record and grants under older records have
 * expired. */
static bool relax(struct quota_bounds *bounds, uint32_t wanted)
{
    bool is_changed = bounds->used != wanted || bounds->kept != wanted;

    *bounds = exactly(wanted);
    return is_changed;
}

static uint32_t region_member_count(const struct quota_record *record,
                                    const struct quota_member *member)
{
    uint32_t count = 1;

    for (uint32_t i = 0; i < record->member_count; i++)
        count +=
            &record->members[i] != member && record->members[i].region == member->region;
    return count;
}

static bool fit_members(const struct quota_record *record, struct quota_record *next,
                        const struct quota_node *nodes, uint32_t count)
{
    bool is_changed = record->member_count != count;

    next->member_count = count;
    for (uint32_t i = 0; i < count; i++) {
        const struct quota_member *member = quota_member_of(record, nodes[i].id);
        struct quota_member *to = &next->members[i];
        *to = member != NULL ? *member : (struct quota_member){.node = nodes[i].id};
        if (to->region != nodes[i].region) /* it has no floor in its new region yet */
            to->regional = exactly(0);
        to->region = nodes[i].region;
        to->share = nodes[i].share;
        is_changed |=
            member == NULL || member->region != to->region || member->share != to->share;
    }
    return is_changed;
}

/* Floors are a quarter of each group's part. No floor exceeds the equal part that an owner
 * with a full table grants. */
static bool fit_floors(struct quota_record *next, step_fn step)
{
    bool is_changed = false;

    for (uint32_t i = 0; i < next->member_count; i++) {
        struct quota_member *member = &next->members[i];
        const struct quota_group group = quota_group_of(next, member);
        uint32_t floor = group.parts / (QUOTA_WHOLE / QUOTA_FLOORS) / group.member_count;
        is_changed |= step(&member->shared, least(floor, QUOTA_WHOLE / next->member_count));
        is_changed |=
            step(&member->regional, QUOTA_FLOORS / region_member_count(next, member));
    }
    return is_changed;
}

static bool fit_leases(struct quota_record *next, struct quota_leases leases, step_fn step)
{
    bool is_changed = step(&next->ownership_ms, leases.ownership_ms);

    return step(&next->grant_ms, leases.grant_ms) || is_changed;
}

uint32_t quota_first_part(const struct quota_node *nodes, uint32_t count, uint64_t id,
                          bool is_regional)
{
    const struct quota_node *own = NULL;
    uint32_t sharers = 1;

    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i].id == id)
            own = &nodes[i];
    }
    if (own == NULL || (own->is_late && count > 1)) /* a single node never gets a record */
        return 0;
    for (uint32_t i = 0; i < count; i++)
        sharers += &nodes[i] != own && !nodes[i].is_late &&
                   (!is_regional || nodes[i].region == own->region);
    return QUOTA_WHOLE / sharers;
}

/* Every node has used its first part so far, and owners reserve that until all use the
 * record. */
static void found(struct quota_record *next, const struct quota_node *nodes,
                  struct quota_leases leases)
{
    for (uint32_t i = 0; i < next->member_count; i++) {
        struct quota_member *member = &next->members[i];
        member->shared =
            exactly(quota_first_part(nodes, next->member_count, member->node, false));
        member->regional =
            exactly(quota_first_part(nodes, next->member_count, member->node, true));
    }
    fit_leases(next, leases, relax);
}

static bool fit(struct quota_lead *lead, const struct quota_record *record,
                struct quota_record *next, const struct quota_node *nodes, uint32_t count,
                struct quota_leases leases, uint64_t now_ms)
{
    const struct quota_times *times = &lead->times;
    bool is_changed = fit_members(record, next, nodes, count);

    if (record->version == 0)
        found(next, nodes, leases);
    is_changed |= fit_floors(next, brace);
    is_changed |= fit_leases(next, leases, brace);
    if (is_changed)
        return true;
    if (is_agreed(lead, record, times->reserve_ms, now_ms) ||
        GW_INJECTED_BUG("quota-early-floor"))
        is_changed |= fit_floors(next, relax);
    if (is_agreed(lead, record, times->move_ms + times->reserve_ms, now_ms) ||
        GW_INJECTED_BUG("quota-early-lease"))
        is_changed |= fit_leases(next, leases, relax);
    return is_changed;
}

bool quota_lead_next(struct quota_lead *lead, const struct quota_record *record,
                     const struct quota_node *nodes, uint32_t count,
                     struct quota_leases leases, uint64_t now_ms,
                     struct quota_record *ret_next)
{
    *ret_next = *record;
    lead->times = quota_times_of(record);
    if (count == 0 || count > QUOTA_NODES)
        return false;
    if (record->version == 0 && lead->heard_count < count &&
        (lead->heard_ms == 0 || now_ms < lead->heard_ms + QUOTA_GATHER_MS))
        return false;
    bool is_changed = add_ranges(ret_next, nodes, count);
    is_changed |= move_ranges(lead, ret_next, nodes, count, now_ms);
    is_changed |= fit(lead, record, ret_next, nodes, count, leases, now_ms);
    ret_next->version = record->version + 1;
    return is_changed;
}

void quota_lead_settled(struct quota_lead *lead)
{
    lead->moving = 0;
}
