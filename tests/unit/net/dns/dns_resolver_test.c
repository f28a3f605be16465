/* The resolver and the connector, against a name server and sockets on the loopback. */
#include "base/time.h"
#include "net/dns/dns_config.h"
#include "net/dns/dns_known.h"
#include "net/stream/connector.h"
#include "tests/lib/dns_server.h"
#include "tests/lib/hosts.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct dns_sockets sockets;
static char servers[64], hosts_path[32], conf_path[32];
static int hosts_fd, conf_fd;
static const char *zone;
static unsigned queries;
static uint64_t last_valid_ms;
static uv_loop_t loop;

static void append(int fd, const char *text)
{
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
}

static int set_up_group(void **state)
{
    (void)state;
    unsetenv("LOCALDOMAIN");
    unsetenv("RES_OPTIONS");
    assert_true(dns_server_open(&sockets, 0));
    snprintf(servers, sizeof servers, "127.0.0.1:%u", (unsigned)sockets.port);
    hosts_fd = hosts_new_file(hosts_path, "# none\n");
    conf_fd = hosts_new_file(conf_path, "search one.test two.test\noptions ndots:2\n");
    return uv_loop_init(&loop);
}

static int set_up(void **state)
{
    (void)state;
    dns_resolver_configure(&(struct dns_sources){servers, hosts_path, conf_path});
    return 0;
}

static void on_found(void *owner, const struct dns_result *found, uint64_t valid_ms)
{
    char *out = owner, ip[INET6_ADDRSTRLEN];

    last_valid_ms = valid_ms;
    snprintf(out, 256, "%s", found == NULL ? "cancelled" : dns_status_text(found->result));
    for (size_t i = 0; found != NULL && i < found->count; i++) {
        inet_ntop(found->records[i].type == DNS_RECORD_A ? AF_INET : AF_INET6,
                  found->records[i].address, ip, sizeof ip);
        snprintf(out + strlen(out), 256 - strlen(out), " %s", ip);
    }
}

static const char *look_up(const char *name, enum dns_mode mode)
{
    static char text[256];

    assert_non_null(
        dns_resolver_lookup(&loop, slice_from_string(name), mode, on_found, text));
    while (uv_run(&loop, UV_RUN_NOWAIT) != 0)
        queries += dns_server_step(&sockets, zone, 2);
    return text;
}

static void the_search_stops_at_the_first_name_with_any_address(void **state)
{
    (void)state;
    zone = "db.two.test A 60 10.0.0.2\ndb AAAA 60 ::3\n"
           "a.b.c A 60 10.0.0.4\na.b.c.one.test A 60 10.0.0.5\n";
    assert_string_equal(look_up("DB", DNS_CACHED), "found 10.0.0.2");
    assert_string_equal(look_up("db.", DNS_CACHED), "found ::3");
    assert_string_equal(look_up("a.b.c", DNS_CACHED), "found 10.0.0.4");
    assert_string_equal(look_up("other", DNS_CACHED), "the name does not exist");
}

static void a_result_is_cached(void **state)
{
    (void)state;
    zone = "db.one.test A 60 10.0.0.1\n";
    look_up("db", DNS_CACHED);
    zone = "db.one.test A 60 10.0.0.2\n";
    assert_string_equal(look_up("db", DNS_CACHED), "found 10.0.0.1");
    assert_string_equal(look_up("db", DNS_FRESH), "found 10.0.0.2");
    assert_string_equal(look_up("db", DNS_CACHED), "found 10.0.0.2");
}

static void a_failure_and_a_brief_nxdomain_keep_the_addresses(void **state)
{
    (void)state;
    zone = "db.one.test A 60 10.0.0.1\n";
    look_up("db", DNS_FRESH);
    zone = "db.one.test SERVFAIL\ndb.two.test A 60 10.0.0.9\n";
    assert_string_equal(look_up("db", DNS_FRESH),
                        "the name servers failed or are unreachable 10.0.0.1");
    zone = "";
    assert_string_equal(look_up("db", DNS_FRESH), "the name does not exist 10.0.0.1");
    assert_string_equal(look_up("db", DNS_FRESH), "the name does not exist 10.0.0.1");
}

