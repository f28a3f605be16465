/* A key is looked at when somebody told something about it, or when its time has come, and
 * then proposes at most one act (judge_look.c). While a proposal is under way nothing is
 * looked at: what comes meanwhile makes the next one, so batches grow with the load. */
#include "verdict/breaker/judge_inner.h"

#include <stdlib.h>

static void make_ready(struct subject *subject)
{
    if (subject->is_proposed)
        return; /* judge_settle sees to it */
    list_remove(&subject->link);
    list_append(&subject->judge->ready, &subject->link);
}

static void subject_free(struct subject *subject)
{
    list_remove(&subject->link);
    list_remove(&subject->record_of);
    wheel_stop(&subject->judge->wheel, &subject->timer);
    free(subject->record);
    free(subject->words);
    free(subject);
}

static void on_time(struct wheel_timer *timer, uint64_t now_ms)
{
    (void)now_ms;
    make_ready(container_of(timer, struct subject, timer));
}

static struct subject *subject_find(struct judge *judge, struct slice key)
{
    struct subject *subject = table_get(&judge->subjects, key);

    if (subject != NULL)
        return subject;
    subject = calloc(1, sizeof *subject + key.size);
    if (subject == NULL)
        return NULL;
    memcpy(subject->text, key.data, key.size);
    subject->key = slice_of(subject->text, key.size);
    subject->judge = judge;
    subject->timer.fire = on_time;
    if (!verdict_key_parse(subject->key, &subject->parts) ||
        !table_put(&judge->subjects, subject->key, subject)) {
        free(subject);
        return NULL;
    }
    return subject;
}

static void forget_all(struct judge *judge)
{
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&judge->subjects, &position)) != NULL)
        subject_free(slot->value);
    table_deinit(&judge->subjects);
    table_init(&judge->subjects);
}

struct judge *judge_new(const struct judge_options *options)
{
    struct judge *judge = calloc(1, sizeof *judge);

    if (judge == NULL)
        return NULL;
    judge->options = *options;
    judge_pace(judge, (struct rate){options->rate_per_s, 1000}, options->burst);
    table_init(&judge->subjects);
    list_init(&judge->ready);
    list_init(&judge->proposed);
    list_init(&judge->records);
    wheel_init(&judge->wheel, 0);
    return judge;
}

void judge_free(struct judge *judge)
{
    if (judge == NULL)
        return;
    forget_all(judge);
    table_deinit(&judge->subjects);
    free(judge);
}

void judge_lead(struct judge *judge, uint64_t now_ms)
{
    forget_all(judge);
    wheel_init(&judge->wheel, now_ms);
    judge->hearing_ms = now_ms + JUDGE_HEARING_MS;
    judge->is_busy = judge->is_tick_due = false;
    judge->tokens = judge->options.burst;
    judge->filled_ms = now_ms;
}

/* --- what is told --- */

const struct juror *judge_juror(const struct judge *judge, uint64_t node,
                                const struct subject *subject)
{
    for (size_t i = 0; i < judge->juror_count; i++)
        if (judge->jurors[i].id == node)
            return slice_equal(slice_from_string(judge->jurors[i].region),
                               subject->parts.region)
                       ? &judge->jurors[i]
                       : NULL;
    return NULL;
}

static int compare_jurors(const void *a, const void *b)
{
    const struct juror *left = a, *right = b;

    return left->id < right->id ? -1 : left->id > right->id;
}

static bool are_same(const struct judge *judge, const struct juror *jurors, size_t count)
{
    if (count != judge->juror_count)
        return false;
    for (size_t i = 0; i < count; i++)
        if (judge->jurors[i].id != jurors[i].id ||
            judge->jurors[i].is_live != jurors[i].is_live ||
            strcmp(judge->jurors[i].region, jurors[i].region) != 0)
            return false;
    return true;
}

void judge_nodes(struct judge *judge, const struct judge_node *nodes, size_t count)
{
    struct juror jurors[VOTES_MAX] = {0};
    struct table_slot *slot;
    size_t position = 0, kept = 0;

    for (size_t i = 0; i < count && kept < VOTES_MAX; i++) {
        if (nodes[i].region.size >= JUDGE_REGION)
            continue;
        jurors[kept].id = nodes[i].id;
        jurors[kept].is_live = nodes[i].is_live;
        memcpy(jurors[kept++].region, nodes[i].region.data, nodes[i].region.size);
    }
    qsort(jurors, kept, sizeof jurors[0], compare_jurors);
    if (are_same(judge, jurors, kept))
        return;
    memcpy(judge->jurors, jurors, sizeof jurors);
    judge->juror_count = kept;
    /* Who fell silent may have been the one that was against it. */
    while ((slot = table_next(&judge->subjects, &position)) != NULL)
        make_ready(slot->value);
}

