/* Resolves names with a real server on loopback and a real loop. Tests wait for
 * conditions; the timeout only ends a test that would hang. */
#include "node/control/discovery/discover.h"

#include "model/catalog/config_limits.h"
#include "model/value/value.h"
#include "net/dns/dns_resolver.h"
#include "tests/lib/dns_server.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SERVICE(dns) \
    "{apiVersion: gw/v1, kind: Service, metadata: {name: s}, spec: {dns: [" dns "]}}"
#define TIMES "minTtl: 100ms, maxTtl: 150ms"

struct world {
    struct dns_sockets sockets;
    pthread_t thread;
    pthread_mutex_t lock;
    char zone[4096];
    unsigned questions;
    bool is_over;
    uv_loop_t loop;
    uv_timer_t limit;
    struct discover *discover;
    unsigned changes;
    struct catalog catalog;
};

static void *serve(void *argument)
{
    struct world *w = argument;
    char zone[sizeof w->zone];
    bool is_over = false;

    while (!is_over) {
        pthread_mutex_lock(&w->lock);
        memcpy(zone, w->zone, sizeof zone);
        is_over = w->is_over;
        pthread_mutex_unlock(&w->lock);
        unsigned questions = dns_server_step(&w->sockets, zone, 5);
        pthread_mutex_lock(&w->lock);
        w->questions += questions;
        pthread_mutex_unlock(&w->lock);
    }
    return NULL;
}

static void say(struct world *w, const char *zone)
{
    pthread_mutex_lock(&w->lock);
    snprintf(w->zone, sizeof w->zone, "%s", zone);
    pthread_mutex_unlock(&w->lock);
}

static void on_change(void *owner)
{
    ((struct world *)owner)->changes++;
}

static void on_limit(uv_timer_t *timer)
{
    *(bool *)timer->data = true;
}

static int world_start(void **state)
{
    struct world *w = calloc(1, sizeof *w);
    struct error err = ERROR_NONE;
    static char servers[64];

    assert_true(dns_server_open(&w->sockets, 0));
    pthread_mutex_init(&w->lock, NULL);
    pthread_create(&w->thread, NULL, serve, w);
    uv_loop_init(&w->loop);
    uv_timer_init(&w->loop, &w->limit);
    catalog_init(&w->catalog);
    snprintf(servers, sizeof servers, "127.0.0.1:%u", (unsigned)w->sockets.port);
    dns_resolver_configure(&(struct dns_sources){servers, "/dev/null", "/dev/null"});
    if (discover_open(&w->loop, on_change, w, &w->discover, &err) != GW_OK)
        fail_msg("%s", err.text);
    *state = w;
    return 0;
}

static int world_end(void **state)
{
    struct world *w = *state;

    discover_close(w->discover);
    uv_close((uv_handle_t *)&w->limit, NULL);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&w->loop), 0);
    pthread_mutex_lock(&w->lock);
    w->is_over = true;
    pthread_mutex_unlock(&w->lock);
    pthread_join(w->thread, NULL);
    pthread_mutex_destroy(&w->lock);
    close(w->sockets.udp);
    close(w->sockets.tcp);
    catalog_deinit(&w->catalog);
    free(w);
    return 0;
}

static void follow(struct world *w, const char *text)
{
    struct diagnostics diagnostics;
    struct arena arena;

    diagnostics_init(&diagnostics);
    arena_init(&arena, 0, 0);
    struct value *documents =
        yaml_read(&arena, SLICE("test.yaml"), slice_from_string(text), &diagnostics);
    assert_non_null(documents);
    struct resource *resource =
        resource_decode(documents->first, SLICE("test.yaml"), 0, &diagnostics);
    if (resource == NULL)
        fail_msg("%.*s", SLICE_ARG(diagnostics_first(&diagnostics)));
    assert_true(catalog_put(&w->catalog, resource));
    resource_unref(resource);
    arena_deinit(&arena);
    diagnostics_deinit(&diagnostics);
    discover_follow(w->discover, &w->catalog);
}

/* "127.0.0.2 ::1" of a name, or "-"; of SRV with port, weight, tier: "::1:80/5+0". */
static void known(struct world *w, const char *name, bool is_srv, char *out, size_t size)
{
    struct discovered *discovered = discover_known(w->discover);
    assert_non_null(discovered);
    const struct discovered_name *found =
        discovered_get(discovered, slice_from_string(name), is_srv);

    snprintf(out, size, "%s", found == NULL ? "-" : "");
    for (size_t i = 0; found != NULL && i < found->count; i++) {
        const struct discovered_address *a = &found->addresses[i];
        size_t used = strlen(out);
        if (is_srv)
            snprintf(out + used, size - used, "%s%s:%u/%u+%u", i > 0 ? " " : "", a->host,
                     a->port, a->weight, a->tier);
        else
            snprintf(out + used, size - used, "%s%s", i > 0 ? " " : "", a->host);
    }
    discovered_unref(discovered);
}

