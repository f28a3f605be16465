/* Ownership of limits, and when floors change. */
#include "resilience/quota/quota_owner.h"

#include "resilience/quota/quota_message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct quota_node nodes[] = {
    {1, 7, QUOTA_BY_DEMAND}, {2, 7, QUOTA_BY_DEMAND}, {3, 9, QUOTA_BY_DEMAND}};
static struct quota_lead lead;
static struct quota_record record, next;

static void hear_all(unsigned count, uint64_t now_ms)
{
    for (unsigned i = 0; i < count; i++)
        quota_lead_heard(&lead, nodes[i].id, record.version, now_ms);
}

static int found(void **state)
{
    (void)state;
    record = (struct quota_record){0};
    quota_lead_begin(&lead, 0);
    hear_all(2, 10);
    assert_true(quota_lead_next(&lead, &record, nodes, 2, QUOTA_LEASES, 10, &next));
    quota_lead_settled(&lead);
    record = next;
    return 0;
}

/* One of the others may be partitioned, and keep using its half. */
static void a_node_that_joins_before_the_first_record_takes_no_share(void **state)
{
    struct quota_node all[] = {nodes[0], nodes[1], nodes[2]};

    (void)state;
    all[2].is_late = true;
    record = (struct quota_record){0};
    quota_lead_begin(&lead, 0);
    hear_all(3, 10);
    assert_int_equal(quota_first_part(all, 3, 3, false), 0);
    assert_int_equal(quota_first_part(&all[2], 1, 3, false), QUOTA_WHOLE);
    assert_true(quota_lead_next(&lead, &record, all, 3, QUOTA_LEASES, 10, &next));
    assert_int_equal(next.members[0].shared.kept, QUOTA_WHOLE / 2);
    assert_int_equal(next.members[2].shared.used, 0);
}

static void a_node_has_no_floor_before_all_go_by_the_record(void **state)
{
    (void)state;
    /* Before there was a record each had half of all. */
    assert_int_equal(record.members[0].shared.used, QUOTA_FLOORS / 2);
    assert_int_equal(record.members[0].shared.kept, QUOTA_WHOLE / 2);
    /* A third one comes. */
    hear_all(3, 100);
    assert_true(quota_lead_next(&lead, &record, nodes, 3, QUOTA_LEASES, 100, &next));
    assert_int_equal(next.members[0].shared.used, QUOTA_FLOORS / 3);
    assert_int_equal(next.members[0].shared.kept, QUOTA_WHOLE / 2);
    assert_int_equal(next.members[2].shared.used, 0);
    record = next;
    hear_all(3, 200);
    assert_false(quota_lead_next(&lead, &record, nodes, 3, QUOTA_LEASES, 2200, &next));
    hear_all(3, 2350);
    assert_true(quota_lead_next(&lead, &record, nodes, 3, QUOTA_LEASES, 2400, &next));
    assert_int_equal(next.members[0].shared.kept, QUOTA_FLOORS / 3);
    assert_int_equal(next.members[2].shared.used, QUOTA_FLOORS / 3);
}

static void a_range_moves_once_its_owner_has_surely_noticed(void **state)
{
    uint64_t owner = record.ranges[0].owner, other = 3 - owner;

    (void)state;
    quota_lead_heard(&lead, owner, 1, 1000);
    assert_true(quota_lead_answer(&lead, &record, owner, 1010) & 1);
    for (uint64_t now_ms = 1500; now_ms < 1010 + 5250; now_ms += 500) {
        quota_lead_heard(&lead, other, 0, now_ms);
        quota_lead_next(&lead, &record, nodes, 2, QUOTA_LEASES, now_ms, &next);
        assert_int_equal(next.ranges[0].owner, owner);
    }
    assert_true(
        quota_lead_next(&lead, &record, nodes, 2, QUOTA_LEASES, 1010 + 5250, &next));
    assert_int_equal(next.ranges[0].owner, other);
    /* Until that is applied, no node is told that it owns the range. */
    quota_lead_heard(&lead, owner, 1, 6300);
    assert_false(quota_lead_answer(&lead, &record, owner, 6300) & 1);
}

static void a_record_comes_back_as_it_was(void **state)
{
    struct quota_record again;
    struct buffer out;

    (void)state;
    buffer_init(&out, 0);
    quota_record_pack(&out, &record);
    assert_true(quota_record_unpack(buffer_slice(&out), &again));
    assert_memory_equal(&again, &record, sizeof record);
    for (size_t size = 0; size < out.size; size++)
        assert_false(quota_record_unpack(slice_of(out.data, size), &again));
    buffer_deinit(&out);
}

static void a_new_owner_grants_nothing_at_first_and_then_by_demand(void **state)
{
    struct quota_owner *owner = quota_owner_new(1, 100);
    struct quota_ask ask = {.key = 16, .burst = 10, .span_us = 1000000, .demand = 200000};
    struct quota_grant grant;
    uint64_t node = record.ranges[0].owner;

    (void)state;
    for (uint32_t i = 0; i < record.member_count; i++)
        record.members[i].shared.kept = record.members[i].shared.used;
    ask.node = node;
    quota_owner_record(owner, &record, node);
    assert_false(quota_owner_ask(owner, &ask, 5000, &grant));
    quota_owner_confirmed(owner, record.version, 1, 5000, 5010);
    assert_false(quota_owner_ask(owner, &ask, 5010 + 2100 - 1, &grant));
    assert_true(quota_owner_ask(owner, &ask, 8500, &grant));
    assert_int_equal(grant.parts, 400000);
    /* The pool was full; beside it there are the two floors, one of them the node's own. */
    assert_int_equal(grant.tokens, 275000ull * 1000000);
    assert_false(quota_owner_ask(owner, &ask, 10000, &grant)); /* the lease is over */
    quota_owner_free(owner);
}

