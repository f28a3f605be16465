/* What an operator can do with secrets, through the whole check of a write. */
#include "node/control/config/write.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

/* JSON, with ' for ". */
#define OBJECT(kind, name, spec)                                                           \
    "{'apiVersion':'gw/v1','kind':'" kind "','metadata':{'name':'" name "'},'spec':{" spec \
    "}}"
#define SEALED                "{'sealed':'%s'}"
#define SETS(value)           "'headers':{'request':{'set':{'x-key':" value "}}}"
#define HOOK(name, url, more) OBJECT("Webhook", name, "'url':'http://" url "/'," more)
#define KEY                   "'headers':{'x-key':" SEALED "}"
#define OTLP(url) \
    OBJECT("Cluster", "c", "'telemetry':{'otlp':{'endpoint':'http://" url "/'," KEY "}}")
#define AT(address) "'endpoints':[{'name':'e','address':'" address "'}]"
#define ROUTE(name, spec) \
    OBJECT("Route", name, "'match':{'path':{'prefix':'/" name "'}}," spec)

static const struct rbac admin = {ADMIN_ADMIN, RBAC_ALL_KINDS, "admin:root"};
static const struct rbac otto = {ADMIN_OPERATOR, RBAC_ALL_KINDS, "admin:otto"};
static const struct rbac olga = {ADMIN_OPERATOR, RBAC_ALL_KINDS, "admin:olga"};

static struct catalog_version *base;
static struct secret_keys keys;
static struct arena arena;
static struct {
    uint64_t format;
    bool dry_run, is_restore, is_rotation;
} mode;
static size_t changed;
static struct error err;

static int set_up(void **state)
{
    (void)state;
    base = catalog_version_new();
    keys = (struct secret_keys){.has_other = false};
    seal_key_generate(&keys.key);
    arena_init(&arena, 0, 0);
    memset(&mode, 0, sizeof mode);
    mode.format = 7;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    catalog_version_unref(base);
    arena_deinit(&arena);
    return 0;
}

__attribute__((format(printf, 2, 3))) static enum result apply(const struct rbac *rights,
                                                               const char *format, ...)
{
    char objects[4000], body[4100];
    struct write write;
    va_list args;

    va_start(args, format);
    vsnprintf(objects, sizeof objects, format, args);
    va_end(args);
    snprintf(body, sizeof body, "{'objects':[%s]}", objects);
    for (char *quote; (quote = strchr(body, '\'')) != NULL;)
        *quote = '"';
    write_init(&write);
    write.body = slice_from_string(body);
    write.rights = rights;
    write.actor = SLICE("test");
    write.keys = keys;
    write.has_keys = true;
    write.format = mode.format;
    write.dry_run = mode.dry_run;
    write.is_restore = mode.is_restore;
    write.is_rotation = mode.is_rotation;
    write_check(&write, base);
    changed = write.changed_count;
    err = write.err;
    write_deinit(&write);
    return write.result;
}

#define EXPECT(wanted, ...)                              \
    do {                                                 \
        if (apply(__VA_ARGS__) != (wanted))              \
            fail_msg("not " #wanted ": '%s'", err.text); \
    } while (0)
#define ALLOWED(...) EXPECT(GW_OK, __VA_ARGS__)
#define REFUSED(...) EXPECT(GW_FORBIDDEN, __VA_ARGS__)

/* What gwctl seal prints. */
static char *sealed_for(const char *owner, const char *plain)
{
    uint8_t public_key[SEAL_PUBLIC_SIZE];
    struct buffer text;

    buffer_init(&text, 0);
    seal_public_key(&keys.key, public_key);
    assert_int_equal(secret_give_to(public_key, slice_from_string(owner),
                                    slice_from_string(plain), &text, &err),
                     GW_OK);
    char *copy = arena_string(&arena, buffer_slice(&text));
    buffer_deinit(&text);
    return copy;
}

/* What an export shows for the header of Webhook/a. */
static char *exported(void)
{
    const struct resource *hook = catalog_get(&base->catalog, KIND_WEBHOOK, SLICE("a"));

    return arena_string(&arena, hook->webhook->headers.items[0].value.value);
}

static void a_sealed_value_of_another_cannot_be_placed(void **state)
{
    const char *texts[] = {sealed_for("", "token"), sealed_for("olga", "token")};

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        REFUSED(&otto, HOOK("a", "mine", KEY), texts[i]);
        REFUSED(&otto, HOOK("a", "mine", "'secret':" SEALED), texts[i]);
        REFUSED(&otto, OTLP("mine"), texts[i]);
        REFUSED(&otto, OBJECT("Policy", "p", SETS(SEALED)), texts[i]);
    }
    REFUSED(&otto, OBJECT("Policy", "p", SETS("{'nodeFile':'/none:otto'}")));
    EXPECT(GW_INVALID, &otto, HOOK("a", "mine", "'secret':{'sealed':'%s:otto'}"), texts[0]);
    ALLOWED(&admin, HOOK("a", "theirs", KEY), texts[0]);
    EXPECT(GW_INVALID, &otto, HOOK("a", "mine", "'headers':{'x-key':{'sealed':'%sotto'}}"),
           exported());
    REFUSED(&otto, HOOK("b", "mine", KEY), exported());
}