static void comes_to(struct world *w, const char *name, bool is_srv, const char *wanted)
{
    bool is_over = false;
    char text[1024];

    w->limit.data = &is_over;
    uv_timer_start(&w->limit, on_limit, 20000, 0);
    known(w, name, is_srv, text, sizeof text);
    while (strcmp(text, wanted) != 0 && !is_over) {
        uv_run(&w->loop, UV_RUN_ONCE);
        known(w, name, is_srv, text, sizeof text);
    }
    uv_timer_stop(&w->limit);
    assert_string_equal(text, wanted);
}

/* Until so many more lookups ended so. */
static void passes(struct world *w, enum discover_result result, uint64_t more)
{
    uint64_t wanted = discover_counts(w->discover)->lookups[result] + more;
    bool is_over = false;

    w->limit.data = &is_over;
    uv_timer_start(&w->limit, on_limit, 20000, 0);
    while (discover_counts(w->discover)->lookups[result] < wanted && !is_over)
        uv_run(&w->loop, UV_RUN_ONCE);
    uv_timer_stop(&w->limit);
    assert_true(discover_counts(w->discover)->lookups[result] >= wanted);
}

static void addresses_of_both_families_come_and_go(void **state)
{
    struct world *w = *state;

    say(w, "app.test A 1 127.0.0.2\napp.test A 1 127.0.0.3\napp.test AAAA 1 ::1\n");
    follow(w, SERVICE("{name: app.test, port: 80, " TIMES "}"));
    comes_to(w, "app.test", false, "127.0.0.2 127.0.0.3 ::1");
    say(w, "app.test A 1 127.0.0.4\n");
    comes_to(w, "app.test", false, "127.0.0.4");
    assert_int_equal(discover_counts(w->discover)->endpoints, 1);
    /* Between A and AAAA the zone may have changed, so there may be one in between. */
    assert_true(discover_counts(w->discover)->changes >= 2);
}

static void the_same_in_another_order_is_no_news(void **state)
{
    struct world *w = *state;

    say(w, "app.test A 1 127.0.0.2\napp.test A 1 127.0.0.3\n");
    follow(w, SERVICE("{name: app.test, port: 80, " TIMES "}"));
    comes_to(w, "app.test", false, "127.0.0.2 127.0.0.3");
    passes(w, DISCOVER_OK, 1);
    unsigned changes = w->changes;
    uint64_t version = discover_version(w->discover);
    say(w, "app.test A 1 127.0.0.3\napp.test A 1 127.0.0.2\n");
    passes(w, DISCOVER_OK, 3);
    assert_int_equal(w->changes, changes);
    assert_int_equal(discover_version(w->discover), version);
}

/* Both names change, with this TTL; soon.test is asked for again, late.test is not. */
static void assert_only_one_is_asked_again(struct world *w, unsigned ttl_s,
                                           const char *service)
{
    char zone[128];

    for (unsigned host = 2; host <= 4; host++) {
        snprintf(zone, sizeof zone,
                 "soon.test A %u 127.0.0.%u\nlate.test A %u 127.0.0.%u\n", ttl_s, host,
                 ttl_s, host);
        say(w, zone);
        if (host == 2) {
            follow(w, service);
            comes_to(w, "late.test", false, "127.0.0.2");
        }
        snprintf(zone, sizeof zone, "127.0.0.%u", host);
        comes_to(w, "soon.test", false, zone);
    }
    passes(w, DISCOVER_OK, 2);
    known(w, "late.test", false, zone, sizeof zone);
    assert_string_equal(zone, "127.0.0.2");
}

static void a_name_is_asked_again_no_sooner_than_its_least_time(void **state)
{
    assert_only_one_is_asked_again(
        *state, 0,
        SERVICE("{name: soon.test, port: 80, minTtl: 100ms}, "
                "{name: late.test, port: 80, minTtl: 1h, maxTtl: 1h}"));
}

static void and_no_later_than_its_longest(void **state)
{
    assert_only_one_is_asked_again(
        *state, 86400,
        SERVICE("{name: soon.test, port: 80, minTtl: 100ms, maxTtl: 100ms}, "
                "{name: late.test, port: 80, minTtl: 100ms, maxTtl: 1h}"));
}

