/* Reports to the leader: votes (on change, and every few seconds while bad), claims, probe
 * results and ramp steps.
 *
 * An item is built when it is sent, so it is always current. Batches are rate-limited, and
 * all nodes send keys in the same order. If more keys fail than fit in a batch, the votes
 * on one key still arrive together, and an outage of a thousand Services is agreed on
 * within a second. */
#include "resilience/breaker/observer_internal.h"

#define BATCH_BURST  4
#define BATCH_MS_MAX 5000 /* slower votes would be too old to count */

void observed_mark_for_report(struct observer *observer, struct observed *observed,
                              enum tell what)
{
    observed->tell |= what;
    if (!list_is_linked(&observed->telling))
        list_append(&observer->telling, &observed->telling);
}

static enum vote_check check_now(const struct observed *observed, uint64_t now_ms)
{
    return now_ms < observed->check_until_ms ? observed->check : CHECK_NONE;
}

static enum vote vote_now(const struct observed *observed, uint64_t now_ms)
{
    const struct breaker_rules *rules = observed->config.rules;
    enum breaker_state state = observed_state(observed);

    if (observed->is_alone || (state != BREAKER_CLOSED && state != BREAKER_RECOVERING))
        return VOTE_IDLE;
    if ((local_eject_is_bad(&observed->local_eject, rules, now_ms) &&
         !observed->is_diverted) ||
        check_now(observed, now_ms) == CHECK_FAILS)
        return VOTE_BAD;
    return observed->came_ms != 0 && now_ms < observed->came_ms + rules->evidence_ms
               ? VOTE_WELL
               : VOTE_IDLE;
}

void vote_turn(struct observer *observer, struct observed *observed,
               const struct observer_time *time)
{
    const struct breaker *record = observed->record;
    enum vote vote = vote_now(observed, time->now_ms);
    enum vote_check check = check_now(observed, time->now_ms);
    bool is_other = vote != observed->vote.vote ||
                    (check == CHECK_FAILS) != (observed->vote.check == CHECK_FAILS);

    observed->vote.vote = vote;
    observed->vote.check = check;
    if (observed->is_alone)
        return;
    if (is_other ||
        (vote == VOTE_BAD && time->now_ms >= observed->told_ms + OBSERVER_AGAIN_MS))
        observed_mark_for_report(observer, observed, TELL_VOTE);
    if (record != NULL && record->state == BREAKER_RECOVERING &&
        observed->step_requests > observed->step_told &&
        time->now_ms >= observed->step_ms + record->rules.step_ms &&
        time->now_ms >= observed->told_ms + OBSERVER_CLAIM_MS)
        observed_mark_for_report(observer, observed, TELL_STEP);
}

void observer_asked(struct observer *observer, struct slice key,
                    const struct observer_time *time)
{
    struct verdict_key parts;

    if (!verdict_key_parse(key, &parts) ||
        !slice_equal(parts.region, slice_from_string(observer->region)))
        return;
    struct observed *observed =
        observed_get(observer, slice_sub(key, 0, key.size - parts.region.size - 1));
    if (observed == NULL)
        return;
    observed_mark_for_report(observer, observed, TELL_VOTE);
    probe_look(observer, observed, time);
}

void observer_report_again(struct observer *observer)
{
    struct list_link *const lists[] = {&observer->endpoints, &observer->services,
                                       &observer->paths};

    for (size_t i = 0; i < 3; i++) {
        list_each (lists[i], link) {
            struct observed *observed = container_of(link, struct observed, link);
            observed->claim_ms = 0;
            if (observed->vote.vote != VOTE_IDLE)
                observed_mark_for_report(observer, observed, TELL_VOTE);
            if (observed->result.epoch != 0)
                observed_mark_for_report(observer, observed, TELL_PROBED);
            if (observed->step_told > 0)
                observed_mark_for_report(observer, observed, TELL_STEP);
        }
    }
}

/* ---- batches ---- */

void observer_set_rate(struct observer *observer, struct rate rate)
{
    const uint64_t batch_ms =
        rate.count == 0 ? BATCH_MS_MAX : (rate.per_ms + rate.count - 1) / rate.count;

    observer->batch_ms = batch_ms < BATCH_MS_MAX ? (uint32_t)batch_ms : BATCH_MS_MAX;
}

static void fill_vote(const struct observer *observer, struct observed *observed,
                      struct node_vote *vote, const struct observer_time *time)
{
    uint64_t age_ms = 0;

