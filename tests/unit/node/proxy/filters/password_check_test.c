/* bcrypt passwords, their cache, and the queue of checks. htpasswd made the hashes. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/filters/password_check.h"
#include "pki/password.h"

#include <openssl/evp.h>
#include <semaphore.h>

#define SESAME \
    "$2y$04$hEHdFNva/EqS57n0AB4KquCJ5SWXv8Dst3rf33M00dhkZoEuU3Z9O" /* "open sesame" */
#define CHANGED \
    "$2y$04$0TxkqieiSYwZAuX619pVBuDLnmL15VGqR7vcS2ckNzlhRVNa/74Cm" /* "changed" */
#define LONG \
    "$2y$04$sPftOhveogh9t3M4QjX60ua4RZOgahHmNa1gOYs.B5nA0xRVGaiEa" /* 80 times "x" */
#define POOL_THREADS 4

static struct gateway gateway;

static const char *yaml_of(const char *hash, bool is_disabled)
{
    static char yaml[1024];
    snprintf(
        yaml, sizeof yaml,
        "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
        "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1], trustedProxies: "
        "[127.0.0.0/8]}\n---\n"
        "apiVersion: gw/v1\nkind: Consumer\nmetadata: {name: ann}\n"
        "spec: {basic: {user: ann, bcrypt: '%s'}, disabled: %s}\n---\n"
        "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
        "spec: {match: {path: {prefix: /}}, respond: {status: 200}, auth: {basic: {}}}\n",
        hash, is_disabled ? "true" : "false");
    return yaml;
}

static void send_login(struct visitor *visitor, const char *pair, const char *address)
{
    unsigned char encoded[128];

    EVP_EncodeBlock(encoded, (const unsigned char *)pair, (int)strlen(pair));
    visitor_open(visitor, gateway.port);
    write_text(visitor->fd,
               "GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: %s\r\nAuthorization: Basic "
               "%s\r\n\r\n",
               address, encoded);
}

static int read_status(struct visitor *visitor)
{
    struct answer answer;

    visitor_read(visitor, false, &answer);
    const int status = answer.status;
    answer_free(&answer);
    visitor_close(visitor);
    return status;
}

static int log_in(const char *pair)
{
    struct visitor visitor;

    send_login(&visitor, pair, "192.0.2.1");
    return read_status(&visitor);
}

/* While all threads of libuv's pool are held, no hash is computed. */
static sem_t pool_release;
static uv_work_t pool_works[POOL_THREADS];

static void hold_thread(uv_work_t *work)
{
    (void)work;
    sem_wait(&pool_release);
}

static void hold_pool(void)
{
    sem_init(&pool_release, 0, 0);
    for (int i = 0; i < POOL_THREADS; i++)
        uv_queue_work(&gateway.loop, &pool_works[i], hold_thread, NULL);
}

static void release_pool(void)
{
    for (int i = 0; i < POOL_THREADS; i++)
        sem_post(&pool_release);
}

static void every_bcrypt_variant_is_verified(void **state)
{
    char hash[] = SESAME, password[80];
    (void)state;
    for (const char *variant = "aby"; *variant != '\0'; variant++) {
        hash[2] = *variant;
        assert_true(password_verify(slice_from_string(hash), SLICE("open sesame")));
        assert_false(password_verify(slice_from_string(hash), SLICE("open sesam")));
        assert_false(password_verify(slice_from_string(hash), SLICE("open sesame\0x")));
    }
    hash[2] = 'x';
    assert_int_equal(password_bcrypt_cost(slice_from_string(hash)), 0);
    memset(password, 'x', sizeof password);
    assert_true(password_verify(SLICE(LONG), slice_of(password, sizeof password)));
}

static void a_changed_or_revoked_password_takes_effect_at_once(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(SESAME, false));
    assert_int_equal(log_in("ann:open sesame"), 200);
    assert_int_equal(log_in("ann:changed"), 401);
    assert_int_equal(log_in("bob:open sesame"), 401); /* checked against ann's hash */
    gateway_publish(&gateway, yaml_of(CHANGED, false), 2);
    assert_int_equal(log_in("ann:open sesame"), 401);
    assert_int_equal(log_in("ann:changed"), 200);
    gateway_publish(&gateway, yaml_of(CHANGED, true), 3);
    assert_int_equal(log_in("ann:changed"), 401);
    gateway_stop(&gateway);
}

static void a_verified_password_needs_no_hashing(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(SESAME, false));
    assert_int_equal(log_in("ann:open sesame"), 200);
    hold_pool();
    const int status = log_in("ann:open sesame");
    release_pool();
    gateway_stop(&gateway);
    assert_int_equal(status, 200);
}

/* Returns once the worker has read all that was sent before: this request needs no hash. */
static void await_worker(void)
{
    assert_int_equal(ask_status(gateway.port, GET("/")), 401);
}

static void login_throttle_that_fill_the_queue_do_not_lock_out_others(void **state)
{
    static struct visitor login_throttle[PASSWORD_QUEUE_MAX + 1], logins[8];
    unsigned rejected = 0;
    char pair[32];
    (void)state;
    gateway_start(&gateway, yaml_of(SESAME, false));
    hold_pool();
    for (unsigned i = 0; i <= PASSWORD_QUEUE_MAX; i++) { /* one runs, the others wait */
        snprintf(pair, sizeof pair, "ann:guess %u", i);
        send_login(&login_throttle[i], pair, "192.0.2.1");
        await_worker();
    }
    const int status = log_in("ann:one guess too many");
    for (size_t i = 0; i < 8; i++)
        send_login(&logins[i], "ann:open sesame", i == 0 ? "198.51.100.1" : "203.0.113.1");
    await_worker();
    release_pool();
    assert_int_equal(status, 503);
    for (size_t i = 0; i < 8; i++)
        assert_int_equal(read_status(&logins[i]), 200);
    for (unsigned i = 0; i <= PASSWORD_QUEUE_MAX; i++)
        rejected += read_status(&login_throttle[i]) == 503;
    assert_int_equal(rejected, 1); /* the logins shared one place */
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_bcrypt_variant_is_verified),
        cmocka_unit_test(a_changed_or_revoked_password_takes_effect_at_once),
        cmocka_unit_test(a_verified_password_needs_no_hashing),
        cmocka_unit_test(login_throttle_that_fill_the_queue_do_not_lock_out_others),
    };
    setenv("UV_THREADPOOL_SIZE", "4", 1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