static void a_failure_keeps_the_last_answer(void **state)
{
    struct world *w = *state;

    say(w, "app.test A 1 127.0.0.2\n");
    follow(w, SERVICE("{name: app.test, port: 80, " TIMES "}"));
    comes_to(w, "app.test", false, "127.0.0.2");
    uint64_t version = discover_version(w->discover);
    say(w, "app.test SERVFAIL\n");
    passes(w, DISCOVER_FAILED, 2);
    say(w, "other.test A 1 127.0.0.9\n");
    passes(w, DISCOVER_NOT_FOUND, 2);
    say(w, "app.test GARBAGE\n");
    passes(w, DISCOVER_MALFORMED, 2);
    comes_to(w, "app.test", false, "127.0.0.2");
    assert_int_equal(discover_version(w->discover), version);
    say(w, "app.test A 1 127.0.0.3\n");
    comes_to(w, "app.test", false, "127.0.0.3");
}

static void an_address_stands_for_itself(void **state)
{
    struct world *w = *state;

    say(w, "");
    follow(w, SERVICE("{name: 127.0.0.7, port: 80, " TIMES "}"));
    comes_to(w, "127.0.0.7", false, "127.0.0.7");
}

static void silence_is_a_timeout_and_holds_nothing_up_for_long(void **state)
{
    struct world *w = *state;

    say(w, "app.test SILENT\n");
    follow(w, SERVICE("{name: app.test, port: 80, " TIMES "}"));
    assert_false(discover_is_settled(w->discover));
    while (!discover_is_settled(w->discover))
        uv_run(&w->loop, UV_RUN_ONCE);
    assert_int_equal(discover_counts(w->discover)->endpoints, 0);
    assert_true(w->changes > 0);
}

static void srv_records_stand_by_priority(void **state)
{
    struct world *w = *state;

    say(w, "_w._tcp.app.test SRV 1 10 5 8080 a.test\n"
           "_w._tcp.app.test SRV 1 10 15 8081 b.test\n"
           "_w._tcp.app.test SRV 1 20 1 9090 c.test\n"
           "a.test A 1 127.0.0.2\na.test AAAA 1 ::1\nb.test A 1 127.0.0.3\n"
           "c.test A 1 127.0.0.4\n");
    follow(w, SERVICE("{name: _w._tcp.app.test, type: srv, " TIMES "}"));
    comes_to(w, "_w._tcp.app.test", true,
             "127.0.0.2:8080/5+0 127.0.0.3:8081/30+0 127.0.0.4:9090/2+1 ::1:8080/5+0");
}

static void weight_zero_gets_a_very_small_share(void **state)
{
    struct world *w = *state;

    say(w, "_w._tcp.app.test SRV 1 10 1 80 a.test\n_w._tcp.app.test SRV 1 10 0 80 b.test\n"
           "a.test A 1 127.0.0.2\nb.test A 1 127.0.0.3\n");
    follow(w, SERVICE("{name: _w._tcp.app.test, type: srv, " TIMES "}"));
    comes_to(w, "_w._tcp.app.test", true, "127.0.0.2:80/1000+0 127.0.0.3:80/1+0");
}

static void the_target_dot_withdraws_a_service_once_the_format_allows(void **state)
{
    struct world *w = *state;

    say(w, "_w._tcp.app.test SRV 1 10 1 80 a.test\na.test A 1 127.0.0.2\n");
    follow(w, SERVICE("{name: _w._tcp.app.test, type: srv, " TIMES "}"));
    comes_to(w, "_w._tcp.app.test", true, "127.0.0.2:80/1+0");
    say(w, "_w._tcp.app.test SRV 1 0 0 0 .\n");
    passes(w, DISCOVER_NOT_FOUND, 1);
    comes_to(w, "_w._tcp.app.test", true, "127.0.0.2:80/1+0");
    discover_allow_empty(w->discover, true);
    comes_to(w, "_w._tcp.app.test", true, "-");
}

