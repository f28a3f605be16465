/* Evaluates one key: decides which of the reports justifies a log entry.
 *
 * It tries the action on a copy of the record with the function that the state machine
 * uses, so there is no second set of conditions that could differ. */
#include "resilience/breaker/arbiter_internal.h"

#include "resilience/breaker/egress_breaker.h"
#include "resilience/breaker/vote_tally.h"

#include "base/hash.h"

struct look {
    struct arbiter *arbiter;
    struct subject *subject;
    uint64_t now_ms;
    struct arbiter_work *work;
    struct breaker_rules *rules; /* of this slot in the work */
    struct node_vote *votes;
    bool has_rules;
    struct breaker_input input;
};

/* Every live node of the region has a vote. A node that has not voted is idle. */
size_t arbiter_gather(const struct arbiter *arbiter, const struct subject *subject,
                      struct node_vote *votes)
{
    size_t count = 0;

    for (size_t i = 0; i < arbiter->voter_count; i++) {
        const struct voter *voter = &arbiter->voters[i];

        if (!voter->is_live || arbiter_voter(arbiter, voter->id, subject) == NULL)
            continue;
        votes[count] = (struct node_vote){.node = voter->id};
        for (size_t k = 0; k < subject->word_count; k++)
            if (subject->words[k].vote.node == voter->id)
                votes[count] = subject->words[k].vote;
        count++;
    }
    return count;
}

/* Only from nodes that are still present, or the state machine would reject the action. */
static size_t gather_steps(const struct subject *subject, struct node_vote *votes)
{
    size_t count = 0;

    for (size_t i = 0; i < subject->word_count; i++) {
        const struct word *word = &subject->words[i];
        size_t place = count;

        if (word->step_epoch != subject->record->index ||
            word->step != subject->record->step ||
            arbiter_voter(subject->arbiter, word->vote.node, subject) == NULL)
            continue;
        for (; place > 0 && votes[place - 1].node > word->vote.node; place--)
            votes[place] = votes[place - 1];
        votes[place] = (struct node_vote){.node = word->vote.node,
                                          .requests = word->requests,
                                          .failures = word->failures};
        count++;
    }
    return count;
}

/* Other endpoints of the same Service that are out, once each. An estimate where there are
 * very many: the state machine counts again. */
static unsigned count_ejected(const struct arbiter *arbiter, const struct subject *subject)
{
    uint64_t seen[256];
    unsigned count = 0;

    list_each (&arbiter->records, link) {
        const struct subject *other = container_of(link, struct subject, record_of);
        uint64_t hash = hash_stable(other->parts.endpoint);
        unsigned i = 0;

        if (other->parts.endpoint.size == 0 || !breaker_is_out(other->record) ||
            !slice_equal(other->parts.service, subject->parts.service) ||
            slice_equal(other->parts.endpoint, subject->parts.endpoint))
            continue;
        while (i < count && seen[i] != hash)
            i++;
        if (i == count && count < sizeof seen / sizeof seen[0])
            seen[count++] = hash;
    }
    return count;
}

/* Adds the action to the work if the state machine would apply it. */
static bool propose(struct look *look, const struct breaker_act *act)
{
    struct subject *subject = look->subject;
    static const struct breaker closed = {.state = BREAKER_CLOSED};
    struct breaker copy;

    breaker_copy(&copy, subject->record != NULL ? subject->record : &closed);
    if (breaker_apply(&copy, act, &look->input) == BREAKER_SAME)
        return false;
    look->work->acts[look->work->act_count++] = *act;
    return true;
}

/* Asks live nodes without a vote to check, in an order given by (key, node). */
static void ask_idle(struct look *look, const struct node_vote *votes, size_t count)
{
    uint64_t before = 0;

    for (int i = 0; i < ARBITER_ASK_IDLE; i++) {
        uint64_t best = UINT64_MAX, node = 0;

        for (size_t k = 0; k < count; k++) {
            uint64_t hash = hash_stable_seeded(look->subject->key, votes[k].node);

            if (votes[k].vote == VOTE_IDLE && hash > before && hash < best) {
                best = hash;
                node = votes[k].node;
            }
        }
        if (node == 0)
            return;
        look->work->asks[look->work->ask_count++] =
            (struct arbiter_ask){node, look->subject->key};
        before = best;
    }
}

