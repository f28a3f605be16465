/* Random HTTP/2 and HTTP/1.1 clients and endpoints while the configuration changes.
 * Nothing may crash or leak. The seed is printed; GW_STORM_SEED sets it. */
#include "tests/unit/node/proxy/fixture.h"

#include "base/rng.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"

#define THREADS 4
#define ROUNDS  (IS_SANITIZED ? 15 : 30) /* connections of each */
#define CALLS   20u                      /* of a connection */

static struct origin old;
static struct h2_origin one, two;
static struct gateway gateway;

/* Behind /1 is an endpoint of HTTP/1.1, behind /2 are two of HTTP/2. */
static const char *const paths[] = {
    "/1/size/100", "/1/size/100000", "/1/chunks/3000",     "/1/close/3000", "/1/echo",
    "/1/short",    "/1/bad",         "/1/bad-chunk",       "/1/reset",      "/1/bye",
    "/1/hang",     "/1/interim",     "/1/status/503",      "/1/status/204", "/1/early",
    "/1/endless",  "/1/extra",       "/2/size/100",        "/2/big/300000", "/2/echo",
    "/2/trailers", "/2/early",       "/2/trailers-only/5", "/2/hint",       "/2/wait",
    "/2/refuse",   "/2/rst",         "/2/goaway",          "/2/cut",        "/2/half",
    "/2/stall",    "/2/nonsense",    "/2/unavailable",     "/2/size/0",     "/none",
};

#define PATHS (sizeof paths / sizeof paths[0])

static const char *storm_yaml(unsigned variant)
{
    static char yaml[4096];
    const char *policy =
        "  rewrite: {prefix: /}\n  timeout: 400ms\n"
        "  retry: {max: 2, when: [connect-failure, reset, timeout, 503, grpc-unavailable], "
        "perTry: 100ms, backoff: 1ms}\n";
    snprintf(
        yaml, sizeof yaml,
        "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
        "spec:\n  bind: \"127.0.0.1:8080\"\n"
        "  limits: {headerTimeout: 500ms, idle: 500ms, writeStall: 500ms}\n---\n"
        "apiVersion: gw/v1\nkind: Service\nmetadata: {name: old}\n"
        "spec: {endpoints: [{name: old, address: \"127.0.0.1:%u\"}]}\n---\n"
        "apiVersion: gw/v1\nkind: Service\nmetadata: {name: pair%u}\n"
        "spec:\n  protocol: h2\n  connectTimeout: 200ms\n  pool: {requests: %u, idle: 1s}\n"
        "  endpoints:\n    - {name: first, address: \"127.0.0.1:%u\"}\n"
        "    - {name: second, address: \"127.0.0.1:%u\"}\n---\n"
        "apiVersion: gw/v1\nkind: Route\nmetadata: {name: old}\n"
        "spec:\n  match: {path: {prefix: /1}}\n  service: old\n%s---\n"
        "apiVersion: gw/v1\nkind: Route\nmetadata: {name: new}\n"
        "spec:\n  match: {path: {prefix: /2}}\n  service: pair%u\n%s",
        (unsigned)old.port, variant % 2, variant % 7, (unsigned)one.port,
        (unsigned)two.port, policy, variant % 2, policy);
    return yaml;
}

static void begin_call(struct guest *guest, struct rng *rng)
{
    static const nghttp2_nv late = GUEST_NV("x-last", "end");
    const nghttp2_nv fields[] = {
        GUEST_NV("te", "trailers"), GUEST_NV("content-type", "application/grpc"),
        GUEST_NV("grpc-timeout", "50m"), GUEST_NV("expect", "100-continue")};
    const char *path = paths[rng_below(rng, PATHS)];
    size_t from = rng_below(rng, 4), count = rng_below(rng, 5 - from);
    size_t size = rng_chance(rng, 400)   ? SIZE_MAX
                  : rng_chance(rng, 800) ? rng_below(rng, 1000)
                                         : 200000;
    struct guest_call *call = guest_ask_with(guest, rng_chance(rng, 500) ? "POST" : "PUT",
                                             path, NULL, size, fields + from, count);
    if (size != SIZE_MAX && rng_chance(rng, 200)) {
        call->late = &late;
        call->late_count = 1;
    }
}

