/* A key is evaluated when it has new input or its timer expires, and yields at most one
 * action (arbiter_eval.c). Nothing is evaluated while a proposal is in flight, so batches
 * grow with the load. */
#include "resilience/breaker/arbiter_internal.h"

#include <stdlib.h>

static void make_ready(struct subject *subject)
{
    if (subject->is_proposed)
        return; /* arbiter_settle handles it */
    list_remove(&subject->link);
    list_append(&subject->arbiter->ready, &subject->link);
}

static void subject_free(struct subject *subject)
{
    list_remove(&subject->link);
    list_remove(&subject->record_of);
    wheel_stop(&subject->arbiter->wheel, &subject->timer);
    free(subject->record);
    free(subject->words);
    free(subject->lease_input);
    free(subject);
}

static void on_time(struct wheel_timer *timer, uint64_t now_ms)
{
    (void)now_ms;
    make_ready(container_of(timer, struct subject, timer));
}

static struct subject *subject_find(struct arbiter *arbiter, struct slice key)
{
    struct subject *subject = table_get(&arbiter->subjects, key);

    if (subject != NULL)
        return subject;
    subject = calloc(1, sizeof *subject + key.size);
    if (subject == NULL)
        return NULL;
    memcpy(subject->text, key.data, key.size);
    subject->key = slice_of(subject->text, key.size);
    subject->arbiter = arbiter;
    subject->timer.fire = on_time;
    if (!verdict_key_parse(subject->key, &subject->parts) ||
        !table_put(&arbiter->subjects, subject->key, subject)) {
        free(subject);
        return NULL;
    }
    return subject;
}

static void forget_all(struct arbiter *arbiter)
{
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&arbiter->subjects, &position)) != NULL)
        subject_free(slot->value);
    table_deinit(&arbiter->subjects);
    table_init(&arbiter->subjects);
}

struct arbiter *arbiter_new(const struct arbiter_options *options)
{
    struct arbiter *arbiter = calloc(1, sizeof *arbiter);

    if (arbiter == NULL)
        return NULL;
    arbiter->options = *options;
    arbiter_set_rate(arbiter, (struct rate){options->rate_per_s, 1000}, options->burst);
    table_init(&arbiter->subjects);
    list_init(&arbiter->ready);
    list_init(&arbiter->proposed);
    list_init(&arbiter->records);
    wheel_init(&arbiter->wheel, 0);
    return arbiter;
}

void arbiter_free(struct arbiter *arbiter)
{
    if (arbiter == NULL)
        return;
    forget_all(arbiter);
    table_deinit(&arbiter->subjects);
    free(arbiter);
}

void arbiter_lead(struct arbiter *arbiter, uint64_t now_ms)
{
    forget_all(arbiter);
    wheel_init(&arbiter->wheel, now_ms);
    arbiter->hearing_ms = now_ms + ARBITER_HEARING_MS;
    arbiter->is_busy = arbiter->is_tick_due = false;
    arbiter->tokens = arbiter->options.burst;
    arbiter->filled_ms = now_ms;
}

/* --- input --- */

const struct voter *arbiter_voter(const struct arbiter *arbiter, uint64_t node,
                                  const struct subject *subject)
{
    for (size_t i = 0; i < arbiter->voter_count; i++)
        if (arbiter->voters[i].id == node)
            return slice_equal(slice_from_string(arbiter->voters[i].region),
                               subject->parts.region)
                       ? &arbiter->voters[i]
                       : NULL;
    return NULL;
}

static int compare_voters(const void *a, const void *b)
{
    const struct voter *left = a, *right = b;

    return left->id < right->id ? -1 : left->id > right->id;
}

static bool are_same(const struct arbiter *arbiter, const struct voter *voters,
                     size_t count)
{
    if (count != arbiter->voter_count)
        return false;
    for (size_t i = 0; i < count; i++)
        if (arbiter->voters[i].id != voters[i].id ||
            arbiter->voters[i].is_live != voters[i].is_live ||
            strcmp(arbiter->voters[i].region, voters[i].region) != 0)
            return false;
    return true;
}

void arbiter_nodes(struct arbiter *arbiter, const struct arbiter_node *nodes, size_t count)
{
    struct voter voters[VOTES_MAX] = {0};
    struct table_slot *slot;
    size_t position = 0, kept = 0;

    for (size_t i = 0; i < count && kept < VOTES_MAX; i++) {
        if (nodes[i].region.size >= ARBITER_REGION)
            continue;
        voters[kept].id = nodes[i].id;
        voters[kept].is_live = nodes[i].is_live;
        memcpy(voters[kept++].region, nodes[i].region.data, nodes[i].region.size);
    }
    qsort(voters, kept, sizeof voters[0], compare_voters);
    if (are_same(arbiter, voters, kept))
        return;
    memcpy(arbiter->voters, voters, sizeof voters);
    arbiter->voter_count = kept;
    /* A node that fell silent may have been the one that blocked a verdict. */
    while ((slot = table_next(&arbiter->subjects, &position)) != NULL)
        make_ready(slot->value);
}

