/* Which gateways a DNS response names for which client. */
#include "tests/unit/node/steer/fixture.h"

static struct node_table node_table;
static struct rng rng;
static struct pick picks[STEER_CONFIG_ANSWERS];

static const char three_regions[] = CAST_CLUSTER CAST_REGION("ap", "weight: 100")
    CAST_REGION("eu", "weight: 100, failover: [us, ap], clients: [10.1.0.0/16]")
        CAST_REGION("us", "weight: 100, failover: [ap, eu], clients: [10.2.0.0/16]");

static int setup(void **state)
{
    *state = cast_steer_config(three_regions);
    rng_init(&rng, 1);
    return 0;
}

static int teardown(void **state)
{
    steer_config_free(*state);
    return 0;
}

static size_t pick_from(const struct steer_config *steer_config, const char *home,
                        unsigned answers)
{
    uint32_t region = home == NULL
                          ? GEO_MAP_NONE
                          : steer_config_region(steer_config, slice_from_string(home));
    return pick_nodes(steer_config, &node_table, region, PICK_IP4, SLICE(""), answers, &rng,
                      picks);
}

static const char *region_of(size_t pick)
{
    return node_table.nodes[picks[pick].node].region;
}

static bool names(size_t count, const char *node)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(node_table.nodes[picks[i].node].name, node) == 0)
            return true;
    return false;
}

static void the_nearest_region_comes_first_and_another_last(void **state)
{
    cast_nodes(&node_table, "eu-1 eu-2 eu-3 eu-4 us-1 us-2 ap-1");
    for (int i = 0; i < 200; i++) {
        assert_int_equal(pick_from(*state, "eu", 4), 4);
        for (size_t k = 0; k < 3; k++)
            assert_string_equal(region_of(k), "eu");
        assert_string_equal(region_of(3), "us"); /* the first of its failover list */
        assert_int_equal(picks[0].priority, 0);
        assert_int_equal(picks[3].priority, 1);
    }
}

static void a_small_region_is_filled_up_by_its_failover_list(void **state)
{
    cast_nodes(&node_table, "ap-1 eu-1 us-1 us-2");
    assert_int_equal(pick_from(*state, "us", 4), 4);
    assert_string_equal(region_of(0), "us");
    assert_string_equal(region_of(1), "us");
    assert_string_equal(region_of(2), "ap");
    assert_string_equal(region_of(3), "eu");
}

static void one_answer_is_of_the_nearest_region(void **state)
{
    cast_nodes(&node_table, "ap-1 eu-1 us-1");
    for (int i = 0; i < 100; i++) {
        assert_int_equal(pick_from(*state, "ap", 1), 1);
        assert_string_equal(region_of(0), "ap");
    }
}

static void strangers_are_sent_to_regions_by_their_weight(void **state)
{
    struct steer_config *steer_config = cast_steer_config(
        CAST_CLUSTER CAST_REGION("eu", "weight: 300") CAST_REGION("us", "weight: 100"));
    unsigned first_in_eu = 0;
    (void)state;

    cast_nodes(&node_table, "eu-1 eu-2 us-1 us-2");
    for (int i = 0; i < 4000; i++) {
        assert_int_equal(pick_from(steer_config, NULL, 2), 2);
        assert_string_not_equal(region_of(0), region_of(1));
        first_in_eu += strcmp(region_of(0), "eu") == 0;
    }
    assert_in_range(first_in_eu, 2900, 3100);
    steer_config_free(steer_config);
}

static void a_silent_or_unready_node_is_never_picked(void **state)
{
    cast_nodes(&node_table, "eu-1 eu-2 us-1 us-2");
    cast_node(&node_table, "eu-1")->is_heard = false;
    cast_node(&node_table, "us-1")->is_ready = false; /* it drains */
    for (int i = 0; i < 200; i++) {
        size_t count = pick_from(*state, i % 2 == 0 ? "eu" : NULL, 4);
        assert_int_equal(count, 2);
        assert_true(names(count, "eu-2") && names(count, "us-2"));
    }
}

static void silence_is_three_seconds_or_a_closed_link(void **state)
{
    (void)state;
    assert_true(node_table_is_heard(true, 10000, 12999));
    assert_false(node_table_is_heard(true, 10000, 13000));
    assert_false(node_table_is_heard(false, 10000, 10001));
    assert_false(node_table_is_heard(true, 0, 1)); /* never */
}

static void all_nodes_are_picked_when_none_is_ready(void **state)
{
    cast_nodes(&node_table, "eu-1 us-1 ap-1");
    for (size_t i = 0; i < node_table.count; i++)
        node_table.nodes[i].is_ready = false;
    assert_int_equal(pick_from(*state, "us", 4), 3);
    assert_string_equal(region_of(0), "us");
}

