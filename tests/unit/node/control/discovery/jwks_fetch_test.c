/* When an issuer is asked for its keys, and how long they are used: in simulated time. The
 * linker puts the test in place of the clock, the timer and the HTTP client (--wrap). */
#include "node/control/discovery/jwks_fetch.h"
#include "node/policy/jwks_unknown_keys.h"

#include "base/time.h"
#include "node/control/discovery/jwks_cache.h"
#include "pki/jwks.h"
#include "tests/unit/node/control/fake_client.h"
#include "tests/unit/node/object.h"

#include <sys/stat.h>
#include <unistd.h>

#define URL "url: 'http://127.0.0.1:81/keys'"
/* Any 32 bytes are a public key of Ed25519. */
#define KEYS(kid)                                                          \
    "{\"keys\":[{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"kid\":\"" kid "\"," \
    "\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}]}"

static uv_loop_t loop;
static struct catalog catalog;
static struct jwks_fetch *jwks_fetch;
static char data_dir[64], cache_path[96];

static struct {
    uv_timer_t *timer;
    uv_timer_cb run;
    uint64_t every_ms;
} ticks;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's */
__typeof__(uv_timer_start) __wrap_uv_timer_start;
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

int __wrap_uv_timer_start(uv_timer_t *timer, uv_timer_cb run, uint64_t first_ms,
                          uint64_t every_ms)
{
    (void)first_ms;
    ticks.timer = timer;
    ticks.run = run;
    ticks.every_ms = every_ms;
    return 0;
}

static void changed(void *owner)
{
    (void)owner;
}

static bool no_authority(void *owner, struct slice name, struct buffer *out,
                         struct error *err)
{
    (void)owner;
    (void)name;
    (void)out;
    error_set(err, GW_NOT_FOUND, "no such file");
    return false;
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
    fake_client_reset();
    uv_loop_init(&loop);
    jwks_fetch = jwks_fetch_open(&loop, changed, no_authority, NULL);
    if (data_dir[0] != '\0')
        jwks_fetch_open_cache(jwks_fetch, data_dir);
    jwks_fetch_follow(jwks_fetch, &catalog);
}

static int end(void **state)
{
    (void)state;
    jwks_fetch_close(jwks_fetch);
    uv_run(&loop, UV_RUN_DEFAULT);
    jwks_fetch_free(jwks_fetch);
    catalog_deinit(&catalog);
    return uv_loop_close(&loop);
}

/* NULL: it fails. */
static void answers(const char *body)
{
    fake_client_respond((struct http_outcome){.status = body == NULL ? 503 : 200,
                                              .body = slice_from_string(body)});
}

static void tick(void)
{
    fake_client_advance(ticks.every_ms);
    ticks.run(ticks.timer);
}

/* How long it is until a fetch begins or is given up; an hour at most. */
static uint64_t next_change_ms(void)
{
    const uint64_t begun_ms = now_ms;
    const bool before = sent.is_pending;

    while (sent.is_pending == before && now_ms < begun_ms + 3600000)
        tick();
    return now_ms - begun_ms;
}

/* As a worker with a token of that key finds it, and tells when it does not. */
static bool knows(const char *kid)
{
    const struct compile_keys *keys = jwks_fetch_lend(jwks_fetch);
    struct jwks *jwks = NULL;
    struct jwks_unknown_keys *wanted;
    struct error err;
    const bool is_known = keys->get(keys->owner, catalog_any(&catalog, KIND_JWKS), &jwks,
                                    &wanted, &err) == GW_OK &&
                          slice_equal(jwks->keys[0].kid, slice_from_string(kid));

    jwks_unref(jwks);
    if (!is_known)
        jwks_unknown_keys_add(wanted, SLICE("unknown"));
    return is_known;
}

static void keys_are_fetched_from_the_url(void **state)
{
    (void)state;
    begin(URL);
    assert_string_equal(sent.url, "http://127.0.0.1:81/keys");
    answers(KEYS("a"));
    assert_true(knows("a"));
}

static void without_an_url_the_issuer_says_where_they_are(void **state)
{
    (void)state;
    begin("");
    assert_string_equal(sent.url,
                        "http://127.0.0.1:80/id/.well-known/openid-configuration");
    answers("{\"issuer\":\"http://127.0.0.1:80/id\",\"jwks_uri\":\"http://[::1]/k\"}");
    assert_string_equal(sent.url, "http://[::1]/k");
    answers(KEYS("a"));
    assert_true(knows("a"));
}

static void keys_are_refreshed_even_when_none_is_missing(void **state)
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
        if (sent.is_pending)
            answers(NULL);
        tick();
    }
    assert_int_equal(now_ms - failing_ms, 20 * 60000);
}

static void an_issuer_is_waited_for_until_the_timeout(void **state)
{
    (void)state;
    begin(URL ", timeout: 20s");
    assert_true(sent.is_pending);
    assert_int_equal(next_change_ms(), 20000);
}

static void retry_after_delays_a_fetch_for_an_unknown_key_too(void **state)
{
    (void)state;
    begin(URL ", refetchEvery: 5s");
    fake_client_respond((struct http_outcome){.status = 429, .retry_after_ms = 60000});
    assert_false(knows("a"));
    assert_int_equal(next_change_ms(), 60000);
}

