/* Strict limits when the owner does not know the earlier usage: after a restart with a log
 * that is behind, after the upgrade to stored format 7, and after a change of the limit. */
#include "node/policy/limits/token_stock.h"

#include "resilience/quota/token_owner.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define KEY     7u
#define BURST   10u
#define HOUR_NS (3600 * NS_IN_SECOND)

static struct usage_table table;
static struct token_stock stock;
static struct token_owner *owner;
static struct token_tenure tenure;
static struct usage_item queued;
static struct bucket stored;
static uint64_t now_ns;

static bool find(void *unused, uint64_t key, struct bucket *ret_bucket)
{
    (void)unused;
    (void)key;
    *ret_bucket = stored;
    return true;
}

static bool reserve(void *unused, const struct usage_item *item)
{
    (void)unused;
    queued = *item;
    return true;
}

static struct bucket_change change(void *unused, uint64_t touched_ns)
{
    (void)unused;
    return usage_table_change(&table, touched_ns, now_ns);
}

static int set_up(void **state)
{
    (void)state;
    now_ns = USAGE_CLOCK_BASE_NS;
    stored = (struct bucket){0};
    queued = (struct usage_item){0};
    tenure = (struct token_tenure){.id = 1, .lease_ns = 2 * NS_IN_SECOND, .nodes = 3};
    owner =
        token_owner_new(&(struct token_owner_hooks){find, reserve, change, NULL}, 1, 100);
    return owner != NULL && usage_table_init(&table, 1) && token_stock_init(&stock, 1, -1)
               ? 0
               : -1;
}

static int tear_down(void **state)
{
    (void)state;
    token_owner_free(owner);
    token_stock_deinit(&stock);
    usage_table_deinit(&table);
    return 0;
}

static void ask_owner(void)
{
    const struct token_context context = {
        .usage = &table, .grant_ns = NS_IN_SECOND, .time = {.now_ns = now_ns}};
    struct token_ask ask;
    uint32_t slot;

    while (token_stock_next(&stock, &context, &ask, &slot)) {
        const struct token_grant grant = token_owner_ask(owner, &ask, &tenure, now_ns);
        token_stock_granted(&stock, slot, &grant, now_ns);
        token_owner_committed(owner, &queued);
    }
    token_stock_wake(&stock);
}

/* What a greedy client gets in one second, of BURST requests per `window_ns`. */
static unsigned admitted(uint64_t key, uint64_t window_ns, uint64_t revision)
{
    const struct rate_rule rate = {window_ns / BURST, BURST};
    const struct token_rule rule = {.whole = rate,
                                    .own = {.rate = rate, .scope = USAGE_CLUSTER},
                                    .cost = 1,
                                    .revision = revision};
    unsigned count = 0;
    bool should_wait;

    for (unsigned i = 0; i < 100; i++) {
        now_ns += 10 * NS_IN_MS;
        count +=
            token_stock_ask(&stock, &rule, key, now_ns, now_ns, &should_wait).is_admitted &&
            token_stock_take(&stock, key, 1, now_ns);
        ask_owner();
    }
    return count;
}

static void an_owner_that_is_behind_waits_for_the_reservations(void **state)
{
    (void)state;
    tenure.is_behind = true;
    assert_int_equal(admitted(KEY, HOUR_NS, 1), 0);
    stored = (struct bucket){.due_ns = now_ns + HOUR_NS * 65 / 100,
                             .interval_ns = HOUR_NS / BURST,
                             .burst = BURST};
    tenure.is_behind = false;
    assert_int_equal(admitted(KEY, HOUR_NS, 1), 3);
}

static void a_limit_without_reservations_does_not_wait_for_the_log(void **state)
{
    (void)state;
    tenure.is_behind = true;
    assert_true(admitted(KEY, NS_IN_SECOND, 1) >= BURST);
}