static void ask_stale(struct look *look, const struct tally_region *region,
                      const struct node_vote *votes, size_t count)
{
    for (size_t i = 0; i < count && look->work->ask_count < ARBITER_ACTS; i++) {
        bool is_stale;

        tally_vote(&votes[i], look->rules, region, &is_stale);
        if (is_stale)
            look->work->asks[look->work->ask_count++] =
                (struct arbiter_ask){votes[i].node, look->subject->key};
    }
}

/* When an upstream fails for all nodes, each notices by the time half of its window has
 * failed. Until then the first to vote is not suspect, and an entry about that node would
 * only delay the one about the upstream. */
static bool is_odd(struct look *look, uint64_t dissenter, const struct node_vote *votes,
                   size_t count)
{
    struct subject *subject = look->subject;

    if (dissenter != 0 && dissenter != subject->dissenter) {
        subject->dissenter = dissenter;
        subject->dissent_ms = look->now_ms + look->rules->window_ms / 2;
    }
    for (size_t i = 0; i < count; i++)
        if (votes[i].node == subject->dissenter && votes[i].vote != VOTE_BAD)
            subject->dissenter = 0;
    return dissenter != 0 && look->now_ms >= subject->dissent_ms &&
           look->now_ms >= look->arbiter->hearing_ms;
}

/* Other Services have just opened, so this one waits briefly in case egress is the cause.
 * Nodes that saw it fail avoid it meanwhile. */
static bool may_be_egress_failure(struct look *look, const struct breaker_rules *rules)
{
    struct subject *subject = look->subject;
    unsigned count = 0;

    if (rules->endpoints < rules->min_requests)
        return false;
    list_each (&look->arbiter->records, link) {
        const struct subject *other = container_of(link, struct subject, record_of);
        count += other->record->state == BREAKER_OPEN &&
                 verdict_key_is_service(&other->parts) &&
                 slice_equal(other->parts.region, subject->parts.region) &&
                 look->now_ms < other->record->since_ms + rules->evidence_ms;
    }
    for (size_t i = 0; i < look->work->act_count;
         i++) { /* they open with this very entry */
        const struct breaker_act *act = &look->work->acts[i];
        struct verdict_key parts;
        count += act->type == ACT_TRIP && verdict_key_parse(act->key, &parts) &&
                 verdict_key_is_service(&parts) &&
                 slice_equal(parts.region, subject->parts.region);
    }
    if (count < ARBITER_DOUBTS)
        return false;
    if (subject->doubted_ms == 0)
        subject->doubted_ms = look->now_ms + ARBITER_DOUBT_MS;
    return look->now_ms < subject->doubted_ms;
}

/* If egress is broken, or about to be found so, that is the only verdict. The Services that
 * it cuts off get none of their own. */
static bool is_egress_failure(struct look *look)
{
    const struct arbiter *arbiter = look->arbiter;
    char key[VERDICT_KEY_MAX];
    const struct subject *path =
        table_get(&arbiter->subjects, verdict_key_make(EGRESS_BREAKER_NAME, SLICE(""),
                                                       look->subject->parts.region, key));
    struct breaker_rules rules;
    struct node_vote votes[VOTES_MAX];

    if (path == NULL || path == look->subject || look->subject->parts.route.size > 0)
        return false;
    if (path->record != NULL && breaker_is_out(path->record))
        return true;
    if (!arbiter->options.rules(arbiter->options.owner, path->key, &rules) ||
        !rules.is_enabled)
        return false;
    if (may_be_egress_failure(look, &rules))
        return true;
    const struct breaker_act act = {.rules = &rules,
                                    .votes = votes,
                                    .vote_count = arbiter_gather(arbiter, path, votes)};
    const struct tally_region region = {
        .nodes = look->input.region_nodes,
        .now_ms = look->now_ms,
        .after_ms = path->record != NULL ? path->record->since_ms : 0};
    return tally_votes(votes, act.vote_count, &rules, &region).is_open &&
           egress_breaker_has_evidence(&act);
}