static void a_secret_keeps_its_url(void **state)
{
    for (mode.format = 6; mode.format <= 7; mode.format++) {
        const char *text = sealed_for("", mode.format == 6 ? "one" : "two");
        ALLOWED(&admin, HOOK("a", "theirs", KEY) "," OTLP("theirs"), text, text);
        ALLOWED(&otto, HOOK("a", "theirs", KEY) "," OTLP("theirs"), text, text);
        assert_int_equal(changed, 0);
        ALLOWED(&otto, HOOK("a", "theirs", KEY), exported());
        assert_int_equal(changed, 0);
        ALLOWED(&otto, HOOK("a", "theirs", "'retries':1," KEY), exported());
        REFUSED(&otto, HOOK("a", "mine", KEY), exported());
        REFUSED(&otto, HOOK("a", "mine", KEY), text);
        REFUSED(&otto, OTLP("mine"), text);
        REFUSED(
            &otto,
            HOOK("a", "theirs", "'headers':{'host':{'inline':'mine'},'x-key':" SEALED "}"),
            text);
        ALLOWED(&admin, HOOK("a", "moved", KEY), exported());
    }
    (void)state;
}

static void a_deleted_secret_returns_only_by_rollback(void **state)
{
    (void)state;
    ALLOWED(&admin, HOOK("a", "theirs", KEY), sealed_for("", "token"));
    const char *earlier = exported();
    ALLOWED(&otto, HOOK("a", "mine", KEY), sealed_for("otto", "own"));
    REFUSED(&otto, HOOK("a", "mine", KEY), earlier);
    mode.is_restore = true;
    ALLOWED(&otto, HOOK("a", "theirs", KEY), earlier);
    mode.is_restore = false;
    REFUSED(&otto, HOOK("a", "mine", KEY), exported());
}

static void an_operator_controls_its_own_secret(void **state)
{
    (void)state;
    mode.format = 6;
    ALLOWED(&otto, HOOK("a", "one", KEY), sealed_for("otto", "old"));
    assert_null(strchr(exported(), ':')); /* older nodes open it */
    ALLOWED(&otto, HOOK("a", "two", KEY), sealed_for("otto", "old"));
    mode.format = 7;
    ALLOWED(&admin, HOOK("a", "two", KEY), sealed_for("otto", "old"));
    ALLOWED(&otto, HOOK("a", "two", KEY), sealed_for("otto", "old"));
    assert_int_equal(changed, 0);
    REFUSED(&olga, HOOK("a", "three", KEY), exported());

    keys = (struct secret_keys){.other = keys.key, .has_other = true};
    seal_key_generate(&keys.key);
    mode.is_rotation = true;
    ALLOWED(NULL, HOOK("a", "two", KEY), exported());
    assert_int_equal(changed, 1);
    mode.is_rotation = keys.has_other = false;
    ALLOWED(&otto, HOOK("a", "three", KEY), exported());
}

static void a_dry_run_does_not_confirm_a_guess(void **state)
{
    const char *login_throttle[] = {"right", "wrong"};

    (void)state;
    ALLOWED(&admin, HOOK("a", "theirs", KEY), sealed_for("", "right"));
    const char *stored = exported();
    mode.dry_run = true;
    for (size_t i = 0; i < 2; i++) {
        REFUSED(&otto, HOOK("a", "theirs", KEY), sealed_for("", login_throttle[i]));
        ALLOWED(&otto, HOOK("a", "theirs", KEY), sealed_for("otto", login_throttle[i]));
        assert_int_equal(changed, 1);
        ALLOWED(&otto, HOOK("a", "theirs", "'headers':{'x-key':{'inline':'%s'}}"),
                login_throttle[i]);
        assert_int_equal(changed, 1);
    }
    mode.dry_run = false;
    ALLOWED(&admin, HOOK("a", "theirs", KEY), sealed_for("", "right"));
    assert_int_equal(changed, 0);
    ALLOWED(&otto, HOOK("a", "theirs", KEY), sealed_for("otto", "right"));
    assert_memory_not_equal(exported(), stored, SECRET_FINGERPRINT_SIZE - 1);
}

#define PAY    "'service':'pay','policies':['key']"
#define TLS    "'tls':{'sni':'pay.example'},"
#define REMOVE "'headers':{'request':{'remove':['x-key']}}"
#define LISTENER(policies) \
    OBJECT("Listener", "l", "'bind':'127.0.0.1:1','policies':[" policies "]")

static const char *add_payments(void)
{
    const char *text = sealed_for("", "token");

    ALLOWED(&admin,
            OBJECT("Policy", "key", SETS(SEALED)) "," OBJECT(
                "Service", "pay",
                TLS AT("pay:1")) "," OBJECT("Service", "mine",
                                            AT("mine:1")) "," LISTENER("") "," ROUTE("pay",
                                                                                     PAY),
            text);
    return text;
}

