/* Evidence stays valid for the window plus the local ban, because a client that is banned
 * at one node moves to the next and must reach the threshold there too. */
#include "resilience/traffic/ban.h"

#include "model/formats/units.h"

#include <string.h>

static bool is_fresh(const struct ban_rules *rules, uint64_t seen_ms, uint64_t now_ms)
{
    return seen_ms + rules->window_ms + rules->local_ms >= now_ms;
}

static bool is_among(const uint64_t *nodes, size_t count, uint64_t node)
{
    for (size_t i = 0; i < count; i++)
        if (nodes[i] == node)
            return true;
    return false;
}

bool ban_has_evidence(const struct ban_case *about, const uint64_t *nodes, size_t count,
                      uint64_t now_ms)
{
    const struct ban_evidence *evidence = about->evidence;
    size_t needed = count == 1 ? 1 : 2, found = 0;

    if (about->rules.after == 0 || about->rules.for_ms == 0)
        return false;
    for (uint32_t i = 0; i < about->evidence_count; i++) {
        bool is_repeated = false;
        for (uint32_t k = 0; k < i; k++)
            is_repeated |= evidence[k].node == evidence[i].node;
        found += !is_repeated && evidence[i].count >= about->rules.after &&
                 is_fresh(&about->rules, evidence[i].seen_ms, now_ms) &&
                 is_among(nodes, count, evidence[i].node);
    }
    return found >= needed;
}

bool ban_meets(const struct cidr *a, const struct cidr *b)
{
    return a->bits + (a->is_v6 ? 0 : 96) <= b->bits + (b->is_v6 ? 0 : 96)
               ? cidr_contains(a, b->address, b->is_v6 != 0)
               : cidr_contains(b, a->address, a->is_v6 != 0);
}

/* ---- the leader's table of reports ---- */

static bool is_same(const struct ban_pending *pending, const struct ban_case *about,
                    struct slice why)
{
    const struct cidr *a = &pending->about.client, *b = &about->client;

    return a->bits == b->bits && a->is_v6 == b->is_v6 &&
           memcmp(a->address, b->address, sizeof a->address) == 0 &&
           slice_equal(slice_from_string(pending->why), why);
}

static struct ban_pending *place_of(struct ban_reports *bench, const struct ban_case *about,
                                    struct slice why)
{
    struct ban_pending *oldest = &bench->items[0];

    for (uint32_t i = 0; i < bench->count; i++) {
        struct ban_pending *pending = &bench->items[i];
        if (is_same(pending, about, why))
            return pending;
        if (pending->heard_ms < oldest->heard_ms)
            oldest = pending;
    }
    if (bench->count < BAN_BENCH)
        oldest = &bench->items[bench->count++];
    else
        bench->forgotten++;
    memset(oldest, 0, sizeof *oldest);
    oldest->about.client = about->client;
    memcpy(oldest->why, why.data, why.size);
    return oldest;
}

void ban_hear(struct ban_reports *bench, const struct ban_case *about, struct slice why,
              uint64_t now_ms)
{
    why = slice_sub(why, 0, BAN_WHY_SIZE - 1);
    if (about->evidence_count == 0)
        return;
    struct ban_pending *pending = place_of(bench, about, why);
    struct ban_case *known = &pending->about;
    uint32_t at = 0, oldest = 0;

    while (at < known->evidence_count &&
           known->evidence[at].node != about->evidence[0].node) {
        if (known->evidence[at].seen_ms < known->evidence[oldest].seen_ms)
            oldest = at;
        at++;
    }
    if (at == BAN_WITNESSES)
        at = oldest;
    else if (at == known->evidence_count)
        known->evidence_count++;
    known->evidence[at] = about->evidence[0];
    known->rules = about->rules;
    pending->heard_ms = now_ms;
}

size_t ban_take(struct ban_reports *bench, const uint64_t *nodes, size_t node_count,
                uint64_t now_ms, struct ban_pending *out, size_t max)
{
    size_t taken = 0;

    for (uint32_t i = 0; i < bench->count;) {
        struct ban_pending *pending = &bench->items[i];
        bool is_ready = ban_has_evidence(&pending->about, nodes, node_count, now_ms);
        if (is_ready ? taken == max
                     : is_fresh(&pending->about.rules, pending->heard_ms, now_ms)) {
            i++;
            continue;
        }
        if (is_ready)
            out[taken++] = *pending;
        bench->count--;
        if (i < bench->count)
            *pending = bench->items[bench->count];
    }
    return taken;
}