static void the_upgrade_gives_no_second_burst(void **state)
{
    (void)state;
    token_stock_end_parts(&stock, 50, now_ns);
    assert_int_equal(admitted(KEY, HOUR_NS, 49), 0);
    assert_int_equal(admitted(KEY + 1, HOUR_NS, 51), BURST); /* a limit that is newer */
    now_ns += HOUR_NS / 2;
    assert_int_equal(admitted(KEY, HOUR_NS, 49), BURST / 2);
}

static struct token_rule rule_of(uint64_t burst, uint64_t window_ns)
{
    const struct rate_rule rate = {window_ns / burst, burst};

    return (struct token_rule){.whole = rate,
                               .own = {.rate = rate, .scope = USAGE_CLUSTER},
                               .cost = 1,
                               .usage_key = KEY};
}

/* Applies `rule`. Returns what a greedy client then gets in half a second. */
static unsigned admitted_after_apply(struct token_rule rule, uint64_t owner_key)
{
    unsigned count = 0;
    bool should_wait;

    usage_table_configured(&table, ++now_ns);
    for (unsigned i = 0; i < 50; i++) {
        now_ns += 10 * NS_IN_MS;
        if (token_stock_ask(&stock, &rule, owner_key, now_ns, now_ns, &should_wait)
                .is_admitted &&
            token_stock_take(&stock, owner_key, 1, now_ns))
            count += usage_table_take(&table, &rule.own, KEY, 1, true,
                                      (struct usage_time){.now_ns = now_ns});
        ask_owner();
    }
    return count;
}

static void a_limit_that_is_lowered_and_raised_again_keeps_its_usage(void **state)
{
    (void)state;
    assert_int_equal(admitted_after_apply(rule_of(BURST, HOUR_NS), KEY), BURST);
    assert_int_equal(admitted_after_apply(rule_of(2, HOUR_NS), KEY), 0);
    assert_int_equal(admitted_after_apply(rule_of(BURST, HOUR_NS), KEY), 0);
}

static void the_owner_of_another_scope_takes_over_the_usage(void **state)
{
    (void)state;
    assert_int_equal(admitted_after_apply(rule_of(BURST, HOUR_NS), KEY), BURST);
    assert_int_equal(admitted_after_apply(rule_of(BURST, HOUR_NS), KEY + 1), 0);
}

static void a_short_window_replaces_the_reservation_of_a_long_one(void **state)
{
    (void)state;
    assert_int_equal(admitted_after_apply(rule_of(BURST, HOUR_NS), KEY), BURST);
    admitted_after_apply(rule_of(BURST, NS_IN_SECOND), KEY);
    assert_int_equal(queued.interval_ns, NS_IN_SECOND / BURST);
}

static void only_the_owner_finds_a_client_over_its_limit(void **state)
{
    const struct token_rule rule = rule_of(BURST, HOUR_NS);
    const struct token_context context = {.usage = &table, .time = {.now_ns = now_ns}};
    struct token_ask ask;
    uint32_t slot;
    bool should_wait;

    (void)state;
    assert_true(
        token_stock_ask(&stock, &rule, KEY, now_ns, now_ns, &should_wait).is_undecided);
    assert_true(token_stock_next(&stock, &context, &ask, &slot));
    token_stock_abandon(&stock, now_ns);
    assert_true(
        token_stock_ask(&stock, &rule, KEY, now_ns, now_ns, &should_wait).is_undecided);
    assert_false(should_wait);
    assert_int_equal(admitted_after_apply(rule, KEY), BURST);
    const struct rate_decision answer =
        token_stock_ask(&stock, &rule, KEY, now_ns, now_ns, &should_wait);
    assert_false(answer.is_admitted || answer.is_undecided);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_owner_that_is_behind_waits_for_the_reservations),
        TEST(a_limit_without_reservations_does_not_wait_for_the_log),
        TEST(the_upgrade_gives_no_second_burst),
        TEST(a_limit_that_is_lowered_and_raised_again_keeps_its_usage),
        TEST(the_owner_of_another_scope_takes_over_the_usage),
        TEST(a_short_window_replaces_the_reservation_of_a_long_one),
        TEST(only_the_owner_finds_a_client_over_its_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
