/* The mapping of client addresses to regions. */
#include "tests/unit/node/steer/fixture.h"

#include "model/formats/units.h"

#include <arpa/inet.h>

static struct arena arena;
static struct geo_map nearest;
static uint8_t scope;

static int setup(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    arena_deinit(&arena);
    return 0;
}

/* "10.0.0.0/8 10.1.0.0/16": the first is of region 0, the next of 1, … */
static void build(const char *prefixes)
{
    struct geo_map_item items[32];
    struct slice rest = slice_from_string(prefixes), text;
    size_t count = 0;

    while (slice_next(&rest, ' ', &text)) {
        assert_true(cidr_parse(text, &items[count].prefix));
        items[count].region = (uint32_t)count;
        count++;
    }
    assert_true(geo_map_build(&arena, items, count, &nearest));
}

static uint32_t find(const char *address, unsigned bits)
{
    uint8_t bytes[16] = {0};
    bool is_v6 = strchr(address, ':') != NULL;

    assert_int_equal(inet_pton(is_v6 ? AF_INET6 : AF_INET, address, bytes), 1);
    return geo_map_find(&nearest, bytes, is_v6, bits, &scope);
}

static void the_longest_prefix_wins(void **state)
{
    (void)state;
    build("10.0.0.0/8 10.1.0.0/16 10.1.2.0/24 fd00::/8 fd01::/16 0.0.0.0/0");
    assert_int_equal(find("10.200.0.1", 32), 0);
    assert_int_equal(find("10.1.3.1", 32), 1);
    assert_int_equal(find("10.1.2.255", 32), 2);
    assert_int_equal(find("10.1.255.255", 32), 1);
    assert_int_equal(find("11.0.0.0", 32), 5);
    assert_int_equal(find("fd01::1", 128), 4);
    assert_int_equal(find("fd02::1", 128), 3);
    assert_int_equal(find("fe00::1", 128), GEO_MAP_NONE);
}

static void a_subnet_is_of_what_holds_all_of_it(void **state)
{
    (void)state;
    build("10.0.0.0/8 10.1.2.0/24");
    assert_int_equal(find("10.1.0.0", 16), 0);
    assert_int_equal(find("10.1.2.0", 23), 0);
    assert_int_equal(scope, 24); /* a longer prefix would get a more specific answer */
    assert_int_equal(find("10.1.2.0", 24), 1);
}

static void without_networks_the_answer_has_scope_0(void **state)
{
    (void)state;
    build("");
    assert_int_equal(find("10.0.0.1", 32), GEO_MAP_NONE);
    assert_int_equal(scope, 0);
}

/* An answer is cached for its scope, so every address in it must get the same one. */
static void a_scope_holds_no_one_with_another_answer(void **state)
{
    struct geo_map_item items[40];
    struct rng rng;
    (void)state;

    rng_init(&rng, 5);
    for (int round = 0; round < 300; round++) {
        size_t count = rng_between(&rng, 0, 40);
        for (size_t i = 0; i < count; i++) {
            struct cidr *cidr = &items[i].prefix;
            memset(cidr, 0, sizeof *cidr);
            cidr->bits = (uint8_t)rng_between(&rng, 0, 16);
            uint32_t value = htonl((uint32_t)rng_below(&rng, 1u << 16) << 16 &
                                   (cidr->bits == 0 ? 0 : UINT32_MAX << (32 - cidr->bits)));
            memcpy(cidr->address, &value, 4);
            items[i].region = (uint32_t)rng_below(&rng, 4);
        }
        assert_true(geo_map_build(&arena, items, count, &nearest));
        for (int k = 0; k < 50; k++) {
            uint32_t client = (uint32_t)rng_below(&rng, 1u << 16) << 16,
                     wire = htonl(client);
            uint32_t region =
                geo_map_find(&nearest, (const uint8_t *)&wire, false, 32, &scope);
            uint8_t own_scope = scope;
            uint32_t longest = 0, best = GEO_MAP_NONE;
            for (size_t i = 0; i < count; i++) {
                const struct cidr *cidr = &items[i].prefix;
                if (!cidr_contains(cidr, (const uint8_t *)&wire, false) ||
                    cidr->bits + 1u < longest ||
                    (cidr->bits + 1u == longest && items[i].region > best))
                    continue;
                longest = cidr->bits + 1u;
                best = items[i].region;
            }
            assert_int_equal(region, best);
            assert_in_range(own_scope, 0, 17);
            for (int n = 0; n < 20; n++) {
                uint32_t mask = own_scope == 0 ? 0 : UINT32_MAX << (32 - own_scope);
                uint32_t other =
                    htonl((client & mask) | ((uint32_t)rng_next(&rng) & ~mask));
                assert_int_equal(
                    geo_map_find(&nearest, (const uint8_t *)&other, false, 32, &scope),
                    region);
            }
        }
        arena_reset(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_longest_prefix_wins),
        cmocka_unit_test(a_subnet_is_of_what_holds_all_of_it),
        cmocka_unit_test(without_networks_the_answer_has_scope_0),
        cmocka_unit_test(a_scope_holds_no_one_with_another_answer),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
