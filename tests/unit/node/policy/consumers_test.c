/* The index of Consumers: their attributes, and its incremental updates. */
#include "node/policy/consumers.h"

#include "base/rng.h"
#include "node/policy/limits/calendar_quota.h"
#include "node/policy/policy.h"
#include "tests/unit/node/object.h"

static struct catalog catalog;
static struct catalog indexed; /* the catalog of `current` */
static struct consumers *current;

static int begin(void **state)
{
    (void)state;
    catalog_init(&catalog);
    catalog_init(&indexed);
    return 0;
}

static int end(void **state)
{
    (void)state;
    catalog_deinit(&catalog);
    catalog_deinit(&indexed);
    consumers_free(current);
    current = NULL;
    return 0;
}

static void put_named(const char *name, const char *spec)
{
    char text[1024];

    snprintf(text, sizeof text, GW "kind: Consumer\nmetadata: {name: %s}\nspec: {%s}\n",
             name, spec);
    put_object(&catalog, text);
}

/* Consumer ann, with a token's subject and these fields. */
static void put(const char *fields)
{
    char spec[256];

    snprintf(spec, sizeof spec, "jwtSubjects: ['https://id.example|ann']%s", fields);
    put_named("ann", spec);
}

static struct consumers *update(uint64_t no_quorum_ms)
{
    struct consumers *next = consumers_new(current, &indexed, &catalog,
                                           &(struct consumers_options){no_quorum_ms});

    assert_non_null(next);
    consumers_free(current);
    catalog_deinit(&indexed);
    catalog_clone(&catalog, &indexed);
    return current = next;
}

static const struct consumer *ann(uint64_t alone_ms, struct consumers **ret_consumers)
{
    *ret_consumers = update(alone_ms);
    assert_non_null(*ret_consumers);
    const struct credential *credential = consumers_find(
        *ret_consumers, CREDENTIAL_SUBJECT, SLICE("https://id.example|ann"), 1);
    assert_non_null(credential);
    return credential->consumer;
}

static void credentials_end_without_a_quorum(void **state)
{
    struct consumers *consumers;

    (void)state;
    put("");
    assert_false(ann(UINT32_MAX, &consumers)->is_disabled);
    put(", failClosedAfter: 1m");
    assert_false(ann(0, &consumers)->is_disabled);
    assert_false(ann(59999, &consumers)->is_disabled);
    assert_true(ann(60000, &consumers)->is_disabled);
}

static void some_matter_more_than_their_route(void **state)
{
    struct consumers *consumers;

    (void)state;
    put("");
    assert_int_equal(ann(0, &consumers)->own_tier, 0);
    assert_false(consumers_have_tiers(consumers));
    put(", importance: critical");
    assert_int_equal(ann(0, &consumers)->own_tier, POLICY_TIERS);
    assert_true(consumers_have_tiers(consumers));
    put(", importance: best-effort");
    assert_int_equal(ann(0, &consumers)->own_tier, 1);
}

static void the_index_tells_when_the_lack_of_a_quorum_matters(void **state)
{
    (void)state;
    put(", failClosedAfter: 1m");
    assert_true(consumers_are_valid_for(update(0), 59999));
    assert_false(consumers_are_valid_for(current, 60000));
    assert_true(consumers_are_valid_for(update(70000), UINT32_MAX));
    assert_false(consumers_are_valid_for(current, 59999));
}

static const struct credential *subject(const char *text)
{
    return consumers_find(current, CREDENTIAL_SUBJECT, slice_from_string(text), 1);
}

static void a_change_keeps_the_other_consumers(void **state)
{
    (void)state;
    put("");
    put_named("bob", "jwtSubjects: ['https://id.example|bob']");
    update(0);
    const struct credential *bob = subject("https://id.example|bob");
    put(", disabled: true");
    update(0);
    assert_ptr_equal(subject("https://id.example|bob"), bob);
    assert_true(subject("https://id.example|ann")->consumer->is_disabled);
}

static void append_warning(void *context, const char *text)
{
    buffer_printf(context, "%s\n", text);
}

static void a_shared_credential_is_rejected_until_one_consumer_drops_it(void **state)
{
    struct buffer warnings;

    (void)state;
    buffer_init(&warnings, 0);
    put_named("bob", "jwtSubjects: ['https://id.example|ann']");
    update(0);
    put("");
    update(0);
    update(0);
    assert_true(subject("https://id.example|ann")->is_ambiguous);
    consumers_each_warning(current, 10, append_warning, &warnings);
    assert_true(
        slice_starts_with(buffer_slice(&warnings), SLICE("Consumers ann and bob have")));
    put_named("bob", "jwtSubjects: ['https://id.example|bob']");
    update(0);
    assert_false(subject("https://id.example|ann")->is_ambiguous);
    buffer_reset(&warnings);
    consumers_each_warning(current, 10, append_warning, &warnings);
    assert_int_equal(warnings.size, 0);
    buffer_deinit(&warnings);
}

#define NAMES  40u
#define BCRYPT "$2b$10$abcdefghijklmnopqrstuuABCDEFGHIJKLMNOPQRSTUVWXYZ%04uu"

