/* When an issuer is asked for its keys, and how long they are used: in simulated time. The
 * linker puts the test in place of the clock, the timer and fetch.c (--wrap). */
#include "node/control/issuers.h"

#include "node/control/fetch.h"
#include "pki/jwks.h"
#include "tests/unit/node/object.h"

#define URL "url: 'http://127.0.0.1:81/keys'"
/* Any 32 bytes are a public key of Ed25519. */
#define KEYS(kid)                                                          \
    "{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"kid\":\"" kid "\"," \
    "\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}]}"

static uv_loop_t loop;
static struct catalog catalog;
static struct issuers *issuers;
static uint64_t now_ms;

static struct {
    uv_timer_t *timer;
    uv_timer_cb run;
    uint64_t every_ms;
} ticks;

/* The last fetch. */
static struct {
    char url[128];
    fetch_done_fn done; /* NULL: it is answered, or given up */
    void *owner;
} asked;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's */
uint64_t __wrap_instant_monotonic_ms(void);
__typeof__(uv_timer_start) __wrap_uv_timer_start;
__typeof__(fetch_start) __wrap_fetch_start;
__typeof__(fetch_cancel) __wrap_fetch_cancel;
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

uint64_t __wrap_instant_monotonic_ms(void)
{
    return now_ms;
}

int __wrap_uv_timer_start(uv_timer_t *timer, uv_timer_cb run, uint64_t first_ms,
                          uint64_t every_ms)
{
    (void)first_ms;
    ticks.timer = timer;
    ticks.run = run;
    ticks.every_ms = every_ms;
    return 0;
}

struct fetch *__wrap_fetch_start(uv_loop_t *on, struct slice url, struct tls_context *tls,
                                 uint64_t timeout_ms, fetch_done_fn done, void *owner,
                                 struct error *err)
{
    (void)on, (void)tls, (void)timeout_ms, (void)err;
    snprintf(asked.url, sizeof asked.url, "%.*s", SLICE_ARG(url));
    asked.done = done;
    asked.owner = owner;
    return (struct fetch *)&asked;
}

void __wrap_fetch_cancel(struct fetch *fetch)
{
    if (fetch != NULL)
        asked.done = NULL;
}

static void changed(void *owner)
{
    (void)owner;
}

static void begin(const char *spec)
{
    char text[512];

    snprintf(text, sizeof text,
             GW "kind: Jwks\nmetadata: {name: id}\n"
                "spec: {issuer: 'http://127.0.0.1:80/id', %s}\n",
             spec);
    catalog_init(&catalog);
    put_object(&catalog, text);
    now_ms = 1000;
    uv_loop_init(&loop);
    issuers = issuers_open(&loop, changed, NULL, NULL);
    issuers_follow(issuers, &catalog);
}

static int end(void **state)
{
    (void)state;
    issuers_close(issuers);
    uv_run(&loop, UV_RUN_DEFAULT);
    issuers_free(issuers);
    catalog_deinit(&catalog);
    return uv_loop_close(&loop);
}

/* NULL: it fails. */
static void answers(const char *body)
{
    const fetch_done_fn done = asked.done;

    assert_non_null(done);
    asked.done = NULL;
    done(asked.owner, body == NULL ? (struct slice){NULL, 0} : slice_from_string(body),
         "it answers 503");
}

static void tick(void)
{
    now_ms += ticks.every_ms;
    ticks.run(ticks.timer);
}

/* How long it is until a fetch begins or is given up; an hour at most. */
static uint64_t next_change_ms(void)
{
    const uint64_t begun_ms = now_ms;
    const fetch_done_fn before = asked.done;

    while (asked.done == before && now_ms < begun_ms + 3600000)
        tick();
    return now_ms - begun_ms;
}

/* As a worker with a token of that key finds it, and tells when it does not. */
static bool knows(const char *kid)
{
    const struct compile_keys *keys = issuers_lend(issuers);
    struct jwks *jwks = NULL;
    unsigned *wanted;
    struct error err;
    const bool is_known = keys->get(keys->owner, catalog_any(&catalog, KIND_JWKS), &jwks,
                                    &wanted, &err) == GW_OK &&
                          slice_equal(jwks->keys[0].kid, slice_from_string(kid));

    jwks_unref(jwks);
    if (!is_known)
        *wanted = 1;
    return is_known;
}

static void keys_are_fetched_from_the_url(void **state)
{
    (void)state;
    begin(URL);
    assert_string_equal(asked.url, "http://127.0.0.1:81/keys");
    answers(KEYS("a"));
    assert_true(knows("a"));
}

static void without_an_url_the_issuer_says_where_they_are(void **state)
{
    (void)state;
    begin("");
    assert_string_equal(asked.url,
                        "http://127.0.0.1:80/id/.well-known/openid-configuration");
    answers("{\"issuer\":\"http://127.0.0.1:80/id\",\"jwks_uri\":\"http://[::1]/k\"}");
    assert_string_equal(asked.url, "http://[::1]/k");
    answers(KEYS("a"));
    assert_true(knows("a"));
}

static void keys_are_refreshed_though_nobody_misses_any(void **state)
{
    (void)state;
    begin(URL ", refresh: 3m");
    answers(KEYS("a"));
    assert_int_equal(next_change_ms(), 180000);
    assert_true(knows("a"));
    answers(KEYS("b"));
    assert_true(knows("b"));
    assert_int_equal(next_change_ms(), 180000);
}

static void an_unknown_key_has_them_fetched_but_not_at_once(void **state)
{
    (void)state;
    begin(URL ", refetchEvery: 45s");
    answers(KEYS("a"));
    assert_false(knows("b"));
    assert_int_equal(next_change_ms(), 45000);
    answers(KEYS("b"));
    assert_true(knows("b"));
    assert_int_equal(next_change_ms(), 600000);
}

static void while_the_issuer_fails_its_keys_are_used_for_a_time(void **state)
{
    (void)state;
    begin(URL ", staleFor: 20m");
    answers(KEYS("a"));
    next_change_ms();
    const uint64_t failing_ms = now_ms;
    while (knows("a") && now_ms < failing_ms + 3600000) {
        if (asked.done != NULL)
            answers(NULL);
        tick();
    }
    assert_int_equal(now_ms - failing_ms, 20 * 60000);
}

static void an_issuer_is_waited_for_until_the_timeout(void **state)
{
    (void)state;
    begin(URL ", timeout: 20s");
    assert_non_null(asked.done);
    assert_int_equal(next_change_ms(), 20000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(keys_are_fetched_from_the_url, end),
        cmocka_unit_test_teardown(without_an_url_the_issuer_says_where_they_are, end),
        cmocka_unit_test_teardown(keys_are_refreshed_though_nobody_misses_any, end),
        cmocka_unit_test_teardown(an_unknown_key_has_them_fetched_but_not_at_once, end),
        cmocka_unit_test_teardown(while_the_issuer_fails_its_keys_are_used_for_a_time, end),
        cmocka_unit_test_teardown(an_issuer_is_waited_for_until_the_timeout, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