static bool is_other_state(const struct breaker *before, const struct breaker *after)
{
    static const struct breaker closed = {.state = BREAKER_CLOSED};

    before = before != NULL ? before : &closed;
    after = after != NULL ? after : &closed;
    return before->state != after->state || before->index < after->index;
}

/* A closed breaker may have no record with a start time, so votes against the earlier state
 * are dropped here. Nodes that still see failures vote again. */
void arbiter_drop_evidence(struct subject *subject)
{
    for (size_t i = 0; i < subject->word_count; i++) {
        struct node_vote *vote = &subject->words[i].vote;
        if (vote->vote == VOTE_BAD)
            vote->vote = VOTE_IDLE;
        vote->decays = 0; /* they were counted since it last closed */
    }
    subject->dissenter = 0;
}

void arbiter_record(struct arbiter *arbiter, struct slice key,
                    const struct breaker *breaker)
{
    struct subject *subject =
        breaker != NULL ? subject_find(arbiter, key) : table_get(&arbiter->subjects, key);

    if (subject == NULL)
        return;
    if (is_other_state(subject->record, breaker))
        arbiter_drop_evidence(subject);
    if (breaker == NULL) {
        free(subject->record);
        subject->record = NULL;
        list_remove(&subject->record_of);
    } else {
        struct breaker *clone = breaker_clone(breaker);

        if (clone == NULL) {
            arbiter->counters.dropped++;
            return;
        }
        free(subject->record);
        subject->record = clone;
        if (!list_is_linked(&subject->record_of))
            list_append(&arbiter->records, &subject->record_of);
    }
    subject->held_ms = 0;
    if (subject->is_proposed) {
        subject->is_proposed = false; /* so arbiter_settle sees that it had an effect */
        list_remove(&subject->link);
    }
    make_ready(subject);
}

void arbiter_set_rate(struct arbiter *arbiter, struct rate rate, uint64_t burst)
{
    if (rate.count == 0) /* an open breaker must be able to close */
        rate = (struct rate){1, 1000};
    if (rate.per_ms != arbiter->rate.per_ms)
        arbiter->part = 0;
    arbiter->rate = rate;
    arbiter->options.burst = burst;
    if (arbiter->tokens > burst)
        arbiter->tokens = burst;
}

static bool has_bad_vote(const struct subject *subject)
{
    for (size_t i = 0; i < subject->word_count; i++)
        if (subject->words[i].vote.vote == VOTE_BAD)
            return true;
    return false;
}