static void retry_after_never_lets_the_keys_expire_without_a_fetch(void **state)
{
    (void)state;
    begin(URL ", staleFor: 1m");
    answers(KEYS("a"));
    next_change_ms();
    fake_client_respond((struct http_outcome){.status = 429, .retry_after_ms = 300000});
    assert_in_range(next_change_ms(), 40000, 59000);
    assert_true(knows("a"));
}

static void keys_are_never_fetched_from_another_host_in_plain_text(void **state)
{
    (void)state;
    begin(URL);
    assert_true(sent.options.allows_redirect(SLICE("https://id.example/keys")));
    assert_false(sent.options.allows_redirect(SLICE("http://id.example/keys")));
}

static int fetch_and_stop(void **state)
{
    snprintf(data_dir, sizeof data_dir, "/tmp/gw-issuers-XXXXXX");
    assert_non_null(mkdtemp(data_dir));
    snprintf(cache_path, sizeof cache_path, "%s/" JWKS_CACHE_FILE, data_dir);
    begin(URL);
    answers(KEYS("a"));
    return end(state);
}

static int remove_data_dir(void **state)
{
    const int result = end(state);

    unlink(cache_path);
    rmdir(data_dir);
    data_dir[0] = '\0';
    return result;
}

static void shift_fetch_time(int64_t by_ms)
{
    struct jwks_cache_entry entry;

    uv_loop_init(&loop);
    struct jwks_cache *cache = jwks_cache_open(&loop, data_dir);
    assert_true(jwks_cache_get(cache, "id", &entry));
    entry.fetched_wall_ms = time_wall_ms() + (uint64_t)by_ms;
    jwks_cache_put(cache, "id", &entry);
    jwks_cache_close(cache);
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
}

static void keys_survive_a_restart_until_a_fetch_replaces_them(void **state)
{
    struct stat info;

    assert_int_equal(stat(cache_path, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0600);
    begin(URL ", leeway: 5s");
    assert_true(knows("a"));
    answers(KEYS("b"));
    end(state);
    begin(URL);
    answers(NULL);
    assert_true(knows("b"));
}

static void a_restart_does_not_extend_stale_for(void **state)
{
    (void)state;
    shift_fetch_time(-25 * INT64_C(60000));
    begin(URL ", staleFor: 20m");
    while (knows("a") && now_ms < 3600000) {
        if (sent.is_pending)
            answers(NULL);
        tick();
    }
    assert_in_range(now_ms, 4 * 60000, 5 * 60000 + 1000);
}

static void expired_keys_are_not_restored(void **state)
{
    (void)state;
    shift_fetch_time(-31 * INT64_C(60000));
    begin(URL ", staleFor: 20m");
    assert_false(knows("a"));
}

static void keys_fetched_in_the_future_are_not_restored(void **state)
{
    (void)state;
    shift_fetch_time(3600000);
    begin(URL);
    assert_false(knows("a"));
}

static void keys_of_another_url_are_not_restored(void **state)
{
    (void)state;
    begin("url: 'http://127.0.0.1:81/other'");
    assert_false(knows("a"));
}

static void keys_of_another_ca_are_not_restored(void **state)
{
    (void)state;
    begin(URL ", ca: {nodeFile: /etc/other.pem}");
    assert_false(knows("a"));
}

static void keys_of_a_deleted_jwks_are_not_restored(void **state)
{
    struct catalog empty;

    begin(URL);
    catalog_init(&empty);
    jwks_fetch_follow(jwks_fetch, &empty);
    catalog_deinit(&empty);
    end(state);
    begin(URL);
    assert_false(knows("a"));
}

static void a_damaged_cache_file_is_ignored(void **state)
{
    (void)state;
    assert_int_equal(truncate(cache_path, 100), 0);
    begin(URL);
    assert_false(knows("a"));
    answers(KEYS("b"));
    assert_true(knows("b"));
}

#define RESTART_TEST(name) \
    cmocka_unit_test_setup_teardown(name, fetch_and_stop, remove_data_dir)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(keys_are_fetched_from_the_url, end),
        cmocka_unit_test_teardown(without_an_url_the_issuer_says_where_they_are, end),
        cmocka_unit_test_teardown(keys_are_refreshed_even_when_none_is_missing, end),
        cmocka_unit_test_teardown(an_unknown_key_has_them_fetched_but_not_at_once, end),
        cmocka_unit_test_teardown(while_the_issuer_fails_its_keys_are_used_for_a_time, end),
        cmocka_unit_test_teardown(an_issuer_is_waited_for_until_the_timeout, end),
        cmocka_unit_test_teardown(retry_after_delays_a_fetch_for_an_unknown_key_too, end),
        cmocka_unit_test_teardown(retry_after_never_lets_the_keys_expire_without_a_fetch,
                                  end),
        cmocka_unit_test_teardown(keys_are_never_fetched_from_another_host_in_plain_text,
                                  end),
        RESTART_TEST(keys_survive_a_restart_until_a_fetch_replaces_them),
        RESTART_TEST(a_restart_does_not_extend_stale_for),
        RESTART_TEST(expired_keys_are_not_restored),
        RESTART_TEST(keys_fetched_in_the_future_are_not_restored),
        RESTART_TEST(keys_of_another_url_are_not_restored),
        RESTART_TEST(keys_of_another_ca_are_not_restored),
        RESTART_TEST(keys_of_a_deleted_jwks_are_not_restored),
        RESTART_TEST(a_damaged_cache_file_is_ignored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