/* The record of the Service that an endpoint or a route belongs to, or NULL. */
static const struct breaker *service_record(const struct look *look)
{
    const struct verdict_key *parts = &look->subject->parts;
    char key[VERDICT_KEY_MAX];
    const struct subject *service =
        table_get(&look->arbiter->subjects,
                  verdict_key_make(parts->service, SLICE(""), parts->region, key));

    return service != NULL ? service->record : NULL;
}

/* Whether the entry that is being built opens the Service of an endpoint or a route. */
static bool is_service_opening(const struct look *look)
{
    const struct verdict_key *parts = &look->subject->parts;
    char text[VERDICT_KEY_MAX];
    const struct slice key =
        verdict_key_make(parts->service, SLICE(""), parts->region, text);

    for (size_t i = 0; i < look->work->act_count; i++)
        if (look->work->acts[i].type == ACT_TRIP &&
            slice_equal(look->work->acts[i].key, key))
            return true;
    return false;
}

/* An open Service gets no requests or health checks, so nodes that had not yet noticed the
 * outage keep voting for its endpoints and routes. The one node that had noticed is no
 * path suspect, unless it fails again after the Service has started to recover. */
static bool is_dissent_from_outage(struct look *look, uint64_t dissenter, size_t count)
{
    struct subject *subject = look->subject;

    if (dissenter == 0 || verdict_key_is_service(&subject->parts))
        return false;
    const struct breaker *service = service_record(look);
    if ((service != NULL && breaker_is_out(service)) || is_service_opening(look)) {
        subject->outage_ms = look->now_ms;
        return true;
    }
    if (service != NULL && service->state == BREAKER_RECOVERING)
        subject->outage_ms = service->since_ms;
    for (size_t i = 0; i < count; i++)
        if (look->votes[i].node == dissenter)
            return look->votes[i].at_ms < subject->outage_ms;
    return false;
}

/* When a Service starts to recover, nodes withdraw the votes on its endpoints that date
 * from the outage. Until the withdrawals arrive, those votes could eject an endpoint that
 * is healthy again, because its recovering siblings no longer fill the limit on ejections.
 * Votes with a failing check are not subject to that limit, and still count. */
static void ignore_votes_before_recovery(struct look *look, size_t count)
{
    if (look->subject->parts.endpoint.size == 0 || !look->rules->has_series)
        return;
    const struct breaker *service = service_record(look);
    if (service == NULL || service->state != BREAKER_RECOVERING)
        return;
    for (size_t i = 0; i < count; i++) {
        struct node_vote *vote = &look->votes[i];

        if (vote->vote == VOTE_BAD && vote->check != CHECK_FAILS &&
            vote->at_ms < service->since_ms)
            *vote = (struct node_vote){.node = vote->node};
    }
}

static bool weigh_votes(struct look *look)
{
    struct subject *subject = look->subject;
    const struct breaker *record = subject->record;
    const struct tally_region region = {.nodes = look->input.region_nodes,
                                        .now_ms = look->now_ms,
                                        .after_ms = record != NULL ? record->since_ms : 0};
    struct breaker_act act = {.type = ACT_TRIP,
                              .key = subject->key,
                              .basis = record != NULL ? record->index : 0,
                              .rules = look->rules,
                              .votes = look->votes,
                              .vote_count =
                                  arbiter_gather(look->arbiter, subject, look->votes)};

    ignore_votes_before_recovery(look, act.vote_count);
    struct tally tally = tally_votes(act.votes, act.vote_count, look->rules, &region);

    if (!tally.is_open)
        subject->doubted_ms = 0;
    else if (is_egress_failure(look))
        return false;
    if (tally.is_open) {
        if (subject->parts.endpoint.size > 0)
            look->input.ejected = count_ejected(look->arbiter, subject);
        return look->now_ms >= look->arbiter->hearing_ms && propose(look, &act);
    }
    if ((tally.wants_stale || tally.wants_idle) && look->now_ms >= subject->asked_ms &&
        look->work->ask_count + ARBITER_ASK_IDLE <= ARBITER_ACTS) {
        subject->asked_ms = look->now_ms + look->rules->confirm_ms;
        if (tally.wants_stale)
            ask_stale(look, &region, act.votes, act.vote_count);
        else
            ask_idle(look, act.votes, act.vote_count);
    }
    if (is_dissent_from_outage(look, tally.dissenter, act.vote_count)) {
        subject->dissenter = 0;
        return false;
    }
    act.type = ACT_SUSPECT;
    return is_odd(look, tally.dissenter, act.votes, act.vote_count) && propose(look, &act);
}