static bool is_other_state(const struct breaker *before, const struct breaker *after)
{
    static const struct breaker closed = {.state = BREAKER_CLOSED};

    before = before != NULL ? before : &closed;
    after = after != NULL ? after : &closed;
    return before->state != after->state || before->index < after->index;
}

/* A closed breaker may have no record to say since when, so what was said against the state
 * before is dropped here. Who still says so says it again. */
void judge_drop_evidence(struct subject *subject)
{
    for (size_t i = 0; i < subject->word_count; i++) {
        struct node_vote *vote = &subject->words[i].vote;
        if (vote->vote == VOTE_BAD)
            vote->vote = VOTE_IDLE;
        vote->decays = 0; /* they were counted since it last closed */
    }
    subject->dissenter = 0;
}

void judge_record(struct judge *judge, struct slice key, const struct breaker *breaker)
{
    struct subject *subject =
        breaker != NULL ? subject_find(judge, key) : table_get(&judge->subjects, key);

    if (subject == NULL)
        return;
    if (is_other_state(subject->record, breaker))
        judge_drop_evidence(subject);
    if (breaker == NULL) {
        free(subject->record);
        subject->record = NULL;
        list_remove(&subject->record_of);
    } else {
        if (subject->record == NULL)
            subject->record = malloc(sizeof *subject->record);
        if (subject->record == NULL) {
            judge->counters.dropped++;
            return;
        }
        *subject->record = *breaker;
        if (!list_is_linked(&subject->record_of))
            list_append(&judge->records, &subject->record_of);
    }
    subject->held_ms = 0;
    if (subject->is_proposed) {
        subject->is_proposed = false; /* so judge_settle knows that something came of it */
        list_remove(&subject->link);
    }
    make_ready(subject);
}

void judge_pace(struct judge *judge, struct rate rate, uint64_t burst)
{
    if (rate.count == 0) /* what is open must be able to close */
        rate = (struct rate){1, 1000};
    if (rate.per_ms != judge->rate.per_ms)
        judge->part = 0;
    judge->rate = rate;
    judge->options.burst = burst;
    if (judge->tokens > burst)
        judge->tokens = burst;
}

static bool has_bad_vote(const struct subject *subject)
{
    for (size_t i = 0; i < subject->word_count; i++)
        if (subject->words[i].vote.vote == VOTE_BAD)
            return true;
    return false;
}

void judge_revise(struct judge *judge)
{
    struct table_slot *slot;
    size_t position = 0;

    /* If its Service was deleted, judge_look() drops these votes. */
    while ((slot = table_next(&judge->subjects, &position)) != NULL)
        if (has_bad_vote(slot->value))
            make_ready(slot->value);
    list_each (&judge->records, link) {
        struct subject *subject = container_of(link, struct subject, record_of);

        subject->is_revised = true;
        make_ready(subject);
    }
}

static struct word *word_of(struct subject *subject, uint64_t node)
{
    for (size_t i = 0; i < subject->word_count; i++)
        if (subject->words[i].vote.node == node)
            return &subject->words[i];
    struct word *words =
        realloc(subject->words, (subject->word_count + 1) * sizeof subject->words[0]);
    if (words == NULL)
        return NULL;
    subject->words = words;
    words[subject->word_count] = (struct word){.vote = {.node = node}};
    return &words[subject->word_count++];
}

static void hear_claim(struct subject *subject, const struct message_item *item,
                       uint64_t now_ms)
{
    size_t place = 0;

    /* Out goes what this node claimed before, or else the oldest. */
    while (place < JUDGE_CLAIMS - 1 && subject->claims[place].node != item->vote.node)
        place++;
    if (subject->claims[place].node != item->vote.node)
        place = 0;
    memmove(&subject->claims[place], &subject->claims[place + 1],
            (JUDGE_CLAIMS - 1 - place) * sizeof subject->claims[0]);
    subject->claims[JUDGE_CLAIMS - 1] =
        (struct claim){item->vote.node, item->number, item->timeout_ms, now_ms};
}

void judge_hear(struct judge *judge, const struct message_item *item, uint64_t now_ms)
{
    struct breaker_rules rules;
    struct subject *subject = table_get(&judge->subjects, item->key);

    judge->counters.heard++;
    if (subject == NULL && judge->options.rules(judge->options.owner, item->key, &rules))
        subject = subject_find(judge, item->key);
    if (subject == NULL || judge_juror(judge, item->vote.node, subject) == NULL) {
        judge->counters.dropped++;
        return;
    }
    struct word *word = word_of(subject, item->vote.node);
    if (word == NULL) {
        judge->counters.dropped++;
        return;
    }
    switch (item->type) {
    case MESSAGE_VOTE:
        word->vote = item->vote;
        if (word->vote.at_ms > now_ms) /* else it would never grow old */
            word->vote.at_ms = now_ms;
        break;
    case MESSAGE_CLAIM:
        hear_claim(subject, item, now_ms);
        break;
    case MESSAGE_PROBED:
        if (item->epoch >= subject->result.epoch)
            subject->result = *item; /* its key is not looked at again */
        break;
    case MESSAGE_STEP:
        word->step_epoch = item->epoch;
        word->step = item->step;
        word->requests = item->vote.requests;
        word->failures = item->vote.failures;
        break;
    case MESSAGE_ASK:
        break; /* for nodes */
    }
    make_ready(subject);
}

