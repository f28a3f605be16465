/* A strict HTTP/2 server accepts the frames that a health check sends. */
#include "node/health/check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/net/fixture.h"
#include "tests/unit/node/proxy/h2_origin.h"

static const uint16_t expect[] = {2};

struct verdict {
    bool is_told, is_well;
    char why[128];
};

static void on_done(void *owner, enum check_result result, const char *why)
{
    struct verdict *verdict = owner;

    verdict->is_told = true;
    verdict->is_well = result == CHECK_RESULT_PASSED;
    snprintf(verdict->why, sizeof verdict->why, "%s", why);
}

static struct verdict check(enum health_type type, uint16_t port, const char *path)
{
    const struct target_health_settings watch = {.type = type,
                                                 .method = SLICE("GET"),
                                                 .path = slice_from_string(path),
                                                 .expect = expect,
                                                 .expect_count = 1,
                                                 .timeout_ms = 5000};
    const struct target_service service = {.watch = &watch, .protocol = SERVICE_H2};
    const struct target_endpoint endpoint = {.host = SLICE("127.0.0.1"), .port = port};
    struct verdict verdict = {.is_told = false};
    struct error err;
    struct loop loop;
    uv_loop_t uv;

    uv_loop_init(&uv);
    assert_int_equal(loop_open(&loop, &uv, &err), GW_OK);
    assert_non_null(check_start(&loop, NULL, &service, &endpoint, on_done, &verdict));
    cast_until(&uv, verdict.is_told);
    loop_close(&loop, NULL, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&uv), 0);
    return verdict;
}

static void a_service_that_speaks_http2_is_asked_in_it(void **state)
{
    struct h2_origin origin;
    (void)state;

    h2_origin_start(&origin, 0);
    assert_true(check(HEALTH_HTTP, origin.port, "/size/5").is_well);
    assert_int_equal(origin.requests, 1);
    assert_true(check(HEALTH_HTTP, origin.port, "/hint").is_well); /* behind a 103 */
    h2_origin_stop(&origin);
}

/* It sends the question back, which is no SERVING; but it has taken it for a request. */
static void a_request_of_grpc_is_one(void **state)
{
    struct h2_origin origin;
    (void)state;

    h2_origin_start(&origin, 0);
    assert_string_equal(check(HEALTH_GRPC, origin.port, "/cart").why,
                        "gRPC health status UNKNOWN");
    assert_int_equal(origin.requests, 1);
    assert_int_equal(origin.taken, 11);
    h2_origin_stop(&origin);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_service_that_speaks_http2_is_asked_in_it),
        cmocka_unit_test(a_request_of_grpc_is_one),
    };
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