static void silent_names_do_not_delay_another(void **state)
{
    struct world *w = *state;
    char zone[2048] = "app.test A 1 127.0.0.2\n", names[2048] = "", service[4096];

    for (int i = 0; i < 2 * DISCOVER_BURST_MAX; i++) {
        snprintf(zone + strlen(zone), sizeof zone - strlen(zone), "s%d.test SILENT\n", i);
        snprintf(names + strlen(names), sizeof names - strlen(names),
                 "{name: s%d.test, port: 80}, ", i);
    }
    say(w, zone);
    snprintf(service, sizeof service, SERVICE("%s{name: app.test, port: 80}"), names);
    follow(w, service);
    comes_to(w, "app.test", false, "127.0.0.2");
    assert_int_equal(discover_counts(w->discover)->lookups[DISCOVER_TIMEOUT], 0);
}

static void without_addresses_the_next_priority_counts(void **state)
{
    struct world *w = *state;

    say(w, "_w._tcp.app.test SRV 1 10 5 8080 gone.test\n"
           "_w._tcp.app.test SRV 1 20 1 9090 c.test\n"
           "c.test A 1 127.0.0.4\n");
    follow(w, SERVICE("{name: _w._tcp.app.test, type: srv, " TIMES "}"));
    comes_to(w, "_w._tcp.app.test", true, "127.0.0.4:9090/1+1");
}

static void a_target_that_fails_keeps_its_addresses(void **state)
{
    struct world *w = *state;

    say(w, "_w._tcp.app.test SRV 1 10 0 8080 a.test\n"
           "_w._tcp.app.test SRV 1 10 0 8080 b.test\n"
           "a.test A 1 127.0.0.2\nb.test A 1 127.0.0.3\n");
    follow(w, SERVICE("{name: _w._tcp.app.test, type: srv, " TIMES "}"));
    comes_to(w, "_w._tcp.app.test", true, "127.0.0.2:8080/1+0 127.0.0.3:8080/1+0");
    say(w, "_w._tcp.app.test SRV 1 10 0 8080 a.test\n"
           "_w._tcp.app.test SRV 1 10 0 8080 b.test\n"
           "a.test SERVFAIL\nb.test A 1 127.0.0.4\n");
    comes_to(w, "_w._tcp.app.test", true, "127.0.0.2:8080/1+0 127.0.0.4:8080/1+0");
}

static void what_is_too_long_for_a_datagram_comes_by_tcp(void **state)
{
    struct world *w = *state;
    char zone[4096] = "big.test TRUNCATE\n";

    for (int i = 1; i <= 80; i++) {
        size_t used = strlen(zone);
        snprintf(zone + used, sizeof zone - used, "big.test A 60 10.0.0.%d\n", i);
    }
    say(w, zone);
    follow(w, SERVICE("{name: big.test, port: 80}"));
    passes(w, DISCOVER_OK, 1);
    assert_int_equal(discover_counts(w->discover)->endpoints, 64);
    assert_int_equal(discover_counts(w->discover)->addresses_dropped, 16);
}

static void an_unused_name_is_forgotten(void **state)
{
    struct world *w = *state;

    say(w, "app.test A 1 127.0.0.2\nnew.test A 1 127.0.0.3\n");
    follow(w, SERVICE("{name: app.test, port: 80, " TIMES "}"));
    comes_to(w, "app.test", false, "127.0.0.2");
    follow(w, SERVICE("{name: new.test, port: 80, " TIMES "}"));
    comes_to(w, "new.test", false, "127.0.0.3");
    comes_to(w, "app.test", false, "-");
    assert_int_equal(discover_counts(w->discover)->names, 1);
    discover_follow(w->discover, NULL);
    assert_int_equal(discover_counts(w->discover)->endpoints, 0);
}

struct accord {
    struct discover_set set;
    uint64_t index;
};

static uint64_t agreed(void *owner, struct slice name, bool is_srv,
                       struct discover_set *ret_set)
{
    const struct accord *accord = owner;
    (void)name, (void)is_srv;

    *ret_set = accord->set;
    return accord->index;
}

static bool take_news(void *owner, struct slice name, bool is_srv,
                      const struct discover_set *set)
{
    struct accord *accord = owner;
    (void)name, (void)is_srv;

    accord->set = *set;
    accord->index++;
    return true;
}

static void the_resolver_serves_its_result_only_after_agreement(void **state)
{
    struct world *w = *state;
    struct accord accord = {.index = 0};

    say(w, "app.test A 1 127.0.0.2\n");
    discover_turn(w->discover, DISCOVER_RESOLVES);
    follow(w, SERVICE("{name: app.test, port: 80, " TIMES "}"));
    passes(w, DISCOVER_OK, 1);
    comes_to(w, "app.test", false, "-");
    discover_each_unrecorded(w->discover, take_news, &accord);
    assert_int_equal(accord.index, 1);
    discover_agree(w->discover, agreed, &accord);
    comes_to(w, "app.test", false, "127.0.0.2");
    assert_true(discover_is_settled(w->discover));
    discover_each_unrecorded(w->discover, take_news, &accord);
    assert_int_equal(accord.index, 1);
    assert_int_equal(discover_counts(w->discover)->index, 1);
}

