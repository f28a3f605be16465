/* Webhook signatures and event filters. */
#include "node/control/events/webhook.h"

#include "model/kinds/kind_webhook.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_signature_is_what_openssl_says(void **state)
{
    struct buffer out;

    (void)state;
    buffer_init(&out, 0);
    webhook_sign(SLICE("secret"), 1767323045, SLICE("{\"a\":1}"), &out);
    /* printf '1767323045.{"a":1}' | openssl dgst -sha256 -hmac secret */
    assert_true(slice_equal(
        buffer_slice(&out),
        SLICE("t=1767323045,v1="
              "5801ec7c2609536b21e872dabc58e02401283cba52f83527f288b9a0036a4941")));
    buffer_deinit(&out);
}

static void only_what_is_wanted_is_told(void **state)
{
    struct slice events[] = {SLICE("drill"), SLICE("desired-nodes")},
                 regions[] = {SLICE("eu")};
    struct webhook_spec webhook = {.events = {events, 2}};

    (void)state;
    assert_true(webhook_wants(&webhook, SLICE("drill"), SLICE("")));
    assert_true(webhook_wants(&webhook, SLICE("desired-nodes"), SLICE("us")));
    assert_false(webhook_wants(&webhook, SLICE("ban"), SLICE("us")));
    webhook.regions.items = regions;
    webhook.regions.count = 1;
    assert_true(webhook_wants(&webhook, SLICE("drill"), SLICE("eu")));
    assert_false(webhook_wants(&webhook, SLICE("drill"), SLICE("us")));
    assert_false(webhook_wants(&webhook, SLICE("drill"), SLICE("")));
    events[0] = SLICE("*");
    assert_true(webhook_wants(&webhook, SLICE("ban"), SLICE("eu")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_signature_is_what_openssl_says),
        cmocka_unit_test(only_what_is_wanted_is_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