static void a_lasting_nxdomain_removes_the_addresses(void **state)
{
    const uint64_t started_ms = time_monotonic_ms();
    (void)state;

    setenv("GW_DNS_HOLD_MS", "100", 1);
    zone = "db.one.test A 60 10.0.0.1\n";
    look_up("db", DNS_FRESH);
    unsetenv("GW_DNS_HOLD_MS");
    zone = "";
    while (strcmp(look_up("db", DNS_FRESH), "the name does not exist") != 0)
        assert_true(time_monotonic_ms() < started_ms + 20000);
    assert_null(dns_known_get("adb"));
}

static void saved_addresses_are_served_after_a_restart(void **state)
{
    struct buffer text;
    (void)state;

    zone =
        "db.one.test A 60 10.0.0.2\ndb.one.test A 60 10.0.0.1\ndb.one.test AAAA 60 ::1\n";
    look_up("db", DNS_FRESH);
    const uint64_t now_ms = time_wall_ms();
    buffer_init(&text, 0);
    dns_known_export(&text);
    buffer_append_slice(&text, SLICE("abad 99999 bad 10.0.0\n\naold 1 old 10.0.0.1\n"));
    set_up(NULL);
    look_up("other", DNS_FRESH);
    assert_null(dns_known_get("adb"));

    dns_known_import(buffer_slice(&text), now_ms);
    buffer_deinit(&text);
    assert_null(dns_known_get("abad"));
    assert_null(dns_known_get("aold"));
    zone = "db.one.test SILENT\ndb A 60 10.0.0.9\n";
    assert_string_equal(look_up("db", DNS_CACHED),
                        "no name server responded 10.0.0.1 10.0.0.2 ::1");
}

/* The lookups run together, because a timeout takes seconds. */
static void a_silent_search_domain_is_skipped_only_if_no_host_changes(void **state)
{
    static const struct {
        const char *name;
        enum dns_mode mode;
        const char *expected;
    } cases[] = {{"new", DNS_FRESH, "found 10.0.0.9"},
                 {"known", DNS_FRESH, "no name server responded 10.0.0.1"},
                 {"later", DNS_FRESH, "found 10.0.0.3"},
                 {"recorded", DNS_REFRESH, "no name server responded"}};
    char texts[4][256];
    (void)state;

    zone = "known.one.test A 60 10.0.0.1\nlater.two.test A 60 10.0.0.2\n";
    look_up("known", DNS_FRESH);
    look_up("later", DNS_FRESH);
    zone = "new.one.test SILENT\nnew.two.test A 60 10.0.0.8\nnew A 60 10.0.0.9\n"
           "known.one.test SILENT\nknown A 60 10.0.0.9\n"
           "later.one.test SILENT\nlater.two.test A 60 10.0.0.3\nlater A 60 10.0.0.9\n"
           "recorded.one.test SILENT\nrecorded A 60 10.0.0.9\n";
    for (size_t i = 0; i < 4; i++)
        dns_resolver_lookup(&loop, slice_from_string(cases[i].name), cases[i].mode,
                            on_found, texts[i]);
    while (uv_run(&loop, UV_RUN_NOWAIT) != 0)
        dns_server_step(&sockets, zone, 2);
    for (size_t i = 0; i < 4; i++)
        assert_string_equal(texts[i], cases[i].expected);
}

static void expired_addresses_are_served_while_the_server_is_silent(void **state)
{
    (void)state;
    zone = "db.one.test A 60 10.0.0.1\n";
    look_up("db", DNS_CACHED);
    append(conf_fd, "# a change expires every entry\n");
    zone = "db.one.test SILENT\nweb.one.test A 60 10.0.0.2\n";
    const unsigned before = queries;
    assert_string_equal(look_up("db", DNS_CACHED), "found 10.0.0.1");
    assert_string_equal(look_up("web", DNS_CACHED), "found 10.0.0.2");
    assert_true(queries >= before + 4);
}

