/* What a Webhook's receiver is sent, and when, in simulated time. */
#include "node/control/events/webhook.h"

#include "raft/fsm/events.h"
#include "tests/unit/node/control/outside.h"
#include "tests/unit/raft/machine.h"

#include "base/time.h"
#include "model/catalog/config_limits.h"

#define URL     "url: 'http://hooks.example:8080/in?from=gw'"
#define TICK_MS 200

static struct machine machine;
static struct webhooks *webhooks;

static void begin(const char *spec)
{
    outside_open("Webhook", spec);
    m_init(&machine);
    assert_int_equal(format_put(machine.txn, 1, FORMAT_NEWEST), GW_OK);
    assert_int_equal(txn_commit(machine.txn), GW_OK);
    control.env = machine.s.env;
    webhooks = webhooks_new(&control);
}

static int end(void **state)
{
    (void)state;
    webhooks_stop(webhooks);
    webhooks_free(webhooks);
    assert_int_equal(env_begin_write(machine.s.env, &machine.txn), GW_OK);
    m_deinit(&machine);
    outside_close();
    return 0;
}

static void happens(enum event_type type, const char *region, const char *value)
{
    struct buffer command;

    buffer_init(&command, 0);
    assert_true(event_encode(&command, &(struct command_header){.wall_ms = time_wall_ms()},
                             &(struct event){.type = type,
                                             .region = slice_from_string(region),
                                             .value = slice_from_string(value)}));
    assert_int_equal(env_begin_write(machine.s.env, &machine.txn), GW_OK);
    assert_int_equal(m_apply(&machine, &command), GW_OK);
    assert_int_equal(txn_commit(machine.txn), GW_OK);
}

/* How long it is until the next post; 0: there is none in an hour. */
static uint64_t next_post_ms(void)
{
    const unsigned count = sent.count;

    for (uint64_t waited_ms = TICK_MS; waited_ms <= 3600000; waited_ms += TICK_MS) {
        fake_client_advance(TICK_MS);
        webhooks_tick(webhooks, now_ms);
        if (sent.count != count)
            return waited_ms;
    }
    return 0;
}

/* The values of all events that are posted from now on; each is taken. */
static const char *all_told(void)
{
    static char values[128];
    size_t size = 0;

    while (next_post_ms() != 0) {
        const char *value = strstr(sent.request, "\"value\":\"");
        assert_non_null(value);
        values[size++] = value[9];
        outside_answers(200);
    }
    values[size] = '\0';
    return values;
}

static void an_event_is_posted_to_the_url(void **state)
{
    (void)state;
    begin(URL);
    happens(EVENT_DRILL, "", "a");
    assert_string_equal(all_told(), "a");
    assert_string_equal(sent.url, "http://hooks.example:8080/in?from=gw");
    assert_non_null(
        strstr(sent.request, "POST /in?from=gw HTTP/1.1\r\nhost: hooks.example:8080\r\n"));
    assert_null(strstr(sent.request, "gw-signature"));
}

static void only_the_events_that_are_named_are_posted(void **state)
{
    (void)state;
    begin(URL ", events: [drill, desired-nodes]");
    happens(EVENT_DRILL, "", "a");
    happens(EVENT_BAN, "", "b");
    happens(EVENT_DESIRED_NODES, "us", "c");
    assert_string_equal(all_told(), "ac");
}

static void only_events_of_its_regions_are_posted(void **state)
{
    (void)state;
    begin(URL ", regions: [eu, ap]");
    happens(EVENT_DRILL, "eu", "a");
    happens(EVENT_DRILL, "us", "b");
    happens(EVENT_DRILL, "", "c");
    happens(EVENT_BAN, "ap", "d");
    assert_string_equal(all_told(), "ad");
}

static void its_headers_go_along(void **state)
{
    (void)state;
    begin(URL ", headers: {authorization: {inline: Bearer 123}, x-team: {inline: ops}}");
    happens(EVENT_DRILL, "", "a");
    assert_string_equal(all_told(), "a");
    assert_non_null(strstr(sent.request, "\r\nauthorization: Bearer 123\r\n"));
    assert_non_null(strstr(sent.request, "\r\nx-team: ops\r\n"));
}

static void time_and_body_are_signed_with_its_secret(void **state)
{
    struct buffer ours;

    (void)state;
    begin(URL ", secret: {inline: a word}");
    happens(EVENT_DRILL, "", "a");
    assert_string_equal(all_told(), "a");
    const char *theirs = strstr(sent.request, "\r\ngw-signature: t=");
    assert_non_null(theirs);
    theirs = strstr(theirs, "t=");
    buffer_init(&ours, 0);
    webhook_sign(SLICE("a word"), strtoull(theirs + 2, NULL, 10),
                 slice_from_string(strstr(theirs, "\r\n\r\n") + 4), &ours);
    assert_memory_equal(theirs, ours.data, ours.size);
    buffer_deinit(&ours);
}