void arbiter_revise(struct arbiter *arbiter)
{
    struct table_slot *slot;
    size_t position = 0;

    /* If its Service was deleted, arbiter_look() drops these votes. */
    while ((slot = table_next(&arbiter->subjects, &position)) != NULL)
        if (has_bad_vote(slot->value))
            make_ready(slot->value);
    list_each (&arbiter->records, link) {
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

/* Allocates what the item needs. False: out of memory. */
static bool reserve_lease_input(struct subject *subject, const struct message_item *item)
{
    if (item->type != MESSAGE_CLAIM && item->type != MESSAGE_PROBED)
        return true;
    if (subject->lease_input == NULL)
        subject->lease_input = calloc(1, sizeof *subject->lease_input);
    return subject->lease_input != NULL;
}

static void hear_claim(struct claim claims[ARBITER_CLAIMS], const struct message_item *item,
                       uint64_t now_ms)
{
    size_t place = 0;

    /* Replaces this node's previous claim, or else the oldest. */
    while (place < ARBITER_CLAIMS - 1 && claims[place].node != item->vote.node)
        place++;
    if (claims[place].node != item->vote.node)
        place = 0;
    memmove(&claims[place], &claims[place + 1],
            (ARBITER_CLAIMS - 1 - place) * sizeof claims[0]);
    claims[ARBITER_CLAIMS - 1] =
        (struct claim){item->vote.node, item->number, item->timeout_ms, now_ms};
}

void arbiter_receive(struct arbiter *arbiter, const struct message_item *item,
                     uint64_t now_ms)
{
    struct breaker_rules rules;
    struct subject *subject = table_get(&arbiter->subjects, item->key);

    arbiter->counters.heard++;
    if (subject == NULL &&
        arbiter->options.rules(arbiter->options.owner, item->key, &rules))
        subject = subject_find(arbiter, item->key);
    if (subject == NULL || arbiter_voter(arbiter, item->vote.node, subject) == NULL) {
        arbiter->counters.dropped++;
        return;
    }
    struct word *word = word_of(subject, item->vote.node);
    if (word == NULL || !reserve_lease_input(subject, item)) {
        arbiter->counters.dropped++;
        return;
    }
    switch (item->type) {
    case MESSAGE_VOTE:
        word->vote = item->vote;
        if (word->vote.at_ms > now_ms) /* or the vote would never expire */
            word->vote.at_ms = now_ms;
        break;
    case MESSAGE_CLAIM:
        hear_claim(subject->lease_input->claims, item, now_ms);
        break;
    case MESSAGE_PROBED:
        if (item->epoch >= subject->lease_input->result.epoch)
            subject->lease_input->result = *item; /* its key is not looked at again */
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

static void refill(struct arbiter *arbiter, uint64_t now_ms)
{
    const uint64_t passed_ms =
        now_ms > arbiter->filled_ms ? now_ms - arbiter->filled_ms : 0;
    const unsigned __int128 parts =
        (unsigned __int128)passed_ms * arbiter->rate.count + arbiter->part;
    const unsigned __int128 tokens = arbiter->tokens + parts / arbiter->rate.per_ms;

    arbiter->tokens =
        tokens < arbiter->options.burst ? (uint64_t)tokens : arbiter->options.burst;
    arbiter->part = (uint64_t)(parts % arbiter->rate.per_ms);
    arbiter->filled_ms = now_ms;
}

/* The time until the next token, but at most a second, because the rate may change. */
static uint64_t token_wait_ms(const struct arbiter *arbiter)
{
    const uint64_t wait_ms =
        (arbiter->rate.per_ms - arbiter->part - 1) / arbiter->rate.count + 1;

    return wait_ms < 1000 ? wait_ms : 1000;
}

static void turn_to(struct arbiter *arbiter, struct subject *subject, uint64_t now_ms,
                    struct arbiter_work *work)
{
    uint64_t wake_ms = subject->held_ms;
    enum look_end end = LOOK_WAITS;

    list_remove(&subject->link);
    if (now_ms >= subject->held_ms)
        end = arbiter_look(arbiter, subject, now_ms, work, &wake_ms);
    if (end == LOOK_IS_DUE) {
        arbiter->is_tick_due = true;
        wake_ms = subject->held_ms = now_ms + ARBITER_AGAIN_MS;
    }
    wheel_stop(&arbiter->wheel, &subject->timer);
    if (end == LOOK_PROPOSED) {
        subject->is_proposed = true;
        list_append(&arbiter->proposed, &subject->link);
    } else if (end == LOOK_FORGET) {
        table_remove(&arbiter->subjects, subject->key);
        subject_free(subject);
    } else if (wake_ms != UINT64_MAX) {
        wheel_start(&arbiter->wheel, &subject->timer, wake_ms);
    }
}

void arbiter_take(struct arbiter *arbiter, uint64_t now_ms, struct arbiter_work *ret_work)
{
    ret_work->act_count = ret_work->ask_count = 0;
    ret_work->is_tick = false;
    wheel_run(&arbiter->wheel, now_ms);
    refill(arbiter, now_ms);
    if (arbiter->is_busy)
        return;
    while (!arbiter->is_tick_due && ret_work->act_count < ARBITER_ACTS &&
           ret_work->ask_count + ARBITER_ASK_IDLE <= ARBITER_ACTS &&
           !list_is_empty(&arbiter->ready)) {
        if (ret_work->act_count == arbiter->tokens) {
            arbiter->counters.delayed++;
            break;
        }
        turn_to(arbiter, container_of(arbiter->ready.next, struct subject, link), now_ms,
                ret_work);
    }
    /* A due tick waits for the actions that were found before it. */
    ret_work->is_tick = arbiter->is_tick_due && ret_work->act_count == 0;
    if (ret_work->is_tick)
        arbiter->is_tick_due = false;
    arbiter->is_busy = ret_work->is_tick || ret_work->act_count > 0;
    arbiter->tokens -= ret_work->act_count;
    arbiter->counters.proposed += ret_work->act_count;
    arbiter->counters.asked += ret_work->ask_count;
}

void arbiter_settle(struct arbiter *arbiter, uint64_t now_ms)
{
    struct list_link *link;

    arbiter->is_busy = false;
    while ((link = list_take_first(&arbiter->proposed)) != NULL) {
        struct subject *subject = container_of(link, struct subject, link);

        /* The proposal did not change its record. */
        arbiter->counters.vain++;
        subject->is_proposed = false;
        subject->held_ms = now_ms + ARBITER_AGAIN_MS;
        make_ready(subject);
    }
}

uint64_t arbiter_next_ms(const struct arbiter *arbiter, uint64_t now_ms)
{
    if (arbiter->is_busy)
        return UINT64_MAX;
    if (arbiter->is_tick_due)
        return now_ms;
    if (!list_is_empty(&arbiter->ready))
        return arbiter->tokens > 0 ? now_ms : now_ms + token_wait_ms(arbiter);
    return wheel_next_ms(&arbiter->wheel);
}

struct arbiter_counters arbiter_counters(const struct arbiter *arbiter)
{
    return arbiter->counters;
}
