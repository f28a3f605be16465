/* Endpoints given by a name with several addresses, and by a UNIX socket. */
#include "tests/unit/node/proxy/fixture.h"

#include "net/socket/address.h"
#include "tests/lib/hosts.h"

static struct origin one;
static struct gateway gateway;

static void start_gateway(const char *protocol, const char *address)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: app}\n"
             "spec: {protocol: %s, endpoints: [{name: e, address: \"%s\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {service: app, retry: {max: 0}}\n",
             protocol, address);
    gateway_start(&gateway, yaml);
}

static int get(void)
{
    struct answer answer;

    ask(gateway.port, GET("/size/1"), &answer);
    const int status = (int)answer.status;
    answer_free(&answer);
    return status;
}

static int listen_at(const struct address *address, int backlog)
{
    const int fd = socket(address->any.sa_family, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, &address->any, address->size), 0);
    assert_int_equal(listen(fd, backlog), 0);
    return fd;
}

static void start_origin_at(struct origin *origin, const struct address *address)
{
    *origin = (struct origin){.name = "other", .listen_fd = listen_at(address, 16)};
    pthread_create(&origin->thread, NULL, origin_run, origin);
}

/* 127.0.0.2, at the port of the first origin. */
static struct address second_address(void)
{
    struct address address;
    struct error err;

    address_parse(SLICE("127.0.0.2:0"), &address, &err);
    address_set_port(&address, one.port);
    return address;
}

static void start_gateway_by_name(void)
{
    char text[64];

    origin_start(&one, "one");
    snprintf(text, sizeof text, "app.test:%u", (unsigned)one.port);
    start_gateway("http/1.1", text);
}

static void a_black_holed_address_does_not_fail_the_attempt(void **state)
{
    (void)state;
    hosts_use("127.0.0.2 app.test\n127.0.0.3 app.test\n127.0.0.1 app.test\n");
    start_gateway_by_name();
    const struct address hole = second_address();
    const int listener = listen_at(&hole, 0), filler = socket(AF_INET, SOCK_STREAM, 0);
    /* With a full backlog, the kernel drops further SYNs. */
    assert_int_equal(connect(filler, &hole.any, hole.size), 0);
    assert_int_equal(get(), 200);
    gateway_stop(&gateway);
    origin_stop(&one);
    close(filler);
    close(listener);
}

static void a_kept_connection_leaves_an_address_that_is_removed(void **state)
{
    struct origin two;
    (void)state;

    hosts_use("127.0.0.1 app.test\n");
    start_gateway_by_name();
    const struct address address = second_address();
    start_origin_at(&two, &address);
    assert_int_equal(get(), 200);
    hosts_use("127.0.0.2 app.test\n");
    eventually(one.open == 0);
    assert_int_equal(get(), 200);
    assert_int_equal(two.requests, 1);
    gateway_stop(&gateway);
    origin_stop(&one);
    origin_stop(&two);
}

static void a_unix_socket_is_an_endpoint(void **state)
{
    char directory[] = "/tmp/gw-unix-XXXXXX", text[64];
    struct address address;
    (void)state;

    assert_non_null(mkdtemp(directory));
    snprintf(text, sizeof text, "unix:%s/app.sock", directory);
    assert_true(address_parse_unix(slice_from_string(text), &address));
    start_gateway("http/1.1", text);
    assert_int_equal(get(), 502);
    start_origin_at(&one, &address);
    assert_int_equal(get(), 200);
    assert_int_equal(get(), 200);
    assert_int_equal(one.connections, 1);
    gateway_stop(&gateway);
    origin_stop(&one);
    unlink(address.local.sun_path);
    rmdir(directory);
}

static void an_http2_connection_that_fails_at_once_is_not_reused(void **state)
{
    (void)state;
    start_gateway("h2", "unix:/nonexistent/app.sock");
    for (int i = 0; i < 3; i++)
        assert_int_equal(get(), 502);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_black_holed_address_does_not_fail_the_attempt),
        cmocka_unit_test(a_kept_connection_leaves_an_address_that_is_removed),
        cmocka_unit_test(a_unix_socket_is_an_endpoint),
        cmocka_unit_test(an_http2_connection_that_fails_at_once_is_not_reused),
    };
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