    if (observed->vote.vote == VOTE_BAD && observed->failed_ms != 0)
        age_ms = time->now_ms - observed->failed_ms;
    observed->vote.node = observer->node;
    observed->vote.at_ms = time->log_ms > age_ms ? time->log_ms - age_ms : 0;
    observed->vote.requests = observed->sum.requests;
    observed->vote.failures = observed->sum.failures;
    observed->vote.clients = observed->sum.clients;
    observed->vote.decays = observed->decays;
    observed->vote.is_unreachable =
        observed->config.has_series && observed->vote.vote == VOTE_BAD &&
        (observed->is_by_check ? observed->is_check_unreachable : observed->is_unreachable);
    *vote = observed->vote;
    observed->told_ms = time->now_ms;
}

static void fill_claim(struct message_item *item, const struct claim *claim)
{
    item->number = claim->number;
    item->timeout_ms = claim->timeout_ms;
}

static void fill_step(const struct observer *observer, struct observed *observed,
                      struct message_item *item, const struct observer_time *time)
{
    item->epoch = observed->record->index;
    item->step = observed->record->step;
    item->vote = (struct node_vote){.node = observer->node,
                                    .vote = VOTE_WELL,
                                    .at_ms = time->log_ms,
                                    .requests = observed->step_requests,
                                    .failures = observed->step_failures};
    observed->step_told = observed->step_requests;
    observed->told_ms = time->now_ms;
}

/* Fills one item that the key has to report. Returns false if it is outdated. */
static bool fill(struct observer *observer, struct observed *observed,
                 struct message_item *item, const struct observer_time *time)
{
    enum breaker_state state = observed_state(observed);
    unsigned first = observed->tell & -observed->tell;

    observed->tell &= ~first;
    *item = (struct message_item){.key = observed->key, .vote.node = observer->node};
    switch ((enum tell)first) {
    case TELL_VOTE:
        item->type = MESSAGE_VOTE;
        fill_vote(observer, observed, &item->vote, time);
        observer->counters.votes++;
        return true;
    case TELL_CLAIM:
        item->type = MESSAGE_CLAIM;
        fill_claim(item, &observed->claims[(observed->claim_count - 1) % OBSERVER_CLAIMS]);
        return state == BREAKER_OPEN || state == BREAKER_HALF_OPEN;
    case TELL_PROBED:
        item->type = MESSAGE_PROBED;
        item->epoch = observed->result.epoch;
        item->is_good = observed->result.is_good;
        if (observed_has_series(observed)) {
            item->step = observed->result.cause;
            item->number = observed->result.has_failed_trial;
        } else if (item->is_good && state == BREAKER_HALF_OPEN)
            fill_claim(item, probe_claim(observer, observed, observed->result.timeout_ms,
                                         observed->result.is_call, time));
        return observed->result.epoch != 0;
    case TELL_STEP:
        item->type = MESSAGE_STEP;
        if (state != BREAKER_RECOVERING)
            return false;
        fill_step(observer, observed, item, time);
        return true;
    }
    return false;
}

/* Selects the first keys in sending order that have something to report. */
static size_t choose(struct observer *observer, struct observed *chosen[MESSAGE_ITEMS])
{
    size_t count = 0;

    list_each (&observer->telling, link) {
        struct observed *observed = container_of(link, struct observed, telling);
        if (count == MESSAGE_ITEMS && observed->order >= chosen[count - 1]->order)
            continue;
        size_t at = count < MESSAGE_ITEMS ? count++ : count - 1;
        for (; at > 0 && chosen[at - 1]->order > observed->order; at--)
            chosen[at] = chosen[at - 1];
        chosen[at] = observed;
    }
    return count;
}

size_t observer_batch(struct observer *observer, struct message_item items[MESSAGE_ITEMS],
                      const struct observer_time *time)
{
    struct observed *chosen[MESSAGE_ITEMS];
    size_t count = 0;

    if (observer->leader == 0 || list_is_empty(&observer->telling))
        return 0;
    if (observer->tokens_ms + observer->batch_ms * BATCH_BURST < time->now_ms)
        observer->tokens_ms = time->now_ms - observer->batch_ms * BATCH_BURST;
    if (observer->tokens_ms + observer->batch_ms > time->now_ms)
        return 0;
    size_t chosen_count = choose(observer, chosen);
    for (size_t i = 0; i < chosen_count; i++) {
        while (chosen[i]->tell != 0 && count < MESSAGE_ITEMS)
            count += fill(observer, chosen[i], &items[count], time);
        if (chosen[i]->tell == 0)
            list_remove(&chosen[i]->telling);
    }
    if (count > 0) {
        observer->tokens_ms += observer->batch_ms;
        observer->counters.batches++;
    }
    return count;
}
