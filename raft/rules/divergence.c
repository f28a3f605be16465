/* One report per peer is kept until this node reaches its index. The oldest is kept,
 * because a node that always lags slightly would otherwise never compare any. A comparison
 * is valid for at least DIVERGENCE_FRESH_MS. */
#include "raft/rules/divergence.h"

static struct divergence_known *known_of(struct divergence *divergence, uint64_t id)
{
    struct divergence_known *spare = NULL;

    for (size_t i = 0; i < DIVERGENCE_PEERS; i++) {
        if (divergence->known[i].id == id)
            return &divergence->known[i];
        if (divergence->known[i].id == 0 && spare == NULL)
            spare = &divergence->known[i];
    }
    if (spare != NULL)
        *spare = (struct divergence_known){.id = id};
    return spare;
}

static bool is_listed(const struct divergence_news *news, uint64_t id)
{
    for (size_t i = 0; i < news->peer_count; i++) {
        if (news->peers[i].id == id)
            return true;
    }
    return false;
}

static bool is_fresh(const struct divergence *divergence,
                     const struct divergence_known *known, uint64_t now_ms)
{
    return known->compared_ms != 0 && now_ms - known->compared_ms <= divergence->fresh_ms;
}

static void compare(const struct divergence *divergence, struct divergence_known *known,
                    const struct divergence_peer *peer, const struct divergence_news *news,
                    uint64_t now_ms)
{
    uint64_t own;

    if (known->is_waiting && now_ms - known->waiting_ms > divergence->fresh_ms)
        known->is_waiting = false; /* skipped by a dump, or invalid */
    if (!known->is_waiting && peer->has_told &&
        now_ms - peer->told_ms <= DIVERGENCE_FRESH_MS) {
        known->is_waiting = true;
        known->waiting_ms = now_ms;
        known->index = peer->index;
        known->digest = peer->digest;
    }
    if (!known->is_waiting)
        return;
    if (news->digest_at(news->owner, known->index, &own)) {
        known->compared_ms = now_ms;
        known->compared_index = known->index;
        known->difference = known->digest - own;
        known->is_waiting = false;
    } else if (known->index <= news->visible) {
        known->is_waiting = false; /* out of the ring: the next one is newer */
    }
}

/* Counts the voters whose digests differ from this node's by the same amount as this
 * peer's. */
static unsigned count_alike(const struct divergence *divergence,
                            const struct divergence_news *news, uint64_t difference,
                            uint64_t now_ms)
{
    unsigned count = 0;

    for (size_t i = 0; i < DIVERGENCE_PEERS; i++) {
        const struct divergence_known *known = &divergence->known[i];
        if (known->id == 0 || !is_fresh(divergence, known, now_ms) ||
            known->difference != difference)
            continue;
        for (size_t j = 0; j < news->peer_count; j++)
            count += news->peers[j].id == known->id && news->peers[j].is_voter;
    }
    return count;
}

static unsigned count_voters(const struct divergence_news *news)
{
    unsigned count = news->is_voter;

    for (size_t i = 0; i < news->peer_count; i++)
        count += news->peers[i].is_voter;
    return count;
}

/* Whether this node and the quarantined voters with lower ids would be more than a
 * minority. */
static bool is_one_too_many(const struct divergence_news *news, uint64_t now_ms)
{
    unsigned voters = count_voters(news), count = news->is_voter;

    for (size_t i = 0; i < news->peer_count; i++) {
        const struct divergence_peer *peer = &news->peers[i];
        count += peer->is_voter && peer->is_quarantined && peer->id < news->id &&
                 now_ms - peer->told_ms <= DIVERGENCE_FRESH_MS;
    }
    return count > voters - (voters / 2 + 1);
}

static enum divergence_verdict judge(struct divergence *divergence,
                                     const struct divergence_news *news, uint64_t now_ms)
{
    unsigned voters = count_voters(news), others = 0;
    unsigned majority = voters / 2 + 1;
    unsigned same = count_alike(divergence, news, 0, now_ms) + news->is_voter;
    for (size_t i = 0; i < DIVERGENCE_PEERS; i++) {
        const struct divergence_known *known = &divergence->known[i];
        if (known->id == 0 || !is_fresh(divergence, known, now_ms) ||
            known->difference == 0)
            continue;
        unsigned count = count_alike(divergence, news, known->difference, now_ms);
        if (count >= majority) {
            divergence->differs_at = known->compared_index;
            return is_one_too_many(news, now_ms) ? DIVERGENCE_SPLIT : DIVERGENCE_DIFFERENT;
        }
        others += count;
    }
    return same >= majority ? DIVERGENCE_SAME
           : others > 0     ? DIVERGENCE_SPLIT
                            : DIVERGENCE_UNKNOWN;
}

/* Checks that entries committed a while ago are applied; otherwise this node is lagging. */
static void look_at_lag(struct divergence *divergence, const struct divergence_news *news,
                        uint64_t now_ms)
{
    if (divergence->lag_ms == 0 || news->visible >= divergence->lag_index) {
        divergence->lag_index = news->commit;
        divergence->lag_ms = now_ms;
        divergence->is_lagging = false;
    } else if (now_ms - divergence->lag_ms >
               (news->lag_ms > 0 ? news->lag_ms : DIVERGENCE_LAG_MS)) {
        divergence->is_lagging = true;
    }
}

bool divergence_look(struct divergence *divergence, const struct divergence_news *news,
                     uint64_t now_ms)
{
    uint64_t look_ms =
        news->interval_ms > 0 ? news->interval_ms / DIVERGENCE_LOOKS : DIVERGENCE_LOOK_MS;

    if (divergence->looked_ms != 0 && now_ms - divergence->looked_ms < look_ms)
        return false;
    divergence->looked_ms = now_ms;
    divergence->fresh_ms =
        3 * look_ms > DIVERGENCE_FRESH_MS ? 3 * look_ms : DIVERGENCE_FRESH_MS;
    for (size_t i = 0; i < DIVERGENCE_PEERS; i++) {
        if (divergence->known[i].id != 0 && !is_listed(news, divergence->known[i].id))
            divergence->known[i].id = 0;
    }
    for (size_t i = 0; i < news->peer_count; i++) {
        struct divergence_known *known = known_of(divergence, news->peers[i].id);
        if (known != NULL)
            compare(divergence, known, &news->peers[i], news, now_ms);
    }
    enum divergence_verdict verdict = judge(divergence, news, now_ms);
    divergence->looks = verdict == divergence->verdict ? divergence->looks + 1 : 1;
    divergence->verdict = verdict;
    if (divergence->looks >= DIVERGENCE_LOOKS && verdict != DIVERGENCE_UNKNOWN) {
        /* Without a majority what was found before still holds, unless too many found it.
         */
        if (verdict != DIVERGENCE_SPLIT || is_one_too_many(news, now_ms))
            divergence->is_quarantined = verdict == DIVERGENCE_DIFFERENT;
        divergence->is_split = verdict == DIVERGENCE_SPLIT;
    }
    look_at_lag(divergence, news, now_ms);
    return true;
}

bool divergence_differs(const struct divergence *divergence, uint64_t id, uint64_t now_ms)
{
    for (size_t i = 0; i < DIVERGENCE_PEERS; i++) {
        const struct divergence_known *known = &divergence->known[i];
        if (known->id == id)
            return is_fresh(divergence, known, now_ms) && known->difference != 0;
    }
    return false;
}