static void a_server_that_drops_or_fails_aaaa_still_gives_ipv4(void **state)
{
    (void)state;
    zone = "db.one.test A 60 10.0.0.1\ndb.one.test SILENT_AAAA\n"
           "web.one.test A 60 10.0.0.2\nweb.one.test AAAA 60 ::2\n";
    assert_string_equal(look_up("db", DNS_CACHED), "found 10.0.0.1");
    assert_string_equal(look_up("web", DNS_FRESH), "found 10.0.0.2 ::2");
    zone = "web.one.test A 60 10.0.0.3\nweb.one.test SERVFAIL_AAAA\n";
    assert_string_equal(look_up("web", DNS_FRESH), "found 10.0.0.3 ::2");
}

static void a_cname_chain_is_followed_and_its_smallest_ttl_counts(void **state)
{
    (void)state;
    zone = "www.test CNAME 60 edge.test\nedge.test CNAME 7 pod.test\n"
           "pod.test A 60 10.0.0.1\npod.test AAAA 60 ::1\nlost.test CNAME 60 none.test\n";
    assert_string_equal(look_up("www.test.", DNS_CACHED), "found 10.0.0.1 ::1");
    assert_in_range(last_valid_ms, 1001, 7000);
    assert_string_equal(look_up("lost.test.", DNS_CACHED), "the name has no address");
}

static void a_truncated_response_is_repeated_over_tcp(void **state)
{
    (void)state;
    zone = "big.test TRUNCATE\nbig.test A 60 10.0.0.1\nbig.test A 60 10.0.0.2\n";
    assert_string_equal(look_up("big.test.", DNS_CACHED), "found 10.0.0.1 10.0.0.2");
}

static void the_next_server_answers_if_the_first_is_silent_failing_or_down(void **state)
{
    static char both[128];
    struct dns_sockets first;
    char text[256];
    (void)state;

    assert_true(dns_server_open(&first, 0));
    snprintf(both, sizeof both, "127.0.0.1:%u,%s", (unsigned)first.port, servers);
    zone = "db.test A 60 10.0.0.1\n";
    for (int i = 0; i < 2; i++) {
        unsigned asked = 0;
        dns_resolver_configure(&(struct dns_sources){both, hosts_path, conf_path});
        dns_resolver_lookup(&loop, SLICE("db.test."), DNS_CACHED, on_found, text);
        while (uv_run(&loop, UV_RUN_NOWAIT) != 0) {
            asked +=
                dns_server_step(&first, i == 0 ? "db.test SILENT" : "db.test SERVFAIL", 1);
            dns_server_step(&sockets, zone, 1);
        }
        assert_true(asked > 0);
        assert_string_equal(text, "found 10.0.0.1");
    }
    close(first.udp), close(first.tcp);
    dns_resolver_configure(&(struct dns_sources){both, hosts_path, conf_path});
    assert_string_equal(look_up("db.test.", DNS_CACHED), "found 10.0.0.1");
}

static void changed_files_are_read_again(void **state)
{
    (void)state;
    zone = "app.one.test A 60 10.0.0.1\napp.three.test A 60 10.0.0.3\n";
    assert_string_equal(look_up("app", DNS_CACHED), "found 10.0.0.1");
    append(conf_fd, "search three.test\n");
    assert_string_equal(look_up("app", DNS_FRESH), "found 10.0.0.3");
    append(conf_fd, "search one.test two.test\n");
    append(hosts_fd, "10.0.0.7\tother App # app\n::7 app\n10.0.0.8 apple\n");
    assert_string_equal(look_up("app", DNS_CACHED), "found 10.0.0.7 ::7");
}