static void every_user_serves_as_a_decoy(void **state)
{
    unsigned uses[3] = {0};
    char name[16], spec[160];

    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        snprintf(name, sizeof name, "c%u", i);
        snprintf(spec, sizeof spec, "basic: {user: u%u, bcrypt: '" BCRYPT "'}", i, i);
        put_named(name, spec);
    }
    update(0);
    for (unsigned i = 0; i < 900; i++) {
        snprintf(name, sizeof name, "unknown%u", i);
        const struct slice hash = consumers_decoy_hash(current, slice_from_string(name));
        uses[hash.data[hash.size - 2] - '0']++;
    }
    for (unsigned i = 0; i < 3; i++)
        assert_in_range(uses[i], 220, 380);
}

static void change_at_random(struct rng *rng)
{
    static const char *const extras[] = {
        "",
        ", disabled: true",
        ", groups: [a, b]",
        ", importance: critical",
        ", failClosedAfter: 2s",
        ", failClosedAfter: 5s",
        ", quota: {limit: 9, per: day, timeZone: Europe/Berlin}",
        ", quota: {limit: 7, per: day, timeZone: Missing/Zone}"};
    char name[16], spec[512];

    snprintf(name, sizeof name, "c%u", (unsigned)rng_below(rng, NAMES / 4));
    if (rng_below(rng, 3) == 0) {
        catalog_delete(&catalog, KIND_CONSUMER, slice_from_string(name));
        return;
    }
    snprintf(spec, sizeof spec,
             "jwtSubjects: ['https://id.example|%u'], certificates: [h%u.example], basic: "
             "{user: u%u, bcrypt: '" BCRYPT "'}%s",
             (unsigned)rng_below(rng, NAMES), (unsigned)rng_below(rng, NAMES),
             (unsigned)rng_below(rng, NAMES), (unsigned)rng_below(rng, NAMES),
             extras[rng_below(rng, sizeof extras / sizeof *extras)]);
    put_named(name, spec);
}

static void describe_credential(struct buffer *out, const struct consumers *consumers,
                                enum credential_kind kind, const char *text)
{
    const struct credential *found =
        consumers_find(consumers, kind, slice_from_string(text), 1);

    if (found == NULL)
        return;
    const struct consumer *owner = found->consumer;
    buffer_printf(out, "%s: %.*s %d %d %d %.*s %llu\n", text, SLICE_ARG(owner->name),
                  found->is_ambiguous, owner->is_disabled, owner->own_tier,
                  SLICE_ARG(owner->group_list),
                  owner->rate == NULL ? 0
                                      : (unsigned long long)time_zone_day_end_ms(
                                            owner->rate->quota->zone, 0));
}

static void describe(struct buffer *out, const struct consumers *consumers)
{
    char text[64];

    buffer_init(out, 0);
    for (unsigned i = 0; i < NAMES; i++) {
        snprintf(text, sizeof text, "https://id.example|%u", i);
        describe_credential(out, consumers, CREDENTIAL_SUBJECT, text);
        snprintf(text, sizeof text, "h%u.example", i);
        describe_credential(out, consumers, CREDENTIAL_CERT_DNS, text);
        snprintf(text, sizeof text, "u%u", i);
        describe_credential(out, consumers, CREDENTIAL_USER, text);
        buffer_append_slice(out, consumers_decoy_hash(consumers, slice_from_string(text)));
    }
    buffer_printf(out, "%d %d\n", consumers_have_tiers(consumers),
                  consumers_have_quotas(consumers));
    consumers_each_warning(consumers, 100, append_warning, out);
    buffer_append_byte(out, '\0');
}

static void an_updated_index_equals_a_new_one(void **state)
{
    struct buffer incremental, full;
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (unsigned round = 0; round < 1000; round++) {
        const struct consumers_options options = {rng_below(&rng, 7) * 1000};
        for (uint64_t left = rng_below(&rng, 4); left > 0; left--)
            change_at_random(&rng);
        struct consumers *fresh = consumers_new(NULL, NULL, &catalog, &options);
        describe(&incremental, update(options.no_quorum_ms));
        describe(&full, fresh);
        assert_string_equal(incremental.data, full.data);
        consumers_free(fresh);
        buffer_deinit(&incremental);
        buffer_deinit(&full);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(credentials_end_without_a_quorum, begin, end),
        cmocka_unit_test_setup_teardown(some_matter_more_than_their_route, begin, end),
        cmocka_unit_test_setup_teardown(the_index_tells_when_the_lack_of_a_quorum_matters,
                                        begin, end),
        cmocka_unit_test_setup_teardown(a_change_keeps_the_other_consumers, begin, end),
        cmocka_unit_test_setup_teardown(
            a_shared_credential_is_rejected_until_one_consumer_drops_it, begin, end),
        cmocka_unit_test_setup_teardown(every_user_serves_as_a_decoy, begin, end),
        cmocka_unit_test_setup_teardown(an_updated_index_equals_a_new_one, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