static void a_secret_header_gets_no_new_destination(void **state)
{
    static const char *const changes[] = {
        ROUTE("pay", "'service':'mine','policies':['key']"),
        ROUTE("new", "'service':'mine','policies':['key']"),
        ROUTE("pay", "'split':[{'service':'pay','weight':1},{'service':'mine','weight':1}],"
                     "'policies':['key']"),
        ROUTE("pay", PAY ",'mirror':{'service':'mine'}"),
        ROUTE("pay", PAY ",'fallback':{'service':'mine'}"),
        ROUTE("pay", PAY ",'rewrite':{'host':'mine'}"),
        OBJECT("Service", "pay", TLS AT("mine:1")),
        OBJECT("Service", "pay", TLS AT("pay:2")),
        OBJECT("Service", "pay", TLS AT("pay:1") ",'dns':[{'name':'mine','port':1}]"),
        OBJECT("Service", "pay", AT("pay:1")),
        OBJECT("Service", "pay", "'tls':{'sni':'mine'}," AT("pay:1")),
        OBJECT("Service", "pay",
               "'tls':{'sni':'pay.example','verify':'none'}," AT("pay:1")),
        OBJECT("Service", "pay",
               "'tls':{'sni':'pay.example','ca':{'nodeFile':'/none'}}," AT("pay:1")),
        LISTENER("'key'") "," ROUTE("new", "'service':'mine'"),
        OBJECT("Cluster", "c",
               "'defaults':{'policies':['key']}") "," ROUTE("new", "'service':'mine'"),
    };

    (void)state;
    add_payments();
    mode.dry_run = true;
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        if (apply(&otto, "%s", changes[i]) != GW_FORBIDDEN ||
            strstr(err.text, "'x-key' of Policy/key") == NULL)
            fail_msg("%s: '%s'", changes[i], err.text);
        ALLOWED(&admin, "%s", changes[i]);
    }
}

static void an_operator_works_beside_a_secret_header(void **state)
{
    (void)state;
    const char *text = add_payments();
    ALLOWED(&otto, OBJECT("Policy", "key", SETS(SEALED) ",'timeout':'3s'"), text);
    ALLOWED(&otto, ROUTE("more", PAY));
    ALLOWED(&otto, OBJECT("Service", "pay", TLS AT("pay:1") ",'balance':'random'"));
    ALLOWED(&otto, OBJECT("Service", "mine", AT("mine:2")));
    ALLOWED(&otto, LISTENER("'key'"));
    REFUSED(&otto, ROUTE("new", "'service':'mine'"));
    ALLOWED(&otto, OBJECT("Policy", "plain", REMOVE) "," ROUTE(
                       "new", "'service':'mine','policies':['plain']"));
    REFUSED(&otto, OBJECT("Policy", "plain", "'timeout':'3s'"));
    REFUSED(&otto, ROUTE("new", "'service':'mine','policies':['plain','key']"));
}

static void a_secret_in_a_route_is_protected_too(void **state)
{
    (void)state;
    const char *text = sealed_for("olga", "token");
    ALLOWED(&olga,
            OBJECT("Service", "pay",
                   AT("pay:1")) "," ROUTE("pay", "'service':'pay'," SETS(SEALED)),
            text);
    REFUSED(&otto, OBJECT("Service", "pay", AT("mine:1")));
    REFUSED(&otto, ROUTE("pay", "'service':'pay','rewrite':{'host':'mine'}," SETS(SEALED)),
            text);
    ALLOWED(&olga, OBJECT("Service", "pay", AT("pay:2")));
}

static void a_secret_header_is_one_line_and_needs_format_7(void **state)
{
    (void)state;
    EXPECT(GW_INVALID, &admin, OBJECT("Policy", "p", SETS(SEALED)),
           sealed_for("", "hidden\r\nx: b"));
    assert_null(strstr(err.text, "hidden"));
    EXPECT(GW_INVALID, &admin, HOOK("a", "theirs", KEY), sealed_for("", "a\nb"));
    EXPECT(GW_INVALID, &admin, OBJECT("Policy", "p", SETS(SEALED)), sealed_for("", " \n"));
    EXPECT(GW_INVALID, &admin,
           OBJECT("Policy", "p", "'headers':{'response':{'set':{'a':" SEALED "}}}"),
           sealed_for("", "a"));
    mode.format = 6;
    EXPECT(GW_INVALID, &admin, OBJECT("Policy", "p", SETS(SEALED)), sealed_for("", "a"));
    assert_non_null(strstr(err.text, "needs stored format 7"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_sealed_value_of_another_cannot_be_placed),
        TEST(a_secret_keeps_its_url),
        TEST(a_deleted_secret_returns_only_by_rollback),
        TEST(an_operator_controls_its_own_secret),
        TEST(a_dry_run_does_not_confirm_a_guess),
        TEST(a_secret_header_gets_no_new_destination),
        TEST(an_operator_works_beside_a_secret_header),
        TEST(a_secret_in_a_route_is_protected_too),
        TEST(a_secret_header_is_one_line_and_needs_format_7),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