static bool weigh_claims(struct look *look)
{
    struct subject *subject = look->subject;

    for (int i = 0; subject->lease_input != NULL && i < ARBITER_CLAIMS; i++) {
        struct claim *claim = &subject->lease_input->claims[i];

        if (claim->number == 0 || claim->heard_ms + ARBITER_CLAIM_MS < look->now_ms)
            continue;
        if (propose(look, &(struct breaker_act){.type = ACT_CLAIM,
                                                .key = subject->key,
                                                .node = claim->node,
                                                .number = claim->number,
                                                .timeout_ms = claim->timeout_ms})) {
            claim->number = 0;
            return true;
        }
    }
    return false;
}

static bool weigh_result(struct look *look)
{
    struct subject *subject = look->subject;
    const uint64_t epoch = subject->record != NULL ? subject->record->lease.epoch : 0;
    size_t live = 0;

    if (subject->lease_input == NULL)
        return false;
    const struct message_item *result = &subject->lease_input->result;
    if (result->epoch == 0 || result->epoch != epoch)
        return false; /* its lease has ended, or is not known here yet */
    if (arbiter_voter(look->arbiter, result->vote.node, subject) == NULL)
        return false; /* the holder is gone, and the lease will expire */
    live = arbiter_gather(look->arbiter, subject, look->votes);
    return propose(look, &(struct breaker_act){.type = ACT_PROBED,
                                               .key = subject->key,
                                               .node = result->vote.node,
                                               .epoch = result->epoch,
                                               .number = result->number,
                                               .timeout_ms = result->timeout_ms,
                                               .step = result->step,
                                               .is_good = result->is_good,
                                               .is_alone = live <= 1});
}

static bool weigh_record(struct look *look)
{
    struct subject *subject = look->subject;
    const struct breaker *record = subject->record;

    if (weigh_result(look))
        return true;
    /* A new stored format changes the rules without a change of the configuration. */
    if (look->has_rules &&
        (subject->is_revised || record->rules.has_series != look->rules->has_series) &&
        propose(look, &(struct breaker_act){
                          .type = ACT_RULES, .key = subject->key, .rules = look->rules}))
        return true;
    subject->is_revised = false;
    if (record->state == BREAKER_OPEN || record->state == BREAKER_HALF_OPEN)
        return weigh_claims(look);
    if (record->state != BREAKER_RECOVERING)
        return false;
    return propose(look,
                   &(struct breaker_act){.type = ACT_STEP,
                                         .key = subject->key,
                                         .basis = record->index,
                                         .step = record->step,
                                         .votes = look->votes,
                                         .vote_count = gather_steps(subject, look->votes)});
}

static bool weigh(struct look *look)
{
    const struct breaker *record = look->subject->record;

    /* A new leader's configuration may be a moment behind its state. */
    if (!look->has_rules && record != NULL && look->now_ms >= look->arbiter->hearing_ms &&
        propose(look, &(struct breaker_act){.type = ACT_FORGET, .key = look->subject->key}))
        return true;
    bool is_watched = record == NULL || record->state == BREAKER_CLOSED ||
                      record->state == BREAKER_RECOVERING;

    if (is_watched && look->has_rules && weigh_votes(look))
        return true;
    return record != NULL && weigh_record(look);
}

/* --- the next evaluation --- */