static void a_weight_of_0_is_picked_only_as_a_last_resort(void **state)
{
    struct steer_config *steer_config = cast_steer_config(
        CAST_CLUSTER CAST_REGION("eu", "weight: 100") CAST_REGION("us", "weight: 0"));
    (void)state;

    cast_nodes(&node_table, "eu-1 eu-2 us-1");
    cast_node(&node_table, "eu-2")->share = 0;
    assert_int_equal(pick_from(steer_config, "us", 4), 1);
    assert_true(names(1, "eu-1"));
    cast_node(&node_table, "eu-1")->is_heard = false;
    assert_int_equal(pick_from(steer_config, NULL, 4),
                     2); /* the last resorts, not the dead one */
    assert_false(names(2, "eu-1"));
    steer_config_free(steer_config);
}

static void open_region(const char *region, uint8_t percent)
{
    for (size_t i = 0; i < node_table.count; i++)
        if (strcmp(node_table.nodes[i].region, region) == 0)
            node_table.nodes[i].open = percent;
}

static void a_region_comes_back_by_steps(void **state)
{
    unsigned with_eu = 0;

    cast_nodes(&node_table, "eu-1 eu-2 us-1 us-2 us-3 us-4");
    open_region("eu", 0);
    for (int i = 0; i < 100; i++) {
        size_t count = pick_from(*state, "eu", 4);
        assert_int_equal(count, 4);
        assert_false(names(count, "eu-1") || names(count, "eu-2"));
    }
    open_region("eu", 25);
    for (int i = 0; i < 4000; i++) {
        size_t count = pick_from(*state, "eu", 4);
        assert_int_equal(count, 4);
        with_eu += strcmp(region_of(0), "eu") == 0;
    }
    assert_in_range(with_eu, 900, 1100);
    open_region("us", 0); /* at any step, it is better than none */
    for (int i = 0; i < 100; i++)
        assert_int_equal(pick_from(*state, NULL, 4), 2);
}

/* Resolvers shuffle what they pass on: being named last would spare a busy node nothing. */
static void a_busy_node_is_in_fewer_answers(void **state)
{
    unsigned named = 0, first = 0;

    cast_nodes(&node_table, "eu-1 eu-2 eu-3 us-1");
    cast_node(&node_table, "eu-1")->weight = 20;
    for (int i = 0; i < 4000; i++) {
        size_t count = pick_from(*state, "eu", 4);
        assert_in_range(count, 3, 4);
        named += names(count, "eu-1");
    }
    assert_in_range(named, 700, 900);
    /* One that is a little busier is only drawn later. */
    cast_node(&node_table, "eu-1")->weight = 50;
    for (int i = 0; i < 4000; i++) {
        assert_int_equal(pick_from(*state, "eu", 4), 4);
        first += names(1, "eu-1");
    }
    assert_in_range(first, 700, 900);
}

static void a_client_has_a_second_address_even_if_busy(void **state)
{
    cast_nodes(&node_table, "eu-1 eu-2");
    cast_node(&node_table, "eu-1")->weight = 10;
    for (int i = 0; i < 100; i++)
        assert_int_equal(pick_from(*state, "eu", 4), 2);
}

static void addresses_of_a_node_fill_what_is_left(void **state)
{
    cast_nodes(&node_table, "eu-1 us-1");
    struct node_table_node *node = cast_node(&node_table, "eu-1");
    memcpy(node->ip4[1], "\x0a\x01\x01\x01", 4);
    memcpy(node->ip4[2], "\x0a\x01\x02\x01", 4);
    node->ip4_count = 3;

    assert_int_equal(pick_from(*state, "eu", 4), 4);
    assert_int_equal(picks[0].node, 0);
    assert_int_equal(picks[2].node, 0);
    assert_int_equal(picks[3].node, 1);
    assert_int_not_equal(picks[0].address, picks[1].address);
    assert_int_equal(pick_from(*state, "eu", 3), 3);
    assert_int_equal(picks[2].node, 1);
}

static void a_family_that_only_the_broken_have_has_no_answer(void **state)
{
    cast_nodes(&node_table, "eu-1 us-1");
    cast_node(&node_table, "eu-1")->ip6_count = 0;
    cast_node(&node_table, "us-1")->is_heard = false;
    assert_int_equal(
        pick_nodes(*state, &node_table, GEO_MAP_NONE, PICK_IP6, SLICE(""), 4, &rng, picks),
        0);
    cast_node(&node_table, "eu-1")->is_heard = false;
    assert_int_equal(
        pick_nodes(*state, &node_table, GEO_MAP_NONE, PICK_IP6, SLICE(""), 4, &rng, picks),
        1);
}

