/* Leases of cluster rate limits, from the Cluster resource to the granting node, in
 * simulated time. */
#include "node/runtime_config/runtime_config.h"
#include "resilience/quota/quota_owner.h"
#include "tests/unit/node/object.h"

static const struct quota_node nodes[] = {{1, 7, QUOTA_BY_DEMAND}, {2, 7, QUOTA_BY_DEMAND}};
static struct quota_leases leases;
static struct quota_lead lead;
static struct quota_record record;
static uint64_t now_ms;

static void deal(void)
{
    struct quota_record next;

    if (!quota_lead_next(&lead, &record, nodes, 2, leases, now_ms, &next))
        return;
    quota_lead_settled(&lead);
    record = next;
}

/* Two nodes have gone by these `quotas` for a minute. */
static void begin(const char *quotas)
{
    struct health_state *health_state = health_state_new();
    struct runtime_config *runtime = NULL;
    struct catalog catalog;
    struct error err;
    char text[256];

    snprintf(text, sizeof text,
             GW "kind: Cluster\nmetadata: {name: c}\nspec: {quotas: %s}\n", quotas);
    catalog_init(&catalog);
    put_object(&catalog, text);
    assert_int_equal(
        runtime_config_compile(&catalog,
                               &(struct compile_options){.revision = 1,
                                                         .node_name = SLICE("eu-1"),
                                                         .node_region = SLICE("eu"),
                                                         .health_state = health_state},
                               &runtime, &err),
        GW_OK);
    leases = runtime_config_settings(runtime)->quota_leases;
    runtime_config_unref(runtime);
    health_state_free(health_state);
    catalog_deinit(&catalog);

    record = (struct quota_record){0};
    quota_lead_begin(&lead, 0);
    for (now_ms = 10; now_ms < 60000; now_ms += 10) {
        quota_lead_heard(&lead, 1, record.version, now_ms);
        quota_lead_heard(&lead, 2, record.version, now_ms);
        deal();
    }
}

/* Of the first range, confirmed just now. */
static struct quota_owner *new_owner(void)
{
    struct quota_owner *owner = quota_owner_new(1, 100);

    quota_owner_record(owner, &record, record.ranges[0].owner);
    quota_owner_confirmed(owner, record.version, 1, now_ms, now_ms);
    return owner;
}

/* The parts that a node is granted which asks for all; -1: it is not answered. */
static int64_t granted(struct quota_owner *owner, uint64_t node, uint64_t at_ms)
{
    const struct quota_ask ask = {.node = node,
                                  .key = 16,
                                  .burst = 100,
                                  .span_us = 1000000,
                                  .demand = QUOTA_WHOLE,
                                  .is_strict = true};
    struct quota_grant grant;

    return quota_owner_ask(owner, &ask, at_ms, &grant) ? (int64_t)grant.parts : -1;
}

/* A node waits 5 % longer for another node's lease to end, to allow for clock drift. */
static void an_owner_that_is_cut_off_stops_after_its_lease_and_is_replaced(void **state)
{
    (void)state;
    begin("{ownership: 8s}");
    const uint64_t cut_off = record.ranges[0].owner, since_ms = now_ms;
    quota_lead_heard(&lead, cut_off, record.version, now_ms);
    assert_true(quota_lead_answer(&lead, &record, cut_off, now_ms) & 1);
    struct quota_owner *owner = new_owner();
    assert_true(granted(owner, 1, since_ms + 7990) > 0);
    assert_int_equal(granted(owner, 1, since_ms + 8000), -1);
    quota_owner_free(owner);

    while (record.ranges[0].owner == cut_off && now_ms < since_ms + 60000) {
        now_ms += 10;
        quota_lead_heard(&lead, 3 - cut_off, record.version, now_ms);
        deal();
    }
    assert_int_equal(now_ms - since_ms, 8400);
}

static void what_was_granted_goes_to_another_once_the_grant_is_over(void **state)
{
    (void)state;
    begin("{ownership: 15s, grant: 3s}");
    struct quota_owner *owner = new_owner();
    assert_int_equal(granted(owner, 1, now_ms + 3140), -1); /* the last owner's may hold */
    now_ms += 3150;
    assert_int_equal(granted(owner, 1, now_ms), QUOTA_WHOLE);
    assert_int_equal(granted(owner, 2, now_ms + 3140), 0);
    assert_int_equal(granted(owner, 2, now_ms + 3160), QUOTA_WHOLE);
    quota_owner_free(owner);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_owner_that_is_cut_off_stops_after_its_lease_and_is_replaced),
        cmocka_unit_test(what_was_granted_goes_to_another_once_the_grant_is_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