static void a_delivery_that_times_out_is_retried(void **state)
{
    (void)state;
    begin(URL ", timeout: 20s");
    happens(EVENT_DRILL, "", "a");
    assert_int_equal(next_post_ms(), TICK_MS);
    assert_int_equal(next_post_ms(), 20000 + 1000);
}

static void the_wait_doubles_from_a_second_to_five_minutes(void **state)
{
    static const uint64_t waits_s[] = {1, 2, 4, 8, 16, 32, 64, 128, 256};

    (void)state;
    begin(URL ", retries: 100");
    happens(EVENT_DRILL, "", "a");
    happens(EVENT_DRILL, "", "b");
    assert_int_equal(next_post_ms(), TICK_MS);
    for (size_t i = 0; i < 100; i++) {
        outside_answers(503);
        assert_int_equal(next_post_ms(), 1000 * (i < 9 ? waits_s[i] : 300));
    }
    outside_answers(200);
    assert_int_equal(next_post_ms(), TICK_MS); /* the next one starts over */
    outside_answers(503);
    assert_int_equal(next_post_ms(), 1000);
}

static void after_its_retries_an_event_is_dropped_and_counted(void **state)
{
    (void)state;
    begin(URL ", retries: 2");
    happens(EVENT_DRILL, "", "a");
    happens(EVENT_DRILL, "", "b");
    for (int i = 0; i < 3; i++) {
        assert_int_not_equal(next_post_ms(), 0);
        assert_non_null(strstr(sent.request, "\"value\":\"a\""));
        outside_answers(500);
    }
    assert_string_equal(all_told(), "b");
    assert_int_equal(webhooks_counts(webhooks)->retried, 2);
    assert_int_equal(webhooks_counts(webhooks)->dropped, 1);
}

static void retry_after_delays_the_retry_and_the_next_event(void **state)
{
    const struct http_outcome busy = {.status = 429, .retry_after_ms = 40000};

    (void)state;
    begin(URL ", retries: 1");
    happens(EVENT_DRILL, "", "a");
    happens(EVENT_DRILL, "", "b");
    assert_int_equal(next_post_ms(), TICK_MS);
    fake_client_respond(busy);
    assert_int_equal(next_post_ms(), 40000);
    fake_client_respond(busy);
    assert_int_equal(next_post_ms(), 40000);
    assert_non_null(strstr(sent.request, "\"value\":\"b\""));
}

/* The newest is the first by name. It and "one", the last by name, want the event. */
static void of_too_many_webhooks_the_oldest_get_events(void **state)
{
    (void)state;
    begin(URL);
    for (unsigned i = 0; i < CONFIG_WEBHOOKS_MAX; i++) {
        struct diagnostics diagnostics;
        char text[200];
        diagnostics_init(&diagnostics);
        snprintf(text, sizeof text,
                 GW "kind: Webhook\nmetadata: {name: a%u}\nspec: {" URL ", events: [%s]}",
                 i, i == 0 ? "drill" : "ban");
        struct resource *resource = decode_text(text, &diagnostics);
        resource->create_revision = CONFIG_WEBHOOKS_MAX - i;
        assert_true(catalog_put(&control.visible->catalog, resource));
        resource_unref(resource);
        diagnostics_deinit(&diagnostics);
    }
    assert_int_equal(next_post_ms(), 0);
    happens(EVENT_DRILL, "", "a");
    assert_string_equal(all_told(), "a");
    assert_int_equal(webhooks_state(webhooks, SLICE("one")).sent, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_event_is_posted_to_the_url, end),
        cmocka_unit_test_teardown(only_the_events_that_are_named_are_posted, end),
        cmocka_unit_test_teardown(only_events_of_its_regions_are_posted, end),
        cmocka_unit_test_teardown(its_headers_go_along, end),
        cmocka_unit_test_teardown(of_too_many_webhooks_the_oldest_get_events, end),
        cmocka_unit_test_teardown(time_and_body_are_signed_with_its_secret, end),
        cmocka_unit_test_teardown(a_delivery_that_times_out_is_retried, end),
        cmocka_unit_test_teardown(the_wait_doubles_from_a_second_to_five_minutes, end),
        cmocka_unit_test_teardown(after_its_retries_an_event_is_dropped_and_counted, end),
        cmocka_unit_test_teardown(retry_after_delays_the_retry_and_the_next_event, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