static void a_listener_has_the_nodes_that_opened_it(void **state)
{
    cast_nodes(&node_table, "eu-1 eu-2 us-1");
    for (size_t i = 0; i < node_table.count; i++) {
        struct node_table_node *node = &node_table.nodes[i];
        snprintf(node->ports[0].listener, 64, "https");
        node->ports[0].port = 443;
        node->port_count = strcmp(node->name, "eu-1") != 0;
    }
    assert_int_equal(pick_nodes(*state, &node_table,
                                steer_config_region(*state, SLICE("us")), PICK_PORT,
                                SLICE("https"), 4, &rng, picks),
                     2);
    assert_string_equal(region_of(0), "us");
    assert_int_equal(picks[1].priority, 1);
    assert_int_equal(pick_nodes(*state, &node_table, GEO_MAP_NONE, PICK_PORT, SLICE("http"),
                                4, &rng, picks),
                     0);
}

/* Whatever the state of the nodes. */
static void the_rules_hold_for_every_cluster(void **state)
{
    static const char *const homes[] = {"eu", "us", "ap", NULL};

    for (int round = 0; round < 20000; round++) {
        unsigned answers = (unsigned)rng_between(&rng, 1, STEER_CONFIG_ANSWERS);
        bool seen[NODE_TABLE_NODES][NODE_TABLE_ADDRESSES] = {{false}};
        unsigned well = 0, regions_well = 0;
        bool is_well[3] = {false};

        cast_nodes(&node_table, "eu-1 eu-2 eu-3 us-1 us-2 us-3 ap-1 ap-2 ap-3");
        node_table.count = rng_between(&rng, 1, 9);
        for (size_t i = 0; i < node_table.count; i++) {
            struct node_table_node *node = &node_table.nodes[i];
            node->is_heard = rng_chance(&rng, 600);
            node->is_ready = rng_chance(&rng, 800);
            node->weight = (uint16_t)rng_between(&rng, 2, 20) * 5;
            node->share = (uint16_t)rng_between(&rng, 1, 1000);
            node->ip4_count = (uint8_t)rng_between(&rng, 1, NODE_TABLE_ADDRESSES);
            if (node->is_heard && node->is_ready) {
                well++;
                regions_well += !is_well[i / 3];
                is_well[i / 3] = true;
            }
        }
        size_t count = pick_from(*state, homes[round % 4], answers);
        assert_in_range(count, 1, answers);
        for (size_t i = 0; i < count; i++) {
            const struct node_table_node *node = &node_table.nodes[picks[i].node];
            assert_true(well == 0 || (node->is_heard && node->is_ready));
            assert_true(picks[i].address < node->ip4_count && picks[i].weight > 0);
            assert_false(seen[picks[i].node][picks[i].address]);
            seen[picks[i].node][picks[i].address] = true;
        }
        if (answers > 1 && regions_well > 1)
            assert_string_not_equal(region_of(0), region_of(count - 1));
        if (answers > 1 && well > 1)
            assert_int_not_equal(picks[0].node, picks[count - 1].node);
        if (homes[round % 4] != NULL && is_well[round % 4])
            assert_string_equal(region_of(0), homes[round % 4]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_nearest_region_comes_first_and_another_last),
        cmocka_unit_test(a_small_region_is_filled_up_by_its_failover_list),
        cmocka_unit_test(one_answer_is_of_the_nearest_region),
        cmocka_unit_test(strangers_are_sent_to_regions_by_their_weight),
        cmocka_unit_test(a_silent_or_unready_node_is_never_picked),
        cmocka_unit_test(silence_is_three_seconds_or_a_closed_link),
        cmocka_unit_test(all_nodes_are_picked_when_none_is_ready),
        cmocka_unit_test(a_weight_of_0_is_picked_only_as_a_last_resort),
        cmocka_unit_test(a_region_comes_back_by_steps),
        cmocka_unit_test(a_busy_node_is_in_fewer_answers),
        cmocka_unit_test(a_client_has_a_second_address_even_if_busy),
        cmocka_unit_test(addresses_of_a_node_fill_what_is_left),
        cmocka_unit_test(a_family_that_only_the_broken_have_has_no_answer),
        cmocka_unit_test(a_listener_has_the_nodes_that_opened_it),
        cmocka_unit_test(the_rules_hold_for_every_cluster),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