static void a_new_owner_notes_the_checkpoints_before_it_opens(void **state)
{
    struct quota_owner *owner = quota_owner_new(1, 100);

    (void)state;
    quota_owner_record(owner, &record, record.ranges[0].owner);
    quota_owner_confirmed(owner, record.version, 1, 5000, 5000);
    quota_owner_checkpoint(owner, 40, 5000);
    quota_owner_checkpoint(owner, 30, 6000); /* a late answer */
    quota_owner_checkpoint(owner, 90, 8000); /* may be its own reservation */
    assert_int_equal(quota_owner_tenure(owner, 0, 16, 8000).checkpoint, 40);
    quota_owner_free(owner);
}

static void a_confirmation_without_a_checkpoint_has_the_released_bytes(void **state)
{
    uint64_t version, ranges, checkpoint;
    struct buffer out;

    (void)state;
    for (uint64_t sent = 0; sent < 2; sent++) {
        buffer_init(&out, 0);
        quota_confirmed_pack(&out, 5, 6, sent);
        assert_true(slice_equal(buffer_slice(&out), sent == 0 ? SLICE("\x92\x05\x06")
                                                              : SLICE("\x93\x05\x06\x01")));
        assert_true(
            quota_confirmed_unpack(buffer_slice(&out), &version, &ranges, &checkpoint));
        assert_int_equal(checkpoint, sent);
        buffer_deinit(&out);
    }
}

/* Twenty seconds in which all are heard. */
static void agree(const struct quota_node *members, unsigned count,
                  struct quota_leases leases, uint64_t from_ms)
{
    for (uint64_t now_ms = from_ms; now_ms < from_ms + 20000; now_ms += 100) {
        hear_all(count, now_ms);
        if (quota_lead_next(&lead, &record, members, count, leases, now_ms, &next))
            record = next;
    }
}

static void leases_change_once_all_allow_for_both(void **state)
{
    const struct quota_leases leases = {.ownership_ms = 1000, .grant_ms = 4000};

    (void)state;
    assert_true(quota_lead_next(&lead, &record, nodes, 2, leases, 100, &next));
    record = next;
    for (uint64_t now_ms = 200; now_ms < 60000; now_ms += 100) {
        hear_all(1, now_ms); /* the other is cut off */
        if (quota_lead_next(&lead, &record, nodes, 2, leases, now_ms, &next))
            record = next;
    }
    struct quota_times times = quota_times_of(&record);
    assert_true(times.lease_ms == 1000 && times.move_ms == 5250);
    assert_true(times.grant_ms == 2000 && times.reserve_ms == 4200);
    agree(nodes, 2, leases, 60000);
    times = quota_times_of(&record);
    assert_true(times.lease_ms == 1000 && times.move_ms == 1050);
    assert_true(times.grant_ms == 4000 && times.reserve_ms == 4200);
}

static void a_region_has_its_fixed_share_and_no_more(void **state)
{
    const struct quota_node members[] = {nodes[0], nodes[1], {3, 9, 200000}};
    struct quota_owner *owner = quota_owner_new(1, 100);
    struct quota_ask ask = {.node = 3,
                            .key = 16,
                            .burst = 100,
                            .span_us = 1000000,
                            .demand = QUOTA_WHOLE,
                            .is_strict = true};
    struct quota_grant grant;

    (void)state;
    agree(members, 3, QUOTA_LEASES, 100);
    assert_int_equal(record.members[0].shared.used, 100000);
    assert_int_equal(record.members[2].shared.used, 50000);
    quota_owner_record(owner, &record, record.ranges[0].owner);
    quota_owner_confirmed(owner, record.version, 1, 5000, 5000);
    assert_true(quota_owner_ask(owner, &ask, 9000, &grant));
    assert_int_equal(grant.parts, 200000);
    assert_int_equal(grant.tokens, 200000ull * 1000000);
    /* It spends them, gives the grant back and comes again: not for the others' burst. */
    struct quota_ask over = ask;
    over.is_over = true;
    over.nonce = grant.nonce;
    over.acked_ms = grant.at_ms;
    assert_true(quota_owner_ask(owner, &over, 9001, &grant));
    assert_true(quota_owner_ask(owner, &ask, 9001, &grant));
    assert_int_equal(grant.tokens, 0);
    ask.node = 1;
    assert_true(quota_owner_ask(owner, &ask, 9001, &grant));
    assert_int_equal(grant.parts, 800000);
    assert_int_equal(grant.tokens, 800000ull * 1000000);
    /* One call cannot be divided. */
    ask.key = 32;
    ask.burst = 1;
    assert_true(quota_owner_ask(owner, &ask, 9001, &grant));
    assert_int_equal(grant.parts, QUOTA_WHOLE);
    quota_owner_free(owner);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_joins_before_the_first_record_takes_no_share),
        cmocka_unit_test_setup(a_node_has_no_floor_before_all_go_by_the_record, found),
        cmocka_unit_test_setup(a_range_moves_once_its_owner_has_surely_noticed, found),
        cmocka_unit_test_setup(a_record_comes_back_as_it_was, found),
        cmocka_unit_test_setup(a_new_owner_grants_nothing_at_first_and_then_by_demand,
                               found),
        cmocka_unit_test_setup(a_new_owner_notes_the_checkpoints_before_it_opens, found),
        cmocka_unit_test(a_confirmation_without_a_checkpoint_has_the_released_bytes),
        cmocka_unit_test_setup(leases_change_once_all_allow_for_both, found),
        cmocka_unit_test_setup(a_region_has_its_fixed_share_and_no_more, found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
