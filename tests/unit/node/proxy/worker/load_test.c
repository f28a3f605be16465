/* The load that a worker reports, which DNS steering uses to weight the node. */
#include "tests/unit/node/proxy/fixture.h"

static struct origin origin;
static struct gateway gateway;

static struct worker_load load(void)
{
    struct worker_load now;
    worker_load(gateway.worker, &now);
    return now;
}

static void a_worker_tells_what_is_in_flight(void **state)
{
    struct visitor slow;
    struct answer answer;
    (void)state;
    origin_start(&origin, "one");
    gateway_start(&gateway, plain_yaml(origin.port));
    assert_int_equal(load().in_flight, 0);
    visitor_open(&slow, gateway.port);
    write_all(slow.fd, GET("/slow/400"), strlen(GET("/slow/400")));
    eventually(load().in_flight == 1);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    visitor_read(&slow, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    visitor_close(&slow);
    eventually(load().in_flight == 0);
    assert_int_equal(load().begun, 2);
    gateway_stop(&gateway);
    origin_stop(&origin);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_worker_tells_what_is_in_flight),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