static void as_many_names_as_apply_accepts_get_their_endpoints(void **state)
{
    struct world *w = *state;
    struct accord accord = {.set.count = 1, .index = 1};
    struct buffer text;
    char last[32], address[32];

    buffer_init(&text, 0);
    buffer_printf(&text,
                  "{apiVersion: gw/v1, kind: Service, metadata: {name: s}, spec: {dns: [");
    for (int i = 0; i < CONFIG_DNS_NAMES_MAX; i++) {
        snprintf(last, sizeof last, "n%d.test", i);
        buffer_printf(&text, "{name: %s, port: 80}, ", last);
    }
    buffer_append(&text, "]}}", sizeof "]}}");
    discover_turn(w->discover, DISCOVER_FOLLOWS);
    follow(w, text.data);
    discover_agree(w->discover, agreed, &accord);
    assert_int_equal(discover_counts(w->discover)->endpoints, CONFIG_DNS_NAMES_MAX);
    known(w, last, false, address, sizeof address);
    assert_string_equal(address, "0.0.0.0");
    buffer_deinit(&text);
}

static void a_follower_uses_the_agreed_result_and_sends_no_queries(void **state)
{
    struct world *w = *state;
    struct accord accord = {.index = 0};

    say(w, "app.test A 1 127.0.0.2\n");
    follow(w, SERVICE("{name: app.test, port: 80, " TIMES "}"));
    comes_to(w, "app.test", false, "127.0.0.2");
    accord.set.items[0].port = 1;
    accord.set.items[0].bytes[0] = 10;
    accord.set.count = 1;
    accord.index = 5;
    discover_turn(w->discover, DISCOVER_FOLLOWS);
    discover_agree(w->discover, agreed, &accord);
    comes_to(w, "app.test", false, "10.0.0.0");
    uint64_t asked = discover_counts(w->discover)->lookups[DISCOVER_OK];
    assert_int_equal(discover_counts(w->discover)->alone, 0);
    discover_turn(w->discover, DISCOVER_ALONE);
    comes_to(w, "app.test", false, "127.0.0.2");
    assert_true(discover_counts(w->discover)->lookups[DISCOVER_OK] > asked);
    assert_int_equal(discover_counts(w->discover)->alone, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_start, world_end)

static void the_additional_section_serves_targets_that_do_not_resolve(void **state)
{
    struct world *w = *state;

    say(w, "_s._tcp.test SRV 1 0 1 80 a.test\n_s._tcp.test SRV 1 0 1 80 b.test\n"
           "_s._tcp.test EXTRA 1 A.test 127.0.0.2\n_s._tcp.test EXTRA 1 b.test 127.0.0.8\n"
           "_s._tcp.test EXTRA 1 other.test 127.0.0.9\nb.test A 1 127.0.0.3\n");
    follow(w, SERVICE("{name: _s._tcp.test, type: srv, " TIMES "}"));
    comes_to(w, "_s._tcp.test", true, "127.0.0.2:80/1+0 127.0.0.3:80/1+0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_additional_section_serves_targets_that_do_not_resolve, world_start,
            world_end),
        TEST(addresses_of_both_families_come_and_go),
        TEST(the_same_in_another_order_is_no_news),
        TEST(a_name_is_asked_again_no_sooner_than_its_least_time),
        TEST(and_no_later_than_its_longest),
        TEST(a_failure_keeps_the_last_answer),
        TEST(an_address_stands_for_itself),
        TEST(silence_is_a_timeout_and_holds_nothing_up_for_long),
        TEST(srv_records_stand_by_priority),
        TEST(weight_zero_gets_a_very_small_share),
        TEST(the_target_dot_withdraws_a_service_once_the_format_allows),
        TEST(silent_names_do_not_delay_another),
        TEST(without_addresses_the_next_priority_counts),
        TEST(a_target_that_fails_keeps_its_addresses),
        TEST(what_is_too_long_for_a_datagram_comes_by_tcp),
        TEST(an_unused_name_is_forgotten),
        TEST(the_resolver_serves_its_result_only_after_agreement),
        TEST(a_follower_uses_the_agreed_result_and_sends_no_queries),
        TEST(as_many_names_as_apply_accepts_get_their_endpoints),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