static void sooner(uint64_t *wake_ms, uint64_t at_ms, uint64_t now_ms)
{
    if (at_ms > now_ms && at_ms < *wake_ms)
        *wake_ms = at_ms;
}

static uint64_t wake_of(const struct arbiter *arbiter, const struct subject *subject,
                        bool has_rules, uint64_t now_ms)
{
    const struct breaker *record = subject->record;
    uint64_t wake_ms = UINT64_MAX;

    for (size_t i = 0; i < subject->word_count; i++)
        if (subject->words[i].vote.vote == VOTE_BAD)
            sooner(&wake_ms, arbiter->hearing_ms, now_ms);
    if (subject->dissenter != 0)
        sooner(&wake_ms, subject->dissent_ms, now_ms);
    sooner(&wake_ms, subject->doubted_ms, now_ms);
    if (record == NULL)
        return wake_ms;
    if (!has_rules)
        sooner(&wake_ms, arbiter->hearing_ms, now_ms);
    if (breaker_due_ms(record) != 0)
        sooner(&wake_ms, breaker_due_ms(record), now_ms);
    for (int i = 0; subject->lease_input != NULL && i < ARBITER_CLAIMS; i++) {
        const struct claim *claim = &subject->lease_input->claims[i];
        if (claim->number != 0 && claim->heard_ms + ARBITER_CLAIM_MS > now_ms) {
            sooner(&wake_ms, record->next_ms, now_ms);
            sooner(&wake_ms, record->lease.until_ms, now_ms);
        }
    }
    if (record->state == BREAKER_RECOVERING) {
        const struct breaker_rules *rules = &record->rules;

        sooner(&wake_ms, record->stepped_ms + rules->step_ms, now_ms);
        sooner(&wake_ms, record->stepped_ms + (uint64_t)rules->step_ms * rules->step_extend,
               now_ms);
        if (rules->has_series)
            sooner(&wake_ms, record->stepped_ms + breaker_step_max_ms(rules), now_ms);
    }
    return wake_ms;
}

/* Whether the subject has no record, and only idle votes. */
static bool is_idle(const struct subject *subject)
{
    for (size_t i = 0; i < subject->word_count; i++)
        if (subject->words[i].vote.vote != VOTE_IDLE)
            return false;
    return subject->record == NULL;
}

static unsigned region_nodes(const struct arbiter *arbiter, const struct subject *subject)
{
    unsigned count = 0;

    for (size_t i = 0; i < arbiter->voter_count; i++)
        count += arbiter_voter(arbiter, arbiter->voters[i].id, subject) != NULL;
    return count;
}

enum look_end arbiter_look(struct arbiter *arbiter, struct subject *subject,
                           uint64_t now_ms, struct arbiter_work *work,
                           uint64_t *ret_wake_ms)
{
    const struct breaker *record = subject->record;
    struct look look = {.arbiter = arbiter,
                        .subject = subject,
                        .now_ms = now_ms,
                        .work = work,
                        .rules = &arbiter->rules[work->act_count],
                        .votes = arbiter->votes[work->act_count],
                        .input = {.key = subject->key,
                                  .now_ms = now_ms,
                                  .index = UINT64_MAX,
                                  .region_nodes = region_nodes(arbiter, subject)}};

    if (record != NULL && breaker_due_ms(record) != 0 && breaker_due_ms(record) <= now_ms)
        return LOOK_IS_DUE;
    /* If the last node of a region is gone, no node would ever close its breakers. */
    look.has_rules =
        look.input.region_nodes > 0 &&
        arbiter->options.rules(arbiter->options.owner, subject->key, look.rules);
    /* Nodes do not withdraw their votes on a deleted Service, and those must not count
     * against a new Service of the same name. */
    if (!look.has_rules)
        arbiter_drop_evidence(subject);
    if (weigh(&look))
        return LOOK_PROPOSED;
    *ret_wake_ms = wake_of(arbiter, subject, look.has_rules, now_ms);
    return *ret_wake_ms == UINT64_MAX && is_idle(subject) ? LOOK_FORGET : LOOK_WAITS;
}
