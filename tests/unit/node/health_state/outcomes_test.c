/* Outcomes that workers record reach the health thread once, complete, and for the right
 * slot. */
#include "node/health_state/health_state.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct heard {
    char story[512]; /* "a/x:1 3 good, 1 bad of 9; " */
    uint64_t good, bad, unnamed;
};

static void hear(void *owner, const struct health_outcomes *news)
{
    struct heard *heard = owner;
    size_t size = strlen(heard->story);

    heard->good += news->good;
    heard->bad += news->bad;
    heard->unnamed += news->client == 0 ? news->bad : 0;
    snprintf(heard->story + size, sizeof heard->story - size,
             "%.*s %u good, %u bad of %u; ", SLICE_ARG(news->key), news->good, news->bad,
             (unsigned)news->client);
}

static struct heard look(struct health_state *health_state)
{
    struct heard heard = {.good = 0};
    health_state_collect(health_state, hear, &heard);
    return heard;
}

static void health_hears_the_order_of_a_worker(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();
    struct health_state_shard *shard = health_state_shard(health_state, 0);
    struct health_slot *slot = health_slot_ref(health_state, SLICE("a/x:1"));

    assert_ptr_equal(health_state_shard(health_state, 0), shard);
    health_state_record(shard, slot, HEALTH_STATE_GOOD, 5, 100);
    health_state_record(shard, slot, HEALTH_STATE_GOOD, 5, 100);
    health_state_record(shard, slot, HEALTH_STATE_BAD, 9, 101);
    health_state_record(shard, slot, HEALTH_STATE_BAD, 8, 101);
    health_state_record(shard, slot, HEALTH_STATE_VOID, 8, 101);
    health_state_record(shard, slot, HEALTH_STATE_GOOD, 5, 102);
    health_state_record(NULL, slot, HEALTH_STATE_GOOD, 5, 102);
    assert_string_equal(look(health_state).story, "a/x:1 2 good, 1 bad of 9; "
                                                  "a/x:1 0 good, 1 bad of 8; "
                                                  "a/x:1 1 good, 0 bad of 0; ");
    assert_string_equal(look(health_state).story, "");
    health_slot_unref(health_state, slot);
    health_state_free(health_state);
}

static void what_was_booked_is_not_the_next_keys(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();
    struct health_state_shard *shard = health_state_shard(health_state, 0);
    struct health_slot *slot = health_slot_ref(health_state, SLICE("a"));

    health_state_record(shard, slot, HEALTH_STATE_GOOD, 5, 100);
    health_state_record(shard, slot, HEALTH_STATE_BAD, 5, 100);
    health_slot_unref(health_state, slot);
    assert_ptr_equal(health_slot_ref(health_state, SLICE("b")), slot);
    assert_string_equal(look(health_state).story, "");
    health_state_record(shard, slot, HEALTH_STATE_GOOD, 5, 100);
    assert_string_equal(look(health_state).story, "b 1 good, 0 bad of 0; ");
    health_slot_unref(health_state, slot);
    health_state_free(health_state);
}

static void a_storm_of_failures_loses_clients_but_no_failure(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();
    struct health_state_shard *shard = health_state_shard(health_state, 0);
    struct health_slot *slot = health_slot_ref(health_state, SLICE("a"));

    for (int i = 0; i < 10000; i++)
        health_state_record(shard, slot, HEALTH_STATE_BAD, 5, 100);
    struct heard heard = look(health_state);
    assert_int_equal(heard.bad, 10000);
    assert_in_range(heard.unnamed, 1, 9000);
    assert_int_equal(health_state_lost(health_state), heard.unnamed);
    health_state_record(shard, slot, HEALTH_STATE_BAD, 5, 100);
    assert_string_equal(look(health_state).story, "a 0 good, 1 bad of 5; ");
    health_slot_unref(health_state, slot);
    health_state_free(health_state);
}

enum { WORKERS = 3, CALLS = 30000, SLOTS = 300 };

struct clerk {
    struct health_state_shard *shard;
    struct health_slot **slots;
    _Atomic unsigned *done;
};

static void *record_all(void *context)
{
    const struct clerk *clerk = context;
    for (unsigned i = 0; i < CALLS; i++)
        health_state_record(clerk->shard, clerk->slots[i % SLOTS],
                            i % 10 == 0 ? HEALTH_STATE_BAD : HEALTH_STATE_GOOD, 1 + i % 7,
                            i);
    (*clerk->done)++;
    return NULL;
}

static void nothing_is_heard_twice_or_missed_while_workers_book(void **state)
{
    (void)state;
    struct health_state *health_state = health_state_new();
    struct health_slot *slots[SLOTS];
    _Atomic unsigned done = 0;
    struct clerk clerks[WORKERS];
    pthread_t threads[WORKERS];
    uint64_t good = 0, bad = 0;
    char key[16];

    for (unsigned i = 0; i < SLOTS; i++) {
        snprintf(key, sizeof key, "s%u", i);
        slots[i] = health_slot_ref(health_state, slice_from_string(key));
    }
    for (unsigned i = 0; i < WORKERS; i++) {
        clerks[i] = (struct clerk){health_state_shard(health_state, i), slots, &done};
        pthread_create(&threads[i], NULL, record_all, &clerks[i]);
    }
    for (bool is_last = false; !is_last;) {
        is_last = done == WORKERS;
        struct heard heard = look(health_state);
        good += heard.good;
        bad += heard.bad;
    }
    for (unsigned i = 0; i < WORKERS; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(bad, WORKERS * CALLS / 10);
    assert_int_equal(good, WORKERS * CALLS - WORKERS * CALLS / 10);
    for (unsigned i = 0; i < SLOTS; i++)
        health_slot_unref(health_state, slots[i]);
    health_state_free(health_state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(health_hears_the_order_of_a_worker),
        cmocka_unit_test(what_was_booked_is_not_the_next_keys),
        cmocka_unit_test(a_storm_of_failures_loses_clients_but_no_failure),
        cmocka_unit_test(nothing_is_heard_twice_or_missed_while_workers_book),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
