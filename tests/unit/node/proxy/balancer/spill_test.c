/* Region.spill: requests leave the region before all of its endpoints are gone. */
#include "tests/unit/node/proxy/fixture.h"

#define AT    "---\napiVersion: gw/v1\n"
#define CALLS 60

/* How many calls stay in eu, where four fifths of the weight are up. */
static unsigned stay_with(const char *region)
{
    struct origin near, far;
    struct gateway gateway;
    char yaml[2048];

    origin_start(&near, "near");
    origin_start(&far, "far");
    snprintf(yaml, sizeof yaml,
             AT "kind: Listener\nmetadata: {name: http}\n"
                "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n" AT
                "kind: Region\nmetadata: {name: eu}\nspec: {%s}\n" AT
                "kind: Region\nmetadata: {name: us}\nspec: {}\n" AT
                "kind: Service\nmetadata: {name: shop}\nspec:\n  endpoints:\n"
                "    - {name: near, address: \"127.0.0.1:%u\", region: eu, weight: 4}\n"
                "    - {name: down, address: \"127.0.0.1:1\", region: eu, weight: 1}\n"
                "    - {name: far, address: \"127.0.0.1:%u\", region: us}\n" AT
                "kind: Route\nmetadata: {name: all}\nspec: {service: shop}\n",
             region, (unsigned)near.port, (unsigned)far.port);
    gateway_start(&gateway, yaml);
    struct health_slot *down =
        health_slot_find(gateway.health_state, SLICE("shop/127.0.0.1:1"));
    assert_non_null(down);
    health_slot_set(down, HEALTH_STATE_DOWN);
    health_slot_unref(gateway.health_state, down);
    for (int i = 0; i < CALLS; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    const unsigned stayed = near.requests;
    gateway_stop(&gateway);
    origin_stop(&near);
    origin_stop(&far);
    return stayed;
}

static void requests_leave_where_spill_times_the_healthy_share_is_below_all(void **state)
{
    (void)state;
    assert_int_equal(stay_with("spill: 125%"), CALLS);
    /* Each stays with a chance of a half: that all do the same is one in 2^59. */
    assert_in_range(stay_with("spill: 62.5%"), 1, CALLS - 1);
}

static void without_spill_requests_stay_local_while_an_endpoint_is_up(void **state)
{
    (void)state;
    assert_int_equal(stay_with("spill: 0%"), CALLS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_leave_where_spill_times_the_healthy_share_is_below_all),
        cmocka_unit_test(without_spill_requests_stay_local_while_an_endpoint_is_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