static void a_cancelled_lookup_does_not_wait_for_the_server(void **state)
{
    char text[256];
    (void)state;

    dns_resolver_cancel(dns_resolver_lookup(&loop, SLICE("x"), DNS_CACHED, on_found, text));
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_string_equal(text, "cancelled");
}

static void the_environment_overrides_the_file(void **state)
{
    struct dns_config config;
    char name[DNS_NAME_SIZE];
    (void)state;

    dns_config_parse(&config, SLICE(""), "node.lan", NULL, NULL);
    assert_true(dns_config_candidate(&config, "a", 0, name));
    assert_string_equal(name, "a.lan");
    dns_config_parse(&config, SLICE("search file"), "node.lan", "env.", "rotate ndots:5");
    assert_true(dns_config_candidate(&config, "a.b", 0, name));
    assert_string_equal(name, "a.b.env");
    assert_true(dns_config_candidate(&config, "a.b", 1, name));
    assert_string_equal(name, "a.b");
    assert_false(dns_config_candidate(&config, "a.b", 2, name));
}

/* A negative backlog gives a port that refuses connections. */
static int open_port(int backlog, struct address *ret_address)
{
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct error err;

    address_parse(SLICE("127.0.0.1:0"), ret_address, &err);
    assert_int_equal(bind(fd, &ret_address->any, ret_address->size), 0);
    assert_true(backlog < 0 || listen(fd, backlog) == 0);
    assert_true(address_of_socket(fd, ret_address));
    return fd;
}

static void on_connected(struct connector *connector, int fd, int error)
{
    *(int *)connector->owner = fd < 0 ? -error : (int)connector->winner;
    if (fd >= 0)
        close(fd);
}

static void a_connection_passes_black_holed_and_refusing_addresses(void **state)
{
    struct connector connector;
    struct address addresses[8];
    const int hole = open_port(0, &addresses[0]), closed = open_port(-1, &addresses[6]);
    const int good = open_port(8, &addresses[7]), filler = socket(AF_INET, SOCK_STREAM, 0);
    int result;
    (void)state;

    /* With a full backlog, the kernel drops further SYNs. */
    assert_int_equal(connect(filler, &addresses[0].any, addresses[0].size), 0);
    for (size_t i = 1; i < 6; i++)
        addresses[i] = addresses[0];
    connector_start(&connector, &loop, addresses, 8, 100, on_connected, &result);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(result, 7);
    connector_start(&connector, &loop, &addresses[6], 1, 100, on_connected, &result);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(result, -ECONNREFUSED);
    connector_start(&connector, &loop, addresses, 2, 100, on_connected, &result);
    connector_cancel(&connector);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(result, -ECANCELED);
    close(hole), close(closed), close(good), close(filler);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup(name, set_up)
    const struct CMUnitTest tests[] = {
        TEST(the_search_stops_at_the_first_name_with_any_address),
        TEST(a_result_is_cached),
        TEST(a_failure_and_a_brief_nxdomain_keep_the_addresses),
        TEST(a_lasting_nxdomain_removes_the_addresses),
        TEST(saved_addresses_are_served_after_a_restart),
        TEST(a_silent_search_domain_is_skipped_only_if_no_host_changes),
        TEST(expired_addresses_are_served_while_the_server_is_silent),
        TEST(a_server_that_drops_or_fails_aaaa_still_gives_ipv4),
        TEST(a_cname_chain_is_followed_and_its_smallest_ttl_counts),
        TEST(a_truncated_response_is_repeated_over_tcp),
        TEST(the_next_server_answers_if_the_first_is_silent_failing_or_down),
        TEST(changed_files_are_read_again),
        TEST(a_cancelled_lookup_does_not_wait_for_the_server),
        TEST(the_environment_overrides_the_file),
        TEST(a_connection_passes_black_holed_and_refusing_addresses),
    };
    return cmocka_run_group_tests(tests, set_up_group, NULL);
}
