/* An endpoint whose name leaves DNS for a while, as when its container restarts. */
#include "tests/unit/node/proxy/fixture.h"

#include "net/dns/dns_resolver.h"
#include "tests/lib/dns_server.h"

static struct origin origin;
static struct gateway gateway;
static struct dns_sockets sockets;
static const char *_Atomic zone;
static atomic_uint missing_queries;
static atomic_bool is_stopping;

static void *serve_names(void *argument)
{
    (void)argument;
    while (!is_stopping) {
        const char *now = zone;
        const unsigned queries = dns_server_step(&sockets, now, 10);
        if (now[0] == '\0')
            missing_queries += queries;
    }
    return NULL;
}

static int get(const char *request)
{
    return (int)ask_status(gateway.port, request);
}

static void kept_connections_outlast_nxdomain_and_the_name_returns(void **state)
{
    static const char present[] = "app.test A 1 127.0.0.1\n";
    static char servers[32];
    char yaml[1024];
    pthread_t thread;
    (void)state;

    setenv("GW_DNS_HOLD_MS", "0", 1);
    assert_true(dns_server_open(&sockets, 0));
    snprintf(servers, sizeof servers, "127.0.0.1:%u", (unsigned)sockets.port);
    dns_resolver_configure(&(struct dns_sources){servers, "/dev/null", "/dev/null"});
    zone = present;
    pthread_create(&thread, NULL, serve_names, NULL);
    origin_start(&origin, "one");
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\"}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: app}\n"
             "spec: {endpoints: [{name: e, address: \"app.test.:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {service: app, retry: {max: 0}}\n",
             (unsigned)origin.port);
    gateway_start(&gateway, yaml);
    assert_int_equal(get(GET("/size/1")), 200);

    zone = "";
    eventually(missing_queries >= 2); /* A and AAAA */
    for (int i = 0; i < 50; i++)
        assert_int_equal(get(GET("/size/1")), 200);
    assert_int_equal(origin.connections, 1);

    assert_int_equal(get(GET("/close/1")), 200);
    eventually(get(GET("/close/1")) == 502);
    zone = present;
    eventually(get(GET("/size/1")) == 200);

    gateway_stop(&gateway);
    origin_stop(&origin);
    is_stopping = true;
    pthread_join(thread, NULL);
    close(sockets.udp);
    close(sockets.tcp);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kept_connections_outlast_nxdomain_and_the_name_returns),
    };
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