/* --- the owner's turn --- */

static void refill(struct judge *judge, uint64_t now_ms)
{
    const uint64_t passed_ms = now_ms > judge->filled_ms ? now_ms - judge->filled_ms : 0;
    const unsigned __int128 parts =
        (unsigned __int128)passed_ms * judge->rate.count + judge->part;
    const unsigned __int128 tokens = judge->tokens + parts / judge->rate.per_ms;

    judge->tokens = tokens < judge->options.burst ? (uint64_t)tokens : judge->options.burst;
    judge->part = (uint64_t)(parts % judge->rate.per_ms);
    judge->filled_ms = now_ms;
}

/* Until the next token is whole; a second at most, since the rate may be changed. */
static uint64_t token_wait_ms(const struct judge *judge)
{
    const uint64_t wait_ms = (judge->rate.per_ms - judge->part - 1) / judge->rate.count + 1;

    return wait_ms < 1000 ? wait_ms : 1000;
}

static void turn_to(struct judge *judge, struct subject *subject, uint64_t now_ms,
                    struct judge_work *work)
{
    uint64_t wake_ms = subject->held_ms;
    enum look_end end = LOOK_WAITS;

    list_remove(&subject->link);
    if (now_ms >= subject->held_ms)
        end = judge_look(judge, subject, now_ms, work, &wake_ms);
    if (end == LOOK_IS_DUE) {
        judge->is_tick_due = true;
        wake_ms = subject->held_ms = now_ms + JUDGE_AGAIN_MS;
    }
    wheel_stop(&judge->wheel, &subject->timer);
    if (end == LOOK_PROPOSED) {
        subject->is_proposed = true;
        list_append(&judge->proposed, &subject->link);
    } else if (end == LOOK_FORGET) {
        table_remove(&judge->subjects, subject->key);
        subject_free(subject);
    } else if (wake_ms != UINT64_MAX) {
        wheel_start(&judge->wheel, &subject->timer, wake_ms);
    }
}

void judge_take(struct judge *judge, uint64_t now_ms, struct judge_work *ret_work)
{
    ret_work->act_count = ret_work->ask_count = 0;
    ret_work->is_tick = false;
    wheel_run(&judge->wheel, now_ms);
    refill(judge, now_ms);
    if (judge->is_busy)
        return;
    while (!judge->is_tick_due && ret_work->act_count < JUDGE_ACTS &&
           ret_work->ask_count + JUDGE_ASK_IDLE <= JUDGE_ACTS &&
           !list_is_empty(&judge->ready)) {
        if (ret_work->act_count == judge->tokens) {
            judge->counters.delayed++;
            break;
        }
        turn_to(judge, container_of(judge->ready.next, struct subject, link), now_ms,
                ret_work);
    }
    /* A tick found on the way waits for the acts that were found before it. */
    ret_work->is_tick = judge->is_tick_due && ret_work->act_count == 0;
    if (ret_work->is_tick)
        judge->is_tick_due = false;
    judge->is_busy = ret_work->is_tick || ret_work->act_count > 0;
    judge->tokens -= ret_work->act_count;
    judge->counters.proposed += ret_work->act_count;
    judge->counters.asked += ret_work->ask_count;
}

void judge_settle(struct judge *judge, uint64_t now_ms)
{
    struct list_link *link;

    judge->is_busy = false;
    while ((link = list_take_first(&judge->proposed)) != NULL) {
        struct subject *subject = container_of(link, struct subject, link);

        /* Its record is as it was. */
        judge->counters.vain++;
        subject->is_proposed = false;
        subject->held_ms = now_ms + JUDGE_AGAIN_MS;
        make_ready(subject);
    }
}

uint64_t judge_next_ms(const struct judge *judge, uint64_t now_ms)
{
    if (judge->is_busy)
        return UINT64_MAX;
    if (judge->is_tick_due)
        return now_ms;
    if (!list_is_empty(&judge->ready))
        return judge->tokens > 0 ? now_ms : now_ms + token_wait_ms(judge);
    return wheel_next_ms(&judge->wheel);
}

struct judge_counters judge_counters(const struct judge *judge)
{
    return judge->counters;
}

bool judge_votes(const struct judge *judge, struct slice key,
                 struct node_vote votes[VOTES_MAX], size_t *ret_count)
{
    const struct subject *subject = table_get(&judge->subjects, key);

    if (subject == NULL)
        return false;
    *ret_count = judge_gather(judge, subject, votes);
    return true;
}