static void visit_h2(struct guest *guest, struct rng *rng)
{
    guest_open(guest, gateway.port);
    for (uint64_t left = 1 + rng_below(rng, CALLS); left > 0; left--) {
        begin_call(guest, rng);
        if (rng_chance(rng, 300))
            guest->takes_nothing = !guest->takes_nothing;
        if (rng_chance(rng, 100))
            nghttp2_submit_rst_stream(guest->session, 0,
                                      guest->calls[rng_below(rng, guest->count)].id,
                                      NGHTTP2_CANCEL);
        if (rng_chance(rng, 700))
            guest_turn(guest, (int)rng_below(rng, 5));
    }
    for (uint64_t left = rng_below(rng, 60); left > 0; left--)
        guest_turn(guest, 5);
    if (rng_chance(rng, 300))
        reset_connection(guest->fd);
    guest_close(guest);
}

static void visit_h1(struct rng *rng)
{
    char drop[65536];
    int fd = dial(gateway.port);
    for (uint64_t left = 1 + rng_below(rng, 4); left > 0; left--) {
        const char *path = paths[rng_below(rng, PATHS)];
        if (rng_chance(rng, 500))
            write_text(fd, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", path);
        else
            write_text(
                fd,
                "POST %s HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: te\r\n"
                "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\nX-Last: a\r\n\r\n",
                path);
    }
    for (uint64_t left = rng_below(rng, 10); left > 0; left--)
        if (TEMP_FAILURE_RETRY(recv(fd, drop, sizeof drop, 0)) <= 0)
            break;
    close(fd);
}

static void *visits(void *argument)
{
    struct guest *guest = malloc(sizeof *guest);
    struct rng rng;
    rng_init(&rng, *(const uint64_t *)argument);
    for (int i = 0; i < ROUNDS; i++)
        if (rng_chance(&rng, 700))
            visit_h2(guest, &rng);
        else
            visit_h1(&rng);
    free(guest);
    return NULL;
}

static void a_storm_leaves_nothing_behind(void **state)
{
    pthread_t threads[THREADS];
    uint64_t seeds[THREADS];
    const char *given = getenv("GW_STORM_SEED");
    uint64_t seed = given != NULL ? strtoull(given, NULL, 10) : time_wall_ms();
    (void)state;
    print_message("seed %llu\n", (unsigned long long)seed);
    origin_start(&old, "old");
    h2_origin_start(&one, 0);
    h2_origin_start(&two, 5);
    gateway_start(&gateway, storm_yaml(0));
    for (unsigned i = 0; i < THREADS; i++) {
        seeds[i] = seed + i;
        pthread_create(&threads[i], NULL, visits, &seeds[i]);
    }
    uint64_t revision = 1;
    for (int i = 0; i < 40; i++) {
        revision++;
        gateway_publish(&gateway, storm_yaml((unsigned)revision), revision);
        usleep(20000);
    }
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    eventually(gateway_metric(&gateway, "gw_connections_active{listener=\"http\",protocol="
                                        "\"h2\"}") == 0);
    eventually(gateway_metric(&gateway, "gw_buffer_bytes") == 0);
    eventually(ask_status(gateway.port, GET("/1/size/1")) == 200);
    eventually(ask_status(gateway.port, GET("/2/size/1")) == 200);
    gateway_stop(&gateway);
    origin_stop(&old);
    h2_origin_stop(&one);
    h2_origin_stop(&two);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_storm_leaves_nothing_behind),
    };
    return cmocka_run_group_tests_name("h2_storm", tests, NULL, NULL);
}
